# SPDX-License-Identifier: Apache-2.0
"""What a job needs of its lease, whether the library holds it or a pool."""

from contextvars import ContextVar
from typing import Callable, ContextManager, Literal, NamedTuple, Protocol

# The values of the enums in leasehold.h.
ON_ANSWER, ON_STOP, ON_LOSS, ON_TIME_LIMIT = range(4)
FINISHED, ABANDONED, RETIRED, RETURNED = 1, 2, 3, 4

FOR_EVER = float("inf")
#: These stores have no SQL routine that could change the state unseen.
WITHOUT_ROUTINES = "memory", "redis", "etcd", "kubernetes", "soci"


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
    store: str  #: its kind; empty if only the pool knows it
    due: "int | str"  #: in seconds, or as a pool writes it; false if none
    is_afresh: bool  #: whether a success clears the checkpoint
    date: str  #: of `due` in the schedule's zone; empty if none is known


class Patience:
    """Says how long one call keeps retrying during an outage. Any thread can
    end the retries."""

    def __init__(self, is_over: bool = False,
                 seconds: float = FOR_EVER) -> None:
        # A read gives up after this many seconds without an answer.
        self.seconds = seconds
        self.is_over = is_over
        self.is_hurried = False  # A second Ctrl-C has come.
        self._give_up: Callable[[], object] = lambda: None

    def end(self) -> None:
        self.is_over = True
        self._give_up()

    def at_end(self, give_up: Callable[[], object]) -> None:
        """Sets the function that `end` calls. It may be called twice, and
        after the call has ended."""
        self._give_up = give_up
        if self.is_over:
            give_up()


class Run(Protocol):
    """The operations on one lease, modelled on the calls of leasehold.h."""

    def watch(self, event: int) -> int: ...
    def wait(self, event: int, seconds: float = FOR_EVER) -> None: ...
    def grant(self) -> Grant: ...
    def window(self) -> tuple[float, str | None]: ...
    def read(self, patience: Patience | None) -> bytes: ...
    def checkpoint(self, state: bytes, patience: Patience | None) -> None: ...
    def renew(self, patience: Patience) -> None: ...

    def release(self, mode: int, failure: str | None,
                patience: Patience) -> None: ...


class Step:
    """A block of a job or a lock. A stop leaves the locks and places inside it
    alone for its `grace`."""

    _innermost: "ContextVar[Step | None]" = ContextVar("step", default=None)

    def __init__(self, grace: float = 0) -> None:
        self.outer, self.is_open = Step.current(), True
        self.grace: float = max(
            grace, self.outer.grace if self.outer else 0) or 10
        Step._innermost.set(self)

    @staticmethod
    def current() -> "Step | None":
        step = Step._innermost.get()
        while step and not step.is_open:
            step = step.outer
        return step


class Request:
    """A request for a lease, which produces a Run."""

    address = ""  #: of the store or the pool
    name = ""  #: the work ID, or the name of its semaphore
    ttl = FOR_EVER  #: of a lease that this process renews itself
    has_time_limit = is_dry_run = is_pooled = is_place = False
    #: Is told of each source that `each` has read, and of its number of items.
    on_items: Callable[[object, int], None] | None = None

    def is_prepared(self) -> bool:
        return True

    def prepare(self, patience: Patience) -> None:
        """Does the setup that may block, so that `begin` does not block."""

    def begin(self, task: object = None) -> ContextManager[Run]:
        """Asks for the lease. Leaving the context ends a run that no job has
        released."""
        raise NotImplementedError
