# SPDX-License-Identifier: Apache-2.0
"""These benchmarks measure the cost of many leases and of large tables on
PostgreSQL."""

import json
import os
import re
import subprocess
import sys
import time

from .harness import POSTGRES, benchmark, cost, process_cpu, server_cpu, sql


def fleet(b, ttl, seconds, *renew, disturb=lambda: None, leases=10000):
    """Runs the program `hold_leases`. Returns the cores that the server used,
    the cores that the program used, and the output of the program."""
    process = subprocess.Popen(
        [b.program("hold_leases"), POSTGRES, str(leases), str(ttl),
         str(seconds), *renew], stdout=subprocess.PIPE, text=True)
    granted = process.stdout.readline()
    if granted != f"granted {leases} of {leases}\n":
        sys.exit(f"hold_leases: {granted}")
    before, began = server_cpu(), time.monotonic()
    disturb()
    text = process.stdout.read()
    cores = (server_cpu() - before) / (time.monotonic() - began)
    process.wait()
    sql("truncate leasehold_leases")
    return cores, float(re.search(r"cores ([\d.]+)", text)[1]), text


def paced(b):
    """Runs the baseline at 5,000 renewals a second. Returns the cores that the
    server used and the cores that the baseline used."""
    before, began = server_cpu(), time.monotonic()
    got = b.limit("postgres", "renew", 1, 256, rate=5000, seconds=8)
    took = time.monotonic() - began
    return (server_cpu() - before) / took, got["cpu_seconds"] / 8


@benchmark("fleet/server-cpu", "postgres", "<= 2")
def _(b):
    b.fleet = fleet(b, 4, 10)
    b.paced = paced(b)
    return b.fleet[0], b.paced[0]


@benchmark("fleet/own-cpu", "postgres", "<= 5")
def _(b):
    if not hasattr(b, "fleet"):
        b.fleet, b.paced = fleet(b, 4, 10), paced(b)
    return b.fleet[1], b.paced[1]


@benchmark("fleet/lost-at-1s", "postgres", "<= 0 leases")
def _(b):
    text = fleet(b, 1, 10)[2]
    return float(re.search(r"lost (\d+)", text)[1]), None


@benchmark("fleet/lost-at-1s-with-stalls", "postgres", "<= 0 leases")
def _(b):
    """The leases are renewed every 250 ms here. At the default interval, a
    stall of half the ttl that begins just when a renewal is due would use up
    the whole window."""
    server = os.environ["LEASEHOLD_TEST_POSTGRES_SERVER"]

    def stall():
        for _ in range(3):
            time.sleep(2.3)
            b.run(server, "freeze")
            time.sleep(0.5)
            b.run(server, "thaw")

    text = fleet(b, 1, 10, "250", disturb=stall)[2]
    return float(re.search(r"lost (\d+)", text)[1]), None


@benchmark("stalls/lost-of-300000", "postgres", "<= 0 leases")
def _(b):
    """Each of two stalls lasts a third of the ttl, and meets renewals."""
    server = os.environ["LEASEHOLD_TEST_POSTGRES_SERVER"]

    def stall():
        for pause in 5, 15:
            time.sleep(pause)
            b.run(server, "freeze")
            time.sleep(10)
            b.run(server, "thaw")

    text = fleet(b, 30, 65, disturb=stall, leases=300_000)[2]
    print(text, end="")
    return float(re.search(r"lost (\d+)", text)[1]), None


def million(b):
    if not hasattr(b, "million"):
        b.million = fleet(b, 60, b.options.hold, leases=1_000_000)
        print(f"(server cores {b.million[0]:.3f})\n{b.million[2]}", end="")
    return b.million


@benchmark("million/lost", "postgres", "<= 0 leases")
def _(b):
    return float(re.search(r"lost (\d+)", million(b)[2])[1]), None


@benchmark("million/cpu", "postgres", "<= 1 core")
def _(b):
    """The figure is the sum of the cores that the server and the holder
    use."""
    return sum(million(b)[:2]), None


def large_store(b):
    """Returns the URL of a table with a million records, which the first call
    creates."""
    url = f"{POSTGRES}?table=large_store"
    if not hasattr(b, "has_large_store"):
        sql("drop table if exists large_store")
        b.run(f"{b.build}/apps/leasehold", "schema", "apply", "-s", url)
        sql("insert into large_store (work_id, holder_id, expires_at, "
            "acquired_at, updated_at, checkpoint) select 'unit-' || i, "
            "'host-' || i % 50, t + interval '1 day', t, t + interval '1 s', "
            "'{\"offset\": 12345}' from generate_series(1, 1000000) i, lateral"
            " (select now() - i * interval '1 ms' as t) x")
        sql("vacuum analyze large_store")
        b.has_large_store = True
    return url


def list_cost(b):
    return cost(f"{b.build}/apps/leasehold", "list", "-o", "json", "-s",
                large_store(b))


@benchmark("large/list-time", "postgres", "<= 1.5")
def _(b):
    copy = "copy (select * from large_store order by work_id) to stdout"
    return list_cost(b)[0], cost("psql", "-qX", "-c", copy, POSTGRES)[0]


@benchmark("large/list-memory", "postgres", "<= 64 MiB")
def _(b):
    return list_cost(b)[1], None


