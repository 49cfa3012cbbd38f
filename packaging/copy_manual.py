#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""copy_manual.py SOURCE TARGET: copies the manual into a package.

The examples come along, and so do the files of packaging/ to which a page
links. A link to anything else that TARGET lacks becomes text that names its
path in the source tree.
"""

import os
import re
import shutil
import sys
from functools import partial
from pathlib import Path
from urllib.parse import unquote, urlsplit

FOLDERS = ("docs", "examples")
PAGES = ("README.md", "CHANGELOG.md")
#: What running or building an example leaves in a checkout.
LEFTOVERS = shutil.ignore_patterns(
    ".*", "build", "__pycache__", "*.db", "*.db-*", "*.node", "*.key", "*.pem")
#: Matches code or a Markdown link. Code is tried first, so that a C++ lambda
#: in it is not taken for a link.
CODE_OR_LINK = re.compile(
    r"^ *```.*?^ *```|`[^`]+`|\[(?P<text>[^\[\]]+)\]\((?P<url>[^)\s]+)\)",
    re.M | re.S)


def mend_link(source: Path, target: Path, page: Path,
              match: re.Match[str]) -> str:
    url = urlsplit(match["url"] or "")
    if url.scheme or not url.path:
        return match[0]
    path = Path(os.path.relpath(page.parent / unquote(url.path), target))
    if (target / path).exists() or not (source / path).exists():
        return match[0]
    if (path.parts[0] == "packaging" and path.suffix != ".md"
            and (source / path).is_file()):
        (target / path).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source / path, target / path)
        return match[0]
    if match["text"].strip("`") == str(path):
        return f"`{path}` (in the source tree)"
    return f"{match['text']} (`{path}` in the source tree)"


def main() -> None:
    source, target = (Path(x).resolve() for x in sys.argv[1:])
    pages = [target / x for x in PAGES]
    for folder in FOLDERS:
        shutil.copytree(source / folder, target / folder, ignore=LEFTOVERS,
                        dirs_exist_ok=True)
        pages += (target / folder).rglob("*.md")
    for name in PAGES:
        shutil.copyfile(source / name, target / name)
    for page in pages:
        text = CODE_OR_LINK.sub(partial(mend_link, source, target, page),
                                page.read_text("utf-8"))
        page.write_text(text, "utf-8")


if __name__ == "__main__":
    main()
