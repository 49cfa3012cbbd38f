#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs the readers and writers of one lock as real commands.

  faults   20 readers and 3 writers, one of them of the program --old, go
           through kills and freezes, and through switchovers of a group
  writer   a writer waits behind six readers that always overlap
  storm    readers, writers and holders of places go through kills, freezes
           and breaks; before those, nobody waits long for its turn
  hundred  100 readers enter together, and stay for several renewals

The kernel is the judge: each command takes `flock` on one file without
waiting, shared or alone, so an overlap makes that fail. The storm has a file
for each kind of holder, and for each place.
"""

import argparse
import contextlib
import json
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from pathlib import Path

from group import Group

VARIABLES = {"postgres": "POSTGRES", "mysql": "MYSQL", "redis": "REDIS",
             "etcd": "ETCD", "kubernetes": "KUBERNETES"}

WORK = """
exec 9<judge
flock -n "$1" 9 || echo "$2 $LEASEHOLD_TOKEN" >>overlaps
echo "$2 $LEASEHOLD_TOKEN" >>turns
eval "$3"
"""

#: Gets its own kind and the other one, or "writer"; its number; and its time.
STORM_WORK = """
overlap() { echo "$1 $LEASEHOLD_WORK_ID $LEASEHOLD_TOKEN" >>overlaps; }
exec 9<judge 8>>"$1"
if [ "$1" = writer ]; then
  flock -nx 9 || overlap writer
else
  flock -ns 9 && flock -ns 8 || overlap "$1"
  flock -w 5 probing flock -nx "$2" true || overlap "$1 beside $2"
fi
if [ -n "$LEASEHOLD_PLACE" ]; then
  exec 7>>"$LEASEHOLD_PLACE"
  flock -nx 7 || overlap place
