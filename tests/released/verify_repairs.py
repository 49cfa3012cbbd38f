# SPDX-License-Identifier: Apache-2.0
"""What versions from 0.4 on store about corrections, named nights and
removals. The checks hold on any date."""

import json
import subprocess
import tempfile
from pathlib import Path

from verify_jobs import Store, last_yearly, now, same, wait_for, when

#: Below fleet/, each with its newest run first.
HISTORIES = {
    "corrected": ["corrected", "failed"],
    "cancelled": ["cancelled", "handed_over"],
    "cron": ["failed", "succeeded"],
    "cron-next": ["failed", "succeeded"],
    "off/reloaded": ["removed", "stopped"],
    "off/declared": ["removed", "stopped"],
    "off/lost": ["stopped"],
}
NAMES = {f"fleet/{x}" for x in HISTORIES}
REASONS = {"corrected": "größe <b> & a=b", "cancelled": "it hangs",
           "off/declared": "tenant has left"}
OFF = "off/reloaded", "off/declared", "off/lost"
NIGHT = "2026-03-02T02:00:00Z"
CORRECTION = "row 3 \0\udcff"

#: Appends a line with the due time and the checkpoint, in one write.
JOB = """{ printf '%s|' "$LEASEHOLD_DUE"
  tr -d '\\n' <"${LEASEHOLD_STATE:-/dev/null}"; echo; } >"line-$$"
cat "line-$$" >>"$LEASEHOLD_WORK_ID"
"""
POOLS = """
version: 1
pools:
  - name: corrected
    work: {list: [fleet/corrected]}
    only-triggered: true
    afresh: true
    run: {command: [sh, job]}
  - name: cancelled
    work: {list: [fleet/cancelled]}
    schedule: "YEARLY"
    afresh: true
    run: {command: [sh, job]}
  - name: "off"
    work: {list: [fleet/off/reloaded, fleet/off/lost]}
    rerun: 1h
    run: {command: [sh, job]}
"""


class Repairs(Store):
    def due_times(self, work):
        return [when(x["due_at"]) for x in self.runs(work)]

    def found(self, work):
        """The due time of each run of the pool, and its checkpoint."""
        return [(when(due) if due else None, state) for due, _, state
                in (x.partition("|") for x in self.lines(work))]

    def removed(self):
        return [json.loads(self.call("show", f"fleet/{x}", "-o", "json"))
                ["removed"] for x in OFF]

    def check_histories(self):
        past = {x: self.runs(x) for x in HISTORIES}
        same({work: [x["ending"] for x in runs]
              for work, runs in past.items()}, HISTORIES)
        for work, reason in REASONS.items():
            assert reason in past[work][0]["why"], past[work]
        same(self.due_times("corrected"), [when(NIGHT)] * 2)
        same(self.due_times("cron"),
             [when(f"2026-03-0{x}T00:00:00Z") for x in (2, 1)])
        same(self.call("checkpoint", "get", "fleet/corrected"), CORRECTION)
        for work in "corrected", "cron":
            self.call("check", f"fleet/{work}", code=2)

    def check_removals(self):
        same(self.removed(), [True, True, False])
        for work, code in zip(OFF, (0, 0, 2)):
            self.call("check", f"fleet/{work}", "--within", "26h", code=code)
        same(self.call("sweep", "--older", "1ms", "--prefix", "fleet/off/",
                       "--all", "--dry-run", "-o", "name").split(),
             ["fleet/off/declared", "fleet/off/reloaded"])

    def check_that_cron_goes_on(self):
        for work, day, output in (
                ("cron", 1, ""), ("cron", 2, "found 40000\n"), ("cron", 2, ""),
                ("cron-next", 3, "found \n")):
            same(self.call(
                "run", "-q", f"fleet/{work}", "--afresh", "--due",
                f"2026-03-0{day}", "--", "sh", "-c",
                'echo "found $(cat "${LEASEHOLD_STATE:-/dev/null}")"'), output)
        same(when(self.runs("cron-next")[0]["discarded"]),
             when("2026-03-02T00:00:00Z"))

    def check_that_pools_go_on(self):
        cancelled = when(self.runs("cancelled")[0]["due_at"])
        pools = POOLS.replace("YEARLY", f"{cancelled:%-M %-H %-d %-m} *")
        for name, text in ("job", JOB), ("pool.yaml", pools):
            (self.folder / name).write_text(text)
        (self.folder / "fleet/off").mkdir(parents=True)
        with subprocess.Popen([self.program, "pool", "-c", "pool.yaml"],
                              cwd=self.folder) as pool:
            try:
                wait_for(lambda: len(json.loads(self.call(
                    "members", "-o", "json"))["members"]) == 3)
                for work in "off/reloaded", "off/lost":
                    same(wait_for(lambda: self.found(work)),
                         [(None, f"half of fleet/{work}")])
                wait_for(lambda: self.removed() == [False, True, False])
                self.check_corrected_night()
                self.check_cancelled_night(cancelled)
            finally:
                pool.terminate()

    def check_corrected_night(self):
        same(self.found("corrected"), [])
        for night, code in (
                ("2026-03-01T02:00:00Z", 64), (NIGHT, 0), (NIGHT, 77)):
            self.call("trigger", "fleet/corrected", "--wait", "--due", night,
                      code=code)
        same(self.found("corrected"), [(when(NIGHT), CORRECTION)])
        self.call("check", "fleet/corrected")

    def check_cancelled_night(self, cancelled):
        if (due := last_yearly(cancelled, now())) != cancelled:
            same(wait_for(lambda: self.found("cancelled"))[-1], (due, ""))
            return
        same(self.found("cancelled"), [])
        self.call("trigger", "fleet/cancelled", "--wait")
        same(self.found("cancelled"), [(due, "half of fleet/cancelled")])


def verify(program):
    with tempfile.TemporaryDirectory() as folder:
        repairs = Repairs(program, Path(folder))
        repairs.check_histories()
        repairs.check_removals()
        repairs.check_that_cron_goes_on()
        repairs.check_that_pools_go_on()
