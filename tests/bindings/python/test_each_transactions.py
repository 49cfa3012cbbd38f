# SPDX-License-Identifier: Apache-2.0
"""job.each(transaction=...), with each kind of connection."""

import asyncio
import contextlib
import inspect
import sqlite3
import unittest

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
from holders import LONG, HolderTest
from leasehold.testing import Store
from playhouse import db_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker


def through_cursor(db):
    return db, lambda sql: db.cursor().execute(sql)


def through_text(db):
    return db, lambda sql: db.execute(sqlalchemy.text(sql))


async def settled(result):
    return await result if inspect.isawaitable(result) else result


class Transactions(HolderTest):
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
