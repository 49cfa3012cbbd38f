# SPDX-License-Identifier: Apache-2.0
"""Runs the blocking calls of event loops on threads that they all share."""

import asyncio
import functools
import os
import queue
import sys
from collections import deque
from contextlib import nullcontext, suppress
from threading import TIMEOUT_MAX, Lock, Thread
from time import monotonic
from typing import Any, Callable

from .._process.green import patcher
from .._run import Patience

#: After this long, a further thread ends as soon as it finds no call.
THREAD_SECONDS = 1


def start_thread(function: Callable[..., None], *arguments: object) -> None:
    Thread(target=function, args=arguments, daemon=True).start()


class CallThreads:
    """Has a thread for each call that runs. An executor would refuse a release
    once the main thread has ended, and an outage would use up its threads."""

    def __init__(self) -> None:
        self._calls = queue.SimpleQueue[Callable[[], None]]()
        # The number of threads, less that of the calls that have not ended.
        self._spare = 0
        self._counting = Lock()
        # The first thread stays. If no other can start, calls wait for it.
        start_thread(self._serve, TIMEOUT_MAX / 2)

    def run(self, call: Callable[[], None]) -> None:
        spare = self._count(-1)
        self._calls.put(call)
        if spare < 0:
            with suppress(RuntimeError):
                start_thread(self._serve, THREAD_SECONDS)

    def _count(self, change: int) -> int:
        with self._counting:
            self._spare += change
            return self._spare

    def _serve(self, seconds: float) -> None:
        end = monotonic() + seconds
        while True:
            self._count(+1)
            try:
                self._calls.get(timeout=max(end - monotonic(), 0))()
            except queue.Empty:
                if self._count(-1) >= 0:
                    return
                end = monotonic() + seconds


@functools.cache
def threads_of(process: int) -> CallThreads:
    return CallThreads()


def starter() -> Callable[[Callable[[], None]], None]:
    """Green threads are not shared, since only one real thread runs each."""
    if patcher():
        return start_thread
    return threads_of(os.getpid()).run


class CallQueue:
    """Runs calls one at a time, so that none overtakes an earlier call whose
    caller was cancelled."""

    def __init__(self) -> None:
        starter()  # Without any thread, fail before the work begins.
        self._calls: deque[Callable[[], None]] = deque()
        self._serving = Lock()
        self._process = os.getpid()
        self.unanswered: set[Patience] = set()

    def put(self, call: Callable[[], None]) -> None:
        if os.getpid() != self._process:  # The queue is that of the parent.
            return starter()(call)
        self._calls.append(call)
        if not self._serving.locked():
            starter()(self._serve)

    def _serve(self) -> None:
        while self._calls and self._serving.acquire(blocking=False):
            try:
                if self._calls:
                    self._calls.popleft()()
            finally:
                self._serving.release()

    async def ask(self, function: Callable[..., Any], *arguments: object,
                  is_last: bool = False) -> Any:
        """Calls `function` with a Patience as its last argument. Cancelling
        ends its retries, and waits for its result only if `is_last`."""
        results: list[Any] = []
        problems: list[BaseException] = []
        loop = asyncio.get_running_loop()
        is_done = asyncio.Event()
        patience = Patience()

        def call() -> None:
            try:
                results.append(function(*arguments, patience))
            except Exception as problem:
                problems.append(problem)
            self.unanswered.discard(patience)
            # RuntimeError means that the loop has been closed.
            with suppress(RuntimeError):
                loop.call_soon_threadsafe(is_done.set)

        def note_interrupt() -> None:
            """Detects a second Ctrl-C. asyncio.run then cancels its tasks
            again while it handles KeyboardInterrupt, which only a callback can
            see."""
            if sys.exc_info()[0] is KeyboardInterrupt:
                patience.is_hurried = True
                patience.end()

        for earlier in list(self.unanswered) if is_last else ():
            earlier.end()
        self.unanswered.add(patience)
        self.put(call)
        while not is_done.is_set() and (is_last or not problems):
            try:
                with shield_from_anyio() if problems else nullcontext():
                    await is_done.wait()
            except asyncio.CancelledError as cancelled:
                # Check for a second Ctrl-C if this is a second cancellation:
                # an earlier one has ended the retries, or is the cause of this
                # release, which the thread may not have begun yet.
                if patience.is_over or type(cancelled) in map(type, arguments):
                    loop.call_soon(note_interrupt)
                patience.end()
                problems[:] = [cancelled]
        if problems:
            raise problems[0]
        return results[0]


def shield_from_anyio() -> Any:
    """Returns a scope in which anyio does not cancel the task. It would
    otherwise cancel it again in each turn of the loop."""
    anyio = sys.modules.get("anyio")
    return anyio.CancelScope(shield=True) if anyio else nullcontext()
