# SPDX-License-Identifier: Apache-2.0
"""Runs that start afresh, broken members, and calls for several units."""

import os

import fleets
from test_monitor import Endpoint
from worlds import wait_for

#: Prints the state that it finds, stores $1 if that is set, and exits with $2.
STEP = """
cat "${LEASEHOLD_STATE:-/dev/null}"
[ -z "$1" ] || printf "$1" | leasehold checkpoint put
exit $2
"""

ALERT = """
mkdir "$OUT/running-$$"
ls -d "$OUT"/running-* | wc -l >>"$OUT/counts"
sleep 0.3
rmdir "$OUT/running-$$"
echo "$LEASEHOLD_STDERR" >>"$OUT/alerts"
"""


class OnEveryStore(fleets.FleetTest):
    stores = fleets.ALL_STORES

    def with_history(self, runs):
        return self.world.url + "?&"["?" in self.world.url] + "history=" + runs

    def test_only_a_retry_resumes_also_without_a_history(self):
        job = self.world.script(STEP)
        found = [self.call("run", "w", "--afresh", "-s",
                           self.with_history("off"), "--", job, state,
                           str(code), code=code).out
                 for state, code in [("1", 3), ("2", 0), ("", 3), ("3", 0)]]
        self.assertEqual(found, ["", "1", "", ""])
        self.assertFalse(self.world.show()["state_bytes"])

    def test_a_quarantine_outlasts_a_run_with_a_short_history(self):
        pool = self.pool("a", ["false"], work=["1", "off"],
                         pool={"quarantine": {"after": 1}})
        for work in "1", "off":
            pool.await_event("quarantined", count=2)
            wait_for(lambda: self.world.show(work)["token"]
                     > self.world.show(work)["last_run"]["token"],
                     10, self.told)
            self.call("run", work, "--wait", "-s", self.with_history(work),
                      "--", "false", code=1)
            self.assertEqual(self.world.show(work)["condition"], "quarantined")
        got = self.document("reset", "1", "off", "typo", code=64)
        self.assertEqual([x["failures"] for x in got["units"]], [2, 2])
        self.assertEqual(got["refused"][0]["work_id"], "typo")


class OnOneStore(fleets.FleetTest):
    def test_a_broken_member_costs_no_unit_and_is_named(self):
        job = self.world.script(
            '[ "$LEASEHOLD_HOLDER_ID" != c ] && sleep 0.3 &&\n'
            'echo "$LEASEHOLD_WORK_ID" >>"$OUT/done"')
        path = self.config([job], work=[f"u{n}" for n in range(100)],
                           rerun="24h", top={"http": "127.0.0.1:0"},
                           pool={"attempts": 3, "max-held": 2})
        self.call("pause", "--all")
        pools = [self.world.pool(path, holder=x) for x in "abcde"]
        self.await_members(*"abcde")
        self.call("resume", "--all")
        wait_for(lambda: len(self.world.lines("done")) == 100
                 and self.world.run("check").code == 1, 60, self.told)
        self.assertIn('member "c"', self.call("check", code=1).out)
        self.assertRegex(self.call("members").out, " c +failing ")
        web = Endpoint(pools[0])
        wait_for(lambda: "takes work last" in web.text("/"), 10, self.told)

    def test_alerts_take_turns_and_need_no_directory(self):
        os.mkdir(self.world.path("mount"))
        job = self.world.script("printf %0600dx 0 | sed s/0/é/g >&2; exit 3")
        self.pool("a", [job], work=[f"u{n}" for n in range(12)], pool={
            "only-triggered": True,
            "on-failure": [self.world.script(ALERT, "alert.sh")]},
            run={"directory": self.world.path("mount"), "keep-stderr": True,
                 "output": {"file": self.world.path("mount/{work}.log")}})
        self.await_members("a")
        self.call("check")
        self.call("trigger", "u0", "--wait", code=3)
        self.await_text("alerts", "éx")
        os.rename(self.world.path("mount"), self.world.path("gone"))
        self.call("trigger", "--prefix", "", code=64)
        got = self.document("trigger", "--prefix", "u")
        self.assertEqual(len(got["units"]), 12)
        wait_for(lambda: self.world.read("alerts").count(b"\n") == 13, 20,
                 self.told)
        self.assertLessEqual(max(map(int, self.world.lines("counts"))), 4)

    def test_check_counts_no_places(self):
        self.call("run", "db", "--places", "2", "--", "true")
        pool = self.pool("a", ["true"], rerun="1h",
                         pool={"semaphore": {"places": 1}})
        pool.await_event("released")
        self.assertEqual(pool.stop(), 0)
        self.assertIn("units=1 ", self.call("check").out)

    def test_resume_exact_leaves_the_pause_of_a_prefix(self):
        self.call("pause", "w", "--prefix")
        self.call("pause", "w", "--exact")
        got = self.document("resume", "w", "--exact")
        self.assertEqual([x["exact"] for x in got["withdrawn"]], [True])
        self.assertEqual([x["exact"] for x in got["remaining"]], [False])
