# SPDX-License-Identifier: Apache-2.0
"""Notices an iterator that an earlier run of the same call has used up. The
later run would succeed without a single item."""

import weakref
from collections.abc import AsyncIterator, Iterator
from typing import Callable

from .._errors import error

#: Nested calls of `each` may read an iterator for every item.
MOST_KEPT = 100


def reference_to(source: object) -> Callable[[], object]:
    """A weak one if possible, so that files and cursors close as usual."""
    try:
        return weakref.ref(source)
    except TypeError:
        return lambda: source


class UsedIterators:
    """Those of the runs of one call."""

    def __init__(self) -> None:
        self._used: list[tuple[int, Callable[[], object]]] = []

    def note(self, run: int, source: object, count: int) -> None:
        """Is told that the run with this number has read `count` items."""
        if not isinstance(source, (Iterator, AsyncIterator)):
            return
        if not count and any(number != run and found() is source
                             for number, found in self._used):
            raise error("invalid_argument",
                        f"job.each got a {type(source).__name__} that the run "
                        "for an earlier time has used up; make the items "
                        "inside the function of the job, or pass a list")
        if count and len(self._used) < MOST_KEPT:
            self._used.append((run, reference_to(source)))
