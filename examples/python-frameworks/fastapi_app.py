# SPDX-License-Identifier: Apache-2.0
"""Every instance serves requests, and one of them sends the reminders."""

import asyncio
import logging
from contextlib import asynccontextmanager, suppress
from typing import AsyncIterator

import leasehold
from fastapi import FastAPI


async def send(number: int) -> None:
    print(f"reminder {number}", flush=True)
    await asyncio.sleep(1)


async def reminders(job: leasehold.AsyncJob) -> None:
    await job.each(range(1, 3601), send)


async def serve(leases: leasehold.Leases) -> None:
    while True:
        try:
            with suppress(leasehold.Interrupted):
                await leases.run_async("reminders", reminders, every="day")
        except leasehold.Stopped:
            return
        except Exception:  # The lease is lost, or the work has failed.
            logging.exception("the reminders have stopped")
        await asyncio.sleep(1)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    leases = leasehold.open(schema="apply", lazy=True)
    leases.stop_on_signal()
    task = asyncio.create_task(serve(leases))
    yield
    await asyncio.to_thread(leases.shutdown, timeout=None)
    await task


app = FastAPI()
app.router.lifespan_context = lifespan  # Since 0.93: FastAPI(lifespan=...)
