# SPDX-License-Identifier: Apache-2.0
"""Requests to entities. entity_bars runs its own baselines and rounds."""

import functools
import re

from .harness import POSTGRES, bar

#: The scheduler of `leasehold bench`, in the words of CAF 0.17.
ONE_THREAD = "--scheduler.policy=sharing", "--scheduler.max-threads=1"


@functools.cache
def figures(b, part, flags):
    text = b.run(b.program("entity_bars"), *flags, POSTGRES, part)
    return [float(x) for x in re.findall(r": ([-+.\d]+)", text)]


def add(name, goal, part, line=0, flags=()):
    bar(f"entities/{name}", "postgres", goal)(
        lambda b: (figures(b, part, flags)[line], None))


add("rate", ">= 0.6 times", "rate")
add("single", "<= 0.1 ms", "single")
add("first", "<= 1 ms", "first")
add("stored", ">= 0.6 times", "stored")
add("stored-nearby", ">= 0.6 times", "stored", 1)
add("stored-one-thread", ">= 0.6 times", "stored", flags=ONE_THREAD)
