#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the layout: rooms.py SOURCE_DIRECTORY

The folders of a layer do not include each other in a cycle, no database
includes another, and each folder of actors/ has a README.
"""

import graphlib
import re
import sys
from itertools import pairwise
from pathlib import Path

DATABASES = {"mysql", "postgres", "redis", "sqlite"}

# The folder that each of these public headers counts as part of. Their paths,
# which the manual shows, do not say so.
HOMES = {"caf.hpp": "caf_extensions",
         "fleet/control.hpp": "fleet_actor",
         "fleet/overview.hpp": "unit",
         "fleet/view.hpp": "fleet/view.hpp",
         "blocking/result.hpp": "blocking/result.hpp"}


def room(top, name):
    """The folder to which a file belongs. A header at the top of a layer
    belongs to the folder of its source file, or else forms a unit alone."""
    if name in HOMES:
        return HOMES[name]
    if name.startswith("caf_extensions/network/"):
        return "network"
    if "/" in name:
        return name.split("/")[0]
    stem = name.removesuffix(".hpp").removesuffix(".cpp")
    return next((x.parent.name for x in top.glob(f"*/{stem}.cpp")
                 if not x.with_suffix(".hpp").exists()), f"{stem}.hpp")


def includes(top):
    """Maps each folder in `top` to the folders that it includes, each with
    one such include as an example."""
    graph = {}
    for path in sorted(top.rglob("*.?pp")):
        name = path.relative_to(top).as_posix()
        own = room(top, name)
        edges = graph.setdefault(own, {})
        for header in re.findall(r'#\s*include "leasehold/([^"]+)"',
                                 path.read_text(encoding="utf-8")):
            if (top / header).exists() and room(top, header) != own:
                edges.setdefault(room(top, header), f"{name} -> {header}")
    return graph


def problems(root):
    for layer in "backends", "actors", "apps":
        graph = includes(root / layer / "leasehold")
        try:
            graphlib.TopologicalSorter(graph).prepare()
        except graphlib.CycleError as error:
            steps = [graph[b][a] for a, b in pairwise(error.args[1])]
            yield f"{layer}: include cycle: " + ", ".join(reversed(steps))
    for folder in sorted((root / "actors/leasehold").glob("*/")):
        if folder.is_dir() and not (folder / "README.md").exists():
            yield f"{folder.relative_to(root)} has no README.md"
    stores = includes(root / "backends/leasehold")
    for name in sorted(DATABASES):
        for other in sorted(stores[name].keys() & DATABASES):
            yield f"backends/leasehold/{name} includes {other}"


if __name__ == "__main__":
    found = list(problems(Path(sys.argv[1])))
    print(*found, f"{len(found)} problems", sep="\n")
    sys.exit(bool(found))
