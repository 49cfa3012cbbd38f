# SPDX-License-Identifier: Apache-2.0
"""Waits that let the other green threads of gevent or eventlet run."""

import _thread
import os
import select
import sys
import time
from contextlib import contextmanager, suppress
from ctypes import c_void_p
from importlib import import_module
from itertools import count
from typing import Any, Callable, Iterator

from .._errors import Unavailable
from .._native import library as c
from .._native.events import Events, Key

SHORTEST_PAUSE, LONGEST_PAUSE = 0.0002, 0.05
LONGEST_POLL_SECONDS = 86400

#: The main thread looks up this often, since nothing wakes it for
#: `interrupt_main`, for a signal that another thread has received, or for one
#: that has come just before its wait.
INTERRUPT_SECONDS = 0.25

numbers = count(1)


def patcher() -> str:
    """Returns "gevent" or "eventlet" if that has patched the standard library,
    and otherwise an empty string."""
    name = str(getattr(time.sleep, "__module__", "")).partition(".")[0]
    return name if name in ("gevent", "eventlet") else ""


def is_main_thread() -> bool:
    return _thread.get_native_id() == os.getpid()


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
    end = time.monotonic() + seconds
    step = (INTERRUPT_SECONDS if is_main_thread() and not patcher()
            else LONGEST_POLL_SECONDS)
    try:
        while seconds > 0 and not is_readable(descriptor, min(seconds, step)):
            seconds = end - time.monotonic()
    finally:
        os.close(descriptor)


class Hub(Events):
    """The events of the green threads of one real thread. The one that has
    waited longest watches the descriptor, and wakes the others."""

    #: By the ID of the real thread, which also tells a forked child apart.
    active: dict[int, "Hub"] = {}

    def __init__(self) -> None:
        super().__init__()
        self.users = 0
        self._sleepers: dict[Any, None] = {}

    def wait(self, key: Key, seconds: float) -> None:
        bell = import_module("gevent.lock" if patcher() == "gevent"
                             else "eventlet.semaphore").Semaphore(0)
        end, has_come = time.monotonic() + seconds, list[bool]()

        def wake() -> None:
            has_come.append(True)
            bell.release()

        self.add(key, wake)
        self._sleepers[bell] = None
        try:
            while not has_come and (left := end - time.monotonic()) > 0:
                left = min(left, LONGEST_POLL_SECONDS)
                if next(iter(self._sleepers)) is not bell:
                    bell.acquire(timeout=left)
                elif is_readable(self.descriptor, left):
                    self.deliver()
        finally:
            self.remove(key, wake)
            was_first = next(iter(self._sleepers)) is bell
            del self._sleepers[bell]
            if was_first and self._sleepers:
                next(iter(self._sleepers)).release()


@contextmanager
def own_hub() -> Iterator[Hub | None]:
    """Yields None if no descriptor is left."""
    thread = _thread.get_native_id()
    if thread not in Hub.active:
        with suppress(Unavailable):
            Hub.active[thread] = Hub()
    if not (hub := Hub.active.get(thread)):
        yield None
        return
    hub.users += 1
    try:
        yield hub
    finally:
        hub.users -= 1
        if not hub.users:
            Hub.active.pop(thread).close()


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
    # Even numbers are no handles.
    key = 2 * next(numbers), 0

    def attempt(hub: Hub | None) -> None:
        try:
            function()
        except Exception as problem:
            results.append(problem)
        results.append(None)
        if hub:
            c.library().leasehold_post_event(hub.handle, c_void_p(key[0]), 0)

    if not (name := patcher()):
        return function()
    module = sys.modules[name]
    start = (module.patcher.original("_thread").start_new_thread
             if name == "eventlet"
             else module.monkey.get_original("_thread", "start_new_thread"))
    with own_hub() as hub:
        start(attempt, (hub,))
        if hub:
            hub.wait(key, float("inf"))
    began = time.monotonic()
    while not results:
        yield_to_others(began)
    if results[0]:
        raise results[0]
