# SPDX-License-Identifier: Apache-2.0
"""Sends all holders to the store of a test, and causes losses and stops."""

import atexit
import binascii
import os
import shutil
import tempfile
import threading
from contextlib import contextmanager, suppress
from ctypes import sizeof
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Iterator

from .. import _hooks as hooks
from .._errors import Error, LeaseLost, Unavailable, error
from .._holding.client import Clients
from .._holding.request import OwnRequest
from .._job import BaseJob, Job
from .._native import library as c
from .._pool import PoolRun
from .._run import Patience

#: How long the blocks of other threads may take to end after a test.
SHUTDOWN_SECONDS = 5

#: The kind of each store that refuses checkpoint_in, by the start of its URL.
KINDS = {"redis": "redis", "valkey": "redis", "etcd": "etcd", "soci:": "soci",
         "kubernetes": "kubernetes", "k8s": "kubernetes"}


def refusing_kind(url: str) -> str:
    return next((x for start, x in KINDS.items() if url.startswith(start)), "")


@cache
def folder_of(process: int) -> str:
    """A folder that lasts until this process exits, whatever its forks do."""
    folder = tempfile.mkdtemp()

    @atexit.register
    def remove() -> None:
        if os.getpid() == process:
            shutil.rmtree(folder, ignore_errors=True)

    return folder


def send_children_to(url: str) -> None:
    """Sets what `hooks.store_of_parents_test` returns in child processes."""
    path = f"{folder_of(os.getpid())}/url"
    Path(f"{path}.new").write_text(url, "utf-8")
    os.replace(f"{path}.new", path)
    os.environ.update({hooks.TEST_STORE: url, hooks.TEST_STORE_FILE: path})


# Even a child that starts before the first test must find the file.
if hooks.TEST_STORE_FILE not in os.environ:
    send_children_to("")


class Pool:
    """A stand-in for a pool. It answers the requests of the checkpoint socket
    from a job that this process holds."""

    def __init__(self, job: Job) -> None:
        self.job = job
        # After the request "stop", exit code 0 does not count as a success.
        self.has_stopped = False
        # The last of the requests "complete", "incomplete" and "retract".
        self.last_word = "retract"

    def answer(self, request: dict[str, str]) -> dict[str, Any]:
        run, reply = self.job._run, dict[str, Any](ok=True)
        if request["op"] == "put":
            run.checkpoint(binascii.a2b_base64(request["state_base64"]), None)
        elif request["op"] == "get":
            reply["state_base64"] = binascii.b2a_base64(run.read(None))
        elif request["op"] == "stop":
            self.has_stopped = True
        elif request["op"] != "window":
            self.last_word = request["op"]
        else:
            left, reason = self.job._status()
            reply.update(window_left_seconds=left, stop_reason=reason,
                         stop_requested=bool(reason))
        return reply


@dataclass
class Event:
    kind: str  #: "lose" or "stop"
    name: str  #: a work ID, or the name of a semaphore
    left: int  #: how many checkpoints are still to be stored before it


def is_named(job: BaseJob, name: str) -> bool:
    return name in (job.work_id, job._request.name)


