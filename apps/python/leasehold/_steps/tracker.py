# SPDX-License-Identifier: Apache-2.0
"""Tracks the calls of `each` and `step` in one block, and runs the steps."""

import json
import threading
from contextlib import contextmanager
from typing import (TYPE_CHECKING, Any, AsyncContextManager, Callable,
                    Iterator, Protocol)

from .._errors import error, interrupted
from .._holding.term import holds
from .._run import Grant, Request, Run
from .book import Book, read_book
from .crews import Crew, Work
from .keys import to_json
from .scopes import Scope
from .turns import Turns

if TYPE_CHECKING:
    from .._checkpoints.drivers import Driver


class Host(Protocol):
    """What `each` and `step` need of a job, blocking or not."""

    work_id: str
    _grant: Grant
    _request: Request
    _run: Run
    _turns: Turns
    _advice_on_loss: str

    @property
    def raw_state(self) -> bytes: ...
    @property
    def stop_reason(self) -> str | None: ...
    def check(self) -> None: ...
    def _note_undone_exit(self, ending: SystemExit) -> None: ...
    async def _checkpoint(self, state: object) -> None: ...
    async def _read(self) -> bytes: ...
    async def _renew(self) -> None: ...
    async def _pause(self, seconds: float) -> None: ...

    async def _call_work(self, caller: str, function: Callable[..., object],
                         *arguments: object) -> Any: ...

    async def _checkpoint_in(self, driver: "Driver", state: object,
                             table: str | None) -> None: ...


class StepTracker:
    """Knows which calls have begun, and stores what they finish in the book
    that is the job's checkpoint."""

    def __init__(self, job: Host, is_async: bool,
                 lock: AsyncContextManager[None],
                 crew: Callable[[Work], Crew]) -> None:
        self.job = job
        self.is_async = is_async
        self.crew = crew
        self.book = read_book(job.work_id, job.raw_state)
        #: A commit has ended with an error, and may have changed the book.
        self.is_in_doubt = False
        #: The checkpoint in flight only announces the total of an `each`.
        self.is_announcing = False
        self._storing = lock
        self._entering = threading.Lock()
        # A command's run may have earlier blocks, also in other processes.
        if self.book.token != job._grant.token:
            self.book = self.book._replace(token=job._grant.token, calls=())
        self._names = set(self.book.calls)
        # The names of the calls of `each` that have begun, and not returned.
        self._unfinished: set[str] = set()
        # The calls that the book is still to get.
        self._unnoted: list[str] = []
        # For each call in progress, whether it has a transaction.
        self._calls: list[bool] = []

    @contextmanager
    def entered(self, kind: str, name: str,
                has_transaction: bool = False) -> Iterator[str]:
        """Surrounds a call of `each` or `step`, and yields the name of its
        entry."""
        if not isinstance(name, str):
            raise TypeError(f"the name of job.{kind} must be a str, not "
                            f"{type(name).__name__}")
        entry = Scope.prefix_for(self) + name
        with self._entering:
            if f"{kind} {entry}" in self._names:
                raise error("invalid_argument",
                            f"this run of {self.job.work_id!r} has called "
                            f"job.{kind} with name={name!r} before, and one "
                            "call would skip the other's work; give each "
                            "call its own name")
            self._admit(kind, has_transaction)
            self._names.add(f"{kind} {entry}")
            self._calls.append(has_transaction)
            if kind == "each":
                self._unfinished.add(entry)
            if self.job._request.is_pooled and entry == name:
                self._unnoted.append(f"{kind} {name}")
        try:
            with holds.sparing(self.job._run):
                yield entry
            if kind == "each":
                self._unfinished.remove(entry)
        finally:
            self._calls.remove(has_transaction)

    def has_work_left(self) -> bool:
        return bool(self._calls or self._unfinished)

    def check_end_of(self, scope: Scope) -> None:
        """Raises if the function in `scope` has left work undone."""
        if scope.prefix and any(x.startswith(scope.prefix)
                                for x in self._unfinished.copy()):
            raise error("invalid_argument",
                        f"a function in {self.job.work_id!r} has returned "
                        "although its job.each has not; let its error pass")

    def take_book(self) -> Book:
        """The book for the next checkpoint, with the calls that have come."""
        while self._unnoted:
            self.book = self.book._replace(
                calls=(*self.book.calls, self._unnoted.pop()))
        return self.book

    async def note_calls(self) -> None:
        """For a call that has nothing to do. A later block of this run must
        learn of it all the same."""
        if self._unnoted:
            await self.store(lambda x: x)

    def _admit(self, kind: str, has_transaction: bool) -> None:
        work = self.job.work_id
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
            self.book = change(self.take_book())
            await self.job._checkpoint(self.book.encode())

    async def step(self, name: str, function: Callable[[], object]) -> Any:
        with self.entered("step", name) as entry:
            if text := self.book.steps.get(entry):
                await self.note_calls()
                return json.loads(text)
            self.obey()
            scope = Scope(self, lambda: ("step", name))
            with scope:
                result = await self.job._call_work("job.step", function)
            self.check_end_of(scope)
            stored = self._encode(name, result)
            inner = (scope.prefix,) if scope.prefix else ()
            await self.store(
                lambda x: x.without(inner).with_step(entry, stored))
            return json.loads(stored)

    @staticmethod
    def _encode(name: str, result: object) -> str:
        try:
            return to_json(result)
        except (TypeError, ValueError) as why:
            raise TypeError(
                f"the step {name!r} has run, but cannot be stored: {why}; let "
                "its function return None, or what JSON can hold") from None
