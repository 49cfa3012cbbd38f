# SPDX-License-Identifier: Apache-2.0
"""Takes SQLite's one write lock for a transaction of `each`.

A transaction that has read cannot write once somebody else has, as a renewal
does. So each item takes the lock first.
"""

from contextlib import closing, contextmanager
from typing import Any, Iterator

from .._checkpoints.drivers import Driver
from .._errors import error
from .tracker import StepTracker

SQLITE_BUSY = 5
SQLITE_BUSY_SNAPSHOT = 517

#: An item polls less often than a renewal, which therefore comes first.
SHORTEST_POLL_SECONDS = 0.002
LONGEST_POLL_SECONDS = 0.05


@contextmanager
def without_waiting(connection: Any) -> Iterator[None]:
    """A wait inside sqlite3 would hold up signals, and also the task or green
    thread that has the lock."""
    with closing(connection.cursor()) as cursor:
        cursor.row_factory = None
        (timeout,) = cursor.execute("pragma busy_timeout").fetchone()
        cursor.execute("pragma busy_timeout = 0")
        try:
            yield
        finally:
            cursor.execute(f"pragma busy_timeout = {timeout}")


async def try_begin(driver: Driver) -> bool:
    """Begins a transaction with the lock, unless somebody else has that."""
    try:
        if driver.is_async:
            await driver.send("begin immediate")
        else:
            with without_waiting(driver.db):
                await driver.send("begin immediate")
    except Exception as problem:
        code = getattr(problem, "sqlite_errorcode", 0)
        if code == SQLITE_BUSY_SNAPSHOT:
            raise error("invalid_argument",
                        "a cursor of the connection in transaction= has "
                        "unread rows, so SQLite lets it write no more; fetch "
                        "all rows of each query, or close its cursor"
                        ) from problem
        if code & 0xFF != SQLITE_BUSY:
            raise
        return False
    return True


async def take_write_lock(driver: Driver, tracker: StepTracker) -> None:
    """Lets waiting writers in, and then begins a transaction with the lock.
    The wait for that ends with the lease, or at a stop."""
    job = tracker.job
    # An open transaction makes way, such as the deferred one of a framework.
    if driver.has_begun():
        await driver.send("rollback" if job._request.is_dry_run else "commit")
    if pause := job._turns.take_pause():
        await job._pause(pause)
    if job._turns.take_renewal():
        await job._renew()
    pause = SHORTEST_POLL_SECONDS
    while not await try_begin(driver):
        tracker.obey()
        await job._pause(pause)
        pause = min(2 * pause, LONGEST_POLL_SECONDS)
