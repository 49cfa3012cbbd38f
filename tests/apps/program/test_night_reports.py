# SPDX-License-Identifier: Apache-2.0
"""What an operator is told of dropped, skipped and damaged nights, and whether
the commands that are named put them right."""

import glob
import json
import re
import shlex
import time

import fleets
from test_monitor import Endpoint
from worlds import wait_for

#: Jobs that store a checkpoint, and are then stopped or fail.
STOPPED = "echo 1 | leasehold checkpoint put; kill $PPID; exec sleep 600"
FAILS = "echo 1 | leasehold checkpoint put; exit 3"

#: 2027-03-01 at 12:00 in New York.
FIRST_NOON = 1803920400


class NightReports(fleets.FleetTest):
    stores = ("sqlite",)

    def setUp(self) -> None:
        super().setUp()
        found = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not found:
            self.skipTest("needs Debian's faketime")
        self.env = {"LD_PRELOAD": found[0], "TZ": "America/New_York",
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        plain = self.world.environment
        self.world.environment = lambda *more: {**plain(*more), **self.env}

    def set_clock(self, day: int, hours: float = 0) -> None:
        ahead = FIRST_NOON + (day - 1) * 86400 + hours * 3600 - time.time()
        self.env["FAKETIME"] = f"{ahead:+.0f}"

    def night(self, day: int, job: str = "true", *more: str,
              code: int = 0) -> str:
        self.set_clock(day)
        return self.call("run", "w", "--every", "day", *more, "--", "sh", "-c",
                         job, code=code).err

    def follow_advice(self, purpose: str, code: int) -> None:
        told = self.call("check", code=code).out
        found = re.search(purpose + r"[^;]*run: leasehold ([^;|]*)", told)
        assert found, told
        self.call(*shlex.split(found[1].replace("COMMAND", "true")))

    # contract 608, 609
    def test_a_dropped_night_is_shown_everywhere_until_it_is_made_up(
            self) -> None:
        self.night(1, STOPPED, code=143)
        self.night(4)
        run = self.document("history", "w")["runs"][0]
        self.assertEqual(run["why"], "discarded the checkpoint of 2027-03-01, "
                         "and gave up that run; skipped 2 runs after it")
        self.assertEqual(run["given_up"][:10], "2027-03-01")
        text = "the run for 2027-03-01 was cut short"
        self.assertIn(text, self.call("check", "--within=9h", code=1).out)
        self.assertIn(text, self.document("check", code=1)["text"])
        self.assertIn(text, self.call("list").out)
        self.assertIn(text, self.call("show", "w").out)
        self.assertEqual(self.document("show", "w")["dropped"],
                         [run["given_up"]])
        viewer = self.pool("viewer", ["true"], work=["other"], rerun="1000h",
                           top={"http": "127.0.0.1:0"})
        web = Endpoint(viewer)
        gauge = re.compile(r"^leasehold_fleet_warnings\S* 1", re.M)
        wait_for(lambda: gauge.search(web.text("/metrics")), 10, self.told)
        wait_for(lambda: text in web.text("/"), 10, self.told)
        self.assertIn(text, web.text("/unit?id=w"))
        self.assertIn(text, web.text("/fleet.json"))
        viewer.stop()
        self.follow_advice("to make it up", 1)
        self.call("check", "w")

    # contract 608, 609
    def test_a_warning_is_dismissed_and_skipped_dates_are_named(self) -> None:
        self.night(1, STOPPED, code=143)
        self.night(2)
        self.follow_advice("to dismiss", 1)
        self.call("check")
        self.night(4)
        self.night(7, FAILS, "--no-afresh", code=3)
        self.night(8, "true", "--no-afresh")
        runs = self.document("history", "w")["runs"]
        self.assertEqual([x["why"] for x in runs[:3]], [
            "gave up the unfinished run for 2027-03-07",
            "the command exited with 3; skipped 2 runs due since 2027-03-05",
            "skipped the run for 2027-03-03"])
        self.assertEqual(runs[2]["skipped_since"][:10], "2027-03-03")

    # contract 607
    def test_a_job_that_reports_progress_and_hangs_is_late(self) -> None:
        self.night(1)
        self.set_clock(2)
        self.start("a", "run", "w", "--every", "day", "--ttl", "100h", "--",
                   "sh", "-c", "echo 1 | leasehold checkpoint put --progress 1"
                   '; echo >"$OUT/began"; exec sleep 600')
        wait_for(lambda: self.world.read("began"), 10, self.told)
        self.set_clock(2, hours=0.9)
        self.call("check")
        self.set_clock(2, hours=3)
        self.assertIn("seems to hang", self.call("check", code=2).out)

    def test_the_advice_for_a_batch_does_not_mark_it_as_done(self) -> None:
        for day, job in (1, STOPPED), (2, "true"):
            self.set_clock(day)
            self.world.run("run", "b/", "--every=day", "--", "sh", "-c", job)
        self.assertIn("leasehold run b/LINE --afresh --due 2027-03-01",
                      self.call("check", code=1).out)

    # contract 610
    def test_check_names_the_cancel_that_frees_later_nights(self) -> None:
        self.night(1, FAILS, "--missed", "all", code=3)
        self.assertNotIn("cancel", self.call("check", code=2).out)
        self.night(3, FAILS, "--missed", "all", code=3)
        self.follow_advice("to give it up", 2)
        self.night(3, 'echo "$LEASEHOLD_DUE" >>"$OUT/runs"', "--missed", "all")
        self.assertEqual([x[:10] for x in self.world.lines("runs")],
                         ["2027-03-02", "2027-03-03"])
        self.call("check")

    # contract 612, 614
    def test_damaged_due_times_are_refused_until_a_reset(self) -> None:
        self.night(1)
        self.world.sql(
            f"update {self.world.table} set standing = standing || 'x'")
        self.assertIn("leasehold reset", self.night(2, code=64))
        copy = self.call("export")
        self.assertIn("leasehold reset w", copy.err)
        self.assertIn("unseal", self.call("export", "--move", code=65).err)
        self.call("unseal", "--yes")

        def import_it(text: str, name: str, code: int) -> str:
            return self.call("import", self.world.write("copy", text), "-s",
                             "sqlite:" + self.world.path(name), code=code).err

        self.assertRegex(import_it(copy.out, "a.db", 65),
                         "line .*damaged.*leasehold reset w")
        self.follow_advice("to rebuild", 1)
        self.assertIn("rebuilt", self.call("history", "w").out)
        self.night(2)
        self.call("check")
        import_it(self.call("export").out, "b.db", 0)
        self.assertIsNone(json.loads(
            self.call("show", "w", "-o", "json").out)["warning"])
