#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""public_names.py ROOT: each public C++ name is a decision.

public_names.txt must list exactly the names that the public headers declare,
and agree with docs/reference/core.md. The README, the guides and the examples
that they link to use only the core, and the advanced names of their subject.
"""

import re
import shutil
import sys
from pathlib import Path

from declared_names import declared_names
from links import CODE, links_in, prose, without
from readme_code import FENCED

LIST = "tests/lint/public_names.txt"
PAGE = "docs/reference/core.md"
SKIPPED = 77

#: The advanced areas that a page, or an example's file or folder, may use.
SUBJECTS = {
    "docs/guides/cpp/without-actors.md": {"blocking", "stores"},
    "docs/guides/exactly-once.md": {"transactions"},
    "docs/guides/link.md": {"nodes"},
    "docs/guides/locks.md": {"locks", "messages", "stores"},
    "docs/guides/nodes.md": {"nodes"},
    # Python's checkpoint_in has the name of the C++ function.
    "docs/guides/python.md": {"transactions"},
    "docs/reference/own-stores.md": {"blocking", "messages", "stores"},
    "examples/billing/main.cpp": {"nodes"},
    "examples/blocking": {"blocking", "stores"},
    "examples/exactly-once": {"blocking", "stores", "transactions"},
    "examples/lock": {"locks", "stores"},
    "examples/own-store": {"blocking", "stores"},
}

#: In PAGE: some names of the core, and then their header in parentheses.
CORE_ENTRY = re.compile(r"((?:`[\w:]+`,? )+)\(`([\w/]+\.hpp)`\)")
FIRST_CELL = re.compile(r"^\| (.*?) \|", re.M)
NOT_CODE = re.compile(r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"|#include[^\n]*',
                      re.S)
#: A name with its qualifiers, unless it is a member of an object.
NAME = re.compile(r"(?<![\w.:])(?<!->)[A-Za-z_]\w*(?:::\w+)*")
#: A name that follows a type, and is therefore being declared.
DECLARED = re.compile(
    r"\b(?!(?:case|const|else|new|private|protected|public|return|throw|"
    r"typename|using|virtual)\b)\w+[>&*]* +(?=(\w+)\b(?!::))")
OPENED = re.compile(r"using namespace (?:leasehold::)?(\w+);")


def read_list(root):
    """Maps each name to its mark: core, or advanced with an area."""
    lines = (root / LIST).read_text("utf-8").splitlines()
    rows = [x.split() for x in lines if x.strip() and not x.startswith("#")]
    return {name: " ".join(mark) for name, *mark in rows}


def section(page, heading):
    return page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


def check_headers(marks, declared):
    for name in sorted(declared.keys() - marks.keys()):
        yield (f"leasehold/{min(declared[name])} declares the new public name "
               f"{name}; move it into the namespace internal, or add the line "
               f'"{name} advanced AREA" to {LIST}')
    for name in sorted(marks.keys() - declared.keys()):
        yield (f"no public header declares {name}; remove it from {LIST}, "
               "and name its successor in CHANGELOG.md if it was released")


def check_page(page, marks, declared):
    shown = {name: header for names, header in CORE_ENTRY.findall(page)
             for name in CODE.findall(names)}
    core = {x for x in marks if marks[x] == "core"}
    for name in sorted(core - shown.keys()):
        yield (f"{LIST} marks {name} as core; describe it in {PAGE}, or mark "
               "it as advanced")
    for name, header in sorted(shown.items()):
        if name not in core:
            yield (f"{PAGE} has {name} in the core; remove it there, or mark "
                   f"it as core in {LIST}")
        elif name in declared and header not in declared[name]:
            yield f"{PAGE}: change the header of {name} to " + " or ".join(
                sorted(declared[name]))
    # The first two rows of a table are its head.
    areas = FIRST_CELL.findall(section(page, "Advanced"))[2:]
    valid = {"core", *(f"advanced {x}" for x in areas)}
    for name in (x for x in marks if marks[x] not in valid):
        yield (f'{LIST}: mark {name} as "core" or "advanced AREA", '
               f"where AREA is one of {', '.join(areas)}")


def code_of_page(text):
    """Blanks all but the C++ of a page, so that positions stay the same.

    A plain word in backticks, such as `lock`, may be a command. It counts as
    C++ only if it has an underscore or a qualifier.
    """
    spans = [x.span(2) for x in FENCED.finditer(text)
             if x[1] in ("cpp", "c++")]
    spans += [x.span(1) for x in CODE.finditer(without(FENCED, text))
              if re.search("_|::", x[1])]
    result = list(re.sub(".", " ", text))
    for start, end in spans:
        result[start:end + 1] = text[start:end] + ";"
    return "".join(result)


def misuses(code, marks, allowed, context):
    """Yields the position and the name of each use that `allowed` forbids.

    `context` is all code of the program. A name that the program declares is
    its own, and so is not looked up.
    """
    context = without(NOT_CODE, context)
    own = set(DECLARED.findall(context))
    scopes = ["", *(f"{x}::" for x in OPENED.findall(context))]
    for match in NAME.finditer(without(NOT_CODE, code)):
        if match[0] in own:
            continue
        # The last part may be a member, as in ec::fenced.
        written = match[0].removeprefix("leasehold::")
        meanings = [scope + x for x in (written, written.rpartition("::")[0])
                    for scope in scopes if scope + x in marks]
        if meanings and not any(marks[x] in allowed for x in meanings):
            yield match.start(), meanings[0]


def check_file(root, file, code, marks, context):
    path = file.relative_to(root)
    areas = {x for place, subject in SUBJECTS.items()
             if path.is_relative_to(place) for x in subject}
    allowed = {"core", *(f"advanced {x}" for x in areas)}
    for position, name in misuses(code, marks, allowed, context):
        line = code.count("\n", 0, position) + 1
        yield (f'{path}:{line}: {name} is marked "{marks[name]}"; use the '
               f"core's way, which {PAGE} shows, or add the area to SUBJECTS "
               "in tests/lint/public_names.py if it is this file's topic")


def check_manual(root, marks):
    examples = set()
    for page in [root / "README.md", root / "docs/concepts.md",
                 root / "docs/reference/own-stores.md",
                 *sorted(root.glob("docs/guides/**/*.md"))]:
        code = code_of_page(page.read_text("utf-8"))
        yield from check_file(root, page, code, marks, code)
        for _, target, _ in links_in(page, prose(page)):
            target = target.resolve()
            examples |= {x for x in (target, *target.parents)
                         if x.parent == root / "examples"}
    for example in sorted(examples):
        sources = {x: x.read_text("utf-8")
                   for x in sorted(example.rglob("*.[ch]pp"))
                   if "build" not in x.relative_to(example).parts}
        for file, code in sources.items():
            yield from check_file(root, file, code, marks,
                                  "".join(sources.values()))


def finds_mistakes():
    marks = {"old": "advanced a", "b::old": "core", "b::rare": "advanced b"}
    cases = {"return old(1);": 1, "auto x = *leasehold::old<T>();": 1,
             "class x : public old {};": 1, "void f(const old& x);": 1,
             "x = b::rare::value;": 1, "using namespace b; rare(); old();": 1,
             'x.old(); std::old("old"); // old': 0, "int old = 1; ++old;": 0}
    return all(len(list(misuses(code, marks, {"core"}, code))) == count
               for code, count in cases.items())


def main():
    if not shutil.which("doxygen"):
        print("skipped: install the Debian package doxygen")
        return SKIPPED
    root = Path(sys.argv[1]).resolve()
    marks, declared = read_list(root), declared_names(root)
    problems = [*check_headers(marks, declared),
                *check_page((root / PAGE).read_text("utf-8"), marks, declared),
                *check_manual(root, marks)]
    if not finds_mistakes():
        problems.append("a planted mistake is overlooked")
    for problem in problems:
        print(problem)
    print(f"{len(declared)} public names, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
