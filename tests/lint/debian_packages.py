#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""packaging/debian-packages.txt is the one list of Debian's packages.

CMake files look names up there. Messages and pages may spell a development
package, but only one that is in the list.
"""

import re
import sys
from pathlib import Path

LIST = "packaging/debian-packages.txt"
PACKAGE = re.compile(r"(?<![\w-])(?!libleasehold)[a-z][a-z0-9+-]*-dev\b")


def mentions(root, *patterns):
    for pattern in patterns:
        for path in sorted(root.glob(pattern)):
            for name in PACKAGE.findall(path.read_text("utf-8")):
                yield path.relative_to(root), name


def main():
    root = Path(sys.argv[1])
    listed = re.findall(r"^[^#\s]+", (root / LIST).read_text("utf-8"), re.M)
    problems = [f"{path}: get {name} from leasehold_debian_packages"
                for path, name in mentions(root, "cmake/**/*.cmake*",
                                           "packaging/**/*.cmake")]
    problems += [f"{path}: {name} is not in {LIST}"
                 for path, name in mentions(root, "README.md", "docs/**/*.md",
                                            "backends/**/*.cpp")
                 if name not in listed]
    for problem in problems:
        print(problem)
    print(f"{len(listed)} packages, {len(problems)} problems")
    return 1 if problems or not listed else 0


if __name__ == "__main__":
    sys.exit(main())
