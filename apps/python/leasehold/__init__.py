# SPDX-License-Identifier: Apache-2.0
"""Leases that hand progress over. Begin with `open` or `current_job`.

    def invoices(job):
        job.each(customers(), send, key=lambda c: c.id, workers=8)

    leasehold.open().run("invoices", invoices, every="day")
"""

from importlib import import_module
from typing import TYPE_CHECKING

from ._errors import (Error, Interrupted, LeaseHeld, LeaseLost, NotDue,
                      NotGranted, Paused, Stopped, TimedOut, Unavailable)
from ._hold import Hold
from ._job import Job
from ._leases import Holder, Leases
from ._lock import Lock
from ._native import library as _library
from ._run import Prior

if TYPE_CHECKING:
    from ._async_job import AsyncJob
    from ._pool import current_job
else:
    def __getattr__(name: str) -> object:
        home = {"AsyncJob": "._async_job", "current_job": "._pool"}.get(name)
        if home is None:
            raise AttributeError(f"leasehold has no attribute {name!r}")
        return getattr(import_module(home, __name__), name)

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__})

__version__ = _library.VERSION

open = Leases

__all__ = ["AsyncJob", "Error", "Hold", "Holder", "Interrupted", "Job",
           "LeaseHeld", "LeaseLost", "Leases", "Lock", "NotDue", "NotGranted",
           "Paused", "Prior", "Stopped", "TimedOut", "Unavailable",
           "current_job", "open"]
