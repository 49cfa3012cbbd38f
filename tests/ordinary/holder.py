# SPDX-License-Identifier: Apache-2.0
"""The script of script.hpp in Python: holder.py WAY UNIT..."""

import asyncio
import concurrent.futures
import contextlib
import os
import signal
import sys
import time
from pathlib import Path

import leasehold

OUT = Path(os.environ["OUT"])
HOLDER = os.environ["HOLDER"]
LOOK = 0.1


def note(unit, what):
    with open(OUT / "journal", "a") as journal:
        journal.write(f"{HOLDER} {unit} {what}\n")


def gate(unit, name, must_stop):
    path = OUT / f"gate.{name}"
    if not path.exists():
        note(unit, f"at {name}")
    while not path.exists() and not must_stop():
        yield None


def turn(unit):
    if unit.endswith(".start"):
        yield from gate(unit, "ask", lambda: False)
    note(unit, "asks")


def script(job):
    """Yields a state to store, or None for a pause."""
    unit, steps = job.work_id, len(job.raw_state or b"")
    moment = unit.partition(".")[2]
    if steps == 3 or steps == 2 and job.prior.completed:
        note(unit, f"needless {job.prior.exit}")
        return
    note(unit, f"began {job.prior.exit}")
    for step, moments in (1, ["start"]), (2, ["work", "checkpoint"]):
        if steps >= step:
            continue
        if moment in moments:
            yield from gate(unit, moment, lambda: job.stop_requested)
        if moment != "checkpoint" and job.stop_requested:
            note(unit, "left")
            return
        yield b"x" * step
        note(unit, f"step {step}")
    if moment == "end":
        yield from gate(unit, moment, lambda: job.stop_requested)
    # If the block has seen a stop request, leasehold does not record its run
    # as a success.
    note(unit, "left" if job.stop_requested else "done")


@contextlib.contextmanager
def noting_errors(unit):
    try:
        yield
    except leasehold.Error as error:
        note(unit, f"failed run {error.code} {error}")


def hold(leases, unit):
    for _ in turn(unit):
        time.sleep(LOOK)
    block = leases.hold(unit, wait=True, afresh=False)
    with noting_errors(unit), block as job:
        for state in script(job):
            if state:
                job.checkpoint(state)
            else:
                time.sleep(LOOK)


async def hold_in_task(leases, unit):
    for _ in turn(unit):
        await asyncio.sleep(LOOK)
    with noting_errors(unit):
        async with leases.hold(unit, wait=True, afresh=False) as job:
            for state in script(job):
                await (job.checkpoint(state) if state else asyncio.sleep(LOOK))


async def hold_in_tasks(leases, units):
    await asyncio.gather(*(hold_in_task(leases, x) for x in units))


def main(way, *units):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    with (leasehold.open(holder=HOLDER) as leases,
          concurrent.futures.ThreadPoolExecutor(len(units)) as threads):
        if way == "python":
            calls = [threads.submit(hold, leases, x) for x in units]
        else:
            calls = [threads.submit(asyncio.run, hold_in_tasks(leases, units))]
        signal.sigwait([signal.SIGTERM])
        leases.stop()
        for call in calls:
            call.result()


if __name__ == "__main__":
    main(*sys.argv[1:])
