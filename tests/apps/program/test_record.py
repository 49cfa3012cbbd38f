# SPDX-License-Identifier: Apache-2.0
"""What a record knows of its runs: nights, retirement, tokens and formats."""

import contextlib
import itertools
import os
import shlex
import sqlite3
import subprocess
import time

import accounts
import fleets
import proxies
import worlds

#: Prints the state that it finds, stores $1 if that is set, and exits with $2.
STEP = """
cat "${LEASEHOLD_STATE:-/dev/null}"
[ -z "$1" ] || printf "$1" | leasehold checkpoint put
exit ${2:-0}
"""
FIRST, SECOND = "2026-03-01", "2026-03-02"


class RecordTest(fleets.FleetTest):
    def setUp(self):
        super().setUp()
        self.job = self.world.script(STEP)

    def step(self, *options, stores="", exits=0, code=None):
        return self.call("run", "w", *options, "--", self.job, stores,
                         str(exits), code=exits if code is None else code)

    def choices(self, *options):
        """The options in each line that the refusal of a run offers."""
        got = self.call("run", "w", *options, "--", self.job, code=64)
        self.assertEqual(got.out, "")
        lines = [shlex.split(x, comments=True)
                 for x in got.err.splitlines()[1:]]
        for line in lines:
            self.assertEqual(line[:3] + line[-2:],
                             ["leasehold", "run", "w", "--", self.job])
        return [x[3:-2] for x in lines]

    def add_parameter(self, text):
        self.world.url += "?&"["?" in self.world.url] + text


class OnEveryStore(RecordTest):
    stores = fleets.ALL_STORES

    # contract 523
    def test_a_night_stays_done_without_a_history(self):
        self.add_parameter("history=off")
        for night in SECOND, FIRST:
            self.step("--afresh", "--due", night, stores=night, exits=3)
            self.assertEqual(self.step("--afresh", "--due", night).out, night)
        for night in FIRST, SECOND:
            self.step("--afresh", "--due", night, exits=3, code=0)

    # contract 521, 525
    def test_retired_work_outlasts_a_lock_and_starts_after_a_reset(self):
        self.step("--retired-exit", "10", stores="kept", exits=10)
        self.call("lock", "w", "--", "true")
        got = self.step(exits=3, code=0)
        self.assertEqual(got.out, "")
        self.assertIn("leasehold reset w --retired", got.err)
        self.call("reset", "w")
        self.step(exits=3, code=0)
        self.call("reset", "w", "--retired")
        self.assertEqual(self.step("--no-afresh").out, "kept")


class Refusals(RecordTest):
    # contract 524
    def test_the_run_after_a_success_needs_a_choice(self):
        self.step(stores="5")
        self.assertEqual(
            self.choices("--ttl", "9s"),
            [["--ttl", "9s", "--every", "day"],
             ["--ttl", "9s", "--afresh"], ["--ttl", "9s", "--no-afresh"]])
        report = self.world.path("report")
        self.step("--report", report, code=64)
        self.assertIn(b'"refused"', self.world.read("report"))
        self.assertEqual(len(self.document("history", "w")["runs"]), 1)
        self.assertEqual(self.step("--no-afresh").out, "5")
        self.assertEqual(self.step("--afresh").out, "")
        self.step()

    def test_an_older_night_spares_an_unfinished_newer_one(self):
        self.step("--afresh", "--due", SECOND, stores="3", exits=1)
        finish, discard = self.choices("--afresh", "--due", FIRST)
        self.assertEqual(self.step(*finish, exits=1).out, "3")
        self.assertEqual(self.step(*discard).out, "")
        self.assertIn("--again", self.step(*finish, code=64).err)
        self.assertEqual(self.step(*finish, "--again", exits=1).out, "")

    def test_an_offered_line_has_no_secret(self):
        self.step(stores="5")
        got = self.call("run", "w", "--", "echo", "--key=hunter2", code=64)
        self.assertNotIn("hunter2", got.err)
        # Nor can it be run without the arguments that it leaves out.
        self.assertNotEqual(subprocess.run(
            ["sh", "-nc", got.err.splitlines()[1]],
            capture_output=True).returncode, 0)

    # contract 523
    def test_only_a_run_for_a_night_closes_it(self):
        self.step("--afresh", "--due", FIRST, stores="3", exits=1)
        self.call("lead", "w", "--once", "--", "true")
        self.step("--afresh", "--due", FIRST, exits=3)

    # contract 521, 524
    def test_a_repair_does_not_hide_a_success_without_a_history(self):
        self.add_parameter("history=off")
        self.step(stores="5")
        got = self.world.run("checkpoint", "put", "w", "--expect-token",
                             str(self.world.show()["token"]), stdin=b"6")
        self.assertEqual(got.code, 0, got.err)
        self.step(code=64)

    def test_a_period_limits_a_checkpoint_without_a_history(self):
        self.add_parameter("history=off")
        self.step("--at-most-every", "1ms", stores="5", exits=1)
        self.step("--at-most-every", "1ms", code=64)

    # contract 521
    def test_a_lock_and_a_place_have_no_checkpoint(self):
        self.step(stores="5", exits=1)
        for command, advice in (
                (["lock"], "hold it for a run"),
                (["run", "--places", "3"], "leasehold lock --places 3")):
            got = self.world.run(*command, "w", "--", "sh", "-c",
                                 "echo 6 | leasehold checkpoint put")
            self.assertNotEqual(got.code, 0)
            self.assertIn(advice, got.err)
        self.assertEqual(self.call("lock", "w", "--", self.job).out, "")
        self.assertEqual(self.step().out, "5")

    # contract 526
    def test_a_pause_takes_a_name_unless_it_says_prefix(self):
        def paused():
            return [x for x in ("backup", "backup-eu", "backup-us")
                    if self.world.run("run", x, "--", "true").code == 80]

        self.call("pause", "backup")
        self.assertEqual(paused(), ["backup"])
        self.call("resume", "backup")
        for name in "backup", "backup-", "shard-":
            got = self.call("pause", name, "--for", "1h", code=64)
            self.assertIn(f"pause --for 1h --prefix {name} ", got.err)
        self.assertEqual(paused(), [])
        for flag, count in ("--exact", 1), ("--prefix", 3):
            self.call("pause", "backup", flag)
            self.assertEqual(len(paused()), count)
            self.call("resume", "backup")


