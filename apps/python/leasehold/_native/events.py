# SPDX-License-Identifier: Apache-2.0
"""The events of all waiters of one thread, behind a single descriptor."""

from ctypes import byref, c_int, c_void_p
from typing import Callable

from . import library as c

#: A job, a call or another number of the waiter's choice, and an event of it.
Key = tuple[int, int]


class Events:
    """A queue of the C library, and those who wait for its events."""

    def __init__(self) -> None:
        self.handle, descriptor = c_void_p(), c_int()
        c.call("leasehold_open_events", byref(self.handle), byref(descriptor))
        self.descriptor = descriptor.value
        self.waiters: dict[Key, list[Callable[[], object]]] = {}

    def add(self, key: Key, then: Callable[[], object]) -> None:
        self.waiters.setdefault(key, []).append(then)

    def remove(self, key: Key, then: Callable[[], object]) -> None:
        self.waiters[key].remove(then)
        if not self.waiters[key]:
            del self.waiters[key]

    def deliver(self) -> None:
        """Calls the waiters of the events that have come."""
        subject, event = c_void_p(), c_int()
        while True:
            c.call("leasehold_next_event", self.handle, byref(subject),
                   byref(event))
            if subject.value is None:
                return
            key = subject.value, event.value
            for then in list(self.waiters.get(key, ())):
                then()

    def close(self) -> None:
        c.library().leasehold_close_events(self.handle)
