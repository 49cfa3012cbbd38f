# SPDX-License-Identifier: Apache-2.0
"""The exceptions, and the error codes that they stand for."""


class Error(Exception):
    """Any failure of leasehold. `code` is its error code, such as "fenced"."""

    code = "none"


class LeaseLost(Error):
    """Stop working: no further checkpoint will be stored."""


class TimedOut(LeaseLost):
    """The block has passed its `time_limit`, and its run has failed."""


class Interrupted(Error):
    """A stop has come before the work was done. The run counts as stopped, and
    the next attempt resumes it."""

    code = "cancelled"


def interrupted(work_id: str, reason: str) -> Interrupted:
    return Interrupted(f"{work_id!r} was stopped before its end ({reason}); "
                       "start it again to resume")


class Unavailable(Error):
    """The store did not answer. A write may or may not have been stored."""


class NotGranted(Error):
    """The block did not begin."""


class LeaseHeld(NotGranted):
    """Somebody else holds the lease, or the time to wait for it is up."""


class Paused(NotGranted):
    """An operator has paused the work."""


class NotDue(NotGranted):
    """The run for `every`, `once` or `due` has succeeded already, the last
    success is more recent than `at_most_every`, or the work is retired."""


class Stopped(NotGranted):
    """`Leases.stop` was called, or `Leases.close` during the wait."""


CLASSES = dict(
    fenced=LeaseLost, lease_expired=LeaseLost, lease_held=LeaseHeld,
    lease_window_exhausted=LeaseLost, paused=Paused, not_due=NotDue,
    cancelled=Stopped, unavailable=Unavailable, unknown_outcome=Unavailable,
    deadline_exceeded=Unavailable, work_failed=TimedOut)

# Make tracebacks show the public names, such as leasehold.LeaseLost.
for kind in Error, Interrupted, *CLASSES.values():
    kind.__module__ = "leasehold"


#: Why a call cannot repeat its work, for C and for Python.
ONE_RUN = ("these terms give one job; add a series from leasehold_open_series",
           "a `with` block runs once; pass a function to leases.run or "
           "leases.run_async")


def in_python(line: str) -> str:
    """Rewrites a line of a message that offers terms of the C interface."""
    if not line.startswith("  ."):
        return line.replace(*ONE_RUN)
    for old, new in ((".no_afresh = 1", "afresh=False"), (" = 1", "=True"),
                     (" = ", "="), (" .", " "), ("//", "#")):
        line = line.replace(old, new)
    return line


def error(code: str, message: str) -> Error:
    message = "\n".join(map(in_python, message.split("\n")))
    result = CLASSES.get(code, Error)(message)
    result.code = code
    return result
