# SPDX-License-Identifier: Apache-2.0
"""Finds the Driver for a connection, or for what a framework wraps it in."""

import sys
from functools import partial
from importlib import import_module
from typing import Any, Callable
from weakref import WeakKeyDictionary

from .._errors import error
from .drivers import DRIVERS, Asyncpg, Driver, Sqlite, autocommit_refusal
from .transaction import STATEMENTS, Call


class HiddenBytes(bytes):
    """Bytes with a masked repr, because SQLAlchemy shows the values of a
    statement in its errors and its log."""

    def __repr__(self) -> str:
        return "<checkpoint>"


class HiddenText(str):
    def __repr__(self) -> str:
        return "<checkpoint>"


class Django(Driver):
    remedy = "call this inside `with transaction.atomic()`"

    def __init__(self, connection: Any) -> None:
        # `django.db.connection` is a proxy for a different connection in each
        # thread, so get the real one.
        if not hasattr(connection.__class__, "vendor"):
            connection = sys.modules["django.db"].connections[connection.alias]
        super().__init__(connection)
        self.dialect = self.db.vendor

    def commits_by_itself(self) -> bool:
        return not self.db.in_atomic_block and bool(self.db.get_autocommit())

    def has_begun(self) -> bool:
        return bool(self.db.in_atomic_block
                    or driver_of(self.db.connection).has_begun())

    def execute(self, call: Call) -> None:
        """Uses the driver's connection directly, because Django's own cursor
        would log the state."""
        self.db.validate_no_broken_transaction()
        self.db.ensure_connection()
        try:
            with self.db.wrap_database_errors:
                driver_of(self.db.connection).execute(call)
        except Exception:
            if self.db.in_atomic_block:
                self.db.set_rollback(True)
            raise

    async def send(self, text: str, *values: Any) -> None:
        self.db.validate_no_broken_transaction()
        below = await self.connect()
        with self.db.wrap_database_errors:
            await below.send(text, *values)

    async def connect(self) -> Driver:
        self.db.ensure_connection()
        return driver_of(self.db.connection)


#: For each connection of SQLAlchemy: how the transaction of its last
#: checkpoint has ended. The list is empty until then.
endings: WeakKeyDictionary[Any, list[str]] = WeakKeyDictionary()


def note_ending(ending: str, connection: Any) -> None:
    if endings.get(connection) == []:
        endings[connection].append(ending)


def connection_of(session: Any) -> Any:
    """Returns the connection of a session, even if the session is bound to its
    only engine through the classes that it maps."""
    if not hasattr(session, "flush"):
        return session  # It is a connection already.
    # SQLAlchemy 1.4 has no public attribute for a session's binds.
    binds = getattr(session, "binds", getattr(session, "_Session__binds", {}))
    if session.bind is None and len(engines := set(binds.values())) == 1:
        return session.connection(bind_arguments={"bind": engines.pop()})
    return session.connection()


def is_legacy(connection: Any) -> bool:
    """Whether the connection has the default behaviour of SQLAlchemy 1.4,
    which commits each statement outside of `begin`."""
    return bool(sys.modules["sqlalchemy"].__version__.startswith("1.")
                and not isinstance(
                    connection, import_module("sqlalchemy.future").Connection))


