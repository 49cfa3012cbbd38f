# SPDX-License-Identifier: Apache-2.0
"""Makes the self-contained wheel from the libraries of the tarball."""

import argparse
import re
from pathlib import Path

from build_backend import SOURCES, Files, package_paths, read, write_wheel

#: The wheel leaves out the libraries that only the program uses.
LEFT_OUT = re.compile("microhttpd|prometheus")


def libraries(libdir: Path) -> Files:
    """Collects the libraries. A wheel cannot contain links, so each file gets
    the name by which it is loaded."""
    ours = [x for x in libdir.glob("libleasehold_*.so.*") if x.is_symlink()]
    bundled = [x for x in libdir.glob("leasehold/**/*")
               if x.is_file() and not (".so" in x.name
                                       and LEFT_OUT.search(x.name))]
    return {f"leasehold/lib/{name}": content
            for name, content in read(libdir, ours + bundled).items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("libdir", type=Path, help="that of the tarball")
    parser.add_argument("platform", help="such as manylinux_2_34_x86_64")
    parser.add_argument("version", help="that of the tarball")
    parser.add_argument("folder", help="where the wheel goes")
    given = parser.parse_args()
    files = read(SOURCES, package_paths()) | libraries(given.libdir)
    # Normalize the version as pip does.
    version = re.sub(r"\b0+(?=\d)", "", given.version).replace("~", "")
    name = write_wheel(given.folder, files, given.platform, version)
    print(f"The wheel is {given.folder}/{name}")


if __name__ == "__main__":
    main()
