# SPDX-License-Identifier: Apache-2.0
"""Leases that this process holds itself, through the C library."""

import os
import time
from contextlib import contextmanager, suppress
from ctypes import (POINTER, byref, c_char_p, c_double, c_int, c_size_t,
                    c_void_p, sizeof, string_at)
from datetime import timedelta
from functools import partial
from typing import Iterator, NamedTuple

from . import _library as c
from ._errors import Error, error
from ._hold import Hold
from ._run import ABANDONED, Grant, Patience, Prior, Run

#: How long an interrupted block waits for its release, which then goes on.
CLEANUP_SECONDS = 5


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
        self._library, self._byref = c.library(), byref
        c.call("leasehold_open", c.text("url", url), byref(options),
               byref(self._handle))

    def hold(self, work_id: str, *, wait: bool = False,
             timeout: float | timedelta | None = None,
             places: int | None = None,
             at_most_every: float | timedelta | None = None,
             poll: float | timedelta = 1, afresh: bool = False) -> Hold:
        """Holds a lease for a `with` or `async with` block.

        Raises NotGranted unless it is free, or becomes so: `wait` waits for
        ever, and `timeout` for that long. `places` makes it a semaphore.
        With `afresh`, a success clears the checkpoint.
        """
        terms = c.Terms(
            sizeof(c.Terms), bool(wait if timeout is None else timeout),
            c.positive("places", places, "places"),
            c.positive("timeout", timeout or None), c.positive("poll", poll),
            c.positive("at_most_every", at_most_every), bool(afresh))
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
                with suppress(Error):
                    run.release(ABANDONED, None, Patience(is_over=True))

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
        Stopped. A signal handler may call this; a second call gives up the
        releases that are waiting for the store."""
        c.library().leasehold_stop(self._handle)

    def close(self) -> None:
        """Waits for releases that have begun, and ends the connections.
        Blocks that still run lose their leases."""
        call = type(self._handle)()
        try:
            self._library.leasehold_begin_close(
                self._handle, self._byref(call))
            while call:
                self._library.leasehold_continue(self._byref(call))
        finally:
            if call:
                self._library.leasehold_give_up(call)
                self._library.leasehold_leave(call)

    def __enter__(self) -> "Leases":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __del__(self) -> None:
        # This may run anywhere, so the wait for releases is left to the exit.
        if hasattr(self, "_byref"):
            call = type(self._handle)()
            self._library.leasehold_begin_close(
                self._handle, self._byref(call))
            if call:
                self._library.leasehold_leave(call)


def give_up(call: c_void_p) -> None:
    """Waits for the attempt in flight, which could overwrite what follows."""
    try:
        c.library().leasehold_give_up(call)
        while call:
            c.library().leasehold_continue(byref(call))
    finally:
        c.library().leasehold_leave(call)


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

    def _outlast(self, patience: Patience | None, name: str,
                 *arguments: object) -> None:
        """Waits in steps, so that signal handlers run meanwhile."""
        call = c_void_p()
        try:
            c.call(name, self._handle, *arguments, byref(call))
            if call and patience:
                patience.at_end(partial(c.library().leasehold_give_up, call))
            while call:
                c.call("leasehold_continue", byref(call))
        except BaseException as why:
            if call:
                give_up(call)
            elif self._is_released and isinstance(why, Error):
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

    def read(self, patience: Patience | None) -> bytes:
        state, size = c_void_p(), c_size_t()
        self._outlast(patience, "leasehold_begin_read", byref(state),
                      byref(size))
        return string_at(state, size.value)

    def checkpoint(self, state: bytes, patience: Patience | None) -> None:
        self._outlast(patience, "leasehold_begin_checkpoint", state,
                      c_size_t(len(state)))

    def renew(self, patience: Patience) -> None:
        self._outlast(patience, "leasehold_begin_renew")

    def release(self, mode: int, failure: str | None,
                patience: Patience) -> None:
        self._is_released = True
        call, end = c_void_p(), time.monotonic() + CLEANUP_SECONDS
        try:
            c.call("leasehold_begin_release", self._handle, mode,
                   c.text("failure", failure), byref(call))
            self.has_ended = True
            while call and not (patience.is_over and time.monotonic() > end):
                c.call("leasehold_continue", byref(call))
                if call and patience.is_hurried:
                    c.library().leasehold_give_up(call)
                    break
        except (KeyboardInterrupt, SystemExit):
            if patience.is_over:  # A second signal.
                c.library().leasehold_give_up(call)
            raise
        finally:
            if call:
                c.await_releases_in_child(os.getpid())
                c.library().leasehold_leave(call)
