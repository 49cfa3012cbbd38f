# SPDX-License-Identifier: Apache-2.0
"""What the work sees of its lease."""

import json
import os
from contextlib import contextmanager, suppress
from typing import Any, Iterator

from ._errors import Error, LeaseLost, Unavailable, error
from ._run import (ABANDONED, FINISHED, ON_ANSWER, ON_LOSS, ON_STOP, RETIRED,
                   Patience, Request, Run, wait_for)
from ._transaction import (FENCED, Call, checkpoint_call, execute,
                           is_in_transaction, refusal_in)

ENDED = "lease_expired", "the block of this job has ended; stop working"

to_json = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


def encode(state: object) -> bytes:
    if type(state) is int:  # The usual state, for which `to_json` is slow.
        return b"%d" % state
    if isinstance(state, (bytes, bytearray, memoryview)):
        return bytes(state)
    return b"" if state is None else to_json(state).encode()


class BaseJob:
    """What Job and AsyncJob share."""

    def __init__(self, run: Run) -> None:
        grant = run.grant()
        self.work_id = grant.work_id
        self.holder = grant.holder
        self.token = grant.token  #: the fencing token
        self.prior = grant.prior
        self._run = run
        self._table = grant.table
        self._stored: bytes | None = grant.state  # None: only the store knows.
        self._newest: bytes | None = None  # The last state that was sent.
        self._connection: Any = None  # That of the last checkpoint_in.
        self._loss: tuple[str, str] | None = None
        self._exit = FINISHED

    @property
    def raw_state(self) -> bytes:
        """The last checkpoint as it is stored; empty if there is none."""
        if self._stored is None:
            return self._run.read(None)
        return self._stored

    @property
    def state(self) -> Any:
        """A copy of the last checkpoint, of any holder; or None."""
        try:
            return json.loads(self.raw_state or b"null")
        except ValueError:
            raise error("state_unreadable",
                        f"the checkpoint of {self.work_id!r} is not JSON; "
                        "read its bytes from job.raw_state") from None

    @property
    def window_left(self) -> float:
        """For how many seconds the work may rely on the lease."""
        return self._status()[0]

    @property
    def stop_reason(self) -> str | None:
        """Why the work should end, such as "handover" or "lost". A block that
        has seen a reason ends as cut short, not as finished."""
        reason = self._status()[1]
        if reason and self._exit == FINISHED:
            self._exit = ABANDONED
        return reason

    @property
    def stop_requested(self) -> bool:
        """Whether there is a `stop_reason`."""
        return self.stop_reason is not None

    def check(self) -> None:
        """Raises LeaseLost if the lease is lost."""
        self._status()
        if self._loss:
            raise error(*self._loss)

    def retire(self) -> None:
        """Records, when the block ends, that the unit is done for good."""
        self.check()
        self._exit = RETIRED

    def _status(self, asks_store: bool = False) -> tuple[float, str | None]:
        try:
            if asks_store:
                self._run.read(Patience(is_over=True))
            if not self._loss:
                return self._run.window()
        except LeaseLost as why:
            self._loss = self._loss or (why.code, str(why))
        return 0, "lost"

    def _store(self, state: bytes, patience: Patience | None) -> None:
        if self._loss:
            raise error(*self._loss)
        self._newest = state
        self._run.checkpoint(state, patience)
        # Another thread or a signal handler may have overtaken it.
        self._stored = state if self._newest is state else None

    @contextmanager
    def _call_in(self, connection: Any, state: object,
                 table: str | None) -> Iterator[Call]:
        self._status()
        # After a loss, a token that no lease has undoes the transaction.
        call = checkpoint_call(connection, table or self._table, self.work_id,
                               -1 if self._loss else self.token, encode(state))
        self._stored, self._newest, self._connection = None, None, connection
        try:
            yield call
        except Exception as problem:
            if not (refusal := refusal_in(problem)):
                raise
            if refusal == FENCED:
                self._status(asks_store=not self._loss)
                self.check()
            raise error("store_failed",
                        f"{self.work_id!r} is held, but the connection says: "
                        f"{refusal}; connect to the SQL database of the "
                        "leases, check table=, or run `leasehold schema apply`"
                        ) from None

    def _check_end(self, patience: Patience) -> None:
        """A success must not be recorded for work that may be rolled back."""
        self.check()
        try:
            if self._stored is None:
                if is_in_transaction(self._connection):
                    patience.end()
                self._run.renew(patience)
        except Unavailable as why:
            raise error(why.code, f"{self.work_id!r} is locked, or its store "
                        "is down; commit checkpoint_in before the block ends")

    def _end(self, cause: BaseException | None, patience: Patience) -> None:
        """Releases the lease after its block."""
        self._loss = ENDED
        connection, self._connection = self._connection, None
        if cause is None:
            return self._run.release(self._exit, None, patience)
        if not isinstance(cause, Exception) or is_in_transaction(connection):
            patience.end()
        patience.is_hurried |= all(isinstance(x, KeyboardInterrupt)
                                   for x in (cause, cause.__context__))
        # Only the type: every reader of the history would see the message.
        failure = f"its block raised {type(cause).__name__}"
        has_failed = isinstance(cause, Exception) or (
            isinstance(cause, SystemExit) and cause.code)
        with suppress(Error):
            if isinstance(cause, LeaseLost):  # We may be the first to know.
                wait_for(self._run, ON_LOSS, 0.05)
            self._run.release(ABANDONED, failure if has_failed else None,
                              patience)


class Job(BaseJob):
    """The lease of a `with` block. After a loss, its calls raise LeaseLost."""

    def checkpoint(self, state: object) -> None:
        """Stores progress as JSON, or bytes as they are, and extends the
        lease. None clears it. Waits out an outage while the lease lasts."""
        self._store(encode(state), None)

    def checkpoint_in(self, connection: Any, state: object, *,
                      table: str | None = None) -> None:
        """The same in the open transaction of a connection of sqlite3, psycopg
        or PyMySQL. Call it last, and then commit."""
        with self._call_in(connection, state, table) as call:
            execute(connection, call)

    def sleep(self, seconds: float = float("inf")) -> bool:
        """Returns True after that time, or False once the work should stop."""
        self.check()
        wait_for(self._run, ON_STOP, seconds)
        self.check()
        return not self.stop_requested


@contextmanager
def block(request: Request) -> Iterator[Job]:
    with request() as run:
        wait_for(run, ON_ANSWER)
        job, process = Job(run), os.getpid()
        try:
            job.check()
            yield job
            if os.getpid() == process:
                job._check_end(Patience())
                job._end(None, Patience())
        except BaseException as cause:
            job._end(cause, Patience())
            raise
