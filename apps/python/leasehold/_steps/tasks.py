# SPDX-License-Identifier: Apache-2.0
"""The workers of `each` under asyncio."""

import asyncio
from collections import deque
from contextlib import suppress

from .._event_loop.off_loop import shield_from_anyio
from .crews import Crew, Outcome, Part, Work, attempt


class Tasks(Crew):
    def __init__(self, work: Work) -> None:
        super().__init__(work)
        self._tasks: dict[asyncio.Task[Outcome], Part] = {}
        self._outcomes: deque[Outcome] = deque()
        self._has_news = asyncio.Event()

    def start(self, part: Part) -> None:
        task = asyncio.create_task(attempt(self._work, part))
        self._tasks[task] = part
        task.add_done_callback(self._note_end)

    async def next(self, seconds: float | None = None) -> Outcome | None:
        if not self._outcomes and seconds != 0:
            self._has_news.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await self._has_news.wait()
        return self._outcomes.popleft() if self._outcomes else None

    async def dismiss(self, cause: BaseException | None) -> list[Outcome]:
        """Passes a cancellation on to the calls, as a task group does."""
        cancelled = (cause if isinstance(cause, asyncio.CancelledError)
                     else None)
        while self._tasks:
            for task in self._tasks if cancelled else ():
                task.cancel()
            try:
                with shield_from_anyio() if cancelled else suppress():
                    await asyncio.wait(list(self._tasks))
            except asyncio.CancelledError as again:
                cancelled = again
        if cancelled:
            raise cancelled
        return list(self._outcomes)

    def _note_end(self, task: "asyncio.Task[Outcome]") -> None:
        part = self._tasks.pop(task)
        self._outcomes.append(Outcome(part, asyncio.CancelledError())
                              if task.cancelled() else task.result())
        self._has_news.set()
