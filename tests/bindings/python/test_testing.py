# SPDX-License-Identifier: Apache-2.0
"""leasehold.testing and its plugin for pytest."""

import asyncio
import os
import signal
import sqlite3
import subprocess
import sys
import unittest
from contextlib import closing
from unittest import mock

import db_clients
import leasehold
import test_mounts
import worlds
from holders import LONG, HolderTest, meanwhile
from leasehold.testing import Store
from test_guide import DJANGO_TEST, TESTS

OUTSIDE_OF_TESTS = """
import subprocess, sys
leasehold.open()

@pytest.fixture(autouse=True, scope="session")
def child():
    subprocess.check_call(
        [sys.executable, "-c", "import leasehold; leasehold.open()"])
"""

CHILDREN = """
import leasehold, multiprocessing, os, pytest, subprocess, sys

leases = leasehold.open(os.environ["DATABASE_URL"])

def count():
    with leases.hold("w", afresh=False) as job:
        job.checkpoint((job.state or 0) + 1)
        return job.state

@pytest.fixture(scope="module")
def pool():
    with multiprocessing.get_context("fork").Pool(1) as x:
        yield x

@pytest.mark.parametrize("way", "fork spawn forkserver exec pool".split() * 2)
def test_a_child(way, pool):
    if way == "pool":
        pool.apply(count)
    elif way == "exec":
        subprocess.run(
            [sys.executable, "-c", "import test_it as x; x.count()"])
    else:
        child = multiprocessing.get_context(way).Process(target=count)
        child.start()
        child.join()
    assert count() == 2
"""


class OnFuse(test_mounts.OnFuse):
    def test_the_file_of_a_test_may_lie_on_a_shared_file_system(self):
        with mock.patch("tempfile.tempdir", self.mount), Store() as store:
            self.assertTrue(store.path.is_relative_to(self.mount))
            with leasehold.open().hold("w") as job:
                job.checkpoint(1)


class Stores(unittest.TestCase):
    def setUp(self):
        self.store = self.enterContext(Store())
        self.leases = leasehold.open("postgresql:///real?host=/nowhere")
        self.db = self.enterContext(closing(sqlite3.connect(self.store.path)))
        self.db.execute("create table numbers (n)")

    def found(self):
        with leasehold.open().hold("w", afresh=False, dry_run=True) as job:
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
                await asyncio.sleep(0.01)
                self.store.lose("w", after=after)
                with self.assertRaises(asyncio.CancelledError):
                    await (asyncio.sleep(10) if after is None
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
        self.assertRaisesRegex(leasehold.NotDue, "retired", self.found)
        subprocess.check_call([worlds.PROGRAM, "reset", "w", "--retired"])
        with self.store.run("w", afresh=False), \
                leasehold.current_job(dry_run=True):
            pass
        self.assertEqual(self.found(), (1, "abandoned"))
        with (self.assertRaisesRegex(leasehold.Error, "never committed"),
              self.store.run("w", afresh=True)):
            with leasehold.current_job() as job:
                job.checkpoint(2)
                job.checkpoint_in(self.db, 3)
                self.db.rollback()
        self.assertRaises(leasehold.Error, leasehold.current_job)

    def test_what_a_real_store_refuses_is_refused(self):
        for url, file, level, words in (
                (None, self.store.path, None, "autocommit"),
                (None, ":memory:", "", "lease_store.path"),
                ("redis:///?socket=/nowhere", self.store.path, "", "a redis")):
            with (leasehold.open(url).hold("w", afresh=True) as job, closing(
                    sqlite3.connect(file, isolation_level=level)) as db):
                self.assertRaisesRegex(leasehold.Error, words,
                                       job.checkpoint_in, db, 1)
                job.checkpoint(1)

    def test_each_event_happens_or_fails_the_test(self):
        for after in 0, 1:
            self.store.lose("w", after=after)
        for _ in range(2):
            self.assertRaises(leasehold.LeaseLost, self.count,
                              self.leases.hold("w"))
        with self.assertRaisesRegex(leasehold.Error, "never happened"):
            with Store() as store:
                store.stop("typo", after=1)

    def test_no_token_is_one_that_a_real_store_would_accept(self):
        with self.leases.hold("w") as job:
            self.assertGreater(job.token, 10 ** 15)

    def test_a_handler_for_term_ends_with_its_test(self):
        before = signal.getsignal(signal.SIGTERM)
        with Store():
            self.leases.stop_on_signal()
        self.assertEqual(signal.getsignal(signal.SIGTERM), before)

    def test_each_store_begins_empty_and_gives_way_to_the_one_before(self):
        self.count(self.leases.hold("w"))
        with Store():
            self.assertEqual(self.found(), (None, "none"))
        self.assertEqual(self.found(), (4, "finished"))
        self.assertEqual(os.environ["LEASEHOLD_STORE"], self.store.url)


class PytestTest(HolderTest):
    def pytest(self, code, *options, **variables):
        """Runs pytest on `code`. The real store is set to a file that must
        never be created."""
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
        self.assertIn("4 passed", self.pytest(TESTS + OUTSIDE_OF_TESTS))

    def test_the_guides_tests_need_a_job_that_resumes(self):
        with self.assertRaisesRegex(AssertionError, "2 failed, 2 passed"):
            self.pytest(TESTS.replace("job.each(range(4), sent.append)",
                                      "sent.extend(range(4))"))

    def test_each_kind_of_child_reaches_the_store_of_the_current_test(self):
        self.assertIn("10 passed", self.pytest(
            CHILDREN, DATABASE_URL=f"sqlite://{self.world.path('real.db')}"))


class OwnStore(PytestTest):
    def test_a_fixture_names_the_store(self):
        self.assertIn("1 passed", self.pytest(f"""if True:
            import leasehold, pytest

            @pytest.fixture
            def lease_store_url():
                return {self.world.url!r}

            def test_it(lease_store):
                lease_store.lose("w", after=1)
                with (pytest.raises(leasehold.LeaseLost),
                      leasehold.open().hold("w") as job):
                    for n in 1, 2:
                        job.checkpoint(n)
            """))
        self.assertEqual(self.successor().state, 1)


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
