# SPDX-License-Identifier: Apache-2.0
"""Jobs that name their night, and the nightly jobs that the manual shows."""

import asyncio
import glob
import os
import re
import subprocess
import sys
import time
from contextlib import suppress
from datetime import date, datetime, timedelta, timezone
from zoneinfo import ZoneInfo

import leasehold
import worlds
from holders import LONG, HolderTest
from leasehold.testing import Store
from test_readme import samples

FIRST, SECOND = date(2026, 3, 1), date(2026, 3, 2)


# contract 481
class Nights(HolderTest):
    def night(self, due, fails=False, **terms):
        """Returns the state that the run has found."""
        with suppress(OSError), self.leases.hold(
                "w", due=due, afresh=True, **terms) as job:
            found = job.state
            job.checkpoint(str(job.date))
            if fails:
                raise OSError
        return found

    # contract 524
    def test_the_checkpoint_of_a_success_needs_a_choice(self):
        with self.leases.hold("w") as job:
            job.checkpoint(5)
        with self.assertRaises(leasehold.Error) as caught:
            self.enterContext(self.leases.hold("w"))
        self.assertEqual(caught.exception.code, "invalid_argument")
        self.assertRegex(str(caught.exception),
                         r"(?s)\n  afresh=True  # .*\n  afresh=False  # ")
        for hold in self.leases.lead("w"), self.leases.hold("w", afresh=False):
            with hold as job:
                self.assertEqual(job.state, 5)
        with self.leases.hold("w", discard=True) as job:
            self.assertIsNone(job.state)

    def test_an_older_night_spares_an_unfinished_newer_one(self):
        self.night(SECOND, fails=True)
        self.assertRaisesRegex(leasehold.Error, "discard=True",
                               self.night, FIRST)
        self.assertEqual(self.night(SECOND, fails=True), "2026-03-02")
        with self.assertLogs("leasehold"):
            self.assertIsNone(self.night(FIRST, discard=True))

    # contract 604
    def test_a_night_whose_checkpoint_was_dropped_needs_again(self):
        self.night(FIRST, fails=True)
        with self.assertLogs("leasehold"):
            self.night(SECOND)
        with self.assertRaisesRegex(leasehold.Error, "`again`") as caught:
            self.night(FIRST)
        self.assertNotIsInstance(caught.exception, leasehold.NotGranted)
        self.assertIsNone(self.night(FIRST, again=True))

    def test_a_night_resumes_only_itself_and_succeeds_once(self):
        self.assertIsNone(self.night(FIRST, fails=True))
        self.assertEqual(self.night(FIRST, fails=True), "2026-03-01")
        with self.assertLogs("leasehold") as log:
            self.assertIsNone(self.night(SECOND))
            worlds.wait_for(lambda: "discards" in str(log.output), 10, "a log")
        with self.assertRaisesRegex(leasehold.NotDue, "already succeeded"):
            self.night(SECOND)
        self.command("run", "w", "--due", str(SECOND), "--", "false")
        self.assertIsNone(self.night(SECOND, again=True))

    def test_a_dry_run_finds_what_a_real_one_would_and_leaves_it(self):
        self.night(FIRST, fails=True)
        self.assertEqual(self.night(FIRST, dry_run=True), "2026-03-01")
        self.assertIsNone(self.night(SECOND, dry_run=True))
        self.assertEqual(self.night(FIRST), "2026-03-01")

    def test_a_time_means_the_same_in_each_zone(self):
        async def main():
            async with self.leases.hold("w", due=in_tokyo) as job:
                return job.due

        in_tokyo = datetime(2026, 3, 1, 2, 0, 0, 5, ZoneInfo("Asia/Tokyo"))
        self.assertEqual(asyncio.run(main()),
                         datetime(2026, 2, 28, 17, tzinfo=timezone.utc))
        with self.assertRaises(leasehold.NotDue):
            self.night("2026-02-28 12:00-05:00")
        self.assertIsNone(self.successor().due)


