# SPDX-License-Identifier: Apache-2.0
"""When the transactions of `each` leave SQLite's write lock to others.

SQLite keeps no queue of those who wait for the lock. They poll, and get in
only if it stays free long enough.
"""

import time

#: The fraction of their time for which the items leave the lock to renewals.
#: Those poll about once in a millisecond, and less often on a busy machine.
PAUSE_FRACTION = 0.05
#: The items may hold the lock for this long without any pause.
TURN_SECONDS = 0.1

#: Other programs wait in SQLite's own way, which polls every 0.1 s, and in
#: most drivers gives up after 5 s.
LONG_PAUSE_SECONDS = 0.11
LONG_TURN_SECONDS = 2

#: No item begins later than this fraction of the ttl after a renewal.
RENEWAL_FRACTION = 0.1


class Turns:
    """Says what the transactions of a job must wait for."""

    def __init__(self, ttl: float) -> None:
        self._ttl = ttl
        self._renewed_at = time.monotonic()
        # For how long the lock was held since the last pause of each kind.
        self._turn = 0.0
        self._long_turn = 0.0

    def note_held(self, seconds: float) -> None:
        self._turn += seconds
        self._long_turn += seconds

    def take_pause(self) -> float:
        """For how many seconds the lock must now stay free."""
        pause = 0.0
        if self._long_turn >= LONG_TURN_SECONDS:
            pause = LONG_PAUSE_SECONDS
            self._long_turn = 0
        elif self._turn >= TURN_SECONDS:
            pause = self._turn * PAUSE_FRACTION
        if pause:
            self._turn = 0
        return pause

    def take_renewal(self) -> bool:
        """Whether the lease must now be renewed. An item would otherwise have
        only what is left of the window, which may be less than half."""
        now = time.monotonic()
        if now - self._renewed_at < self._ttl * RENEWAL_FRACTION:
            return False
        self._renewed_at = now
        return True
