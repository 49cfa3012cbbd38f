# SPDX-License-Identifier: Apache-2.0
"""`history` and `check`, and what `list` and reports say of runs."""

import contextlib
import datetime
import json
import os
import re
import signal
import sqlite3
import time

import fleets
import worlds
from worlds import wait_for


def epoch(text):
    return datetime.datetime.fromisoformat(text).timestamp()


class HistoryTest(fleets.FleetTest):
    def runs(self, *args):
        return self.document("history", *args)["runs"]

    def endings(self, work="w"):
        return [(x["holder_id"], x["ending"]) for x in self.runs(work)]

    def run_as(self, holder, script, *args, work="w", code=0):
        return self.call("run", work, "--holder", holder, *args, "--no-afresh",
                         "--", "sh", "-c", script, code=code)


class OneAnswer(HistoryTest):
    stores = ("sqlite",)

    def test_a_handover_has_one_name(self):
        self.run_as("a", "exit 3", code=3)
        self.assertIn(" failed", self.call("list").out)
        run = self.start("b", "run", "w", "--", self.relay, "1")
        self.await_running(b=1)
        self.start("mover", "handover", "w")
        self.assert_ends(run, 81)
        for call in ["history"], ["list"], ["show", "w"]:
            self.assertIn(" handed_over", self.call(*call).out)
        self.assertRegex(self.call("show", "w").out, "previous exit +failed")
        self.assertEqual(self.world.show()["previous_exit"], "abandoned")
        self.start("watcher", "watch")
        self.await_text("watcher", "handed_over")

    def test_units_are_known_before_their_first_run(self):
        self.run_as("a", "true")
        token = self.world.show()["token"]
        self.pool("a", work=["v", "w", "x"],
                  pool={"schedule": {"cron": "0 2 29 2 *"}})
        # The pool holds each unit for a moment, to learn when it is due.
        given_back = rf"due in.*\nw +free +\S+ +(?!{token} )\d.*\nx .*due in"
        wait_for(lambda: re.search(given_back, self.call("list").out), 10,
                 "the pool")
        got = self.call("list", "--no-headers", "--sort", "token")
        self.assertRegex(got.out, r"^v .*due in.*\nx .*due in.*\nw .*\n$")
        self.assertEqual(got.err,
                         "1 lease: 1 free; 2 units have not run yet\n")
        self.assertEqual(self.call("list", "-o", "name").out, "w\n")
        for command in "show", "history":
            self.assertIn('in pool "p" it is idle: due in',
                          self.call(command, "x", code=1).err)


