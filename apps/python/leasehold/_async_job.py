# SPDX-License-Identifier: Apache-2.0
"""A job under asyncio. Imported late, since asyncio takes long to load."""

import asyncio
import inspect
import os
import sys
import threading
import weakref
from contextlib import ExitStack, asynccontextmanager, contextmanager
from datetime import timedelta
from typing import (TYPE_CHECKING, Any, AsyncIterable, AsyncIterator, Callable,
                    Coroutine, Iterable, Iterator, Literal)

from ._errors import LeaseLost, error
from ._event_loop.awaiting import (Done, Pending, await_event, is_unstarted,
                                   declare_coroutine, watching)
from ._event_loop.off_loop import CallQueue
from ._holding.request import is_on_event_loop
from ._holding.term import holds
from ._job import ENDED, BaseJob, T, encode
from ._native.library import in_seconds
from ._process.log import WARNING, log
from ._run import (ON_ANSWER, ON_LOSS, ON_STOP, ON_TIME_LIMIT, Grant, Patience,
                   Request, Run)

if TYPE_CHECKING:
    from ._checkpoints.drivers import Driver
    from ._steps.tracker import StepTracker

#: A task is cancelled this long before its window ends, since a timer may fire
#: late.
LEAD_SECONDS = 0.01
NOT_AWAITED = ("a checkpoint of %r was never awaited, so it was not stored; "
               "write `await` before the call")


class CancelledByLoss(asyncio.CancelledError):
    """Raised in place of cancelling the task when a blocking call finds the
    lease lost. A real cancellation would arrive only at the next `await`."""


