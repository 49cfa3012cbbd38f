# SPDX-License-Identifier: Apache-2.0
"""These benchmarks time short commands from their start to their exit."""

import statistics

from .harness import benchmark, cost

#: This script runs the commands $2 and $3 alternately, $1 times each, and
#: prints the microseconds of every run.
BY_TURNS = """
echo x | leasehold checkpoint put || exit
for ((i = 0; i < $1; ++i)); do
  for command in "$2" "$3"; do
    began=${EPOCHREALTIME/[.,]}
    echo x | $command >/dev/null || exit
    echo $((${EPOCHREALTIME/[.,]} - began))
  done
done
"""


def turns(b):
    return 1 if b.options.smoke else 50


def under_lease(b, verb, store):
    return [f"{b.build}/apps/leasehold", verb, "-q", "-s", b.urls[store],
            *["--afresh"] * (verb == "run"), f"short-{verb}", "--"]


def side_by_side(b, *wrappers):
    """Returns, for each wrapper such as `flock`, the median seconds that it
    takes to run /bin/true."""
    took = [[cost(*x, "/bin/true")[0] for x in wrappers]
            for _ in range(turns(b))]
    return tuple(map(statistics.median, zip(*took)))


def flock(b):
    return ["flock", b.sqlite + ".lock"]


def etcdctl(b):
    return ["etcdctl", "--endpoints", b.urls["etcd"].split("/")[2], "lock",
            "short", "--"]


def beyond_cat(b, verb, round_trip):
    """Times `leasehold checkpoint VERB` against a baseline, which is the time
    of `cat` plus `round_trip`. Returns the seconds that the command takes
    beyond the baseline, and the baseline."""
    got = b.run("env", f"PATH={b.build}/apps:/usr/bin:/bin",
                *under_lease(b, "run", "sqlite"), "bash", "-c", BY_TURNS,
                "bash", 4 * turns(b), f"leasehold checkpoint {verb}", "cat")
    took = [int(x) / 1e6 for x in got.split()]
    limit = statistics.median(took[1::2]) + round_trip
    return statistics.median(took[::2]) - limit, limit


@benchmark("sqlite/put", "sqlite", "<= 0.015 s")
def _(b):
    return beyond_cat(b, "put", b.ours("sqlite", "checkpoint")["p50_seconds"])


@benchmark("sqlite/get", "sqlite", "<= 0.015 s")
def _(b):
    """A read does not wait for the disk, so the baseline includes no time for
    a round trip to the store."""
    return beyond_cat(b, "get", 0)


@benchmark("sqlite/run", "sqlite", "<= 0.05 s")
def _(b):
    return side_by_side(b, under_lease(b, "run", "sqlite"), flock(b))


@benchmark("sqlite/lock", "sqlite", "<= 0.05 s")
def _(b):
    return side_by_side(b, under_lease(b, "lock", "sqlite"), flock(b))


@benchmark("etcdctl/lock-on-sqlite", "etcd", "<= 0.05 s")
def _(b):
    return side_by_side(b, under_lease(b, "lock", "sqlite"), etcdctl(b))


@benchmark("etcdctl/run-on-sqlite", "etcd", "<= 0.05 s")
def _(b):
    return side_by_side(b, under_lease(b, "run", "sqlite"), etcdctl(b))