class Redirect(hooks.Hooks):
    def __init__(self, url: str) -> None:
        self._url, self._lock = url, threading.RLock()
        self._real_url: str = getattr(hooks.active, "_real_url",
                                      os.environ.get("LEASEHOLD_STORE", ""))
        self._operator = Clients(url, c.Options(
            sizeof(c.Options), schema=b"apply"))
        self._stand_ins: dict[Clients, Clients] = {}
        self._kinds: dict[Clients, str] = {}
        self._jobs: list[BaseJob] = []
        # Jobs that were told of a loss. Their leases are revoked when their
        # blocks end.
        self._to_revoke: list[BaseJob] = []
        self._pool: Pool | None = None
        # The losses and stops that the test has ordered for later.
        self.events: list[Event] = []

    def __enter__(self) -> "Redirect":
        self._former, hooks.active = hooks.active, self
        self._former_url = hooks.store_of_parents_test()
        send_children_to(self._url)
        return self

    def __exit__(self, *_: object) -> None:
        try:
            for clients in list(self._stand_ins.values()):
                clients.shutdown(SHUTDOWN_SECONDS)
                clients.close(0)
            self._operator.close()
        finally:
            hooks.active = self._former
            send_children_to(self._former_url)

    def create_table(self) -> None:
        self._operator.open()

    def lose(self, name: str) -> None:
        jobs = self._jobs_of(name)
        for work_id in {x.work_id for x in jobs}:
            self._break(work_id)
        self._to_revoke = [x for x in self._to_revoke if x not in jobs]
        for job in jobs:
            # The store refuses this renewal, which tells the job of its loss.
            with suppress(Error):
                job._run.renew(Patience(is_over=True))
            job._status(asks_store=True)
        self._signal(jobs)

    def stop(self, name: str) -> None:
        jobs = self._jobs_of(name)
        for request in (x._request for x in jobs):
            if isinstance(request, OwnRequest):
                request._clients.stop()
        self._signal(jobs)

    def restart(self) -> None:
        with self._lock:
            old, self._stand_ins = self._stand_ins, {}
        for work_id in {x.work_id for x in self._jobs}:
            self.lose(work_id)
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
        # A forked child may outlive this test.
        if (url := hooks.store_of_parents_test()) and url != self._url:
            return own.for_test(url)
        with self._lock:
            if own not in self._stand_ins:
                self.create_table()
                clients = self._stand_ins[own] = own.on_other_store(self._url)
                self._kinds[clients] = refusing_kind(
                    self._real_url if own.url == self._url else own.url)
            return self._stand_ins[own]

    def answer_for_pool(self, request: dict[str, str]) -> Any:
        return self._pool and self._pool.answer(request)

    def advice_on_database(self) -> str:
        return ("in a test, connect to lease_store.path, or on a server to "
                "lease_store.url; for Django's connection, use the fixture "
                "django_lease_store")

    def on_grant(self, job: BaseJob) -> None:
        self._jobs.append(job)
        kind = (self._kinds.get(job._request._clients)
                if isinstance(job._request, OwnRequest)
                else refusing_kind(self._real_url))
        if kind and isinstance(job, BaseJob):
            job._grant = job._grant._replace(store=kind)
        if self._take_due("stop", job):
            self.stop(job.work_id)

    def on_checkpoint(self, job: BaseJob) -> None:
        # So `after` counts the items of an `each`. A lock has no tracker.
        tracker = getattr(job, "_tracker", None)
        if tracker and tracker.is_announcing:
            return
        if not job._loss and self._take_due("lose", job):
            # The lease is revoked only when the block ends, because the user's
            # transaction may lock the store until then.
            self._to_revoke.append(job)
            job._loss = "fenced", (f"{job.work_id!r} was taken away by the "
                                   "test; stop working")
        if job._loss:
            return
        with self._lock:
            for event in self.events:
                event.left -= is_named(job, event.name)
        if self._take_due("stop", job):
            self.stop(job.work_id)

    def on_end(self, job: BaseJob) -> None:
        if job in self._to_revoke:
            with suppress(Error):
                self.lose(job.work_id)
        with suppress(ValueError):
            self._jobs.remove(job)

    def _take_due(self, kind: str, job: BaseJob) -> bool:
        with self._lock:
            for x in self.events:
                if x.kind == kind and x.left <= 0 and is_named(job, x.name):
                    self.events.remove(x)
                    return True
        return False

    def _jobs_of(self, name: str) -> list[BaseJob]:
        if jobs := [x for x in self._jobs if is_named(x, name)]:
            return jobs
        raise error("invalid_argument",
                    f"no block of this process holds {name!r}; check the "
                    "name, or pass after= to act on a later block")

    def _break(self, work_id: str) -> None:
        try:
            c.call("leasehold_break", self._operator.open().handle,
                   c.text("work_id", work_id))
        except Unavailable as why:
            raise error(why.code, f"{work_id!r} could not be taken away: "
                        f"{why}; inside a transaction, pass after=0") from None

    def _signal(self, jobs: list[BaseJob]) -> None:
        """Asks the jobs of `current_job` to stop, as a pool's signal would."""
        for run in (x._run for x in jobs):
            if isinstance(run, PoolRun):
                with suppress(LeaseLost):
                    run.request_stop()
