#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Every statement of docs/internals/behaviour.md has a test that cites it.

Reads `contract N`, `contract N-M` and `contract N, M-O` in the comments of all
tests. Each statement must be cited or stand in contract_uncited.txt with a
reason; what stands there must not be cited, and what is cited must be there.
"""

import os
import re
import sys

STATEMENT = re.compile(r"^(\d+)\. ", re.MULTILINE)
COMMENT = {".cpp": "//", ".hpp": "//", ".py": "#"}
CITATION = re.compile(r"\bcontract (\d+(?:-\d+)?(?:,\s*\d+(?:-\d+)?)*)")
RANGE = re.compile(r"(\d+)(?:-(\d+))?")


def numbers(text):
    """All numbers of a list of numbers and ranges."""
    for first, last in RANGE.findall(text):
        yield from range(int(first), int(last or first) + 1)


def all_statements(path, problems):
    """The numbers of all statements: none missing, none twice."""
    with open(path, encoding="utf-8") as f:
        text = f.read()
    found = [int(x) for x in STATEMENT.findall(text)]
    # Markdown shows a list with consecutive numbers, whatever its source says.
    for one_list in re.split(r"^(?!\d+\. )\S", text, flags=re.MULTILINE):
        items = [int(x) for x in STATEMENT.findall(one_list)]
        problems += [f"{path}: put a line `<!-- -->` before statement {b}"
                     for a, b in zip(items, items[1:]) if b != a + 1]
    for number in sorted(set(found)):
        if found.count(number) > 1:
            problems.append(f"{path}: statement {number} is there twice")
    for number in sorted(set(range(1, max(found) + 1)) - set(found)):
        problems.append(f"{path}: there is no statement {number}")
    return sorted(set(found))


def comment_blocks(path):
    """(line number, text) of each run of comment lines, joined."""
    mark = COMMENT[os.path.splitext(path)[1]]
    start, words = 0, []
    with open(path, encoding="utf-8") as f:
        for number, line in enumerate(f, 1):
            # A mark inside a string (a URL) costs nothing: no citation follows.
            _, found, comment = line.partition(mark)
            if found:
                start = start if words else number
                words.append(comment.strip())
            elif words:
                yield start, " ".join(words)
                words = []
    if words:
        yield start, " ".join(words)


def citations(root):
    """Number -> where it is cited."""
    cited = {}
    for base, dirs, names in os.walk(os.path.join(root, "tests")):
        dirs[:] = sorted(x for x in dirs if x != "lint")
        for name in sorted(names):
            if os.path.splitext(name)[1] not in COMMENT:
                continue
            path = os.path.join(base, name)
            for line, text in comment_blocks(path):
                for match in CITATION.finditer(text):
                    for number in numbers(match[1]):
                        cited.setdefault(number, []).append(
                            f"{os.path.relpath(path, root)}:{line}")
    return cited


def exceptions(path, problems):
    """Number -> reason."""
    reasons = {}
    with open(path, encoding="utf-8") as f:
        for number, line in enumerate(f, 1):
            line = line.strip()
            if not line or line.startswith("#"):
                continue
            match = re.fullmatch(r"([\d, -]*\d)\s+(\D.*)", line)
            if not match:
                problems.append(f"{path}:{number}: not `numbers reason`: {line}")
                continue
            for statement in numbers(match[1]):
                if statement in reasons:
                    problems.append(
                        f"{path}:{number}: {statement} stands here twice")
                reasons[statement] = match[2]
    return reasons


def as_ranges(values):
    """[1, 2, 3, 7] -> "1-3, 7"."""
    parts = []
    for value in sorted(values):
        if parts and parts[-1][1] == value - 1:
            parts[-1][1] = value
        else:
            parts.append([value, value])
    return ", ".join(str(a) if a == b else f"{a}-{b}" for a, b in parts)


def main():
    root = os.path.abspath(sys.argv[1])
    problems = []
    known = all_statements(os.path.join(root, "docs/internals/behaviour.md"),
                       problems)
    cited = citations(root)
    reasons = exceptions(os.path.join(root, "tests/lint/contract_uncited.txt"),
                         problems)
    for number in sorted(cited):
        if number not in known:
            problems.append(f"{cited[number][0]}: there is no contract {number}")
        elif number in reasons:
            problems.append(f"{cited[number][0]}: contract {number} is cited, "
                            "but contract_uncited.txt says that it is not")
    for number in sorted(reasons):
        if number not in known:
            problems.append(f"contract_uncited.txt: there is no {number}")
    missing = [x for x in known if x not in cited and x not in reasons]
    if missing:
        problems.append(f"no test cites contract {as_ranges(missing)}")
    for problem in problems:
        print(problem)
    by_reason = {}
    for number, reason in reasons.items():
        by_reason.setdefault(reason, []).append(number)
    for reason, statements in by_reason.items():
        print(f"not cited: {as_ranges(statements)}: {reason}")
    proved = len([x for x in known if x in cited])
    print(f"{proved} of {len(known)} statements cited, "
          f"{len(problems)} problems")
    return 1 if problems or not cited else 0


if __name__ == "__main__":
    sys.exit(main())