class Endings(HistoryTest):
    stores = fleets.ALL_STORES

    def test_a_holder_id_comes_back_byte_for_byte(self):
        holder = "a\1\n\2\n\2\1\2"
        for _ in range(2):
            self.run_as(holder, "true")
        self.assertEqual(self.endings(), [(holder, "succeeded")] * 2)

    def hold(self, holder, ttl="30s"):
        process = self.start(holder, "run", "w", "--wait", "100s", "--ttl",
                             ttl, "--renew", "300ms", "--timeout", "1500ms",
                             "--no-afresh", "--", "sh", "-c",
                             f"echo {holder} >>$OUT/held; exec sleep 600")
        self.await_text("held", holder)
        return process

    def test_each_is_told_apart_with_its_holder_and_times(self):
        # The times between which each run must have begun and ended.
        marks = [time.time()]
        self.run_as("clean", "echo 1234 | leasehold checkpoint put")
        marks.append(time.time())
        self.run_as("failing", "exit 3", code=3)
        marks.append(time.time())
        killed = self.hold("killed", "4s")
        killed.kill()
        killed.wait()
        killed_at = time.time()
        frozen = self.hold("frozen", "4s")
        if worlds.STORE == "sqlite":
            self.world.freeze(frozen)
        frozen.send_signal(signal.SIGSTOP)
        broken = self.hold("broken")
        frozen.send_signal(signal.SIGCONT)
        self.assert_ends(frozen, 79)
        token = self.world.show()["token"]
        before_break = time.time()
        self.world.break_lease()
        after_break = time.time()
        self.assert_ends(broken, 79)
        moved = self.hold("moved")
        self.world.run("handover", "w", "--wait", "20s")
        self.assert_ends(moved, 81)
        stopped = self.hold("stopped")
        stopped.terminate()
        self.assert_ends(stopped, 143)
        self.assertEqual(self.endings()[::-1], [
            ("clean", "succeeded"), ("failing", "failed"),
            ("killed", "crashed"), ("frozen", "lost"), ("broken", "broken"),
            ("moved", "handed_over"), ("stopped", "stopped")])
        runs = {x["holder_id"]: x for x in self.runs("w")}
        times = [epoch(x[key]) for x in reversed(runs.values())
                 for key in ("began_at", "ended_at")]
        self.assertEqual(times, sorted(times))
        for low, value, high in (
                (marks[0], times[0], marks[1]), (marks[0], times[1], marks[1]),
                (marks[1], times[2], marks[2]), (marks[1], times[3], marks[2]),
                (marks[2], times[4], killed_at),
                (killed_at - 1, times[5], killed_at + 5),
                (times[4], epoch(runs["killed"]["last_seen_at"]),
                 killed_at + 1),
                (before_break, times[9], after_break)):
            self.assertTrue(low - 0.2 <= value <= high + 0.2, runs)
        self.assertEqual(runs["clean"]["state_bytes"], 5)
        self.assertEqual([x["exit_code"] for x in runs.values()][-2:], [3, 0])
        self.assertEqual(runs["stopped"]["signal"], 15)
        self.assertEqual(runs["broken"]["token"], token)
        self.assertRegex(runs["broken"]["why"], "^by .+: test$")
        self.assertRegex(self.call("history", "w").out,
                         r"failed +failing .* the command exited with 3\n")

    def test_the_url_says_how_many_runs_are_kept(self):
        many = 10 if worlds.STORE == "kubernetes" else 12
        for work, setting, kept in ("a", "3", 3), ("b", "1", 1), (
                "c", "off", 1), ("d", str(many), many):
            url = (self.world.url + "&?"["?" not in self.world.url]
                   + "history=" + setting)
            for n in range(kept + 1):
                self.run_as(str(n), "true", "-s", url, work=work)
            self.assertEqual([int(x) for x, _ in self.endings(work)],
                             list(range(kept, 0, -1)))
        got = self.call("list", "-s", url + "x", code=78)
        self.assertIn(f'history="{many}x"; use off', got.err)


class Selecting(HistoryTest):
    def test_by_prefix_holder_ending_and_number(self):
        self.assertEqual(self.runs(), [])
        self.run_as("ann", "true", work="eu-1")
        self.run_as("bob", "exit 2", work="eu-2", code=2)
        self.run_as("ann", "true", work="us\x1b[2J")
        self.call("pause", "x")

        def works(*args):
            return [x["work_id"][:4] for x in self.runs(*args)]
        self.assertEqual(works(), ["us\x1b[", "eu-2", "eu-1"])
        self.assertEqual(works("--prefix", "eu-", "-n", "1"), ["eu-2"])
        self.assertEqual(works("--failed", "--since", "1h"), ["eu-2"])
        self.assertEqual(works("--holder", "bob"), ["eu-2"])
        self.assertNotIn("\x1b", self.call("history").out)
        self.assertIn("--prefix eu-", self.call("history", "eu-", code=1).err)
        self.call("history", "--since", "soon", code=64)

    def test_reports_and_leases_have_begin_end_and_duration(self):
        report = self.world.path("report")
        self.run_as("ann", "sleep 0.3", "--report", report)
        self.run_as("bob", "true", "--report", report, "--at-most-every=1h")
        done, skipped = map(json.loads, self.world.lines("report"))
        worlds.validate("report", done, skipped)
        lease = self.document("list")["leases"][0]
        self.assertEqual(lease["last_run"], self.runs("w")[0])
        for x in done, lease:
            self.assertGreaterEqual(x["duration_seconds"], 0.3)
            self.assertAlmostEqual(epoch(x["began_at"]),
                                   epoch(lease["acquired_at"]), delta=0.002)
            self.assertAlmostEqual(epoch(x["ended_at"]) - epoch(x["began_at"]),
                                   x["duration_seconds"], delta=0.002)
        self.assertIsNone(skipped["began_at"])

    def test_progress_is_shown_as_the_work_tells_it(self):
        put = "| leasehold checkpoint put"
        large = json.dumps({"seen": "x" * 9000, "done": 3, "total": 4})
        for work, script in (
                ("flag", f"echo x {put} --progress 40/5000"),
                ("json", f"""echo '{{"done": 1, "total": 2}}' {put}"""),
                ("large", f"echo '{large}' {put}")):
            self.start(work, "run", work, "--", "sh", "-c",
                       script + "; exec sleep 600")
        wait_for(lambda: [x["progress"] for x in self.call(
            "list", "-o", "json").json()["leases"]] == [
                {"done": 40, "total": 5000}, {"done": 1, "total": 2},
                {"done": 3, "total": 4}], 10, lambda: self.call("list").out)
        self.assertIn("3/4 (75%)", self.call("list").out)
        got = self.run_as("ann", f"echo x {put} --progress half", code=64)
        self.assertIn("such as 40/5000", got.err)


