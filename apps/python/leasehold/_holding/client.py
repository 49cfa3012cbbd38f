# SPDX-License-Identifier: Apache-2.0
"""The client of the C library, which each process opens for itself."""

import _thread
import os
import time
from contextlib import suppress
from ctypes import byref, c_void_p
from functools import partial
from typing import Any, Callable

from .._errors import Error, error
from .._native import library as c
from .._native import sqlite
from .._process import green
from .._process.log import follow_library


def split_url(url: str) -> tuple[str, str]:
    """The scheme in lower case and what follows it, without the blanks around
    the URL that the C library ignores."""
    scheme, _, rest = url.strip(" \t\r\n\xa0\u200b\ufeff").partition(":")
    return scheme.lower(), rest


def sqlite_path(url: str) -> str:
    """What follows the scheme in a URL of SQLite; empty for other stores."""
    scheme, rest = split_url(url)
    return rest if scheme in ("sqlite", "sqlite3") else ""


#: Lets the SQLite file of a test lie on a shared file system, as in many
#: containers. Only the test's own processes open it.
SINGLE_MOUNT = "single-mount=on"


def sqlite_url(file: "str | os.PathLike[str]") -> str:
    from urllib.parse import quote
    return f"sqlite://{quote(os.fsencode(os.path.abspath(file)))}"


def refuse_root_folder(path: str) -> None:
    """Refuses to create sqlite:///FILE, which is a relative path in SQLAlchemy
    but an absolute one here."""
    file = path.partition("?")[0]
    rest = file.removeprefix("///")
    if (rest != file and ("/" not in rest or rest.startswith(("./", "../")))
            and not os.path.exists(f"/{rest}")):
        raise error(
            "config_invalid", f"sqlite:{file} names a new file in the root "
            f"folder; write sqlite:{rest} for the working directory, or "
            f"sqlite:/{rest} for the root folder")


def working_directory() -> str:
    with suppress(OSError):
        return os.getcwd()
    return ""


class Client:
    """Owns one leasehold_client of the C library."""

    def __init__(self, url: str, options: c.Options) -> None:
        self.handle = c_void_p()
        # For each run that has not ended, the ID of its thread.
        self.runs: dict[Any, int] = {}
        # `__del__` needs the attributes below, because it cannot look up names
        # in modules while the interpreter shuts down.
        self._library, self._byref = c.library(), byref
        self._unreserve = partial(sqlite.reserved.pop, id(self), None)
        if path := sqlite_path(url):
            refuse_root_folder(path)
            sqlite.reserve(id(self), path)
        green.on_real_thread(lambda: c.call(
            "leasehold_open", c.text("url", url), byref(options),
            byref(self.handle)))
        follow_library(os.getpid())

    def close(self, end: float) -> None:
        call, began = c_void_p(), time.monotonic()
        try:
            self._library.leasehold_begin_close(self.handle, byref(call))
            while call and time.monotonic() < end:
                green.yield_to_others(began)
                self._library.leasehold_continue(byref(call))
        finally:
            if call:
                self._library.leasehold_give_up(call)
                self._library.leasehold_leave(call)
            self._unreserve()

    def __del__(self) -> None:
        # A finalizer may run on any thread at any time, so it must not block.
        # The exit handler waits for the releases instead.
        if hasattr(self, "_unreserve"):
            call = type(self.handle)()
            self._library.leasehold_begin_close(self.handle, self._byref(call))
            if call:
                self._library.leasehold_leave(call)
            self._unreserve()


