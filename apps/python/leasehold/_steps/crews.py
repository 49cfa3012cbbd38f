# SPDX-License-Identifier: Apache-2.0
"""The workers of `each`. They only make calls, and report how those ended."""

import queue
import threading
from contextvars import copy_context
from typing import Any, Callable, Coroutine, NamedTuple, Sequence

from .._holding.term import Terminated
from .._process import green
from .calls import to_end

#: The positions of the items of one call.
Part = Sequence[int]
Work = Callable[[Part], Coroutine[Any, Any, object]]


class Outcome(NamedTuple):
    part: Part
    problem: BaseException | None


async def attempt(work: Work, part: Part) -> Outcome:
    try:
        await work(part)
    except BaseException as problem:
        return Outcome(part, problem)
    return Outcome(part, None)


class Crew:
    """One worker, which is the caller's own thread or task."""

    def __init__(self, work: Work) -> None:
        self._work = work
        self._parts: list[Part] = []

    def start(self, part: Part) -> None:
        self._parts.append(part)

    async def next(self, seconds: float | None = None) -> Outcome | None:
        """Waits for the end of a call, by default without a limit."""
        if not self._parts:
            return None
        return await attempt(self._work, self._parts.pop())

    async def dismiss(self, cause: BaseException | None) -> list[Outcome]:
        """Ends the workers. Returns the outcomes that are still to be stored.
        """
        return []


class Threads(Crew):
    def __init__(self, work: Work) -> None:
        super().__init__(work)
        # eventlet does not patch the faster queue.
        kind: Any = queue.Queue if green.patcher() else queue.SimpleQueue
        self._orders, self._outcomes = kind(), kind()
        self._threads: list[threading.Thread] = []
        self._busy = 0

    def start(self, part: Part) -> None:
        self._busy += 1
        if self._busy > len(self._threads):
            # In a copy of the context, the thread is inside the job's block.
            thread = threading.Thread(
                target=copy_context().run, args=[self._serve], daemon=True,
                name=f"leasehold-each-{self._busy}")
            thread.start()
            self._threads.append(thread)
        self._orders.put(part)

    async def next(self, seconds: float | None = None) -> Outcome | None:
        while True:
            try:
                outcome: Outcome = self._outcomes.get(timeout=(
                    green.INTERRUPT_SECONDS if seconds is None else seconds))
            except queue.Empty:
                if seconds is not None:
                    return None
            else:
                self._busy -= 1
                return outcome

    async def dismiss(self, cause: BaseException | None) -> list[Outcome]:
        self._orders.put(None)
        # After TERM, the calls have had their time already.
        if isinstance(cause, Terminated):
            return []
        for thread in self._threads:
            while thread.is_alive():
                thread.join(green.INTERRUPT_SECONDS)
        return [self._outcomes.get() for _ in range(self._outcomes.qsize())]

    def _serve(self) -> None:
        while (part := self._orders.get()) is not None:
            self._outcomes.put(to_end(attempt(self._work, part)))
        self._orders.put(None)


class BlockingLock:
    """A lock of threads with the interface of asyncio's."""

    def __init__(self) -> None:
        self._lock = threading.Lock()

    async def __aenter__(self) -> None:
        self._lock.acquire()

    async def __aexit__(self, *_: object) -> None:
        self._lock.release()
