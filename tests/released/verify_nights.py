# SPDX-License-Identifier: Apache-2.0
"""What versions from 0.7 on store about nights, --once, --every, the lines of
`leasehold each`, and the store's identity. The checks hold on any date."""

import calendar
import json
import os
import re
import subprocess
import tempfile
from datetime import datetime, timezone
from pathlib import Path

from verify_jobs import Store, now, same, wait_for, when

LINES = "ann", "bob", "größe/名 #1", 'eve "x"'
NAMES = {f"fleet/{x}" for x in (
    "daily", "identity", "leap", "leap-half", "nights", "once", "once-again",
    "once-half", "once-retired", "open", "repeat",
    *(f"lines-{batch}/{x}" for batch in ("leap", "once") for x in LINES))}
LEAP = "--every", "CRON_TZ=UTC 0 2 29 2 *"

#: A command's output says whether it ran, and with which checkpoint.
JOB = 'echo "found $(cat "${LEASEHOLD_STATE:-/dev/null}")"'
DONE, ANEW, RESUMED = "", "found \n", "found half\n"
LINE = 'echo "$1:$(cat "${LEASEHOLD_STATE:-/dev/null}")"'
REST_OF_LINES = ["bob:half", 'eve "x":', "new:"]


def today():
    return now().replace(hour=0, minute=0, second=0, microsecond=0)


def last_leap_day():
    days = (datetime(x, 2, 29, 2, tzinfo=timezone.utc)
            for x in range(2024, now().year + 1) if calendar.isleap(x))
    return max(x for x in days if x <= now())


class Nights(Store):
    def job(self, work, *options, code=0):
        return self.call("run", "-q", f"fleet/{work}", *options, "--",
                         "sh", "-c", JOB, code=code)

    def night(self, work, due, code=0):
        return self.job(work, "--afresh", "--due", due, code=code)

    def due(self, work):
        return next(when(x["due_at"]) for x in self.runs(work) if x["due_at"])

    def each(self, name, *options):
        return sorted(subprocess.run(
            [self.program, "each", "-q", f"fleet/{name}", *options, "--",
             "sh", "-c", LINE, "sh", "{}"], input="\n".join([*LINES, "new"]),
            stdout=subprocess.PIPE, encoding="utf-8", timeout=120,
            check=True).stdout.splitlines())

    def check_nights(self):
        # More nights are done than the history holds.
        same(len(self.runs("nights")), 10)
        for due in ("2025-11-03T07:13:59Z", "2025-12-24T18:00:00Z",
                    *(f"2026-01-{x:02}" for x in (1, 2, 4, 5, 10, 16))):
            same((due, self.night("nights", due)), (due, DONE))
        for gap in "2025-12-31", "2026-01-03", "2026-01-17":
            same((gap, [self.night("nights", gap) for _ in range(2)]),
                 (gap, [ANEW, DONE]))

    def check_unfinished_nights(self):
        same([self.night("repeat", f"2026-01-0{x}") for x in (2, 1, 1)],
             [DONE, RESUMED, DONE])
        same(self.night("open", "2026-01-01", code=64), "")
        same(self.job("open", "--due", "2026-01-03", code=64), "")
        same(self.night("open", "2026-01-02"), RESUMED)

    def check_once(self):
        self.call("sweep", "--older", "1ms", "--prefix", "fleet/once", "--yes")
        for work in "once", "once-again", "once-retired":
            same((work, self.job(work, "--once")), (work, DONE))
        same([self.job("once-half", "--once") for _ in range(2)],
             [RESUMED, DONE])

    def check_days(self):
        stored, day = self.due("daily"), today()
        same(self.night("daily", stored.isoformat()), DONE)
        got = self.job("daily", "--every", "day")
        if today() == day:
            same(got, DONE if stored == day else ANEW)

    def check_leap_days(self):
        stored = self.due("leap")
        same((stored.month, stored.day, stored.hour), (2, 29, 2))
        same(self.due("lines-leap/ann"), stored)
        jobs, lines = [DONE, RESUMED], REST_OF_LINES
        if stored != last_leap_day():
            jobs, lines = [ANEW] * 2, sorted(f"{x}:" for x in (*LINES, "new"))
        same([self.job(x, *LEAP) for x in ("leap", "leap-half")], jobs)
        same([self.each("lines-leap", *LEAP) for _ in range(2)], [lines, []])

    def check_lines(self):
        self.call("check", "fleet/lines-once/ann")
        self.call("check", "fleet/lines-once/bob", code=2)
        same([self.each("lines-once", "--once") for _ in range(2)],
             [REST_OF_LINES, []])

    def configuration(self, **content):
        file = self.folder / "leasehold.yaml"
        file.write_text(json.dumps({"version": 1, **content}))
        return file

    def check_node(self):
        """A node is accepted beside its store's URL, and beside no other."""
        own = os.environ["LEASEHOLD_STORE"]
        other = f"sqlite:{self.folder}/other.db"
        self.call("schema", "apply", "-q", "-s", other)
        log = self.folder / "log"
        file = self.configuration(network={"listen": "127.0.0.1:0"})
        with log.open("w") as out, subprocess.Popen(
                [self.program, "node", "-c", file], stdout=out,
                stderr=out) as node:
            try:
                address = wait_for(lambda: re.search(
                    r"node_listening.*?(127\.0\.0\.1:\d+)\D",
                    log.read_text()))[1]
                env = {**os.environ,
                       "LEASEHOLD_STORE": f"leasehold://{address}"}
                for url, code in (own, 0), (other, 78):
                    file = self.configuration(store={"url": url})
                    got = subprocess.run([self.program, "list", "-c", file],
                                         env=env, capture_output=True)
                    assert got.returncode == code, got
            finally:
                node.terminate()

    def check_identity(self, is_imported):
        identity, copy = (self.call("checkpoint", "get", x)
                          for x in ("leasehold:identity", "fleet/identity"))
        assert identity and copy
        same(identity == copy, not is_imported)


def verify(program, is_imported):
    os.environ["TZ"] = "UTC"
    with tempfile.TemporaryDirectory() as folder:
        nights = Nights(program, Path(folder))
        nights.check_nights()
        nights.check_unfinished_nights()
        nights.check_once()
        nights.check_days()
        nights.check_leap_days()
        nights.check_lines()
        nights.check_node()
        nights.check_identity(is_imported)
