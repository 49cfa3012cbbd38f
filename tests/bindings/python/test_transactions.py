# SPDX-License-Identifier: Apache-2.0
"""job.checkpoint_in, with each driver of the store's database."""

import asyncio
import contextlib
import shutil
import sqlite3
import unittest
from unittest import mock
from urllib.parse import urlsplit

import leasehold
import MySQLdb
import psycopg
import psycopg2
import pymysql
import worlds
from holders import LONG, HolderTest

WORK = "ü'%s\\😀"


class AnyDriver:
    def setUp(self):
        super().setUp()
        self.url = self.world.url.partition("?")[0]
        self.rows = f"{self.world.table}_rows"
        self.db, self.auto = (
            self.enterContext(contextlib.closing(self.connect(x)))
            for x in (False, True))
        self.auto.cursor().execute(f"create table {self.rows} (n int)")

    def step(self, db, job, state, **more):
        db.cursor().execute(f"insert into {self.rows} values (1)")
        job.checkpoint_in(db, state, **more)

    def count(self):
        cursor = self.auto.cursor()
        cursor.execute(f"select count(*) from {self.rows}")
        return cursor.fetchall()[0][0]

    def test_rows_and_checkpoint_are_committed_or_undone_together(self):
        with (self.assertRaisesRegex(leasehold.Error, "never committed"),
              self.leases.hold(WORK) as job):
            for state in bytes(range(256)), b"", b"7":
                self.step(self.db, job, state)
                self.db.commit()
                self.assertEqual(job.raw_state, state)
            self.step(self.db, job, 8)
            self.db.rollback()
            self.assertEqual(job.state, 7)
        self.assertEqual((self.count(), self.successor(WORK).state), (3, 7))

    def test_autocommit_is_refused_outside_of_a_transaction(self):
        with self.leases.hold("w") as job:
            self.auto.cursor().execute("begin")
            job.checkpoint_in(self.auto, 1)
            self.auto.cursor().execute("commit")
            with self.assertRaisesRegex(leasehold.Error, "autocommit off"):
                job.checkpoint_in(self.auto, 2)
        self.assertEqual(self.successor().state, 1)

    def test_after_a_loss_not_even_a_commit_keeps_the_rows(self):
        # The lease is lost in two ways. After `break_lease` the store knows of
        # the loss, but after `close` only the job does.
        for lose in self.world.break_lease, self.leases.close:
            with self.assertRaises(leasehold.LeaseLost):
                with self.leases.hold("w") as job:
                    lose()
                    self.assertRaises(leasehold.LeaseLost,
                                      self.step, self.db, job, 1)
                    self.assertEqual(job.stop_reason, "lost")
                    self.db.commit()
        self.assertEqual(self.count(), 0)

    def test_a_block_that_ends_before_its_commit_is_no_success(self):
        with self.assertRaisesRegex(leasehold.Error, "before the block ends"):
            with self.open(store_timeout=2, ttl=50).hold("w") as job:
                self.step(self.db, job, 1)
        self.db.rollback()
        self.assertEqual(self.successor().prior.exit, "abandoned")
        runs = self.command("history", "w", "-o", "json").json()["runs"]
        self.assertEqual(runs[1]["ending"], "failed")

    def test_a_close_without_a_commit_is_no_success(self):
        for commits in 0, 1:
            with self.assertRaisesRegex(leasehold.Error, "never committed"):
                with (self.leases.hold("w", afresh=not commits) as job,
                      contextlib.closing(self.connect(False)) as db):
                    self.step(db, job, 1)
                    if commits:
                        db.commit()
                        self.step(db, job, 2)
            self.assertEqual(self.last_run()["ending"], "failed")

    def test_in_memory_it_is_a_plain_checkpoint(self):
        with leasehold.open("memory:").hold("w") as job:
            job.checkpoint_in(self.db, 1)
            self.assertEqual(job.state, 1)
            self.assertRaisesRegex(leasehold.Error, "autocommit off",
                                   job.checkpoint_in, self.auto, 2)
            job.checkpoint_in(mock.Mock(spec=self.db), 3)
            self.assertEqual(job.state, 3)

    def test_a_rollback_also_undoes_changes_to_the_state_object(self):
        with (self.assertRaisesRegex(leasehold.Error, "never committed"),
              self.leases.hold("w") as job):
            job.checkpoint([1])
            state = job.state
            state.append(2)
            self.step(self.db, job, state)
            self.db.rollback()
            self.assertEqual(job.state, [1])
            # A transaction that only reads may stay open.
            self.db.cursor().execute(f"select * from {self.rows}")

    def test_another_database_does_not_pass_for_a_loss(self):
        with (self.assertRaisesRegex(leasehold.Error, "never committed"),
              leasehold.open("memory:").hold("w") as job):
            with self.assertRaisesRegex(leasehold.Error, "is held, but"):
                job.checkpoint_in(self.db, 1, table=self.world.table)
            self.db.rollback()

    def test_mistakes_are_explained(self):
        with self.leases.hold("w") as job:
            with self.assertRaisesRegex(TypeError, "own connection"):
                job.checkpoint_in(self.db.cursor(), 1)
            with self.assertRaisesRegex(ValueError, "table="):
                job.checkpoint_in(self.db, 1, table='x"; drop table y')
            with self.assertRaisesRegex(leasehold.Error, "schema apply"):
                job.checkpoint_in(self.db, 1, table="absent")
            self.db.rollback()
            job.checkpoint(1)


