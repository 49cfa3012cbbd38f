# SPDX-License-Identifier: Apache-2.0
"""Turns signals into stop requests, in this process only."""

import os
from ctypes import CDLL, create_string_buffer
from typing import TYPE_CHECKING, Any, Callable

if TYPE_CHECKING:
    import signal as signal
    from threading import local
else:
    # The public modules take long to import, and slow each call down.
    from _thread import _local as local

    import _signal as signal

libc = CDLL(None)
# This is larger than `struct sigaction` on any system.
SIGACTION_BYTES = 512

#: The signals that have had a Handler. They are blocked during a fork, since
#: Python would drop any that arrive then.
taken: set[int] = set()
forking = local()


class Handler:
    """Makes a signal call `stop`, and then the signal's previous handler.
    Raises ValueError outside the main thread."""

    is_fatal = False

    def __init__(self, number: int, stop: Callable[[], None]) -> None:
        self._number, self._stop = number, stop
        # The process in which this handler acts; 0 once it is removed.
        self._process = os.getpid()
        self._former = signal.getsignal(number)
        set_handler(number, self)
        taken.add(number)

    def __call__(self, number: int, frame: Any) -> None:
        # A later handler may pass its signal on to one that no longer acts.
        if os.getpid() == self._process:
            self._stop()
        # The KeyboardInterrupt of Python's default would cut the work off.
        if callable(self._former) and (
                self._former is not signal.default_int_handler):
            self._former(number, frame)

    def deactivate(self) -> None:
        self._process = 0

    def remove(self) -> None:
        """Also removes a handler that the block has set meanwhile."""
        self.deactivate()
        if not isinstance(signal.getsignal(self._number), Handler):
            set_handler(self._number, self)
        restore(self._number)


def restore(number: int) -> None:
    """Replaces the handlers that no longer act by those before them."""
    while isinstance(x := signal.getsignal(number), Handler) and (
            x._process != os.getpid()):
        set_handler(number, x._former or signal.SIG_DFL)


def action_of(number: int) -> Any:
    """The `struct sigaction` of a signal, which begins with its handler."""
    libc.sigaction(int(number), None,
                   action := create_string_buffer(SIGACTION_BYTES))
    return action


def set_handler(number: int, handler: Any) -> None:
    """Like `signal.signal`, but keeps the flag SA_RESTART, which web servers
    set."""
    action, former = action_of(number), signal.signal(number, handler)
    if callable(former) and callable(handler) and not (
            isinstance(former, Handler) and former.is_fatal):
        libc.sigaction(int(number), action, None)


def block() -> None:
    forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, taken)


def unblock() -> None:
    signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)


def remove_all() -> None:
    for number in taken:
        restore(number)
    unblock()


os.register_at_fork(before=block, after_in_parent=unblock,
                    after_in_child=remove_all)
