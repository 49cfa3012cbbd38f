# SPDX-License-Identifier: Apache-2.0
"""What a job needs of its lease, whether the library holds it or a pool."""

import os
import select
import time
from typing import Callable, ContextManager, Literal, NamedTuple, Protocol

from ._errors import Unavailable

# As in leasehold.h.
ON_ANSWER, ON_STOP, ON_LOSS = 0, 1, 2
FINISHED, ABANDONED, RETIRED = 1, 2, 3

RETRY_SECONDS = 30
LONGEST_POLL_SECONDS = 86400


class Prior(NamedTuple):
    """How the previous holder ended."""

    exit: Literal["none", "finished", "abandoned", "retired", "expired"]
    reason: Literal["none", "handover", "pause", "stop"]  #: for ending early
    holder: str

    @property
    def completed(self) -> bool:
        """Whether its run came to its own, successful end."""
        return self.exit in ("finished", "retired") and self.reason == "none"


class Grant(NamedTuple):
    work_id: str
    holder: str
    token: int
    state: bytes
    prior: Prior
    table: str


class Run(Protocol):
    """The calls of leasehold.h on a job."""

    def watch(self, event: int) -> int: ...
    def grant(self) -> Grant: ...
    def window(self) -> tuple[float, str | None]: ...
    def read(self) -> bytes: ...
    def checkpoint(self, state: bytes) -> None: ...
    def renew(self) -> None: ...
    def release(self, mode: int, failure: str | None) -> None: ...


#: Asks for a lease. Its exit ends a run that no job has released.
Request = Callable[[], ContextManager[Run]]


def wait_for(run: Run, event: int, seconds: float = float("inf")) -> None:
    """Waits in Python, so that signal handlers run meanwhile."""
    descriptor = run.watch(event)
    try:
        poller = select.poll()
        poller.register(descriptor, select.POLLIN)
        while seconds > 0 and not poller.poll(
                min(seconds, LONGEST_POLL_SECONDS) * 1000):
            seconds -= LONGEST_POLL_SECONDS
    finally:
        os.close(descriptor)


def with_retries(run: Run, call: Callable[..., bytes], *state: bytes) -> bytes:
    """Outlasts an outage as `leasehold checkpoint put` does."""
    end = time.monotonic() + RETRY_SECONDS
    pause = 0.1
    while True:
        try:
            return call(*state)
        except Unavailable:
            if time.monotonic() + pause > end:
                raise
            wait_for(run, ON_LOSS, pause)
            run.window()  # Raises after a loss.
        pause = min(2 * pause, 1)