class Tokens(RecordTest):
    stores = ("sqlite", "postgres", "mysql", "redis")

    def token(self):
        return int(self.call("run", "w", "--", "printenv",
                             "LEASEHOLD_TOKEN").out)

    # contract 529
    def test_tokens_follow_the_clock(self):
        began = time.time_ns() // 1000
        self.assertGreater(self.token(), began - 1000)

    def test_a_counter_stays_small(self):
        self.add_parameter("tokens=counter")
        if worlds.STORE != "redis":
            self.assertEqual(self.token(), 1)
            # PostgreSQL may draw one number in vain.
            self.assertIn(self.token(),
                          (2, 3) if worlds.STORE == "postgres" else (2,))


class EarlierFormat(RecordTest):
    stores = ("sqlite", "postgres", "mysql")

    def sql(self, text):
        if worlds.STORE != "mysql":
            return self.world.sql(text)
        accounts.Mysql().ask(f"use lease; {text}")

    def go_back(self):
        """Leaves the table as version 0.6 would."""
        table = self.world.table
        self.sql(f"alter table {table} drop column standing")
        if worlds.STORE == "postgres":
            self.sql(f"drop function {table}_seq")

    @contextlib.contextmanager
    def filled_log(self):
        """Yields the size of SQLite's log, which is then above that of its
        index, and grows with each write."""
        path = self.world.path("leases.db")
        with contextlib.closing(sqlite3.connect(path)) as db:
            db.executescript("create table filler as select zeroblob(99999);"
                             "drop table filler")
            yield os.path.getsize(path + "-wal")

    def apply_and_kill(self, step):
        """Returns whether `schema apply` has ended before that step, which is
        a request to the server, or a page in the log of SQLite."""
        argv = [worlds.PROGRAM, "schema", "apply", "-s"]
        if worlds.STORE == "sqlite":
            with self.filled_log() as size:
                return subprocess.run(
                    ["prlimit", f"--fsize={size + 4120 * step}", *argv,
                     self.world.url], capture_output=True).returncode == 0
        steps = itertools.count()
        proxy = proxies.Proxy(
            self.owner_url(), lambda _: next(steps) == step and process.kill())
        self.addCleanup(proxy.close)
        process = self.world.spawn([*argv, proxy.url + "&sslmode=disable"
                                    * (worlds.STORE == "postgres")],
                                   stderr=subprocess.DEVNULL)
        return process.wait() == 0

    # contract 528
    def test_it_is_refused_with_the_step_that_upgrades_it(self):
        self.go_back()
        config = self.config()
        for command in (["list"], ["schema", "check"], ["pool", "-c", config],
                        ["run", "w", "-c", config, "--", "true"],
                        ["export", "--move"]):
            got = self.call(*command, code=65)
            self.assertIn("leasehold schema apply", got.err)
            self.assertIn("tokens=counter", got.err)
            self.assertNotIn("sealed", got.err)

    # contract 528
    def test_an_upgrade_can_be_killed_at_any_step(self):
        self.step("--afresh", "--due", FIRST)
        self.step("--afresh", "--due", SECOND, stores="3", exits=1)
        before = self.document("history", "w")["runs"]
        for step in itertools.count():
            self.go_back()
            has_ended = self.apply_and_kill(step)
            self.create_table()
            self.call("schema", "check")
            self.assertEqual(self.call("history", "w", "-o", "json")
                             .json()["runs"], before)
            if has_ended:
                break
        self.assertGreater(step, 0)
        self.step("--afresh", "--due", FIRST, exits=3, code=0)
        self.assertEqual(self.step("--afresh", "--due", SECOND).out, "3")
