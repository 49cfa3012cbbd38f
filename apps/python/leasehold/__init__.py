# SPDX-License-Identifier: Apache-2.0
"""Leases that hand progress over. Begin with `open` or `current_job`."""

from typing import TYPE_CHECKING

from ._errors import (Error, LeaseHeld, LeaseLost, NotDue, NotGranted, Paused,
                      Stopped, Unavailable)
from ._hold import Hold
from ._job import Job
from ._leases import Holder, Leases
from ._pool import current_job
from ._run import Prior

if TYPE_CHECKING:
    from ._async_job import AsyncJob
else:
    def __getattr__(name: str) -> type:
        if name != "AsyncJob":
            raise AttributeError(f"leasehold has no attribute {name!r}")
        from ._async_job import AsyncJob
        return AsyncJob

open = Leases

__all__ = ["AsyncJob", "Error", "Hold", "Holder", "Job", "LeaseHeld",
           "LeaseLost", "Leases", "NotDue", "NotGranted", "Paused", "Prior",
           "Stopped", "Unavailable", "current_job", "open"]