class CutOff(HistoryTest):
    def test_work_that_is_stopped_for_want_of_renewals_is_lost(self):
        run = self.start("ann", "run", "w", "--ttl", "5s", "--timeout", "1s",
                         "--", "sh", "-c", "echo $$ >$OUT/pid; exec sleep 600")
        pid = int(wait_for(lambda: self.world.lines("pid"), 10, "start")[0])
        with contextlib.closing(sqlite3.connect(
                self.world.path("leases.db"), timeout=60)) as db:
            db.execute("begin immediate")
            wait_for(lambda: not worlds.is_alive(pid), 10, "the command's end")
        self.assert_ends(run, 79)
        wait_for(lambda: self.endings() != [("ann", "running")], 10, "the end")
        self.assertEqual(self.endings(), [("ann", "lost")])


class Check(HistoryTest):
    def check(self, code, pattern, *args):
        got = self.call("check", *args, code=code)
        word = "OK", "WARNING", "CRITICAL", "UNKNOWN"
        self.assertRegex(got.out, rf"\ALEASEHOLD {word[code]} - {pattern}\n\Z")
        self.assertEqual(got.err, "")

    def test_the_age_of_the_last_success_decides(self):
        self.check(2, "w has never run.*", "w", "--within", "26h")
        self.run_as("ann", "exit 3", code=3)
        self.check(2, "w has never succeeded.*exited with 3 .*", "w",
                   "--within", "26h")
        self.run_as("ann", "true")
        self.check(0, r"w last succeeded .* ago \| age=\d+s;;93600;0 .*", "w",
                   "--within", "26h")
        self.world.sql(f"update {self.world.table} set "
                       "updated_at = updated_at - 27 * 3600000000")
        self.check(2, "w last succeeded 1d3h ago .*", "w", "--within", "26h")
        self.check(1, "w .*", "w", "--warn", "26h", "--within", "2d")
        self.assertEqual(self.document("check", "w")["result"], "OK")

    def test_it_takes_the_options_of_plugins(self):
        self.run_as("ann", "true")
        file = self.world.config(command=["true"])
        for args in ("-w 600 -c 1h -t 60", "-w0:600 -c3600 --timeout=60",
                     "--warning=10m --critical 3600 --timeout 60"):
            self.check(0, ".*s;600;3600;0 .*", "w", "-c", file, *args.split())
        os.rename(file, self.world.path("1h"))
        got = self.world.run("check", "-c", "1h", store=False,
                             prefix=["env", "-C", self.world.folder])
        self.assertIn("s;;;0 ", got.out)
        os.mkfifo(file)
        self.check(3, "no result within 100ms.*", "-c", file, "-t", ".1")

    def test_without_a_time_the_conditions_decide(self):
        self.run_as("ann", "true", work="a")
        self.run_as("ann", "true", work="b|")
        self.check(0, "all 2 units are in order .*")
        self.call("pause", "a")
        self.check(1, "1 of 2 units: a is paused.*")
        self.run_as("ann", "exit 1", work="b|", code=1)
        self.check(2, r"1 of 2 units: b/ is failing[^|]*\| [^|]*")
        self.check(1, "a is paused.*", "--prefix", "a")

    def test_every_error_is_unknown_and_one_line(self):
        for args in (["--within", "soon"], ["--within", ""], ["--whithin"],
                     ["w", "-s", "sqlite:///no/such/folder/x.db"],
                     ["w", "-c", "/no/such.yaml"], ["--prefix", "nothing"],
                     ["--within", "1h", "--warn", "2h"]):
            self.check(3, ".+", *args)
