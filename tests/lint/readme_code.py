#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Each C++ or CMake block in the README and guides comes from an example.

A block must be consecutive whole lines of one file, at any indentation. Only
examples with a CMakeLists.txt count: tests/consumer builds and runs them all.
"""

import pathlib
import re
import sys
import textwrap

#: For each language of a block, the files that it may come from.
FILES = {"cpp": "*.[ch]pp", "c++": "*.[ch]pp", "cmake": "CMakeLists.txt"}

#: Reference pages that begin with tasks, and the heading that ends the tasks.
TASKS = {"docs/reference/own-stores.md": "\n## The SOCI store\n"}

FENCED = re.compile(r"^ *```(\S*)[^\n]*\n(.*?)^ *```", re.M | re.S)

#: A line that gives away C++ or CMake in a block without a language.
CODE = re.compile(r"^ *(#include .*\.hpp|auto .*;|\w+::\w+.*;|find_package\("
                  r"|target_link_libraries\()", re.M)


def is_excerpt(shown, source):
    shown = textwrap.dedent(shown)
    return any("\n" + textwrap.indent(shown, " " * width) in "\n" + source
               for width in range(20))


def problems_of(text, sources):
    """Yields the position and the description of each problem in a page."""
    checked = [x for x in FENCED.finditer(text) if x[1] in FILES]
    for block in checked:
        if not any(is_excerpt(block[2], x) for x in sources[block[1]]):
            yield block.start(), "no file in examples/ has these lines"
    for line in CODE.finditer(text):
        if not any(line.start() in range(*x.span()) for x in checked):
            yield line.start(), "put this code in a ```cpp or ```cmake block"


def finds_mistakes():
    sources = {"cpp": ["{\n  f(1);\n  g(2);\n  h(3);\n}\n"]}
    pages = ("```cpp\nf(1);\ng(2);\n```", "```cpp\nf(1);\nh(3);\n```",
             "```cpp\n(1);\n```", "    auto x = f(1);\n")
    return [len(list(problems_of(x, sources))) for x in pages] == [0, 1, 1, 1]


def main():
    root = pathlib.Path(sys.argv[1])
    projects = [x.parent for x in root.glob("examples/*/CMakeLists.txt")]
    sources = {language: [x.read_text("utf-8") for project in projects
                          for x in project.rglob(pattern)]
               for language, pattern in FILES.items()}
    pages = [root / "README.md", root / "docs/concepts.md",
             *sorted(root.glob("docs/guides/**/*.md")),
             *(root / x for x in TASKS)]
    problems = [] if finds_mistakes() else ["a planted mistake is overlooked"]
    for page in pages:
        text = page.read_text("utf-8")
        if end := TASKS.get(str(page.relative_to(root))):
            text = text[:text.index(end)]
        for position, problem in problems_of(text, sources):
            line = text.count("\n", 0, position) + 1
            problems.append(f"{page.relative_to(root)}:{line}: {problem}")
    for problem in problems:
        print(problem)
    print(f"{len(pages)} pages, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
