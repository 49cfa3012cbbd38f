# SPDX-License-Identifier: Apache-2.0
"""What TERM does while the main thread is in `hold`."""

import atexit
import os
import sys
from contextlib import suppress
from ctypes import c_double, c_void_p
from typing import Any, Callable

from . import _library as c
from ._own_run import OwnRun
from ._run import Step
from ._signals import Handler, action_of, libc, restore, signal


class Terminated(KeyboardInterrupt):
    """Ends a block at TERM, if the program has no handler of its own."""


def handler_of_term() -> object:
    return signal.getsignal(signal.SIGTERM)


class TermHandler(Handler):
    def __init__(self) -> None:
        super().__init__(signal.SIGTERM, holds.stop)
        self.is_fatal = self._former == signal.SIG_DFL

    def __call__(self, number: int, frame: Any) -> None:
        super().__call__(number, frame)
        if self.is_fatal and handler_of_term() is self:
            holds.end()


class Holds:
    """The holds of the main thread, which share a handler."""

    def __init__(self) -> None:
        #: For each run, what notes the signal, and its task if it has one.
        self._runs: dict[OwnRun, tuple[Callable[[], None], Any]] = {}
        self._handlers: list[TermHandler] = []
        self._grace, self._is_dying = 0.0, False

    def add(self, run: OwnRun, note: Callable[[], None], task: object,
            grace: float) -> None:
        self._runs[run], self._grace = (note, task), max(self._grace, grace)
        self.watch()
        if isinstance(top := handler_of_term(), Handler) and top.is_fatal:
            c.call("leasehold_die_after_term", c_double(self._grace))

    def watch(self) -> None:
        """Puts a handler before the program's, which a block may have set. A
        signal that is ignored, or handled outside of Python, is left alone."""
        if not self._runs or (top := handler_of_term()) in self._handlers:
            return
        if callable(top) or not c_void_p.from_buffer(
                action_of(signal.SIGTERM)):
            with suppress(ValueError):
                restore(signal.SIGTERM)
                self._handlers.append(TermHandler())

    def remove(self, run: OwnRun) -> None:
        """Call it after each release, also of a lock."""
        if self._runs.pop(run, None) and not (self._runs or self._is_dying):
            while self._handlers:
                self._handlers.pop().deactivate()
            self._grace = 0
            with suppress(ValueError):
                restore(signal.SIGTERM)
        if self._is_dying and not (self._runs or Step.current()):
            die()

    def stop(self) -> None:
        for note, _ in list(self._runs.values()):
            note()

    def end(self) -> None:
        """Ends the blocks as Ctrl-C does. The last release ends the process.
        """
        if self._is_dying:
            return
        self._is_dying = True
        if not self._runs:
            die()
        atexit.register(die)
        tasks = {x[1] for run, x in self._runs.items() if not run.is_released}
        for task in tasks - {None}:
            task.get_loop().call_soon_threadsafe(task.cancel)
        if None in tasks:
            raise Terminated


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
