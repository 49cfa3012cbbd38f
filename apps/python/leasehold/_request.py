# SPDX-License-Identifier: Apache-2.0
"""The request for a lease that this process is to hold itself."""

import _thread
import os
import time
from contextlib import contextmanager, suppress
from ctypes import byref, c_void_p
from typing import Iterator

from . import _library as c
from ._client import Clients
from ._errors import Error, Unavailable, error
from ._log import WARNING, log
from ._own_run import OwnRun
from ._run import ABANDONED, Patience, Request

REOPEN_SECONDS, WARNING_SECONDS = 1, 60
STOPPED = "cancelled", "stopped before the work began"

#: For each process, thread, store and lock: the runs that have not ended, by
#: their tasks.
unended: dict[tuple[object, ...], dict[object, set[OwnRun]]] = {}


class OwnRequest(Request):
    def __init__(self, clients: Clients, work_id: str, terms: c.Terms) -> None:
        self._clients, self.name, self._terms = clients, work_id, terms
        self._work = c.text("work_id", work_id)
        self.address, self.has_time_limit = clients.url, bool(terms.time_limit)
        self.is_afresh = bool(terms.afresh)
        self.is_dry_run = bool(terms.dry_run)

    def is_prepared(self) -> bool:
        return self._clients.own() is not None

    def prepare(self, patience: Patience) -> None:
        """Opens the store. A hold that waits also waits out an outage."""
        terms, clients = self._terms, self._clients
        next_try = next_warning = began = time.monotonic()
        end = began + (terms.timeout or float("inf")) if terms.wait else began

        def is_stopped() -> bool:
            return clients.is_stopped or patience.is_over or (
                clients.is_closed and next_try > began)

        while not self.is_prepared():
            clients.wait_until(lambda: is_stopped() or self.is_prepared(),
                               next_try)
            if is_stopped():
                raise error(*STOPPED)
            try:
                clients.open()
            except Unavailable as why:
                if (now := time.monotonic()) >= end:
                    raise
                next_try = min(now + REOPEN_SECONDS, end)
                if now >= next_warning:
                    next_warning = now + WARNING_SECONDS
                    log(WARNING, "%r could not be acquired: %s; the wait goes "
                        "on", self.name, why)
        if terms.timeout:
            # Allow some time for the first acquire, even if opening the store
            # has used up the timeout.
            terms.timeout = max(end - time.monotonic(), min(terms.timeout, 1))

    @contextmanager
    def begin(self, task: object = None) -> Iterator[OwnRun]:
        clients = self._clients
        run = OwnRun(job := c_void_p(), is_place=bool(self._terms.places),
                     is_reader=bool(self._terms.shared))
        if clients.is_stopped and clients.is_closed:
            raise error(*STOPPED)
        client = clients.open()
        # A request that times out may leave a grant to be given back.
        c.await_releases_in_child(os.getpid())
        key = (os.getpid(), _thread.get_ident(), self.name,
               bool(self._terms.places),
               id(clients) if clients.is_in_memory else clients.url)
        others = unended.setdefault(key, {})
        own = others.setdefault(task, set())
        try:
            if self._terms.wait:
                self._warn_if_blocked_by(others, task)
            own.add(run)
            client.runs[run] = _thread.get_ident()
            c.call("leasehold_request", client.handle, self._work,
                   byref(self._terms), byref(job))
            yield run
        finally:
            own.discard(run)
            if not own:
                others.pop(task, None)
            if not others:
                unended.pop(key, None)
            try:
                if not run.has_ended:
                    with suppress(Error):
                        run.release(ABANDONED, None, Patience(is_over=True))
            finally:
                client.runs.pop(run, None)
                clients.announce()

    def _warn_if_blocked_by(self, others: dict[object, set[OwnRun]],
                            task: object) -> None:
        """Warns if the caller would wait for a lease that it holds itself. A
        wait outside of a task also blocks all tasks of its thread."""
        tasks = (task, None) if task else list(others)
        own = sum(not (self._terms.shared and run.is_reader)
                  for x in tasks for run in others.get(x, ()))
        if own >= max(self._terms.places, 1):
            log(WARNING, "this %s waits for %r, which it holds itself; leases "
                "are not reentrant, so pass the %s on instead",
                "task" if task else "thread", self.name,
                "lock" if self._terms.lock else "job")
