# SPDX-License-Identifier: Apache-2.0
"""A holder of test_relay: with `threads`, `asyncio`, or as gunicorn's
configuration. It contends for every unit, and reports each block."""

import asyncio
import contextlib
import json
import os
import sys
import threading
import time

import leasehold

UNITS = [f"unit-{n}" for n in range(25)]
TTL = 3
STEP = 0.1
#: A block that ends just as an outage begins cannot confirm its release.
EXPECTED = leasehold.LeaseLost, leasehold.Unavailable


class Block:
    """A block that continues counting from the state that it finds."""

    def __init__(self, kind, job):
        self.kind, self.unit, self.token = kind, job.work_id, job.token
        self.prior = job.prior
        self.found = self.tried = self.stored = job.state or 0
        self.late_steps = 0
        self.began = time.monotonic()

    def next_state(self):
        self.tried += 1
        return self.tried

    def note_window(self, job):
        self.late_steps += not job.window_left

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        self.ended, self.ending = time.monotonic(), kind and kind.__name__
        with open(os.environ["OUT"] + "/blocks", "a") as log:
            log.write(json.dumps(vars(self)) + "\n")


def count_on_thread(leases, unit, kind):
    with contextlib.suppress(leasehold.Stopped):
        while True:
            with (contextlib.suppress(*EXPECTED),
                  leases.lead(unit) as job, Block(kind, job) as block):
                is_last = False
                while not is_last:
                    is_last = job.stop_requested
                    time.sleep(STEP)
                    job.checkpoint(block.next_state())
                    block.stored = block.tried


async def count_in_task(leases, unit):
    with contextlib.suppress(leasehold.Stopped):
        while True:
            with contextlib.suppress(*EXPECTED):
                async with leases.lead(unit) as job:
                    with Block("asyncio", job) as block:
                        await count(job, block)


async def count(job, block):
    is_last = False
    while not is_last:
        block.note_window(job)
        is_last = job.stop_reason not in (None, "lost")
        await asyncio.sleep(STEP)
        # Jobs with an even token store no checkpoint before the last, so that
        # no call tells them of a loss.
        if job.token % 2 or is_last:
            await job.checkpoint(block.next_state())
            block.stored = block.tried


def open_until_done():
    def stop_when_done():
        while not os.path.exists(os.environ["OUT"] + "/done"):
            time.sleep(STEP)
        leases.stop()

    leases = leasehold.open(ttl=TTL)
    threading.Thread(target=stop_when_done).start()
    return leases


def start_threads(kind):
    leases = open_until_done()
    for unit in UNITS:
        threading.Thread(target=count_on_thread,
                         args=(leases, unit, kind)).start()


async def run_tasks():
    leases = open_until_done()
    await asyncio.gather(*(count_in_task(leases, x) for x in UNITS))


def on_starting(server):
    """Opens the store in gunicorn's master process, before it forks."""
    server.leases = leasehold.open()
    server.leases.holder(UNITS[0])


def post_worker_init(_):
    start_threads("gunicorn")


if __name__ == "__main__":
    if sys.argv[1] == "threads":
        start_threads("threads")
    else:
        asyncio.run(run_tasks())
