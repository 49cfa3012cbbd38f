# SPDX-License-Identifier: Apache-2.0
"""A job under asyncio. Imported late, since asyncio takes long to load."""

import asyncio
import inspect
import os
import queue
import sys
import threading
from contextlib import (ExitStack, asynccontextmanager, contextmanager,
                        nullcontext, suppress)
from datetime import timedelta
from typing import Any, AsyncIterator, Callable, Coroutine, Iterator

from ._errors import LeaseLost, error
from ._job import ENDED, BaseJob, encode
from ._library import in_seconds
from ._run import (ON_ANSWER, ON_LOSS, ON_STOP, ON_TIME_LIMIT, Patience,
                   Request, Run)

#: A task is cancelled this long before its window ends, since timers are late.
LEAD_SECONDS = 0.01

#: How long `state` may block the loop if a change is unlikely.
STATE_SECONDS = 0.25


@contextmanager
def watching(run: Run, event: int, then: Callable[[], None]) -> Iterator[None]:
    """Lets the loop call `then` at the event, once."""
    loop = asyncio.get_running_loop()
    descriptor, process = run.watch(event), os.getpid()

    def on_readable() -> None:
        loop.remove_reader(descriptor)
        then()

    try:
        loop.add_reader(descriptor, on_readable)
        yield
    finally:
        if os.getpid() == process:  # A forked child shares the selector.
            loop.remove_reader(descriptor)
        os.close(descriptor)


async def await_event(run: Run, event: int,
                      seconds: float = float("inf")) -> None:
    has_come = asyncio.Event()
    with watching(run, event, has_come.set), suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await has_come.wait()


def shield_from_anyio() -> Any:
    """anyio would cancel the task again in each turn of the loop."""
    anyio = sys.modules.get("anyio")
    return anyio.CancelScope(shield=True) if anyio else nullcontext()


async def prepare(request: Request) -> None:
    """On a thread of its own, since an outage would fill the loop's pool."""
    loop, patience = asyncio.get_running_loop(), Patience()
    is_done, problems = asyncio.Event(), []

    def work() -> None:
        try:
            request.prepare(patience)
        except Exception as problem:
            problems.append(problem)
        with suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(is_done.set)

    threading.Thread(target=work, daemon=True).start()
    try:
        await is_done.wait()
    finally:
        patience.end()
    if problems:
        raise problems[0]


class Done(Coroutine[Any, Any, None]):
    """The result of a call that is complete, whether it is awaited or not."""

    def send(self, value: Any) -> None:
        raise StopIteration

    def throw(self, problem: Any, *_: Any) -> None:
        raise problem

    def close(self) -> None:
        pass

    def __await__(self) -> Any:
        return iter(())


def mark_as_coroutine(function: Any) -> None:
    """Mocks and adapters look for this mark."""
    if mark := getattr(inspect, "markcoroutinefunction", None):
        mark(function)
    else:
        function._is_coroutine = vars(asyncio.coroutines)["_is_coroutine"]


