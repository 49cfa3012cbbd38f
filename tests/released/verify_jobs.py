# SPDX-License-Identifier: Apache-2.0
"""What versions from 0.2 on store about jobs, semaphores and entities.

The checks hold on any date: what is due follows from the stored times.
"""

import json
import os
import subprocess
import tempfile
import time
from datetime import datetime, timedelta, timezone
from pathlib import Path

#: Below fleet/, each with its newest run first.
HISTORIES = {
    "counted": ["stopped", "failed", "failed"],
    "quarantined": ["quarantined", "failed"],
    "reset": ["reset", "quarantined", "failed"],
    "given-up": ["failed", "failed"],
}
#: That store has no entities, and takes only small states.
IS_KUBERNETES = os.environ["LEASEHOLD_STORE"].startswith("kubernetes:")
SHARDS = () if IS_KUBERNETES else ("counter#0", "counter#1")
NAMES = {f"fleet/{x}" for x in (*HISTORIES, *SHARDS, "owed", "places#1")}

JOB = 'echo "$LEASEHOLD_DUE" >>"$LEASEHOLD_WORK_ID"; exit $1\n'
HOOK = 'echo "$LEASEHOLD_CONDITION $LEASEHOLD_FAILURES" >>fleet/alerts\n'
POOLS = """
version: 1
defaults: {backoff: 1s}
pools:
  - name: counted
    work: {list: [fleet/counted]}
    quarantine: {after: 3}
    run: {command: [sh, job, "3"]}
    on-failure: [sh, hook]
  - name: quarantined
    work: {list: [fleet/quarantined, fleet/reset]}
    quarantine: {after: 2}
    rerun: 1h
    run: {command: [sh, job, "0"]}
  - name: yearly
    work: {list: [fleet/given-up]}
    schedule: "YEARLY"
    attempts: 2
    run: {command: [sh, job, "0"]}
  - name: minutely
    work: {list: [fleet/owed]}
    schedule: "* * * * *"
    run: {command: [sh, job, "0"]}
"""
MINUTE = timedelta(minutes=1)


def same(got, wanted):
    assert got == wanted, f"{got!r} instead of {wanted!r}"


def when(text):
    return datetime.fromisoformat(text.replace("Z", "+00:00"))


def now():
    return datetime.now(timezone.utc)


def wait_for(condition):
    end = time.monotonic() + 120
    while not (result := condition()):
        assert time.monotonic() < end, "waited in vain"
        time.sleep(0.1)
    return result


def last_yearly(first, at):
    """The last due time up to `at` of a yearly schedule since `first`."""
    years = (first.replace(year=at.year - x) for x in (0, 1))
    return max([first, *(x for x in years if x <= at)])


class Store:
    """The store, and a folder for the files of a pool."""

    def __init__(self, program, folder):
        self.program = program
        self.folder = folder

    def call(self, *words, code=0):
        got = subprocess.run([self.program, *words], capture_output=True,
                             encoding="utf-8", errors="surrogateescape",
                             timeout=120)
        assert got.returncode == code, got
        return got.stdout

    def runs(self, work):
        got = self.call("history", f"fleet/{work}", "-o", "json")
        return json.loads(got)["runs"]

    def lines(self, name):
        file = self.folder / "fleet" / name
        return (file.read_text("utf-8", "surrogateescape").splitlines()
                if file.exists() else [])


class Jobs(Store):
    def __init__(self, program, folder):
        super().__init__(program, folder)
        self.given_up = when(self.runs("given-up")[0]["due_at"])
        self.last_owed = self.runs("owed")[0]

    def check_histories(self):
        past = {x: self.runs(x) for x in HISTORIES}
        same({work: [x["ending"] for x in runs]
              for work, runs in past.items()}, HISTORIES)
        same({x["ending"] for x in self.runs("owed")}, {"succeeded"})
        same(past["quarantined"][0]["stderr"].splitlines(),
             ["größe <b> & a=b 100%", "second line"])
        assert "password renewed" in past["reset"][0]["why"]
        same([x["attempt"] for x in past["given-up"]], [2, 1])
        same(self.call("list", "fleet/", "--state", "quarantined",
                       "-o", "name"), "fleet/quarantined\n")
        self.call("check", "fleet/given-up", code=2)

    def check_exact_pause(self):
        self.call("run", "fleet/shard-1", "--", "true", code=80)
        self.call("run", "fleet/shard-10", "--", "true")
        self.call("resume", "fleet/shard-1")
        self.call("run", "fleet/shard-1", "--", "true")

    def check_place_and_entity(self, seated):
        self.call("run", "fleet/places", "--places", "1", "--", "true")
        same(self.call("checkpoint", "get", seated), "seat\n")
        if SHARDS:
            same(self.call("checkpoint", "get",
                           "leasehold.entity/fleet/counter:17"), "42")

    def check_that_pools_go_on(self):
        pools = POOLS.replace("YEARLY", f"{self.given_up:%-M %-H %-d %-m} *")
        for name, text in ("job", JOB), ("hook", HOOK), ("pool.yaml", pools):
            (self.folder / name).write_text(text)
        (self.folder / "fleet").mkdir()
        began = now()
        with subprocess.Popen([self.program, "pool", "-c", "pool.yaml"],
                              cwd=self.folder) as pool:
            try:
                wait_for(lambda: len(json.loads(self.call(
                    "members", "-o", "json"))["members"]) == 4)
                wait_for(lambda: self.lines("alerts") and self.lines("reset"))
                self.check_owed(began)
                self.check_triggers(began)
            finally:
                pool.terminate()
        # Two failures were stored, so one more is the third.
        same(self.lines("alerts"), ["quarantined 3"])
        for work in "counted", "reset", "quarantined":
            same((work, len(self.lines(work))), (work, 1))

    def check_owed(self, began):
        done = when(self.last_owed["due_at"])
        if began - done < MINUTE:
            return
        first = wait_for(lambda: [
            x for x in self.runs("owed") if x["ending"] == "succeeded"
            and x["token"] > self.last_owed["token"]])[-1]
        missed = (when(first["due_at"]) - done) // MINUTE - 1
        same(min(first["skipped"], 100), min(missed, 100))

    def check_triggers(self, began):
        same(self.lines("quarantined"), [])
        self.call("trigger", "fleet/quarantined", "--wait")
        assert self.given_up not in map(when, self.lines("given-up"))
        self.call("trigger", "fleet/given-up", "--wait")
        due = when(self.lines("given-up")[0])
        assert due in (last_yearly(self.given_up, x) for x in (began, now()))


def verify(program, seated):
    with tempfile.TemporaryDirectory() as folder:
        jobs = Jobs(program, Path(folder))
        jobs.check_histories()
        jobs.check_exact_pause()
        jobs.check_place_and_entity(seated)
        jobs.check_that_pools_go_on()
