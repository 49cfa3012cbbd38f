# SPDX-License-Identifier: Apache-2.0
"""The call of the checkpoint routine, in each dialect of SQL."""

import re
from typing import NamedTuple

from .._errors import error
from .._run import WITHOUT_ROUTINES, Grant

STATEMENTS = {
    "sqlite": 'insert into "{}" values ({}, {}, {})',
    "postgresql": ('select "{}"(cast({} as text), cast({} as bigint), '
                   'cast({} as bytea))'),
    "mysql": "call `{}`(unhex({}), {}, unhex({}))"}
#: With this setting, which is the default from MariaDB 11.6.2 on, a renewal
#: after the transaction's first read would make the call fail. Only MariaDB
#: 10.11.8 and later read the prefix.
SNAPSHOT_SETTING = "innodb_snapshot_isolation"
WITHOUT_SNAPSHOT = f"/*M!101108 set statement {SNAPSHOT_SETTING}=OFF for */ "
FENCED = "the lease token is superseded or released"


class Call(NamedTuple):
    routine: str
    work_id: str
    token: int
    state: bytes
    #: What precedes the statement on MariaDB and MySQL.
    prefix: str = WITHOUT_SNAPSHOT

    def render(self, dialect: str, placeholders: tuple[str, ...]
               ) -> tuple[str, tuple[str, int, bytes | str]]:
        """The statement with these three placeholders, and their values."""
        separator = "`.`" if dialect == "mysql" else '"."'
        text = STATEMENTS[dialect].format(
            self.routine.replace(".", separator), *placeholders)
        if dialect != "mysql":
            return text, (self.work_id, self.token, self.state)
        # MySQL gets both values in hex, which no character set conversion can
        # change.
        work_id, state = self.work_id.encode().hex(), self.state.hex()
        return self.prefix + text, (work_id, self.token, state)


def lacks_snapshot_setting(problem: Exception) -> bool:
    """Whether the server has refused the prefix, as some versions of MariaDB
    from 11.0 to 11.4.1 do. The transaction is then unharmed."""
    return SNAPSHOT_SETTING in first_line_of(problem)


def first_line_of(problem: Exception) -> str:
    """Later lines may quote the statement, and the checkpoint's state."""
    return str(problem).partition("\n")[0]


def routine_of(grant: Grant, table: str | None) -> str:
    if grant.store in WITHOUT_ROUTINES and not table:
        raise error("invalid_argument",
                    f"the lease of {grant.work_id!r} is in a {grant.store} "
                    "store, which takes no part in your transaction; keep "
                    "the leases in the connection's PostgreSQL, MySQL or "
                    "SQLite database, or call job.checkpoint after the commit")
    table = table or grant.table or "leasehold_leases"
    # For a table with a longer name, the routine's name contains a digest, and
    # cannot be derived here.
    if not re.fullmatch(r"(\w+\.)?\w{1,52}", table, re.ASCII):
        raise ValueError(f"the table {table!r} names no checkpoint routine; "
                         "pass as table= what `leasehold schema print "
                         "--transaction` shows before _checkpoint")
    return f"{table}_checkpoint"


def refusal_in(problem: Exception) -> str:
    """Returns why the routine has refused the call. The result is empty for
    any other error, such as a deadlock, which is the caller's to handle."""
    line = first_line_of(problem)
    if FENCED in line:
        return FENCED
    return line if "not exist" in line or "no such" in line else ""
