# SPDX-License-Identifier: Apache-2.0
"""Begins and ends the transactions of `each` on the user's connection."""

from collections.abc import Awaitable
from functools import partial
from importlib import import_module
from typing import Any, Callable

from ._drivers import Asyncpg, Driver
from ._errors import error
from ._frameworks import Django, driver_of, is_peewee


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

    def __init__(self, db: Any, is_async: bool) -> None:
        self._db, self._opener = db, opener_of(db, is_async)
        self._open: Any = None

    def driver(self) -> Driver:
        driver = driver_of(self._db)
        driver.remedy = "turn autocommit off for job.each"
        return driver

    async def begin(self) -> None:
        if self._opener:
            manager = self._opener()
            if hasattr(manager, "__aenter__"):
                await manager.__aenter__()
            else:
                manager.__enter__()
            self._open = manager

    async def commit(self) -> None:
        if self._opener:
            return await self._leave(None, None, None)
        await settle(self._db.commit())

    async def roll_back(self) -> None:
        if self._opener:
            return await self._leave(Undo, Undo(), None)
        await settle(self._db.rollback())

    async def refuse_autocommit(self) -> None:
        """Call it between two transactions. Inside one, a connection does not
        show that it is in autocommit mode."""
        if not self._opener:
            driver = self.driver()
            await driver.prepare_async(driver.refuse_autocommit)

    async def _leave(self, *ending: object) -> None:
        manager, self._open = self._open, None
        if hasattr(manager, "__aexit__"):
            await manager.__aexit__(*ending)
        elif manager is not None:
            manager.__exit__(*ending)
