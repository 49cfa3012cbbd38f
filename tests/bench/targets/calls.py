# SPDX-License-Identifier: Apache-2.0
"""These benchmarks measure rates and latencies of calls on PostgreSQL."""

import functools
import json
import re

from .harness import POSTGRES, benchmark, rate, sql


def against(b, ours, fair, bare, *how, field="per_second"):
    """Runs the baselines `fair` and `bare`. Returns leasehold's figure, taken
    from `ours`, followed by the figures of those two."""
    return ours[field], *(b.limit("postgres", x, *how)[field]
                          for x in (fair, bare))


@benchmark("renew/one-session", "postgres", ">= 0.6")
def _(b):
    return against(b, b.ours("postgres", "renew", "--callers", 2, "--batch",
                             256, "--leases", 10000),
                   "fair-renew", "renew", 1, 256)


@benchmark("renew/two-sessions", "postgres", ">= 0.5")
def _(b):
    ours = b.both_of_ours("postgres", "renew", "--callers", 2, "--batch", 256,
                          "--leases", 5000)
    return against(b, {"per_second": ours}, "fair-renew", "renew", 2, 256)


@benchmark("renew/single-p50", "postgres", "<= 0.001 s")
def _(b):
    return against(b, b.ours("postgres", "renew"), "fair-renew", "single",
                   1, 1, 1, field="p50_seconds")


def callers(b, *how, pause=0):
    """Runs tests/bench/callers.cpp, and deletes the leases that it leaves."""
    got = b.run(b.program("callers"), POSTGRES, *how, b.options.seconds, pause)
    sql("delete from leasehold_leases where work_id like 'callers-%'")
    return json.loads(got)


def callers_rate(how, limit, b):
    return rate(callers(b, *how), b.limit("postgres", *limit))


def latency_at_random(kind, b):
    """Returns the median latency when 256 callers pause for 0.1 s on average,
    which makes about 2,500 checkpoints a second."""
    return callers(b, kind, "checkpoint", 256, pause=0.1)["p50_seconds"], None


for kind in "actors", "threads":
    for work, count, limit, targets in (
            ("cycle", 1, (1, 1, 1), (0.7, 0.75)),
            ("checkpoint", 1, (1, 1, 1, 100), (0.5, 0.8)),
            ("cycle", 64, (2, 32, 64), (0.35, 0.25)),
            ("checkpoint", 256, (1, 256, 512, 100), (0.6, 0.35))):
        target = f">= {targets[kind == 'threads']}"
        benchmark(f"callers/{kind}-{work}-{count}", "postgres", target)(
            functools.partial(callers_rate, (kind, work, count),
                              ("fair-" + work, *limit)))
    benchmark(f"callers/{kind}-at-random", "postgres", "<= 0.001 s")(
        functools.partial(latency_at_random, kind))


@benchmark("cycle/64-callers", "postgres", ">= 0.35")
def _(b):
    """`leasehold bench` must reach the same target as the benchmark
    callers/actors-cycle-64."""
    return rate(b.ours("postgres", "release", "--callers", 64),
                b.limit("postgres", "fair-cycle", 2, 32, 64))


def checkpoints(b, callers, size):
    return b.ours("postgres", "checkpoint", "--callers", callers, "--leases",
                  512, "--state-bytes", size)


@benchmark("checkpoint/4-KiB", "postgres", ">= 0.6")
def _(b):
    return against(b, checkpoints(b, 256, 4096), "fair-checkpoint",
                   "checkpoint", 1, 256, 512, 4096)


@benchmark("checkpoint/64-KiB", "postgres", ">= 0.7")
def _(b):
    return against(b, checkpoints(b, 64, 65536), "fair-checkpoint", "single",
                   8, 1, 512, 65536)


def large_checkpoints(b, is_compressed, *flags):
    """Writes checkpoints of 64 KiB. Returns the bytes of WAL per checkpoint,
    and the median seconds that a checkpoint takes."""
    b.urls["large"] = f"{POSTGRES}?table=large_states"
    sql("drop table if exists large_states")
    b.run(f"{b.build}/apps/leasehold", "schema", "apply", "-s",
          b.urls["large"])
    if not is_compressed:
        sql("alter table large_states alter checkpoint set storage external")
    sql("checkpoint")
    before = sql("select pg_current_wal_lsn()")
    got = b.ours("large", "checkpoint", "--state-bytes", 65536, *flags)
    written = float(sql(f"select pg_current_wal_lsn() - '{before}'"))
    sql("drop table large_states")
    return written / got["calls"], got["p50_seconds"]


@benchmark("compression/json-wal", "postgres", "<= 0.35")
def _(b):
    """This benchmark and the next compare a table that compresses with lz4 to
    a table without compression."""
    return tuple(large_checkpoints(b, x, "--json-states")[0]
                 for x in (True, False))


@benchmark("compression/json-time", "postgres", "<= 1")
def _(b):
    return tuple(large_checkpoints(b, x, "--json-states")[1]
                 for x in (True, False))


def percentiles(text, what):
    match = re.search(rf"^{what} .*p50 ([\d.]+) ms  p99 ([\d.]+) ms", text,
                      re.M)
    return float(match[1]) / 1000, float(match[2]) / 1000


def handoffs(b):
    """Returns the output of the program `handoff`, which runs only once for
    all the benchmarks that need it."""
    if not hasattr(b, "handoff_text"):
        b.handoff_text = b.run(b.program("handoff"), POSTGRES, 400, 64)
    return b.handoff_text


@benchmark("handoff/p50", "postgres", "<= 0.001 s")
def _(b):
    return (percentiles(handoffs(b), "release")[0],
            b.limit("postgres", "handoff", rows=1)["p50_seconds"])


@benchmark("handoff/against-idle", "postgres", "<= 1.5")
def _(b):
    """Each handoff of `leasehold bench` begins on idle cores. The baseline is
    limited to 150 handoffs a second, so that its handoffs do too."""
    return (b.ours("postgres", "handoff")["p50_seconds"],
            b.limit("postgres", "handoff", rows=1, rate=150)["p50_seconds"])


@benchmark("handoff/p99", "postgres", "<= 0.010 s")
def _(b):
    return (percentiles(handoffs(b), "release")[1],
            b.limit("postgres", "handoff", rows=1)["p99_seconds"])


@benchmark("takeover/p50", "postgres", "<= 0.020 s")
def _(b):
    return percentiles(handoffs(b), "crash")[0], None


@benchmark("takeover/p99", "postgres", "<= 0.100 s")
def _(b):
    return percentiles(handoffs(b), "crash")[1], None


@benchmark("contend/64", "postgres", ">= 700 /s")
def _(b):
    got = re.findall(r"(\d+) handovers/s", handoffs(b))
    # Each handover waits for two flushes to disk. The baseline passes the
    # lease from one caller to the next, without actors.
    return (min(map(float, got)),
            b.limit("postgres", "handoff", rows=1)["per_second"])