@unittest.skipUnless(worlds.STORE == "sqlite", "another store")
class Sqlite(AnyDriver, HolderTest):
    def connect(self, autocommit):
        return sqlite3.connect(self.world.path("leases.db"), timeout=LONG,
                               isolation_level=None if autocommit else "")

    def test_a_second_copy_of_sqlite_is_refused(self):
        with open("/proc/self/maps") as maps:
            file = next(x.split()[-1] for x in maps if "libsqlite3" in x)
        copy = shutil.copy(file, self.world.folder)
        forget = leasehold._native.sqlite.has_two_copies.cache_clear
        forget()
        self.addCleanup(forget)
        with self.leases.hold("w") as job:
            with mock.patch("_sqlite3.__file__", copy):
                self.assertRaisesRegex(leasehold.Error, "own copy",
                                       job.checkpoint_in, self.db, 1)
                # Whichever copy of SQLite opens a file second is refused.
                self.assertRaisesRegex(leasehold.Error, "own copy", self.open)
                other = self.world.path("other file.db")
                with leasehold.open(f"sqlite://{other.replace(' ', '%20')}"):
                    for name in other, f"file:{other}?mode=ro":
                        self.assertRaisesRegex(leasehold.Error, "own copy",
                                               sqlite3.connect, name, uri=True)
                    sqlite3.connect(self.world.path("third.db")).close()
                sqlite3.connect(other).close()

    def test_the_state_outlasts_its_block(self):
        self.allow_slow_answers()
        with self.assertRaises(KeyError), self.leases.hold("w") as job:
            with self.db:
                job.checkpoint_in(self.db, 1)
            raise KeyError
        self.assertEqual(job.state, 1)

    def test_the_state_shows_what_the_routine_has_stored(self):
        with self.leases.hold("w") as job:
            token = job.token
            for n in 1, 2:
                job.checkpoint(0)
                with self.db:
                    self.db.execute("insert into leasehold_leases_checkpoint "
                                    "values ('w', ?, ?)", [token, n])
                self.assertEqual(job.state, n)
        self.assertEqual(job.state, 2)


@unittest.skipUnless(worlds.STORE == "postgres", "another store")
class Psycopg(AnyDriver, HolderTest):
    def connect(self, autocommit):
        return psycopg.connect(self.url, autocommit=autocommit)

    def test_a_dropped_connection_has_not_committed(self):
        with (self.assertRaisesRegex(leasehold.Error, "never committed"),
              self.leases.hold("w") as job):
            job.checkpoint_in(self.connect(False), 1)
        self.assertIsNone(self.successor().state)

    def test_an_asynchronous_connection_is_awaited(self):
        async def work():
            db = await psycopg.AsyncConnection.connect(self.url)
            async with db, self.leases.hold("w") as job:
                for n in 1, 2:
                    async with db.transaction():
                        await job.checkpoint_in(db, n)
                    self.world.break_lease()

        self.assertRaises(leasehold.LeaseLost, asyncio.run, work())
        self.assertEqual(self.successor().state, 1)


@unittest.skipUnless(worlds.STORE == "postgres", "another store")
class Psycopg2(AnyDriver, HolderTest):
    def connect(self, autocommit):
        db = psycopg2.connect(self.url)
        db.autocommit = autocommit
        return db


@unittest.skipUnless(worlds.STORE == "mysql", "another store")
class PyMySql(AnyDriver, HolderTest):
    module = pymysql

    def connect(self, autocommit):
        at = urlsplit(self.url)
        return self.module.connect(
            host=at.hostname, port=at.port, user=at.username, charset="latin1",
            password=at.password, database="lease", autocommit=autocommit)


class MySqlClient(PyMySql):
    module = MySQLdb
