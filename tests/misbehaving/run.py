#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plays the table of misbehaving work: run.py BUILD [WAY...]"""

# contract 490

import contextlib
import datetime
import itertools
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.append(str(HERE.parent / "apps/program"))

import worlds  # noqa: E402
from table import FAULTS, TTL, WAYS  # noqa: E402

AT_ONCE = 14


class Scene(worlds.World):
    """One cell, with a store of its own."""

    def __init__(self, build, way, fault):
        super().__init__()
        self.build, self.way, self.fault = build, way, fault
        self.is_pool = way.endswith("pool")

    def command(self, holder, fault):
        way, is_limited = self.way, fault == "hangs-limited"
        work = [sys.executable, str(HERE / "work.py"),
                way if way in ("hold", "current-job") else "command", holder]
        if way.startswith("service-"):
            return [self.build / "tests/misbehaving/misbehaving_service",
                    way.removeprefix("service-"), holder]
        if way == "hold":
            return work
        if way == "pool":
            return [worlds.PROGRAM, "pool", "--holder", holder, "-c",
                    self.config(
                        command=work, ttl=f"{TTL}s", idle="1s", rerun="1s",
                        backoff="1s", stop={"grace": "1s"}, pool={
                            "share": "move",
                            "weight": 100 if holder == "a" else 1,
                            **({"timeout": "4s"} if is_limited else {})})]
        options = ["w", "--holder", holder, f"--ttl={TTL}s", "--grace=1s"]
        if way == "lead":
            # An election has no time limit, so its command brings one.
            return [worlds.PROGRAM, "lead", *options, "--",
                    *["timeout", "4"] * is_limited, *work]
        return [worlds.PROGRAM, "run", *options, "--wait=1h",
                *["--time-limit=4s"] * is_limited, "--", *work]

    def start(self, holder, fault):
        env = self.environment({
            "FAULT": fault, "LEASEHOLD_STORE": self.url,
            "PYTHONPATH": str(Path(worlds.ROOT, "apps/python")),
            "PYTHONDONTWRITEBYTECODE": "1",
            "LEASEHOLD_LIBRARY": str(self.build / "apps/c/libleasehold_c.so")})
        with open(self.path(f"{holder}.log"), "w") as log:
            return self.spawn(
                self.command(holder, fault), cwd=self.folder, env=env,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def log(self, holder):
        return self.read(f"{holder}.log").decode()

    def story(self):
        return "".join([self.run("history", "w").out,
                        *(self.log(x)[-2000:] for x in "ab")])

    def has_noted(self, holder, what):
        return any(x.startswith(f"{holder} {what}")
                   for x in self.lines("journal"))

    def stands_by(self):
        if self.is_pool:
            return self.run("members", "-o", "json").json()["members"][1:]
        return self.read("b.up") or self.log("b")

    def wait_for(self, condition):
        worlds.wait_for(condition, 6, "the next step")

    def apply(self, remedy, a):
        """Does what an operator would, once it is clear that `b` waits."""
        if remedy == "stop":
            self.wait_for(lambda: self.has_noted("a", "ends"))
            self.wait_for(lambda: self.runs()[0]["ended_at"])
            return a.terminate()
        time.sleep(TTL + 1)
        if self.has_noted("b", "begins") or self.run("check", "w").code != 0:
            raise AssertionError(f"it needs no {remedy}")
        if remedy == "handover":
            return self.run("handover", "w")
        return a.kill()

    def runs(self):
        return self.run("history", "w", "-o", "json").json()["runs"][::-1]

    def play(self, cell):
        """Returns the cell as it has turned out."""
        self.run("schema", "apply")
        a = self.start("a", self.fault)
        self.wait_for(lambda: self.has_noted("a", "begins"))
        self.start("b", "none")
        self.wait_for(self.stands_by)
        self.write("go", "")
        if self.fault == "ignores-stop":
            self.wait_for(lambda: self.has_noted("a", "is deaf"))
            a.terminate()
        if cell.remedy:
            self.apply(cell.remedy, a)
        self.wait_for(lambda: self.has_noted("b", "begins"))
        check = self.run("check", "w").code
        *before, own = self.runs()
        # Only these ways go on after a run.
        if self.way not in ("run", "hold", "current-job") and not (
                self.fault == "ignores-stop" or cell.remedy == "stop"):
            a.terminate()
        code = a.wait(60)
        if (own["holder_id"], *{x["holder_id"] for x in before}) != ("b", "a"):
            raise AssertionError("b has not followed a")
        if self.way.startswith("service") and "started" not in self.log("a"):
            raise AssertionError("the output of a is lost")
        took = seconds(own["began_at"]) - seconds(before[-1]["ended_at"]) + (
            TTL if before[-1]["ending"] == "crashed" else 0)
        history = " ".join(x["ending"] for x in before)
        if re.fullmatch(cell.history, history):
            history = cell.history
        return cell._replace(
            history=history, within=max(cell.within, took),
            check=check, code=code,
            says=cell.says * (cell.says in self.log("a")),
            detail=cell.detail * (cell.detail in (before[0]["why"] or "")))


def seconds(text):
    return datetime.datetime.fromisoformat(text).timestamp()


def judge(build, way, fault):
    """Returns what is wrong with a cell; nothing if it holds."""
    wanted = WAYS[way][FAULTS.index(fault)]
    with contextlib.closing(Scene(build, way, fault)) as scene:
        try:
            if (got := scene.play(wanted)) == wanted:
                return ""
        except (AssertionError, subprocess.TimeoutExpired) as error:
            got = error
        return f"FAILED {way}, {fault}: {got}\nnot {wanted}\n{scene.story()}"


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    build = Path(sys.argv[1]).resolve()
    worlds.PROGRAM = str(build / "apps/leasehold")
    cells = list(itertools.product(sys.argv[2:] or WAYS, FAULTS))
    with ThreadPoolExecutor(AT_ONCE) as pool:
        wrong = [x for x in pool.map(lambda x: judge(build, *x), cells) if x]
    print(*wrong, f"{len(cells) - len(wrong)} of {len(cells)} cells hold",
          sep="\n")
    return bool(wrong)


if __name__ == "__main__":
    sys.exit(main())
