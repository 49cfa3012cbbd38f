# SPDX-License-Identifier: Apache-2.0
"""Begins and ends the transactions of `each` on the user's connection."""

import time
from collections.abc import Awaitable
from contextlib import suppress
from functools import partial
from importlib import import_module
from typing import Any, Callable, NamedTuple

from .._checkpoints.drivers import Asyncpg, Driver
from .._checkpoints.frameworks import Django, driver_of, is_peewee
from .._checkpoints.transaction import first_line_of, routine_of
from .._errors import error
from .tracker import StepTracker
from .write_lock import take_write_lock

ADVICE_ON_SQLITE = ("on SQLite no lease is renewed during a transaction, so "
                    "each call of job.each must be shorter than the ttl; "
                    "raise ttl, or make the calls shorter")


class Sentinel(NamedTuple):
    """Something that lasts only as long as its transaction. Without it,
    `require` fails with an error that quotes SENTINEL, in any language."""

    put: str
    require: str


SENTINEL = "leasehold_item"
SAVEPOINT = Sentinel(f"savepoint {SENTINEL}", f"release savepoint {SENTINEL}")
#: After a savepoint, PostgreSQL would not let the item set its isolation.
SETTING = Sentinel("set local leasehold.item = 1",
                   "select cast(coalesce(nullif(current_setting("
                   f"'leasehold.item', true), ''), '{SENTINEL}') as int)")
SENTINEL_OF = {"sqlite": SAVEPOINT, "mysql": SAVEPOINT, "postgresql": SETTING}


class Undo(Exception):
    """Makes a framework roll its transaction back."""


async def settle(result: object) -> None:
    if isinstance(result, Awaitable):
        await result


def is_refusal(problem: BaseException) -> bool:
    """Whether a commit has failed for a deferred constraint. Other errors may
    leave its outcome unknown."""
    return any(x.__name__.startswith("Integrity")
               for x in type(problem).__mro__)


def opener_of(db: Any, is_async: bool) -> Callable[[], Any] | None:
    """For a connection that has transactions only inside a context manager,
    returns what makes that."""
    opener: Callable[[], Any]
    if is_peewee(db):
        opener, is_open = db.atomic, db.in_transaction()
    elif (driver := driver_of(db)).is_async and not is_async:
        raise TypeError("the connection in transaction= is asynchronous; "
                        "write `await leases.run_async(...)`, or `async with`")
    elif isinstance(driver, Django):
        if is_async:
            raise TypeError("Django has no transactions under asyncio; write "
                            "`await sync_to_async(leases.run)(...)`")
        db, is_open = driver.db, driver.db.in_atomic_block
        if not is_open and not db.get_autocommit():
            return None
        atomic = import_module("django.db.transaction").atomic
        opener = partial(atomic, db.alias)
    elif isinstance(driver, Asyncpg):
        opener, is_open = db.transaction, db.is_in_transaction()
    elif not hasattr(db, "commit"):  # A connection of SQLAlchemy 1.4.
        opener, is_open = db.begin, db.in_transaction()
    else:
        return None
    if is_open:
        raise error("invalid_argument",
                    "the connection in transaction= is inside a transaction, "
                    "so job.each cannot commit an item; call it outside")
    return opener


class Transactions:
    """One transaction after another."""

    def __init__(self, db: Any, tracker: StepTracker,
                 table: str | None) -> None:
        self._db = db
        self._tracker = tracker
        self._table = table
        self._opener = opener_of(db, tracker.is_async)
        self._open: Any = None
        self._dialect = ""
        # Whether the leases are in this database.
        self._has_leases = tracker.job._grant.store != "memory" or bool(table)
        # Since when the open transaction has SQLite's write lock.
        self._locked_at: float | None = None
        # Whether the driver or a framework believes that it has begun one.
        self._expects_transaction = False

    def driver(self) -> Driver:
        driver = driver_of(self._db)
        driver.remedy = "turn autocommit off for job.each"
        return driver

    async def begin(self) -> None:
        """On a server, the next statement may be what begins the transaction.
        Call `roll_back` also if this raises."""
        if self._opener:
            manager = self._opener()
            if hasattr(manager, "__aenter__"):
                await manager.__aenter__()
            else:
                manager.__enter__()
            self._open = manager
        driver = self.driver()
        below = await driver.connect()
        self._dialect = driver.dialect
        if self._dialect != "sqlite":
            return
        await self.refuse_autocommit()
        self._expects_transaction = below.has_begun()
        if self._has_leases:
            # This refuses another kind of store before anything is committed.
            routine_of(self._tracker.job._grant, self._table)
            self._tracker.job._advice_on_loss = ADVICE_ON_SQLITE
            await take_write_lock(below, self._tracker)
            self._locked_at = time.monotonic()
        elif not below.has_begun():
            await below.send("begin immediate")

    async def put_sentinel(self) -> None:
        """Call it before the item. The statement also makes a driver begin the
        transaction, so that a savepoint of the item lies inside."""
        if self._dialect in SENTINEL_OF:
            await self.driver().send(SENTINEL_OF[self._dialect].put)

    async def has_sentinel(self) -> bool:
        """Whether the transaction is still the one that got the sentinel."""
        try:
            if self._dialect in SENTINEL_OF:
                await self.driver().send(SENTINEL_OF[self._dialect].require)
        except Exception as problem:
            if SENTINEL not in first_line_of(problem):
                raise
            return False
        return True

    async def commit(self) -> None:
        self._note_end()
        if self._opener:
            return await self._leave(None, None, None)
        await settle(self._db.commit())

    async def roll_back(self) -> None:
        if self._expects_transaction:
            # SQLite fails a rollback without one, and sqlite3 would then
            # commit each later statement by itself.
            with suppress(Exception):
                if not (below := await self.driver().connect()).has_begun():
                    await below.send("begin")
        self._note_end()
        if self._opener:
            return await self._leave(Undo, Undo(), None)
        await settle(self._db.rollback())

    async def refuse_autocommit(self) -> None:
        """Call it between two transactions. Inside one, a connection does not
        show that it is in autocommit mode."""
        if not self._opener:
            driver = self.driver()
            await driver.prepare_async(driver.refuse_autocommit)

    def _note_end(self) -> None:
        self._expects_transaction = False
        if self._locked_at is not None:
            held = time.monotonic() - self._locked_at
            self._tracker.job._turns.note_held(held)
            self._locked_at = None

    async def _leave(self, *ending: object) -> None:
        manager, self._open = self._open, None
        if hasattr(manager, "__aexit__"):
            await manager.__aexit__(*ending)
        elif manager is not None:
            manager.__exit__(*ending)
