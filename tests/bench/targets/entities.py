# SPDX-License-Identifier: Apache-2.0
"""These benchmarks measure requests to entities. The program entity_bench runs
the baselines and the rounds itself, so this module only reads the figures that
it prints."""

import functools
import re

from .harness import POSTGRES, benchmark


@functools.cache
def figures(b, part):
    text = b.run(b.program("entity_bench"), POSTGRES, part)
    return [float(x) for x in re.findall(r": ([-+.\d]+)", text)]


def add(name, target, part, line=0):
    benchmark(f"entities/{name}", "postgres", target)(
        lambda b: (figures(b, part)[line], None))


add("rate", ">= 0.6 times", "rate")
add("single", "<= 0.1 ms", "single")
add("first", "<= 1 ms", "first")
add("stored", ">= 0.6 times", "stored")
add("stored-nearby", ">= 0.6 times", "stored", 1)
add("alarm-delay", "<= 100 ms", "punctual")
add("alarm-moved", ">= 0.8 times", "moved")
add("alarm-backlog", ">= 0.5 times", "backlog")