class Clients:
    """The clients of one `leasehold.open`, one for each process."""

    def __init__(self, url: str, options: c.Options) -> None:
        self.url, self._options = url, options
        self.ttl: float = options.ttl
        self.is_in_memory = split_url(url)[0] == "memory"
        # Those with the same identity count as one holder of one store.
        self.identity = (id(self) if self.is_in_memory
                         else (url, options.holder))
        self.is_stopped = self.is_closed = False
        # The process in which a signal has ended all holds.
        self.terminated_in = 0
        self._folder = working_directory()
        self._by_process: dict[int, Client] = {}
        self._turns: dict[int, _thread.LockType] = {}
        self._for_tests: dict[str, Clients] = {}
        self._failure: tuple[float, str, str] | None = None
        self._sleepers: set[_thread.LockType] = set()

    def __reduce__(self) -> str:
        raise TypeError("leases cannot be pickled; call leasehold.open in "
                        "the other process")

    def on_other_store(self, url: str) -> "Clients":
        """Returns clients with the same options for another URL. They point to
        this object's strings, so it must outlive them."""
        return Clients(url, c.Options.from_buffer_copy(self._options))

    def for_test(self, url: str) -> "Clients":
        """The clients that stand in for these in a child process of a test."""
        if url not in self._for_tests:
            clients = self.on_other_store(url)
            clients._options.schema = b"apply"
            self._for_tests.setdefault(url, clients)
        return self._for_tests[url]

    def own(self) -> Client | None:
        return self._by_process.get(os.getpid())

    def open(self) -> Client:
        """The client of this process. The first call opens it."""
        if client := self.own():
            return client
        asked = time.monotonic()
        with self._turns.setdefault(os.getpid(), _thread.allocate_lock()):
            if not (client := self.own()):
                client = self._by_process[os.getpid()] = self._connect(asked)
                if self.is_stopped:
                    self.stop()
                if self.is_closed:
                    self.close()
                self.announce()
        return client

    def wait_until(self, is_over: Callable[[], bool], end: float) -> None:
        """Checks `is_over` after each `announce`, until the time `end`."""
        self._sleepers.add(bell := _thread.allocate_lock())
        try:
            while not is_over() and (left := end - time.monotonic()) > 0:
                bell.acquire(True, min(left, green.LONGEST_POLL_SECONDS))
        finally:
            self._sleepers.remove(bell)

    def announce(self) -> None:
        """Never blocks, so a signal handler may call it."""
        for bell in list(self._sleepers):
            with suppress(RuntimeError):
                if bell.locked():
                    bell.release()

    def stop(self) -> None:
        self.is_stopped = True
        self.announce()
        if client := self.own():
            c.library().leasehold_stop(client.handle)

    def shutdown(self, seconds: float) -> None:
        # A second stop would abort the pending releases.
        if not self.is_stopped:
            self.stop()
        runs = client.runs if (client := self.own()) else {}
        caller, end = _thread.get_ident(), time.monotonic() + seconds
        own = list(runs.values()).count(caller)
        self.wait_until(lambda: len(runs) <= own, end)
        # Do not close the client while the calling thread is inside a job's
        # block, which can end only after this call has returned.
        if not own:
            self.close(end)

    def close(self, end: float = float("inf")) -> None:
        self.is_closed = True
        self.announce()
        if client := self.own():
            client.close(end)

    def _connect(self, asked: float) -> Client:
        if self.is_closed:
            raise error("closed", "the client is closed; open a new one")
        if self._by_process and self.is_in_memory:
            raise error("closed", "the store memory: belongs to the parent "
                        "of this forked process; use a store that processes "
                        "can share, such as sqlite:leases.db")
        # Threads that have queued up behind an attempt share its failure.
        if self._failure and self._failure[0] > asked:
            raise error(*self._failure[1:])
        try:
            client = Client(self._anchored_url(), self._options)
        except Error as why:
            self._failure = time.monotonic(), why.code, str(why)
            raise
        # The first client has found or created the table. Forked children skip
        # that check, so that they can start during an outage.
        self._options.schema = b"off"
        return client

    def _anchored_url(self) -> str:
        """Returns the URL with a relative SQLite path made absolute, if the
        working directory has changed since `open`."""
        path = sqlite_path(self.url)
        if path[:1] in "/~:?" or self._folder in ("", working_directory()):
            return self.url
        from urllib.parse import quote
        folder = quote(os.fsencode(self._folder))
        return f"sqlite://{folder}/{path}"
