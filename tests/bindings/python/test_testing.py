# SPDX-License-Identifier: Apache-2.0
"""leasehold.testing and its plugin for pytest."""

import asyncio
import os
import sqlite3
import subprocess
import sys
import unittest
from contextlib import closing
from unittest import mock

import db_clients
import leasehold
import worlds
from holders import LONG, HolderTest, meanwhile
from leasehold.testing import Store
from test_guide import DJANGO_TEST, TESTS


class Stores(unittest.TestCase):
    def setUp(self):
        self.store = self.enterContext(Store())
        self.leases = leasehold.open("postgresql:///real?host=/nowhere")
        self.db = self.enterContext(closing(sqlite3.connect(self.store.path)))
        self.db.execute("create table numbers (n)")

    def found(self):
        with leasehold.open().hold("w") as job:
            return job.state, job.prior.exit

    def count(self, hold):
        with hold as job:
            while (n := job.state or 0) < 4 and not job.stop_requested:
                with self.db:
                    self.db.execute("insert into numbers values (?)", [n])
                    job.checkpoint_in(self.db, n + 1)

    def test_a_loss_and_a_stop_leave_each_row_once(self):
        self.store.lose("w", after=1)
        self.assertRaises(leasehold.LeaseLost, self.count,
                          self.leases.hold("w"))
        self.assertEqual(self.found(), (1, "expired"))
        self.store.stop("w", after=2)
        self.count(self.leases.hold("w"))
        self.assertEqual(self.found(), (3, "abandoned"))
        self.assertRaises(leasehold.Stopped, self.count, self.leases.hold("w"))
        self.store.restart()
        self.count(self.leases.hold("w"))
        rows = self.db.execute("select n from numbers")
        self.assertEqual([n for n, in rows], [0, 1, 2, 3])

    def test_a_successor_works_while_the_loser_is_still_in_its_block(self):
        for lose in lambda: self.store.lose("w"), self.store.restart:
            with self.assertRaises(leasehold.LeaseLost):
                with self.leases.hold("w") as job:
                    lose()
                    self.assertEqual(job.stop_reason, "lost")
                    self.assertEqual(self.found(), (None, "expired"))
        self.assertRaisesRegex(leasehold.Error, "after=", self.store.lose, "w")

    def test_a_loss_cancels_a_task(self):
        async def main(after):
            async with self.leases.hold("w") as job:
                self.store.lose("w", after=after)
                with self.assertRaises(asyncio.CancelledError):
                    await (asyncio.sleep(LONG) if after is None
                           else job.checkpoint(1))

        for after in None, 0:
            self.assertRaises(leasehold.LeaseLost, asyncio.run, main(after))
            self.assertEqual(self.found(), (None, "expired"))

    def test_a_script_meets_the_same_events(self):
        self.store.lose("w", after=1)
        with self.assertRaises(leasehold.LeaseLost), self.store.run("w"):
            self.count(leasehold.current_job())
        self.assertEqual(self.found(), (1, "expired"))
        with self.store.run("w"), leasehold.current_job() as job:
            sleep = meanwhile(job.sleep)
            self.store.stop("w")
            self.assertFalse(sleep.result(LONG))
        self.assertEqual(self.found(), (1, "abandoned"))
        with self.store.run("w", retired_exit=10):
            with leasehold.current_job(retired_exit=10) as job:
                job.retire()
        self.assertEqual(self.found(), (1, "retired"))
        with self.assertRaises(SystemExit), self.store.run("w", afresh=True):
            with leasehold.current_job(dry_run=True):
                pass
        self.assertRaises(leasehold.Error, leasehold.current_job)

    def test_what_a_real_store_refuses_is_refused(self):
        for url, file, level, words in (
                (None, self.store.path, None, "autocommit"),
                (None, ":memory:", "", "database of the leases"),
                ("redis:///?socket=/nowhere", self.store.path, "", "a redis")):
            with (leasehold.open(url).hold("w") as job, closing(
                    sqlite3.connect(file, isolation_level=level)) as db):
                self.assertRaisesRegex(leasehold.Error, words,
                                       job.checkpoint_in, db, 1)

    def test_each_store_begins_empty_and_gives_way_to_the_one_before(self):
        self.count(self.leases.hold("w"))
        with Store():
            self.assertEqual(self.found(), (None, "none"))
        self.assertEqual(self.found(), (4, "finished"))
        self.assertEqual(os.environ["LEASEHOLD_STORE"], self.store.url)


class PytestTest(HolderTest):
    def pytest(self, code, *options, **variables):
        """Its real store is a file that must not appear."""
        real = self.world.path("real.db")
        got = subprocess.run(
            [sys.executable, "-m", "pytest", "-p", "leasehold.pytest_plugin",
             self.world.write("test_it.py", code), *options],
            env=self.environment(LEASEHOLD_STORE=f"sqlite://{real}",
                                 **variables),
            cwd=self.world.folder, capture_output=True, text=True,
            timeout=LONG)
        self.assertEqual(got.returncode, 0, got.stdout + got.stderr)
        self.assertFalse(os.path.exists(real))
        return got.stdout


class Pytest(PytestTest):
    def test_the_guides_tests_pass_and_an_import_opens_no_real_store(self):
        self.assertIn("4 passed", self.pytest(TESTS + "leasehold.open()\n"))


class Django(PytestTest):
    def test_the_guides_test_passes_twice_in_one_test_database(self):
        url = self.world.url.partition("?")[0]
        settings = db_clients.django_connection(url).settings_dict
        name = "test.sqlite3" if worlds.STORE == "sqlite" else settings["NAME"]
        database = {x: settings[x] for x in (
            "ENGINE", "HOST", "PORT", "USER", "PASSWORD")}
        database.update(NAME="real.db", TEST={"NAME": name})
        if worlds.STORE != "sqlite":
            database.update(NAME=name)
        self.world.write("settings.py", f"""if True:
            SECRET_KEY, INSTALLED_APPS = "none", ["shop"]
            DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
            DATABASES = {{"default": {database}}}""")
        self.assertIn("2 passed", self.pytest(
            DJANGO_TEST + DJANGO_TEST.replace("def test", "def test_again"),
            "--ds=settings", "--reuse-db", PYTHONPATH=(
                f"{worlds.ROOT}/examples/python-frameworks:"
                f"{os.environ['PYTHONPATH']}")))

    def test_a_database_that_does_not_suit_is_refused(self):
        for name, is_atomic, words in (
                ("shop", False, "no test database"),
                ("test_shop", True, "TransactionTestCase"),
                (":memory:", False, '"TEST"')):
            connection = mock.Mock(
                vendor="sqlite", in_atomic_block=is_atomic,
                settings_dict={"NAME": name, "TEST": {}},
                is_in_memory_db=lambda: name == ":memory:")
            self.assertRaisesRegex(leasehold.Error, words,
                                   Store(django=connection).__enter__)
