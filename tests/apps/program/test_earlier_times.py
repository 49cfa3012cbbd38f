# SPDX-License-Identifier: Apache-2.0
"""`run` and `each` with --every, when an earlier time is not done."""

import datetime
import glob
import json
import os
import signal
import socket
import subprocess
import time

import fleets
import worlds
from worlds import wait_for

#: 02:00 in Tokyo is 17:00 of the day before in UTC.
NIGHTLY = "--every", "CRON_TZ=Asia/Tokyo 0 2 * * *"
ALL = "--missed", "all"

#: Names its run by the day of the month and its line. Stores a checkpoint,
#: fails if the run has a file bad-RUN, waits while it has one slow-RUN, and
#: then notes the run.
NIGHT = """
run=${LEASEHOLD_DATE##*-}$1
echo "$run" | leasehold checkpoint put
[ ! -e "$OUT/bad-$run" ] || exit 3
[ ! -e "$OUT/slow-$run" ] || echo "$run" >>"$OUT/waiting"
while [ -e "$OUT/slow-$run" ]; do sleep 0.05; done
echo "$run" >>"$OUT/done"
"""


class InMarch(fleets.FleetTest):
    """Each process gets the time in Tokyo in March 2027 that was set."""

    stores = ("sqlite",)

    def setUp(self):
        super().setUp()
        found = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not found:
            self.skipTest("needs Debian's faketime")
        self.env = {"LD_PRELOAD": found[0], "TZ": "UTC",
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        plain = self.world.environment
        self.world.environment = lambda *more: {**plain(*more), **self.env}
        self.job = self.world.script(NIGHT)

    def set_clock(self, day, clock="02:00"):
        moment = datetime.datetime.fromisoformat(
            f"2027-03-{day:02}T{clock}:02+09:00")
        self.env["FAKETIME"] = f"{moment.timestamp() - time.time():+.0f}"

    def launch(self, name, *words, **more):
        env = self.world.environment({"LEASEHOLD_STORE": self.world.url})
        with open(self.world.path(name), "w") as log:
            return self.world.spawn(
                [worlds.PROGRAM, *words], env=env, stderr=log,
                **{"stdin": subprocess.DEVNULL, **more})

    def finish(self, process, name, code):
        got = process.wait(30 * worlds.PATIENCE)
        told = self.world.read(name).decode()
        self.assertEqual(got, code, told)
        return told

    def await_waiting(self, run):
        wait_for(lambda: run in self.world.lines("waiting"), 20, run)

    def stop_at(self, run, start):
        slow = self.world.write(f"slow-{run}", "")
        process = start()
        self.await_waiting(run)
        process.terminate()
        process.wait(30 * worlds.PATIENCE)
        os.remove(slow)
        self.world.write("waiting", "")

    def take_done(self):
        lines = self.world.lines("done")
        self.world.write("done", "")
        return " ".join(lines)


class Run(InMarch):
    def start_run(self, *options, command=(), **more):
        return self.launch("said", "run", "w", *NIGHTLY, *options, "--",
                           *(command or [self.job]), **more)

    def night(self, *options, code=0, **more):
        return self.finish(self.start_run(*options, **more), "said", code)

    def cut_before(self, day):
        """Stops the run of the day before, just before the next is due."""
        self.set_clock(day, "01:59")
        self.stop_at(f"{day - 1:02}", self.start_run)
        self.set_clock(day)

    def reports(self):
        return [(x["due_at"] and x["due_at"][:10], x["cause"], x["exit_code"])
                for x in map(json.loads, self.world.lines("report"))]

    # contract 592
    def test_each_run_has_its_state_its_descriptors_and_its_report(self):
        self.cut_before(2)
        script = """echo "$LEASEHOLD_DATE $LEASEHOLD_DUE $(cat "$1")" >&$3
                    echo "$LEASEHOLD_DATE" >"$2"; exit 3"""
        files = [self.world.path(x) for x in ("in", "out", "report")]
        with open(self.world.path("passed"), "w") as passed:
            fd = passed.fileno()
            self.night(
                "--state-in", files[0], "--state-out", files[1], "--report",
                files[2], code=3, pass_fds=[fd],
                command=["bash", "-c", script, "sh", *files[:2], str(fd)])
        self.assertEqual(self.world.lines("passed"),
                         ["2027-03-01 2027-02-28T17:00:00Z 01",
                          "2027-03-02 2027-03-01T17:00:00Z "])
        self.assertEqual(self.reports(), [("2027-02-28", "exited", 3),
                                          ("2027-03-01", "exited", 3)])
        self.assertEqual(self.call("checkpoint", "get", "w").out,
                         "2027-03-02\n")

    # contract 592
    def test_a_later_success_does_not_hide_a_failure(self):
        self.cut_before(2)
        self.world.write("bad-01", "")
        self.assertIn("has failed for 2027-02-28T17", self.night(code=3))
        self.assertEqual(self.take_done(), "02")

    # contract 592
    def test_all_missed_times_run_in_order_and_wait_for_a_failed_one(self):
        self.set_clock(1)
        self.night(*ALL)
        self.set_clock(4)
        bad = self.world.write("bad-03", "")
        self.assertIn("leasehold cancel w", self.night(*ALL, code=3))
        self.assertEqual(self.take_done(), "01 02")
        os.remove(bad)
        self.night(*ALL)
        self.assertEqual(self.take_done(), "03 04")

    # contract 592
    def test_a_call_succeeds_if_its_own_time_turns_out_done(self):
        self.set_clock(1)
        self.night()
        self.set_clock(3)
        self.call("run", "w", "--due", "2027-03-02T17:00Z", "--", "true")
        self.night(*ALL)
        self.assertEqual(self.take_done(), "01 02")

    # contract 592
    def test_a_stop_before_the_time_of_the_call_is_no_success(self):
        self.cut_before(2)
        self.job = self.world.script("trap 'exit 0' TERM" + NIGHT)
        self.world.write("slow-01", "")
        process = self.start_run("--completed-exit=0", "--report",
                                 self.world.path("report"))
        self.await_waiting("01")
        process.terminate()
        self.finish(process, "said", 128 + signal.SIGTERM)
        self.assertEqual(self.reports(), [("2027-02-28", "exited", 0),
                                          (None, "gave_up", 143)])

    def test_a_command_that_cannot_start_costs_no_checkpoint(self):
        self.cut_before(2)
        self.night("--state-in", self.world.path("no/file"), "--report",
                   self.world.path("report"), code=74)
        self.assertEqual(self.reports(), [("2027-02-28", "state_file", 74)])
        self.assertEqual(self.call("checkpoint", "get", "w").out, "01\n")

    def test_a_signal_that_ends_the_command_ends_the_call(self):
        self.cut_before(2)
        self.world.write("slow-01", "")
        process = self.start_run()
        self.await_waiting("01")
        process.send_signal(signal.SIGHUP)
        self.finish(process, "said", 128 + signal.SIGHUP)
        self.assertEqual(self.take_done(), "")

    # contract 593
    def test_a_command_with_input_gives_the_earlier_time_up(self):
        self.cut_before(2)
        process = self.start_run(stdin=subprocess.PIPE)
        with process.stdin:
            told = self.finish(process, "said", 0)
        self.assertRegex(told, "gives up.*\n.*</dev/null")
        self.assertEqual(self.take_done(), "02")

    # contract 593
    def test_only_what_may_deliver_data_is_input(self):
        def pipe(data):
            read, write = os.pipe()
            os.write(write, data)
            os.close(write)
            return read

        def ended_socket():
            ours, theirs = socket.socketpair()
            ours.close()
            return theirs.detach()

        def file(text):
            return os.open(self.world.write(f"file{text}", text), os.O_RDONLY)

        self.set_clock(1)
        master, terminal = os.openpty()
        self.addCleanup(os.close, master)
        for fd, code in ((pipe(b""), 0), (file(""), 0), (terminal, 0),
                         (ended_socket(), 0), (pipe(b"x"), 64),
                         (file("x"), 64)):
            self.addCleanup(os.close, fd)
            told = self.night(*ALL, stdin=fd, code=code)
            self.assertEqual("</dev/null" in told, code != 0)
            told = self.night(*ALL, pass_fds=[fd], code=code)
            self.assertEqual(f"descriptor {fd}" in told, code != 0)
        # faketime would open a file of its own as descriptor 0.
        self.env = {}
        closed = self.world.run("run", "v", *NIGHTLY, *ALL, "--", "true",
                                prefix=["sh", "-c", '"$@" <&-', "sh"])
        self.assertEqual(closed.code, 0, closed.err)

    def test_missed_needs_every_and_is_completed(self):
        for options in ALL, [*NIGHTLY, "--missed", "skip"]:
            got = self.call("run", "w", *options, "--", "true", code=64)
            self.assertIn("--missed", got.err)
        for verb in "run", "each":
            got = self.call("__complete", verb, "w", "--missed", "")
            self.assertEqual(got.out.split(), ["once", "all"])

    # contract 594
    def test_a_pool_and_its_hook_have_the_date_of_the_schedule(self):
        self.set_clock(5, "12:00")
        note = [self.world.script(
            'echo "$LEASEHOLD_DATE $LEASEHOLD_DUE" >>"$OUT/done"; exit 3')]
        self.pool("a", note, pool={
            "schedule": {"cron": "0 2 * * *", "timezone": "Asia/Tokyo"},
            "on-failure": note})
        self.await_members("a")
        self.call("trigger", "w", "--due", "2027-03-04")
        wait_for(lambda: len(self.world.lines("done")) >= 2, 20, self.told)
        self.assertEqual(self.world.lines("done"),
                         ["2027-03-04 2027-03-03T17:00:00Z"] * 2)


class Each(InMarch):
    def start_each(self, lines, *options, name="said", every=NIGHTLY):
        path = self.world.write(f"lines-{name}", "\n".join(lines))
        with open(path) as source:
            return self.launch(name, "each", "b", *every, "--grace=0s",
                               *options, "--", self.job, stdin=source)

    def batch(self, lines, *options, code=0, **more):
        return self.finish(self.start_each(lines, *options, **more), "said",
                           code)

    def record(self):
        run = self.world.show("b/")["last_run"]
        return run["ending"], run["progress"]["done"], run["progress"]["total"]

    # contract 595
    def test_a_batch_has_a_record_from_its_start(self):
        for every, day in (["--once"], ""), (NIGHTLY, "01"):
            for lines, done in ("abc", 1), ("acde", 3):
                self.set_clock(1, f"02:{done}0")
                self.stop_at(day + lines[done],
                             lambda: self.start_each(lines, every=every))
                self.assertEqual(self.record(), ("stopped", done, len(lines)))
                self.set_clock(1, f"02:{done}5")
                self.assertNotEqual(self.world.run("check", "b/").code, 0)
                self.batch(lines, every=every)
                self.assertEqual(self.record(),
                                 ("succeeded", len(lines), len(lines)))
                self.call("check", "b/")

    # contract 595
    def test_a_failed_line_fails_the_batch_until_it_leaves_the_input(self):
        self.set_clock(1)
        self.batch("a", every=["--once"])
        self.world.write("bad-b", "")
        self.batch("abc", every=["--once"], code=1)
        self.assertEqual(self.record(), ("failed", 2, 3))
        self.assertIn("1 of 3 lines", self.call("check", "b/", code=2).out)
        self.batch("ac", every=["--once"])
        self.call("check", "b/")

    # contract 596
    def test_a_batch_that_was_just_cut_is_finished_with_the_same_lines(self):
        for day, lines, done in ((2, "cba", "01a 01c 01b 02c 02b 02a"),
                                 (4, "abd", "03a 04a 04b 04d")):
            self.set_clock(day, "01:59")
            self.stop_at(f"{day - 1:02}b", lambda: self.start_each("abc"))
            self.set_clock(day)
            self.assertEqual("gives up" in self.batch(lines), day == 4)
            self.assertEqual(self.take_done(), done)

    # contract 596
    def test_all_missed_times_run_in_order_and_wait_for_a_failed_line(self):
        self.set_clock(1)
        self.batch("a", *ALL)
        self.set_clock(4)
        bad = self.world.write("bad-03a", "")
        self.assertIn("leasehold cancel b/", self.batch("ab", *ALL, code=1))
        self.assertEqual(self.take_done(), "01a 02a 02b 03b")
        os.remove(bad)
        self.batch("ab", *ALL)
        self.assertEqual(self.take_done(), "03a 04a 04b")

    def test_a_cancelled_time_holds_back_no_later_one(self):
        self.set_clock(1)
        self.world.write("bad-01a", "")
        self.batch("ab", *ALL, code=1)
        self.set_clock(2)
        self.call("cancel", "b/")
        self.batch("ab", *ALL)
        self.assertEqual(self.take_done(), "01b 02a 02b")

    def test_a_cancel_stops_the_lines_and_the_wait_for_them(self):
        self.set_clock(1)
        self.world.write("slow-01a", "")
        first = self.start_each("ab", "--ttl=48h", name="x")
        self.await_waiting("01a")
        self.set_clock(2)
        second = self.start_each("ab", name="y")
        wait_for(lambda: self.world.lines("done"), 20, "the other line")
        self.set_clock(1)
        self.call("cancel", "b/")
        self.assertIn("were cancelled", self.finish(first, "x", 1))
        self.finish(second, "y", 1)
        self.assertCountEqual(self.world.lines("done"), ["01b", "02a", "02b"])

    def test_a_pause_of_all_lines_is_no_failure_of_the_batch(self):
        self.set_clock(1)
        slow = self.world.write("slow-01a", "")
        process = self.start_each("ab")
        self.await_waiting("01a")
        self.call("pause", "--prefix", "b/")
        os.remove(slow)
        self.finish(process, "said", 1)
        self.assertEqual(self.record(), ("paused", 1, 2))

    def test_a_retired_line_does_not_reopen_the_batch(self):
        self.set_clock(1)
        self.call("run", "b/a", "--retired-exit=0", "--", "true")
        for _ in range(2):
            self.batch("ab")
        history = self.call("history", "b/", "-o", "ndjson").out
        self.assertEqual(len(history.splitlines()), 1)

    # contract 598
    def test_other_lines_are_recorded_after_a_batch_that_overruns(self):
        self.set_clock(1)
        slow = self.world.write("slow-01a", "")
        first = self.start_each("a", "--ttl=48h", name="x")
        self.await_waiting("01a")
        self.set_clock(2)
        second = self.start_each("cd", name="y")
        wait_for(lambda: len(self.world.lines("done")) == 2, 20, "c and d")
        os.remove(slow)
        self.finish(first, "x", 0)
        self.finish(second, "y", 0)
        self.assertEqual(self.record(), ("succeeded", 2, 2))

    def test_the_lines_go_on_if_the_batch_loses_its_lease(self):
        self.set_clock(1)
        slow = self.world.write("slow-01a", "")
        process = self.start_each("ab", "--ttl=3s")
        self.await_waiting("01a")
        self.world.break_lease("b/")
        os.remove(slow)
        self.finish(process, "said", 0)
        self.assertEqual(self.take_done(), "01a 01b")
        self.assertEqual(self.record(), ("succeeded", 2, 2))

    # contract 597
    def test_a_line_that_has_gone_on_holds_back_no_later_time(self):
        self.set_clock(1)
        self.batch("ab")
        self.set_clock(4)
        for due in "01", "02":
            self.call("run", "b/a", "--afresh", f"--due=2027-03-{due}T17:00Z",
                      "--", "sh", "-c",
                      "echo x | leasehold checkpoint put; exit 3", code=3)
        told = self.batch("ab", *ALL, code=1)
        self.assertRegex(told, '"a" for 2027-03-01T17.*was discarded')
        self.assertEqual(self.take_done(), "01a 01b 02b 03a 03b 04a 04b")
        self.batch("ab", *ALL)

    # contract 596
    def test_a_period_stays_done_after_a_change_but_new_lines_run(self):
        later = "--every", "CRON_TZ=Asia/Tokyo 0 5 * * *"
        self.set_clock(1)
        self.batch("ab")
        self.set_clock(1, "05:00")
        for _ in range(2):
            self.batch("abc", every=later)
        self.set_clock(2, "05:00")
        self.batch("ac", every=later)
        self.assertEqual(self.take_done(), "01a 01b 01c 02a 02c")

    # contract 598
    def test_machines_share_the_lines_of_each_missed_time(self):
        self.set_clock(1)
        self.batch("ab", *ALL)
        self.set_clock(3)
        slow = [self.world.write(f"slow-{x}a", "") for x in ("02", "03")]
        both = {x: self.start_each("ab", *ALL, name=x) for x in ("x", "y")}
        for day, path in zip(("02", "03"), slow):
            wait_for(lambda: day + "b" in self.world.lines("done"), 20, day)
            os.remove(path)
        for name, process in both.items():
            self.finish(process, name, 0)
        self.assertEqual(self.take_done(), "01a 01b 02b 02a 03b 03a")

    def test_a_line_that_is_done_is_not_awaited_while_it_runs_again(self):
        self.set_clock(1)
        self.batch("ab", *ALL)
        self.set_clock(3)
        slow = [self.world.write(f"slow-{x}", "") for x in ("02a", "03b")]
        batch = self.start_each("abc", *ALL)
        self.await_waiting("02a")
        self.call("run", "b/b", "--due=2027-03-01T17:00Z", "--", "true")
        other = self.launch("x", "run", "b/b", *NIGHTLY, "--", self.job, "b")
        self.await_waiting("03b")
        os.remove(slow[0])
        wait_for(lambda: "03c" in self.world.lines("done"), 10, "03c")
        os.remove(slow[1])
        self.finish(other, "x", 0)
        self.finish(batch, "said", 0)

    # contract 598
    def test_a_machine_with_other_lines_does_not_wait_for_the_holder(self):
        self.set_clock(1)
        slow = self.world.write("slow-01a", "")
        first = self.start_each("ab", "--ttl=6s", name="x")
        self.await_waiting("01a")
        self.batch("cd")
        os.remove(slow)
        self.finish(first, "x", 0)
        self.assertEqual(self.take_done(), "01c 01d 01a 01b")

    # contract 598
    def test_a_machine_takes_the_record_over_while_its_lines_run(self):
        self.set_clock(1)
        slow = [self.world.write(f"slow-01{x}", "") for x in "ab"]
        first = self.start_each("ab", name="x")
        self.await_waiting("01a")
        second = self.start_each("ab", "--holder=y", name="y")
        self.await_waiting("01b")
        first.terminate()
        wait_for(lambda: self.world.show("b/")["holder_id"] == "y", 20, "y")
        for path in slow:
            os.remove(path)
        self.finish(second, "y", 0)
        self.assertEqual(self.record(), ("succeeded", 2, 2))
