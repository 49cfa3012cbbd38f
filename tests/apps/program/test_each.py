# SPDX-License-Identifier: Apache-2.0
"""`leasehold each` runs a command for each line that is not done."""

import collections
import fcntl
import glob
import os
import random
import signal
import struct
import termios
import time

import fleets
import worlds
from worlds import wait_for

#: Fails for a line that has a file bad-LINE, waits while one has slow-LINE,
#: and then notes the line.
CONVERT = """
[ ! -e "$OUT/bad-$1" ] || exit 3
[ ! -e "$OUT/slow-$1" ] || echo "$1" >>"$OUT/waiting"
while [ -e "$OUT/slow-$1" ]; do sleep 0.05; done
echo "$1" >>"$OUT/done"
"""


def text_of(lines):
    return "".join(f"{x}\n" for x in lines)


class EachTest(fleets.FleetTest):
    def setUp(self):
        super().setUp()
        self.convert = self.world.script(CONVERT)

    def each(self, lines, *options, command=None, code=0, env=None):
        data = lines if isinstance(lines, bytes) else text_of(lines).encode()
        got = self.world.run(
            "each", "b", *(options or ["--once"]), "--",
            *(command or [self.convert, "{}"]), stdin=data, env=env)
        self.assertEqual(got.code, code, got.err)
        return got

    def start_each(self, holder, lines, *options, **more):
        path = self.world.write(f"lines-{holder}", text_of(lines))
        with open(path) as source, open(self.world.path(holder), "w") as log:
            return self.world.spawn(
                [worlds.PROGRAM, "each", "b", "--once", "--holder", holder,
                 *options, "--", self.convert, "{}"], stdin=source,
                **{"stderr": log, **more}, env=self.world.environment(
                    {"LEASEHOLD_STORE": self.world.url, "TERM": "xterm"}))

    def take_done(self):
        lines = self.world.lines("done")
        self.world.write("done", "")
        return sorted(lines)

    def await_lines(self, name, count):
        wait_for(lambda: len(self.world.lines(name)) >= count, 20, self.told)


class OnEveryStore(EachTest):
    stores = fleets.ALL_STORES

    # contract 535
    def test_the_next_start_runs_only_failed_and_new_lines(self):
        lines = [f"f{n:02}" for n in range(30)]
        for options in ["--once"], ["--every", "CRON_TZ=UTC 0 0 29 2 *"]:
            self.world.write("bad-f07", "")
            got = self.each(lines, *options, "-j", "4", code=1)
            self.assertIn('"f07": the command exited with 3', got.err)
            self.assertIn("29 of 30 lines are done", got.err)
            self.assertEqual(self.take_done(), lines[:7] + lines[8:])
            os.remove(self.world.path("bad-f07"))
            got = self.each(["new", *reversed(lines)], *options)
            self.assertEqual((self.take_done(), got.err), (["f07", "new"], ""))

    # contract 536
    def test_machines_share_lines_and_wait_for_each_other(self):
        lines = [f"f{n:02}" for n in range(30)]
        self.world.write("slow-f00", "")
        first = self.start_each("a", lines)
        self.await_lines("waiting", 1)
        second = self.start_each("b", lines, "-j", "3")
        self.await_lines("done", 29)
        self.assertIsNone(second.poll())
        os.remove(self.world.path("slow-f00"))
        self.assertEqual([x.wait(100) for x in (first, second)], [0, 0])
        self.assertEqual(self.take_done(), lines)


