# SPDX-License-Identifier: Apache-2.0
"""How long a pool takes to start its commands, against a loop in bash."""

import contextlib
import json
import os
import resource
import select
import signal
import subprocess
import sys
import time

from .harness import POSTGRES, bar, sql

#: Each prints one byte. The first goes on until it is stopped.
LASTING = ["/bin/sh", "-c", "echo; exec sleep 3600"]
BRIEF = ["/bin/echo"]

LOOP = 'for ((i = 0; i < $0; ++i)); do "$@" & done; wait'


def pool(b, name, count, command, **defaults):
    """The command line of a pool with units of its own."""
    path = f"{b.sqlite}.{name}.yaml"
    with open(path, "w", encoding="utf-8") as f:
        json.dump({
            "version": 1, "store": {"url": POSTGRES},
            "defaults": {"rerun": "1h", **defaults},
            "pools": [{"name": name,
                       "work": {"range": f"{name}-{{1..{count}}}"},
                       "run": {"command": command, "output": "inherit"}}]}, f)
    return [f"{b.build}/apps/leasehold", "pool", "-c", path]


@contextlib.contextmanager
def started(starters, count, log=subprocess.DEVNULL):
    """Yields the seconds after which `count` commands have printed."""
    sql("truncate leasehold_leases")
    read, write = os.pipe()
    began = time.monotonic()
    running = [subprocess.Popen(x, stdout=write, stderr=log, process_group=0)
               for x in starters]
    os.close(write)
    with open(read, "rb", buffering=0) as output:
        try:
            while count > 0:
                time.sleep(0.01)
                if not (select.select([output], [], [], 60)[0]
                        and (got := output.read(count))):
                    sys.exit(f"{starters[0]}: {count} commands did not start")
                count -= len(got)
            yield time.monotonic() - began
        finally:
            for each in running:
                os.killpg(each.pid, signal.SIGTERM)
            output.read()
            for each in running:
                each.wait()
            sql("truncate leasehold_leases")


def against_loop(b, count, command):
    # A command that inherits its output takes two descriptors.
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1] // 2 - 200
    if most < count:
        print(f"(ulimit -Hn allows only {most} commands)")
        count = most
    took = []
    for starter in (pool(b, "starts", count, command),
                    ["bash", "-c", LOOP, str(count), *command]):
        with started([starter], count) as seconds:
            took.append(seconds)
    return tuple(took)


@bar("starts/2000-lasting", "postgres", "<= 2.5")
def _(b):
    return against_loop(b, 2000, LASTING)


@bar("starts/2000-brief", "postgres", "<= 2.5")
def _(b):
    return against_loop(b, 2000, BRIEF)


@bar("starts/10000-lasting", "postgres", "<= 2.5")
def _(b):
    return against_loop(b, 10000, LASTING)


@bar("starts/10000-brief", "postgres", "<= 2.5")
def _(b):
    return against_loop(b, 10000, BRIEF)


@bar("starts/lost-by-50-members", "postgres", "<= 0 leases")
def _(b):
    """They start 80 commands each, all at once, beside their store."""
    ttl = 2
    members = [pool(b, f"member{i}", 80, LASTING, ttl=f"{ttl}s")
               for i in range(50)]
    path = b.sqlite + ".log"
    with (open(path, "ab") as log, open(path, "rb") as lines,
          started(members, 50 * 80, log) as seconds):
        print(f"(started in {seconds:.1f} s)")
        time.sleep(ttl)
        return lines.read().count(b'"event":"lost"'), None
