# SPDX-License-Identifier: Apache-2.0
"""Finds out, at the end of a block, whether its checkpoint_in was committed.

A success must not be recorded for work that may be rolled back.
"""

import os
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from . import _hooks as hooks
from ._errors import Error, Unavailable, error
from ._log import WARNING, log
from ._run import Grant, Patience, Request, Run
from ._state import State

if TYPE_CHECKING:
    from ._drivers import Driver


class LastCommit:
    def __init__(self, request: Request, run: Run, grant: Grant,
                 state: State) -> None:
        self._request, self._run = request, run
        self._grant, self._state = grant, state
        # The connection of the last checkpoint_in.
        self.driver: Driver | None = None
        # The status of that connection when the job's block ended, as
        # `let_connection_go` has noted it.
        self.may_be_in_transaction = False
        self._had_connection = self._is_open = self._has_seen_rollback = False

    def let_connection_go(self) -> None:
        """Notes the status of the connection and drops the reference to it. If
        that was the last reference, its transaction ends now. Call this on the
        thread of the block, and before `check`."""
        driver, self.driver = self.driver, None
        if driver:
            self._had_connection, self._is_open = True, driver.is_still_open()
            self.may_be_in_transaction = driver.may_be_in_transaction()
            self._has_seen_rollback = driver.has_seen_rollback()

    def check(self, patience: Patience, may_have_own_sql: bool,
              is_stopped: bool) -> bool:
        """Returns whether the run has failed because its last checkpoint_in
        was not committed. Some such cases raise instead; see `_report`."""
        state = self._state
        if not state.is_stale:
            return False
        known, stored = state.known, self._read_final_state(patience)
        has_progress = stored != self._grant.state
        if not self._had_connection or (
                state.uncommitted is None and not self._has_seen_rollback):
            return False
        if (may_have_own_sql and stored != known
                and not state.was_offered(stored)):
            return False  # The work's own SQL has stored a later state.
        if (self._request.is_pooled and has_progress and self._is_open
                and self.may_be_in_transaction):
            # The script may still commit after the block, because the pool
            # holds the lease until the script ends. Check again at that point.
            hooks.active.at_end_of_script(
                partial(self._check_again, os.getpid(), is_stopped))
            return False
        return self._report(has_progress, is_stopped)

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

    def _check_again(self, process: int, is_stopped: bool) -> None:
        if os.getpid() == process:
            with suppress(Error):
                self._state.read(None)
            if self._state.uncommitted is not None:
                self._report(True, is_stopped)

    def _report(self, has_progress: bool, is_stopped: bool) -> bool:
        """Reports a checkpoint_in that was never committed. Only some cases
        raise, because programs written for earlier versions rely on that
        (ADR 94)."""
        text = (f"the last checkpoint_in of {self._grant.work_id!r} was never "
                "committed; commit before the session or the block ends, or "
                "pass dry_run=True if the rollback is meant")
        log(WARNING, "%s", text)
        if is_stopped:
            return False
        is_afresh, is_pooled = self._request.is_afresh, self._request.is_pooled
        raises = not self._state.has_seen_own_sql and (
            is_pooled and not has_progress if self._is_open
            else is_pooled or is_afresh or has_progress)
        fails = is_afresh or not (raises or self._is_open and has_progress)
        if fails:
            self._run.deny_success("fail")
        if raises:
            raise error("invalid_argument", text)
        return fails
