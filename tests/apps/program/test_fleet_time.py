# SPDX-License-Identifier: Apache-2.0
"""Work that runs once per period, however many processes there are."""

import glob
import time
from datetime import datetime

import fleets
from worlds import wait_for

NIGHTLY = "run", "w", "--at-most-every", "1h"


class Periods(fleets.FleetTest):
    stores = fleets.ALL_STORES

    def test_only_a_success_counts(self):
        self.call("lock", "w", "--", "true")
        self.call(*NIGHTLY, "--", "false", code=1)
        self.call("lock", "w", "--", "true")
        first = self.start("a", *NIGHTLY, "--", self.relay)
        self.await_running(a=1)
        others = [self.start(x, *NIGHTLY, "--", "sh", "-c",
                             'echo "$LEASEHOLD_PRIOR_REASON" >>"$OUT/runs"')
                  for x in "bc"]
        for holder in "bc":
            self.await_text(holder, "waiting")
        self.call(*NIGHTLY, "--no-wait", "--", "true", code=75)
        first.terminate()
        self.assert_ends(first, -15)
        for process in others:
            self.assert_ends(process, 0)
        self.assertEqual(self.world.lines("runs"), ["stop"])
        token = self.world.show()["token"]
        self.assertEqual(self.call(*NIGHTLY, "--", "false").err.count("\n"), 1)
        self.assertEqual(self.world.show()["token"], token)
        self.call("run", "w", "--at-most-every", "1ms", "--afresh", "--",
                  "false", code=1)
        self.call("pause", "w")
        self.call(*NIGHTLY, "--", "true", code=80)

    def test_rerun_outlasts_the_process(self):
        path = self.config(["true"], rerun="1h")
        first = self.world.pool(path)
        first.await_event("released")
        self.assertEqual(first.stop(), 0)
        second = self.world.pool(path)
        self.assertIn("for another", second.await_event("not_due")["detail"])
        self.assertEqual(second.having("acquired"), [])


class Schedules(fleets.FleetTest):
    """SQLite's clock is that of its processes, which faketime sets."""

    def create_table(self):
        """Does nothing. The pools create the table, under their own clock."""

    def set_clock(self, utc):
        ahead = datetime.fromisoformat(utc + "Z").timestamp() - time.time()
        self.world.write("clock", f"{ahead:+.0f}\n")

    def nightly(self, work, missed):
        found = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not found:
            self.skipTest("needs Debian's faketime")
        path = self.config(
            ["sh", "-c", "echo $$LEASEHOLD_WORK_ID >>$$OUT/runs"], work=[work],
            schema="apply", top={"log": "debug"},
            pool={"name": work, "schedule": {
                "cron": "0 2 * * *", "timezone": "Europe/Berlin",
                "missed": missed}})
        return self.world.pool(path, env={
            "LD_PRELOAD": found[0], "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_TIMESTAMP_FILE": self.world.path("clock")})

    def stop_after(self, pools, runs):
        wait_for(lambda: sum(len(x.having("released")) for x in pools) >= runs,
                 5, self.told)
        for x in pools:
            x.await_event("not_due")
            self.assertEqual(x.stop(), 0)

    def test_a_due_time_is_one_run_and_missed_ones_are_made_up_once(self):
        kinds = ("o", "once"), ("o", "once"), ("s", "skip")
        self.set_clock("2031-01-10T00:30:00")
        pools = [self.nightly(*x) for x in kinds]
        for pool in pools:
            pool.await_event("scheduled", next="2031-01-10T01:00:00.000Z")
            pool.await_event("not_due")
        self.assertEqual(self.world.lines("runs"), [])
        self.set_clock("2031-01-10T00:59:58")
        self.stop_after(pools, 2)
        self.assertEqual(sorted(self.world.lines("runs")), ["o", "s"])
        self.set_clock("2031-01-13T12:00:00")
        self.stop_after([self.nightly(*x) for x in kinds], 1)
        self.assertEqual(self.world.lines("runs")[2:], ["o"])
        told = self.call("history").out
        self.assertIn("also stands for 2 runs due since", told)
        self.assertIn("skipped 3 runs due since", told)
        self.assertIn("in the future",
                      self.call("check", "o", "--within", "1d", code=2).out)
