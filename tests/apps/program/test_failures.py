# SPDX-License-Identifier: Apache-2.0
"""Attempts, triggers, time limits, runs that finish, and semaphores."""

import contextlib
import json
import os
import signal

import fleets
from test_monitor import Endpoint
from worlds import wait_for

NEVER = {"cron": "0 2 29 2 *"}

FLAKY = """
echo "$LEASEHOLD_ATTEMPT$LEASEHOLD_TRIGGERED" >>"$OUT/tries"
[ ! -e "$OUT/mended" ] || exit 0
echo "not for the history"
seq 1000 >&2
printf '<b>no table\\033[2J\\n' >&2
exit 3
"""

HOOK = """
echo "$1 $LEASEHOLD_CONDITION $LEASEHOLD_EXIT_CODE $LEASEHOLD_FAILURES" \\
  >>"$OUT/hook"
"""

#: Runs until the file `go` exists, whatever it is told.
PATIENT = """
trap 'echo TERM >>"$OUT/signals"' TERM
echo "$LEASEHOLD_HOLDER_ID $LEASEHOLD_PLACE" >>"$OUT/began"
until [ -e "$OUT/go" ]; do sleep 0.1; done
"""


class OnEveryStore(fleets.FleetTest):
    stores = fleets.ALL_STORES

    def test_a_fleet_gives_up_once_and_a_trigger_mends_it(self):
        path = self.config(
            [self.world.script(FLAKY)], rerun="1h", run={"keep-stderr": True},
            backoff={"first": "50ms", "max": "1s"}, pool={
                "attempts": 4,
                "on-failure": [self.world.script(HOOK, "h.sh"), "{work}"]})
        pools = [self.world.pool(path, holder=x) for x in "abc"]
        self.await_text("hook", "w failed 3 4")
        self.assertIn("after 4 attempts", self.call("check", code=2).out)
        told = self.call("history", "w").out
        self.assertIn("| 1000\n  | <b>no table", told)
        self.assertNotRegex(told, "\033|not for the")
        self.world.write("mended", "")
        self.assertEqual(self.document("trigger", "w", "--wait")["ending"],
                         "succeeded")
        self.call("check")
        for pool in pools:
            self.assertEqual(pool.stop(), 0)
        self.assertEqual(self.world.lines("tries"), ["1", "2", "3", "4", "11"])
        self.assertEqual(len(self.world.lines("hook")), 1)

    def test_pools_and_commands_share_the_places_of_a_semaphore(self):
        job = self.world.script(PATIENT)
        places = "db", "--places", "2"
        first = self.start("a", "run", *places, "--ttl", "3s", "--", job)
        self.await_text("began", "a db#1")
        self.call("lock", "-n", "db", "--", "true", code=75)
        pool = self.pool("b", [job], work="uv", rerun="1h",
                         pool={"semaphore": {"places": 2, "name": "db"}})
        self.await_text("began", "b db#2")
        self.assertIn("no free place", self.call(
            "lock", "-n", *places, "--", "true", code=75).err)
        self.assertEqual(len(self.world.lines("began")), 2)
        first.kill()
        self.await_text("began", "b db#1")
        # On etcd a new process learns of a lapse later than one that watches.
        # Until then it must leave the name held for the holder that has died.
        wait_for(lambda: "db#share#" in self.call(
            "list", "--reserved", "--state", "lapsed", "-o", "name").out,
            10, "the lapse of the first holder's mark")
        self.world.write("go", "")
        self.call("lock", *places, "--", "true")
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(self.call("list", "--state", "held", "-o", "name")
                         .out, "")

    def test_a_new_unit_waits_for_its_schedule_even_without_a_history(self):
        url = self.world.url + "?&"["?" in self.world.url] + "history=1"
        for holder in "ab":
            pool = self.pool(holder, url=url, pool={"schedule": NEVER})
            pool.await_event("fleet_limited")
            pool.await_event("not_due")
        self.assertEqual(self.document("list")["leases"], [])


