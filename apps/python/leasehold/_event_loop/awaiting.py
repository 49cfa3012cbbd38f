# SPDX-License-Identifier: Apache-2.0
"""Ways to wait on an event loop, and to see whether a call was awaited."""

import asyncio
import inspect
import os
from contextlib import contextmanager, suppress
from ctypes import byref
from functools import partial
from typing import Any, Callable, ContextManager, Coroutine, Iterator

from .._holding.own_run import OwnRun, leave_release, without_steps
from .._native import library as c
from .._native.events import Events, Key
from .._run import ON_ANSWER, Run

Pending = Coroutine[Any, Any, None]

#: For each process and loop that has waiters, their queue.
queues: dict[tuple[int, asyncio.AbstractEventLoop], Events] = {}


@contextmanager
def following(follow: Callable[[Events], Key],
              then: Callable[[], None]) -> Iterator[None]:
    """Makes the loop call `then` if the event that `follow` names occurs
    during the block. All waiters of a loop share one descriptor."""
    process, loop = place = os.getpid(), asyncio.get_running_loop()
    if not (events := queues.get(place)):
        events = Events()
        loop.add_reader(events.descriptor, events.deliver)
        queues[place] = events
    key = None
    try:
        events.add(key := follow(events), then)
        yield
    finally:
        if key:
            events.remove(key, then)
        # A forked child shares the selector with its parent, and must not
        # change it.
        if not events.waiters and os.getpid() == process:
            loop.remove_reader(events.descriptor)
            queues.pop(place).close()


def watching(run: Run, event: int,
             then: Callable[[], None]) -> ContextManager[None]:
    """Makes the loop call `then` if `event` occurs during the block."""
    if isinstance(run, OwnRun):
        return following(partial(run.follow, event=event), then)
    return watching_socket(run, event, then)


@contextmanager
def watching_socket(run: Run, event: int,
                    then: Callable[[], None]) -> Iterator[None]:
    loop = asyncio.get_running_loop()
    descriptor, process = run.watch(event), os.getpid()

    def on_readable() -> None:
        loop.remove_reader(descriptor)
        then()

    try:
        loop.add_reader(descriptor, on_readable)
        yield
    finally:
        if os.getpid() == process:
            loop.remove_reader(descriptor)
        os.close(descriptor)


async def await_event(run: Run, event: int,
                      seconds: float = float("inf")) -> None:
    has_come = asyncio.Event()
    with watching(run, event, has_come.set), suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await has_come.wait()


async def await_release(run: OwnRun) -> None:
    """Releases a lock. After a cancellation, that goes on in the
    background."""
    call, has_come = run.begin_release(), asyncio.Event()

    def follow(events: Events) -> Key:
        c.call("leasehold_follow_call", call, events.handle)
        return call.value or 0, ON_ANSWER

    try:
        if call:
            with following(follow, has_come.set):
                await has_come.wait()
            with without_steps():
                c.call("leasehold_continue", byref(call))
    finally:
        leave_release(call)


def is_unstarted(call: Pending) -> bool:
    """Whether the call was never awaited, cancelled or closed."""
    return inspect.getcoroutinestate(call) == inspect.CORO_CREATED


class Done(Pending):
    """The result of a call that is complete, whether it is awaited or not."""

    def send(self, value: Any) -> None:
        raise StopIteration

    def throw(self, problem: Any, *_: Any) -> None:
        raise problem

    def close(self) -> None:
        pass

    def __await__(self) -> Any:
        return iter(())


def declare_coroutine(function: Any) -> None:
    """Makes `inspect` report a coroutine function, which mocks and adapters
    check for."""
    if declare := getattr(inspect, "markcoroutinefunction", None):
        declare(function)
    # Python 3.11 checks only this flag, which does not change how the function
    # runs.
    else:
        code = function.__code__
        function.__code__ = code.replace(
            co_flags=code.co_flags | inspect.CO_COROUTINE)
