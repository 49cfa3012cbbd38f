#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The C++ in the README and guides matches the examples, which are tested."""

import pathlib
import re
import sys
import textwrap


def whole(shown, source):
    return shown == source[source.index("#include"):]


def excerpt(shown, source):
    return shown in source or textwrap.indent(shown, "  ") in source


# For each page, its ```cpp blocks in order: the example, and how much of it.
SHOWN = {
    "README.md": [("frozen-holder", excerpt), ("blocking", excerpt)],
    "docs/guides/embed.md": [("blocking", whole), ("quickstart", whole),
                             ("worker", excerpt), ("fan-out", excerpt)],
    "docs/guides/testing.md": [("testing", excerpt)],
    "docs/guides/locks.md": [("lock", whole)],
    "docs/guides/nodes.md": [("nodes", excerpt), ("nodes", excerpt)],
}


def main():
    root = pathlib.Path(sys.argv[1])
    problems = []
    for page, examples in SHOWN.items():
        blocks = re.findall(r"```cpp\n(.*?)```",
                            (root / page).read_text("utf-8"), re.S)
        if len(blocks) != len(examples):
            problems.append(
                f"{page}: {len(blocks)} C++ blocks, expected {len(examples)}")
        for shown, (name, matches) in zip(blocks, examples):
            source = f"examples/{name}/{name.replace('-', '_')}.cpp"
            if not matches(shown, (root / source).read_text("utf-8")):
                problems.append(f"{page}: the code differs from {source}")
    for problem in problems:
        print(problem)
    print(f"{len(SHOWN)} pages, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