class OnOneStore(EachTest):
    # contract 535
    def test_a_line_is_one_argument_and_stays_as_it_is(self):
        lines = ["# no comment", "  spaces  ", '"quoted"', "$(touch x); *",
                 "{}", "-n", "a\tb", "ü/../x", "a#1", "A", "a", "a ", "x,"]
        saved = "\ufeff" + "\r\n".join([*lines, "", "a"])
        got = self.each(saved.encode(), command=["printf", "<%s|%s>\n", "{}",
                                                 "in/{}.png"])
        self.assertEqual(got.out, text_of(f"<{x}|in/{x}.png>" for x in lines))

    def test_without_a_placeholder_the_line_comes_last(self):
        self.assertEqual(self.each(["a b"], command=["echo", "x"]).out,
                         "x a b\n")
        got = self.each(["c d"], command=["sh", "-ec", 'echo "$1"'])
        self.assertEqual(got.out, "c d\n")
        # The word behind a script of fish is its first argument.
        fish = self.world.script('echo "$@"', "fish")
        self.assertEqual(self.each(["e"], command=[fish, "-c", "x"]).out,
                         "-c x e\n")

    # contract 535
    def test_mistakes_are_refused_before_any_work(self):
        for data, words in ((b"a\n" + b"x" * 600, "line 2 makes a work ID"),
                            (b"a\nb\0c\0", "line 2"), (b"a\n\xff\n", "UTF-8"),
                            (b"\n", "--allow-empty")):
            self.assertIn(words, self.each(data, code=65).err)
        self.each(b"", "--every", "day", "--allow-empty")
        self.assertIn("--once", self.each(["a"], "-j", "2", code=64).err)
        for shell in ["sh", "-c"], ["env", "bash", "-eo", "pipefail", "-c"]:
            got = self.each(["a"], command=[*shell, "echo {}"], code=64)
            self.assertIn('"$1"', got.err)
        got = self.each(["a"], command=["sh", "-c", "echo $1", "{}"], code=64)
        self.assertIn("$0", got.err)
        self.assertIn("quotes", self.each("a", command=["ls {}"], code=64).err)
        got = self.world.run("each", "b", "--once", "--", self.convert,
                             prefix=["sh", "-c", '"$@" </dev/null', "sh"])
        self.assertEqual(got.code, 64)
        self.assertEqual(self.take_done(), [])

    def test_a_missing_command_ends_the_batch_at_once(self):
        got = self.each(range(500), command=["./none", "{}"], code=127)
        self.assertEqual(len(got.err.splitlines()), 2, got.err)

    # contract 536
    def test_a_waiting_machine_takes_over_from_a_killed_one(self):
        self.world.write("slow-a", "")
        first = self.start_each("one", "abc", "--ttl", "2s")
        self.await_lines("waiting", 1)
        second = self.start_each("two", "abc")
        self.await_lines("done", 2)
        first.kill()
        self.await_lines("waiting", 2)
        os.remove(self.world.path("slow-a"))
        self.assertEqual(second.wait(100), 0)
        self.assertEqual(self.take_done(), ["a", "b", "c"])

    # contract 535
    def test_a_stopped_line_is_not_done_even_if_it_exits_with_0(self):
        self.convert = self.world.script("trap 'exit 0' TERM\n" + CONVERT)
        self.world.write("slow-b", "")
        process = self.start_each("one", "abc", "--ttl", "1h", "--grace", "2s")
        self.await_lines("waiting", 1)
        process.terminate()
        self.assertEqual(process.wait(100), -signal.SIGTERM)
        self.assertIn(b"1 of 3 lines are done", self.world.read("one"))
        os.remove(self.world.path("slow-b"))
        self.each("abc")
        self.assertEqual(self.take_done(), ["a", "b", "c"])

    def test_term_lets_a_running_line_finish_and_begins_no_other(self):
        self.world.write("slow-a", "")
        process = self.start_each("one", "ab", "--grace", "1h")
        self.await_lines("waiting", 1)
        process.terminate()
        wait_for(lambda: b"waiting up to" in self.world.read("one"), 10,
                 self.told)
        os.remove(self.world.path("slow-a"))
        self.assertEqual(process.wait(100), -signal.SIGTERM)
        self.assertEqual(self.take_done(), ["a"])
        self.each("ab")
        self.assertEqual(self.take_done(), ["b"])

    def test_a_paused_line_is_not_done(self):
        self.call("pause", "--prefix", "b/x")
        self.assertIn("paused", self.each(["x", "y"], code=1).err)
        self.assertEqual(self.take_done(), ["y"])

    def test_a_batch_whose_name_is_paused_does_not_start(self):
        self.call("pause", "b")
        self.assertIn("paused", self.each(["x"], code=80).err)
        self.assertEqual(self.take_done(), [])

    def test_a_batch_whose_prefix_is_paused_does_not_start(self):
        self.call("pause", "--prefix", "b/")
        self.assertIn("paused", self.each(["x"], code=80).err)
        self.call("resume", "b/")
        self.each(["x"])
        self.assertEqual(self.take_done(), ["x"])

    def test_the_time_limit_is_not_that_of_the_batch(self):
        self.each(range(5), "--once", "--time-limit=2s",
                  command=["sh", "-c", "sleep 0.5"])
        self.assertEqual(self.world.show("b/")["last_run"]["ending"],
                         "succeeded")

    # contract 537
    def test_each_day_runs_all_lines_and_only_the_batch_is_late(self):
        found = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not found:
            self.skipTest("needs Debian's faketime")

        def at(hours):
            return {"LD_PRELOAD": found[0], "FAKETIME": f"{hours * 3600:+}",
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                    "TZ": f"Etc/GMT{time.gmtime().tm_hour - 12:+}"}

        for hours, lines, expected in (0, "ab", "ab"), (1, "abc", "c"), (
                24, "bc", "bc"), (48, "b", "b"):
            self.each(lines, "--every", "day", env=at(hours))
            self.assertEqual(self.take_done(), list(expected))
        self.assertEqual(self.world.run("check", env=at(73)).code, 0)
        late = self.world.run("list", "-o", "json", env=at(76)).json()
        self.assertEqual([x["work_id"] for x in late["leases"]
                          if x["condition"] == "late"], ["b/"])

    def test_a_terminal_shows_a_bar_and_gets_its_row_back(self):
        ours, theirs = os.openpty()
        self.addCleanup(os.close, ours)
        size = struct.pack("4H", 24, 80, 0, 0)
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, size)
        self.world.write("bad-b", "")
        process = self.start_each(
            "one", "abc", stderr=theirs, start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(2, termios.TIOCSCTTY, 0))
        self.assertEqual(process.wait(100), 1)
        os.write(theirs, b"\0")
        os.close(theirs)
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(ours, 65536)
        self.assertRegex(shown, rb"\[#+ +\] 1 of 3 done, 1 failed, 1 running")
        self.assertRegex(shown, rb"\x1b\[r[^\n]*exited with 3")

    # contract 535, 536
    def test_kills_stops_and_changes_lose_no_line(self):
        seed = int(os.environ.get("LEASEHOLD_TEST_SEED", "1"))
        dice, jobs, lines, kills = random.Random(seed), 3, set(), 0
        for _ in range(8):
            lines -= set(dice.sample(sorted(lines), len(lines) // 10))
            lines |= {str(dice.randrange(10**6)) for _ in range(40)}
            order = dice.sample(sorted(lines), len(lines))
            bad = self.world.write(f"bad-{dice.choice(order)}", "")
            goal = len(self.world.lines("done")) + dice.randrange(1, 30)
            process = self.start_each("one", order, "--ttl", "2s", "-j", "3")
            self.await_lines("done", goal)
            process.send_signal(dice.choice([signal.SIGKILL, signal.SIGTERM]))
            kills += process.wait(100) < 0
            os.remove(bad)
        self.each(sorted(lines))
        counts = collections.Counter(self.take_done())
        self.assertEqual(lines - set(counts), set(), f"seed {seed}")
        self.assertLessEqual(counts.total() - len(counts), kills * jobs)
