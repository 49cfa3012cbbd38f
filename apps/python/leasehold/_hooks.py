# SPDX-License-Identifier: Apache-2.0
"""The hooks through which `leasehold.testing` changes the package's
behaviour."""

import atexit
from typing import Any, Callable


class Hooks:
    """The default hooks, which are active outside of tests and change
    nothing."""

    def clients_for(self, own: Any) -> Any:
        """The clients that a Leases object uses."""
        return own

    def answer_for_pool(self, request: dict[str, str]) -> Any:
        """The reply to `current_job`; or None, to ask the real pool."""

    def on_grant(self, job: Any) -> None:
        """Called before the block of a job begins."""

    def on_checkpoint(self, job: Any) -> None:
        """Called before `checkpoint` or `checkpoint_in` sends a state."""

    def advice_on_database(self) -> str:
        """The advice for a connection whose database lacks the lease."""
        return ("connect to the SQL database of the leases, check table=, or "
                "run `leasehold schema apply`")

    def at_end_of_script(self, function: Callable[[], None]) -> None:
        atexit.register(function)

    def on_end(self, job: Any) -> None:
        """Called before the lease is released."""


active = Hooks()
