# SPDX-License-Identifier: Apache-2.0
"""This module has what the benchmarks share: their registry, the URLs of the
stores, and functions that run programs."""

import contextlib
import json
import os
import subprocess
import sys
import time

POSTGRES = os.environ.get("LEASEHOLD_TEST_POSTGRES")
POSTGRES_ADMIN = os.environ.get("LEASEHOLD_TEST_POSTGRES_ADMIN")
MYSQL = os.environ.get("LEASEHOLD_TEST_MYSQL")
ETCD = os.environ.get("LEASEHOLD_TEST_ETCD")
REDIS = os.environ.get("LEASEHOLD_TEST_REDIS")

BENCHMARKS = []


def benchmark(name, store, target):
    """Returns a decorator that registers a function as a benchmark.

    The function gets a `Bench`. It returns a tuple of leasehold's figure and
    the baseline's, which is None if there is no baseline. If the baseline is a
    "fair" one, which makes the checks that any lease needs, a third element
    is the figure of the "bare" one, which compares little more than the token.

    A `target` with a unit, such as "<= 0.05 s", applies to leasehold's figure.
    A `target` without a unit applies to the ratio of the first two figures.
    """
    def add(function):
        BENCHMARKS.append((name, store, target, function))
        return function
    return add


class Bench:
    def __init__(self, options, folder):
        self.options = options
        self.build = os.path.abspath(options.build)
        self.sqlite = f"{folder}/leases.db"
        self.urls = {"postgres": POSTGRES, "mysql": MYSQL, "redis": REDIS,
                     "etcd": ETCD, "sqlite": f"sqlite://{self.sqlite}"}

    def run(self, *command, **more):
        got = subprocess.run([str(x) for x in command], text=True,
                             capture_output=True, **more)
        if got.returncode != 0:
            sys.exit(f"{command}: {got.returncode}\n{got.stdout}{got.stderr}")
        return got.stdout

    def limit(self, store, operation, connections=1, batch=1, rows=10000,
              state=0, rate=0, seconds=None):
        """Runs the baseline program of a store, from tests/bench/limit, and
        returns its figures."""
        url = self.sqlite + ".limit" if store == "sqlite" else self.urls[store]
        return json.loads(self.run(
            f"{self.build}/tests/bench/limit/limit_{store}", url, operation,
            connections, batch, rows, seconds or self.options.seconds, state,
            rate))

    def command(self, store, operation, *flags, seconds=None):
        return [f"{self.build}/apps/leasehold", "bench", operation, "--for",
                f"{int((seconds or self.options.seconds) * 1000)}ms", "-s",
                self.urls[store], "-o", "json", *map(str, flags)]

    def ours(self, store, operation, *flags, seconds=None):
        """Runs `leasehold bench`, and returns its figures for `operation`."""
        got = json.loads(self.run(*self.command(store, operation, *flags,
                                                seconds=seconds)))
        return next(x for x in got["operations"]
                    if x["operation"] == operation)

    def both_of_ours(self, store, operation, *flags):
        """Runs `leasehold bench` in two processes at once, and returns the sum
        of their rates."""
        running = [subprocess.Popen(self.command(store, operation, *flags),
                                    stdout=subprocess.PIPE) for _ in range(2)]
        return sum(json.loads(x.communicate()[0])["operations"][0]
                   ["per_second"] for x in running)

    def program(self, name):
        path = f"{self.build}/tests/bench/{name}"
        if not os.path.exists(path):
            raise FileNotFoundError(path)
        return path


def rate(ours, limit):
    return ours["per_second"], limit["per_second"]


def sql(text):
    return subprocess.run(["psql", "-qAtX", "-c", text, POSTGRES_ADMIN],
                          check=True, capture_output=True,
                          text=True).stdout.strip()


def server_cpu():
    """Returns the CPU seconds that the processes of the PostgreSQL server have
    used, including those that have exited."""
    with open(f"{os.environ['PGDATA']}/postmaster.pid", encoding="utf-8") as f:
        main = f.readline().strip()
    with open(f"/proc/{main}/task/{main}/children", encoding="utf-8") as f:
        children = f.read().split()
    ticks = 0
    for pid in [main, *children]:
        with contextlib.suppress(OSError):
            with open(f"/proc/{pid}/stat", encoding="utf-8") as f:
                fields = f.read().rpartition(")")[2].split()
            ticks += sum(map(int, fields[11:15] if pid == main
                             else fields[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def process_cpu(pid):
    """Returns the CPU seconds that a running process has used."""
    with open(f"/proc/{pid}/stat", encoding="utf-8") as f:
        ticks = f.read().rpartition(")")[2].split()[11:13]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def cost(*command):
    """Runs a command and discards its output. Returns the elapsed seconds and
    the peak memory in MiB."""
    began = time.monotonic()
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL)
    _, status, use = os.wait4(process.pid, 0)
    if status != 0:
        sys.exit(f"{command}: {status}")
    return time.monotonic() - began, use.ru_maxrss / 1024
