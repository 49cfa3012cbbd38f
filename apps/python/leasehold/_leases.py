# SPDX-License-Identifier: Apache-2.0
"""Leases that this process holds itself, through the C library."""

import os
from contextlib import suppress
from ctypes import byref, sizeof
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, Literal, NamedTuple

from . import _hooks as hooks
from ._hold import Hold
from ._holding.client import Clients
from ._holding.request import OwnRequest
from ._job import Job
from ._lock import Lock
from ._native import library as c
from ._process import green
from ._process.signals import Handler, signal
from ._series import Series
from ._steps.calls import call, refuse_async, to_end

if TYPE_CHECKING:
    from datetime import date, timedelta

    from ._async_job import AsyncJob


class Holder(NamedTuple):
    id: str
    contact: str
    token: int
    left: float  #: seconds, unless the lease is renewed or released


class Leases:
    """One holder on one store, for all threads and tasks of a process.

    `url` defaults to the variable LEASEHOLD_STORE. Times are seconds or a
    timedelta; `ttl` is how long a crash may go unnoticed. With `lazy`, the
    first use opens the store. A forked child opens it anew by itself.
    """

    def __init__(self, url: str | None = None, *, holder: str | None = None,
                 ttl: "float | timedelta" = 30, contact: str | None = None,
                 store_timeout: "float | timedelta | None" = None,
                 max_state_bytes: int | None = None,
                 schema: str | None = None, lazy: bool = False) -> None:
        options = c.Options(
            sizeof(c.Options), c.text("holder", holder),
            c.text("contact", contact), c.text("schema", schema),
            c.positive("ttl", ttl), c.positive("store_timeout", store_timeout),
            c.positive("max_state_bytes", max_state_bytes, "bytes"))
        if c.text("url", url) is None:
            url = os.environ.get("LEASEHOLD_STORE")
        self._own_clients = Clients(url or "", options)
        if not lazy:
            self._clients.open()

    @property
    def _clients(self) -> Clients:
        clients: Clients = hooks.active.clients_for(self._own_clients)
        return clients

    def run(self, work_id: str, fn: Callable[[Job], object],
            **options: Any) -> bool:
        """Calls `fn(job)` in a block of `hold`, which gets the options:

            leases.run("invoices", invoices, every="day")

        Returns True if that has succeeded, and False without a call if the
        work is done already. A run that was stopped raises Interrupted.

        With `every`, `fn` may be called several times, so take the date from
        `job.date`. If a stop or a crash has just cut an earlier time short,
        that is finished first. Should it fail, its exception is raised after
        the run for the time of this call, or is the context of that run's.
        With `missed="all"`, each time that was missed runs first, the oldest
        at the start, and a failure ends the call.
        """
        refuse_async(fn)
        with Series() as series:
            while series.goes_on:
                hold = series.joined_by(self.hold(work_id, **options))
                with series.next_run(), hold as series.job:
                    to_end(call("leases.run", False, fn, series.job))
        return series.runs > 0

    async def run_async(self, work_id: str, fn: "Callable[[AsyncJob], object]",
                        **options: Any) -> bool:
        """Like `run`, but with `async with`, and awaits what `fn` returns."""
        with Series() as series:
            while series.goes_on:
                hold = series.joined_by(self.hold(work_id, **options))
                with series.next_run():
                    async with hold as series.job:
                        await call("leases.run_async", True, fn, series.job)
        return series.runs > 0

    def hold(self, work_id: str, *, every: str | None = None,
             once: bool = False, wait: bool = False,
             timeout: "float | timedelta | None" = None,
             places: int | None = None,
             at_most_every: "float | timedelta | None" = None,
             poll: "float | timedelta | None" = None,
             afresh: bool | None = None,
             time_limit: "float | timedelta | None" = None,
             grace: "float | timedelta" = 10, dry_run: bool = False,
             due: "date | str | None" = None, again: bool = False,
             late_after: "float | timedelta | None" = None,
             discard: bool = False,
             missed: Literal["once", "all"] = "once") -> Hold:
        """Holds a lease for a `with` or `async with` block.

        With `every`, the work succeeds once in each "hour", "day" or period of
        a cron expression such as "CRON_TZ=UTC 0 2 * * mon", and is late if one
        is missed. With `once`, it succeeds one time. Both imply `wait` and
        `afresh`, and raise NotDue if the work is done, unless `again` is true.
        A block runs once, so it gives up an unfinished earlier period, and
        `missed="all"` is only for `run` and `run_async`.

        Entering the block raises NotGranted unless the lease is free. With
        `wait` it waits for the lease for ever, and with `timeout` for that
        long. `places` makes the lease a semaphore with that many places,
        which have no checkpoint. A block that passes its `time_limit` is asked
        to stop, loses its lease after `grace`, and raises TimedOut. A
        `dry_run` only pretends to store checkpoints, and does not count as a
        run. Retired work raises NotDue.

        With `afresh=True`, the block starts without the checkpoint of a
        success or of an earlier night. With `afresh=False` it continues from
        any checkpoint. If you say neither, such a checkpoint raises Error, as
        does that of an unfinished later night. `discard` deletes it instead.

        On the main thread, TERM and INT ask the block to stop. Without a
        handler of the program, TERM also ends the block as Ctrl-C does, and
        the process dies after the release, or after `grace` at the latest.

        `due` names the night that the run is for: a date, a datetime with a
        time zone, or the text of `leasehold run --due`. If that night has
        succeeded, entering raises NotDue, unless `again` is true. A night
        whose unfinished checkpoint was discarded needs `again` too. `leasehold
        check` reports the work as late if no success follows within
        `late_after`.
        """
        if afresh not in (None, True, False):
            raise TypeError(f"afresh={afresh!r} is not True, False or None")
        if (every or once) and c.in_seconds(timeout) == 0:
            raise ValueError("timeout=0 does not suit every= and once=, which "
                             "always wait; pass a short one, such as 1")
        terms = c.Terms(
            sizeof(c.Terms), bool(wait if timeout is None else timeout),
            c.positive("places", places, "places"),
            c.positive("timeout", timeout or None), c.positive("poll", poll),
            c.positive("at_most_every", at_most_every), bool(afresh),
            c.positive("time_limit", time_limit),
            c.positive("grace", 1e-6 if c.in_seconds(grace) == 0 else grace),
            bool(dry_run), c.due_text(due), bool(again),
            c.positive("late_after", late_after), discard=bool(discard),
            no_afresh=afresh is not None and not afresh,
            every=c.text("every", every), once=bool(once),
            missed=c.text("missed", missed))
        return Hold(OwnRequest(self._clients, work_id, terms))

    def lock(self, name: str, *, timeout: "float | timedelta | None" = None,
             poll: "float | timedelta | None" = None,
             shared: bool = False) -> Lock:
        """A plain lock for a `with` or `async with` block.

        Entering the block waits for the lock, and raises LeaseHeld after
        `timeout`; 0 means not to wait. The end of the block raises LeaseLost
        if the lock was lost. A lock has no checkpoint, ignores pauses, and
        leaves no record. It excludes `hold` of the same name.

        With `shared`, the block is a reader. Readers run together, but never
        beside another holder, and wait behind a writer that waits.
        """
        c.text("name", name)
        terms = c.Terms(
            sizeof(c.Terms), timeout is None or bool(timeout), lock=True,
            timeout=c.positive("timeout", timeout or None),
            poll=c.positive("poll", poll), shared=bool(shared))
        return Lock(name, lambda: OwnRequest(
            self._clients, name, c.Terms.from_buffer_copy(terms)))

    def lead(self, name: str) -> Hold:
        """Waits for a term as the leader of an election."""
        return self.hold(name, wait=True, poll=1, afresh=False)

    def holder(self, work_id: str) -> Holder | None:
        """Who holds a lease, or leads an election."""
        x = c.Holder()
        green.on_real_thread(partial(
            c.call, "leasehold_find_holder", self._clients.open().handle,
            c.text("work_id", work_id), byref(x)))
        found = Holder(x.id.decode(), x.contact.decode(), x.token, x.left)
        return found if found.id else None

    def stop(self) -> None:
        """Asks all jobs to stop. Holds that wait, and later ones, raise
        Stopped. So do locks and places, but inside a block only after its
        `grace` or a second call. That call also gives up the releases that
        are waiting for the store. A signal handler may call this."""
        self._clients.stop()

    def stop_on_signal(self, number: int = signal.SIGTERM) -> None:
        """Makes the signal `number` call `stop`, unless that was called
        before, and then the signal's previous handler. Does nothing outside
        the main thread, for example when a test client runs the program.
        A forked child gets the previous handler back.
        """
        signal.getsignal(number)  # This raises for a number that is no signal.

        def stop_once() -> None:
            if not self._clients.is_stopped:
                self.stop()

        with suppress(ValueError):
            Handler(number, stop_once)

    def shutdown(self, timeout: "float | timedelta | None" = 5) -> None:
        """Calls `stop`, waits up to `timeout` for the blocks of other threads
        and their releases, and closes, unless the calling thread is itself in
        a block. A lease that is not released by the close lapses."""
        for_ever = float("inf")
        self._clients.shutdown(for_ever if timeout in (None, for_ever)
                               else c.positive("timeout", timeout or None))

    def close(self) -> None:
        """Waits for releases that have begun, and ends the connections.
        Blocks that still run lose their leases."""
        self._clients.close()

    def __enter__(self) -> "Leases":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
