# SPDX-License-Identifier: Apache-2.0
"""A block that ends as it is told: work.py hold|async|current-job ENDING

It prints what the `with` statement does, in the words of the manual's table.
"""

import asyncio
import contextlib
import io
import logging
import os
import signal
import sqlite3
import subprocess
import sys
import time

import leasehold

WAY, ENDING = sys.argv[1:]
signals, warnings = [], io.StringIO()


def calls_that_exit(job):
    # A step takes no checkpoint of another kind, so the first call clears it.
    return (lambda: job.checkpoint(None), lambda: job.step("first", int),
            lambda: job.step("main", sys.exit))


def work(job, leases=None):
    if ENDING in ("completes", "read", "unread"):
        os.kill(os.getppid() if WAY == "current-job" else os.getpid(),
                signal.SIGTERM)
        while not signals:
            time.sleep(0.02)
    while ENDING in ("read", "late") and not job.stop_requested:
        time.sleep(0.02)
    if ENDING == "outlasts":
        leases.stop()
        subprocess.run("./outlast", check=True)
    if ENDING in ("completes", "outlasts"):
        job.complete()
    if ENDING in ("fails", "throws"):
        raise OSError("as ordered")
    if ENDING == "exits":
        for call in calls_that_exit(job):
            call()
    if ENDING == "child":
        subprocess.Popen(["sleep", "600"])
    if ENDING == "lost":
        subprocess.run("./take-away", check=True)
    if ENDING == "unstored":
        with contextlib.suppress(leasehold.Error):
            job.checkpoint("x" * 20_000_000)
    if ENDING == "uncommitted":
        db = sqlite3.connect("leases.db")
        with db:
            job.checkpoint_in(db, 1)
        job.checkpoint_in(db, 2)
        db.rollback()


async def in_task(block, leases):
    async with block as job:
        if ENDING == "exits":
            for call in calls_that_exit(job):
                await call()
        work(job, leases)


def main():
    signal.signal(signal.SIGTERM, lambda *_: signals.append(True))
    if WAY == "current-job":
        with leasehold.current_job() as job:
            return work(job)
    logging.basicConfig(stream=warnings)
    leases = leasehold.open()
    block = leases.hold(
        "w", afresh=True, grace=0.1 if ENDING == "outlasts" else 600,
        time_limit=1 if ENDING == "late" else None)
    try:
        if WAY == "async":
            asyncio.run(in_task(block, leases))
        else:
            with block as job:
                work(job, leases)
    except OSError:
        print("raises")
    except SystemExit as ending:
        print("exits" if ending.code else "exits with 0")
    except leasehold.Error as why:
        print(type(why).__name__)
    else:
        print("warns" if "complete()" in warnings.getvalue() else "ends")


main()
