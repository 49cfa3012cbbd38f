#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Whether the public enums have the numbers of enums.txt: enums.py HEADER...

Other versions and compiled programs know them by number. An enum is public
unless it is in a namespace `internal` or `detail`.
"""

import re
import sys
from pathlib import Path

PINS = Path(__file__).with_name("enums.txt")
NO_CODE = re.compile(
    r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|'\\?.'"""
    r"|\[\[.*?\]\]", re.DOTALL)
PARTS = re.compile(
    r"\benum\b(?:\s+(?:class|struct)\b)?\s*(?P<enum>\w*)[^;{]*"
    r"\{(?P<body>[^}]*)\}"
    r"|\b(?:namespace|class|struct)\s+(?P<scope>\w+(?:::\w+)*)[^;{()]*\{|[{}]")


def enumerators(body):
    number = -1
    for item in filter(None, map(str.strip, body.split(","))):
        parts = re.fullmatch(r"(\w+)(?:\s*=\s*(-?\d\w*))?", item)
        if not parts:
            sys.exit(f"cannot read `{item}`; write its value as a number")
        number = int(parts[2], 0) if parts[2] else number + 1
        yield parts[1], number


def numbers_in(text):
    """By the qualified name of each public enumerator."""
    scopes, result = [], {}
    for part in PARTS.finditer(NO_CODE.sub(" ", text)):
        if part[0] == "}":
            scopes.pop()
        elif part["body"] is None:
            scopes.append(part["scope"])
        else:
            path = "".join(f"{x}::" for x in (*scopes, part["enum"]) if x)
            if not {"internal", "detail"} & set(path.split("::")):
                result |= {path + x: n for x, n in enumerators(part["body"])}
    assert not scopes, f"no end of {scopes}"
    return result


def differences(found, pinned):
    for name, number in pinned.items():
        if found.get(name) != number:
            yield f"{name} must be {number}, but is {found.get(name, 'gone')}"
    for name, number in found.items():
        if name not in pinned:
            yield f"add to {PINS.name}: {name} {number}"


def check_planted_mistakes():
    found = numbers_in("""namespace n { struct s { enum class e : int {
      a, // one, two }
      b = 5, c }; }; namespace detail { enum { d }; } }""")
    assert found == {"n::s::e::a": 0, "n::s::e::b": 5, "n::s::e::c": 6}, found
    pinned = {"n::s::e::a": 0, "n::s::e::b": 1, "n::s::e::z": 2}
    assert len(list(differences(found, pinned))) == 3


def main():
    check_planted_mistakes()
    found = {}
    # Newer CMake passes an empty word for a library without headers.
    for header in filter(None, sys.argv[1:]):
        found |= numbers_in(Path(header).read_text(encoding="utf-8"))
    pinned = {name: int(number) for name, number
              in map(str.split, PINS.read_text().splitlines())}
    sys.exit("\n".join(differences(found, pinned)) or 0)


if __name__ == "__main__":
    main()
