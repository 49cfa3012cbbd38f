# SPDX-License-Identifier: Apache-2.0
"""Sends all holders of the process to the store of a test, and upsets them."""

import binascii
import os
import threading
from contextlib import contextmanager, suppress
from ctypes import sizeof
from typing import Any, Iterator

from . import _hooks as hooks
from . import _library as c
from ._client import Clients
from ._errors import Error, LeaseLost, error
from ._job import BaseJob, Job
from ._pool import PoolRun
from ._request import OwnRequest

#: How long the blocks of other threads may take to end after a test.
SHUTDOWN_SECONDS = 5

#: The kind of each store that refuses checkpoint_in, by the start of its URL.
KINDS = {"redis": "redis", "valkey": "redis", "etcd": "etcd", "soci:": "soci"}


class Pool:
    """Answers as the checkpoint socket does, with a job of this process."""

    def __init__(self, job: Job) -> None:
        self.job, self.has_failed = job, False

    def answer(self, request: dict[str, str]) -> dict[str, Any]:
        run, reply = self.job._run, dict[str, Any](ok=True)
        if request["op"] == "put":
            run.checkpoint(binascii.a2b_base64(request["state_base64"]), None)
        elif request["op"] == "get":
            reply["state_base64"] = binascii.b2a_base64(run.read(None))
        elif request["op"] == "fail":
            self.has_failed = True
        else:
            left, reason = self.job._status()
            reply.update(window_left_seconds=left, stop_reason=reason,
                         stop_requested=bool(reason))
        return reply


class Redirect(hooks.Hooks):
    def __init__(self, url: str) -> None:
        self._url, self._lock = url, threading.RLock()
        self._real_url = os.environ.get("LEASEHOLD_STORE", "")
        self._operator = Clients(url, c.Options(
            sizeof(c.Options), schema=b"apply"))
        self._stand_ins: dict[Clients, Clients] = {}
        self._kinds: dict[Clients, str] = {}
        self._jobs: list[BaseJob] = []
        self._doomed: list[BaseJob] = []  # Their leases end with their blocks.
        self._pool: Pool | None = None
        # For each work ID, how many checkpoints are left until the event.
        self._losses: dict[str, int] = {}
        self._stops: dict[str, int] = {}

    def __enter__(self) -> "Redirect":
        self._former, hooks.active = hooks.active, self
        return self

    def __exit__(self, *_: object) -> None:
        try:
            for clients in list(self._stand_ins.values()):
                clients.shutdown(SHUTDOWN_SECONDS)
                clients.close(0)
            self._operator.close()
        finally:
            hooks.active = self._former

    def create_table(self) -> None:
        self._operator.open()

    def lose(self, work_id: str, after: int | None) -> None:
        if after is not None:
            self._losses[work_id] = after
            return
        jobs = self._jobs_of(work_id)
        self._break(work_id)
        for job in jobs:
            job._status(asks_store=True)
        self._signal(jobs)

    def stop(self, work_id: str, after: int | None) -> None:
        if after is not None:
            self._stops[work_id] = after
            return
        jobs = self._jobs_of(work_id)
        for request in (x._request for x in jobs):
            if isinstance(request, OwnRequest):
                request._clients.stop()
        self._signal(jobs)

    def restart(self) -> None:
        with self._lock:
            old, self._stand_ins = self._stand_ins, {}
        for work_id in {x.work_id for x in self._jobs}:
            self.lose(work_id, None)
        for clients in old.values():
            clients.stop()
            clients.close()

    @contextmanager
    def as_pool(self, job: Job) -> Iterator[Pool]:
        former, self._pool = self._pool, Pool(job)
        try:
            yield self._pool
        finally:
            self._pool = former

    def clients_for(self, own: Clients) -> Clients:
        with self._lock:
            if own not in self._stand_ins:
                self.create_table()
                clients = self._stand_ins[own] = own.on_other_store(self._url)
                url = self._real_url if own.url == self._url else own.url
                for start, kind in KINDS.items():
                    if url.startswith(start):
                        self._kinds[clients] = kind
            return self._stand_ins[own]

    def answer_for_pool(self, request: dict[str, str]) -> Any:
        return self._pool and self._pool.answer(request)

    def on_grant(self, job: BaseJob) -> None:
        self._jobs.append(job)
        if isinstance(job._request, OwnRequest) and (
                kind := self._kinds.get(job._request._clients)):
            job._grant = job._grant._replace(store=kind)
        self._stop_if_due(job.work_id)

    def on_checkpoint(self, job: BaseJob) -> None:
        if not job._loss and self._losses.get(job.work_id, 1) <= 0:
            del self._losses[job.work_id]
            # The user's transaction may lock the store until the block ends.
            self._doomed.append(job)
            job._loss = "fenced", (f"{job.work_id!r} was taken away by the "
                                   "test; stop working")
        if job._loss:
            return
        for left in self._losses, self._stops:
            if job.work_id in left:
                left[job.work_id] -= 1
        self._stop_if_due(job.work_id)

    def on_end(self, job: BaseJob) -> None:
        if job in self._doomed:
            self._doomed.remove(job)
            with suppress(Error):
                self.lose(job.work_id, None)
        with suppress(ValueError):
            self._jobs.remove(job)

    def _stop_if_due(self, work_id: str) -> None:
        if self._stops.get(work_id, 1) <= 0:
            del self._stops[work_id]
            self.stop(work_id, None)

    def _jobs_of(self, work_id: str) -> list[BaseJob]:
        if jobs := [x for x in self._jobs if x.work_id == work_id]:
            return jobs
        raise error("invalid_argument",
                    f"no block of this process holds {work_id!r}; check the "
                    "name, or pass after= to act on a later block")

    def _break(self, work_id: str) -> None:
        c.call("leasehold_break", self._operator.open().handle,
               c.text("work_id", work_id))

    def _signal(self, jobs: list[BaseJob]) -> None:
        """A pool would send a signal to its script."""
        for run in (x._run for x in jobs):
            if isinstance(run, PoolRun):
                with suppress(LeaseLost):
                    run.request_stop()
