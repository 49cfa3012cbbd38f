# SPDX-License-Identifier: Apache-2.0
"""Finds out what happened in each cell of the table, and how that differs from
the run without the event."""

import collections
import contextlib
import json
import re

from table import limits_of

#: How a call or a command says that it was stopped or handed over.
ASKED_FOR = {"cancelled", "handover", "81", "143", "-15"}

#: How a call or a command reports an outage.
OUTAGE = {"unavailable", "unknown_outcome", "deadline_exceeded", "69"}

#: Each error in a log counts as an alert, but of the warnings only these do.
#: The others just say that the store is down, which is true.
ALERTS = {"lost", "release_failed", "takeover"}

GOOD_ENDINGS = {"succeeded", "stopped", "handed_over"}

ENTITIES = "leasehold.entity/"

#: The outcome that the run without an event must have.
FLAWLESS = {"confirmed steps": ["1", "2"], "finished runs": 1,
            "runs after the success": 0, "failed calls": [], "alerts": [],
            "bad endings": [], "failures counted": 0, "lapses": 0,
            "unreleased": [], "remarks": []}


def by_unit(rows):
    result = collections.defaultdict(list)
    for row in rows:
        name = row["work_id"].removeprefix(ENTITIES)
        result[re.split("[#:]", name)[0]].append(row)
    return result


def alerts_in(lines):
    for line in lines:
        with contextlib.suppress(ValueError):
            entry = json.loads(line)
            if entry["level"] == "error" or entry["event"] in ALERTS:
                yield line


class Outcomes:
    """The outcomes of a scene whose processes have ended."""

    def __init__(self, scene):
        self.scene = scene
        self.journal = scene.journal()
        self.records = by_unit(scene.records() + scene.records(ENTITIES))
        self.runs = by_unit(scene.history()
                            + scene.history("--prefix", ENTITIES))
        #: The cells in which a call has reported an outage that LIMITS allows.
        self.limited = set()

    def noted(self, cell, *whats):
        return [x.words for x in self.journal if x.unit == cell.unit
                and x.what in whats and x.holder != "rival"]

    def processes(self, cell):
        return [x for x in self.scene.started if cell in x.cells]

    def log(self, process):
        return self.scene.lines(f"{process.holder}.{process.name}.log")

    def failed_calls(self, cell):
        event = self.scene.event
        excused = [call for x in limits_of(event, cell) for call in x.calls]
        exits = [["exit", str(x.popen.returncode), x.holder]
                 for x in self.processes(cell) if x.popen.returncode]
        for call, code, *detail in self.noted(cell, "failed") + exits:
            if call in excused and code in OUTAGE:
                self.limited.add(cell)
            elif not (event.moves_work and code in ASKED_FOR
                      and call in ("acquire", "run", "exit")):
                yield " ".join([call, code, *detail])

    def of(self, cell):
        records, runs = self.records[cell.unit], self.runs[cell.unit]
        return {
            "confirmed steps": [x[0] for x in self.noted(cell, "step")],
            "finished runs": len(self.noted(cell, "done")),
            # This check applies only to pools. With any other API or command,
            # the test itself asks for one more run when it starts a successor.
            "runs after the success":
                len(self.noted(cell, "needless")) if cell.way.is_pool else 0,
            "failed calls": sorted(set(self.failed_calls(cell))),
            "alerts": [" ".join(x) for x in self.noted(cell, "alert")]
            + [line for x in self.processes(cell)
               for line in alerts_in(self.log(x))],
            "bad endings": [f"{x['holder_id']} {x['ending']}: {x['why']}"
                            for x in runs if x["ending"] not in GOOD_ENDINGS],
            "failures counted": sum(x["failures"] or 0 for x in records),
            "lapses": self.noted(cell, "began", "needless").count(["expired"]),
            "unreleased": [x["work_id"] for x in records
                           if x["state"] != "free"],
            "remarks": [text for x, text in self.scene.remarks if x == cell],
            # The shard's record is left out, because its state is its load.
            "last state": sum(x["state_bytes"] or 0 for x in records
                              if not x["work_id"].endswith("#0")),
            "success recorded": not cell.way.is_lock and any(
                x["ending"] == "succeeded" for x in runs),
        }

    def story(self, cell):
        """Describes what happened in a cell, for debugging a failure."""
        notes = [" ".join([x.holder, x.what, *x.words[:2]])
                 for x in self.journal if x.unit == cell.unit]
        return [", ".join(notes[:30])] + [
            f"{x.holder}: {line[:300]}" for x in self.processes(cell)
            for line in self.log(x)[-3:]]


def differences(got, expected):
    return [f"{name}: {got[name]}, instead of {value}"
            for name, value in expected.items() if got[name] != value]
