# SPDX-License-Identifier: Apache-2.0
"""`job.each`: hands out the items, and stores which of them are done."""

import time
from collections.abc import AsyncIterable
from contextlib import suppress
from typing import Any, Callable, Iterator, NamedTuple, Sequence

from .._errors import Error, Interrupted, LeaseLost, Stopped, error
from .._native import library as c
from .calls import NotRun
from .crews import Crew, Outcome, Part
from .keys import in_order
from .tracker import StepTracker
from .progress import NOTHING, Changed, Progress, resume
from .scopes import Scope

#: After so many calls have failed, no further one begins.
MOST_FAILURES = 100


class Options(NamedTuple):
    key: Callable[[Any], object] | None
    workers: int
    batch: int | None
    transaction: Any
    name: str
    changed: str | None
    table: str | None

    def check(self) -> None:
        c.positive("workers", self.workers or 0, "workers")
        c.positive("batch", self.batch, "items")
        if self.changed not in (None, "skip", "repeat"):
            raise ValueError(f"changed={self.changed!r} is unknown; pass "
                             '"skip" or "repeat", or leave it out')
        if self.transaction is not None and self.workers > 1:
            raise ValueError("the connection in transaction= serves only one "
                             "worker; leave out workers=, and pass batch= to "
                             "gain speed")
        if self.transaction is None and self.table is not None:
            raise ValueError("table= has no meaning without transaction=; "
                             "pass both, or neither")


async def each(tracker: StepTracker, items: Any,
               function: Callable[[Any], object], options: Options) -> None:
    options.check()
    if not callable(function):
        raise TypeError("job.each takes the items and then a function, not a "
                        f"{type(function).__name__}")
    source = items
    if tracker.is_async and isinstance(items, AsyncIterable):
        items = [x async for x in items]
    keys, items = in_order(list(items), options.key)
    if on_items := tracker.job._request.on_items:
        on_items(source, len(items))
    del source  # A file or a cursor may close now.
    has_transaction = options.transaction is not None
    walk = (WalkInTransactions if has_transaction else Walk)(
        tracker, items, function, options)
    with tracker.entered("each", options.name, has_transaction) as entry:
        await walk.run(keys, entry)


