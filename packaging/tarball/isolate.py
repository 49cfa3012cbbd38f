# SPDX-License-Identifier: Apache-2.0
"""Keeps the bundled libraries apart from a host's own (ADR 72)."""

import os
import subprocess
import tempfile
from pathlib import Path

import elf

#: Precedes the names of the bundled libraries, and of their symbols.
PREFIX = "leasehold_"

#: A process must have only one copy of each of these libraries: two SQLites
#: break each other's locks, and two unwinders cannot cross each other's
#: frames.
SQLITE, UNWINDER = SHARED = "libsqlite3.so.0", "libgcc_s.so.1"

FILTER = PREFIX + "system.so"


def write_filter(compiler: str, folder: Path) -> None:
    """Writes a library that loads those of SHARED that the system has.

    The loader passes over an auxiliary library that is missing. Only then does
    it come to our copy in `fallback`. The program also reads PREFIX from here.
    """
    subprocess.run(
        [compiler, "-xc", "-", "-shared", "-nostdlib", "-o", folder / FILTER,
         f"-Wl,-soname,{FILTER}", *(f"-Wl,--auxiliary,{x}" for x in SHARED)],
        input=f'const char leasehold_private_prefix[] = "{PREFIX}";',
        text=True, check=True)


def rename_versions(file: Path) -> None:
    """Renames the symbol versions of the private libstdc++, which tools such
    as auditwheel and rpm would take for requirements on the system. Their
    hashes stay equal in all files, which is all that the loader checks."""
    file.write_bytes(file.read_bytes().replace(b"\0GLIBCXX_3.",
                                               b"\0OWN_CXX_3."))


def make_private(patchelf: str, folder: Path, ours: list[Path],
                 glibc: list[Path]) -> None:
    def patch(file: Path, *options: str) -> None:
        subprocess.run([patchelf, *options, file], check=True)

    (folder / "fallback").mkdir()
    shared = [x.rename(folder / "fallback" / x.name)
              for x in sorted(folder.iterdir()) if x.name in SHARED]
    names = sorted(x.name for x in folder.glob("*.so*"))
    private = [(folder / x).rename(folder / (PREFIX + x)) for x in names]
    symbols = {x for file in private for x in elf.exported(file)}
    symbols -= {x for file in glibc + shared for x in elf.exported(file)}

    for file in private:
        patch(file, "--set-soname", file.name)
    for file in ours:
        # The filter library is loaded first, and the private libraries ask for
        # those of SHARED afterwards.
        patch(file, "--add-needed", FILTER)
        # A library must use the unwinder of the process that loads it, so it
        # loses its direct dependency on UNWINDER. A program keeps that
        # dependency.
        for name in SHARED if ".so" in file.name else [SQLITE]:
            patch(file, "--remove-needed", name)
    with tempfile.NamedTemporaryFile("w") as table:
        table.writelines(f"{x} {PREFIX}{x}\n" for x in sorted(symbols))
        table.flush()
        for file in *ours, *private, *folder.glob("*/*.so*"):
            near = Path("$ORIGIN", os.path.relpath(folder, file.parent))
            beside = f":{near}/.." if file in ours else ""
            options = ["--set-rpath", f"{near}:{near}/fallback{beside}"]
            for name in sorted(set(elf.needed(file)) & set(names)):
                options += "--replace-needed", name, PREFIX + name
            patch(file, *options)
            patch(file, "--rename-dynamic-symbols", table.name)
            rename_versions(file)
