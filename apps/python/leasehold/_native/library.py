# SPDX-License-Identifier: Apache-2.0
"""Finds the C library, and mirrors the types of leasehold.h."""

import atexit
import contextlib
import functools
import importlib
import os
import sys
from ctypes import (CDLL, Structure, c_char, c_char_p, c_double, c_int,
                    c_int64, c_size_t, c_uint32, c_void_p)
from typing import Any, Iterator

from .._errors import error

FILE = "libleasehold_c.so.0"

#: The version of this package. A later library serves it too.
VERSION = "0.8.0"


class Options(Structure):
    _fields_ = [("size", c_size_t), ("holder", c_char_p),
                ("contact", c_char_p), ("schema", c_char_p), ("ttl", c_double),
                ("store_timeout", c_double), ("max_state_bytes", c_size_t)]


class Holder(Structure):
    _fields_ = [("token", c_int64), ("left", c_double), ("id", c_char * 513),
                ("contact", c_char * 513)]


class Terms(Structure):
    _fields_ = [("size", c_size_t), ("wait", c_int), ("places", c_uint32),
                ("timeout", c_double), ("poll", c_double),
                ("at_most_every", c_double), ("afresh", c_int64),
                ("time_limit", c_double), ("grace", c_double),
                ("dry_run", c_int64), ("due", c_char_p), ("again", c_int64),
                ("late_after", c_double), ("lock", c_int64),
                ("shared", c_int64), ("stop_delay", c_double),
                ("no_afresh", c_int64), ("discard", c_int64),
                ("every", c_char_p), ("once", c_int64),
                ("nested", c_int64), ("series", c_void_p),
                ("missed", c_char_p)]


class Grant(Structure):
    _fields_ = [("work_id", c_char_p), ("holder", c_char_p),
                ("token", c_int64), ("state", c_void_p),
                ("state_size", c_size_t), ("prior_exit", c_char_p),
                ("prior_reason", c_char_p), ("prior_holder", c_char_p),
                ("table", c_char_p), ("store", c_char_p),
                ("afresh", c_int64), ("date", c_char_p)]


def candidates() -> Iterator[str]:
    if chosen := os.environ.get("LEASEHOLD_LIBRARY"):
        yield chosen
        return
    package = os.path.dirname(os.path.dirname(__file__))
    if os.path.isdir(bundled := f"{package}/lib"):
        yield f"{bundled}/{FILE}"
        return
    prefix = __file__.rpartition("/lib/python3/dist-packages/")[0]
    yield f"{prefix}/lib/{FILE}" if prefix else FILE
    yield FILE
    # Then look next to the program `leasehold`, for an installation that the
    # dynamic loader does not know, such as the tarball.
    for folder in filter(os.path.isabs, os.get_exec_path()):
        program = os.path.realpath(f"{folder}/leasehold")
        paths = (f"{os.path.dirname(program)}/../{x}/{FILE}"
                 for x in ("lib", "lib64") if os.path.isfile(program))
        yield from filter(os.path.exists, paths)


def path_of(found: CDLL) -> str:
    """The file that the dynamic loader has chosen."""
    facts = (c_char_p * 4)()  # Dl_info, which begins with the file's name
    CDLL(None).dladdr(found.leasehold_message, facts)
    return os.fsdecode(facts[0] or FILE)


def version_problem(found: CDLL) -> str | None:
    def release(version: str) -> list[int]:
        return [int(x) for x in version.split(".")[:2]]

    version = "0.6 or earlier"
    if hasattr(found, "leasehold_version"):
        found.leasehold_version.restype = c_char_p
        version = found.leasehold_version().decode()
        if release(version) >= release(VERSION):
            return None
    return (f"{path_of(found)} has version {version}, which is too old for "
            f"version {VERSION} of the Python package")


@functools.cache
def library() -> CDLL:
    # A process loads only one libsqlite3. Let Python load its own first, since
    # it may need a newer version than we do.
    with contextlib.suppress(ImportError):
        importlib.import_module("_sqlite3")
    why = too_old = None
    for path in candidates():
        exists = "/" in path and os.path.exists(path)
        try:
            # Resolve symbolic links, or the library from the tarball would not
            # find the libraries that come with it.
            found = CDLL(os.path.realpath(path) if exists else path)
            if mismatch := version_problem(found):
                too_old = too_old or mismatch
                continue
            found.leasehold_code_name.restype = c_char_p
            found.leasehold_message.restype = c_char_p
            found.leasehold_set_step.argtypes = [c_double]
            # After a KeyboardInterrupt, Python skips C's exit handlers.
            atexit.register(found.leasehold_await_releases)
            return found
        except (OSError, AttributeError) as problem:
            if why is None or not str(problem).startswith(FILE):
                why = problem
    raise error("config_invalid",
                f"cannot load leasehold's C library: {too_old or why}; "
                "install the wheel that packaging/make-tarball makes, or the "
                f"Debian package libleasehold-c0, {VERSION} or later, or set "
                f"LEASEHOLD_LIBRARY to the path of such a {FILE}")


@functools.cache
def await_releases_in_child(process: int) -> None:
    """Makes a child of multiprocessing wait for its releases at exit. Such a
    child runs only that module's exit handlers."""
    if util := sys.modules.get("multiprocessing.util"):
        util.Finalize(None, library().leasehold_await_releases, exitpriority=0)


def call(name: str, *arguments: object, **recoded: str) -> None:
    if code := getattr(library(), name)(*arguments):
        message = library().leasehold_message().decode(errors="replace")
        word = library().leasehold_code_name(code).decode()
        raise error(recoded.get(word, word), message)


def text(name: str, value: str | None) -> bytes | None:
    if value is None:
        return None
    if not isinstance(value, str):
        raise TypeError(f"{name} must be a str, not {type(value).__name__}")
    if "\0" in value:
        raise ValueError(f"{name} contains a NUL character; remove it")
    return value.encode(errors="surrogateescape")


def due_text(value: object) -> bytes | None:
    """Converts a due time to the text that the C library reads."""
    if value is None or isinstance(value, str):
        return text("due", value)
    from datetime import date, datetime, timezone
    if not isinstance(value, date):
        raise TypeError(f"due={value!r} is no date or time; pass "
                        "datetime.date.today(), for example")
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise ValueError(f"due={value!r} has no time zone; pass its "
                             ".date(), or .astimezone() for this machine's")
        value = value.astimezone(timezone.utc)
    return value.isoformat().encode()


def in_seconds(value: Any) -> Any:
    return value.total_seconds() if hasattr(value, "total_seconds") else value


def positive(name: str, value: Any, unit: str = "seconds") -> Any:
    """Validates a number for the C library, which reads 0 as the default and
    would truncate a large number. None becomes 0."""
    if value is None:
        return 0
    value = in_seconds(value)
    if not hasattr(value, "__float__" if unit == "seconds" else "__index__"):
        raise TypeError(f"{name}={value!r} is not a number of {unit}")
    if not 0 < value < 2 ** 31:
        raise ValueError(f"{name}={value!r} is out of range; give a number "
                         f"of {unit} above 0 and below 2**31, or leave it out")
    return value
