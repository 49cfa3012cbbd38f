#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the layout: rooms.py SOURCE_DIRECTORY

The directories of the program do not include each other in a cycle, no
database includes another, and no source file outgrows one job.
"""

import graphlib
import re
import sys
from pathlib import Path

MAX_LINES = 700
DATABASES = {"mysql", "postgres", "redis", "sqlite"}


def includes(top):
    """For each directory in `top`, the other directories that it includes."""
    graph = {}
    for path in top.glob("*/**/*.?pp"):
        own = path.relative_to(top).parts[0]
        named = re.findall(r'#include "leasehold/(\w+)/',
                           path.read_text(encoding="utf-8"))
        graph.setdefault(own, set()).update(set(named) - {own})
    return graph


def problems(root):
    try:
        graphlib.TopologicalSorter(includes(root / "apps/leasehold")).prepare()
    except graphlib.CycleError as error:
        yield "apps/leasehold: include cycle " + " <- ".join(error.args[1])
    stores = includes(root / "backends/leasehold")
    for name in sorted(DATABASES):
        for other in sorted(stores[name] & DATABASES):
            yield f"backends/leasehold/{name} includes {other}"
    for layer in "backends", "actors", "config", "apps":
        for path in sorted((root / layer).rglob("*.?pp")):
            lines = path.read_bytes().count(b"\n")
            if lines > MAX_LINES:
                yield (f"{path.relative_to(root)} has {lines} lines, more "
                       f"than {MAX_LINES}; split it by job")


if __name__ == "__main__":
    found = list(problems(Path(sys.argv[1])))
    print(*found, f"{len(found)} problems", sep="\n")
    sys.exit(bool(found))
