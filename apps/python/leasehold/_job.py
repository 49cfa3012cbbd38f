# SPDX-License-Identifier: Apache-2.0
"""What the work sees of its lease."""

import json
import os
from collections import deque
from contextlib import contextmanager, suppress
from functools import cached_property
from typing import TYPE_CHECKING, Any, Iterator

from ._errors import Error, LeaseLost, Unavailable, error
from ._library import in_seconds
from ._log import DEBUG, WARNING, log
from ._run import (ABANDONED, FINISHED, ON_ANSWER, ON_LOSS, ON_STOP, RETIRED,
                   Patience, Request, Run, wait_for)

if TYPE_CHECKING:
    from datetime import timedelta

    from ._drivers import Driver
    from ._transaction import Call

#: These stores have no SQL routine that could change the state unseen.
WITHOUT_ROUTINES = "memory", "redis", "etcd", "soci"

#: This many states of checkpoint_in can be told from those of other SQL.
REMEMBERED_STATES = 100_000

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
        self.prior = grant.prior
        self._run = run
        self._grant = grant
        self._known = grant.state  # The last state that was seen stored.
        self._is_stale = False  # Only the store knows the state.
        self._newest: bytes | None = None  # Of the last plain checkpoint.
        self._driver: Driver | None = None  # Of the last checkpoint_in.
        self._uncommitted: bytes | None = None  # Its state, until that shows.
        self._offered: deque[int] = deque(maxlen=REMEMBERED_STATES)  # Hashes.
        self._failure: str | None = None  # Of a block that raises nothing.
        self._loss: tuple[str, str] | None = None
        self._exit = FINISHED
        log(DEBUG, "%r was acquired with token %d; prior exit: %s",
            self.work_id, grant.token, self.prior.exit)

    @cached_property
    def token(self) -> int:
        """The fencing token."""
        return self._grant.token

    @property
    def raw_state(self) -> bytes:
        """The last checkpoint as it is stored; empty if there is none."""
        if self._is_stale:
            return self._read(None)
        if self._may_call_routine() and not self._loss:
            try:
                return self._read(self._patience_for_state())
            except Error as why:
                if why.code == "store_failed":
                    raise
        return self._known

    @property
    def state(self) -> Any:
        """A copy of the last committed checkpoint; or None."""
        return self._decode(self.raw_state)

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

    def _decode(self, state: bytes) -> Any:
        try:
            return json.loads(state or b"null")
        except ValueError:
            raise error("state_unreadable",
                        f"the checkpoint of {self.work_id!r} is not JSON; "
                        "read its bytes from job.raw_state") from None

    def _may_call_routine(self) -> bool:
        """Work that has the token can store a state with its own SQL."""
        return ("token" in vars(self)
                and self._grant.store not in WITHOUT_ROUTINES)

    def _patience_for_state(self) -> Patience | None:
        return None

    def _read(self, patience: Patience | None) -> bytes:
        known = self._known
        state = self._run.read(patience)
        if state != known and self._known is known:
            self._known, self._newest = state, None
        if state == self._uncommitted:
            self._uncommitted = None
        return state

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
        self._is_stale = self._newest is not state
        self._known, self._uncommitted = state, None

    def _store_in(self, driver: "Driver", state: bytes,
                  table: str | None) -> None:
        if self._grant.store == "memory" and not table:
            return self._store(state, None)
        driver.prepare()
        with self._call_in(driver, state, table) as call:
            driver.execute(call)

    @contextmanager
    def _call_in(self, driver: "Driver", state: bytes,
                 table: str | None) -> "Iterator[Call]":
        from ._transaction import FENCED, Call, refusal_in, routine_of
        routine = routine_of(self._grant, table)
        self._status()
        self._is_stale, self._newest, self._driver = True, None, driver
        try:
            # After a loss, a token that no lease has undoes the transaction.
            yield Call(routine, self.work_id,
                       -1 if self._loss else self._grant.token, state)
            self._uncommitted = state
            self._offered.append(hash(state))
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

    def _is_in_transaction(self) -> bool:
        return bool(self._driver and self._driver.is_in_transaction())

    def _check_end(self, patience: Patience) -> None:
        """A success must not be recorded for work that may be rolled back."""
        self.check()
        if not self._is_stale:
            return
        try:
            if self._is_in_transaction():
                patience.end()
            self._run.renew(patience)
            known, stored = self._known, self._read(patience)
        except Unavailable as why:
            raise error(why.code, f"{self.work_id!r} is locked, or its store "
                        "is down; commit checkpoint_in before the block ends")
        self._is_stale = False
        if self._driver and self._exit != ABANDONED:
            self._check_commit(self._driver, known, stored)

    def _check_commit(self, driver: "Driver", known: bytes,
                      stored: bytes) -> None:
        if self._uncommitted is None and not driver.has_seen_rollback():
            return
        if (self._may_call_routine() and stored != known
                and hash(stored) not in self._offered):
            return  # The work's own SQL may have stored a later state.
        is_by_hand = driver.is_rolled_back_by_hand()
        if is_by_hand and stored != self._grant.state:
            return
        text = (f"the last checkpoint_in of {self.work_id!r} was never "
                "committed, so the run has failed; commit before the session "
                "or the block ends")
        # A dry run expects no exception, but a pool sees only the exit code.
        if not is_by_hand or not self._grant.store:
            raise error("invalid_argument", text)
        log(WARNING, "%s", text)
        self._exit, self._failure = ABANDONED, "its checkpoint was rolled back"

    def _end(self, cause: BaseException | None, patience: Patience) -> None:
        """Releases the lease after its block."""
        self._loss = ENDED
        is_locked = cause is not None and self._is_in_transaction()
        self._driver = None
        log(DEBUG, "the block of %r has ended", self.work_id)
        if cause is None:
            return self._run.release(self._exit, self._failure, patience)
        if not isinstance(cause, Exception) or is_locked:
            patience.end()
        patience.is_hurried |= all(isinstance(x, KeyboardInterrupt)
                                   for x in (cause, cause.__context__))
        # Only the type: every reader of the history would see the message.
        failure = f"its block raised {type(cause).__name__}"
        is_green_timeout = type(cause).__name__ == "Timeout"
        has_failed = isinstance(cause, Exception) or is_green_timeout or (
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
        """The same in the open transaction of a connection, of Django, or of a
        session of SQLAlchemy. Call it last, and then commit."""
        from ._frameworks import driver_of
        self._store_in(driver_of(connection), encode(state), table)

    def sleep(self, seconds: "float | timedelta" = float("inf")) -> bool:
        """Returns True after that time, or False once the work should stop."""
        self.check()
        wait_for(self._run, ON_STOP, in_seconds(seconds))
        self.check()
        return not self.stop_requested


@contextmanager
def block(request: Request) -> Iterator[Job]:
    if not request.is_prepared():
        request.prepare(Patience())
    with request.begin() as run:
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
