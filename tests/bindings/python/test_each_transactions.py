# SPDX-License-Identifier: Apache-2.0
"""job.each(transaction=...), with each kind of connection."""

import asyncio
import contextlib
import inspect
import itertools
import sqlite3
import sys
import time
import unittest
from unittest import mock

import aiomysql
import aiosqlite
import asyncpg
import db_clients
import leasehold
import MySQLdb
import psycopg
import psycopg2
import pymysql
import sqlalchemy
import worlds
from django.db import transaction
from holders import LONG, HolderTest, meanwhile
from leasehold._checkpoints.transaction import Call
from leasehold._steps.calls import to_end
from leasehold.testing import Store
from playhouse import db_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker

#: MariaDB has this default from 11.6.2 on.
SNAPSHOT_ISOLATION = ("set sql_notes = 1 "
                      "/*M!101108 , innodb_snapshot_isolation = ON */")


def through_cursor(db):
    return db, lambda sql: db.cursor().execute(sql)


def through_text(db):
    return db, lambda sql: db.execute(sqlalchemy.text(sql))


async def settled(result):
    return await result if inspect.isawaitable(result) else result


def savepoint_of(db):
    """The driver's own way to nest a transaction, if it has one."""
    for name in "begin_nested", "atomic", "transaction":
        if callable(getattr(db, name, None)):
            return getattr(db, name)()
    return contextlib.nullcontext()


class WithTable(HolderTest):
    def setUp(self):
        super().setUp()
        self.url = self.world.url.partition("?")[0]
        self.engine = self.enterContext(db_clients.engine_of(self.url))
        self.table = f"{self.world.table}_rows"
        self.sql(f"create table {self.table} (n int)")
        self.store = self.enterContext(Store(url=self.world.url))

    def sql(self, text):
        with self.engine.begin() as db:
            result = db.exec_driver_sql(text)
            return sorted(result.scalars()) if result.returns_rows else None

    def rows(self):
        return self.sql(f"select n from {self.table}")

    def plain(self):
        return self.enterContext(
            contextlib.closing(self.engine.raw_connection()))

    def django(self):
        return self.enterContext(
            contextlib.closing(db_clients.django_connection(self.url)))

    def blocking_ways(self):
        """Yields each connection, and a function that runs SQL on it."""
        if worlds.STORE == "sqlite":
            yield through_cursor(
                sqlite3.connect(self.world.path("leases.db"), timeout=LONG))
        for module in [psycopg, psycopg2] * (worlds.STORE == "postgres"):
            yield through_cursor(module.connect(self.url))
        for module in [pymysql, MySQLdb] * (worlds.STORE == "mysql"):
            yield through_cursor(module.connect(
                **db_clients.login(self.url), database="lease"))
        yield through_cursor(self.engine.raw_connection())
        yield through_cursor(self.django())
        db = db_url.connect(self.url.replace(":///", ":////"))
        yield db, db.execute_sql
        yield through_text(Session(self.engine))
        yield through_text(scoped_session(sessionmaker(self.engine)))
        yield through_text(self.engine.connect())
        with db_clients.engine_of(self.url, future=True) as engine:
            yield through_text(engine.connect())

    async def async_ways(self):
        if worlds.STORE == "sqlite":
            db = await aiosqlite.connect(self.world.path("leases.db"),
                                         timeout=LONG)
            yield db, db.execute
        if worlds.STORE == "postgres":
            for connect in asyncpg.connect, psycopg.AsyncConnection.connect:
                db = await connect(self.url)
                yield db, db.execute
        if worlds.STORE == "mysql":
            db = await aiomysql.connect(**db_clients.login(self.url),
                                        db="lease")
            yield db, db.query
        engine = create_async_engine(db_clients.engine_url(self.url, True))
        yield through_text(AsyncSession(engine))
        yield through_text(await engine.connect())
        await engine.dispose()
        yield through_cursor(self.engine.raw_connection())

    def in_each_way(self, check):
        """Calls `check(db, execute, run)` for each connection and an empty
        table. `run(fn)` runs a job whose items 0 and 1 call the coroutine
        `fn`, which may await `execute`."""
        def check_way(db, execute, hold):
            def run(fn, **options):
                hold(db, fn, afresh=True, **options)

            self.sql(f"delete from {self.table}")
            with self.subTest(type(db)):
                check(db, lambda sql: settled(execute(sql)), run)

        def hold_blocking(db, fn, **options):
            self.leases.run(next(names), lambda job: job.each(
                range(2), lambda n: to_end(fn(job, n)), transaction=db),
                **options)

        def hold_async(db, fn, **options):
            loop.run(self.leases.run_async(next(names), lambda job: job.each(
                range(2), lambda n: fn(job, n), transaction=db), **options))

        names = map(str, itertools.count())
        for db, execute in self.blocking_ways():
            with contextlib.closing(db):
                check_way(db, execute, hold_blocking)
        loop, ways = self.enterContext(asyncio.Runner()), self.async_ways()
        while way := loop.run(settled(anext(ways, None))):
            check_way(*way, hold_async)
            loop.run(settled(way[0].close()))


