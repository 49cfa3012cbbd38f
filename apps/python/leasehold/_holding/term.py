# SPDX-License-Identifier: Apache-2.0
"""What TERM and INT do while the main thread is in `hold`."""

import _thread
import atexit
import os
import sys
import time
from contextlib import contextmanager, suppress
from ctypes import c_double, c_void_p
from typing import Any, Callable, Iterator

from .._native import library as c
from .._process import green
from .._process.signals import Handler, action_of, libc, restore, signal
from .._run import ABANDONED, Patience, Step
from .own_run import OwnRun

SIGNALS = signal.SIGTERM, signal.SIGINT
handler_of: Callable[[int], object] = signal.getsignal

#: The fraction of `grace` for which TERM spares the calls of `each` and
#: `step`. The rest is for the release.
SPARED_FRACTION = 0.8


class Terminated(KeyboardInterrupt):
    """Ends a block at TERM, if the program has no handler of its own."""


class HoldHandler(Handler):
    def __init__(self, number: int) -> None:
        super().__init__(number, lambda: holds.stop(
            number == signal.SIGTERM or not self.is_fatal))
        self.is_fatal = self._former in (signal.SIG_DFL,
                                         signal.default_int_handler)

    def __call__(self, number: int, frame: Any) -> None:
        super().__call__(number, frame)
        if self.is_fatal and handler_of(number) is self:
            if number == signal.SIGINT:
                raise KeyboardInterrupt
            holds.end()


class Holds:
    """The holds of the main thread, which share their handlers."""

    def __init__(self) -> None:
        #: For each run, what notes the signal, and its task if it has one.
        self._runs: dict[OwnRun, tuple[Callable[[bool], None], Any]] = {}
        # For each call that may begin another run, what notes the signal.
        self._bridges: list[Callable[[bool], None]] = []
        self._handlers: list[HoldHandler] = []
        self._grace, self.is_dying = 0.0, False
        # The tasks that are inside `sparing`, and those among them that TERM
        # has yet to end. None stands for the thread outside of a task.
        self._spared: list[Any] = []
        self._reprieved: set[Any] = set()
        self._is_overdue = False

    def add(self, run: OwnRun, note: Callable[[bool], None], task: object,
            grace: float) -> None:
        self._runs[run], self._grace = (note, task), max(self._grace, grace)
        self.watch()
        if getattr(handler_of(signal.SIGTERM), "is_fatal", False):
            c.call("leasehold_die_after_term", c_double(self._grace))

    def watch(self) -> None:
        """Puts a handler before the program's, which a block may have set. A
        signal that is ignored, or handled outside of Python, is left alone."""
        for number in SIGNALS if self._runs else ():
            if (top := handler_of(number)) not in self._handlers and (
                    callable(top) or number == signal.SIGTERM
                    and not c_void_p.from_buffer(action_of(number))):
                with suppress(ValueError):
                    restore(number)
                    self._handlers.append(HoldHandler(number))

    def remove(self, run: OwnRun) -> None:
        """Call it after each release, also of a lock."""
        if self._runs.pop(run, None):
            self._remove_idle_handlers()
        if self.is_dying and not (self._runs or Step.current()):
            die()

    @contextmanager
    def bridging(self, note: Callable[[bool], None]) -> Iterator[None]:
        """Keeps the handlers of a run for the next, so that no signal between
        the two goes unseen."""
        if is_main := green.is_main_thread():
            self._bridges.append(note)
        try:
            yield
        finally:
            # A fork has emptied the list.
            if is_main and note in self._bridges:
                self._bridges.remove(note)
                self._remove_idle_handlers()

    def _remove_idle_handlers(self) -> None:
        if self._runs or self._bridges or self.is_dying:
            return
        while self._handlers:
            self._handlers.pop().deactivate()
        self._grace = 0
        with suppress(ValueError):
            for number in SIGNALS:
                restore(number)

    def stop(self, lasts: bool) -> None:
        """If the stop `lasts`, no later hold begins."""
        for note in [x for x, _ in list(self._runs.values())] + self._bridges:
            note(lasts)

    def end(self) -> None:
        """Ends the blocks as Ctrl-C does. The last release ends the process.
        """
        if self.is_dying:
            return self._end_tasks(self._reprieved if self._is_overdue
                                   else set())
        self.is_dying = True
        if not self._runs:
            die()
        atexit.register(self._die_at_exit)
        tasks = {x[1] for run, x in self._runs.items() if not run.is_released}
        self._reprieved = tasks.intersection(self._spared)
        if self._reprieved:
            _thread.start_new_thread(self._remind, ())
        self._end_tasks(tasks - self._reprieved)

    @contextmanager
    def sparing(self, run: object) -> Iterator[None]:
        """Puts off the end of this run's block at TERM, for code that obeys
        the stop by itself."""
        tasks = [x[1] for own, x in list(self._runs.items())
                 if own is run and green.is_main_thread()]
        self._spared += tasks
        try:
            yield
        finally:
            for task in tasks:
                with suppress(ValueError):  # A fork has emptied the list.
                    self._spared.remove(task)
            self._end_tasks(self._reprieved.intersection(tasks)
                            .difference(self._spared))

    def _remind(self) -> None:
        time.sleep(self._grace * SPARED_FRACTION)
        self._is_overdue = True
        if self._reprieved:
            os.kill(os.getpid(), signal.SIGTERM)

    def _end_tasks(self, tasks: set[Any]) -> None:
        self._reprieved = self._reprieved - tasks
        for task in tasks - {None}:
            task.get_loop().call_soon_threadsafe(task.cancel)
        if None in tasks:
            raise Terminated

    def _die_at_exit(self) -> None:
        # No exception reaches the block of a suspended generator.
        for run in list(self._runs):
            with suppress(Exception):
                run.release(ABANDONED, None, Patience(is_over=True))
        die()


def die() -> None:
    c.library().leasehold_await_releases()
    for stream in sys.stdout, sys.stderr:
        with suppress(Exception):
            stream.flush()
    libc.signal(signal.SIGTERM, None)
    os.kill(os.getpid(), signal.SIGTERM)
    # The kernel drops the signal for process 1.
    os._exit(128 + signal.SIGTERM)


holds = Holds()
os.register_at_fork(after_in_child=lambda: Holds.__init__(holds))
