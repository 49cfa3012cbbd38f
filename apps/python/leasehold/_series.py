# SPDX-License-Identifier: Apache-2.0
"""The runs of one call. The C library says which they are, and this module
makes one result of them."""

import gc
import sys
from contextlib import ExitStack, contextmanager, suppress
from ctypes import byref, c_int, c_void_p
from functools import partial
from typing import Iterator

from ._errors import NotDue, interrupted
from ._hold import Hold
from ._holding.request import OwnRequest, caller
from ._holding.term import holds
from ._job import BaseJob, is_clean_exit
from ._native import library as c
from ._process.log import INFO, WARNING, log
from ._steps.iterators import UsedIterators

#: The flags of generators and coroutines, as in `inspect`.
CO_RESUMABLE = 0x20 | 0x80 | 0x200


class Series:
    """Its block is one call, whose time is that of its start. The end of the
    block raises the failure of an earlier run."""

    def __init__(self) -> None:
        self.goes_on, self.runs = True, 0
        #: The job of the present run, once its block has begun.
        self.job: BaseJob | None = None
        self._handle = c_void_p()
        self._failure: Exception | None = None
        self._undo, self._iterators = ExitStack(), UsedIterators()

    def __enter__(self) -> "Series":
        c.call("leasehold_open_series", byref(self._handle))
        return self

    def __exit__(self, _: object, ending: BaseException | None,
                 traceback: object) -> None:
        self._undo.close()
        c.library().leasehold_close_series(self._handle)
        if self._failure is None:
            return
        if ending is None or is_quiet_exit(ending):
            raise self._failure
        self._put_failure_behind(ending)

    def joined_by(self, hold: Hold) -> Hold:
        """Makes a hold of `Leases` the next run."""
        request = hold._use()
        assert isinstance(request, OwnRequest)
        request.join(self._handle)
        request.on_items = partial(self._iterators.note, self.runs)
        if not self.runs:
            self._undo.enter_context(holds.bridging(request.note_signal))
        return Hold(request)

    @contextmanager
    def next_run(self) -> Iterator[None]:
        """Surrounds the block of one run, which must set `job`. It keeps back
        a failure after which the call goes on."""
        self.job, self.goes_on = None, False
        try:
            yield
        except BaseException as ending:
            if not self._absorbs(ending):
                raise
        else:
            self._note_return()

    def _note_return(self) -> None:
        assert self.job
        if self.job.was_stopped:
            raise interrupted(self.job.work_id, self.job._read_stop or "stop")
        self.runs, self.goes_on = self.runs + 1, self._has_sequel()

    def _absorbs(self, ending: BaseException) -> bool:
        if not (job := self.job):
            if is_done := isinstance(ending, NotDue):
                log(INFO, "%s", ending)
            return is_done
        if not self._has_sequel():
            return False
        if is_quiet_exit(ending):
            log(WARNING, "%r has called sys.exit() in its run for %s, so the "
                "later times have not run; let its function return",
                job.work_id, job.date)
        if not isinstance(ending, Exception) or hides_cancellation(ending):
            return False
        # The next run's first commit would store what this one has left.
        if job._last_commit.may_be_in_transaction:
            return False
        # The process may die in the next run, and the exception with it.
        log(WARNING, "the run of %r for %s has failed with %s, which is "
            "raised after the next run", job.work_id, job.date,
            type(ending).__name__)
        self._put_failure_behind(ending)
        drop_variables(ending)
        self._failure, self.runs, self.goes_on = ending, self.runs + 1, True
        return True

    def _has_sequel(self) -> bool:
        # In a forked child the call fails, and leaves 0.
        result = c_int()
        c.library().leasehold_has_sequel(self._handle, byref(result))
        return bool(result)

    def _put_failure_behind(self, later: BaseException) -> None:
        """Makes the traceback of `later` begin with the earlier failure."""
        earlier = {id(x) for x in chain_of(self._failure)}
        own = [x for x in chain_of(later) if id(x) not in earlier]
        if earlier and own and not own[-1].__cause__:
            own[-1].__context__ = self._failure
            own[-1].__suppress_context__ = False


def is_quiet_exit(ending: BaseException) -> bool:
    return isinstance(ending, SystemExit) and is_clean_exit(ending)


def drop_variables(failure: BaseException) -> None:
    """Lets go of the connections that only its traceback still has. The next
    run might wait for their locks for ever."""
    from traceback import walk_tb
    for x in chain_of(failure):
        for frame, _ in walk_tb(x.__traceback__):
            # Clearing the frame of a suspended coroutine would end that.
            if not frame.f_code.co_flags & CO_RESUMABLE:
                with suppress(RuntimeError):  # It is still running.
                    frame.clear()
    gc.collect()  # A connection of sqlite3 refers to itself.


def chain_of(ending: BaseException | None) -> list[BaseException]:
    """The exceptions that its traceback shows, the latest first."""
    found: dict[int, BaseException] = {}
    while ending is not None and id(ending) not in found:
        found[id(ending)] = ending
        ending = (ending.__cause__ if ending.__suppress_context__
                  else ending.__context__)
    return list(found.values())


def hides_cancellation(failure: Exception) -> bool:
    """Whether the work has failed while it handled its task's cancellation."""
    cancelling = getattr(caller(), "cancelling", None)
    return bool(cancelling and cancelling()) and any(
        isinstance(x, sys.modules["asyncio"].CancelledError)
        for x in chain_of(failure))
