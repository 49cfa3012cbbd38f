# SPDX-License-Identifier: Apache-2.0
"""`jobs.py COUNT` is to Python's jobs what subject.cpp is to the actors."""

import asyncio
import os
import sys

import leasehold


async def end_phase(name):
    print(name, flush=True)
    await asyncio.to_thread(sys.stdin.readline)


async def main(leases, count):
    all_hold, go = asyncio.Barrier(count + 1), asyncio.Event()

    async def job(name):
        async with leases.hold(name):
            await all_hold.wait()
            await go.wait()

    await end_phase("ready")
    async with asyncio.TaskGroup() as group:
        for i in range(count):
            group.create_task(job(f"job-{i}"))
        await all_hold.wait()
        await end_phase("started")
        go.set()
    await end_phase("stopped")
    os._exit(0)


asyncio.run(main(leasehold.open("sqlite:leases.db"), int(sys.argv[1])))
