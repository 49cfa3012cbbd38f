# SPDX-License-Identifier: Apache-2.0
"""The hooks through which `leasehold.testing` changes the package's
behaviour."""

import os
from contextlib import suppress
from typing import Any

#: In the child processes of tests, the first variable has the store of the
#: test that has started the child. A child may outlive that test, as the fork
#: server of multiprocessing does. So the second names a file with the store of
#: the test that is running.
TEST_STORE = "LEASEHOLD_TESTING_STORE"
TEST_STORE_FILE = "LEASEHOLD_TESTING_FILE"


def store_of_parents_test() -> str:
    """The URL of that store; empty outside of tests."""
    url = ""
    if path := os.environ.get(TEST_STORE_FILE):
        with suppress(OSError), open(path, encoding="utf-8") as file:
            url = file.read()
    return url or os.environ.get(TEST_STORE, "")


class Hooks:
    """The default hooks, which are active unless this process runs a test."""

    def clients_for(self, own: Any) -> Any:
        """The clients that a Leases object uses."""
        url = store_of_parents_test()
        return own.for_test(url) if url else own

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

    def on_end(self, job: Any) -> None:
        """Called before the lease is released."""


active = Hooks()