class Walk:
    """One call of `each`. Only the caller's thread or task uses this object,
    except that the workers run `_work`."""

    _progress: Progress
    #: Its name in the book.
    _entry: str

    def __init__(self, tracker: StepTracker, items: list[Any],
                 function: Callable[[Any], object], options: Options) -> None:
        self._tracker = tracker
        self._job = tracker.job
        self._options = options
        self._items, self._function = items, function
        self._title = repr(self._job.work_id) + (
            f" ({options.name})" if options.name else "")
        self._failures: list[tuple[str, Exception]] = []
        # What keeps further calls from beginning, and is raised at the end.
        self._halt: BaseException | None = None
        self._can_store, self._seconds_to_store = True, 0.0
        # By the first position of a part, the prefix of the calls that its
        # function has made; and the prefixes of the parts that are done.
        self._prefixes: dict[int, str] = {}
        self._spent: tuple[str, ...] = ()

    async def run(self, keys: list[Any], entry: str) -> None:
        self._entry = entry
        left, size = self._resume(keys), self._options.batch or 1
        if not left:
            return await self._tracker.note_calls()
        # This shows the total, and finds a store or a connection that cannot
        # take the checkpoint before any work is done.
        self._tracker.is_announcing = True
        try:
            await self._announce()
        finally:
            self._tracker.is_announcing = False
        crew = (self._tracker.crew if self._options.workers > 1
                else Crew)(self._work)
        try:
            await self._hand_out(
                crew, (left[i:i + size] for i in range(0, len(left), size)))
        except BaseException as cause:
            with suppress(Error):
                await self._record(await crew.dismiss(cause))
            raise
        await crew.dismiss(None)
        if self._halt:
            if self._failures:
                raise self._halt from self._group()
            raise self._halt
        if self._failures:
            raise self._group()

    def _resume(self, keys: list[Any]) -> Sequence[int]:
        stored = self._tracker.book.stored(self._entry) or NOTHING
        try:
            self._progress, left = resume(keys, stored, self._options.changed)
        except Changed:
            raise error(
                "invalid_argument",
                f"the items of {self._title} have changed too much since the "
                "last attempt to tell which are done; restore them, or pass "
                'changed="repeat" to do all again, or changed="skip" to skip '
                "all whose keys lie between keys that are done") from None
        return left

    async def _hand_out(self, crew: Crew, parts: Iterator[Part]) -> None:
        """A worker gets its next part only once its last one is stored."""
        busy, part = 0, next(parts, None)
        while True:
            # The first positions of the parts that begin in this round.
            fresh: set[int] = set()
            if part and self._may_go_on():
                while part and busy < self._options.workers:
                    crew.start(part)
                    fresh.add(part[0])
                    busy, part = busy + 1, next(parts, None)
            if not busy:
                return
            outcomes = await self._gather(crew, fresh, busy)
            busy -= len(outcomes)
            await self._record(outcomes)

    def _may_go_on(self) -> bool:
        if self._halt or len(self._failures) >= MOST_FAILURES:
            return False
        try:
            self._tracker.obey()
        except (Interrupted, LeaseLost) as why:
            self._halt = why
        return not self._halt

    async def _gather(self, crew: Crew, fresh: set[int],
                      busy: int) -> list[Outcome]:
        """Waits for a call, and takes all others that have ended. If calls are
        quicker than a checkpoint, it pays to wait for those that began
        together, so that they share one."""
        end, began = time.monotonic() + self._seconds_to_store, len(fresh)
        outcomes: list[Outcome] = []
        seconds = None
        while len(outcomes) < busy and (outcome := await crew.next(seconds)):
            outcomes.append(outcome)
            fresh.discard(outcome.part[0])
            seconds = (max(end - time.monotonic(), 0)
                       if 0 < len(fresh) < began else 0)
        return outcomes

    async def _work(self, part: Part) -> None:
        scope = Scope(self._tracker, lambda: (
            "each", self._options.name,
            [self._progress.keys[i] for i in part]))
        with scope:
            await self._job._call_work(
                "job.each", self._function,
                [self._items[i] for i in part] if self._options.batch
                else self._items[part[0]])
        if scope.prefix:
            self._tracker.check_end_of(scope)
            self._prefixes[part[0]] = scope.prefix

    async def _announce(self) -> None:
        await self._store()

    async def _store(self) -> None:
        began, spent, self._spent = time.monotonic(), self._spent, ()
        await self._tracker.store(
            lambda x: x.without(spent).with_each(self._entry, self._progress))
        self._seconds_to_store = time.monotonic() - began

    async def _record(self, outcomes: list[Outcome]) -> None:
        if done := [i for x in outcomes if x.problem is None for i in x.part]:
            self._progress = self._progress.plus(done)
        for part, problem in outcomes:
            if problem is not None:
                self._note(part, problem)
            elif prefix := self._prefixes.pop(part[0], None):
                self._spent += (prefix,)
        if done and self._can_store:
            try:
                await self._store()
            except Error as why:
                self._can_store, self._halt = False, why

    def _note(self, part: Part, problem: BaseException) -> None:
        if (not isinstance(problem, Exception)
                or isinstance(problem, (NotRun, Interrupted))):
            self._halt = self._halt or problem
        # These two may also be about another lease, which the call has taken.
        elif (not isinstance(problem, (LeaseLost, Stopped))
              or self._may_go_on()):
            keys = self._keys_of(part)
            with suppress(AttributeError):  # It may be a frozen dataclass.
                problem.add_note(f"job.each was at {keys}")
            self._failures.append((keys, problem))

    def _keys_of(self, part: Part) -> str:
        first, last = (self._progress.keys[part[i]] for i in (0, -1))
        return repr(first) + f" to {last!r}" * (len(part) > 1)

    def _group(self) -> "ExceptionGroup[Exception]":
        total = len(self._items)
        keys, problems = zip(*self._failures)
        return ExceptionGroup(
            f"{total - self._progress.done} of {total} items of {self._title} "
            f"are not done, because the calls for {', '.join(keys)} have "
            "failed; the next attempt does what is left", problems)


