# SPDX-License-Identifier: Apache-2.0
"""Short commands, from their start to their exit."""

import statistics

from .harness import bar, cost


@bar("sqlite/run", "sqlite", "<= 10")
def _(b):
    """All of `run` for a command that does nothing, against flock."""
    commands = ([f"{b.build}/apps/leasehold", "run", "-q", "-s",
                 b.urls["sqlite"], "start", "--", "/bin/true"],
                ["flock", b.sqlite + ".lock", "/bin/true"])
    took = [[cost(*x)[0] for x in commands]
            for _ in range(1 if b.options.smoke else 100)]
    return tuple(map(statistics.median, zip(*took)))