# contract 481
class OnOneStore(HolderTest):
    def assert_refused(self, words, **terms):
        with self.assertRaisesRegex(leasehold.Error, words) as got:
            with self.leases.hold("w", wait=True, **terms):
                self.fail("the block has begun")
        self.assertEqual(got.exception.code, "invalid_argument")
        self.assertNotIsInstance(got.exception, leasehold.NotGranted)

    def test_what_names_no_night_is_refused(self):
        self.assert_refused("lies ahead", due=date.today() + timedelta(3))
        self.assert_refused("is not a time", due="tonight")
        self.assert_refused("is not a time", due=date(1960, 1, 1))
        self.assert_refused("is empty", due="")
        self.assert_refused("also give every, once or due", again=True)
        self.assert_refused("semaphore", due=FIRST, places=2)
        with self.assertRaisesRegex(ValueError, "no time zone"):
            self.leases.hold("w", due=datetime(2026, 3, 1, 2))
        with self.assertRaisesRegex(TypeError, "no date or time"):
            self.leases.hold("w", due=20260301)

    def test_a_date_is_read_by_the_schedule_or_refused(self):
        pool = self.world.pool(self.world.config(command=["true"], pool={
            "schedule": {"cron": "0 22 1 3 *", "timezone": "America/Lima"}}))
        worlds.wait_for(lambda: "standing=" in self.command("export").out, 10,
                        pool.told)
        with self.leases.hold("w", due=FIRST, wait=True) as job:
            self.assertEqual(job.due.isoformat(), "2026-03-02T03:00:00+00:00")
            self.assertEqual(job.date, FIRST)
        self.assert_refused("no due time on 2026-03-02", due=SECOND)
        pool.stop()
        self.assert_refused("no due time on 2026-03-02", due=SECOND)
        self.assertFalse(self.leases.run("w", print, due=FIRST))

    def test_late_after_reports_a_missing_night(self):
        for work, limit in ("late", 1), ("timely", timedelta(hours=26)):
            with self.leases.hold(work, late_after=limit):
                pass
        worlds.wait_for(lambda: self.world.run("check", "late").code == 2, 10,
                        "lateness")
        self.command("check", "timely")

    def test_a_script_is_told_its_due_time(self):
        script = self.python("""
            with leasehold.current_job() as job:
                print(job.due)
            """)
        self.assertEqual(self.command("run", "v", "--", *script).out, "None\n")
        self.assertEqual(
            self.command("run", "w", "--due", str(FIRST), "--", *script).out,
            "2026-03-01 00:00:00+00:00\n")

    def test_a_test_plays_two_nights_under_a_pool(self):
        seen = []
        with Store() as store:
            for due in FIRST, FIRST, SECOND:
                with (suppress(OSError), store.run("w", afresh=True, due=due),
                      leasehold.current_job() as job):
                    seen.append((job.date, job.state))
                    job.checkpoint(1)
                    raise OSError
        self.assertEqual(seen, [(FIRST, None), (FIRST, 1), (SECOND, None)])


#: Stands in for `sleep`. If FAIL is set, its third call kills the script.
SLEEP = """
[ -z "$FAIL" ] || echo >>"$OUT/sleeps"
[ "$(cat "$OUT/sleeps" 2>/dev/null | wc -l)" != 3 ] || {
  rm "$OUT/sleeps"; kill -KILL $PPID; }
"""

#: Does the same for a Python script, which it kills after two checkpoints.
BEFORE_SCRIPT = """
import leasehold, os, sys, time
time.sleep, sys.argv[1:] = int, ["a"]
def checkpoint(job, state, store=leasehold.Job.checkpoint):
    store(job, state)
    if os.environ["FAIL"] and state == 2:
        os.kill(os.getpid(), 9)
leasehold.Job.checkpoint = checkpoint
"""

BACKUP = """
n=$(cat "${LEASEHOLD_STATE:-/dev/null}")
while [ $((n += 1)) -le 5 ]; do
  echo "invoice $n"; sleep 1
  echo "$n" | leasehold checkpoint put || exit
done
"""


#: Does the same for the README's script, in its third call of `time.sleep`.
BEFORE_README = """
import os, sys, time
def sleep(_, calls=[]):
    calls.append(1)
    if os.environ["FAIL"] and len(calls) == 3:
        os.kill(os.getpid(), 9)
time.sleep, sys.argv[1:] = sleep, ["a"]
"""

#: The job of BACKUP, with the same checkpoints.
BACKUP_IN_PYTHON = """
def backup(job):
    for n in range(job.state or 0, 5):
        print("invoice", n + 1)
        job.checkpoint(n + 1)
leasehold.open("sqlite:leases.db", ttl=3).run("nightly", backup, every="day")
"""


def sample(page, language, words):
    text, = (x for x in samples(page, language) if words in x)
    return text


