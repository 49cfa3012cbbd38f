# SPDX-License-Identifier: Apache-2.0
"""Collects the licences and notices of all foreign code in the tarball."""

import json
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path

COMMON = Path("/usr/share/common-licenses")

INTRODUCTION = """\
leasehold comes with the code of others. Each line below names a part, the file
with its notices, and its source package. The folder common-licenses has the
texts that those files refer to.

The packages are from {system}.
There, `apt-get source NAME=VERSION` fetches a source. Debian's snapshot
archive keeps every version. conda-forge builds libgcc and libstdcxx from the
release of GCC with that version, by its recipe ctng-compilers-feedstock.

The libraries are copies of those packages' files. At most their names, the
names of their symbols and their search paths were changed. To use another
version of one, install it and make the tarball again from leasehold's source.
That also links lease-guard, which contains glibc, again.

"""


def ask_dpkg(*question: str) -> str:
    if not shutil.which("dpkg-query"):
        return ""
    return subprocess.run(["dpkg-query", *question], capture_output=True,
                          text=True).stdout


def owner_of(file: Path) -> str:
    # A package may name /lib for what is in /usr/lib.
    path = str(file.resolve())
    found = re.search(r"^([^: ]+):", ask_dpkg(
        "--search", path, path.removeprefix("/usr")), re.M)
    return found[1] if found else ""


def from_debian(folder: Path, package: str) -> str:
    """Copies the notices. Returns the entry in the list, or nothing."""
    notice = Path("/usr/share/doc", package, "copyright")
    if not notice.exists():
        return ""
    shutil.copyfile(notice, folder / package)
    source = ask_dpkg("-W", "-f", r"${source:Package}=${source:Version}\n",
                      package).partition("\n")[0]
    return f"{package}, {source}"


def from_conda(folder: Path, file: Path) -> str:
    """Like `from_debian`, for a library of GCC in a prefix of conda-forge."""
    for record in (x for above in file.resolve().parents
                   for x in above.glob("conda-meta/*.json")):
        prefix = record.parents[1]
        about = json.loads(record.read_text())
        texts = [x for x in about["files"] if x.endswith("LIBRARY.EXCEPTION")]
        if texts and f"lib/{file.name}" in about["files"]:
            (folder / about["name"]).write_text(
                "Copyright (C) Free Software Foundation, Inc.\n"
                f"{about['license']}; see common-licenses/GPL-3.\n\n"
                + (prefix / texts[0]).read_text())
            return f"{about['name']}, conda-forge's {record.stem}"
    return ""


def write(folder: Path, libraries: dict[str, Path],
          compiled_in: list[str]) -> None:
    folder.mkdir()
    if COMMON.exists():
        shutil.copytree(COMMON, folder / COMMON.name, symlinks=True)
    entries = {name: from_conda(folder, x) or from_debian(folder, owner_of(x))
               for name, x in sorted(libraries.items())}
    entries |= {f"code from {x}": from_debian(folder, x) for x in compiled_in}
    text = INTRODUCTION.format(
        system=platform.freedesktop_os_release()["PRETTY_NAME"])
    (folder / "README").write_text(text + "".join(
        f"{name}: {x or 'UNKNOWN'}\n" for name, x in entries.items()))
    if unknown := [name for name, x in entries.items() if not x]:
        print(f"Warning: no package has the licence of {', '.join(unknown)}; "
              "add it before you pass the tarball on", file=sys.stderr)
