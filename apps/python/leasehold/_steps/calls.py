# SPDX-License-Identifier: Apache-2.0
"""Lets one coroutine serve both blocking code and asyncio.

For a blocking job, all that the coroutine awaits blocks instead, so it runs to
its end without an event loop.
"""

from collections import deque
from collections.abc import AsyncGenerator, Awaitable, Generator
from itertools import chain
from types import CoroutineType, GeneratorType
from typing import Any, Callable, Coroutine, Iterable, TypeVar

T = TypeVar("T")

CO_COROUTINE = 0x80  # As in `inspect`, which takes long to import.

#: The classes that the pools of multiprocessing return, also through a
#: manager: from `apply_async` and `map_async`, and from `imap`.
PROMISES = "ApplyResult", "AutoProxy[AsyncResult]"
LAZY_RESULTS = "IMapIterator", "IteratorProxy"

COLLECTIONS = list, tuple, set, frozenset, dict, deque
#: Enough for a list of pairs, and no walk through all of a large result.
DEEPEST_MEMBERS = 2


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
    if advice := advice_on(result) or advice_on_members(result):
        raise NotRun(f"the function of {caller} has returned {advice}")
    return result


def is_future(kind: type) -> bool:
    # Those of threads are not awaitable, and their module is slow to import.
    return (hasattr(kind, "set_running_or_notify_cancel")
            or hasattr(kind, "_asyncio_future_blocking"))


def is_of_multiprocessing(kind: type, names: tuple[str, ...]) -> bool:
    return any(x.__name__ in names and x.__module__.startswith("multiprocess")
               for x in kind.__mro__)


def is_lazy(kind: type) -> bool:
    """Whether it is an iterator that calls a function, or may wrap one that
    does. Others, such as cursors and files, only hold results."""
    if kind.__module__ == "itertools":
        return kind.__name__ not in ("count", "repeat")
    return issubclass(kind, (map, filter, zip, enumerate))


def advice_on(result: object) -> str:
    """Describes a result that stands for work which is still to be done, and
    says what to do. It is empty for other results."""
    kind = type(result)
    if is_future(kind):
        return "a future that nothing waits for; return its .result()"
    if is_of_multiprocessing(kind, PROMISES):
        return ("a result of multiprocessing that nothing waits for; return "
                "its .get()")
    if isinstance(result, (Generator, AsyncGenerator)):
        return ("a generator, whose code has not run; remove its `yield`, or "
                "pass it to list()")
    if is_lazy(kind) or is_of_multiprocessing(kind, LAZY_RESULTS):
        return (f"a lazy {kind.__name__}, whose results nothing waits for; "
                "pass it to list()")
    return ""


def members_of(collection: Any) -> Iterable[Any]:
    if isinstance(collection, dict):
        return chain(collection, collection.values())
    members: Iterable[Any] = collection
    return members


def advice_on_members(result: object) -> str:
    """The same for a collection, such as the futures of a batch, and for the
    collections in it."""
    if not isinstance(result, COLLECTIONS):
        return ""
    members: list[Any] = [result]
    for _ in range(DEEPEST_MEMBERS):
        members = list(chain.from_iterable(
            members_of(x) for x in members if isinstance(x, COLLECTIONS)))
        kinds = set(map(type, members))
        if advice := advice_on_kinds(kinds, members):
            return advice
        if not any(issubclass(x, COLLECTIONS) for x in kinds):
            break
    return ""


def advice_on_kinds(kinds: set[type], members: list[Any]) -> str:
    """Members that have succeeded pass, since the function may have waited for
    them."""
    for kind in kinds:
        own: Iterable[Any] = (x for x in members if type(x) is kind)
        if kind is CoroutineType and any(x.cr_frame for x in own):
            return "coroutines that nothing awaits; await each"
        if is_lazy(kind) or (kind is GeneratorType
                             and any(x.gi_frame for x in own)):
            return "lazy iterators that nothing runs; pass each to list()"
        if is_future(kind) and not all(
                x.done() and not (x.cancelled() or x.exception())
                for x in own):
            return "futures that have not succeeded; wait for each .result()"
        if is_of_multiprocessing(kind, PROMISES) and not all(
                x.ready() and x.successful() for x in own):
            return ("results of multiprocessing that have not succeeded; call "
                    ".get() on each")
    return ""
