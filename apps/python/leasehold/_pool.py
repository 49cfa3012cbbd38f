# SPDX-License-Identifier: Apache-2.0
"""The lease that `leasehold pool`, `run` or `lead` holds for this process."""

import binascii
import json
import os
import signal
import socket
import struct
import time
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any, Iterable, Iterator

from . import _hooks as hooks
from ._errors import Error, LeaseLost, Unavailable, error
from ._hold import Hold
from ._process.green import is_readable, wait_and_close
from ._process.main_guard import is_repeating_script, missing_guard
from ._process.signals import Handler
from ._run import (ABANDONED, FINISHED, FOR_EVER, ON_ANSWER, ON_LOSS, ON_STOP,
                   RETIRED, RETURNED, Grant, Patience, Prior, Request, Step)

# How long to wait for the pool to recreate a socket that a cleaner of /tmp has
# removed.
SOCKET_RETURN_SECONDS = 3
OUTAGE_EXIT_CODE = 69
RESEND_SECONDS = 30
INTAKE_SECONDS = 0.1

#: For each token: the signal that has stopped a block, and stops later ones.
stop_signals: dict[str, int] = {}


def current_job(*, retired_exit: int | None = None,
                signals: Iterable[int] = (signal.SIGTERM, signal.SIGINT),
                dry_run: bool = False) -> Hold:
    """The job of a script that leasehold has started. Needs no C library.

    During the block, `signals` ask it to stop; outside the main thread, pass
    none. After `job.retire()` the script exits with `retired_exit`. `dry_run`
    means the same as in `Leases.hold`.
    """
    if not variable("SOCKET"):
        raise error("config_invalid",
                    "LEASEHOLD_SOCKET is not set; start this script with "
                    "`leasehold pool` or `run`, or use leasehold.open(); in a "
                    "test, use lease_store.run()")
    return Hold(PoolRequest(retired_exit, signals, bool(dry_run)))


class PoolRequest(Request):
    is_pooled = True

    def __init__(self, retired_exit: int | None, signals: Iterable[int],
                 is_dry_run: bool) -> None:
        self._retired_exit, self._signals = retired_exit, signals
        self.address, self.name = variable("SOCKET"), variable("WORK_ID")
        self.is_dry_run = is_dry_run

    @contextmanager
    def begin(self, task: object = None) -> Iterator["PoolRun"]:
        if is_repeating_script():
            raise missing_guard(self.name)
        run = PoolRun(variable("SOCKET"), self.is_dry_run)
        with ExitStack() as undo:
            for number in self._signals:
                try:
                    handler = Handler(number, partial(run.on_signal, number))
                except ValueError as why:
                    raise ValueError(
                        f"cannot handle signal {number}: {why}; outside the "
                        "main thread, write current_job(signals=[])") from None
                undo.callback(handler.remove)
            undo.callback(setattr, Step(), "is_open", False)
            yield run
        if run.exit == RETIRED and not self.is_dry_run:
            raise SystemExit(self._retired_exit or (
                "leasehold: job.retire() needs current_job(retired_exit=N), "
                "with a code from the pool's exit-codes.retired"))
        if run.exit == ABANDONED and not run.is_stopped_by_pool:
            # The script has stopped without the pool asking it to. Exit with
            # another code than 0, which the pool would count as a success.
            raise SystemExit(128 + run.signal)


def variable(name: str) -> Any:
    return os.environ.get(f"LEASEHOLD_{name}", "")


def is_overflow_user(user: int) -> bool:
    """Whether the ID may stand for anybody. In a user namespace, all users
    that it does not map have the overflow ID, usually that of `nobody`."""
    overflow = 65534
    with suppress(OSError), open("/proc/sys/kernel/overflowuid", "rb") as text:
        overflow = int(text.read())
    if user != overflow:
        return False
    # A kernel without user namespaces lacks the file.
    if not os.path.exists("/proc/self/uid_map"):
        return not os.path.exists("/proc/self")
    with open("/proc/self/uid_map", "rb") as ranges:
        mapped = sum(int(x.split()[2]) for x in ranges)
    return mapped != 2**32 - 1


