# SPDX-License-Identifier: Apache-2.0
"""Ways to wait on an event loop, and to see whether a call was awaited."""

import asyncio
import inspect
import os
import sys
import threading
from contextlib import contextmanager, nullcontext, suppress
from typing import Any, Callable, Coroutine, Iterator

from ._run import Patience, Run

Pending = Coroutine[Any, Any, None]


@contextmanager
def watching(run: Run, event: int, then: Callable[[], None]) -> Iterator[None]:
    """Makes the loop call `then` once if `event` occurs during the block."""
    loop = asyncio.get_running_loop()
    descriptor, process = run.watch(event), os.getpid()

    def on_readable() -> None:
        loop.remove_reader(descriptor)
        then()

    try:
        loop.add_reader(descriptor, on_readable)
        yield
    finally:
        # A forked child shares the selector with its parent, and must not
        # change it.
        if os.getpid() == process:
            loop.remove_reader(descriptor)
        os.close(descriptor)


async def await_event(run: Run, event: int,
                      seconds: float = float("inf")) -> None:
    has_come = asyncio.Event()
    with watching(run, event, has_come.set), suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await has_come.wait()


def shield_from_anyio() -> Any:
    """Returns a scope in which anyio does not cancel the task. It would
    otherwise cancel it again in each turn of the loop."""
    anyio = sys.modules.get("anyio")
    return anyio.CancelScope(shield=True) if anyio else nullcontext()


async def on_own_thread(function: Callable[[Patience], Any]) -> Any:
    """Runs `function` on a new thread. In the loop's executor, calls that wait
    for the end of an outage would use up all threads."""
    loop, patience = asyncio.get_running_loop(), Patience()
    is_done, results, problems = asyncio.Event(), [], []

    def work() -> None:
        try:
            results.append(function(patience))
        except Exception as problem:
            problems.append(problem)
        # RuntimeError means that the loop has been closed.
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(is_done.set)

    threading.Thread(target=work, daemon=True).start()
    try:
        await is_done.wait()
    finally:
        patience.end()
    if problems:
        raise problems[0]
    return results[0]


def is_on_event_loop() -> bool:
    with suppress(RuntimeError):
        return asyncio.get_running_loop() is not None
    return False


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


def mark_as_coroutine(function: Any) -> None:
    """Makes `inspect` report a coroutine function, which mocks and adapters
    check for."""
    if mark := getattr(inspect, "markcoroutinefunction", None):
        mark(function)
    # Python 3.11 checks only this flag, which does not change how the function
    # runs.
    else:
        code = function.__code__
        function.__code__ = code.replace(
            co_flags=code.co_flags | inspect.CO_COROUTINE)
