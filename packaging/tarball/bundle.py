# SPDX-License-Identifier: Apache-2.0
"""Adds the libraries that leasehold loads to the files of the tarball."""

import argparse
import re
import shutil
from pathlib import Path

import elf
import isolate
import notices

OLDEST_GLIBC = 34
RUNTIME = "libstdc++.so.6", "libgcc_s.so.1"
MARIADB = "libmariadb.so.3"
SOCI_BACKENDS = "firebird", "mysql", "postgresql", "sqlite3"


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("root", type=Path, help="the installed files")
    add("libdir", type=Path, help="the folder of their libraries")
    add("built", type=Path, help="the program in the build folder")
    add("--compiler", required=True)
    add("--patchelf", help="without it, the libraries keep their names")
    add("--runtime", type=Path, help="a prefix with a portable C++ runtime")
    add("--on-demand", nargs="*", type=Path, help="libraries that ldd misses")
    add("--compiled-in", nargs="*", help="Debian packages")
    return parser.parse_args()


def plugin_folder(mariadb: Path | None) -> str:
    """The folder of the MariaDB client's authentication plugins, such as the
    one for MySQL's default login."""
    content = mariadb.read_bytes() if mariadb else b""
    found = re.search(rb"\0(/[ -~]{15,}/plugin)\0", content)
    return found[1].decode() if found else ""


def move_plugin_folder(mariadb: Path, old: str) -> None:
    new = b"$ORIGIN/mariadb".ljust(len(old), b"/")
    mariadb.write_bytes(mariadb.read_bytes().replace(old.encode(), new))


def soci_backends(sources: dict[str, Path]) -> list[Path]:
    """Finds SOCI's backends. SOCI loads them by name, so no other file lists
    them as dependencies."""
    files = [x.with_name(name.replace("core", backend))
             for name, x in sources.items() if name.startswith("libsoci_core")
             for backend in SOCI_BACKENDS]
    return [x for x in files if x.exists()]


def check_glibc(files: list[Path]) -> None:
    for file in files:
        if (minor := elf.glibc_needed(file)) > OLDEST_GLIBC:
            raise SystemExit(f"{file.name} needs glibc 2.{minor}, but the "
                             f"tarball is for 2.{OLDEST_GLIBC}; build with "
                             "the libraries of Debian 12")


def main() -> None:
    given = read_arguments()
    sources = {x.name: x for x in given.on_demand}
    for file in given.built, *given.on_demand:
        sources |= elf.loaded_with(file)
    for file in soci_backends(sources) if given.patchelf else ():
        sources |= {file.name: file, **elf.loaded_with(file)}
    plugins = plugin_folder(sources.get(MARIADB))
    for file in Path(plugins).glob("*.so") if plugins else ():
        sources |= {f"mariadb/{file.name}": file, **elf.loaded_with(file)}
    glibc = [x for name, x in sources.items() if elf.is_glibc(name)]
    sources = {name: x for name, x in sources.items()
               if x not in glibc and not name.startswith("libleasehold_")}
    if given.runtime:
        sources |= {x: given.runtime / "lib" / x for x in RUNTIME}

    folder = given.libdir / "leasehold"
    for name, file in sources.items():
        (folder / name).parent.mkdir(exist_ok=True)
        shutil.copyfile(file, folder / name)
    if plugins:
        move_plugin_folder(folder / MARIADB, plugins)
    ours = [x for x in (*given.root.glob("*/leasehold"),
                        *given.libdir.glob("*.so.*"))
            if x.is_file() and not x.is_symlink()]
    if given.runtime:
        elf.output_of("strip", *(folder / x for x in RUNTIME))
        check_glibc([*ours, *(folder / x for x in sources)])
    if given.patchelf:
        isolate.make_private(given.patchelf, folder, ours, glibc)
        isolate.write_filter(given.compiler, folder)
    notices.write(folder / "licenses", sources, given.compiled_in)


if __name__ == "__main__":
    main()