class AsyncJob(BaseJob):
    """The lease of an `async with` block. A loss cancels the task, and the
    block then raises LeaseLost. The calls are those of Job."""

    _is_async = True

    def __init__(self, request: Request, run: Run, grant: Grant) -> None:
        super().__init__(request, run, grant)
        self._loop = asyncio.get_running_loop()
        # The task that a loss cancels; None once it has been cancelled.
        self._task = asyncio.current_task()
        self._cancels: list[tuple[str, str]] = []
        self._timer: asyncio.TimerHandle | None = None
        self._calls = CallQueue()
        # The last checkpoint call, which the user has yet to await.
        self._last_call: Pending | None = None
        self._has_warned_of_await = False
        # The calls of `each` and `step` that may not have ended.
        self._works: list[Coroutine[Any, Any, Any]] = []

    def each(self, items: Iterable[T] | AsyncIterable[T],
             fn: Callable[[Any], object], *,
             key: Callable[[T], object] | None = None, workers: int = 1,
             batch: int | None = None, transaction: Any = None,
             name: str = "", changed: Literal["skip", "repeat", None] = None,
             table: str | None = None) -> Pending:
        """Like `Job.each`, but awaits what `fn` returns, and its workers are
        tasks. A cancellation, as by a loss, cancels them too."""
        from ._steps.each import Options, each
        return self._expect_end(each(self._own_tracker(), items, fn, Options(
            key, workers, batch, transaction, name, changed, table)))

    def step(self, name: str,
             fn: Callable[[], object]) -> Coroutine[Any, Any, Any]:
        """Like `Job.step`, but awaits what `fn` returns."""
        return self._expect_end(self._own_tracker().step(name, fn))

    def checkpoint(self, state: object) -> Pending:
        self._refuse_beside_tracker()
        return self._expect_await(self._checkpoint(state))

    def checkpoint_in(self, connection: Any, state: object, *,
                      table: str | None = None) -> Pending:
        """Like `Job.checkpoint_in`. On a blocking connection the call is
        complete when it returns, so it needs no `await`."""
        from ._checkpoints.frameworks import driver_of
        self._refuse_beside_tracker()
        driver = driver_of(connection)
        if driver.is_async:
            return self._expect_await(
                self._checkpoint_in(driver, state, table))
        if self._has_cancelled_call():
            is_over = threading.Event()
            self._calls.put(is_over.set)
            is_over.wait()
        self._replace_last_call(None)
        with self._cancelling_at_once():
            self._store_in(driver, encode(state), table)
        return Done()

    declare_coroutine(each)
    declare_coroutine(step)
    declare_coroutine(checkpoint)
    declare_coroutine(checkpoint_in)

    async def read_state(self) -> Any:
        """As `state`, but asks the store, and lets the loop run meanwhile."""
        return self._decode(await self._read())

    async def sleep(self, seconds: float | timedelta = float("inf")) -> bool:
        async with self._cancelling_first():
            self.check()
            await await_event(self._run, ON_STOP, in_seconds(seconds))
            self.check()
        return not self.stop_requested

    def _own_tracker(self) -> "StepTracker":
        from ._steps.tracker import StepTracker
        from ._steps.tasks import Tasks
        return self._tracker or self._keep(
            StepTracker(self, True, asyncio.Lock(), Tasks))

    def _expect_end(self, work: Coroutine[Any, Any, T]
                    ) -> Coroutine[Any, Any, T]:
        self._works = [*self._unended_works(), work]
        return work

    def _unended_works(self) -> list[Coroutine[Any, Any, Any]]:
        return [x for x in self._works
                if inspect.getcoroutinestate(x) != inspect.CORO_CLOSED]

    async def _read(self) -> bytes:
        if self._state.is_pretended:
            return self.raw_state
        async with self._cancelling_first():
            state: bytes = await self._ask(self._state.read)
            return state

    async def _renew(self) -> None:
        async with self._cancelling_first():
            await self._ask(self._run.renew)

    async def _pause(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def _call_work(self, caller: str, function: Callable[..., object],
                         *arguments: object) -> Any:
        """Also notices an exit in a task that the function has started. That
        leaves the loop, and asyncio.run cancels all tasks while it handles
        the exit."""
        try:
            return await super()._call_work(caller, function, *arguments)
        except asyncio.CancelledError as problem:
            cancelled = problem
        if isinstance(ending := sys.exception(), SystemExit):
            self._note_exit_in(caller, ending)
        raise cancelled

    async def _checkpoint(self, state: object) -> None:
        data = encode(state)
        async with self._cancelling_first():
            await self._ask(self._store_unless_cancelled, data)

    async def _checkpoint_in(self, driver: "Driver", state: object,
                             table: str | None) -> None:
        if self._takes_plain_checkpoint(table):
            with driver.only_refusing_autocommit():
                await driver.prepare_async(driver.refuse_autocommit)
            return await self._checkpoint(state)
        async with self._cancelling_first():
            if self._has_cancelled_call():
                await self._ask(lambda _: None)
            await driver.prepare_async(driver.check)
            with self._call_in(driver, encode(state), table) as call:
                await driver.execute_async(call)

    def _has_cancelled_call(self) -> bool:
        """Whether a cancelled call is still in flight. If it is a checkpoint,
        it could overwrite the next one."""
        return not self._loss and any(
            x.is_over for x in list(self._calls.unanswered))

    def _is_on_loop(self) -> bool:
        return is_on_event_loop()

    def _expect_await(self, call: Pending) -> Pending:
        self._replace_last_call(call)
        return call

    def _replace_last_call(self, call: Pending | None) -> None:
        """Warns if the previous call was not awaited and never can be, because
        nothing else refers to it."""
        holds.watch()
        last = self._last_call
        self._last_call = call
        if last and is_unstarted(last):
            reference = weakref.ref(last)
            del last
            if not reference():
                self._warn_of_await()

    def _warn_of_await(self) -> None:
        if not self._has_warned_of_await:
            log(WARNING, NOT_AWAITED, self.work_id)
        self._has_warned_of_await = True

    async def _let_calls_start(self) -> None:
        """Yields to the loop once, so that checkpoints that run as tasks of
        their own start before the release."""
        if self._last_call and is_unstarted(self._last_call):
            await asyncio.sleep(0)

    def _check_last_call(self) -> None:
        last = self._last_call
        self._last_call = None
        if last and is_unstarted(last):
            if self._request.is_dry_run:
                self._warn_of_await()
            else:
                self._failure = NOT_AWAITED % self.work_id
        if self._unended_works():
            self._failure = (f"the block of {self.work_id!r} has ended before "
                             "its job.each or job.step; write `await` before "
                             "the call")

    @contextmanager
    def _cancelling_at_once(self) -> Iterator[None]:
        """Like `_cancelling_first`, for a blocking call that the user need not
        await. It raises CancelledByLoss instead of cancelling the task."""
        try:
            yield
        except LeaseLost as why:
            if not is_on_event_loop():
                raise
            if asyncio.current_task() is not self._task:
                self._cancel_if_lost()
                raise
            self._task = None
            raise CancelledByLoss(str(why)) from None

    @asynccontextmanager
    async def _cancelling_first(self) -> AsyncIterator[None]:
        """Turns a LeaseLost from a call into a cancellation of the task, so
        that a loss ends the work in the same way whoever notices it."""
        try:
            yield
        except LeaseLost:
            self._cancel_if_lost()
            await asyncio.sleep(0)
            raise

    def _cancel_if_lost(self) -> None:
        if self._timer:
            self._timer.cancel()
        if not self._task:
            return
        left = self.window_left - LEAD_SECONDS
        if left <= 0:
            self._cancel(self._note_loss(
                "lease_window_exhausted",
                f"{self.work_id!r} was not renewed in time; stop working"))
            self._task = None
        else:
            # Check again shortly before the window closes. If the process is
            # suspended past that time, this timer fires before the task can
            # run again.
            self._timer = self._loop.call_later(left, self._cancel_if_lost)

    def _cancel_if_overdue(self) -> None:
        """Cancels the task at its time limit. The task may still store a last
        checkpoint during its grace period."""
        if self._status()[1] == "timeout":
            self._cancel(("work_failed", f"{self.work_id!r} did not end "
                          "within its time limit"))

    def _cancel(self, why: tuple[str, str]) -> None:
        if self._task:
            self._cancels.append(why)
            self._task.cancel(why[1])

    @contextmanager
    def _cancelled_by_loss(self, has_time_limit: bool) -> Iterator[None]:
        task = self._task
        assert task
        cancels_before = task.cancelling()
        self._timer = self._loop.call_later(0, self._cancel_if_lost)
        self._loop.call_soon(holds.watch)
        try:
            with ExitStack() as watches:
                watches.enter_context(
                    watching(self._run, ON_LOSS, self._cancel_if_lost))
                if has_time_limit:
                    watches.enter_context(watching(
                        self._run, ON_TIME_LIMIT, self._cancel_if_overdue))
                yield
        except asyncio.CancelledError as cancelled:
            own = len(self._cancels)
            if isinstance(cancelled, CancelledByLoss):
                self.check()
            if own and task.cancelling() <= cancels_before + own:
                # Only leasehold has cancelled the task, so raise the cause
                # instead.
                raise error(*self._cancels[0])
            raise
        except ExceptionGroup as group:
            if not group.split(LeaseLost)[1]:
                self.check()
            raise
        finally:
            for _ in self._cancels:
                task.uncancel()
            self._task = None
            self._timer.cancel()

    def _store_unless_cancelled(self, data: bytes, patience: Patience) -> None:
        # After a loss, `_store` is called so that it raises LeaseLost.
        if self._loss or not patience.is_over:
            self._store(data, patience)

    async def _ask(self, *call: Any, is_last: bool = False) -> Any:
        if self._loss is ENDED:
            raise error(*ENDED)
        if is_last:
            self._loss = ENDED
        return await self._calls.ask(*call, is_last=is_last)


async def grant_of(request: Request, run: Run) -> Grant:
    if not request.is_pooled:
        return run.grant()
    # Here `grant` blocks while the pool reads the state from its store.
    grant: Grant = await CallQueue().ask(lambda _: run.grant())
    return grant


@asynccontextmanager
async def async_block(request: Request) -> AsyncIterator[AsyncJob]:
    if not request.is_prepared():
        await CallQueue().ask(request.prepare)
    with request.begin(asyncio.current_task()) as run:
        await await_event(run, ON_ANSWER)
        job = AsyncJob(request, run, await grant_of(request, run))
        try:
            job.check()
            with job._cancelled_by_loss(request.has_time_limit):
                try:
                    yield job
                except SystemExit as ending:
                    # `Hold` lets the exception go on after the release.
                    if not job._is_done_at(ending):
                        raise
                await job._let_calls_start()
            if os.getpid() != job._process:
                return
            job._last_commit.let_connection_go()
            await job._ask(job._check_end)
            job._check_last_call()
        except BaseException as cause:
            if os.getpid() == job._process:
                job._last_commit.let_connection_go()
                await job._ask(job._end, cause, is_last=True)
            raise
        await job._ask(job._end, None, is_last=True)
