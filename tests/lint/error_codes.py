#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""docs/reference/errors.md describes every code of `ec`, and no other."""

import pathlib
import re
import sys

PAGE = "docs/reference/errors.md"


def main():
    root = pathlib.Path(sys.argv[1])
    header = (root / "backends/leasehold/error.hpp").read_text("utf-8")
    enum = re.search(r"enum class ec\b.*?\n};", header, re.S)[0]
    declared = set(re.findall(r"^  (\w+)(?: = \d+)?,", enum, re.M))
    cells = re.findall(r"^\| (`[^|]*) \|", (root / PAGE).read_text("utf-8"),
                       re.M)
    described = set(re.findall(r"`(\w+)`", " ".join(cells)))
    for name in sorted(declared - described):
        print(f"{PAGE} does not describe ec::{name}")
    for name in sorted(described - declared):
        print(f"{PAGE} describes {name}, which is not a code of ec")
    print(f"{len(declared)} codes")
    return 1 if declared != described or not declared else 0


if __name__ == "__main__":
    sys.exit(main())
