#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures what restarts of the store cost with the default settings.

fleet  Three members and three servers of entities, through restarts of the
       store and rolling restarts.
crowd  Many runs of one pool that end in one outage.

Exits with 1 if a target is missed. Use an optimised build on an idle machine.
"""

import argparse
import collections
import contextlib
import json
import math
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True

from judge import ENTITIES, GOOD_ENDINGS  # noqa: E402
from stage import (STORES, TTL, Stage, await_none, sleep_until,  # noqa: E402
                   use, worlds)

#: The job journals each completed run. If the store missed a success, the run
#: would be repeated, and the journal would show that.
JOB = """
trap '' TERM
echo "$LEASEHOLD_TOKEN" | leasehold checkpoint put || exit
sleep $((1 + LEASEHOLD_TOKEN % 4))
echo "$HOLDER $LEASEHOLD_WORK_ID done $LEASEHOLD_TOKEN" >>"$OUT/journal"
"""

#: A request has 10 s, of which the last 0.25 s are reserved for delivering the
#: answer.
REQUEST_TIME = 9.7

CALLERS = [f"old{n}" for n in range(24)] + ["new0", "new1"]


def report(what, value, limit):
    print(f"{'ok' if value <= limit else 'MISSED':6} {what}: {value:.5g} "
          f"(at most {limit})")
    return value <= limit


def notes(stage, what):
    result = collections.defaultdict(list)
    for note in stage.journal():
        if note.what == what:
            result[note.unit].append(note.words)
    return result


def stop(*processes):
    for process in processes:
        process.terminate()
    for process in processes:
        assert process.wait(3 * TTL) == 0, (process.args[:2], process.poll())


class Fleet:
    def __init__(self, stage):
        self.stage = stage
        stage.url += "&history=1000"
        pool = {"name": "jobs", "work": {"range": "job-{1..12}"},
                "run": {"command": [stage.script(JOB)],
                        "exit-codes": {"completed": [0]}}}
        self.config = stage.write(
            "pool.yaml", json.dumps({"version": 1, "pools": [pool]}))
        self.started = 0
        self.machines = [self.start_machine() for _ in range(3)]
        self.caller = stage.start("caller", "caller", [
            stage.holder_program, "counter-callers", *CALLERS])
        self.await_answers(worlds.now())

    def start_machine(self):
        self.started += 1
        stage = self.stage
        member, server = f"member{self.started}", f"server{self.started}"
        result = (
            stage.start(member, "pool", [worlds.PROGRAM, "pool", "--config",
                                         self.config, "--holder", member]),
            stage.start(server, "server", [stage.holder_program, "counters"]))
        await_none(lambda: {member, server}
                   - {x["holder_id"] for x in stage.members()}, "they join")
        return result

    def await_answers(self, since):
        """Returns how long the last caller had to wait after `since`."""
        def waits():
            replies = notes(self.stage, "reply")
            return [next((float(at) - since for at, _ in replies[x]
                          if float(at) > since), math.inf) for x in CALLERS]

        await_none(lambda: waits().count(math.inf), "all entities answer")
        return max(waits())

    def restart_store(self, seconds, pause):
        end = worlds.now() + seconds
        with self.stage.store_stopped():
            sleep_until(end)
            starting = worlds.now()
        start_took = worlds.now() - starting
        time.sleep(pause)
        wait = max(0, self.await_answers(starting) - start_took)
        print(f"restart: all entities answer after {wait:.2f} s", flush=True)
        return wait

    def roll(self):
        for _ in range(3):
            stop(*self.machines.pop(0))
            self.machines.append(self.start_machine())
            self.await_answers(worlds.now())
        print("rolling restart", flush=True)


def wrong_replies(journal):
    """Counts the replies with a wrong sum. Each request adds one, and a
    request with an unknown outcome may have done so."""
    last, doubts, wrong = collections.Counter(), collections.Counter(), 0
    for _, unit, what, words in journal:
        if what == "failed":
            doubts[unit] += words[1] == "unknown_outcome"
        elif what == "reply":
            added = int(words[1]) - last[unit]
            wrong += not 1 <= added <= 1 + doubts.pop(unit, 0)
            last[unit] += added if unit.startswith("old") else 0
    return wrong


def fleet(stage, how):
    running = Fleet(stage)
    # The pauses differ, so that outages meet each phase of the renewals.
    waits = [running.restart_store(how.outage, 4 + n % 5)
             for n in range(how.restarts)]
    for _ in range(how.rolling):
        running.roll()
    stop(running.caller)
    stop(*(x for machine in running.machines for x in machine))
    done = [(unit, n) for unit, runs in notes(stage, "done").items()
            for n, in runs]
    replies = notes(stage, "reply")
    failures = [float(at) - float(sent) for own in
                notes(stage, "unanswered").values() for sent, at in own]
    bad = [x for x in stage.history() + stage.history("--prefix", ENTITIES)
           if x["ending"] not in GOOD_ENDINGS]
    troubles = [x for x in stage.journal() if x.what == "alert"]
    recorded = {(x["work_id"], str(x["token"])) for x in stage.history()
                if x["ending"] == "succeeded"}
    again = sorted(set(done) - recorded)
    assert done, "no job has run"
    print(*again[:5], *bad[:5], *troubles[:5], f"{len(done)} runs, "
          f"{sum(map(len, replies.values()))} replies, {len(failures)} "
          f"failed requests, the soonest in {min(failures, default=0):.1f} s",
          sep="\n")
    return [report("runs twice", len(again), 0),
            report("runs lost, crashed or failed", len(bad), 0),
            report("alerts", len(troubles), 0),
            report("requests that failed with time left",
                   sum(x < REQUEST_TIME - 0.1 for x in failures), 0),
            report("wrong replies", wrong_replies(stage.journal()), 0),
            report("seconds until entities answer", max(waits, default=0), 2)]


def crowd(stage, how):
    def times(what, units):
        found = notes(stage, what)
        return [[float(at) for at, in found[x]] for x in units]

    ending = [f"ends-{n}" for n in range(how.runs)]
    staying = [f"stays-{n}" for n in range(100)]
    units = staying + ending
    pool = stage.start("a", "crowd", [stage.holder_program, "crowd", *units])
    await_none(lambda: times("began", units).count([]), "all run")
    # Renewals fall due as the store returns, and compete with the releases.
    first = min(times("began", staying))[0]
    sleep_until(first + TTL / 2 - how.outage)
    end = worlds.now() + how.outage
    with stage.store_stopped():
        stage.open_gates("end")
        ended = worlds.now()
        sleep_until(end)
    back = worlds.now()
    # Long enough for one more renewal of each lease.
    time.sleep(TTL / 2 + 5)
    stopped = worlds.now()
    stop(pool)

    def lateness(confirmed):
        for last, then in zip(confirmed, confirmed[1:] + [stopped]):
            due = last + TTL / 2
            yield then - (max(due, back) if then > ended else due)

    released = max(min(x, default=math.inf) for x in times("released", ending))
    needless = sum(at > ended + 1 for what in ("renewed", "not_renewed")
                   for own in times(what, ending) for at in own)
    late = max(max(lateness(began + renewed)) for began, renewed
               in zip(times("began", staying), times("renewed", staying)))
    stored = sum(x["exit"] == "finished" and x["state_bytes"] == len("last")
                 for x in stage.records("ends-"))
    again = sum(len(x) - 1 for x in times("began", units))
    return [report(f"seconds until {how.runs} runs are released",
                   released - back, 3),
            report("runs without their exit or state", how.runs - stored, 0),
            report("runs twice", again, 0),
            report("renewals of ended runs", needless, 0),
            # A session pauses for up to a second between attempts to connect.
            report("seconds that another renewal is late", late, 2),
            report("lost leases and alerts", len(notes(stage, "alert")), 0)]


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("build", type=lambda x: Path(x).resolve())
    parser.add_argument("target", choices=("fleet", "crowd"))
    parser.add_argument("--store", default="postgres",
                        choices=[x for x in STORES if x != "sqlite"])
    for option, default, meaning in (
            ("--outage", 8.0, "seconds of each outage"),
            ("--restarts", 20, "fleet: restarts of the store"),
            ("--rolling", 5, "fleet: rolling restarts"),
            ("--runs", 10_000, "crowd: runs that end")):
        parser.add_argument(option, type=type(default), default=default,
                            metavar="N", help=f"{meaning} ({default})")
    how = parser.parse_args()
    use(how.build, how.store)
    with contextlib.closing(Stage(how.build)) as stage:
        return not all((fleet if how.target == "fleet" else crowd)(stage, how))


if __name__ == "__main__":
    sys.exit(main())
