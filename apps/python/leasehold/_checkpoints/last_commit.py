# SPDX-License-Identifier: Apache-2.0
"""Finds out, at the end of a block, whether its checkpoint_in was committed.

A success must not be recorded for work that may be rolled back.
"""

from typing import TYPE_CHECKING

from .._errors import Unavailable, error
from .._process.log import WARNING, log
from .._run import Grant, Patience, Run
from .state import State

if TYPE_CHECKING:
    from .drivers import Driver


class LastCommit:
    def __init__(self, run: Run, grant: Grant, state: State) -> None:
        self._run, self._grant, self._state = run, grant, state
        # The connection of the last checkpoint_in.
        self.driver: Driver | None = None
        # The status of that connection when the job's block ended, as
        # `let_connection_go` has noted it.
        self.may_be_in_transaction = False
        self._had_connection = self._has_seen_rollback = False

    def let_connection_go(self) -> None:
        """Notes the status of the connection and drops the reference to it. If
        that was the last reference, its transaction ends now. Call this on the
        thread of the block, and before `is_missing`."""
        driver, self.driver = self.driver, None
        if driver:
            self._had_connection = True
            self.may_be_in_transaction = driver.may_be_in_transaction()
            self._has_seen_rollback = driver.has_seen_rollback()

    def is_missing(self, patience: Patience, may_have_own_sql: bool) -> bool:
        """Whether the last checkpoint_in was not committed."""
        state = self._state
        if not state.is_stale:
            return False
        known, stored = state.known, self._read_final_state(patience)
        if not self._had_connection or (
                state.uncommitted is None and not self._has_seen_rollback):
            return False
        # The work's own SQL may have stored a later state.
        return not (may_have_own_sql and stored != known
                    and not state.was_offered(stored))

    def _read_final_state(self, patience: Patience) -> bytes:
        """Reads the state at the end of the block. An open transaction locks
        the lease's record, which looks like an outage, but waiting would not
        end it."""
        state = self._state
        try:
            if self.may_be_in_transaction:
                # Read first, to wait out a real outage. Unlike the renewal
                # below, a read is not blocked by the open transaction's lock.
                state.read(patience)
                if state.is_in_doubt or state.is_repeat:
                    patience.end()
            # A renewal waits for a commit that is still in progress.
            self._run.renew(patience)
            stored = state.read(patience)
        except Unavailable as why:
            text = (f"{self._grant.work_id!r} is locked, or its store is "
                    "down; commit checkpoint_in, or roll it back, before the "
                    "block ends")
            log(WARNING, "%s", text)
            raise error(why.code, text)
        state.is_stale = False
        return stored
