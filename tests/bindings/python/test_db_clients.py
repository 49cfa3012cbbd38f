# SPDX-License-Identifier: Apache-2.0
"""job.checkpoint_in with what frameworks wrap around a connection."""

import asyncio
import contextlib
import itertools
import signal
import subprocess
import sys
import unittest
from unittest import mock

import db_clients
import leasehold
import worlds
from asgiref.sync import sync_to_async
from django.db import transaction
from holders import LONG, HolderTest, meanwhile
from playhouse.db_url import connect
from sqlalchemy import MetaData, Table
from sqlalchemy.orm import Session

WAYS = ["django", "session", "core", "pooled", "peewee", "async_session",
        "async_core", "async_driver", "async_run_sync", "thread_django",
        *["async_pool"] * (worlds.STORE == "postgres")]


class Clients(HolderTest):
    def setUp(self):
        super().setUp()
        self.url = self.world.url.partition("?")[0]
        self.engine = self.enterContext(db_clients.engine_of(self.url))

    def table_for(self, way):
        with self.engine.begin() as db:
            table = f"{self.world.table}_{way}"
            db.exec_driver_sql(f"create table {table} (n int)")
        return table

    def rows(self, table):
        with self.engine.begin() as db:
            return sorted(
                db.exec_driver_sql(f"select n from {table}").scalars())

    def check_way(self, way):
        table, places = self.table_for(way), itertools.count()

        def count(steps, *more):
            hold = self.leases.hold(way, afresh=False)
            db_clients.count(way, self.url, hold, table, steps, *more)

        count(2)
        self.assertEqual(self.last_run(way)["ending"], "succeeded")
        # The callback raises between the checkpoint and the commit.
        self.assertRaises(ZeroDivisionError, count, 9,
                          lambda: 1 / (next(places) - 1))
        # On SQLite, `leasehold break` would wait for the open transaction, so
        # the lease is lost by closing the client instead.
        self.assertRaises(leasehold.LeaseLost, count, 9,
                          self.leases.close if worlds.STORE == "sqlite"
                          else lambda: self.world.break_lease(way))
        self.assertEqual(self.rows(table), [0, 1])
        self.assertEqual(self.command("checkpoint", "get", way).out, "2")

    def test_each_commits_and_undoes_the_checkpoint_with_its_rows(self):
        for way in WAYS:
            self.leases = self.open()
            with self.subTest(way):
                self.check_way(way)

    def test_a_session_that_ends_without_its_last_commit_is_no_success(self):
        binds = {Table("mapped", MetaData()): self.engine}
        # In the case "same", the last state equals the one that is already
        # stored.
        for work, db, last in (("plain", Session(self.engine), 2),
                               ("token", Session(self.engine), 2),
                               ("same", Session(binds=binds), 1),
                               ("pooled", self.engine.raw_connection(), 2)):
            with self.assertRaisesRegex(leasehold.Error, "never committed"):
                with self.leases.hold(work) as job, contextlib.closing(db):
                    if work != "plain":
                        self.assertGreater(job.token, 0)
                    job.checkpoint_in(db, 1)
                    db.commit()
                    job.checkpoint_in(db, last)
            self.assertEqual(self.last_run(work)["ending"], "failed")

    def test_a_later_rollback_does_not_undo_a_success(self):
        with self.leases.hold("w") as job, self.engine.connect() as db:
            with db.begin():
                job.checkpoint_in(db, 1)
            db.begin().rollback()
        self.assertEqual(self.last_run()["ending"], "succeeded")

    def test_a_rollback_of_a_raw_connection_fails_the_run(self):
        with contextlib.closing(self.engine.raw_connection()) as db:
            with (self.assertRaisesRegex(leasehold.Error, "never committed"),
                  self.leases.hold("w") as job):
                job.checkpoint_in(db, 1)
                db.rollback()
        self.assertEqual(self.last_run()["ending"], "failed")

    def test_autocommit_is_refused(self):
        auto = self.engine.execution_options(isolation_level="AUTOCOMMIT")
        with (self.leases.hold("w") as job,
              leasehold.open("memory:").hold("w") as in_memory):
            for db in (Session(auto), db_clients.django_connection(self.url),
                       connect(self.url.replace(":///", ":////"))):
                with contextlib.closing(db):
                    for each in job, in_memory:
                        self.assertRaisesRegex(leasehold.Error, "by itself",
                                               each.checkpoint_in, db, 1)

    def test_the_end_of_a_block_leaves_djangos_connection_to_others(self):
        db = db_clients.django_connection(self.url)
        self.addCleanup(lambda: asyncio.run(sync_to_async(
            lambda: db.close())()))
        pause = "sleep(0.002)" if worlds.STORE == "mysql" else "0"

        @sync_to_async
        def step(job, n):
            # Wrap the cursor, as debugging tools do.
            with (mock.patch.object(db, "cursor", lambda x=db.cursor: x()),
                  transaction.atomic()):
                job.checkpoint_in(db, n)

        @sync_to_async
        def query(n):
            with db.cursor() as cursor:
                cursor.execute(f"select {n}, {pause}")
                return list(cursor.fetchall())

        async def blocks():
            for n in range(1000 if worlds.STORE == "mysql" else 20):
                async with self.leases.hold("w", afresh=True) as job:
                    await step(job, n)

        async def main():
            work = asyncio.create_task(blocks())
            for n in itertools.takewhile(lambda _: not work.done(),
                                         itertools.count()):
                self.assertEqual(await query(n), [(n, 0)])
            await work

        meanwhile(asyncio.run, main()).result(2 * LONG)

    def test_the_state_reaches_no_log(self):
        insert = f"insert into {self.table_for('log')} values (1)"
        for way, name in ((db_clients.session, "sqlalchemy.engine"),
                          (db_clients.django, "django.db.backends")):
            with self.assertLogs(name, "DEBUG") as log, way(self.url) as step:
                with self.leases.lead("w") as job, step(insert) as db:
                    job.checkpoint_in(db, b"secret\0\xff")
            self.assertEqual(job.raw_state, b"secret\0\xff")
            self.assertNotRegex(str(log.output), f"secret|{b'secret'.hex()}")

    def count_with_kills(self, way):
        table, kills = self.table_for(way), 0
        for seed in range(40):
            got = subprocess.run(
                [sys.executable, db_clients.__file__, way, table, "1000",
                 str(seed)], env=self.environment(), capture_output=True,
                text=True, timeout=LONG)
            kills += got.returncode == -signal.SIGKILL
            if got.returncode == 0:
                break
        self.assertEqual(self.rows(table), list(range(1000)), got.stderr)
        self.assertGreaterEqual(kills, 3)

    @unittest.skipUnless(worlds.STORE == "postgres", "another store")
    def test_kills_leave_each_of_a_thousand_rows_once(self):
        for result in [meanwhile(self.count_with_kills, way) for way in (
                "django", "session", "async_session", "async_pool")]:
            result.result()
