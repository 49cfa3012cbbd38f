# SPDX-License-Identifier: Apache-2.0
"""A run whose lease this process holds itself, through the C library."""

import os
import time
from contextlib import contextmanager, suppress
from ctypes import (POINTER, byref, c_char_p, c_double, c_int, c_int64,
                    c_size_t, c_void_p, string_at)
from functools import partial
from typing import Iterator

from .._errors import Error, Unavailable, error
from .._native import library as c
from .._native.events import Events, Key
from .._process import green
from .._process.log import follow_library
from .._run import FINISHED, FOR_EVER, ON_ANSWER, Grant, Patience, Prior

#: How long an interrupted block waits for its release. After that, the release
#: goes on in the background.
CLEANUP_SECONDS = 5

#: The library's own step.
STEP_SECONDS = 0.02


def await_socket(call: c_void_p, seconds: float) -> None:
    """Waits in Python, so that signal handlers run meanwhile. Returns at once
    if no socket can be spared."""
    descriptor = c_int()
    if not c.library().leasehold_watch_call(call, byref(descriptor)):
        green.wait_and_close(descriptor.value, seconds)


def continue_call(call: c_void_p, began: float,
                  end: float = FOR_EVER) -> None:
    """Sleeps until the call has its result or is left, at most until `end`."""
    library = c.library()
    left = min(max(end - time.monotonic(), 0), green.LONGEST_POLL_SECONDS)
    if green.patcher():
        with green.own_hub() as hub:
            if hub and not library.leasehold_follow_call(call, hub.handle):
                hub.wait((call.value or 0, ON_ANSWER), left)
            else:
                green.yield_to_others(began)
    elif green.is_main_thread():
        await_socket(call, left)
    else:
        library.leasehold_set_step(left)
        try:
            return c.call("leasehold_continue", byref(call))
        finally:
            library.leasehold_set_step(STEP_SECONDS)
    c.call("leasehold_continue", byref(call))


@contextmanager
def without_steps() -> Iterator[None]:
    """Keeps the library from waiting for the store on this thread."""
    c.library().leasehold_set_step(0)
    try:
        yield
    finally:
        c.library().leasehold_set_step(0 if green.patcher() else STEP_SECONDS)


def leave_release(call: c_void_p) -> None:
    """Lets a release go on in the background, unless it is complete."""
    if call:
        c.library().leasehold_leave(call)


def give_up(call: c_void_p) -> None:
    """Ends the retries of a call, and waits for the attempt in flight, which
    could otherwise overwrite a later write."""
    try:
        c.library().leasehold_give_up(call)
        began = time.monotonic()
        while call:
            with suppress(Error):
                continue_call(call, began)
    finally:
        c.library().leasehold_leave(call)


