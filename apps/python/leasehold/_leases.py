# SPDX-License-Identifier: Apache-2.0
"""Leases that this process holds itself, through the C library."""

from contextlib import contextmanager
from ctypes import (POINTER, byref, c_char_p, c_double, c_int, c_size_t,
                    c_void_p, sizeof, string_at)
from datetime import timedelta
from functools import partial
from typing import Iterator, NamedTuple

from . import _library as c
from ._errors import Error, error
from ._hold import Hold
from ._run import ABANDONED, Grant, Prior, Run


class Holder(NamedTuple):
    id: str
    contact: str
    token: int
    left: float  #: seconds, unless the lease is renewed or released


class Leases:
    """One holder on one store, for all threads and tasks of a process.

    `url` defaults to the variable LEASEHOLD_STORE. Times are seconds; `ttl` is
    how long a crash may go unnoticed. After a fork, open a new one.
    """

    def __init__(self, url: str | None = None, *, holder: str | None = None,
                 ttl: float | timedelta = 30, contact: str | None = None,
                 store_timeout: float | timedelta = 5,
                 max_state_bytes: int | None = None,
                 schema: str | None = None) -> None:
        options = c.Options(
            sizeof(c.Options), c.text("holder", holder),
            c.text("contact", contact), c.text("schema", schema),
            c.positive("ttl", ttl), c.positive("store_timeout", store_timeout),
            c.positive("max_state_bytes", max_state_bytes, "bytes"))
        self._handle = c_void_p()
        # Bound now, since modules are gone when the interpreter ends.
        self._close = partial(c.library().leasehold_close, self._handle)
        c.call("leasehold_open", c.text("url", url), byref(options),
               byref(self._handle))

    def hold(self, work_id: str, *, wait: bool = False,
             timeout: float | timedelta | None = None,
             places: int | None = None,
             at_most_every: float | timedelta | None = None,
             poll: float | timedelta = 1) -> Hold:
        """Holds a lease for a `with` or `async with` block.

        Raises NotGranted unless it is free, or becomes so: `wait` waits for
        ever, and `timeout` for that long. `places` makes it a semaphore.
        """
        terms = c.Terms(
            sizeof(c.Terms), bool(wait if timeout is None else timeout),
            c.positive("places", places, "places"),
            c.positive("timeout", timeout or None), c.positive("poll", poll),
            c.positive("at_most_every", at_most_every))
        return Hold(partial(self._request, c.text("work_id", work_id), terms))

    @contextmanager
    def _request(self, work: bytes | None, terms: c.Terms) -> Iterator[Run]:
        run = OwnRun(job := c_void_p())
        try:
            c.call("leasehold_request", self._handle, work, byref(terms),
                   byref(job))
            yield run
        finally:
            if not run.has_ended:
                c.library().leasehold_release(job, ABANDONED, None)

    def lead(self, name: str) -> Hold:
        """Waits for a term as the leader of an election."""
        return self.hold(name, wait=True)

    def holder(self, work_id: str) -> Holder | None:
        """Who holds a lease, or leads an election."""
        x = c.Holder()
        c.call("leasehold_find_holder", self._handle,
               c.text("work_id", work_id), byref(x))
        found = Holder(x.id.decode(), x.contact.decode(), x.token, x.left)
        return found if found.id else None

    def stop(self) -> None:
        """Asks all jobs to stop. Holds that wait, and later ones, raise
        Stopped. A signal handler may call this."""
        c.library().leasehold_stop(self._handle)

    def close(self) -> None:
        """Ends the connections. Blocks that still run lose their leases."""
        self._close()

    def __enter__(self) -> "Leases":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        if hasattr(self, "_close"):
            self.close()


class OwnRun:
    """A Run in the C library."""

    def __init__(self, handle: c_void_p) -> None:
        self._handle, self._is_released = handle, False
        self.has_ended = False  # An interrupt may cut a release short.

    def _call(self, name: str, *arguments: object, **recoded: str) -> None:
        try:
            c.call(name, self._handle, *arguments, **recoded)
        except Error as why:
            if self._is_released:  # By another thread, meanwhile.
                raise error("lease_expired", str(why)) from None
            raise

    def watch(self, event: int) -> int:
        descriptor = c_int()
        self._call("leasehold_watch", event, byref(descriptor))
        return descriptor.value

    def grant(self) -> Grant:
        found = POINTER(c.Grant)()
        self._call("leasehold_await", byref(found),
                   deadline_exceeded="lease_held")
        x = found.contents
        prior = Prior(x.prior_exit.decode(), x.prior_reason.decode(),
                      x.prior_holder.decode())
        return Grant(x.work_id.decode(), x.holder.decode(), x.token,
                     string_at(x.state, x.state_size), prior, x.table.decode())

    def window(self) -> tuple[float, str | None]:
        left, reason = c_double(), c_char_p()
        self._call("leasehold_window", byref(left), byref(reason))
        return left.value, reason.value.decode() if reason.value else None

    def read(self) -> bytes:
        state, size = c_void_p(), c_size_t()
        self._call("leasehold_read", byref(state), byref(size))
        return string_at(state, size.value)

    def checkpoint(self, state: bytes) -> None:
        self._call("leasehold_checkpoint", state, c_size_t(len(state)))

    def renew(self) -> None:
        self._call("leasehold_renew")

    def release(self, mode: int, failure: str | None) -> None:
        self._is_released = True
        c.call("leasehold_release", self._handle, mode,
               c.text("failure", failure))
        self.has_ended = True
