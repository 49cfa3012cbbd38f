# SPDX-License-Identifier: Apache-2.0
"""What a job knows of its checkpoint, and when it has to ask the store."""

import time
from collections import deque
from contextlib import contextmanager, suppress
from typing import Iterator

from .._errors import Error, Unavailable, error
from .._run import Grant, Patience, Run

#: How many of the states that checkpoint_in has sent are remembered, to tell
#: them from states that the user's own SQL has stored.
REMEMBERED_STATES = 100_000

#: How long reading `job.state` may block an event loop.
BRIEF_SECONDS = 0.25

#: If a store does not answer within BRIEF_SECONDS, it gets no brief reads for
#: this long. The waits of all jobs on a loop would otherwise add up.
PAUSE_SECONDS = 1

#: For each store that has not answered within BRIEF_SECONDS, the time at which
#: brief reads may be tried again.
paused_until: dict[str, float] = {}


class State:
    """Tracks the stored checkpoint. A transaction of the user can change it at
    any time, and only the store can tell whether it has."""

    def __init__(self, run: Run, grant: Grant, address: str) -> None:
        self.known = grant.state  # The last state that was seen stored.
        self.is_stale = False  # The last write was no plain checkpoint.
        self.is_in_doubt = False  # That write has not been seen in the store.
        self.is_repeat = False  # It has the same state as the one before.
        # The state that checkpoint_in last sent, until it is seen in the
        # store.
        self.uncommitted: bytes | None = None
        self.has_seen_own_sql = False  # The user's SQL has stored a state.
        self.is_pretended = False  # The known state is one of a dry run.
        self._run, self._work_id, self._address = run, grant.work_id, address
        # The state of the last plain checkpoint.
        self._newest: bytes | None = None
        # The hashes of the states that checkpoint_in has sent.
        self._offered: deque[int] = deque(maxlen=REMEMBERED_STATES)

    def current(self, may_have_own_sql: bool, is_on_loop: bool) -> bytes:
        """Returns the value of `job.raw_state`, and asks the store if a
        transaction may have changed it."""
        if self.is_pretended or not (self.is_stale or may_have_own_sql):
            return self.known
        try:
            return self.read_briefly() if is_on_loop else self.read(None)
        except Unavailable:
            if self.is_in_doubt or self.has_seen_own_sql:
                raise
        except Error as why:
            if self.is_stale or why.code == "store_failed":
                raise
        return self.known

    def read(self, patience: Patience | None) -> bytes:
        known = self.known
        state = self._run.read(patience)
        paused_until.pop(self._address, None)
        if state != known and self.known is known:
            self.has_seen_own_sql |= not (
                state in (self._newest, self.uncommitted)
                or self.was_offered(state))
            self.known, self._newest = state, None
        if state == self.uncommitted:
            self.uncommitted, self.is_in_doubt = None, False
        return state

    def read_briefly(self) -> bytes:
        began = time.monotonic()
        if began >= paused_until.get(self._address, began):
            with suppress(Unavailable):
                return self.read(Patience(True, BRIEF_SECONDS))
            if (now := time.monotonic()) > began + BRIEF_SECONDS / 10:
                paused_until[self._address] = now + PAUSE_SECONDS
        raise error("unavailable",
                    f"only the store knows the state of {self._work_id!r}, "
                    "and it does not answer at once; on an event loop, use "
                    "`await job.read_state()`, which waits for it")

    def store(self, state: bytes, patience: Patience | None) -> None:
        self._newest = state
        self._run.checkpoint(state, patience)
        paused_until.pop(self._address, None)
        # Another thread or a signal handler may have written a newer state
        # meanwhile.
        self.is_stale = self.is_in_doubt = self._newest is not state
        self.known, self.uncommitted = state, None

    def pretend(self, state: bytes) -> None:
        """Keeps the checkpoint of a dry run, without storing it."""
        self.known, self.uncommitted = state, None
        self.is_stale = self.is_in_doubt = False
        self.is_pretended = True

    @contextmanager
    def offering(self, state: bytes) -> Iterator[None]:
        """Surrounds the statement that puts a state into a transaction."""
        self.is_stale = self.is_in_doubt = True
        self._newest, self.uncommitted = None, state
        yield
        paused_until.pop(self._address, None)
        self.is_repeat = state == self.known or bool(
            self._offered and hash(state) == self._offered[-1])
        self.uncommitted, self.is_in_doubt = state, True
        self._offered.append(hash(state))

    def was_offered(self, state: bytes) -> bool:
        return hash(state) in self._offered
