#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every test that these pages name in a table's column "Test" exists."""

import os
import re
import sys


PAGES = [f"docs/internals/{x}.md" for x in ("architecture", "behaviour")]


def main():
    root = sys.argv[1]
    named = {}
    for page in PAGES:
        with open(f"{root}/{page}", encoding="utf-8") as f:
            tables = re.findall(r"\| Test \|\n(?:\|.*\n)+", f.read())
        for name in re.findall(r"`([a-z0-9_]+)`(?=[^|]*\|\s*$)",
                               "".join(tables), re.M):
            named[name] = page
    known = set()
    for base, _, names in os.walk(f"{root}/tests"):
        for name in names:
            if name.endswith((".cpp", ".hpp", ".py")):
                with open(os.path.join(base, name), encoding="utf-8") as f:
                    known |= set(re.findall(
                        r"(?:TEST_CASE\(|def | X\()([a-z0-9_]+)",
                        f.read()))
    missing = sorted(named.keys() - known)
    for name in missing:
        print(f"{named[name]} names {name}, which no test is called")
    print(f"{len(named)} guards named, {len(missing)} missing")
    return 1 if missing or not named else 0


if __name__ == "__main__":
    sys.exit(main())