@benchmark("large/watch-cpu", "postgres", "<= 0.05 cores")
def _(b):
    """Measures the cores that `leasehold watch` itself uses after its first
    read of the store, while ten leases a second end."""
    watch = subprocess.Popen(
        [f"{b.build}/apps/leasehold", "watch", "--changes-only", "-s",
         large_store(b)], stdout=subprocess.PIPE)
    time.sleep(15)
    before, server = process_cpu(watch.pid), server_cpu()
    began = time.monotonic()
    for i in range(10):
        ids = ", ".join(f"'unit-{k * 99991 + i + 1}'" for k in range(10))
        sql("update large_store set exit_mode = 'finished' "
            f"where work_id in ({ids})")
        for _ in range(10):
            watch.stdout.readline()
    took = time.monotonic() - began
    cores = (process_cpu(watch.pid) - before) / took
    with open(f"/proc/{watch.pid}/status", encoding="utf-8") as f:
        peak = re.search(r"VmHWM:\s*(.*)", f.read())[1]
    print(f"(server cores {(server_cpu() - server) / took:.2f}, peak {peak})")
    watch.terminate()
    watch.wait()
    return cores, None


WAITING = """
version: 1
store: {url: "%s"}
pools:
  - name: bench
    work: {range: "unit-{1..1000}"}
    run: {command: [/bin/true]}
"""


@benchmark("idle/xids", "postgres", "<= 0 /s")
def _(b):
    """Counts the transaction IDs used per second while a pool waits for 1,000
    units that another holder has. The next three benchmarks report other
    figures of this run."""
    b.run(f"{b.build}/apps/leasehold", "schema", "apply", "-s", POSTGRES)
    sql("truncate leasehold_leases; insert into leasehold_leases (work_id, "
        "holder_id, expires_at) select 'unit-' || i, 'other', now() + "
        "interval '1 h' from generate_series(1, 1000) i")
    # Autovacuum is turned off so that its work does not count as the pool's.
    sql("alter table leasehold_leases set (autovacuum_enabled = off)")
    path = b.sqlite + ".yaml"
    with open(path, "w", encoding="utf-8") as f:
        f.write(WAITING % POSTGRES)
    pool = subprocess.Popen([f"{b.build}/apps/leasehold", "pool", "-c", path],
                            stderr=subprocess.DEVNULL)
    query = ("select pg_snapshot_xmax(pg_current_snapshot()), wal_sync, "
             "xact_commit from pg_stat_wal, pg_stat_database where datname = "
             "'lease'")

    def numbers():
        return [int(x) for x in sql(query).split("|")]

    # After this pause, the server has also finished the background writes that
    # the setup caused.
    time.sleep(20)
    # Reading the counters raises them. Two reads in a row show by how much,
    # and that amount is subtracted below.
    first, before = numbers(), numbers()
    used = process_cpu(pool.pid)
    time.sleep(20)
    b.idle_cores = (process_cpu(pool.pid) - used) / 20
    after = numbers()
    if pool.poll() is not None:
        sys.exit(f"the pool ended with {pool.returncode}")
    pool.terminate()
    pool.wait()
    sql("truncate leasehold_leases")
    sql("alter table leasehold_leases reset (autovacuum_enabled)")
    b.idle = [(z - y - (y - x)) / 20 for x, y, z in zip(first, before, after)]
    return b.idle[0], None


@benchmark("idle/wal-syncs", "postgres", "<= 0 /s")
def _(b):
    return b.idle[1], None


@benchmark("idle/statements", "postgres", "<= 2 /s")
def _(b):
    return b.idle[2], None


@benchmark("idle/cpu", "postgres", "<= 0.01 cores")
def _(b):
    return b.idle_cores, None


@benchmark("plan/all-expired", "postgres", "<= 2")
def _(b):
    """Compares the time of a batch of renewals after the planner's statistics
    were taken with all leases expired, which misleads the planner, to the time
    after they were taken with all leases live."""
    took = []
    for when in "-", "+":
        b.run(f"{b.build}/apps/leasehold", "schema", "apply", "-s", POSTGRES)
        sql("truncate leasehold_leases; insert into leasehold_leases (work_id,"
            f" holder_id, expires_at) select i, 'other', now() {when} interval"
            " '1 h' from generate_series(1, 10000) i")
        sql("analyze leasehold_leases")
        took.append(b.ours("postgres", "renew", "--batch", 1024, "--leases",
                           10240)["p50_seconds"])
    sql("truncate leasehold_leases")
    return tuple(took)


@benchmark("bloat/hot-share", "postgres", ">= 0.99 of all")
def _(b):
    """Renews leases for as many seconds as --bloat says, and returns the share
    of the updates that were HOT (heap-only tuple) updates."""
    b.run(f"{b.build}/apps/leasehold", "schema", "apply", "-s", POSTGRES)
    query = ("select n_tup_upd, n_tup_hot_upd, pg_relation_size(relid) from "
             "pg_stat_user_tables where relname = 'leasehold_leases'")
    sql("truncate leasehold_leases")
    before = [int(x) for x in sql(query).split("|")]
    running = subprocess.Popen(
        b.command("postgres", "renew", "--callers", 2, "--batch", 256,
                  "--leases", 10000, seconds=b.options.bloat),
        stdout=subprocess.PIPE)
    time.sleep(1)
    first = int(sql(query).split("|")[2])
    time.sleep(b.options.bloat - 2)
    last = int(sql(query).split("|")[2])
    done = json.loads(running.communicate()[0])["operations"][0]["calls"]
    time.sleep(1)
    after = [int(x) for x in sql(query).split("|")]
    b.growth = last / first
    print(f"({done} renewals, table {first} -> {last} bytes)")
    return (after[1] - before[1]) / (after[0] - before[0]), None


@benchmark("bloat/growth", "postgres", "<= 2.5 times")
def _(b):
    return b.growth, None
