# SPDX-License-Identifier: Apache-2.0
"""Tests of your own jobs, on a real store that needs no server."""

import os
import signal
import tempfile
from contextlib import ExitStack, contextmanager
from datetime import date
from pathlib import Path
from typing import Any, Iterator, Literal
from urllib.parse import quote

from ._errors import error
from ._holding.client import SINGLE_MOUNT, sqlite_url
from ._leases import Leases
from ._series import Series
from ._testing.django_store import clear_table, url_of_test_database
from ._testing.redirect import Event, Redirect

__all__ = ["Store"]

DEFAULT_TABLE = "leasehold_leases"

#: A socket path that does not exist. Its name is advice to the user, who sees
#: it in the error of a child process that tries to connect.
NO_SOCKET = "/nowhere/start-a-child-process-with-leasehold-run"


class Store:
    """An empty store for one test: `with Store() as store:`.

    In that block, everything that `leasehold.open` returns uses this store,
    whatever its URL, and even if it was opened earlier. So do child processes.

    It is the SQLite file `path`, the test database of Django's connection
    `django`, or the store at `url`, which you must empty yourself. Pass
    `table` if your code names the table of the leases.
    """

    url: str  #: also in LEASEHOLD_STORE, for child processes
    path: Path  #: for the connections that you pass to `checkpoint_in`

    def __init__(self, *, django: Any = None, url: str | None = None,
                 table: str = DEFAULT_TABLE) -> None:
        if url is not None and (not url or django is not None):
            raise error("invalid_argument", "url= is empty, or comes with "
                        "django=; name one store for the test, or none")
        self._django, self._url, self._table = django, url, table

    def __enter__(self) -> "Store":
        with ExitStack() as undo:
            if self._url:
                url = self._url + ("&" if "?" in self._url else "?")
            elif self._django is None:
                self.path = Path(undo.enter_context(
                    tempfile.TemporaryDirectory()), "leases.db")
                url = f"{sqlite_url(self.path)}?{SINGLE_MOUNT}&"
            else:
                url = url_of_test_database(self._django)
            self.url = f"{url}table={quote(self._table)}"
            if self._url and self._table == DEFAULT_TABLE:
                self.url = self._url
            self._redirect = undo.enter_context(Redirect(self.url))
            undo.enter_context(variables(STORE=self.url, SOCKET=None))
            undo.callback(restore_handler, signal.getsignal(signal.SIGTERM))
            if self._url or self._django is not None:
                self._redirect.create_table()
            if self._django is not None:
                clear_table(self._django, self._table)
            self._undo = undo.pop_all()
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self._undo.close()
        for x in [] if failure else self._redirect.events:
            raise error("invalid_argument",
                        f"{x.kind}({x.name!r}, after=...) has never happened; "
                        "check the name, and that the work stores enough "
                        "checkpoints")

    def lose(self, work_id: str, *, after: int | None = None) -> None:
        """Takes the lease from its holder, and the successor finds "expired".

        With `after`, that happens later: so many further checkpoints of the
        work succeed, and the next one is refused. For a lock, so many further
        blocks succeed, and the next one has lost it from its start. A step is
        one checkpoint, and so is an item of `each` with one worker.
        """
        if after is None:
            return self._redirect.lose(work_id)
        self._redirect.events.append(Event("lose", work_id, after))

    def stop(self, work_id: str, *, after: int | None = None) -> None:
        """Calls `stop()` for the holder of that work, as in a deploy: now, or
        `after` so many further checkpoints."""
        if after is None:
            return self._redirect.stop(work_id)
        self._redirect.events.append(Event("stop", work_id, after))

    def restart(self) -> None:
        """Simulates a restart of the program, so that stopped holders can work
        again. Blocks that still run lose their leases, as in a crash."""
        self._redirect.restart()

    @contextmanager
    def run(self, work_id: str, *, every: str | None = None,
            once: bool = False, afresh: bool | None = None,
            retired_exit: int | None = None, due: date | str | None = None,
            again: bool = False,
            missed: Literal["once", "all"] = "once") -> Iterator[None]:
        """Holds a lease for `current_job()`, as `leasehold run` does.

        Call your script's code in the block. An exit with 0 or `retired_exit`
        ends the block quietly, and any other is passed on as SystemExit. If
        the work is done for `every`, `once` or `due`, entering raises NotDue.

        The block is one start of the script. With `every`, that may be for an
        earlier time, and the next block then stands for the start after it.
        """
        with (Series() as series, Leases(self.url) as leases,
              series.joined_by(leases.hold(
                  work_id, every=every, once=once, afresh=afresh, due=due,
                  again=again, missed=missed)) as job,
              variables(SOCKET=NO_SOCKET, WORK_ID=work_id,
                        HOLDER_ID=job.holder, TOKEN=str(job._grant.token),
                        PRIOR_EXIT=job.prior.exit,
                        PRIOR_REASON=job.prior.reason,
                        PRIOR_HOLDER=job.prior.holder,
                        DUE=f"{job.due:%Y-%m-%dT%H:%M:%SZ}" if job.due else "",
                        DATE=job._grant.date,
                        AFRESH="1" * job._grant.is_afresh),
              self._redirect.as_pool(job) as pool):
            try:
                yield
            except SystemExit as ending:
                if ending.code and ending.code != retired_exit:
                    raise
                if ending.code:
                    return job.retire()
            if pool.last_word == "incomplete" and not job.stop_requested:
                raise SystemExit(1)
            if pool.last_word == "complete" and not pool.has_stopped:
                return job.complete()
            if job.stop_requested or pool.has_stopped:
                job._read_stop = job.stop_reason or "stop"


def restore_handler(handler: Any) -> None:
    """Restores the handler of SIGTERM. After `stop_on_signal`, that signal
    would otherwise not end the tests."""
    if handler is not None and signal.getsignal(signal.SIGTERM) != handler:
        signal.signal(signal.SIGTERM, handler)


@contextmanager
def variables(**values: str | None) -> Iterator[None]:
    """Sets LEASEHOLD_ variables during the block; None removes one. Other
    changes to the environment outlast the block."""
    names = {f"LEASEHOLD_{name}": x for name, x in values.items()}
    former = {name: os.environ[name] for name in names if name in os.environ}
    for name, value in names.items():
        os.environ.pop(name, None)
        os.environ.update({} if value is None else {name: value})
    try:
        yield
    finally:
        for name in names:
            os.environ.pop(name, None)
        os.environ.update(former)
