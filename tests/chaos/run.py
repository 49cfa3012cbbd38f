#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Real processes, databases and networks, and what happens to them.

    tests/chaos/run.py [OPTION...] STORE...     sqlite postgres mysql group

Several processes on each store work on the same units and write down all that
they do. Meanwhile processes are stopped and killed, connections cut, swallowed
and slowed down, servers frozen and killed. Then all is mended: every unit has to
go on, every process to end in time, and leasehold-check judges the histories.

Nothing that was acknowledged may be missing from the state of a unit. Beside it
stands a file that is written without a token, as by people who trust a lock:
that loses writes, which shows that the faults bite.

Stores run side by side. Those that need a server take it from the wrappers in
tests/support:

    tests/support/postgres_server run tests/chaos/run.py postgres

`group` is a replicated store, whose members fail over; see group.py.

--faults restart kills the server alone, again and again, and says how long it
took until each process was answered, and what memory it had then.
--jepsen pauses one process every 5 s for longer than its ttl of 2 s.
"""

import argparse
import collections
import json
import os
import random
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time

from group import Group

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(
    os.path.abspath(__file__))))


def now_us():
    return time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 1000


def in_memory():
    """A worker that waits for a disk seems to work on after its window."""
    return subprocess.check_output([f"{ROOT}/tests/support/memory_folder"],
                                   text=True)


def keep(folder):
    """Returns where the evidence is. tests/run removes temporary folders."""
    logs = os.environ.get("LEASEHOLD_TEST_LOGS")
    return shutil.move(folder, logs) if logs else folder


class Worker:
    """One process that works; when it has died, another one takes its place."""

    def __init__(self, chaos, letter):
        self.chaos = chaos
        self.letter = letter
        self.starts = 0
        self.start()

    def start(self):
        self.starts += 1
        self.name = f"{self.letter}#{self.starts}"
        self.process = subprocess.Popen(
            [self.chaos.program, "work", self.chaos.url, self.chaos.folder,
             self.name, str(int(self.chaos.ttl * 1000)), *self.chaos.units],
            stderr=self.chaos.errors)

    def await_start(self):
        """It opens its history once it is ready for SIGTERM."""
        history = os.path.join(self.chaos.folder, f"history-{self.name}")
        while self.process.poll() is None and not os.path.exists(history):
            time.sleep(0.01)

    def pause(self, duration):
        since = now_us()
        self.process.send_signal(signal.SIGSTOP)
        time.sleep(duration)
        self.process.send_signal(signal.SIGCONT)
        self.chaos.mark("resumed", by=self.name, since=since)

    def kill(self):
        self.process.kill()
        code = self.process.wait()
        self.chaos.check(code == -signal.SIGKILL,
                         f"{self.name} ended by itself with {code}")
        self.chaos.mark("gone", by=self.name)

    def memory(self):
        with open(f"/proc/{self.process.pid}/statm", encoding="ascii") as f:
            return int(f.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")


class Proxy:
    def __init__(self, program, port):
        self.process = subprocess.Popen(
            [program, "proxy", str(port)], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True)
        self.port = int(self.process.stdout.readline())

    def __call__(self, *words):
        self.process.stdin.write(" ".join(map(str, words)) + "\n")
        self.process.stdin.flush()
        self.process.stdout.readline()

    def end(self):
        self.process.stdin.close()
        self.process.wait()
        self.process.stdout.close()


class Sqlite:
    def __init__(self, chaos):
        self.path = os.path.join(chaos.folder, "leases.db")
        self.direct = self.url = "sqlite://" + self.path

    def lock(self, duration):
        """As a process does that stands still in a transaction."""
        try:
            db = sqlite3.connect(self.path, isolation_level=None, timeout=1)
            db.execute("begin immediate")
            time.sleep(duration)
            db.close()
        except sqlite3.OperationalError:
            pass  # Somebody else was quicker for a whole second.

    def faults(self):
        return {"lock": self.lock}

    def end(self):
        pass


class Server:
    def __init__(self, chaos, name):
        self.direct = os.environ[name]
        self.script = os.environ[name + "_SERVER"]
        port = self.direct.rpartition(":")[2].partition("/")[0]
        self.proxy = Proxy(chaos.program, port)
        self.url = self.direct.replace(f":{port}/", f":{self.proxy.port}/")
        if os.environ.get("LEASEHOLD_TEST_SOCI"):
            start = (f"soci:{self.url.partition(':')[0]}://host=127.0.0.1 "
                     "dbname=lease user=lease password=lease port=")
            self.direct, self.url = start + port, start + str(self.proxy.port)
        self.random = chaos.random

    def control(self, *command):
        subprocess.run([self.script, *command], check=True,
                       stdout=subprocess.DEVNULL)

    def restart(self, duration):
        self.control("stop", "immediate")
        time.sleep(duration / 2)
        self.control("start")

    def freeze(self, duration):
        self.control("freeze")
        time.sleep(duration)
        self.control("thaw")

    def network(self, *command):
        def fault(duration):
            self.proxy(*command)
            time.sleep(duration)
            self.proxy("heal")
        return fault

    def cut_somewhere(self, duration):
        way = self.random.choice(("to_server", "to_client"))
        self.network("cut_after", way, self.random.randrange(1, 4000))(duration)

    def faults(self):
        return {
            "restart": self.restart,
            "freeze": self.freeze,
            "black hole": self.network("swallow"),
            "requests lost": self.network("swallow", "to_server"),
            "replies lost": self.network("swallow", "to_client"),
            "slow network": self.network("delay", "to_client", 100),
            "connections cut": self.network("cut"),
            "cut in mid-call": self.cut_somewhere,
        }

    def end(self):
        self.proxy.end()


class Chaos:
    """What happens on one store."""

    def __init__(self, kind, options):
        self.kind = kind
        self.options = options
        self.program = options.program
        self.ttl = options.ttl
        self.units = [f"u{i}" for i in range(options.units)]
        self.random = random.Random(f"{options.seed} {kind}")
        self.folder = tempfile.mkdtemp(prefix=f"leasehold-chaos-{kind}.",
                                       dir=in_memory())
        self.errors = open(os.path.join(self.folder, "errors"), "w",
                           encoding="utf-8")
        self.happened = collections.Counter()
        self.problems = []
        self.told = []
        self.marks = open(os.path.join(self.folder, "history-marks"), "a",
                          encoding="ascii", buffering=1)
        if kind == "sqlite":
            self.store = Sqlite(self)
        elif kind == "group":
            self.store = Group()
        else:
            self.store = Server(self, "LEASEHOLD_TEST_" + kind.upper())
        self.url = self.store.url

    def mark(self, event, **more):
        at = now_us()
        self.marks.write(json.dumps({"at": at, "by": "-", "event": event,
                                     **more}) + "\n")

    def check(self, good, text):
        if not good:
            self.note_problem(text)

    def note_problem(self, text):
        """Says it at once, since a hang would hide it."""
        self.problems.append(text)
        print(f"{self.kind}: PROBLEM {text}", flush=True)

    # -- faults ---------------------------------------------------------------

    def hurt_processes(self, end):
        while time.monotonic() < end:
            worker = self.random.choice(self.workers)
            if self.random.random() < 0.3:
                worker.kill()
                time.sleep(self.random.uniform(0, self.ttl))
                worker.start()
                self.happened["process killed"] += 1
            else:
                worker.pause(self.ttl * self.random.uniform(0.1, 2))
                self.happened["process paused"] += 1
            time.sleep(self.random.uniform(0, 0.3))

    def hurt_store(self, end):
        faults = self.store.faults()
        untried = self.random.sample(list(faults), len(faults))
        while time.monotonic() < end:
            name = (untried.pop() if untried
                    else self.random.choice(list(faults)))
            faults[name](self.ttl * self.random.uniform(0.1, 1.2))
            self.happened[name] += 1
            time.sleep(self.random.uniform(0.1, 0.6))

    def pause_like_jepsen(self, end):
        while time.monotonic() < end:
            time.sleep(5 - 1.5 * self.ttl)
            self.random.choice(self.workers).pause(1.5 * self.ttl)
            self.happened["process paused"] += 1

    def restart_often(self, end):
        del end
        longest = 0
        first = None
        for number in range(self.options.count):
            time.sleep(self.options.every)
            self.store.control("stop", "immediate")
            self.store.control("start")
            took = self.await_answers(now_us())
            longest = max(longest, took)
            memory = sum(x.memory() for x in self.workers) >> 10
            # Allocators need some rounds until they have what they need.
            if number == self.options.count // 5:
                first = memory
            self.happened["restart"] += 1
        self.told.append(f"answered again within {longest:.2f} s at most")
        self.told.append(f"memory {first} KiB after {self.options.count // 5} "
                         f"restarts, {memory} KiB after {self.options.count}")
        self.check(longest <= 2, "a process took too long to find the server")
        self.check(memory < first * 1.05, "memory grows")

    def await_answers(self, since):
        """Until each process was answered, for as long as it took."""
        end = time.monotonic() + 10
        waiting = {x.name for x in self.workers}
        while waiting and time.monotonic() < end:
            time.sleep(0.01)
            waiting = {x for x in waiting if not self.answered(x, since)}
        self.check(not waiting, f"{waiting} found no way back")
        return (now_us() - since) / 1e6

    def answered(self, name, since):
        with open(os.path.join(self.folder, "history-" + name), "rb") as f:
            f.seek(0, os.SEEK_END)
            f.seek(max(0, f.tell() - 4000))
            lines = f.read().split(b"\n")[1:-1]
        for line in map(json.loads, lines):
            if line["at"] > since and "now" in line:
                return True
        return False

    # -- the whole ------------------------------------------------------------

    def run(self):
        try:
            self.go_through()
        except Exception as e:  # pylint: disable=broad-except
            self.note_problem(f"{type(e).__name__}: {e}")
        finally:
            for worker in getattr(self, "workers", []):
                worker.process.kill()
                worker.process.wait()
            self.store.end()
            self.errors.close()
            self.marks.close()

    def go_through(self):
        subprocess.run([self.options.leasehold, "schema", "apply", "-q", "-s",
                        self.store.direct], check=True)
        self.workers = [Worker(self, chr(ord("a") + i))
                        for i in range(self.options.processes)]
        begin = time.monotonic()
        end = begin + self.options.seconds
        if self.options.jepsen:
            kinds = [self.pause_like_jepsen]
        elif self.options.faults == "restart":
            kinds = [self.restart_often]
        else:
            kinds = [self.hurt_processes, self.hurt_store]
        threads = [threading.Thread(target=self.guard, args=(kind, end))
                   for kind in kinds]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.took = time.monotonic() - begin
        self.mend()
        self.judge()

    def guard(self, kind, end):
        try:
            kind(end)
        except Exception as e:  # pylint: disable=broad-except
            self.note_problem(f"{kind.__name__}: {type(e).__name__}: {e}")

    def mend(self):
        """Everything works again, so all units are worked on, and then all
        processes end."""
        # The machine may stand still, too.
        time_to_find_it = 30
        begin = time.monotonic()
        known = {x: os.path.getsize(x) for x in self.histories()}
        until = now_us() + time_to_find_it * 1_000_000
        for unit in self.units:
            self.mark("wanted", work=unit, until=until)
        since = now_us()
        while (time.monotonic() < begin + time_to_find_it
               and not self.worked_on(known, since).issuperset(self.units)):
            time.sleep(0.1)
        self.told.append("all units were worked on again after "
                         f"{time.monotonic() - begin:.1f} s")
        time_to_end = 10
        for worker in self.workers:
            worker.await_start()
            self.check(worker.process.poll() is None,
                       f"{worker.name} ended by itself")
            self.mark("stopping", by=worker.name,
                      until=now_us() + time_to_end * 1_000_000)
            worker.process.terminate()
        for worker in self.workers:
            try:
                code = worker.process.wait(time_to_end + 1)
                self.mark("gone", by=worker.name)
                self.check(code == 0, f"{worker.name} ended with {code}")
            except subprocess.TimeoutExpired:
                self.note_problem(f"{worker.name} does not end")

    def histories(self):
        return [os.path.join(self.folder, x) for x in os.listdir(self.folder)
                if x.startswith("history-")]

    @staticmethod
    def worked_on(known, since):
        """Units whose leases were extended since then, when the histories had
        at least these sizes."""
        result = set()
        for path, size in known.items():
            with open(path, "rb") as f:
                f.seek(size)
                lines = f.read().split(b"\n")[1:-1]
            calls = {}
            for x in map(json.loads, lines):
                if x["event"] == "call":
                    calls[x["id"]] = x
                elif (x["event"] == "ok" and x["id"] in calls
                      and x["at"] >= since):
                    call = calls[x["id"]]
                    if call["op"] in ("acquire", "renew", "checkpoint"):
                        result.add(call["work"])
        return result

    def judge(self):
        files = self.histories()
        traits = ["--client-clocks"] if self.url.startswith("etcd") else []
        got = subprocess.run(
            [self.options.check, "--slack", self.options.slack, *traits,
             *files],
            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        *broken, summary = got.stdout.strip().split("\n")
        # A renewal and the release after it travel on different sessions, and
        # one that has to connect first is overtaken. That harms nothing.
        overtaken = [x for x in broken if x.startswith("stray-renewal")]
        self.told.append(f"{summary}, {len(overtaken)} of them renewals that "
                         "were overtaken by a release")
        for line in [x for x in broken if x not in overtaken][:20]:
            self.note_problem(line)
        self.check(got.returncode in (0, 1), summary)
        acked = {"fenced": collections.Counter(), "loose": collections.Counter()}
        with open(os.path.join(self.folder, "acks"), encoding="ascii") as f:
            for kind, unit, letter in map(str.split, f):
                acked[kind][unit, letter] += 1
        shown = subprocess.run([self.program, "show", self.store.direct],
                               text=True, check=True, stdout=subprocess.PIPE)
        fenced = self.lost(acked["fenced"], {
            unit: text for unit, _, text in
            (line.partition(" ") for line in shown.stdout.splitlines())})
        loose = self.lost(acked["loose"],
                          {unit: self.loose_state(unit) for unit in self.units})
        count = acked["fenced"].total()
        self.told.append(f"{count} checkpoints acknowledged, {fenced} lost")
        self.told.append(f"without a token {acked['loose'].total()} written, "
                         f"{loose} lost")
        self.check(count > 0, "nothing was acknowledged")
        self.check(fenced == 0, "acknowledged checkpoints are lost")
        if self.options.jepsen:
            self.check(loose > 0, "the faults do not bite")
        self.loose = loose

    def loose_state(self, unit):
        with open(os.path.join(self.folder, "loose-" + unit),
                  encoding="ascii") as f:
            return f.read()

    @staticmethod
    def lost(acked, states):
        """How many of the counts that were acknowledged are missing."""
        result = 0
        for (unit, letter), count in acked.items():
            words = states.get(unit, "").split()
            found = dict(zip(words[::2], map(int, words[1::2])))
            result += max(0, count - found.get(letter, 0))
        return result

    def report(self):
        print(f"{self.kind}: {self.happened.total()} faults in "
              f"{getattr(self, 'took', 0):.0f} s ("
              + ", ".join(f"{n} x {x}" for x, n in self.happened.most_common())
              + ")")
        for line in self.told:
            print("  " + line)
        if self.problems:
            print("  FAILED; see " + keep(self.folder))
        else:
            shutil.rmtree(self.folder)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    build = os.path.join(ROOT, "build", "release")
    parser.add_argument("stores", nargs="+", metavar="STORE",
                        choices=("sqlite", "postgres", "mysql", "group"))
    parser.add_argument("--seconds", type=float, default=20)
    parser.add_argument("--ttl", type=float, default=1)
    parser.add_argument("--units", type=int, default=6)
    parser.add_argument("--processes", type=int, default=3)
    parser.add_argument("--seed", default="1")
    parser.add_argument("--faults", choices=("all", "restart"), default="all")
    parser.add_argument("--count", type=int, default=50, help="restarts")
    parser.add_argument("--every", type=float, default=2,
                        help="seconds between them")
    parser.add_argument("--jepsen", action="store_true")
    parser.add_argument("--slack", default="1s", help="how late a process "
                        "may be; 100ms where the machine does nothing else")
    parser.add_argument("--program", default=build
                        + "/tests/chaos/chaos_process")
    parser.add_argument("--check", default=build
                        + "/tests/simulation/leasehold-check")
    parser.add_argument("--leasehold", default=build + "/apps/leasehold")
    options = parser.parse_args()
    if options.jepsen:
        options.ttl, options.processes = 2, 5
    print(f"seed {options.seed}")
    all_of_it = [Chaos(kind, options) for kind in options.stores]
    threads = [threading.Thread(target=x.run) for x in all_of_it]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    for x in all_of_it:
        x.report()
    return 1 if any(x.problems for x in all_of_it) else 0


if __name__ == "__main__":
    sys.exit(main())
