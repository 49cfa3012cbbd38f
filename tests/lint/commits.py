#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""No page names a commit, except in the table of format versions.

Readers know their version from `leasehold version`, so pages name that.
"""

import re
import sys
from pathlib import Path

from links import pages

#: A word of hexadecimal digits, with at least one letter and one digit.
COMMIT = re.compile(r"\b(?=\w*\d)(?=\w*[a-f])[0-9a-f]{7,40}\b")
FORMAT_TABLE = "docs/reference/stores.md"
FORMAT_ROW = re.compile(r"\| \d+ \| `\w+` \|")


def main():
    root = Path(sys.argv[1]).resolve()
    checked = list(pages(root))
    problems = 0
    for page in checked:
        name = str(page.relative_to(root))
        for number, line in enumerate(page.read_text("utf-8").splitlines(), 1):
            if name == FORMAT_TABLE and (row := FORMAT_ROW.match(line)):
                line = line[row.end():]
            for commit in set(COMMIT.findall(line)) - {"ed25519"}:
                print(f"{name}:{number}: {commit} is a commit; name a version")
                problems += 1
    print(f"{len(checked)} pages, {problems} problems")
    return 1 if problems or not checked else 0


if __name__ == "__main__":
    sys.exit(main())
