# SPDX-License-Identifier: Apache-2.0
"""What the calls of `each` and `step` in one block share; and `step`."""

import json
import threading
from contextlib import contextmanager
from typing import (TYPE_CHECKING, Any, AsyncContextManager, Callable,
                    Iterator, Protocol)

from ._book import Book, read_book
from ._calls import call
from ._crews import Crew, Work
from ._errors import error, interrupted
from ._keys import to_json
from ._run import Request, Run
from ._term import holds

if TYPE_CHECKING:
    from ._drivers import Driver


class Host(Protocol):
    """What `each` and `step` need of a job, blocking or not."""

    work_id: str
    _request: Request
    _run: Run

    @property
    def raw_state(self) -> bytes: ...
    @property
    def stop_reason(self) -> str | None: ...
    def check(self) -> None: ...
    async def _checkpoint(self, state: object) -> None: ...
    async def _read(self) -> bytes: ...

    async def _checkpoint_in(self, driver: "Driver", state: object,
                             table: str | None) -> None: ...


class Ledger:
    def __init__(self, job: Host, is_async: bool,
                 lock: AsyncContextManager[None],
                 crew: Callable[[Work], Crew]) -> None:
        self.job, self.is_async, self.crew = job, is_async, crew
        self.book = read_book(job.work_id, job.raw_state)
        #: A commit has ended with an error, and may have changed the book.
        self.is_in_doubt = False
        #: The checkpoint in flight only announces the total of an `each`.
        self.is_announcing = False
        self._storing, self._entering = lock, threading.Lock()
        self._names: set[tuple[str, str]] = set()
        # For each call in progress, whether it has a transaction.
        self._calls: list[bool] = []

    @contextmanager
    def entered(self, kind: str, name: str,
                has_transaction: bool = False) -> Iterator[None]:
        """Surrounds a call of `each` or `step`."""
        if not isinstance(name, str):
            raise TypeError(f"the name of job.{kind} must be a str, not "
                            f"{type(name).__name__}")
        with self._entering:
            self._admit(kind, name, has_transaction)
            self._names.add((kind, name))
            self._calls.append(has_transaction)
        try:
            with holds.sparing(self.job._run):
                yield
        finally:
            self._calls.remove(has_transaction)

    def _admit(self, kind: str, name: str, has_transaction: bool) -> None:
        work = self.job.work_id
        if (kind, name) in self._names:
            raise error("invalid_argument",
                        f"{work!r} has called job.{kind} with name={name!r} "
                        "before, and one call would skip the other's work; "
                        "give each call its own name")
        if self._calls and (has_transaction or any(self._calls)):
            raise error("invalid_argument",
                        f"{work!r} calls job.{kind} during another call, but "
                        "one with transaction= needs the checkpoint for "
                        "itself; make the calls one after the other")
        if self.is_in_doubt:
            raise error("unknown_outcome",
                        f"a commit of {work!r} has failed, and may have "
                        "changed the checkpoint; end the block, and let the "
                        "next attempt read it")

    def obey(self) -> None:
        """Raises if no further call may begin."""
        holds.watch()
        if not (reason := self.job.stop_reason):
            return
        self.job.check()
        work = self.job.work_id
        if reason == "timeout":
            raise error("work_failed", f"{work!r} did not end within its time "
                        "limit; raise the limit, or start it again to resume")
        raise interrupted(work, reason)

    async def store(self, change: Callable[[Book], Book]) -> None:
        async with self._storing:
            # The work is done even if this checkpoint fails, so a later one
            # should have it.
            self.book = change(self.book)
            await self.job._checkpoint(self.book.encode())

    async def step(self, name: str, function: Callable[[], object]) -> Any:
        with self.entered("step", name):
            if name not in self.book.steps:
                self.obey()
                result = await call("job.step", self.is_async, function)
                text = self._encode(name, result)
                await self.store(lambda x: x.with_step(name, text))
            return json.loads(self.book.steps[name])

    @staticmethod
    def _encode(name: str, result: object) -> str:
        try:
            return to_json(result)
        except (TypeError, ValueError) as why:
            raise TypeError(
                f"the step {name!r} has run, but cannot be stored: {why}; let "
                "its function return None, or what JSON can hold") from None
