# SPDX-License-Identifier: Apache-2.0
"""What `check` says after missed nights, runs by hand and failures, and
whether its advice works."""

import datetime
import glob
import json
import os
import shlex
import time
import zoneinfo

import fleets
from test_monitor import Endpoint
from worlds import wait_for

LOG = ["sh", "-c", 'echo "$LEASEHOLD_DUE" >>"$OUT/runs"']


class InNewYork(fleets.FleetTest):
    """Each process gets the zone, and the time in March 2027 that was set."""

    stores = ("sqlite",)
    zone = "America/New_York"

    def setUp(self):
        super().setUp()
        found = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not found:
            self.skipTest("needs Debian's faketime")
        self.env = {"LD_PRELOAD": found[0], "TZ": self.zone,
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        plain = self.world.environment
        self.world.environment = lambda *more: {**plain(*more), **self.env}

    def moment(self, day, hour):
        return datetime.datetime(
            2027, 3, day, hour, tzinfo=zoneinfo.ZoneInfo(self.zone)
        ).astimezone(datetime.timezone.utc)

    def night(self, day, hour=2):
        return self.moment(day, hour).strftime("%Y-%m-%dT%H:%M:%SZ")

    def set_clock(self, day, hour):
        ahead = self.moment(day, hour).timestamp() - time.time()
        self.env["FAKETIME"] = f"{ahead + 1:+.0f}"

    def cron(self, day, *more, job=LOG, code=0):
        return self.call("run", "w", "--afresh", "--due", f"2027-03-{day:02}",
                         "--late-after", "26h", *more, "--", *job, code=code)

    def check(self, code):
        self.call("check", "w", "--within", "26h", code=code)
        return self.call("check", "w", code=code).out

    def last_run(self):
        return self.world.lines("runs")[-1].strip()

    def follow_remedy(self):
        pool = self.pool("viewer", ["true"], work=["other"], rerun="1000h",
                         top={"http": "127.0.0.1:0"})
        web = Endpoint(pool)
        wait_for(lambda: "1 unit in trouble" in web.text("/"), 10, self.told)
        units = json.loads(web.text("/fleet.json"))["units"]
        pool.stop()
        remedy, = [x["remedy"] for x in units if x["remedy"]]
        self.call(*shlex.split(remedy)[1:-1], *LOG)

    def start_pool(self, hour=2, zone=None):
        pool = self.pool("a", [self.world.script(LOG[2])], pool={
            "schedule": {"cron": f"0 {hour} * * *",
                         "timezone": zone or self.zone}, "afresh": True})
        self.await_members("a")
        self.call("trigger", "w", "--wait")
        return pool

    def test_the_cron_line_is_never_late(self):
        for hour, days in (3, (2, 3)), (23, (13, 14, 15)):
            for day in days:
                self.set_clock(day, hour)
                if day != days[0]:
                    self.check(0)
                self.cron(day)
                self.check(0)
        self.assertRegex(self.call("history", "w").out, " 2027-03-02 +-\n")

    # contract 467
    def test_an_old_night_is_no_timely_success(self):
        self.set_clock(1, 23)
        self.cron(1)
        self.set_clock(8, 9)
        self.cron(2)
        self.assertIn("for 2027-03-02", self.check(2))
        self.follow_remedy()
        self.assertEqual(self.last_run(), "2027-03-07T00:00:00Z")
        self.cron(3)
        self.check(0)

    # contract 467
    def test_make_ups_end_neither_a_limit_nor_the_wait_for_a_rerun(self):
        self.set_clock(1, 3)
        self.cron(1)
        pool = self.pool("a", ["true"], work=["v"], rerun="24h")
        pool.await_event("released")
        pool.stop()
        self.set_clock(20, 9)
        for work, days in ("w", range(2, 14)), ("v", [2]):
            for day in days:
                self.call("run", work, f"--due=2027-03-{day:02}", "--", "true")
            self.call("check", work, code=2)

    # contract 332
    def test_a_night_runs_again_only_on_request(self):
        self.set_clock(1, 3)
        self.cron(1)
        self.cron(1, job=["false"])
        self.cron(1, "--again", job=["false"], code=1)
        self.assertNotIn("next run", self.call("check", "w", code=2).out)
        self.follow_remedy()
        self.check(0)
        self.assertEqual(len(self.world.lines("runs")), 2)
        self.call("run", "w", "--again", "--", "true", code=64)

    # contract 468
    def test_a_date_names_the_night_of_the_schedule_or_is_refused(self):
        self.set_clock(5, 9)
        pool = self.start_pool()
        self.cron(4)
        self.assertEqual(self.last_run(), self.night(4))
        self.call("trigger", "w", "--due", "2027-03-04", code=77)
        self.call("run", "w", "--due", "2027-02-01T00:00Z", "--", "true")
        chained = self.pool("b", ["true"], work=["report"],
                            pool={"name": "q", "only-triggered": True})
        self.await_members("a", "b")
        self.call("trigger", "report", "--due", self.night(4), "--wait")
        self.call("trigger", "report", "--due", "2027-03-04", code=77)
        self.call("run", "report", "--due", "2027-03-03", "--", *LOG)
        self.assertEqual(self.last_run(), self.night(3))
        chained.stop()
        pool.stop()
        self.set_clock(6, 9)
        self.cron(6)
        self.assertEqual(self.last_run(), self.night(6))
        self.check(0)
        self.call("remove", "w")
        for day in range(7, 20):
            self.set_clock(day, 3)
            self.cron(day)
        self.assertEqual(self.last_run(), "2027-03-19T00:00:00Z")
        self.check(0)

    # contract 468
    def test_a_date_keeps_its_night_after_a_move_from_cron_to_a_pool(self):
        for day in 3, 4, 5:
            self.set_clock(day, 22)
            self.cron(day, job=["false"] if day == 4 else LOG,
                      code=int(day == 4))
        self.set_clock(6, 10)
        self.start_pool(22)
        self.cron(4)
        self.assertEqual(self.last_run(), "2027-03-04T00:00:00Z")
        for day in "345":
            self.call("trigger", "w", "--due", f"2027-03-0{day}", code=77)
        self.cron(2)
        self.assertEqual(self.last_run(), self.night(2, 22))
        self.call("run", "w", "--due", self.night(5, 22), "--", "true")
        both = f"2027-03-05T00:00:00Z or {self.night(5, 22)}"
        self.assertIn(both, self.cron(5, code=64).err)
        self.assertIn(both, self.call("trigger", "w", "--due", "2027-03-05",
                                      code=64).err)

    # contract 468
    def test_a_date_keeps_its_night_after_a_change_of_the_schedule(self):
        self.set_clock(5, 23)
        pool = self.start_pool(2)
        self.cron(4, job=["false"], code=1)
        self.cron(5)
        pool.stop()
        self.start_pool(22)
        self.cron(4)
        self.assertEqual(self.last_run(), self.night(4))

    # contract 468
    def test_the_record_reads_a_date_while_the_pool_is_down(self):
        self.set_clock(5, 12)
        # In March, 19:00 in New York is midnight in UTC.
        pool = self.start_pool(19, "America/New_York")
        self.cron(3)
        pool.stop()
        self.cron(4)
        self.assertEqual(self.world.lines("runs")[-2:],
                         ["2027-03-04T00:00:00Z", "2027-03-05T00:00:00Z"])

    # contract 468
    def test_a_due_time_is_not_taken_for_the_date_of_the_next_day(self):
        self.set_clock(5, 12)
        self.cron(4)
        self.start_pool(19, "America/New_York")
        self.assertIn("next day's date", self.cron(3, code=64).err)

    # contract 468
    def test_the_first_date_after_a_pool_is_not_its_last_night(self):
        self.set_clock(5, 12)
        pool = self.start_pool(19, "America/New_York")
        self.call("trigger", "w", "--due", "2027-03-03", "--wait")
        pool.stop()
        self.call("remove", "w")
        told = self.cron(4, code=64).err
        self.call("run", "w", "--due", told.split()[-2], "--", *LOG)
        self.assertEqual(self.last_run(), "2027-03-04T12:00:00Z")

    # contract 468
    def test_a_date_hides_no_night_of_a_job_that_another_triggers(self):
        self.set_clock(6, 12)
        self.start_pool(19, "America/New_York")
        self.pool("b", ["true"], work=["report"],
                  pool={"name": "q", "only-triggered": True})
        self.await_members("a", "b")
        self.call("trigger", "report", "--due", "2027-03-04T00:00Z", "--wait")
        self.assertIn("can mean", self.call(
            "run", "report", "--due", "2027-03-04", "--", "true", code=64).err)

    # contract 468
    def test_without_a_schedule_a_date_must_fit_utc_and_the_local_zone(self):
        self.set_clock(9, 12)
        self.pool("b", ["true"], pool={"only-triggered": True})
        self.await_members("b")
        self.call("trigger", "w", "--due", self.night(1, 12), "--wait")
        self.call("trigger", "w", "--due", "2027-03-01", code=77)
        night = self.night(5, 22 if self.zone == InNewYork.zone else 2)
        self.call("trigger", "w", "--due", night, "--wait")
        for date in "2027-03-05", night[:10]:
            self.assertIn(night, self.call("trigger", "w", "--due", date,
                                           code=64).err)

    # contract 467
    def test_neither_a_repeat_nor_an_older_night_hides_the_latest(self):
        for day in 1, 3:
            self.set_clock(day, 2)
            self.cron(day)
        self.set_clock(4, 5)
        self.check(2)
        for words in (3, "--again"), (2,):
            self.cron(*words)
            self.check(2)
        self.follow_remedy()
        self.assertEqual(self.last_run(), "2027-03-04T00:00:00Z")
        self.check(0)

    # contract 467
    def test_an_older_night_does_not_hide_one_that_was_stopped(self):
        self.set_clock(1, 2)
        self.cron(1)
        self.set_clock(3, 2)
        self.cron(3, code=143, job=["sh", "-c", "kill $PPID; exec sleep 600"])
        self.cron(2)
        self.check(2)
        self.cron(3)
        self.check(0)

    # contract 480
    def test_the_success_of_a_late_unit_counts_from_its_due_time(self):
        self.set_clock(1, 9)
        self.start_pool().stop()
        self.set_clock(2, 23)
        self.call("run", "w", "--due", self.night(2), "--", "true")
        self.call("check", "w", "--within", "3h")
        self.set_clock(3, 5)
        self.assertIn("from its due time", self.call(
            "check", "w", "--within", "26h", code=2).out)
        self.call("check", "w", "--warn", "26h", code=1)
        self.assertIn("is late", self.call("check", "w", "--within=28h").out)
        self.call("pause", "w")
        self.call("check", "w", "--within", "26h", code=2)

    # contract 467
    def test_no_number_of_runs_by_hand_hides_the_schedule(self):
        self.set_clock(1, 9)
        self.start_pool().stop()
        self.set_clock(3, 20)
        self.call("run", "w", "--due", self.night(4), "--", "true")
        self.call("check", code=2)
        for _ in range(12):
            self.call("run", "w", "--", "true")
        self.call("run", "w", "--late-after", "30d", "--", "true")
        self.check(0)
        self.set_clock(4, 4)
        self.assertIn("leasehold remove w", self.call("check", code=2).out)
        self.call("remove", "w")
        for _ in range(12):
            self.call("run", "w", "--", "true")
        self.set_clock(9, 4)
        self.call("check")


class InTokyo(InNewYork):
    zone = "Asia/Tokyo"


#: Stores a large state of one size for each file "step", and fails at "fail".
CONSUMER = """
echo >>"$OUT/starts"
until rm "$OUT/fail" 2>/dev/null; do
  if [ -e "$OUT/step" ]; then
    printf %09000d "$LEASEHOLD_TOKEN" | leasehold checkpoint put --progress 1/2
    rm "$OUT/step"
  fi
  sleep 0.05
done
exit 3
"""


# contract 469
class Recovery(fleets.FleetTest):
    def order(self, name):
        self.world.write(name, "")
        wait_for(lambda: not os.path.exists(self.world.path(name)), 10, name)

    def recovers_once(self, restart=lambda: None):
        self.order("step")
        for starts, code in (2, 0), (3, 2):
            self.order("fail")
            restart()
            wait_for(lambda: len(self.world.read("starts")) == starts, 10,
                     self.told)
            self.call("check", code=2)
            self.order("step")
            self.call("check", code=code)
            self.call("check", "w", code=code)

    def test_in_a_pool(self):
        self.pool("a", [self.world.script(CONSUMER)])
        self.recovers_once()

    def test_of_a_leader(self):
        self.start("a", "lead", "w", "--", self.world.script(CONSUMER))
        self.recovers_once()

    def test_of_single_runs(self):
        job = self.world.script(CONSUMER)

        def start():
            self.start("a", "run", "w", "--wait", "--late-after=1h", "--", job)
        start()
        self.recovers_once(start)