class InNewYork(HolderTest):
    """Each job of the manual gets a night that fails, and then a good one."""

    zone, hour = "America/New_York", 22

    def setUp(self):
        super().setUp()
        self.faketime = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not self.faketime:
            self.skipTest("needs Debian's faketime")
        self.began = time.time()
        os.mkdir(self.world.path("bin"))
        self.world.script(SLEEP, "bin/sleep")
        self.world.script(BACKUP, "backup.sh")

    def on(self, day, job, fails=False):
        """Runs a shell script in a night of March 2027."""
        night = datetime(2027, 3, day, self.hour, tzinfo=ZoneInfo(self.zone))
        env = self.environment(
            LD_PRELOAD=self.faketime[0], FAKETIME_DONT_FAKE_MONOTONIC="1",
            FAKETIME=f"{night.timestamp() - self.began:+.0f}",
            TZ=self.zone, HOME=self.world.folder, FAIL="1" * fails)
        env["PATH"] = f"{self.world.path('bin')}:{env['PATH']}"
        got = subprocess.run(["sh", "-c", job], env=env, cwd=self.world.folder,
                             capture_output=True, text=True, timeout=LONG)
        self.assertEqual(got.returncode != 0, fails, got.stdout + got.stderr)
        return got.stdout + got.stderr

    def steps(self, *night, **more):
        return [int(x) for x in re.findall(r"(?:invoice|page) (\d+)",
                                           self.on(*night, **more))]

    def play(self, job, steps):
        self.assertLess(len(self.steps(1, job, fails=True)), len(steps))
        self.assertEqual(self.steps(2, job), list(steps))
        self.assertRegex(self.on(2, job), r"^.* has already succeeded .*\n$")

    def play_items(self, job, items, after_failure, crashes=False):
        """A failed night is given up in the next. If the job `crashes`, it is
        finished first: the store sees through the step of the clock, so that
        crash has only just happened."""
        self.assertEqual(self.steps(1, job, fails=True)[:3], [1, 2, 3])
        self.assertEqual(self.steps(2, job),
                         after_failure * crashes + list(items))
        self.assertEqual(self.on(2, job), "")
        self.world.write("sleeps", "")
        self.on(3, job, fails=True)
        self.assertEqual(self.steps(3, job), after_failure)

    def script(self, code):
        path = self.world.write("job.py", BEFORE_SCRIPT + code)
        return f"{sys.executable} -u {path}"

    def crontab_line(self):
        line = sample("docs/guides/run.md", "crontab", "leasehold")
        # Cron ends the command at the first % without a backslash.
        command = re.split(r"(?<!\\)%", line.split(maxsplit=5)[5])[0]
        return command.replace("\\%", "%").replace("/usr/local/bin/", "")

    def test_the_python_job_of_the_readme(self):
        path = self.world.write(
            "job.py", BEFORE_README + sample("README.md", "python", ""))
        self.play_items(f"{sys.executable} {path}", range(1, 6), [3, 4, 5],
                        crashes=True)

    def test_the_shell_job_of_the_readme(self):
        _, send, _, job, *_ = sample("README.md", "sh", "send=").splitlines()
        # The line that fails does not hold up the others.
        self.play_items(f"{send}\n{job}", range(1, 6), [3])

    def test_the_first_job_of_the_python_guide(self):
        code = (sample("docs/guides/python.md", "python", '"fetch"')
                .replace('.db"', '.db", ttl=3')
                .replace("range(3)", "range(1, 6)")
                .replace('["id"])\n\ndef', '["id"]); time.sleep(1)\n\ndef'))
        path = self.world.write("job.py", BEFORE_README + code)
        self.play_items(f"{sys.executable} -u {path}", range(1, 6), [3, 4, 5],
                        crashes=True)

    def test_the_crontab_line(self):
        self.play(self.crontab_line(), range(1, 6))

    def test_the_job_of_the_guide_to_nodes(self):
        text = sample("docs/guides/nodes.md", "sh", "invoices")
        # Each third line fails.
        self.play_items(text.partition("\n")[2], range(1, 61),
                        list(range(3, 61, 3)))

    def test_the_first_recipe_keeps_a_whole_report_for_its_readers(self):
        page = "docs/guides/recipes.md"
        self.world.write("render", sample(page, "sh", "# render"))
        job, _, reader = sample(page, "sh", "run report").partition("\n")

        def nights_of_pages(day):
            listed = self.on(day, reader.replace("cat", "echo", 1))
            return re.findall(r"page-\d\.2027-03-0(\d)", listed)

        self.on(1, job, fails=True)
        self.assertEqual(nights_of_pages(1), [])
        self.assertIn("the report is ready", self.on(2, job))
        self.assertEqual(nights_of_pages(2), ["2"] * 3)
        self.assertRegex(self.on(2, job), r"^.* has already succeeded .*\n$")
        self.on(3, job, fails=True)
        self.assertEqual(nights_of_pages(3), ["2"] * 3)
        self.on(4, job)
        self.assertEqual(nights_of_pages(4), ["4"] * 3)
        self.assertEqual(self.steps(4, reader), [1, 2, 3])

    def test_cron_and_python_take_turns_with_one_unit(self):
        cron = self.crontab_line()
        python = self.script(BACKUP_IN_PYTHON)
        whole = [1, 2, 3, 4, 5]
        # Either resumes the other in its own night. The next night gives up
        # cron's failure, but finishes Python's crash, as in `play_items`.
        self.assertEqual(self.steps(1, cron, fails=True), [1, 2, 3])
        self.assertEqual(self.steps(1, python), [3, 4, 5])
        self.assertEqual(self.steps(2, python, fails=True), [1, 2])
        self.assertEqual(self.steps(2, cron), [3, 4, 5])
        for day, one, other, rest in ((3, cron, python, []),
                                      (5, python, cron, [3, 4, 5])):
            self.on(day, one, fails=True)
            self.assertEqual(self.steps(day + 1, other), rest + whole)
            self.assertEqual(self.steps(day + 1, one), [])
            self.on(day + 1, "leasehold check nightly --within 26h")
        self.assertIn("late", self.on(8, "leasehold check", fails=True))


class InTokyo(InNewYork):
    zone, hour = "Asia/Tokyo", 2