def is_foreign(link: socket.socket) -> bool:
    """Whether the socket's listener belongs to another user than us or root,
    and is not an ancestor of this process."""
    peer, user, _ = struct.unpack(
        "iII", link.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    is_ours = user in (0, os.geteuid()) and not is_overflow_user(user)
    process = peer if is_ours or not peer else os.getppid()
    while process not in (0, peer):
        with open(f"/proc/{process}/stat", "rb") as facts:
            process = int(facts.read().rpartition(b")")[2].split()[1])
    return bool(process != peer)


def hang_up(link: socket.socket) -> None:
    """Closes the connection, which makes the pool stop retrying the
    request."""
    with suppress(OSError):
        link.shutdown(socket.SHUT_RDWR)


def exchange(path: str, request: bytes, patience: Patience | None) -> bytes:
    """Sends one request and returns the reply. Each request has its own
    connection, so that threads and signal handlers share none."""
    end = time.monotonic() + SOCKET_RETURN_SECONDS
    while not os.path.exists(path) and time.monotonic() < end:
        time.sleep(0.05)
    with socket.socket(socket.AF_UNIX) as link, link.makefile("rb") as replies:
        link.settimeout(None)
        link.connect(path)
        if is_foreign(link):
            raise ConnectionRefusedError("it now belongs to another user")
        # The pool may refuse the request, and reply, before it has read all of
        # it.
        with suppress(ConnectionError):
            link.sendall(request, socket.MSG_NOSIGNAL)
        if patience and patience.seconds < FOR_EVER:
            if not is_readable(link.fileno(), patience.seconds):
                return b""
        elif patience:
            # Ending the retries closes the connection. Give the pool time to
            # read this request before that, or it might handle our next
            # request first.
            if not is_readable(link.fileno(), INTAKE_SECONDS):
                patience.at_end(partial(hang_up, link))
        return replies.readline()


class PoolRun:
    """Implements the protocol `Run` through the pool's checkpoint socket."""

    def __init__(self, path: str, is_dry_run: bool) -> None:
        self.exit, self.is_stopped_by_pool = 0, False
        self.signal = stop_signals.get(variable("TOKEN"), 0)
        self._path, self._process = path, os.getpid()
        self._pipes = {x: os.pipe() for x in (ON_ANSWER, ON_STOP, ON_LOSS)}
        self._passed: set[int] = set()
        self._announce(ON_ANSWER, *[ON_STOP] * bool(self.signal))
        if is_dry_run:
            self._tell("stop")

    def __del__(self) -> None:
        for descriptor in (x for ends in self._pipes.values() for x in ends):
            os.close(descriptor)

    def _announce(self, *events: int) -> None:
        for event in set(events) - self._passed:
            self._passed.add(event)
            if os.getpid() == self._process:
                os.write(self._pipes[event][1], b"!")

    def on_signal(self, number: int) -> None:
        self.signal = stop_signals[variable("TOKEN")] = number
        self.request_stop()

    def request_stop(self) -> None:
        self._announce(ON_STOP)
        try:
            self.window()
        except LeaseLost:
            self._announce(ON_LOSS)

    def _ask(self, patience: Patience | None, **request: str) -> Any:
        where = f"LEASEHOLD_SOCKET {self._path!r}"
        try:
            reply = hooks.active.answer_for_pool(request) or json.loads(
                exchange(self._path, json.dumps(request).encode() + b"\n",
                         patience))
        except (FileNotFoundError, ConnectionRefusedError) as why:
            raise error("lease_expired", f"this run is over: {where}: {why}; "
                        "stop working") from None
        except (ConnectionError, ValueError):
            raise error("unknown_outcome", f"{where} gave no reply") from None
        if reply["ok"]:
            return reply
        is_outage = reply["exit_code"] == OUTAGE_EXIT_CODE
        raise error("unknown_outcome" if is_outage else reply["error"],
                    reply["message"])

    def _ask_store(self, patience: Patience | None, **request: str) -> Any:
        """Sends a request that needs the store, and tries again if the pool is
        overloaded or gives no reply."""
        end, pause = time.monotonic() + RESEND_SECONDS, 0.1
        while True:
            try:
                return self._ask(patience, **request)
            except Unavailable:
                if not (patience and patience.is_over):
                    self.wait(ON_LOSS, pause)
                # This raises if the lease is lost.
                self.window()
                if time.monotonic() > end or (patience and patience.is_over):
                    raise
            pause = min(2 * pause, 1)

    def watch(self, event: int) -> int:
        return os.dup(self._pipes[event][0])

    def wait(self, event: int, seconds: float = FOR_EVER) -> None:
        wait_and_close(self.watch(event), seconds)

    def grant(self) -> Grant:
        prior = Prior(variable("PRIOR_EXIT"), variable("PRIOR_REASON"),
                      variable("PRIOR_HOLDER"))
        return Grant(variable("WORK_ID"), variable("HOLDER_ID"),
                     int(variable("TOKEN") or 0),
                     self.read(None), prior, "", "", variable("DUE"),
                     bool(variable("AFRESH")), variable("DATE"))

    def window(self) -> tuple[float, str | None]:
        reply = self._ask(None, op="window")
        left, reason = reply["window_left_seconds"], reply.get("stop_reason")
        if left <= 0 or reason == "lost":
            raise error("lease_window_exhausted", "the lease of "
                        f"{variable('WORK_ID')!r} is lost; stop working")
        if reply["stop_requested"]:
            self.is_stopped_by_pool = True
            self._announce(ON_STOP)
        return left, reason or ("stop" if ON_STOP in self._passed else None)

    def read(self, patience: Patience | None) -> bytes:
        # Once the retries have ended, ask once and keep the connection open.
        # Closing it would lose the answer, and a late read, unlike a late
        # write, cannot overwrite anything.
        ask = self._ask if patience and patience.is_over else self._ask_store
        if patience and patience.is_over and patience.seconds == FOR_EVER:
            patience = None
        reply = ask(patience, op="get")
        return binascii.a2b_base64(reply["state_base64"] or "")

    def checkpoint(self, state: bytes, patience: Patience | None) -> None:
        if ON_STOP in self._passed:
            # This raises if the reason for the stop is a lost lease.
            self.window()
        text = binascii.b2a_base64(state, newline=False).decode()
        self._ask_store(patience, op="put", state_base64=text)

    def renew(self, patience: Patience) -> None:
        """Does nothing. The pool releases the lease after the script has
        ended, when none of its transactions can be open."""

    def _tell(self, word: str) -> None:
        # The run may be over, and that must not hide the block's own error.
        with suppress(Error):
            self._ask(None, op=word)

    def release(self, mode: int, failure: str | None,
                patience: Patience) -> None:
        """Tells the pool what the script's exit code may hide; the last block
        counts. The pool releases the lease when the script has ended."""
        is_stopped, self.exit = ON_STOP in self._passed, mode
        self._announce(ON_STOP, ON_LOSS)
        if os.getpid() != self._process:
            return
        # This frees a descriptor, in case the block has used up all others.
        for descriptor in self._pipes.pop(ON_ANSWER, ()):
            os.close(descriptor)
        is_cut_short = mode == ABANDONED or (mode == RETURNED and is_stopped)
        if failure or (is_cut_short and not self.is_stopped_by_pool):
            self._tell("incomplete")
        else:
            self._tell("complete" if mode == FINISHED else "retract")
        if mode == RETURNED and is_stopped:
            raise error("cancelled", "the script was asked to stop")