class OnOneStore(fleets.FleetTest):
    def test_a_lock_leaves_a_new_unit_on_its_schedule(self):
        pool = self.pool("a", pool={"schedule": NEVER})
        pool.await_event("not_due")
        self.assertEqual(pool.stop(), 0)
        self.call("lock", "w", "--", "true")
        self.assertIn("idle: due in", self.call("show", "w", code=1).err)

    def test_standard_error_is_kept_by_option_wherever_it_goes(self):
        job = self.world.script(FLAKY)
        self.call("run", "w", "--", job, code=3)
        self.assertIsNone(self.world.show()["last_run"]["stderr"])
        got = self.call("run", "w", "--keep-stderr", "--", job, code=3)
        self.assertIn(self.world.show()["last_run"]["stderr"], got.err)
        self.assertEqual(self.document("reset", "w")["failures"], 2)
        for output in "discard", {"file": self.world.path("log")}:
            pool = self.pool("a", [job], work="v", pool={"schedule": NEVER},
                             run={"keep-stderr": True, "output": output})
            self.await_members("a")
            got = self.document("trigger", "v", "--wait", code=3)
            self.assertRegex(got["stderr"], r"^[\d\n]+<b>no table")
            self.assertEqual(pool.stop(), 0)
        self.assertEqual(len(self.world.lines("log")), 1002)

    def test_the_page_has_remedies_and_schedules_also_as_json(self):
        path = self.config([self.world.script(FLAKY)],
                           pool={"schedule": NEVER}, run={"keep-stderr": True},
                           top={"http": "127.0.0.1:0"})
        self.assertRegex(self.call("config", "check", "-c", path).out,
                         r"0 2 29 2 \* UTC; next at (.*-02-2.*){3}")
        web = Endpoint(self.world.pool(path, holder="a"))
        self.await_members("a")
        self.call("trigger", "w", "--wait", code=3)
        wait_for(lambda: "leasehold trigger w" in web.text("/"), 5, self.told)
        self.assertIn("0 2 29 2 * UTC; next at", web.text("/"))
        self.assertIn("&lt;b&gt;no table", web.text("/unit?id=w"))
        got = json.loads(web.text("/fleet.json?condition=failed"))
        self.assertEqual(got["units"][0]["remedy"], "leasehold trigger w")
        self.assertEqual(len(got["schedules"][0]["next_due_at"]), 3)
        other = self.pool("b", pool={"schedule": "0 3 29 2 *"})
        other.await_event("schedules_differ")
        self.await_members("a", "b")
        self.assertIn("different sched", self.call("members").err)
        self.assertIn("different sched", self.call("check", code=2).out)

    def test_a_run_that_hangs_is_stopped_and_has_failed(self):
        self.call("run", "v", "--time-limit", "100ms", "--", "sleep", "600",
                  code=124)
        pool = self.pool("a", pool={"timeout": "3s", "attempts": 1},
                         rerun="1h")
        self.assertIn("limit of 3s", pool.await_event("gave_up")["detail"])
        self.assertEqual(self.world.lines("stops"), ["w a timeout"])
        self.call("trigger", "w", "--wait", code=124)

    def test_a_stop_a_pause_and_a_drain_wait_for_the_run(self):
        pool = self.pool("a", [self.world.script(PATIENT)], rerun="1h",
                         pool={"stop": {"finish": "1h"}})
        self.await_text("began", "a")
        self.await_members("a")
        calls = [self.start(x[0], *x, "--finish", "1h") for x in (
            ["handover", "--from", "a"], ["pause", "w", "--exact", "--stop"])]
        pool.await_event("wish", count=2)
        pool.send(signal.SIGTERM)
        self.assertEqual(pool.await_event("finishing")["within"], "1h")
        wait_for(lambda: self.document("members")["members"][0]["stopping"],
                 10, self.told)
        self.assertIn(" stopping ", self.call("members").out)
        self.assertNotIn("died", self.call("top", "--once").out)
        self.world.write("go", "")
        for process in *calls, pool.process:
            self.assert_ends(process, 0)
        self.assertEqual(self.world.lines("signals"), [])
        self.assertEqual(self.world.show()["last_run"]["ending"], "succeeded")

    def test_commands_that_get_the_term_of_their_pool_are_stopped(self):
        job = self.world.script("""
[ "$LEASEHOLD_WORK_ID" = dies ] || trap "exit $LEASEHOLD_WORK_ID" TERM
sleep 600 &
echo $PPID $$ $! >>"$OUT/began"
wait
""")
        pool = self.pool("a", [job], work=["dies", "0", "1"], rerun="1h",
                         pool={"stop": {"finish": "1h"}, "attempts": 1})
        wait_for(lambda: len(self.world.lines("began")) == 3, 10, self.told)
        pool.send(signal.SIGTERM)
        pool.await_event("stopping")
        for pid in self.world.read("began").split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGTERM)
        self.assert_ends(pool.process, 0)
        runs = self.document("history")["runs"]
        self.assertEqual([x["ending"] for x in runs], ["stopped"] * 3)

    def test_a_command_can_complete_while_it_is_being_stopped(self):
        job = self.world.script(PATIENT)
        pool = self.pool("a", [job], run={"exit-codes": {"completed": [0]}})
        single = self.start("b", "run", "v", "--completed-exit", "0",
                            "--late-after", "3d", "--", job)
        wait_for(lambda: len(self.world.lines("began")) == 2, 5, self.told)
        pool.send(signal.SIGTERM)
        single.terminate()
        self.await_text("signals", "TERM\nTERM")
        self.world.write("go", "")
        for process in single, pool.process:
            self.assert_ends(process, 0)
        self.call("run", "u", "--completed-exit", "1", "--", "false")
        runs = self.document("history")["runs"]
        self.assertEqual([x["ending"] for x in runs], ["succeeded"] * 3)
        self.assertRegex(self.call("check", "v").out,
                         "idle: must succeed again within (2d23h|3d)")

    def test_a_schedule_gets_a_growing_pause_unless_the_file_says_so(self):
        def shown(line, defaults="{}", code=0):
            got = self.call("config", "show", "-c", self.world.write("c", (
                f"version: 1\ndefaults: {defaults}\n"
                f"pools: [{{name: p, work: w, run: 'true', {line}}}]")),
                code=code)
            return got.out + got.err
        self.assertIn("{first: 10s, max: 10m}", shown("schedule: '@daily'"))
        self.assertIn("{first: 10s, max: 1m}", shown("schedule: '* * * * *'"))
        self.assertIn("backoff: 3s", shown(
            "schedule: '@daily', backoff: 3s",
            "{backoff: {first: 1s, max: 1h}}"))
        self.assertIn("swap", shown("backoff: {first: 1h, max: 1s}", code=78))
        self.assertIn("both", shown("backoff: {max: 1s}", code=78))
        self.assertIn("at most 1h", shown(
            "schedule: {cron: '@hourly', jitter: 2h}", code=78))