class Transactions(WithTable):
    def attempts(self):
        """Yields the item that fails after its insert, for each attempt."""
        self.sql(f"delete from {self.table}")
        self.store.lose("w", after=2)
        with self.assertRaises(leasehold.LeaseLost):
            yield 1
        self.assertEqual(self.rows(), [0, 2])
        with self.assertRaisesRegex(ExceptionGroup, "1 of 5 .* for 4 have"):
            yield 4
        self.assertEqual(self.rows(), [0, 1, 2, 3])
        yield None
        self.assertEqual(self.rows(), [0, 1, 2, 3, 4])

    def play(self, run):
        attempts = self.attempts()
        bad = next(attempts)
        with contextlib.suppress(StopIteration):
            while True:
                try:
                    run(bad)
                except Exception as problem:
                    bad = attempts.throw(problem)
                else:
                    bad = next(attempts)

    # contract 538
    def test_each_row_is_inserted_once_with_a_blocking_connection(self):
        def run(bad):
            def insert(n):
                execute(f"insert into {self.table} values ({n})")
                self.assertNotEqual(n, bad)

            self.leases.run("w", lambda job: job.each(
                range(5), insert, transaction=db), afresh=True)

        for db, execute in self.blocking_ways():
            with self.subTest(type(db)), contextlib.closing(db):
                self.play(run)

    # contract 538
    def test_each_row_is_inserted_once_under_asyncio(self):
        def run(bad):
            async def insert(n):
                await settled(
                    execute(f"insert into {self.table} values ({n})"))
                self.assertNotEqual(n, bad)

            loop.run(self.leases.run_async("w", lambda job: job.each(
                range(5), insert, transaction=db), afresh=True))

        loop, ways = self.enterContext(asyncio.Runner()), self.async_ways()
        while way := loop.run(settled(anext(ways, None))):
            db, execute = way
            with self.subTest(type(db)):
                self.play(run)
            loop.run(settled(db.close()))

    # contract 566
    def test_an_item_that_begins_with_a_savepoint_is_in_the_transaction(self):
        def check(db, execute, run):
            async def insert(job, n):
                async with contextlib.AsyncExitStack() as stack:
                    if hasattr(nested := savepoint_of(db), "__aenter__"):
                        await stack.enter_async_context(nested)
                    else:
                        stack.enter_context(nested)
                    await execute("savepoint own")
                    await execute(f"insert into {self.table} values ({n})")
                    await execute("release savepoint own")
                self.assertEqual(n, 0)

            self.assertRaises(ExceptionGroup, run, insert, dry_run=True)
            self.assertEqual(self.rows(), [])
            self.assertRaises(ExceptionGroup, run, insert)
            self.assertEqual(self.rows(), [0])

        self.in_each_way(check)

    # contract 566
    def test_an_item_that_ends_its_transaction_fails_the_run_at_once(self):
        def check(db, execute, run):
            async def insert(job, n):
                await execute(f"insert into {self.table} values ({n})")
                await end()

            endings = [lambda: execute("rollback")]
            if hasattr(db, "commit") and not hasattr(db, "vendor"):
                endings.append(lambda: settled(db.commit()))
            for end in endings:
                self.assertRaisesRegex(leasehold.Error, "for 0 has ended its",
                                       run, insert)
            self.assertEqual(self.rows(), [0] * (len(endings) - 1))

        self.in_each_way(check)

    def test_an_exit_after_the_last_word_hides_no_rollback(self):
        db = self.plain()

        def work(job):
            def insert(n):
                db.cursor().execute(f"insert into {self.table} values ({n})")
                job.complete()
                sys.exit()

            job.each([1], insert, transaction=db)

        with self.assertRaises(SystemExit) as caught:
            self.leases.run("w", work)
        self.assertIn("rolled back", str(caught.exception.code))
        self.assertEqual(self.rows(), [])

    def test_a_write_to_the_lease_after_an_items_read_fails_no_item(self):
        def check(db, execute, run):
            async def copy(job, n):
                if worlds.STORE == "mysql":
                    await execute(SNAPSHOT_ISOLATION)
                await execute(f"select n from {self.table} where n < 0")
                renewal = meanwhile(job._run.renew, None)
                if worlds.STORE == "sqlite":
                    # Here the renewal must wait for the commit.
                    self.assertRaises(TimeoutError, renewal.result, 0.05)
                else:
                    renewal.result(LONG)
                await execute(f"insert into {self.table} values ({n})")

            run(copy)
            self.assertEqual(self.rows(), [0, 1])

        self.in_each_way(check)

    @unittest.skipUnless(worlds.STORE == "mysql", "another store")
    def test_a_server_without_snapshot_isolation_gets_the_plain_call(self):
        def check(db, execute, run):
            run(lambda _, n: execute(f"insert into {self.table} values ({n})"))
            self.assertEqual(self.rows(), [0, 1])

        unknown = "/*M! set statement innodb_snapshot_isolation_=0 for */ "
        with mock.patch.object(Call.__new__, "__defaults__", (unknown,)):
            self.in_each_way(check)

    @unittest.skipUnless(worlds.STORE == "postgres", "another store")
    def test_an_item_may_choose_its_isolation_level(self):
        db = self.plain()
        self.leases.run("w", lambda job: job.each(
            [1], lambda _: db.cursor().execute(
                "set transaction isolation level repeatable read"),
            transaction=db))

    def insert_with(self, db, items=range(3), **options):
        with self.leases.hold("w", afresh=True, **options) as job:
            job.each(items, lambda n: db.cursor().execute(
                f"insert into {self.table} values ({n})"), transaction=db)

    @unittest.skipIf(worlds.STORE == "mysql", "it commits by another call")
    def test_autocommit_is_refused_before_the_first_call(self):
        db = (psycopg.connect(self.url, autocommit=True)
              if worlds.STORE == "postgres" else sqlite3.connect(
                  self.world.path("leases.db"), LONG, isolation_level=None))
        with contextlib.closing(db):
            for begin in "", "begin":
                db.execute(begin)
                self.assertRaisesRegex(leasehold.Error, "autocommit off",
                                       self.insert_with, db)
        self.assertEqual(self.rows(), [])

    def test_django_is_refused_inside_atomic_and_under_asyncio(self):
        db = self.django()
        with self.leases.hold("w") as job, transaction.atomic():
            self.assertRaisesRegex(leasehold.Error, "call it outside",
                                   job.each, [1], self.fail, transaction=db)
        with self.assertRaisesRegex(TypeError, "sync_to_async"):
            asyncio.run(self.leases.run_async("w", lambda job: job.each(
                [1], self.fail, transaction=db), afresh=True))

    def test_a_dry_run_rolls_back(self):
        for db in self.plain(), self.django():
            self.insert_with(db, dry_run=True)
        self.assertEqual(self.rows(), [])

    def test_a_step_inside_of_a_transaction_is_refused(self):
        with self.assertRaises(ExceptionGroup) as caught:
            with self.leases.hold("w") as job:
                job.each([1], lambda _: job.step("s", self.fail),
                         transaction=self.plain())
        self.assertIn("one after the", str(caught.exception.exceptions[0]))

    @unittest.skipUnless(worlds.STORE == "postgres", "another store")
    def test_a_deferred_constraint_fails_only_its_item(self):
        self.sql(f"alter table {self.table} add unique (n) initially deferred")
        for name, db in ("w", self.plain()), ("v", self.django()):
            self.sql(f"delete from {self.table}")
            self.sql(f"insert into {self.table} values (0), (2)")
            with self.assertRaisesRegex(ExceptionGroup, "for 0, 2 have"):
                with self.leases.hold(name, afresh=True) as job:
                    job.each(range(3), lambda n: db.cursor().execute(
                        f"insert into {self.table} values ({n})"),
                        transaction=db)
            self.assertEqual((self.rows(), job.state["done"]), ([0, 1, 2], 1))

    def test_an_error_after_the_commit_repeats_no_row(self):
        def insert(n):
            db.cursor().execute(f"insert into {self.table} values ({n})")
            transaction.on_commit(fail)

        def fail():
            raise kind

        db = self.django()
        for kind in OSError, sqlite3.IntegrityError:
            with self.assertRaises(leasehold.Error) as caught:
                with self.leases.hold("w", afresh=True) as job:
                    self.assertRaises(kind, job.each, range(3), insert,
                                      transaction=db)
                    job.step("s", self.fail)
            self.assertEqual(caught.exception.code, "unknown_outcome")
        self.insert_with(db)
        self.assertEqual(self.rows(), [0, 1, 2])


