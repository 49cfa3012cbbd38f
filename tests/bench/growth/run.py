#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures processor time and memory at a size and at ten times that size, and
fails if a figure grows more than 15 times."""

import argparse
import contextlib
import json
import os
import re
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
MOST_GROWTH = 15
HOLD_SECONDS = 3

#: Seconds between renewals: the default, and an interval that shows their cost
#: within HOLD_SECONDS.
USUAL_RENEW, BRISK_RENEW = 15, 1

#: The figures, each with its unit and with the least value that is more than
#: noise.
FIGURES = {"start": ("s", 0.02), "hold": ("s", 0.02), "stop": ("s", 0.02),
           "memory": ("MiB", 1)}

#: These may grow more. "Growth" in docs/reference/performance.md has the
#: reason for each.
EXEMPT = {"leases/stop": 20, "pools/start": 100, "places/start": 100}


def cpu_of(process):
    """The seconds of all threads of a process, without its children."""
    return time.clock_gettime(~process.pid << 3 | 2)


def memory_of(process):
    status = Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(r"RssAnon:\s*(\d+)", status)[1]) / 1024


class Trial(contextlib.ExitStack):
    """One kind at one size. Each kind is a generator, which yields when it is
    ready, has started and has stopped."""

    def __init__(self, build, kind, count, renew):
        super().__init__()
        self.build, self.kind, self.count = build, kind, count
        self.renew = renew
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.processes = []

    def spawn(self, *argv, **more):
        process = self.enter_context(subprocess.Popen(
            argv, cwd=self.folder, stdin=subprocess.PIPE, text=True,
            stdout=subprocess.PIPE, env={
                "PATH": os.environ["PATH"], "TMPDIR": str(self.folder),
                "PYTHONPATH": str(HERE.parents[2] / "apps/python"),
                "LEASEHOLD_STORE": "sqlite:leases.db",
                "LEASEHOLD_LIBRARY":
                    f"{self.build}/apps/c/libleasehold_c.so.0"}, **more))
        self.callback(process.kill)
        return process

    def in_phases(self, *argv):
        self.processes = process, = [self.spawn(*map(str, argv))]
        for phase in "ready", "started", "stopped":
            assert process.stdout.readline() == f"{phase}\n", self.kind
            yield
            print(file=process.stdin, flush=True)

    def actors(self):
        return self.in_phases(
            self.build / "tests/bench/growth/growth_subject", self.kind,
            self.count, self.renew)

    def jobs(self):
        return self.in_phases(sys.executable, "-B", HERE / "jobs.py",
                              self.count)

    def programs(self, processes, pools):
        """Each pool has one unit for each process."""
        program = self.build / "apps/leasehold"
        assert self.spawn(program, "-q", "schema", "apply").wait() == 0
        (self.folder / "pools.yaml").write_text(json.dumps({
            "version": 1, "pools": [
                {"name": f"p{i}", "max-held": 1,
                 "work": {"range": f"p{i}-{{1..{processes}}}"},
                 "run": {"command": ["sh", "-c", "echo; exec sleep 999"],
                         "output": "inherit"}} for i in range(pools)]}))
        yield
        self.processes = [self.spawn(program, "pool", "-q", "-c", "pools.yaml")
                          for _ in range(processes)]
        for process in self.processes:
            assert process.stdout.read(pools) == "\n" * pools, self.kind
        # Each pool then looks through the table for units that it has lost.
        time.sleep(HOLD_SECONDS + pools / 30)
        yield
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        yield

    def pools(self):
        return self.programs(1, self.count)

    def members(self):
        return self.programs(self.count, 1)

    def mean(self, figure_of):
        return statistics.mean([*map(figure_of, self.processes)] or [0])

    def measure(self, play):
        phases = play(self)
        next(phases)
        ready, empty = self.mean(cpu_of), self.mean(memory_of)
        next(phases)
        started = self.mean(cpu_of)
        time.sleep(HOLD_SECONDS)
        held, full = self.mean(cpu_of), self.mean(memory_of)
        next(phases)
        return {"start": started - ready, "hold": held - started,
                "stop": self.mean(cpu_of) - held, "memory": full - empty}


#: The kinds, each with its smaller size.
KINDS = {
    "leases": (Trial.actors, 10000),
    "waiters": (Trial.actors, 5000),
    "places": (Trial.actors, 100),
    "waiters-for-places": (Trial.actors, 1000),
    "runs": (Trial.actors, 1000),
    "units": (Trial.actors, 2000),
    "entities": (Trial.actors, 1000),
    "pools": (Trial.pools, 50),
    "members": (Trial.members, 5),
    "jobs": (Trial.jobs, 200),
}


def figures_of(build, kind, count):
    """For actors, a second trial measures the holding. Its brisk renewals
    would count up to a hundredfold in a start or stop of ten times the
    length."""
    play = KINDS[kind][0]
    with Trial(build, kind, count, USUAL_RENEW) as trial:
        figures = trial.measure(play)
    if play is Trial.actors:
        with Trial(build, kind, count, BRISK_RENEW) as trial:
            brisk = trial.measure(play)
        figures.update(hold=brisk["hold"], memory=brisk["memory"])
    return figures


def judge(how, kind):
    """Prints the figures of a kind, and returns whether all are within the
    limit. The sizes take turns, so that other load hits both."""
    size = KINDS[kind][1]
    results = {size: [], 10 * size: []}
    for count in [*results] * how.rounds:
        results[count].append(figures_of(how.build, kind, count))
    verdicts = []
    for figure, (unit, least) in FIGURES.items():
        small, large = (statistics.median(x[figure] for x in rounds)
                        for rounds in results.values())
        name, growth = f"{kind}/{figure}", large / max(small, least)
        verdicts.append("ok" if growth <= MOST_GROWTH else
                        "exempt" if growth <= EXEMPT.get(name, 0) else
                        "FAILED")
        print(f"{name:26}{size:6}:{small:8.3f}{10 * size:8}:{large:8.3f} "
              f"{unit:4}{growth:6.1f} times  {verdicts[-1]}", flush=True)
    return "FAILED" not in verdicts


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=lambda x: Path(x).resolve())
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--rounds", type=int, default=3)
    how = parser.parse_args()
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    return not all([judge(how, kind) for kind in how.kinds])


if __name__ == "__main__":
    sys.exit(main())