fi
echo "$3" >>served
sleep "$4"
"""


class Stage:
    def __init__(self, options, folder):
        self.options, self.folder = options, Path(folder)
        self.group = Group() if options.store == "group" else None
        self.running, self.threads = {}, []
        self.over, self.codes = set(), set()
        self.node = None
        for name in "judge", "overlaps", "turns":
            (self.folder / name).touch()
        if self.group:
            self.url = self.group.url
        elif name := VARIABLES.get(options.store):
            self.url = (os.environ[f"LEASEHOLD_TEST_{name}"]
                        + f"?table=t_{uuid.uuid4().hex[:12]}")
        else:
            self.url = f"sqlite://{folder}/leases.db"
        subprocess.run([options.program, "schema", "apply", "-qs", self.url],
                       check=True)
        # A node refuses the old program, so that always uses the store itself.
        self.direct_url = self.url
        if options.store == "node":
            self.start_node()

    def start_node(self):
        (self.folder / "node.yaml").write_text(json.dumps({
            "version": 1, "store": {"url": self.url},
            "network": {"listen": "127.0.0.1:0"}}))
        self.node = self.start(self.options.program, "node", "-c", "node.yaml")
        found = self.wait_for("the node", lambda: re.search(
            r"node_listening.*?(127.0.0.1:\d+)\D", self.text("log")))
        self.url = "leasehold://" + found[1]

    def start(self, *words, stdout=None):
        with open(self.folder / "log", "a") as log:
            return subprocess.Popen(words, cwd=self.folder, stderr=log,
                                    stdin=subprocess.DEVNULL, stdout=stdout)

    def lock(self, role, work, *flags):
        program, url = ((self.options.old, self.direct_url) if role == "old"
                        else (self.options.program, self.url))
        shared = ["--shared"] if role == "reader" else []
        return self.start(program, "lock", *shared, *flags, "-s", url,
                          "archive", "--", "sh", "-c", WORK, "sh",
                          "-s" if shared else "-x", role, work)

    def loop(self, role, hold, rest, *flags):
        """Takes the lock again and again, until `role` is over."""
        def run(key):
            while role not in self.over:
                self.running[key] = self.lock(role, f"sleep {hold()}", *flags)
                self.codes.add(self.running[key].wait())
                time.sleep(rest())

        thread = threading.Thread(target=run, args=[len(self.threads)],
                                  name=role, daemon=True)
        self.threads.append(thread)
        thread.start()

    def end_loops(self, *roles):
        self.over.update(roles)
        self.wait_for("the end of the commands", lambda: not any(
            x.is_alive() for x in self.threads if x.name in roles))

    def text(self, name):
        return (self.folder / name).read_text()

    def turns(self, role=None):
        pairs = [x.split() for x in self.text("turns").split("\n")[:-1]]
        return [(x, int(n)) for x, n in pairs if role in (None, x)]

    def wait_for(self, what, condition, limit=180):
        end = time.monotonic() + limit
        while not (got := condition()):
            self.require(time.monotonic() < end, f"waited in vain for {what}")
            time.sleep(0.01)
        return got

    def require(self, condition, problem):
        if not condition:
            sys.exit(self.text("log")[-4000:] + f"FAILED: {problem}")

    def judge(self):
        self.require(not self.text("overlaps"),
                     f"overlaps: {self.text('overlaps')}")
        highest = 0
        for role, token in self.turns():
            self.require(token > highest - (role == "reader"),
                         f"a {role} has the token {token} after {highest}")
            highest = token

    def close(self):
        self.over.update(x.name for x in self.threads)
        for x in [*self.running.values(), *filter(None, [self.node])]:
            x.kill()


def faults(stage):
    luck, count = random.Random(stage.options.seed), stage.options.faults
    for role in ["reader"] * 20 + ["writer", "writer", "old"]:
        rest = (0, 6) if role == "reader" else (0, 2)
        stage.loop(role, lambda: round(luck.uniform(0.05, 0.8), 2),
                   lambda rest=rest: luck.uniform(*rest), "--ttl", "3s")
    thaws = []
    for number in range(count):
        turns = len(stage.turns()) + luck.randint(1, 12)
        stage.wait_for("further turns", lambda: len(stage.turns()) >= turns)
        alive = stage.wait_for("a command", lambda: [
            x for x in list(stage.running.values()) if x.returncode is None])
        # Half of the faults hit a process at work.
        victim = luck.choice([x for x in alive if is_at_work(x)] or alive
                             if luck.random() < 0.5 else alive)
        if number % 2 == 0:
            victim.kill()
        else:
            victim.send_signal(signal.SIGSTOP)
            thaws.append(threading.Timer(luck.uniform(0.1, 4.5),
                                         victim.send_signal, [signal.SIGCONT]))
            thaws[-1].start()
        if stage.group and number % 10 == 5:
            stage.group.hurt("switch", 0)
    for x in thaws:
        x.join()
    contested = {x: len(stage.turns(x)) for x in ("reader", "writer", "old")}
    stage.end_loops("reader", "writer")
    stage.wait_for("a turn of the old program", lambda: stage.turns("old"))
    stage.end_loops("old")
    tokens = {token for _, token in stage.turns("reader")}
    stage.require(contested["writer"] > 0, "no writer had a turn")
    stage.require(len(tokens) < contested["reader"], "no token was shared")
    print(f"{count} faults; turns: {contested}; "
          f"the readers had {len(tokens)} tokens")


def storm(stage):
    luck, calm_waits = random.Random(stage.options.seed), []
    (stage.folder / "served").touch()
    kinds = ([("writer", "", [])] * 3
             + [("reader", "holder", ["--shared"])] * 3
             + [("holder", "reader", ["--places", x]) for x in "33321"])

    def served():
        return stage.text("served").split()

    def run(key, kind, other, flags):
        while "storm" not in stage.over:
            before = len(served())
            stage.running[key] = stage.start(
                stage.options.program, "lock", *flags, "--ttl", "3s", "-qs",
                stage.url, "archive", "--", "sh", "-c", STORM_WORK, "sh", kind,
                other, str(key), str(round(luck.uniform(0.01, 0.1), 2)))
            stage.running[key].wait()
            if "calm" not in stage.over and str(key) in served()[before:]:
                others = served()[before:]
                others = others[:others.index(str(key))]
                calm_waits.append(max(map(others.count, others), default=0))

    for key, kind in enumerate(kinds):
        stage.threads.append(threading.Thread(
            target=run, args=[key, *kind], name="storm", daemon=True))
        stage.threads[-1].start()
    stage.wait_for("ten turns of everybody", lambda: all(
        served().count(str(key)) >= 10 for key in range(len(kinds))))
    stage.over.add("calm")
    stage.require(max(calm_waits) <= 10, f"overtaken: {sorted(calm_waits)}")
    for number in range(stage.options.faults):
        turns = len(served()) + luck.randint(1, 12)
        stage.wait_for("further turns", lambda: len(served()) >= turns)
        victim = luck.choice(
            [x for x in list(stage.running.values()) if is_at_work(x)]
            or list(stage.running.values()))
        if number % 3 == 0:
            victim.kill()
        elif number % 3 == 1:
            victim.send_signal(signal.SIGSTOP)
            time.sleep(luck.uniform(0.1, 4.5))
            victim.send_signal(signal.SIGCONT)
        else:
            break_lock(stage)
    stage.end_loops("storm")
    print(f"{len(served())} turns; while all was calm, no other command had "
          f"more than {max(calm_waits)} during a wait")


def break_lock(stage):
    """Fails if the lock has changed hands meanwhile, which does no harm."""
    own = stage.options.program
    shown = subprocess.run([own, "show", "archive", "-o", "json", "-s",
                            stage.url], capture_output=True, text=True)
    if token := re.search(r'"token": *"?(\d+)', shown.stdout):
        stage.start(own, "break", "archive", "--expect-token", token[1],
                    "--reason", "storm", "--yes", "--wait", "-qs",
                    stage.url, stdout=subprocess.DEVNULL).wait()


def is_at_work(process):
    """Whether a command runs below the process and its guard."""
    def children(pid):
        return [x for path in Path(f"/proc/{pid}/task").glob("*/children")
                for x in path.read_text().split()]

    with contextlib.suppress(OSError):
        return any(map(children, children(process.pid)))
    return False


def writer(stage):
    longest_read = 1
    for _ in range(6):
        stage.loop("reader", lambda: longest_read, lambda: 0)
        time.sleep(longest_read / 6)
    waits = []
    for _ in range(stage.options.writers):
        turns = len(stage.turns("reader")) + 12
        stage.wait_for("readers", lambda: len(stage.turns("reader")) >= turns)
        began = time.monotonic()
        process = stage.lock("writer", "true")
        stage.wait_for("the writer",
                       lambda: len(stage.turns("writer")) > len(waits))
        waits.append(time.monotonic() - began)
        stage.require(process.wait() == 0, "the writer has failed")
    stage.end_loops("reader")
    stage.require(stage.codes == {0}, f"exit codes: {stage.codes}")
    print(f"a writer waited {min(waits):.2f} to {max(waits):.2f} s, "
          f"behind reads of {longest_read} s")
    stage.require(max(waits) <= longest_read + 2, "that is too long")


def hundred(stage):
    began = time.monotonic()
    os.mkfifo(stage.folder / "go")
    with open(stage.folder / "go", "r+b", buffering=0) as go:
        for key in range(100):
            stage.running[key] = stage.lock("reader", "read x <go",
                                            "--ttl", "10s")
        readers = stage.running.values()
        stage.wait_for("100 readers", lambda: len(stage.turns()) == 100
                       or any(x.poll() is not None for x in readers))
        took = time.monotonic() - began
        time.sleep(25)
        go.write(b"\n" * 100)
        codes = [x.wait() for x in readers]
    stage.require(not any(codes), f"exit codes: {sorted(set(codes))}")
    stage.require(len({x for _, x in stage.turns()}) == 1, "several tokens")
    stage.require(stage.lock("writer", "true", "-n").wait() == 0,
                  "the readers have left the lock held")
    print(f"100 readers were inside after {took:.1f} s, and none was lost")


def main():
    scenes = {x.__name__: x for x in (faults, writer, storm, hundred)}
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("store",
                        choices=["sqlite", "node", "group", *VARIABLES])
    parser.add_argument("scenes", nargs="+", choices=scenes)
    parser.add_argument("--old", required=True)
    parser.add_argument("--faults", type=int, default=50)
    parser.add_argument("--writers", type=int, default=10)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    for name in options.scenes:
        with tempfile.TemporaryDirectory() as folder:
            with contextlib.closing(Stage(options, folder)) as stage:
                scenes[name](stage)
                stage.judge()


if __name__ == "__main__":
    main()
