# SPDX-License-Identifier: Apache-2.0
"""Lets one coroutine serve both blocking code and asyncio.

For a blocking job, all that the coroutine awaits blocks instead, so it runs to
its end without an event loop.
"""

from collections.abc import AsyncGenerator, Awaitable, Generator
from types import CoroutineType
from typing import Any, Callable, Coroutine, TypeVar

T = TypeVar("T")

CO_COROUTINE = 0x80  # As in `inspect`, which takes long to import.


class NotRun(TypeError):
    """The user's function has returned without doing its work."""


def to_end(work: Coroutine[Any, Any, T]) -> T:
    try:
        work.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    work.close()
    raise RuntimeError("a blocking job has tried to wait on an event loop")


def refuse_async(function: object) -> None:
    """Spares the caller the wait for a lease that it could not use. `call`
    finds the cases that this misses."""
    code = getattr(function, "__code__", None)
    if code and code.co_flags & CO_COROUTINE:
        raise TypeError("the function of leases.run is async, so it would not "
                        "run; write `await leases.run_async(...)`")


async def call(caller: str, is_async: bool, function: Callable[..., Any],
               *arguments: object) -> Any:
    """Calls the user's function, which `caller` was given."""
    result = function(*arguments)
    if is_async and isinstance(result, Awaitable):
        result = await result
    if isinstance(result, Awaitable):
        if isinstance(result, CoroutineType):
            result.close()
        raise NotRun(
            f"the function of {caller} has returned a coroutine or a future "
            "that nothing awaits; " + (
                "write `await` before the call in it" if is_async else
                "write `await leases.run_async(...)`, or `async with`"))
    # Those of threads are not awaitable, and their module is slow to import.
    if hasattr(type(result), "set_running_or_notify_cancel"):
        raise NotRun(f"the function of {caller} has returned a future that "
                     "nothing waits for; return its .result()")
    if isinstance(result, (Generator, AsyncGenerator)):
        raise NotRun(f"the function of {caller} has returned a generator, "
                     "whose code has not run; remove its `yield`")
    return result
