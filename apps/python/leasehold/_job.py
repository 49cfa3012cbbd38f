# SPDX-License-Identifier: Apache-2.0
"""The job: the object through which the user's code uses its lease."""

import json
import os
import time
from contextlib import contextmanager, suppress
from functools import cached_property
from typing import (TYPE_CHECKING, Any, Callable, Iterable, Iterator, Literal,
                    TypeVar)

from . import _hooks as hooks
from ._checkpoints.last_commit import LastCommit
from ._checkpoints.state import State
from ._errors import Error, Interrupted, LeaseLost, Stopped, error
from ._holding.term import holds
from ._native.library import in_seconds
from ._process.log import DEBUG, WARNING, log
from ._run import (ABANDONED, FINISHED, ON_ANSWER, ON_LOSS, ON_STOP, RETIRED,
                   RETURNED, WITHOUT_ROUTINES, Grant, Patience, Request, Run)
from ._steps.calls import call, to_end
from ._steps.turns import Turns

if TYPE_CHECKING:
    from datetime import date as Date
    from datetime import datetime, timedelta

    from ._checkpoints.drivers import Driver
    from ._checkpoints.transaction import Call
    from ._steps.tracker import StepTracker

T = TypeVar("T")

ENDED = "lease_expired", "the block of this job has ended; stop working"
#: The codes of a lease that was lost for lack of renewals.
RUN_OUT = "lease_window_exhausted", "lease_expired"

to_json = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


def encode(state: object) -> bytes:
    # An int is the most common state, and this is faster than `to_json`.
    if type(state) is int:
        return b"%d" % state
    if isinstance(state, (bytes, bytearray, memoryview)):
        return bytes(state)
    return b"" if state is None else to_json(state).encode()


def is_interruption(cause: BaseException) -> bool:
    if isinstance(cause, ExceptionGroup):  # As from a task group.
        return all(map(is_interruption, cause.exceptions))
    return isinstance(cause, Interrupted)


def is_clean_exit(ending: SystemExit) -> bool:
    """Whether it reports no failure. A process keeps 8 bits of its code."""
    code = ending.code
    return code % 256 == 0 if isinstance(code, int) else not code


