#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""links.py ROOT: everything that a Markdown file points to exists.

Checks relative links, their anchors, and repository paths in backticks. A word
in backticks is a path if it has a slash and starts with a directory that is
next to the page or in ROOT. It may contain wildcards.
"""

import os
import re
import sys
from pathlib import Path
from urllib.parse import unquote, urlsplit

FENCED = re.compile(r"^ *```.*?^ *```", re.M | re.S)
CODE = re.compile(r"`([^`]+)`")
LINK = re.compile(r"(?:\]\(|^\[[^\]\n]+\]: +)([^)\s]+)", re.M)
HEADING = re.compile(r"^#+ +(.*?) *$", re.M)
PATH = re.compile(r"([\w.-]+)/[\w.*/@+-]*")


def is_source(directory):
    """Whether this is a directory, and neither git's nor a build's."""
    return (directory.is_dir() and directory.name not in (".git", "build")
            and not (directory / "CMakeCache.txt").exists())


def pages(root):
    for base, dirs, names in os.walk(root):
        dirs[:] = sorted(x for x in dirs if is_source(Path(base, x)))
        yield from (Path(base, x) for x in sorted(names) if x.endswith(".md"))


def without(pattern, text):
    """Replaces each match with spaces, so that positions stay the same."""
    return pattern.sub(lambda match: re.sub(".", " ", match[0]), text)


def prose(page):
    return without(FENCED, page.read_text("utf-8"))


def anchors(page):
    """The anchors that GitHub generates for the headings of a page."""
    slugs = []
    for heading in HEADING.findall(prose(page)):
        slug = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        yield f"{slug}-{slugs.count(slug)}" if slug in slugs else slug
        slugs.append(slug)


def broken_links(page, text):
    for match in LINK.finditer(without(CODE, text)):
        url = urlsplit(match[1])
        if url.scheme or url.netloc:
            continue
        target = page.parent / unquote(url.path) if url.path else page
        if not target.exists():
            yield match.start(), f"{match[1]}: no such file"
        elif (url.fragment and target.suffix == ".md"
              and unquote(url.fragment) not in anchors(target)):
            yield match.start(), f"{match[1]}: no such heading"


def broken_paths(root, page, text):
    for match in CODE.finditer(text):
        for path in map(PATH.fullmatch, match[1].split()):
            # ./name is a file of the reader's.
            if not path or path[1] == ".":
                continue
            bases = [x for x in (page.parent, root) if is_source(x / path[1])]
            if bases and not any(any(x.glob(path[0])) for x in bases):
                yield match.start(), f"{path[0]}: no such file or directory"


def main():
    root = Path(sys.argv[1]).resolve()
    checked = list(pages(root))
    problems = 0
    for page in checked:
        text = prose(page)
        for position, problem in sorted([*broken_links(page, text),
                                         *broken_paths(root, page, text)]):
            line = text.count("\n", 0, position) + 1
            print(f"{page.relative_to(root)}:{line}: {problem}")
            problems += 1
    print(f"{len(checked)} pages, {problems} problems")
    return 1 if problems or not checked else 0


if __name__ == "__main__":
    sys.exit(main())