class OwnRun:
    """Implements the protocol `Run` with a job of the C library."""

    def __init__(self, handle: c_void_p) -> None:
        self._handle, self.is_released = handle, False
        # Unlike `is_released`, this stays false while a release that an
        # interrupt has cut short is still to be repeated.
        self.has_ended = False
        self.is_granted = self.is_stopped = False
        #: Null until the library has told of the grant.
        self.found = POINTER(c.Grant)()
        if green.patcher():
            c.library().leasehold_set_step(0)

    def _call(self, name: str, *arguments: object, **recoded: str) -> None:
        try:
            c.call(name, self._handle, *arguments, **recoded)
        except Error as why:
            # Another thread has released the lease meanwhile.
            if self.is_released:
                raise error("lease_expired", str(why)) from None
            raise

    def _call_in_steps(self, patience: Patience | None, name: str,
                       *arguments: object) -> None:
        call = c_void_p()
        try:
            c.call(name, self._handle, *arguments, byref(call))
            if not call:
                return
            if patience:
                patience.at_end(partial(c.library().leasehold_give_up, call))
            began = time.monotonic()
            end = began + (patience.seconds if patience else FOR_EVER)
            while call:
                if time.monotonic() > end:
                    c.library().leasehold_leave(call)
                    call.value = None
                    raise error("unavailable", "the store is slow to answer")
                continue_call(call, began, end)
        except BaseException as why:
            if call:
                give_up(call)
            elif self.is_released and isinstance(why, Error):
                raise error("lease_expired", str(why)) from None
            raise

    def watch(self, event: int) -> int:
        descriptor = c_int()
        self._call("leasehold_watch", event, byref(descriptor))
        return descriptor.value

    def follow(self, events: Events, event: int) -> Key:
        """Makes `event` enter a queue, and returns its key there."""
        self._call("leasehold_follow", events.handle, event)
        return self._handle.value or 0, event

    def wait(self, event: int, seconds: float = FOR_EVER) -> None:
        """Waits without a descriptor of its own, except on the main thread,
        whose signal handlers must run meanwhile."""
        end, step = time.monotonic() + seconds, STEP_SECONDS
        if green.patcher():
            with green.own_hub() as hub:
                if hub:
                    return hub.wait(self.follow(hub, event), seconds)
            step = 0
        elif not green.is_main_thread():
            step = green.LONGEST_POLL_SECONDS
        began, has_come = time.monotonic(), c_int()
        while (left := end - time.monotonic()) > 0:
            self._call("leasehold_wait", event, c_double(min(left, step)),
                       byref(has_come))
            if has_come:
                return
            if step == STEP_SECONDS:
                with suppress(Unavailable):
                    return green.wait_and_close(self.watch(event),
                                                end - time.monotonic())
            green.yield_to_others(began)

    def await_grant(self) -> None:
        if not self.found:
            self._call("leasehold_await", byref(self.found),
                       deadline_exceeded="lease_held")
        self.is_granted = True

    def grant(self) -> Grant:
        self.await_grant()
        # A warning about the checkpoint precedes the block.
        follow_library(os.getpid())()
        x, due = self.found.contents, c_int64()
        self._call("leasehold_due", byref(due))
        prior = Prior(x.prior_exit.decode(), x.prior_reason.decode(),
                      x.prior_holder.decode())
        return Grant(x.work_id.decode(), x.holder.decode(), x.token,
                     string_at(x.state, x.state_size), prior, x.table.decode(),
                     x.store.decode(), due.value, bool(x.afresh),
                     x.date.decode())

    def window(self) -> tuple[float, str | None]:
        left, reason = c_double(), c_char_p()
        self._call("leasehold_window", byref(left), byref(reason))
        return left.value, reason.value.decode() if reason.value else None

    def is_over(self) -> bool:
        """Whether the run has ended, or has lost its lease."""
        if self.is_granted and not self.has_ended:
            try:
                self.window()
            except Error:
                return True
        return self.has_ended

    def read(self, patience: Patience | None) -> bytes:
        state, size = c_void_p(), c_size_t()
        self._call_in_steps(patience, "leasehold_begin_read", byref(state),
                            byref(size))
        return string_at(state, size.value)

    def checkpoint(self, state: bytes, patience: Patience | None) -> None:
        self._call_in_steps(patience, "leasehold_begin_checkpoint", state,
                            c_size_t(len(state)))

    def renew(self, patience: Patience) -> None:
        self._call_in_steps(patience, "leasehold_begin_renew")

    def stop(self) -> None:
        self.is_stopped = True
        c.library().leasehold_stop_job(self._handle)

    def begin_release(self) -> c_void_p:
        """Begins the release of a lock without waiting for the store. Returns
        its call, which is null if the release is complete."""
        call = c_void_p()
        self.is_released = self.has_ended = True
        with without_steps():
            c.call("leasehold_begin_release", self._handle, FINISHED, None,
                   byref(call))
        return call

    def release(self, mode: int, failure: str | None,
                patience: Patience) -> None:
        self.is_released = True
        call, began = c_void_p(), time.monotonic()
        end = began + CLEANUP_SECONDS

        def must_leave() -> bool:
            return patience.is_hurried or (
                patience.is_over and time.monotonic() >= end)

        def leave_if_due() -> None:
            """Any thread may call this. Leaving the call ends its wait."""
            if patience.is_hurried:
                c.library().leasehold_give_up(call)
            if must_leave():
                leave_release(call)

        try:
            c.call("leasehold_begin_release", self._handle, mode,
                   c.text("failure", failure), byref(call))
            self.has_ended = True
            if call:
                patience.at_end(leave_if_due)
            while call:
                limit = end if time.monotonic() < end else FOR_EVER
                if must_leave():
                    return leave_if_due()
                continue_call(call, began, limit)
        except Error as why:
            if why.code != "closed" or not must_leave():
                raise
        except (KeyboardInterrupt, SystemExit):
            # A second signal ends the retries of the release.
            if patience.is_over:
                c.library().leasehold_give_up(call)
            raise
        finally:
            leave_release(call)