class BaseJob:
    """What Job and AsyncJob share."""

    #: What `each` and `step` share, from the first call of either.
    _tracker: "StepTracker | None" = None
    _is_async = False

    def __init__(self, request: Request, run: Run, grant: Grant) -> None:
        self.work_id = grant.work_id
        self.holder = grant.holder
        self.prior = grant.prior
        #: After the block: whether it counts as cut short by a stop.
        self.was_stopped = False
        self._request, self._run, self._grant = request, run, grant
        self._state = State(run, grant, request.address)
        self._last_commit = LastCommit(run, grant, self._state)
        # Why the run has failed, unless it was stopped.
        self._failure: str | None = None
        self._loss: tuple[str, str] | None = None
        # What to do if the lease now runs out, where the job knows the cause.
        self._advice_on_loss = ""
        self._turns = Turns(request.ttl)
        self._process = os.getpid()
        # What the block has said of its work.
        self._mode = RETURNED
        # The reason of the stop, once the block has read it.
        self._read_stop: str | None = None
        if request.is_dry_run and grant.is_afresh and (
                self.prior.completed or not grant.state):
            self._state.pretend(b"")
        log(DEBUG, "%r was acquired with token %d; prior exit: %s",
            self.work_id, grant.token, self.prior.exit)
        hooks.active.on_grant(self)

    @cached_property
    def token(self) -> int:
        """The fencing token."""
        return self._grant.token

    @property
    def due(self) -> "datetime | None":
        """The time that this run is for, in UTC; or None. A date is midnight
        in UTC, unless the unit has a schedule."""
        from datetime import datetime, timezone
        if not (due := self._grant.due):
            return None
        return (datetime.fromisoformat(due) if isinstance(due, str)
                else datetime.fromtimestamp(due, timezone.utc))

    @property
    def date(self) -> "Date | None":
        """The date of `due` in the zone of the schedule; or None."""
        from datetime import date
        if not self._grant.due:
            return None
        if not self._grant.date:
            # The date in UTC would be a day off in some zones.
            raise error("config_invalid",
                        f"the date of {self.work_id!r} is unknown, since "
                        "LEASEHOLD_DATE is not set; start this script with "
                        "leasehold 0.8 or later, and pass that variable on")
        return date.fromisoformat(self._grant.date)

    @property
    def raw_state(self) -> bytes:
        """The last checkpoint as it is stored; empty if there is none."""
        if self._loss is ENDED:
            return self._state.known
        return self._state.current(self._may_call_routine() and not self._loss,
                                   self._is_on_loop())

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
        """Why the work should end, such as "handover" or "lost"; or None. The
        run then counts as stopped, unless the block calls `complete` or
        `retire`."""
        reason = self._status()[1]
        self._read_stop = self._read_stop or reason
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

    def complete(self) -> None:
        """Says that the work is done, so that the block ends as a success even
        after a stop request. It does not make up for a passed time limit."""
        self.check()
        if self._mode != RETIRED:
            self._mode = FINISHED

    def retire(self) -> None:
        """Records, when the block ends, that the unit is done for good."""
        self.check()
        self._mode = RETIRED

    def _decode(self, state: bytes) -> Any:
        try:
            return json.loads(state or b"null")
        except ValueError:
            raise error("state_unreadable",
                        f"the checkpoint of {self.work_id!r} is not JSON; "
                        "read its bytes from job.raw_state") from None

    def _keep(self, tracker: "StepTracker") -> "StepTracker":
        """Of the trackers that threads make at once, all get the first."""
        first: StepTracker = vars(self).setdefault("_tracker", tracker)
        return first

    def _refuse_beside_tracker(self) -> None:
        if self._tracker:
            raise error("invalid_argument",
                        "job.each and job.step keep the checkpoint of "
                        f"{self.work_id!r}, and another would overwrite it; "
                        "store your value as the result of a job.step")

    def _may_call_routine(self) -> bool:
        """Whether the user has read the token, and so may store a state with
        SQL of their own."""
        return ("token" in vars(self)
                and self._grant.store not in WITHOUT_ROUTINES)

    def _is_on_loop(self) -> bool:
        return False

    def _status(self, asks_store: bool = False) -> tuple[float, str | None]:
        try:
            if asks_store:
                self._run.read(Patience(is_over=True))
            if not self._loss:
                return self._run.window()
        except LeaseLost as why:
            self._note_loss(why.code, str(why))
        return 0, "lost"

    def _note_loss(self, code: str, text: str) -> tuple[str, str]:
        """Keeps the first cause of the loss, and returns it."""
        if self._advice_on_loss and code in RUN_OUT:
            text = (f"{self.work_id!r} was not renewed in time; "
                    f"{self._advice_on_loss}")
        self._loss = self._loss or (code, text)
        return self._loss

    async def _call_work(self, caller: str, function: Callable[..., object],
                         *arguments: object) -> Any:
        """Calls the function of an item or a step."""
        try:
            return await call(caller, self._is_async, function, *arguments)
        except SystemExit as ending:
            self._note_exit_in(caller, ending)
            raise

    def _note_exit_in(self, caller: str, ending: SystemExit) -> None:
        """Turns an exit with 0 into a failure, since each later start would
        end at the same place. It stays as it is in a forked child, after the
        job's last word, and at a stop, whose handler may be what exits."""
        if (self._is_own_clean_exit(ending) and self._mode == RETURNED
                and self._status()[1] != "stop"):
            self._fail_exit(ending, (
                f"the function of {caller} has called sys.exit() before "
                f"{self.work_id!r} was done; let it return, or catch "
                "SystemExit in it"))

    def _note_undone_exit(self, ending: SystemExit) -> None:
        """Takes back the job's last word, if its item was rolled back."""
        if self._is_own_clean_exit(ending) and self._mode != RETURNED:
            self._fail_exit(ending, (
                "the function of job.each has called sys.exit(), so its "
                "transaction was rolled back; let it return"))

    def _is_own_clean_exit(self, ending: SystemExit) -> bool:
        return is_clean_exit(ending) and os.getpid() == self._process

    def _fail_exit(self, ending: SystemExit, why: str) -> None:
        self._failure = why
        # Python prints such a code, and exits with 1.
        ending.code = f"leasehold: {why}"
        ending.args = (ending.code,)

    def _store(self, state: bytes, patience: Patience | None) -> None:
        hooks.active.on_checkpoint(self)
        if self._loss:
            raise error(*self._loss)
        if not self._request.is_dry_run:
            return self._state.store(state, patience)
        self.check()
        self._state.pretend(state)

    def _takes_plain_checkpoint(self, table: str | None) -> bool:
        """Whether `checkpoint_in` falls back to a plain checkpoint. A store in
        memory cannot take part in a transaction, and a dry run must not."""
        if self._grant.store == "memory" and not table:
            return True
        if self._request.is_dry_run:
            from ._checkpoints.transaction import routine_of
            routine_of(self._grant, table)  # This raises as in a real run.
        return self._request.is_dry_run

    def _store_in(self, driver: "Driver", state: bytes,
                  table: str | None) -> None:
        if self._takes_plain_checkpoint(table):
            with driver.only_refusing_autocommit():
                driver.prepare(driver.refuse_autocommit)
            return self._store(state, None)
        driver.prepare(driver.check)
        with self._call_in(driver, state, table) as call:
            driver.execute(call)

    @contextmanager
    def _call_in(self, driver: "Driver", state: bytes,
                 table: str | None) -> "Iterator[Call]":
        from ._checkpoints.transaction import (FENCED, Call, refusal_in,
                                               routine_of)
        routine = routine_of(self._grant, table)
        hooks.active.on_checkpoint(self)
        self._status()
        if self._may_call_routine() and not self._loss:
            # Read the state first, so that what the user's own SQL has stored
            # earlier is not mistaken for a later change.
            with suppress(Error):
                self._state.read_briefly()
        self._last_commit.driver = driver
        try:
            # After a loss, send the invalid token -1, so that the routine
            # refuses it and the transaction is undone.
            with self._state.offering(state):
                yield Call(routine, self.work_id,
                           -1 if self._loss else self._grant.token, state)
        except Exception as problem:
            if not (refusal := refusal_in(problem)):
                raise
            if refusal == FENCED:
                self._status(asks_store=not self._loss)
                self.check()
            raise error("store_failed",
                        f"{self.work_id!r} is held, but the connection says: "
                        f"{refusal}; {hooks.active.advice_on_database()}"
                        ) from None

    def _check_end(self, patience: Patience) -> None:
        reason = self._status()[1]
        if self._loss:
            raise error(*self._loss)
        if reason == "timeout" and self._mode == FINISHED:
            self._mode = RETURNED
        # A script that its pool is stopping must not wait for the store.
        if reason and self._request.is_pooled and self._mode == RETURNED:
            return
        if (self._tracker and self._tracker.has_work_left()
                and self._mode == RETURNED and not self._read_stop):
            self._failure = (
                f"the block of {self.work_id!r} has ended although its "
                "job.each or job.step has not returned; let its error pass, "
                "or call job.complete() to give up the items that are left")
        if self._last_commit.is_missing(patience, self._may_call_routine()):
            self._failure = (
                f"the last checkpoint_in of {self.work_id!r} was never "
                "committed; commit before the session or the block ends, or "
                "pass dry_run=True if the rollback is meant")

    def _is_done_at(self, ending: SystemExit) -> bool:
        """Whether the block ends normally although the script exits in it."""
        return ending.code in (None, 0) and (
            self._mode != RETURNED or self._request.is_pooled)

    def _end(self, cause: BaseException | None, patience: Patience) -> None:
        """Tells the lease's holder how the block has ended, and raises if it
        has failed without an exception."""
        hooks.active.on_end(self)
        if cause is not None:
            self._note_exception(cause, patience)
        self._loss = ENDED
        log(DEBUG, "the block of %r has ended", self.work_id)
        mode = self._mode if cause is None and not self._failure else RETURNED
        if mode == RETURNED and (self._read_stop or (
                cause is not None and not self._failure)):
            mode = ABANDONED
        self.was_stopped = mode == ABANDONED
        try:
            self._run.release(mode, self._failure, patience)
        except Stopped:
            self.was_stopped = True
            if not (cause or self._failure or self._request.is_place):
                log(WARNING, "the block of %r has ended after a stop that it "
                    "never read, so its run counts as stopped; call "
                    "job.complete() when the work is done", self.work_id)
        except Error as why:
            self.was_stopped &= not isinstance(why, LeaseLost)
            if cause is None:
                raise
        if cause is None and self._failure:
            if self._mode != RETURNED or not self.was_stopped:
                raise error("invalid_argument", self._failure)
            log(WARNING, "%s", self._failure)

    def _note_exception(self, cause: BaseException,
                        patience: Patience) -> None:
        if self._state.is_in_doubt and isinstance(cause, Exception):
            # Read the state, so that `state` is correct after the block.
            with suppress(Error):
                self._state.read_briefly()
        if not isinstance(cause, Exception) or (
                self._last_commit.may_be_in_transaction):
            patience.end()
        patience.is_hurried |= all(isinstance(x, KeyboardInterrupt)
                                   for x in (cause, cause.__context__))
        # The history gets only the exception's type, because its message may
        # be private. gevent's Timeout is no Exception.
        name = type(cause).__name__
        if is_interruption(cause):
            self._failure = None
        elif isinstance(cause, Exception) or name == "Timeout" or (
                isinstance(cause, SystemExit) and cause.code):
            self._failure = f"its block raised {name}"
        # The user's transaction may have noticed the loss first, so give the
        # library a moment to notice it too.
        if isinstance(cause, LeaseLost):
            with suppress(Error):
                self._run.wait(ON_LOSS, 0.05)


