# SPDX-License-Identifier: Apache-2.0
"""Every instance serves requests, and one of them sends the reminders."""

import asyncio
import logging
from contextlib import asynccontextmanager
from typing import AsyncIterator

import leasehold
from fastapi import FastAPI


async def send_reminders(leases: leasehold.Leases) -> None:
    while True:
        try:
            async with leases.lead("reminders") as job:
                while await job.sleep(1):
                    number = (await job.read_state() or 0) + 1
                    print(f"reminder {number}", flush=True)
                    await job.checkpoint(number)
        except leasehold.Stopped:
            return
        except Exception:  # The lease is lost, or the work has failed.
            logging.exception("the reminders have stopped")
            await asyncio.sleep(1)


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    leases = leasehold.open(schema="apply", lazy=True)
    leases.stop_on_signal()
    task = asyncio.create_task(send_reminders(leases))
    yield
    await asyncio.to_thread(leases.shutdown, timeout=None)
    await task


app = FastAPI()
app.router.lifespan_context = lifespan  # Since 0.93: FastAPI(lifespan=...)