# contract 567
@unittest.skipUnless(worlds.STORE == "sqlite", "another store")
class WriteLock(WithTable):
    def connect(self, **options):
        return self.enterContext(contextlib.closing(sqlite3.connect(
            self.world.path("leases.db"), **options)))

    def test_a_statement_that_sqlite3_takes_for_no_write_is_undone(self):
        db = self.connect()
        self.leases.run("w", dry_run=True, fn=lambda job: job.each(
            [1], lambda _: db.execute(
                f"with x as (select 1) insert into {self.table} "
                "select * from x"), transaction=db))
        self.assertEqual(self.rows(), [])

    def test_other_writers_get_in_between_items_that_leave_no_gap(self):
        def write():
            other = sqlite3.connect(self.world.path("leases.db"), timeout=LONG)
            with contextlib.closing(other), other:
                other.execute(f"insert into {self.table} values (1)")

        def lock():
            with self.open(holder="b", store_timeout=LONG).lock("v"):
                pass

        def linger(n):
            if n == 0:
                waiters.extend(map(meanwhile, (write, lock)))
            if n > 100 and all(x.done() for x in waiters):
                self.leases.stop()
            time.sleep(0.02)

        waiters = []
        with self.assertRaises(leasehold.Interrupted), \
                self.leases.hold("w") as job:
            job._pause = mock.AsyncMock(wraps=job._pause)
            job.each(range(5000), linger, transaction=self.connect())
        self.assertEqual([x.result() for x in waiters], [None, None])
        # SQLite's own wait polls every 0.1 s, and must not depend on luck.
        self.assertGreater(max(x.args[0] for x in job._pause.mock_calls), 0.1)

    def test_the_jobs_of_one_loop_take_turns_with_blocking_connections(self):
        async def run(name):
            async def insert(n):
                await asyncio.sleep(0.01)
                db.execute(f"insert into {self.table} values ({n})")

            db = self.connect(timeout=LONG)
            await self.leases.run_async(name, lambda job: job.each(
                range(2), insert, transaction=db))
            self.assertEqual(db.execute("pragma busy_timeout").fetchone(),
                             (LONG * 1000,))

        async def main():
            await asyncio.gather(run("v"), run("w"))

        asyncio.run(main())
        self.assertEqual(self.rows(), [0, 0, 1, 1])

    def test_an_item_begins_with_a_renewed_lease(self):
        def note_end(_):
            ends.append(job.window_left + time.monotonic())

        ends = []
        with mock.patch("leasehold._steps.turns.RENEWAL_FRACTION", 0), \
                self.open(ttl=3600).hold("w") as job:
            first_end = time.monotonic() + job.window_left
            time.sleep(0.2)
            job.each([1], note_end, transaction=self.connect())
        self.assertGreater(ends[0], first_end + 0.1)

    def test_an_item_that_outlasts_the_lease_is_undone_and_names_ttl(self):
        def insert(job, db):
            db.execute(f"insert into {self.table} values (1)")
            return job.sleep()

        def work(job):
            db = self.connect()
            return job.each([1], lambda _: insert(job, db), transaction=db)

        leases = self.open(ttl=3)
        with self.assertRaisesRegex(leasehold.LeaseLost, "raise ttl"):
            leases.run("w", work)
        with self.assertRaisesRegex(leasehold.LeaseLost, "raise ttl"):
            asyncio.run(leases.run_async("v", work))
        self.assertEqual(self.rows(), [])

    def test_a_cursor_with_unread_rows_is_named(self):
        self.sql(f"insert into {self.table} values (1), (2), (3)")
        db = self.connect()
        cursor = db.execute(f"select n from {self.table}")
        with self.assertRaisesRegex(leasehold.Error, "unread rows"):
            self.leases.run("w", lambda job: job.each(
                [1], self.fail, transaction=db))
        cursor.close()
