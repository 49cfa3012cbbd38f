# SPDX-License-Identifier: Apache-2.0
"""Only one of the Celery workers makes the daily export."""

import multiprocessing
import time
from contextlib import suppress
from datetime import date

import leasehold
from celery import Celery, signals

app = Celery()
app.conf.beat_schedule = {"export": {"task": "export", "schedule": 5}}
leases = leasehold.open(schema="apply", lazy=True)
is_stopping = multiprocessing.RawValue("b")


@signals.worker_shutting_down.connect
def tell_the_pool(**_: object) -> None:
    is_stopping.value = True  # Only Celery's main process gets this signal.


@app.task(name="export", expires=60)
def export() -> None:
    daily = leases.hold("export", due=date.today(), afresh=True)
    with suppress(leasehold.NotGranted), daily as job:
        for page in range(job.state or 0, 3600):
            if is_stopping.value:
                leases.stop()
            if job.stop_requested:
                break
            print(f"page {page + 1}")
            time.sleep(1)
            job.checkpoint(page + 1)
