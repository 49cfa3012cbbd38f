# SPDX-License-Identifier: Apache-2.0
"""What `checkpoint_in` needs of the connection of each database driver."""

from contextlib import closing, suppress
from typing import Any

from . import _sqlite as sqlite
from ._errors import Error, error
from ._library import library
from ._transaction import Call


def autocommit_refusal(remedy: str) -> Error:
    return error("invalid_argument",
                 "this connection commits each statement by itself, so the "
                 f"checkpoint would protect no earlier write; {remedy}")


class Driver:
    """A connection after PEP 249, or its asynchronous counterpart."""

    dialect = ""
    marks = "%s", "%s", "%s"
    remedy = "turn autocommit off, or begin a transaction"

    def __init__(self, connection: Any) -> None:
        self.db = connection
        self.is_async = hasattr(connection, "__aenter__")
        self.loan: Any = None  # A pool's handle, which rolls back at its end.

    def commits_by_itself(self) -> bool:
        return getattr(self.db, "autocommit", None) is True

    def has_begun(self) -> bool:
        """Whether a transaction is open. This may raise after a close."""
        return False

    def is_open(self) -> bool:
        """This may raise in the same way."""
        return False

    def is_in_transaction(self) -> bool:
        """The lock of that transaction would look like an outage, but no wait
        would end it."""
        with suppress(Exception):
            return self.has_begun()
        return False

    def is_rolled_back_by_hand(self) -> bool:
        """Whether the program itself has ended a transaction that was not
        committed. A close does that too, and so does the end of a session."""
        with suppress(Exception):
            return self.is_open() and getattr(self.loan, "is_valid", True)
        return False

    def has_seen_rollback(self) -> bool:
        """Most drivers do not tell how the routine's transaction ended."""
        return False

    def check(self) -> None:
        if self.commits_by_itself():
            raise autocommit_refusal(self.remedy)
        if (self.dialect == "sqlite" and library.cache_info().currsize
                and sqlite.has_two_copies()):
            raise sqlite.refusal("the file of the leases")

    def prepare(self) -> None:
        """Does all that precedes the call of the routine."""
        if self.is_async:
            raise TypeError("this connection needs a job of `async with`")
        self.check()

    def execute(self, call: Call) -> None:
        with closing(self.db.cursor()) as cursor:
            cursor.execute(*call.render(self.dialect, self.marks))

    async def prepare_async(self) -> None:
        self.check()

    async def execute_async(self, call: Call) -> None:
        if not self.is_async:
            return self.execute(call)
        async with self.db.cursor() as cursor:
            await cursor.execute(*call.render(self.dialect, self.marks))


class Sqlite(Driver):
    dialect, marks = "sqlite", ("?", "?", "?")

    def commits_by_itself(self) -> bool:
        return not self.has_begun() and (
            self.db.isolation_level is None or super().commits_by_itself())

    def has_begun(self) -> bool:
        return bool(self.db.in_transaction)

    def is_open(self) -> bool:
        return self.db.in_transaction is not None


class Psycopg(Driver):
    dialect = "postgresql"

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        if "RawCursor" in repr(connection.cursor_factory):
            self.marks = Asyncpg.marks

    def commits_by_itself(self) -> bool:
        return bool(self.db.autocommit and not self.db.info.transaction_status)

    def has_begun(self) -> bool:
        return self.is_open() and bool(self.db.info.transaction_status)

    def is_open(self) -> bool:
        return not self.db.closed


class Asyncpg(Driver):
    dialect, marks = "postgresql", ("$1", "$2", "$3")
    remedy = "call this inside `async with connection.transaction()`"

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        self.is_async = True

    def commits_by_itself(self) -> bool:
        return not self.db.is_in_transaction()

    def has_begun(self) -> bool:
        return self.is_open() and bool(self.db.is_in_transaction())

    def is_open(self) -> bool:
        return not self.db.is_closed()

    async def execute_async(self, call: Call) -> None:
        text, values = call.render(self.dialect, self.marks)
        await self.db.execute(text, *values)


class PyMySql(Driver):
    dialect = "mysql"

    def commits_by_itself(self) -> bool:
        if not self.db.get_autocommit():
            return False
        if not self.is_async:
            self.db.ping(reconnect=False)  # An error leaves the status stale.
        return not self.has_begun()

    def has_begun(self) -> bool:
        in_transaction = 1
        return self.is_open() and bool(self.db.server_status & in_transaction)

    def is_open(self) -> bool:
        return bool(not self.db.closed if self.is_async else self.db.open)

    async def prepare_async(self) -> None:
        if self.is_async and self.db.get_autocommit():
            await self.db.ping(reconnect=False)
        self.check()


class MySqlClient(Driver):
    dialect = "mysql"

    def commits_by_itself(self) -> bool:
        return bool(self.db.get_autocommit() and not self.has_begun())

    def has_begun(self) -> bool:
        """The driver hides the status. Only a transaction refuses this
        statement, which otherwise asks for the default."""
        in_transaction = 1568
        try:
            with closing(self.db.cursor()) as cursor:
                cursor.execute("set transaction read write")
        except self.db.Error as why:
            if why.args[0] != in_transaction:
                raise
            return True
        return False

    def is_open(self) -> bool:
        return bool(self.db.open)


#: By the package of the connection's class.
DRIVERS = {"sqlite3": Sqlite, "aiosqlite": Sqlite, "psycopg": Psycopg,
           "psycopg2": Psycopg, "asyncpg": Asyncpg, "pymysql": PyMySql,
           "aiomysql": PyMySql, "MySQLdb": MySqlClient}
