# SPDX-License-Identifier: Apache-2.0
"""The request for a lease that this process is to hold itself."""

import _thread
import os
import sys
import time
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from ctypes import byref, c_void_p
from functools import partial
from typing import Iterator

from .._errors import Error, LeaseHeld, Unavailable, error
from .._native import library as c
from .._process import green
from .._process.log import WARNING, log
from .._process.main_guard import is_repeating_script, missing_guard
from .._run import ABANDONED, ON_ANSWER, Patience, Request, Step
from .client import Clients
from .own_run import OwnRun
from .term import holds

REOPEN_SECONDS, WARNING_SECONDS = 1, 60
STOPPED = "cancelled", "stopped before the work began"

#: How long a child that imports its parent's script waits for a lock or a
#: place, and for the answer whether a job is done.
IMPORT_LOCK_SECONDS = 10
IMPORT_JOB_SECONDS = 5

#: For each process, thread, store and lock: the runs that have not ended, by
#: their tasks.
unended: dict[tuple[object, ...], dict[object, set[OwnRun]]] = {}


class Link:
    """`reads` has the process, the lock and the store of a reader."""

    def __init__(self, run: OwnRun, reads: object,
                 before: "Link | None") -> None:
        self.run, self.reads, self.before = run, reads, before


#: The runs that the present context has begun, the latest first.
begun: ContextVar[Link | None] = ContextVar("begun", default=None)


def is_on_event_loop() -> bool:
    running = getattr(sys.modules.get("asyncio"), "_get_running_loop", None)
    return bool(running and running())


def caller() -> object:
    """The task that calls, or else its thread."""
    task = is_on_event_loop() and sys.modules["asyncio"].current_task()
    return task or _thread.get_ident()


class RunDuringImport(OwnRun):
    """The run of a child of multiprocessing that imports its parent's script.

    A script with a guard may set things up outside of it. So the child may
    take turns at a lock, and may learn that a job is done. But it begins no
    job, and never waits for long. The constructor limits `terms` to that.
    """

    def __init__(self, handle: c_void_p, name: str, terms: c.Terms,
                 waits: bool) -> None:
        super().__init__(handle)
        self._name = name
        self._is_job = not (terms.lock or terms.places)
        if self._is_job:
            terms.dry_run = True  # The refusal must not count as a run.
        limit = IMPORT_JOB_SECONDS if self._is_job else IMPORT_LOCK_SECONDS
        self._is_cut_short = waits and not 0 < terms.timeout <= limit
        if self._is_cut_short:
            terms.timeout = limit

    def await_grant(self) -> None:
        try:
            super().await_grant()
        except LeaseHeld as why:
            if self._is_cut_short:
                raise missing_guard(self._name) from None
            raise missing_guard(self._name, why.code) from None
        if self._is_job:
            raise missing_guard(self._name)


class OwnRequest(Request):
    def __init__(self, clients: Clients, work_id: str, terms: c.Terms) -> None:
        self._clients, self.name, self._terms = clients, work_id, terms
        self._work = c.text("work_id", work_id)
        self.address, self.has_time_limit = clients.url, bool(terms.time_limit)
        self.ttl = clients.ttl
        # The wait for the store to open comes before the library can resolve
        # the terms.
        self._waits = bool(terms.wait or terms.every or terms.once)
        self.is_dry_run, self.is_place = bool(terms.dry_run), terms.places > 0
        self._is_spared = bool(self._step())

    def _step(self) -> Step | None:
        """The block that a stop must not keep from this lock or place."""
        return Step.current() if self._terms.lock or self.is_place else None

    def join(self, series: c_void_p) -> None:
        """Makes this a run of a leasehold_series."""
        self._terms.series = series

    def is_prepared(self) -> bool:
        return self._clients.own() is not None

    def prepare(self, patience: Patience) -> None:
        """Opens the store. A hold that waits also waits out an outage."""
        terms, clients = self._terms, self._clients
        next_try = next_warning = began = time.monotonic()
        end = began + (terms.timeout or float("inf")) if self._waits else began

        def is_stopped() -> bool:
            if next_try > began and (clients.is_stopped or clients.is_closed):
                return True
            return patience.is_over or (
                clients.is_stopped and not self._is_spared)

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
        clients, terms, outer = self._clients, self._terms, self._step()
        job = c_void_p()
        run = (RunDuringImport(job, self.name, terms, self._waits)
               if is_repeating_script() else OwnRun(job))
        if (clients.is_stopped and clients.is_closed) or (
                clients.terminated_in == os.getpid()
                and not (terms.lock or outer)):
            raise error(*STOPPED)
        # The library would take 0 for its default.
        terms.stop_delay = outer.grace if outer else 1e-9
        client = clients.open()
        # A request that times out may leave a grant to be given back.
        c.await_releases_in_child(os.getpid())
        key = (os.getpid(), _thread.get_ident(), self.name,
               clients.identity)
        others = unended.setdefault(key, {})
        own = others.setdefault(task, set())
        step = Step(terms.grace)
        try:
            reads = (key[0], *key[2:]) if terms.shared else None
            terms.nested = bool(reads and is_under_reader(reads)) or (
                (bool(own) or len(others) > 1) and is_nested(others, task))
            own.add(run)
            before = begun.get()
            while before and before.run.has_ended:
                before = before.before
            begun.set(Link(run, reads, before))
            client.runs[run] = _thread.get_ident()
            if not terms.lock and green.is_main_thread():
                holds.add(run, partial(self._stop_runs, run, bool(outer)),
                          task, terms.grace)
                # The handlers of an earlier run may have had a signal since.
                if clients.terminated_in == os.getpid() and not outer:
                    run.stop()
            asked = client.handle, self._work, byref(terms), byref(job)
            if terms.lock and not task:
                c.call("leasehold_begin_acquire", *asked, byref(run.found))
            else:
                c.call("leasehold_request", *asked)
            if run.is_stopped:
                run.stop()
            yield run
        finally:
            step.is_open = False
            own.discard(run)
            if not own:
                others.pop(task, None)
            if not others:
                unended.pop(key, None)
            try:
                if not run.has_ended:
                    with suppress(Error):
                        # A grant on its way must be back before we die.
                        if holds.is_dying and run.is_stopped:
                            run.wait(ON_ANSWER)
                        run.release(ABANDONED, None, Patience(is_over=True))
            finally:
                run.has_ended = True
                client.runs.pop(run, None)
                clients.announce()
                holds.remove(run)

    def note_signal(self, lasts: bool) -> None:
        if lasts:
            self._clients.terminated_in = os.getpid()

    def _stop_runs(self, own: OwnRun, is_spared: bool, lasts: bool) -> None:
        self.note_signal(lasts)
        for run in list(self._clients.open().runs):
            if run.is_granted or (run is own and not is_spared):
                run.stop()


def is_under_reader(reads: object) -> bool:
    """Whether a reader has started the caller, and may be waiting for it."""
    link = begun.get()
    while link and (link.reads != reads or link.run.is_over()):
        link = link.before
    return link is not None


def is_nested(others: dict[object, set[OwnRun]], task: object) -> bool:
    """Whether the caller holds one of these runs of its thread itself."""
    if not task and not isinstance(caller(), int):
        # A wait without `await` blocks all tasks of the thread.
        return not all(x.is_over() for own in others.values() for x in own)
    # A pool of threads may have begun a run for another of its callers.
    link = begun.get()
    runs = {*others.get(task, ()), *others.get(None, ())}
    while link and (link.run not in runs or link.run.is_over()):
        link = link.before
    return link is not None
