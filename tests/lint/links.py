#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""links.py ROOT: everything that a page or a source file points to exists.

In pages, it checks relative links, their anchors, and repository paths in
backticks. A word in backticks is a path if it has a slash and starts with a
directory that is next to the page or in ROOT. It may contain wildcards.

In all other files, it checks each name of a page, with its anchor. That covers
messages, headers, SQL, manifests and packaging.

It also checks the links of the manual as the packages install it.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from urllib.parse import unquote, urlsplit

FENCED = re.compile(r"^ *```.*?^ *```", re.M | re.S)
CODE = re.compile(r"`([^`]+)`")
LINK = re.compile(r"(?:\]\(|^\[[^\]\n]+\]: +)([^)\s]+)", re.M)
HEADING = re.compile(r"^#+ +(.*?) *$", re.M)
PATH = re.compile(r"([\w.-]+)/[\w.*/@+-]*")
#: Matches the name of a Markdown page, with an optional #heading. It does not
#: match in URLs, or in names that a program puts together.
PAGE_NAME = re.compile(r"(?:(?<![\w./{}*$%-])|(?<=share/doc/leasehold/))"
                       r"([\w.][\w./-]*\.md)\b(?:#([\w-]+))?")
#: Files that are never changed, or that are garbage on purpose.
UNCHECKED = re.compile(r"tests/(released/\w+|fuzz/corpus)/")


def is_source(directory):
    """Whether this is a directory, and neither a tool's nor a build's."""
    return (directory.is_dir()
            and directory.name not in (".git", ".mypy_cache", "build")
            and not (directory / "CMakeCache.txt").exists()
            and not (directory / "pyvenv.cfg").exists())


def files(root):
    for base, dirs, names in os.walk(root):
        dirs[:] = sorted(x for x in dirs if is_source(Path(base, x)))
        yield from (Path(base, x) for x in sorted(names))


def pages(root):
    return (x for x in files(root) if x.suffix == ".md")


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


def links_in(page, text):
    """The match, the target and the anchor of each relative link."""
    for match in LINK.finditer(without(CODE, text)):
        url = urlsplit(match[1])
        if not url.scheme and not url.netloc:
            target = page.parent / unquote(url.path) if url.path else page
            yield match, target, unquote(url.fragment)


def broken_links(page, text):
    for match, target, anchor in links_in(page, text):
        if not target.exists():
            yield match.start(), f"{match[1]}: no such file"
        elif (anchor and target.suffix == ".md"
              and anchor not in anchors(target)):
            yield match.start(), f"{match[1]}: no such heading"


def broken_page_names(root, file, text):
    """Yields each mention of a page or heading that does not exist. A page's
    name may be relative to `file`, to ROOT or to docs/."""
    is_test = file.suffix == ".py" and root / "tests" in file.parents
    for match in PAGE_NAME.finditer(text):
        # Skip a name in a Python test unless it starts with docs/. The test
        # adds the folder itself, and fails if the page is missing.
        if is_test and not match[1].startswith("docs/"):
            continue
        found = [x / match[1] for x in (file.parent, root, root / "docs")
                 if (x / match[1]).exists()]
        if not found:
            yield match.start(), f"{match[0]}: no such file"
        elif match[2] and match[2] not in anchors(found[0]):
            yield match.start(), f"{match[0]}: no such heading"


def broken_paths(root, page, text):
    for match in CODE.finditer(text):
        for path in map(PATH.fullmatch, match[1].split()):
            # A path such as ./name is a file on the reader's machine, not in
            # the repository.
            if not path or path[1] == ".":
                continue
            bases = [x for x in (page.parent, root) if is_source(x / path[1])]
            if bases and not any(any(x.glob(path[0])) for x in bases):
                yield match.start(), f"{path[0]}: no such file or directory"


def located(name, text, problems):
    for position, problem in sorted(problems):
        line = text.count("\n", 0, position) + 1
        yield f"{name}:{line}: {problem}"


def check_sources(root):
    for file in files(root):
        name = str(file.relative_to(root))
        if file.suffix == ".md":
            text = prose(file)
            yield from located(name, text, [*broken_links(file, text),
                                            *broken_paths(root, file, text)])
        elif file.is_file() and not UNCHECKED.match(name):
            text = file.read_text("utf-8", "replace")
            if ".md" in text and "\0" not in text:
                yield from located(name, text,
                                   broken_page_names(root, file, text))


def check_installed(root):
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([sys.executable, root / "packaging/copy_manual.py",
                        root, folder], check=True)
        for page in pages(folder):
            text = prose(page)
            yield from located(f"installed {page.relative_to(folder)}", text,
                               broken_links(page, text))


def main():
    root = Path(sys.argv[1]).resolve()
    # The installed manual would repeat the problems of the sources.
    problems = list(check_sources(root)) or list(check_installed(root))
    for problem in problems:
        print(problem)
    print(f"{len(list(pages(root)))} pages, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
