# SPDX-License-Identifier: Apache-2.0
"""Waits that let the other green threads of gevent or eventlet run."""

import select
import sys
import time
from typing import Callable

SHORTEST_PAUSE, LONGEST_PAUSE = 0.0002, 0.05


def patcher() -> str:
    """The library that has patched the standard library; or nothing."""
    name = str(getattr(time.sleep, "__module__", "")).partition(".")[0]
    return name if name in ("gevent", "eventlet") else ""


def give_way(began: float) -> None:
    """Pauses between two looks at a call, the longer the older the call is."""
    if patcher():
        time.sleep(min(SHORTEST_PAUSE + (time.monotonic() - began) / 4,
                       LONGEST_PAUSE))


def is_readable(descriptor: int, seconds: float) -> bool:
    if not hasattr(select, "poll"):  # eventlet removes it.
        return bool(select.select([descriptor], [], [], seconds)[0])
    poller = select.poll()
    poller.register(descriptor, select.POLLIN)
    return bool(poller.poll(seconds * 1000))


def wait_in_background(descriptor: int) -> None:
    """Waits for input, but does not keep `gevent.wait` from returning."""
    if patcher() == "gevent":
        hub = sys.modules["gevent"].get_hub()
        with hub.loop.io(descriptor, 1, ref=False) as watcher:
            hub.wait(watcher)
    else:
        select.select([descriptor], [], [])


def on_real_thread(function: Callable[[], None]) -> None:
    """For a call of the C library that cannot be taken in steps. The pools of
    the patchers also serve name lookups, and one does not survive a fork."""
    results: list[Exception | None] = []

    def attempt() -> None:
        try:
            function()
        except Exception as problem:
            results.append(problem)
        results.append(None)

    if not (name := patcher()):
        return function()
    module = sys.modules[name]
    start = (module.patcher.original("_thread").start_new_thread
             if name == "eventlet"
             else module.monkey.get_original("_thread", "start_new_thread"))
    start(attempt, ())
    began = time.monotonic()
    while not results:
        give_way(began)
    if results[0]:
        raise results[0]