class WalkInTransactions(Walk):
    """Commits each part together with its checkpoint."""

    def __init__(self, tracker: StepTracker, items: list[Any],
                 function: Callable[[Any], object], options: Options) -> None:
        from .commits import Transactions
        super().__init__(tracker, items, function, options)
        self._db = Transactions(options.transaction, tracker, options.table)
        # The last transaction has got its checkpoint, but no commit.
        self._has_undone_checkpoint = False

    async def run(self, keys: list[Any], entry: str) -> None:
        try:
            await super().run(keys, entry)
        finally:
            self._job._advice_on_loss = ""

    async def _announce(self) -> None:
        await self._transact(())
        await self._db.refuse_autocommit()

    async def _work(self, part: Part) -> None:
        await self._transact(part)

    async def _record(self, outcomes: list[Outcome]) -> None:
        for part, problem in outcomes:
            if problem is not None and problem is not self._halt:
                self._note(part, problem)
        # The end of the block asks whether the last checkpoint was committed.
        if self._has_undone_checkpoint and not self._halt:
            await self._transact(())

    async def _transact(self, part: Part) -> None:
        tracker, db = self._tracker, self._db
        progress = self._progress.plus(part)
        book = tracker.take_book().with_each(self._entry, progress)
        state = book.encode()
        self._has_undone_checkpoint = False
        await self._begin(part)
        try:
            if part:
                await super()._work(part)
                await self._refuse_ended_transaction(part)
            self._has_undone_checkpoint = True
            await self._job._checkpoint_in(db.driver(), state,
                                           self._options.table)
            # A real run would repeat what a dry run had committed.
            if self._job._request.is_dry_run:
                await db.roll_back()
            else:
                tracker.is_in_doubt = True
                await db.commit()
            tracker.book, self._progress = book, progress
            tracker.is_in_doubt = self._has_undone_checkpoint = False
        except BaseException as problem:
            await self._undo(problem, state)
            if isinstance(problem, SystemExit):
                self._job._note_undone_exit(problem)
            raise

    async def _begin(self, part: Part) -> None:
        try:
            await self._db.begin()
            if part:
                await self._db.put_sentinel()
        except BaseException as problem:
            self._halt = problem  # It would be the same for each part.
            with suppress(Exception):
                await self._db.roll_back()
            raise

    async def _refuse_ended_transaction(self, part: Part) -> None:
        if not await self._db.has_sentinel():
            self._halt = error(
                "invalid_argument",
                f"the call of {self._title} for {self._keys_of(part)} has "
                "ended its transaction, so the next attempt repeats what it "
                "may have committed; remove its commit or rollback, and "
                "whatever commits by itself, such as `with connection`, "
                "executescript, or DDL on MySQL")
            raise self._halt

    async def _undo(self, problem: BaseException, state: bytes) -> None:
        """Rolls back, and halts unless only this part has failed."""
        from .commits import is_refusal
        tracker = self._tracker
        must_halt = problem is self._halt or (
            self._has_undone_checkpoint and isinstance(problem, Error))
        self._halt = problem
        with suppress(Exception):
            await self._db.roll_back()
            # A hook that runs after a commit may raise the same error.
            if tracker.is_in_doubt and is_refusal(problem):
                tracker.is_in_doubt = await self._job._read() == state
            if not (tracker.is_in_doubt or must_halt):
                self._halt = None
