#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""manual.py ROOT: the manual keeps the rules that CONTRIBUTING.md names.

A path is a numbered list in docs/README.md.
"""

import re
import sys
from pathlib import Path

from links import links_in, prose

#: The number of reading paths in docs/README.md: for cron, Python, a CAF
#: application, the pool runner, and nodes.
PATHS = 5
NUMBERED_LIST = re.compile(r"^1\. .*(?:\n(?:\d+\.| ) .*)*", re.M)
ACTOR_ROW = re.compile(r"^\| ([A-Z]+) \|", re.M)
CODE = re.compile(r"`[^`]+`|^    .*", re.M)


def linked_pages(page, text):
    return {target.resolve() for _, target, _ in links_in(page, text)
            if target.suffix == ".md" and target.exists()}


def check_paths(root):
    index = root / "docs/README.md"
    paths = NUMBERED_LIST.findall(prose(index))
    if len(paths) < PATHS:
        yield f"docs/README.md has {len(paths)} paths instead of {PATHS}"
    for number, text in enumerate(paths, 1):
        if root / "docs/guides/production.md" not in linked_pages(index, text):
            yield (f"path {number} of docs/README.md does not lead to "
                   "guides/production.md")


def check_actor_names(root, pages):
    actors = ACTOR_ROW.findall(prose(root / "docs/internals/architecture.md"))
    if not actors:
        yield "docs/internals/architecture.md has no table of actors"
    for page in sorted(pages):
        words = re.findall(r"\b([A-Z]+)s?\b", CODE.sub(" ", prose(page)))
        for name in sorted(set(words) & set(actors)):
            yield (f"{page.relative_to(root)}: write "
                   f'"the {name.lower()} actor" instead of {name}')


def check_pitfalls(root, guides):
    for page in sorted(guides):
        if re.findall(r"^## (.*)", prose(page), re.M)[-1:] != ["Pitfalls"]:
            yield f'{page.relative_to(root)} does not end with "## Pitfalls"'


def check_indexes(root):
    """Checks the manual's indexes. These are docs/README.md, and each README
    in docs/ to which an index links."""
    docs = root / "docs"
    indexes = [docs / "README.md"]
    listed = set(indexes)
    while indexes:
        index = indexes.pop()
        found = linked_pages(index, prose(index)) - listed
        listed |= found
        indexes += [x for x in found
                    if x.name == "README.md" and docs in x.parents]
    for page in sorted(set(docs.rglob("*.md")) - listed):
        yield f"{page.relative_to(root)} is in no index"


def main():
    root = Path(sys.argv[1]).resolve()
    basics = {root / "README.md", root / "docs/concepts.md"}
    guides = set((root / "docs/guides").rglob("*.md"))
    problems = [*check_paths(root),
                *check_actor_names(root, basics | guides),
                *check_pitfalls(root, guides),
                *check_indexes(root)]
    for problem in problems:
        print(problem)
    print(f"{len(guides)} guides, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
