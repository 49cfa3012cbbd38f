# SPDX-License-Identifier: Apache-2.0
"""The plain lock: a lease without a checkpoint or a history."""

import os
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, Callable, Iterator

from . import _hooks as hooks
from ._errors import Error, LeaseLost, error
from ._holding.own_run import OwnRun, leave_release
from ._holding.request import OwnRequest, caller
from ._process.log import WARNING, log
from ._run import FINISHED, ON_ANSWER, Patience


class Turn:
    """One block of a lock. The test store handles it as it does a job."""

    cleanup: ExitStack

    def __init__(self, request: OwnRequest, run: OwnRun) -> None:
        run.await_grant()
        self._request, self._run = request, run
        self.token: int = run.found.contents.token
        self._loss: tuple[str, str] | None = None
        self.work_id, self.owner = request.name, caller()
        self.process = os.getpid()
        hooks.active.on_grant(self)
        # For a test's `after=`, each block counts as a checkpoint.
        hooks.active.on_checkpoint(self)

    def _status(self, asks_store: bool = False) -> None:
        try:
            if not self._loss:
                self._run.window()
        except Error as why:
            self._loss = why.code, str(why)

    def check(self) -> None:
        self._status()
        if self._loss:
            raise error(*self._loss)

    @contextmanager
    def ending(self, cause: BaseException | None) -> Iterator[None]:
        """Surrounds the release. Of its errors only a loss reaches the user,
        and is only logged if the block has failed itself. The library logs a
        release that fails, and goes on with it."""
        with self.cleanup:
            try:
                yield
            except Error as why:
                if isinstance(why, LeaseLost) and self.process == os.getpid():
                    if not cause or (
                            isinstance(cause, SystemExit) and not cause.code):
                        raise
                    log(WARNING, "%s", why)


class Lock:
    """A lock for `with` or `async with`. Only a reader may enter it
    again. Threads and tasks may share it, for one block after another."""

    def __init__(self, name: str, request: Callable[[], OwnRequest]) -> None:
        self.name, self._request = name, request
        # The blocks by their owners. Unless the lock is shared, there are
        # several only after a loss, until its block has ended.
        self._turns: dict[object, list[Turn]] = {}

    @property
    def token(self) -> int | None:
        """The fencing token. It is None outside of a block, and with
        layout=locks."""
        turn = self._own_turn()
        return turn.token or None if turn else None

    def locked(self) -> bool:
        """Whether the lock is still held. This only reads the clock."""
        with suppress(Error):
            self.check()
            return True
        return False

    def check(self) -> None:
        """Raises LeaseLost unless the lock is still held."""
        if not (turn := self._own_turn()):
            raise error("lease_expired", f"no block holds {self.name!r}; use "
                        "the lock in a `with` statement")
        turn.check()

    def _own_turn(self) -> Turn | None:
        """A block may also pass its lock on to other threads or tasks."""
        turns = self._turns.get(caller(), [])[:] or [
            x for each in list(self._turns.values()) for x in each]
        return turns[0] if turns else None

    def _end_turn(self) -> Turn:
        turn = self._own_turn()
        assert turn, "the lock was not entered"
        self._turns[turn.owner].remove(turn)
        if not self._turns[turn.owner]:
            del self._turns[turn.owner]
        hooks.active.on_end(turn)
        return turn

    def __enter__(self) -> "Lock":
        request = self._request()
        if not request.is_prepared():
            request.prepare(Patience())
        with ExitStack() as cleanup:
            run = cleanup.enter_context(request.begin())
            if not run.found:
                run.wait(ON_ANSWER)
            turn = Turn(request, run)
            turn.cleanup = cleanup.pop_all()
            self._turns.setdefault(turn.owner, []).append(turn)
        return self

    def __exit__(self, _: object, cause: Any, __: object) -> None:
        turn = self._end_turn()
        patience = Patience(is_over=not isinstance(cause, Exception | None))
        with turn.ending(cause):
            turn._run.release(FINISHED, None, patience)

    async def __aenter__(self) -> "Lock":
        from ._event_loop.awaiting import await_event
        from ._event_loop.off_loop import CallQueue
        request = self._request()
        if not request.is_prepared():
            await CallQueue().ask(request.prepare)
        with ExitStack() as cleanup:
            run = cleanup.enter_context(request.begin(caller()))
            try:
                await await_event(run, ON_ANSWER)
                turn = Turn(request, run)
            except BaseException:
                # The loop must not wait for the release of a late grant.
                with suppress(Error):
                    leave_release(run.begin_release())
                raise
            turn.cleanup = cleanup.pop_all()
            self._turns.setdefault(turn.owner, []).append(turn)
        return self

    async def __aexit__(self, _: object, cause: Any, __: object) -> None:
        from ._event_loop.awaiting import await_release
        turn = self._end_turn()
        with turn.ending(cause):
            if isinstance(cause, GeneratorExit):
                leave_release(turn._run.begin_release())
            else:
                await await_release(turn._run)
