# SPDX-License-Identifier: Apache-2.0
"""What the due runs of a YAML pool wait for."""

import glob
import json
import time
from datetime import datetime

import fleets
from worlds import wait_for

NOTE = ["sh", "-c", 'echo "$$LEASEHOLD_WORK_ID$${LEASEHOLD_DATE:+ }'
                    '$$LEASEHOLD_DATE" >>"$$OUT/runs"']
NIGHTLY = {"cron": "0 2 * * *", "timezone": "UTC"}


def pool_of(name: str, **more: object) -> dict[str, object]:
    return {"name": name, "work": {"list": [name]}, "run": {"command": NOTE},
            **more}


class OrderTest(fleets.FleetTest):
    def file_of(self, *pools: dict[str, object], schema: str = "check") -> str:
        return str(self.config(schema=schema, top={"pools": list(pools)}))

    def await_runs(self, count: int) -> list[str]:
        wait_for(lambda: len(self.world.lines("runs")) >= count, 10, self.told)
        return list(self.world.lines("runs"))


class WorkThatRunsOnce(OrderTest):
    stores = fleets.ALL_STORES

    # contract 583
    def test_a_follower_may_start_after_the_other_pool_has_ended(self) -> None:
        once = {"command": NOTE[:2] + [NOTE[2] + "; exit 10"],
                "exit-codes": {"retired": [10]}}
        for pool in pool_of("m", run=once), pool_of("r", run=once, after="m"):
            self.call("pool", "-c", self.file_of(pool))
        self.assertEqual(self.world.lines("runs"), ["m", "r"])
        self.assertEqual(self.call("list", "-o", "name").out, "m\nr\n")


class Refusals(OrderTest):
    def check(self, *pools: dict[str, object], zone: str = "UTC") -> str:
        got = self.world.run("config", "check", "-c", self.file_of(*pools),
                             env={"TZ": zone})
        return str(got.err) if got.code == 78 else ""

    # contract 585
    def test_pools_that_would_wait_for_ever(self) -> None:
        self.assertIn("remove one `after`", self.check(
            pool_of("a", after="b", schedule=NIGHTLY),
            pool_of("b", after="a")))
        self.assertIn("neither due times nor an end",
                      self.check(pool_of("a", after="b"), pool_of("b")))
        self.assertEqual("", self.check(
            pool_of("a", after="elsewhere", schedule={"missed": "all"})))

    # contract 588, 589
    def test_schedules_that_could_mean_two_things(self) -> None:
        bare = pool_of("a", schedule="0 2 * * *")
        self.assertIn("timezone: UTC", self.check(bare, zone="Asia/Tokyo"))
        self.assertEqual("", self.check(bare))
        self.assertEqual("", self.check(pool_of("a", schedule=NIGHTLY),
                                        zone="Asia/Tokyo"))
        self.assertIn("TUE#1", self.check(pool_of("a", schedule="0 2 1 * 1")))
        self.assertIn("two expressions", self.call(
            "run", "w", "--every", "TZ=UTC 0 2 */2 * 1", "--", "true",
            code=64).err)

    # contract 590
    def test_a_finish_of_zero_is_shown(self) -> None:
        path = self.file_of(pool_of("a", stop={"finish": "0s"}))
        self.assertIn("finish: 0", self.call("config", "show", "-c", path).out)


class Nights(OrderTest):
    """SQLite's clock is that of its processes, which faketime sets."""

    def create_table(self) -> None:
        """Does nothing. The pool creates the table, under its own clock."""

    def set_clock(self, utc: str) -> None:
        ahead = datetime.fromisoformat(utc + "Z").timestamp() - time.time()
        self.world.write("clock", f"{ahead:+.0f}\n")

    # contract 581, 582, 586
    def test_each_night_has_its_own_lists_and_its_order(self) -> None:
        found = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not found:
            self.skipTest("needs Debian's faketime")
        sources = self.world.write("sources", "former\n")
        reports = self.world.write("reports", "# none\n")
        fill = NOTE[:2] + [NOTE[2] + f"; echo report >{json.dumps(reports)}"]
        self.set_clock("2031-01-10T01:00:00")
        path = self.file_of(
            pool_of("a", work={"file": sources}, run={"command": fill},
                    schedule={**NIGHTLY, "missed": "all"}),
            pool_of("b", work={"command": ["cat", reports]}, after="a",
                    schedule={"missed": "all"}), schema="apply")
        pool = self.world.pool(path, env={
            "LD_PRELOAD": found[0], "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "FAKETIME_TIMESTAMP_FILE": self.world.path("clock")})
        pool.await_event("scheduled", pool="b")
        self.world.write("sources", "new\n")
        self.set_clock("2031-01-10T02:00:00")
        self.assertEqual(self.await_runs(2),
                         ["new 2031-01-10", "report 2031-01-10"])
        wait_for(lambda: len(pool.having("released")) >= 2, 10, self.told)
        self.set_clock("2031-01-12T03:00:00")
        runs = self.await_runs(6)
        for day in "2031-01-11", "2031-01-12":
            self.assertLess(runs.index(f"new {day}"),
                            runs.index(f"report {day}"))
