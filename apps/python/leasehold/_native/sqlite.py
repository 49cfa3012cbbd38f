# SPDX-License-Identifier: Apache-2.0
"""Keeps two copies of SQLite in one process away from the same file.

They do not see each other's locks, and one that closes the file ends the locks
of both. Standalone builds of Python have a copy of their own.
"""

import ctypes
import functools
import os
import sys
from contextlib import suppress
from typing import Any

from .._errors import Error, error
from .library import library

#: For each open client, the real path of its database file. This is filled
#: only if the process has two copies of SQLite.
reserved: dict[int, str] = {}
#: The files that leasehold's copy of SQLite may have open, even after their
#: clients were closed.
known: set[str] = set()


@functools.cache
def has_two_copies() -> bool:
    ours = library()
    if "_sqlite3" not in sys.modules:
        return False
    pythons = ctypes.CDLL(getattr(sys.modules["_sqlite3"], "__file__", None))
    return len({ctypes.cast(getattr(x, "sqlite3_open", 0),
                            ctypes.c_void_p).value
                for x in (ours, pythons)}) > 1


def refusal(file: str) -> Error:
    return error("config_invalid",
                 f"sqlite3 and leasehold cannot share {file}: "
                 f"{sys.executable} has its own copy of SQLite, and two in "
                 "one process can damage a file; use the Python of your "
                 "system or of conda, another file for the leases, or "
                 "current_job() under `leasehold run`")


def file_in(url_path: str) -> str:
    from urllib.parse import unquote
    path = unquote(url_path.partition("?")[0])
    return os.path.realpath(os.path.expanduser(path))


def check_connect(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "sqlite3.connect":
        name = os.fsdecode(arguments[0])
        file = (file_in(name[5:]) if name.startswith("file:")
                else os.path.realpath(name))
        if file in list(reserved.values()):
            raise refusal(file)
        known.discard(file)


@functools.cache
def watch_connects() -> None:
    sys.addaudithook(check_connect)


def is_open(file: str) -> bool:
    with suppress(OSError):
        return any(os.path.realpath(f"/proc/self/fd/{x}") == file
                   for x in os.listdir("/proc/self/fd"))
    return False


def reserve(client: int, url_path: str) -> None:
    """If there are two copies of SQLite, raises if sqlite3 has the file open,
    and otherwise makes sqlite3 refuse to open it."""
    if not has_two_copies():
        return
    file = file_in(url_path)
    if file not in known and is_open(file):
        raise refusal(file)
    watch_connects()
    known.add(file)
    reserved[client] = file
