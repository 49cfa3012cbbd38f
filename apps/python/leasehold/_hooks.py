# SPDX-License-Identifier: Apache-2.0
"""The places where `leasehold.testing` takes part."""

import atexit
from typing import Any, Callable


class Hooks:
    """Outside of tests they change nothing."""

    def clients_for(self, own: Any) -> Any:
        """The clients that a Leases object uses."""
        return own

    def answer_for_pool(self, request: dict[str, str]) -> Any:
        """The reply to `current_job`; or None, to ask the real pool."""

    def on_grant(self, job: Any) -> None:
        """The block is about to begin."""

    def on_checkpoint(self, job: Any) -> None:
        """The job is about to send a checkpoint of either kind."""

    def advice_on_database(self) -> str:
        """For a connection in whose database the lease is not."""
        return ("connect to the SQL database of the leases, check table=, or "
                "run `leasehold schema apply`")

    def at_end_of_script(self, function: Callable[[], None]) -> None:
        atexit.register(function)

    def on_end(self, job: Any) -> None:
        """The lease is about to be released."""


active = Hooks()