class Job(BaseJob):
    """The lease of a `with` block. After a loss, its calls raise LeaseLost."""

    def each(self, items: Iterable[T], fn: Callable[[Any], object], *,
             key: Callable[[T], object] | None = None, workers: int = 1,
             batch: int | None = None, transaction: Any = None,
             name: str = "", changed: Literal["skip", "repeat", None] = None,
             table: str | None = None) -> None:
        """Calls `fn(item)` for each item that no earlier attempt has done.

        The items are read whole, and run in the order of their keys. A key is
        an integer, string, UUID, path or date, or a tuple of those; without
        `key` it is the item. So many `workers` run as threads, and a crash
        repeats at most one call for each. With `batch`, `fn` gets lists.

        `transaction` is the connection to which `fn` writes. Each call gets a
        transaction, which it must not end. That is committed with the call's
        checkpoint, or rolled back, so the call takes effect exactly once. On
        SQLite, a call must be shorter than the ttl. `table` is as in
        `checkpoint_in`.

        This returns only if all items are done. After a failed call the others
        go on, until 100 have failed, and an ExceptionGroup is raised. At a
        stop, the running calls finish, and Interrupted is raised.

        If the items have changed too much to tell which are done, this raises
        Error, unless `changed` says to "skip" the doubtful ones or to "repeat"
        all. Several calls in one run each need their own `name`.
        """
        from ._steps.each import Options, each
        to_end(each(self._own_tracker(), items, fn, Options(
            key, workers, batch, transaction, name, changed, table)))

    def step(self, name: str, fn: Callable[[], object]) -> Any:
        """Calls `fn()`, unless an earlier attempt has stored this step, and
        returns its result as read back from JSON. At a stop, this raises
        Interrupted instead of the call."""
        return to_end(self._own_tracker().step(name, fn))

    def checkpoint(self, state: object) -> None:
        """Stores progress as JSON, or bytes as they are, and extends the
        lease. None clears it. Waits out an outage while the lease lasts."""
        self._refuse_beside_tracker()
        holds.watch()
        self._store(encode(state), None)

    def checkpoint_in(self, connection: Any, state: object, *,
                      table: str | None = None) -> None:
        """Like `checkpoint`, but as part of the open transaction of a database
        connection, of Django, or of a SQLAlchemy session. Call it last, and
        then commit."""
        from ._checkpoints.frameworks import driver_of
        self._refuse_beside_tracker()
        holds.watch()
        self._store_in(driver_of(connection), encode(state), table)

    def sleep(self, seconds: "float | timedelta" = float("inf")) -> bool:
        """Returns True after that time, or False once the work should stop."""
        self.check()
        self._run.wait(ON_STOP, in_seconds(seconds))
        self.check()
        return not self.stop_requested

    def _own_tracker(self) -> "StepTracker":
        from ._steps.crews import BlockingLock, Threads
        from ._steps.tracker import StepTracker
        return self._tracker or self._keep(
            StepTracker(self, False, BlockingLock(), Threads))

    # The tracker awaits these, which block instead of suspending.

    async def _checkpoint(self, state: object) -> None:
        self._store(encode(state), None)

    async def _checkpoint_in(self, driver: "Driver", state: object,
                             table: str | None) -> None:
        self._store_in(driver, encode(state), table)

    async def _read(self) -> bytes:
        return self.raw_state

    async def _renew(self) -> None:
        self._run.renew(Patience())

    async def _pause(self, seconds: float) -> None:
        time.sleep(seconds)


@contextmanager
def block(request: Request) -> Iterator[Job]:
    if not request.is_prepared():
        request.prepare(Patience())
    with request.begin() as run:
        run.wait(ON_ANSWER)
        job = Job(request, run, run.grant())
        try:
            job.check()
            try:
                yield job
            except SystemExit as ending:
                # `Hold` lets the exception go on after the release.
                if not job._is_done_at(ending):
                    raise
            if os.getpid() != job._process:
                return
            job._last_commit.let_connection_go()
            job._check_end(Patience())
        except BaseException as cause:
            job._last_commit.let_connection_go()
            job._end(cause, Patience())
            raise
        job._end(None, Patience())
