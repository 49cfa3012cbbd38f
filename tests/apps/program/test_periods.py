# SPDX-License-Identifier: Apache-2.0
"""`run` with --every, --once and --retired-exit 0."""

import glob
import signal
import time

import fleets
import worlds
from worlds import wait_for

#: Prints the state that it finds, stores $1 if that is set, and exits with $2.
STEP = """
cat "${LEASEHOLD_STATE:-/dev/null}"
[ -z "$1" ] || printf "$1" | leasehold checkpoint put
exit $2
"""

#: Notes its start, and ends when the file `go` exists.
WAITS = """
trap 'exit 0' TERM
echo "$LEASEHOLD_HOLDER_ID" >>"$OUT/runs"
until [ -e "$OUT/go" ]; do sleep 0.05; done
"""


class OnEveryStore(fleets.FleetTest):
    stores = fleets.ALL_STORES

    # contract 531, 532
    def test_replicas_wait_for_one_migration_that_outlasts_a_sweep(self):
        line = "run", "w", "--once", "--", self.world.script(WAITS)
        first = self.start("a", *line)
        wait_for(lambda: self.world.lines("runs"), 10, self.told)
        second = self.start("b", *line)
        wait_for(lambda: b"waiting" in self.world.read("b"), 10, self.told)
        self.world.write("go", "")
        self.assertEqual([x.wait(100) for x in (first, second)], [0, 0])
        self.call("run", "other", "--retired-exit", "0", "--", "true")
        wait_for(lambda: self.call("sweep", "--older", "1s", "--yes")
                 and self.world.run("show", "other").code != 0, 10, self.told)
        self.assertIn("has already succeeded", self.call(*line).err)
        self.assertEqual(self.world.lines("runs"), ["a"])


class WithClock(fleets.FleetTest):
    def at(self, hours, *words):
        """Runs the program so many hours from now, which is about noon."""
        found = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not found:
            self.skipTest("needs Debian's faketime")
        return self.world.run(*words, env={
            "LD_PRELOAD": found[0], "FAKETIME": f"{hours * 3600:+}",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "TZ": f"Etc/GMT{time.gmtime().tm_hour - 12:+}"})


class OnAServer(WithClock):
    stores = ("postgres", "redis")

    # contract 561
    def test_a_slow_clock_does_not_pass_for_a_night_that_is_done(self):
        def night(hours):
            return self.at(hours, "run", "w", "--every", "day", "--",
                           "echo", "ran")

        self.assertEqual(night(-13).out, "ran\n")
        late = night(-13)
        self.assertEqual((late.code, late.out), (78, ""))
        self.assertIn("behind the store's", late.err)
        self.assertEqual([(x.code, x.out) for x in (night(0), night(-1))],
                         [(0, "ran\n"), (0, "")])


class OnOneStore(WithClock):
    # contract 530, 531
    def test_a_night_needs_no_other_option(self):
        job = self.world.script(STEP)

        def night(hours, state, code):
            got = self.at(hours, "run", "w", "--every", "day", "--", job,
                          state, str(code))
            return got.out, got.code

        self.assertEqual(
            [night(0, "1", 3), night(1, "2", 0), night(2, "", 3),
             night(24, "3", 3), night(48, "4", 0)],
            [("", 3), ("1", 0), ("", 0), ("", 3), ("", 0)])
        self.assertEqual(self.at(73, "check").code, 0)
        self.assertIn("late", self.at(76, "check").out)

    # contract 531
    def test_the_implied_wait_yields_to_no_wait_and_to_a_pause(self):
        self.call("run", "w", "--", "true")
        self.call("pause", "w")
        self.call("run", "w", "--every", "hour", "--", "true", code=80)
        self.call("resume", "w")
        self.world.steal()
        self.call("run", "w", "--once", "--no-wait", "--", "true", code=75)

    def test_mistakes_are_refused_before_any_work(self):
        for options, words in (
                (["--every", "1d"], "write hour, day"),
                (["--every", ""], "is empty"),
                (["--every", "0 2 * * *"], "CRON_TZ="),
                (["--every", "day", "--once"], "--once"),
                (["--every", "day", "--due", "2020-01-01"], "--due"),
                (["--once", "--at-most-every", "1h"], "--at-most-every"),
                (["--once", "--retired-exit", "9"], "--retired-exit"),
                (["--again"], "--every, --once or --due")):
            got = self.call("run", "w", *options, "--", "echo", "x", code=64)
            self.assertIn(words, got.err)
            self.assertEqual(got.out, "")

    def test_a_refusal_offers_every_first(self):
        job = self.world.script(STEP)
        self.call("run", "w", "--", job, "1", "0")
        got = self.call("run", "w", "--", job, code=64)
        self.assertIn(f"--every day -- {job}", got.err.splitlines()[1])

    # contract 533
    def test_exit_code_0_retires_unless_the_command_was_stopped(self):
        job = self.world.script(WAITS)
        for verb in "run", "lead":
            line = verb, verb, "--retired-exit", "0", "--", job
            stopped = self.start(verb, *line)
            wait_for(lambda: verb in self.world.lines("runs"), 10, self.told)
            stopped.send_signal(signal.SIGTERM)
            stopped.wait(10 * worlds.PATIENCE)
        self.world.write("go", "")
        for verb in ("run", "lead") * 2:
            self.call(verb, verb, "--retired-exit", "0", "--", job)
        self.assertEqual(len(self.world.lines("runs")), 4)
