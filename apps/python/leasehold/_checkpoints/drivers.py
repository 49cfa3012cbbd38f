# SPDX-License-Identifier: Apache-2.0
"""What `checkpoint_in` needs of the connection of each database driver."""

import sys
from contextlib import closing, contextmanager, suppress
from itertools import chain
from typing import Any, Callable, Iterator

from .._errors import Error, error
from .._native import sqlite
from .._native.library import library
from .transaction import Call, lacks_snapshot_setting


def autocommit_refusal(remedy: str) -> Error:
    return error("invalid_argument",
                 "this connection commits each statement by itself, so the "
                 f"checkpoint would protect no earlier write; {remedy}")


class Driver:
    """Wraps a PEP 249 connection, or its asynchronous counterpart.

    The connection belongs to the user. Only calls that run inside one of the
    user's, such as `prepare`, `execute` and `send`, may send anything on it.
    """

    dialect = ""
    placeholders = "%s", "%s", "%s"
    remedy = "turn autocommit off, or begin a transaction"

    def __init__(self, connection: Any) -> None:
        self.db = connection
        self.is_async = hasattr(connection, "__aenter__")

    def commits_by_itself(self) -> bool:
        return getattr(self.db, "autocommit", None) is True

    def has_begun(self) -> bool:
        """Whether a transaction may be open. Drivers that cannot tell may
        answer True. This may raise after a close."""
        return False

    def may_be_in_transaction(self) -> bool:
        with suppress(Exception):
            return self.has_begun()
        return False

    def has_seen_rollback(self) -> bool:
        """Whether the transaction of the last checkpoint is known to have been
        rolled back. Most drivers do not tell."""
        return False

    def refuse_autocommit(self) -> None:
        if self.commits_by_itself():
            raise autocommit_refusal(self.remedy)

    @contextmanager
    def only_refusing_autocommit(self) -> Iterator[None]:
        """Suppresses all errors but leasehold's own. With a store in memory,
        the connection may be a mock, or closed."""
        try:
            yield
        except Error:
            raise
        except Exception:
            pass

    def check(self) -> None:
        self.refuse_autocommit()
        if (self.dialect == "sqlite" and library.cache_info().currsize
                and sqlite.has_two_copies()):
            raise sqlite.refusal("the file of the leases")

    def prepare(self, check: Callable[[], None]) -> None:
        """Runs the checks that precede the call of the SQL routine."""
        if self.is_async:
            raise TypeError("this connection needs a job of `async with`")
        check()

    def execute(self, call: Call) -> None:
        try:
            self.execute_once(call)
        except Exception as problem:
            if not lacks_snapshot_setting(problem):
                raise
            self.execute_once(call._replace(prefix=""))

    def execute_once(self, call: Call) -> None:
        with closing(self.db.cursor()) as cursor:
            cursor.execute(*call.render(self.dialect, self.placeholders))

    async def fetch_status(self) -> None:
        """Gets what `commits_by_itself` needs from an asynchronous driver."""

    async def prepare_async(self, check: Callable[[], None]) -> None:
        if self.is_async:
            await self.fetch_status()
        check()

    async def execute_async(self, call: Call) -> None:
        if not self.is_async:
            return self.execute(call)
        try:
            await self.send(*call.render(self.dialect, self.placeholders))
        except Exception as problem:
            if not lacks_snapshot_setting(problem):
                raise
            call = call._replace(prefix="")
            await self.send(*call.render(self.dialect, self.placeholders))

    async def send(self, text: str, *values: Any) -> None:
        """Runs a statement. `values` is nothing, or the tuple of its values.
        On a blocking connection this never suspends."""
        if self.is_async:
            async with self.db.cursor() as cursor:
                await cursor.execute(text, *values)
        else:
            with closing(self.db.cursor()) as cursor:
                cursor.execute(text, *values)

    async def connect(self) -> "Driver":
        """Returns the driver below all frameworks. Until this call, `dialect`
        may be unknown."""
        return self


class AutocommitProbe:
    """A parameter for sqlite3 that reads `autocommit` when it is converted."""

    def __init__(self, connection: Any) -> None:
        self._connection, self.is_on = connection, False

    def __conform__(self, protocol: object) -> int:
        self.is_on = self._connection.autocommit is True
        return 0


class Sqlite(Driver):
    dialect, placeholders = "sqlite", ("?", "?", "?")
    _has_autocommit = False

    def commits_by_itself(self) -> bool:
        return not self.has_begun() and (
            self.db.isolation_level is None or self._has_autocommit
            or super().commits_by_itself())

    async def fetch_status(self) -> None:
        """Reads `autocommit`, which only aiosqlite's own thread may do. That
        thread converts a statement's parameters, so a parameter reads it."""
        if sys.version_info < (3, 12) or self.has_begun():
            return
        async with self.db.cursor() as cursor:
            probe = AutocommitProbe(cursor.connection)
            await cursor.execute("select ?", [probe])
        self._has_autocommit = probe.is_on

    def has_begun(self) -> bool:
        return bool(self.db.in_transaction)


class Psycopg(Driver):
    dialect = "postgresql"

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        factory = connection.cursor_factory
        if "RawCursor" in repr(getattr(factory, "__mro__", factory)):
            self.placeholders = Asyncpg.placeholders

    def commits_by_itself(self) -> bool:
        return bool(self.db.autocommit and not self.db.info.transaction_status)

    def has_begun(self) -> bool:
        return not self.db.closed and bool(self.db.info.transaction_status)


class Asyncpg(Driver):
    dialect, placeholders = "postgresql", ("$1", "$2", "$3")
    remedy = "call this inside `async with connection.transaction()`"

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        self.is_async = True

    def commits_by_itself(self) -> bool:
        return not self.db.is_in_transaction()

    def has_begun(self) -> bool:
        return not self.db.is_closed() and bool(self.db.is_in_transaction())

    async def send(self, text: str, *values: Any) -> None:
        await self.db.execute(text, *chain(*values))


class PyMySql(Driver):
    dialect = "mysql"

    def commits_by_itself(self) -> bool:
        if not self.db.get_autocommit():
            return False
        if not self.is_async:
            # The ping refreshes the transaction status, which is stale after
            # an error.
            self.db.ping(reconnect=False)
        return not self.has_begun()

    def has_begun(self) -> bool:
        in_transaction = 1
        is_open = not self.db.closed if self.is_async else self.db.open
        return bool(is_open and self.db.server_status & in_transaction)

    async def fetch_status(self) -> None:
        if self.db.get_autocommit():
            await self.db.ping(reconnect=False)


class MySqlClient(Driver):
    dialect = "mysql"

    def commits_by_itself(self) -> bool:
        return self.db.get_autocommit() is True and not self._ask_if_begun()

    def has_begun(self) -> bool:
        return bool(self.db.open)

    def _ask_if_begun(self) -> bool:
        """Whether a transaction is open. The driver does not tell, so this
        sends a harmless statement that the server refuses only inside a
        transaction."""
        in_transaction = 1568
        try:
            with closing(self.db.cursor()) as cursor:
                cursor.execute("set transaction read write")
        except self.db.Error as why:
            if why.args[0] != in_transaction:
                raise
            return True
        return False


#: The driver for each package that defines a class of connections.
DRIVERS = {"sqlite3": Sqlite, "aiosqlite": Sqlite, "psycopg": Psycopg,
           "psycopg2": Psycopg, "asyncpg": Asyncpg, "pymysql": PyMySql,
           "aiomysql": PyMySql, "MySQLdb": MySqlClient}
