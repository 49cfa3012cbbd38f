# SPDX-License-Identifier: Apache-2.0
"""Passes the warnings of the C library, and our own, to `logging`."""

import _thread
import atexit
import functools
import os
import posix
import sys
from contextlib import suppress
from ctypes import byref, c_int
from typing import Callable

from .._native import library as c
from . import green

DEBUG, INFO, WARNING = 10, 20, 30
LONGEST_LINE = 4096
LAST_LINES_SECONDS = 1


def log(level: int, text: str, *values: object) -> None:
    """Logs through `logging` if the program has set it up, and else prints
    warnings. This avoids the slow import of `logging`."""
    if "logging" in sys.modules:
        import logging
        logger = logging.getLogger("leasehold")
        if logger.hasHandlers() or not logger.isEnabledFor(level):
            return logger.log(level, text, *values)
    if level >= WARNING:
        line = f"leasehold: {text % values}\n"
        with suppress(OSError):
            posix.write(2, line.encode(errors="replace"))


@functools.cache
def follow_library(process: int) -> Callable[[], bool]:
    """Starts the one thread of a process that reads the warnings. Returns a
    function that logs those which have come so far."""
    descriptor, is_reading = c_int(), _thread.allocate_lock()
    # An interrupt may leave it taken, which must not delay later holds.
    is_logging = _thread.RLock()  # type: ignore[attr-defined]

    def catch_up() -> bool:
        """Returns whether more may come."""
        # A log handler may take a lease itself, so this must not wait long.
        is_alone = is_logging.acquire(timeout=LAST_LINES_SECONDS)
        try:
            # A green thread survives a fork, and must not read the parent's
            # socket.
            while os.getpid() == process and (
                    line := posix.read(descriptor.value, LONGEST_LINE)):
                # An exception from the program's log handler must end neither
                # the reading nor a hold.
                with suppress(Exception):
                    log(WARNING, "%s", line.decode(errors="replace"))
            return False
        except OSError as why:
            return isinstance(why, BlockingIOError)
        finally:
            if is_alone:
                is_logging.release()

    def read() -> None:
        while catch_up():
            wait()
        is_reading.release()

    def finish() -> None:
        if os.getpid() == process:
            c.library().leasehold_unwatch_log()
            is_reading.acquire(timeout=LAST_LINES_SECONDS)

    c.call("leasehold_watch_log", byref(descriptor))
    os.set_blocking(descriptor.value, False)
    wait = green.background_wait(descriptor.value)
    is_reading.acquire()
    atexit.register(finish)
    try:
        _thread.start_new_thread(read, ())
    except RuntimeError:  # The interpreter is ending.
        is_reading.release()
        finish()
    return catch_up