class AsyncJob(BaseJob):
    """The lease of an `async with` block. A loss cancels the task, and the
    block then raises LeaseLost. The calls are those of Job."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self._loop = asyncio.get_running_loop()
        self._task = asyncio.current_task()  # Until a loss cancels it.
        self._cancels: list[tuple[str, str]] = []
        self._timer: asyncio.TimerHandle | None = None
        # One thread, so that no call overtakes one whose caller was cancelled.
        # An executor would refuse the release once the main thread has ended.
        self._calls: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._unanswered: set[Patience] = set()
        self._has_shown_state = False
        threading.Thread(target=self._serve, daemon=True).start()

    @property
    def raw_state(self) -> bytes:
        state, self._has_shown_state = super().raw_state, True
        return state

    async def checkpoint(self, state: object) -> None:
        data = encode(state)
        async with self._cancelling_first():
            await self._ask(self._store_unless_cancelled, data)

    def checkpoint_in(self, connection: Any, state: object, *,
                      table: str | None = None) -> Coroutine[Any, Any, None]:
        """A thread without a loop, as of `to_thread`, needs no `await`."""
        from ._frameworks import driver_of
        if (asyncio._get_running_loop()
                or (driver := driver_of(connection)).is_async):
            return self._checkpoint_in(connection, state, table)
        if self._unanswered and not self._loss:
            asyncio.run_coroutine_threadsafe(self._await_cancelled(),
                                             self._loop).result()
        self._store_in(driver, encode(state), table)
        return Done()

    mark_as_coroutine(checkpoint_in)

    async def _await_cancelled(self) -> None:
        """A cancelled checkpoint in flight could overwrite the next one."""
        if any(x.is_over for x in self._unanswered) and not self._loss:
            await self._ask(lambda _: None)

    async def _checkpoint_in(self, connection: Any, state: object,
                             table: str | None) -> None:
        from ._frameworks import driver_of
        driver = driver_of(connection)
        if self._grant.store == "memory" and not table:
            return await self.checkpoint(state)
        async with self._cancelling_first():
            await self._await_cancelled()
            await driver.prepare_async()
            with self._call_in(driver, encode(state), table) as call:
                await driver.execute_async(call)

    async def read_state(self) -> Any:
        """As `state`, but asks the store, and lets the loop run meanwhile."""
        got = []
        async with self._cancelling_first():
            await self._ask(lambda patience: got.append(self._read(patience)))
        self._has_shown_state = True
        return self._decode(got[0])

    async def sleep(self, seconds: float | timedelta = float("inf")) -> bool:
        async with self._cancelling_first():
            self.check()
            await await_event(self._run, ON_STOP, in_seconds(seconds))
            self.check()
        return not self.stop_requested

    def _patience_for_state(self) -> Patience | None:
        if self._has_shown_state and self._newest is None:
            return None  # A loop may depend on what its own SQL has stored.
        return Patience(True, STATE_SECONDS)

    @asynccontextmanager
    async def _cancelling_first(self) -> AsyncIterator[None]:
        """A loss ends the work in the same way, whoever notices it first."""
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
            self._loss = self._loss or ("lease_window_exhausted", (
                f"{self.work_id!r} was not renewed in time; stop working"))
            self._cancel(self._loss)
            self._task = None
        else:
            # After a frozen process thaws, this runs before its task can.
            self._timer = self._loop.call_later(left, self._cancel_if_lost)

    def _cancel_if_overdue(self) -> None:
        """The task may still store a last checkpoint, within its grace."""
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
        try:
            with ExitStack() as watches:
                watches.enter_context(
                    watching(self._run, ON_LOSS, self._cancel_if_lost))
                if has_time_limit:
                    watches.enter_context(watching(
                        self._run, ON_TIME_LIMIT, self._cancel_if_overdue))
                yield
        except asyncio.CancelledError:
            own = len(self._cancels)
            if own and task.cancelling() <= cancels_before + own:
                raise error(*self._cancels[0])  # Nobody else has cancelled it.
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
        if self._loss or not patience.is_over:  # A loss raises.
            self._store(data, patience)

    def _serve(self) -> None:
        while asked := self._calls.get():
            problems, on_done, call, *arguments = asked
            try:
                call(*arguments)
            except Exception as problem:
                problems.append(problem)
            self._loop.call_soon_threadsafe(on_done)

    async def _ask(self, *call: Any, is_last: bool = False) -> None:
        """Makes a call on the thread. A cancellation ends its patience, and
        waits only for the last one."""
        if self._loss is ENDED:
            raise error(*ENDED)
        problems: list[BaseException] = []
        is_done, patience = asyncio.Event(), Patience()

        def on_done() -> None:
            self._unanswered.discard(patience)
            is_done.set()

        def note_interrupt() -> None:
            """At a second Ctrl-C, asyncio.run cancels its tasks again while it
            handles KeyboardInterrupt. Only a callback can see that."""
            patience.is_hurried |= sys.exc_info()[0] is KeyboardInterrupt

        self._calls.put((problems, on_done, *call, patience))
        if is_last:
            self._loss = ENDED
            self._calls.put(None)
            for earlier in self._unanswered:
                earlier.end()
        self._unanswered.add(patience)
        while not is_done.is_set() and (is_last or not problems):
            try:
                with shield_from_anyio() if problems else nullcontext():
                    await is_done.wait()
            except asyncio.CancelledError as cancelled:
                # The thread may not have seen the cause of a release yet.
                if patience.is_over or isinstance(call[-1], type(cancelled)):
                    self._loop.call_soon(note_interrupt)
                patience.end()
                problems[:] = [cancelled]
        if problems:
            raise problems[0]


@asynccontextmanager
async def async_block(request: Request) -> AsyncIterator[AsyncJob]:
    if not request.is_prepared():
        await prepare(request)
    with request.begin(asyncio.current_task()) as run:
        await await_event(run, ON_ANSWER)
        job, process = AsyncJob(run), os.getpid()
        try:
            job.check()
            with job._cancelled_by_loss(request.has_time_limit):
                yield job
            if os.getpid() != process:
                return
            await job._ask(job._check_end)
        except BaseException as cause:
            if os.getpid() == process:
                await job._ask(job._end, cause, is_last=True)
            raise
        await job._ask(job._end, None, is_last=True)