class Alchemy(Driver):
    """A session or a connection of SQLAlchemy, with any driver below."""

    placeholders = ":work", ":token", ":state"

    def __init__(self, given: Any) -> None:
        is_scoped = hasattr(given, "session_factory")
        super().__init__(given() if is_scoped else given)
        self.connection: Any = None
        # The connection or session for blocking calls. For an async one, this
        # is replaced by its blocking form inside `run_sync`.
        self._blocking = self.db
        self._ending: list[str] = []

    def commits_by_itself(self) -> bool:
        self.connection = connection_of(self._blocking)
        if not self.connection.in_transaction() and is_legacy(self.connection):
            return True
        pooled = self.connection.connection
        below = find_driver(pooled.driver_connection)
        # SQLAlchemy's adapter for asyncpg begins a transaction only with the
        # first statement, so ask the adapter and not the driver.
        if below is None or isinstance(below, Asyncpg):
            return Driver(pooled.dbapi_connection).commits_by_itself()
        if below.is_async:
            pooled.dbapi_connection.run_async(lambda _: below.fetch_status())
        return below.commits_by_itself()

    def has_begun(self) -> bool:
        if self.connection.closed or self.connection.invalidated:
            return False
        return bool(self.connection.in_transaction())

    def has_seen_rollback(self) -> bool:
        return self._ending == ["rollback"]

    def check(self) -> None:
        # Flush pending changes first. The checkpoint locks the lease's record,
        # so it should be the last statement.
        if hasattr(self._blocking, "flush"):
            self._blocking.flush()
        self._connect()
        if self.dialect not in STATEMENTS:
            raise error("invalid_argument",
                        f"{self.dialect} has no checkpoint routine; call "
                        "job.checkpoint after the commit")
        super().check()

    def _connect(self) -> None:
        self.connection = connection_of(self._blocking)
        self.dialect = self.connection.dialect.name.replace("mariadb", "mysql")

    async def connect(self) -> Driver:
        await self.prepare_async(self._connect)
        below = self.connection.connection.driver_connection
        unknown = Sqlite if self.dialect == "sqlite" else Driver
        return find_driver(below) or unknown(below)

    async def send(self, text: str, *values: Any) -> None:
        def send_blocking() -> None:
            connection = connection_of(self._blocking)
            connection.exec_driver_sql(text, *values).close()

        await self.prepare_async(send_blocking)

    def execute_once(self, call: Call) -> None:
        text, (work, token, state) = call.render(self.dialect,
                                                 self.placeholders)
        hidden = (HiddenText(state) if isinstance(state, str)
                  else HiddenBytes(state))
        # The values are passed separately from the text, so that SQLAlchemy
        # gives them no types, which would convert them.
        self.connection.execute(
            sys.modules["sqlalchemy"].text(text),
            {"work": work, "token": token, "state": hidden}).close()
        if self.connection not in endings:
            for ending in "commit", "rollback":
                sys.modules["sqlalchemy.event"].listen(
                    self.connection, ending, partial(note_ending, ending))
        endings[self.connection] = self._ending

    async def prepare_async(self, check: Callable[[], None]) -> None:
        def check_blocking(given: Any) -> None:
            self._blocking = given
            check()

        if not self.is_async:
            return check()
        await self.db.run_sync(check_blocking)

    async def execute_async(self, call: Call) -> None:
        if not self.is_async:
            return self.execute(call)
        await self.db.run_sync(lambda _: self.execute(call))


class SqliteOfPeewee(Sqlite):
    def execute(self, call: Call) -> None:
        """Begins a new transaction if a refused checkpoint has ended the old
        one. Otherwise peewee's rollback would fail, and its error would hide
        the lost lease."""
        try:
            super().execute(call)
        except Exception:
            if not self.has_begun():
                self.db.execute("begin")
            raise


def is_peewee(given: Any) -> bool:
    return hasattr(given, "atomic") and any(
        x.__module__ == "peewee" for x in given.__class__.__mro__)


def below_peewee(database: Any) -> Driver | None:
    if not database.in_transaction():
        raise autocommit_refusal("call this inside `with database.atomic()`")
    below = find_driver(database.connection())
    return SqliteOfPeewee(below.db) if isinstance(below, Sqlite) else below


def find_driver(given: Any) -> Driver | None:
    can_commit = hasattr(given, "commit") or hasattr(given, "transaction")
    # This uses `__class__` and not `type`, so that it sees through the proxies
    # of tracing libraries.
    for kind in given.__class__.__mro__ if can_commit else ():
        package = str(kind.__module__).partition(".")[0]
        if package in DRIVERS and hasattr(given, "cursor"):
            return DRIVERS[package](given)
        if package == "django" and hasattr(given, "vendor"):
            return Django(given)
        if package == "peewee":
            return below_peewee(given)
        if package == "sqlalchemy" and hasattr(given, "driver_connection"):
            return find_driver(given.driver_connection)
        if package == "sqlalchemy" and hasattr(given, "begin_nested"):
            return Alchemy(given)
    inner = getattr(given, "__wrapped__", None)
    return None if inner is None else find_driver(inner)


def driver_of(given: Any) -> Driver:
    if driver := find_driver(given):
        return driver
    raise TypeError(f"{type(given)} has no transaction to join; pass Django's "
                    "connection, a session or connection of SQLAlchemy, or "
                    f"the driver's own connection ({', '.join(DRIVERS)})")
