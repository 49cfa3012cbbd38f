# SPDX-License-Identifier: Apache-2.0
"""These benchmarks compare how long a pool and a loop in bash take to start
many commands."""

import contextlib
import json
import os
import resource
import select
import signal
import subprocess
import sys
import time

from .harness import POSTGRES, benchmark, sql

#: Both commands print one byte. LASTING then runs until it is stopped.
LASTING = ["/bin/sh", "-c", "echo; exec sleep 3600"]
BRIEF = ["/bin/echo"]

LOOP = 'for ((i = 0; i < $0; ++i)); do "$@" & done; wait'


def pool(b, name, count, command, ttl=30, sessions=2):
    """Returns the command line of a pool with `count` units that no other pool
    shares."""
    path = f"{b.sqlite}.{name}.yaml"
    with open(path, "w", encoding="utf-8") as f:
        json.dump({
            "version": 1, "store": {"url": POSTGRES, "sessions": sessions},
            "defaults": {"rerun": "1h", "ttl": f"{ttl}s"},
            "pools": [{"name": name,
                       "work": {"range": f"{name}-{{1..{count}}}"},
                       "run": {"command": command, "output": "inherit"}}]}, f)
    return [f"{b.build}/apps/leasehold", "pool", "-c", path]


class Starters:
    """Runs processes that start commands. All those commands print to one
    pipe, so the number of bytes tells how many have started."""

    def __init__(self):
        sql("truncate leasehold_leases")
        self.read, self.write = os.pipe()
        self.running = []

    def add(self, command, log=subprocess.DEVNULL):
        self.running.append(subprocess.Popen(command, stdout=self.write,
                                             stderr=log, process_group=0))

    def await_commands(self, count):
        """Waits until `count` commands have started, and returns the seconds
        that the wait took."""
        began = time.monotonic()
        while count > 0:
            time.sleep(0.01)
            if not select.select([self.read], [], [], 60)[0]:
                sys.exit(f"{self.running[-1].args}: {count} did not start")
            count -= len(os.read(self.read, count))
        return time.monotonic() - began

    def close(self):
        for each in self.running:
            os.killpg(each.pid, signal.SIGTERM)
        os.close(self.write)
        # The pipe reaches its end when the last command has exited.
        with open(self.read, "rb") as rest:
            rest.read()
        for each in self.running:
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
        with contextlib.closing(Starters()) as starters:
            starters.add(starter)
            took.append(starters.await_commands(count))
    return tuple(took)


@benchmark("starts/2000-lasting", "postgres", "<= 2.5")
def _(b):
    return against_loop(b, 2000, LASTING)


@benchmark("starts/2000-brief", "postgres", "<= 2.5")
def _(b):
    return against_loop(b, 2000, BRIEF)


@benchmark("starts/10000-lasting", "postgres", "<= 2.5")
def _(b):
    return against_loop(b, 10000, LASTING)


@benchmark("starts/10000-brief", "postgres", "<= 2.5")
def _(b):
    return against_loop(b, 10000, BRIEF)


def start_members(b, members, each, ttl):
    """Starts `members` pools at once, with `each` commands per pool. Returns
    their common log one ttl after the last command has started."""
    commands = [pool(b, f"member{i}", each, LASTING, ttl, sessions=1)
                for i in range(members)]
    path = b.sqlite + ".log"
    with open(path, "wb") as log, contextlib.closing(Starters()) as starters:
        for command in commands:
            starters.add(command, log)
        print(f"(started in {starters.await_commands(members * each):.1f} s)")
        time.sleep(ttl)
        with open(path, encoding="utf-8") as lines:
            return lines.read()


@benchmark("starts/lost-by-50-members", "postgres", "<= 0 leases")
def _(b):
    log = start_members(b, members=50, each=80, ttl=5)
    return log.count('"event":"lost"'), None
