# SPDX-License-Identifier: Apache-2.0
"""What must happen when the work of holder `a` misbehaves, and `b` stands by.
"""

from typing import NamedTuple

TTL = 8
#: The most seconds from the end of a run to the start on `b`, if the lease is
#: released; and if it has to lapse.
SOON, LAPSE = 5, TTL + 5
#: What `leasehold check` exits with.
OK, CRITICAL = 0, 2


class Cell(NamedTuple):
    #: A pattern for the endings of the runs on `a`, oldest first. Then `b`
    #: runs.
    history: str
    within: int
    #: The verdict when `b` has begun.
    check: int
    #: The exit code of `a`, which gets TERM if it does not end by itself.
    code: int
    #: What an operator has to do, since `b` would otherwise wait for ever.
    remedy: str = ""
    #: A text in the output of `a`, and one in the history.
    says: str = ""
    detail: str = ""


FAULTS = ("fails", "fails-later", "hangs-limited", "hangs", "ignores-stop",
          "loses-child")

#: After a success `a` may go on, until it is stopped.
SUCCESSES = "succeeded( succeeded| stopped)*"
CHILD = {"says": "a child of the worker", "detail": "a child failed"}
GIVEN_UP = {"says": "was given up and still runs"}

#: For each way of holding a lease, a cell for each of FAULTS.
WAYS = {
    "run": (
        Cell("failed", SOON, CRITICAL, 1),
        Cell("failed", SOON, CRITICAL, 1),
        Cell("failed", SOON, CRITICAL, 124),
        Cell("handed_over", SOON, OK, 81, "handover"),
        Cell("stopped", SOON, OK, 137, says="raise --grace"),
        Cell("succeeded", SOON, OK, 0)),
    "lead": (
        Cell("failed", SOON, CRITICAL, 0),
        Cell("failed", SOON, CRITICAL, 0),
        Cell("failed", SOON, CRITICAL, 0),
        Cell("handed_over", SOON, OK, 0, "handover"),
        Cell("stopped", SOON, OK, 0, says="raise --grace"),
        Cell("succeeded", SOON, OK, 0)),
    "pool": (
        Cell("failed failed", SOON, CRITICAL, 0),
        Cell("failed failed", SOON, CRITICAL, 0),
        Cell("failed failed", SOON, CRITICAL, 0),
        Cell("handed_over", SOON, OK, 0, "handover"),
        Cell("stopped", SOON, OK, 0),
        Cell(SUCCESSES, SOON, OK, 0, "stop")),
    "hold": (
        Cell("failed", SOON, CRITICAL, 1),
        Cell("failed", SOON, CRITICAL, 1),
        Cell("failed", SOON, CRITICAL, 1, says="TimedOut"),
        Cell("handed_over", SOON, OK, 0, "handover"),
        Cell("crashed", LAPSE, OK, -9, "kill"),
        Cell("succeeded", SOON, OK, 0)),
    "current-job": (
        Cell("failed", SOON, CRITICAL, 1),
        Cell("failed", SOON, CRITICAL, 1),
        Cell("failed", SOON, CRITICAL, 124),
        Cell("handed_over", SOON, OK, 81, "handover"),
        Cell("stopped", SOON, OK, 137, says="raise --grace"),
        Cell("succeeded", SOON, OK, 0)),
    "service-pool": (
        Cell("failed failed", SOON, CRITICAL, 0),
        Cell("failed failed", SOON, CRITICAL, 0),
        Cell("failed failed", SOON, CRITICAL, 0),
        Cell("handed_over", SOON, OK, 0, "handover"),
        Cell("crashed", LAPSE, OK, 1, **GIVEN_UP),
        Cell(SUCCESSES, SOON, OK, 0, "stop", **CHILD)),
    "service-election": (
        Cell("failed( failed)?", SOON, CRITICAL, 0),
        Cell("failed( failed)?", SOON, CRITICAL, 0),
        Cell("failed( failed)?", SOON, CRITICAL, 0),
        Cell("handed_over", SOON, OK, 0, "handover"),
        Cell("crashed", LAPSE, OK, 1, **GIVEN_UP),
        Cell(SUCCESSES, SOON, OK, 0, "stop", **CHILD)),
}
