# SPDX-License-Identifier: Apache-2.0
"""The ways in which programs open a transaction.

Each gives a function for one transaction. That inserts a number into a table,
and yields the object for `checkpoint_in`. Run as a script, this file counts in
one of these ways until a kill ends it: WAY TABLE STEPS SEED.
"""

import asyncio
import contextlib
import os
import random
import signal
import sys
from urllib.parse import urlsplit

import leasehold

ENGINES = {"sqlite": ("sqlite", "sqlite+aiosqlite"),
           "postgresql": ("postgresql+psycopg2", "postgresql+asyncpg"),
           "mysql": ("mysql+mysqldb", "mysql+aiomysql")}


def engine_url(url, is_async):
    kind, _, rest = url.partition("://")
    return f"{ENGINES[kind][is_async]}://{'/' * (kind == 'sqlite')}{rest}"


def login(url):
    at = urlsplit(url)
    return {"host": at.hostname, "port": at.port, "user": at.username,
            "password": at.password}


def django_connection(url):
    from django import conf, db
    at = urlsplit(url)
    if not conf.settings.configured:
        engine = at.scheme.replace("sqlite", "sqlite3")
        conf.settings.configure(DEBUG=True, DATABASES={"default": {
            "ENGINE": f"django.db.backends.{engine}",
            **{key.upper(): x for key, x in login(url).items()}}})
    db.connection.settings_dict["NAME"] = at.path[at.scheme != "sqlite":]
    return db.connection


@contextlib.contextmanager
def django(url):
    from django.db import transaction

    @contextlib.contextmanager
    def step(insert):
        with transaction.atomic():
            db.cursor().execute(insert)
            yield db

    with contextlib.closing(django_connection(url)) as db:
        yield step


@contextlib.contextmanager
def engine_of(url, **options):
    import sqlalchemy
    engine = sqlalchemy.create_engine(engine_url(url, False), **options)
    try:
        yield engine
    finally:
        engine.dispose()


@contextlib.contextmanager
def session(url):
    from sqlalchemy import orm, text

    @contextlib.contextmanager
    def step(insert):
        with db.begin():
            db.execute(text(insert))
            yield db

    with engine_of(url) as engine:
        db = orm.scoped_session(orm.sessionmaker(engine))
        yield step


@contextlib.contextmanager
def core(url, unwrap=lambda db: db):
    @contextlib.contextmanager
    def step(insert):
        with engine.begin() as db:
            db.exec_driver_sql(insert)
            yield unwrap(db)

    with engine_of(url) as engine:
        yield step


def pooled(url):
    return core(url, lambda db: db.connection)


@contextlib.contextmanager
def peewee(url):
    from playhouse.db_url import connect

    @contextlib.contextmanager
    def step(insert):
        with db.atomic():
            db.execute_sql(insert)
            yield db

    with contextlib.closing(connect(url.replace(":///", ":////"))) as db:
        yield step


@contextlib.asynccontextmanager
async def async_session(url, level="session"):
    from sqlalchemy import text
    from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
    engine = create_async_engine(engine_url(url, True))

    @contextlib.asynccontextmanager
    async def step(insert):
        async with AsyncSession(engine) as db, db.begin():
            await db.execute(text(insert))
            below = await db.connection()
            yield {"session": db, "core": below, "driver": (
                await below.get_raw_connection()).driver_connection}[level]

    try:
        yield step
    finally:
        await engine.dispose()


def async_run_sync(url):
    return async_session(url)


def async_core(url):
    return async_session(url, "core")


def async_driver(url):
    return async_session(url, "driver")


@contextlib.asynccontextmanager
async def async_pool(url):
    import asyncpg

    @contextlib.asynccontextmanager
    async def step(insert):
        async with pool.acquire() as db, db.transaction():
            await db.execute(insert)
            yield db

    async with asyncpg.create_pool(url, min_size=1) as pool:
        yield step


def count(way, url, hold, table, steps, meanwhile=lambda: None):
    """Counts up to `steps`, with one transaction for each step. Calls
    `meanwhile` before each checkpoint, before each commit, and after it."""
    async def count_async():
        async with globals()[way](url) as step, hold as job:
            while (n := await job.read_state() or 0) < steps:
                async with step(f"insert into {table} values ({n})") as db:
                    meanwhile()
                    if way == "async_run_sync":
                        await db.run_sync(job.checkpoint_in, n + 1)
                    else:
                        await job.checkpoint_in(db, n + 1)
                    meanwhile()
                meanwhile()

    def count_with(block):
        with globals()[way.removeprefix("thread_")](url) as step, block as job:
            while (n := job.state or 0) < steps:
                with step(f"insert into {table} values ({n})") as db:
                    meanwhile()
                    job.checkpoint_in(db, n + 1)
                    meanwhile()
                meanwhile()

    async def count_on_thread():
        async with hold as job:
            await asyncio.to_thread(count_with, contextlib.nullcontext(job))

    if way.startswith("async"):
        return asyncio.run(count_async())
    if way.startswith("thread"):
        return asyncio.run(count_on_thread())
    count_with(hold)


def main(way, table, steps, seed):
    # The seed decides at which of the three points of a step the kill comes.
    chances = iter(range(3 * random.Random(seed).randrange(100, 200)
                         + int(seed)))

    def maybe_die():
        if next(chances, None) is None:
            os.kill(os.getpid(), signal.SIGKILL)

    count(way, os.environ["LEASEHOLD_STORE"].partition("?")[0],
          leasehold.open(ttl=3).lead(way), table, int(steps), maybe_die)


if __name__ == "__main__":
    main(*sys.argv[1:])
