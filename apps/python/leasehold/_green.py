# SPDX-License-Identifier: Apache-2.0
"""Waits that let the other green threads of gevent or eventlet run."""

import os
import posix
import select
import sys
import time
from contextlib import suppress
from typing import Callable

SHORTEST_PAUSE, LONGEST_PAUSE = 0.0002, 0.05
LONGEST_POLL_SECONDS = 86400

#: The calls that wait on descriptors. Each takes three, and a reconnect must
#: still find one, so further calls poll.
watched: set[int] = set()
MOST_WATCHED = 16


def patcher() -> str:
    """Returns "gevent" or "eventlet" if that has patched the standard library,
    and otherwise an empty string."""
    name = str(getattr(time.sleep, "__module__", "")).partition(".")[0]
    return name if name in ("gevent", "eventlet") else ""


def yield_to_others(began: float) -> None:
    """Lets other green threads run between two polls of a call. The pause
    grows with the age of the call."""
    if patcher():
        time.sleep(min(SHORTEST_PAUSE + (time.monotonic() - began) / 4,
                       LONGEST_PAUSE))


def is_readable(descriptor: int, seconds: float) -> bool:
    # eventlet removes `select.poll`.
    if not hasattr(select, "poll"):
        return bool(select.select([descriptor], [], [], seconds)[0])
    poller = select.poll()
    poller.register(descriptor, select.POLLIN)
    return bool(poller.poll(seconds * 1000))


def wait_and_close(descriptor: int, seconds: float) -> None:
    try:
        while seconds > 0 and not is_readable(
                descriptor, min(seconds, LONGEST_POLL_SECONDS)):
            seconds -= LONGEST_POLL_SECONDS
    finally:
        os.close(descriptor)


def watch_call(descriptor: int, seconds: float) -> None:
    try:
        watched.add(descriptor)
        wait_and_close(descriptor, seconds)
    finally:
        watched.discard(descriptor)


def background_wait(descriptor: int) -> Callable[[], object]:
    """Returns a function that waits for input, but does not keep `gevent.wait`
    from returning. A later patch of the standard library does not change it.
    """
    def wait_in_hub() -> None:
        hub = sys.modules["gevent"].get_hub()
        with hub.loop.io(descriptor, 1, ref=False) as watcher:
            hub.wait(watcher)

    if patcher() == "gevent":
        return wait_in_hub
    if not hasattr(select, "poll"):
        return lambda: select.select([descriptor], [], [])
    poller = select.poll()
    poller.register(descriptor, select.POLLIN)
    return poller.poll


def on_real_thread(function: Callable[[], None]) -> None:
    """Runs a blocking call of the C library on a thread of the operating
    system. The thread pools of gevent and eventlet are not used: they also
    serve name lookups, and one of them does not survive a fork."""
    results: list[Exception | None] = []
    pipe: tuple[int, ...] = ()

    def attempt() -> None:
        try:
            function()
        except Exception as problem:
            results.append(problem)
        results.append(None)
        # A close alone would not do, since a forked child may have the pipe.
        if pipe:
            posix.write(pipe[1], b".")
        for end in pipe:
            posix.close(end)

    if not (name := patcher()):
        return function()
    module = sys.modules[name]
    start = (module.patcher.original("_thread").start_new_thread
             if name == "eventlet"
             else module.monkey.get_original("_thread", "start_new_thread"))
    reader = None
    with suppress(OSError):
        if len(watched) < MOST_WATCHED:
            pipe = posix.pipe()
            reader = posix.dup(pipe[0])
    start(attempt, ())
    if reader is not None:
        watch_call(reader, float("inf"))
    began = time.monotonic()
    while not results:
        yield_to_others(began)
    if results[0]:
        raise results[0]
