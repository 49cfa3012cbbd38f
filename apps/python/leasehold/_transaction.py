# SPDX-License-Identifier: Apache-2.0
"""The call of the checkpoint routine, for each database driver."""

import ctypes
import functools
import re
import sys
from contextlib import closing
from typing import Any

from ._errors import error
from ._library import library

Call = tuple[str, tuple[str, int, bytes]]

STATEMENTS = {"sqlite3": 'insert into "{}" values (?, ?, ?)',
              "psycopg": 'select "{}"(%s, %s, %s)',
              "psycopg2": 'select "{}"(%s, %s, %s)',
              "pymysql": "call `{}`(unhex(%s), %s, unhex(%s))"}
FENCED = "the lease token is superseded or released"


def driver_of(connection: Any) -> str:
    for kind in type(connection).__mro__:
        driver = str(kind.__module__).partition(".")[0]
        if driver in STATEMENTS and hasattr(connection, "commit"):
            return driver
    raise TypeError(f"{type(connection)} is no connection of sqlite3, psycopg "
                    "or PyMySQL; pass the driver's own connection")


def commits_by_itself(driver: str, connection: Any) -> bool:
    if driver == "sqlite3":
        return not connection.in_transaction and (
            connection.isolation_level is None
            or getattr(connection, "autocommit", None) is True)
    if driver != "pymysql":
        return bool(connection.autocommit
                    and not connection.info.transaction_status)
    if not connection.get_autocommit():
        return False
    connection.ping(reconnect=False)  # An error leaves the status stale.
    in_transaction = 1
    return not connection.server_status & in_transaction


def is_in_transaction(connection: Any) -> bool:
    """As far as the driver knows without asking its server. The lock of that
    transaction would look like an outage, but no wait would end it."""
    if connection is None:
        return False
    driver = driver_of(connection)
    if driver == "pymysql":
        return bool(connection.open and connection.server_status & 1)
    if driver != "sqlite3":
        return bool(not connection.closed
                    and connection.info.transaction_status)
    try:
        return bool(connection.in_transaction)
    except connection.ProgrammingError:  # It is closed.
        return False


@functools.cache
def has_two_sqlites() -> bool:
    pythons = ctypes.CDLL(getattr(sys.modules["_sqlite3"], "__file__", None))
    ours, theirs = (ctypes.cast(getattr(x, "sqlite3_open", 0), ctypes.c_void_p)
                    for x in (library(), pythons))
    return ours.value != theirs.value


def checkpoint_call(connection: Any, table: str, work_id: str, token: int,
                    state: bytes) -> Call:
    driver = driver_of(connection)
    if commits_by_itself(driver, connection):
        raise error("invalid_argument",
                    f"this {driver} connection commits each statement by "
                    "itself, so the checkpoint would protect no earlier "
                    "write; turn autocommit off, or begin a transaction")
    if (driver == "sqlite3" and library.cache_info().currsize
            and has_two_sqlites()):
        raise error("config_invalid",
                    f"{sys.executable} has its own copy of SQLite, and two in "
                    "one process can damage a file; use the system's Python, "
                    "or current_job() under `leasehold run`")
    # The routines of a longer name have a digest in theirs.
    if not re.fullmatch(r"(\w+\.)?\w{1,52}", table, re.ASCII):
        raise ValueError(f"table={table!r} names no checkpoint routine; pass "
                         "what `leasehold schema print --transaction` shows "
                         "before _checkpoint")
    separator = '"."'
    if driver == "pymysql":
        # In hex, which no character set changes.
        work_id, state = work_id.encode().hex(), state.hex().encode()
        separator = "`.`"
    routine = table.replace(".", separator) + "_checkpoint"
    return STATEMENTS[driver].format(routine), (work_id, token, state)


def execute(connection: Any, call: Call) -> None:
    if hasattr(connection, "__aenter__"):
        raise TypeError("this connection needs a job of `async with`")
    with closing(connection.cursor()) as cursor:
        cursor.execute(*call)


def refusal_in(problem: Exception) -> str:
    """Empty for an error that the caller knows best, such as a deadlock."""
    line = str(problem).partition("\n")[0]  # Others may show the state.
    if FENCED in line:
        return FENCED
    return line if "not exist" in line or "no such" in line else ""
