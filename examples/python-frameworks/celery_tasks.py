# SPDX-License-Identifier: Apache-2.0
"""Only one of the Celery workers makes the daily export."""

import multiprocessing
import time
from contextlib import suppress

import leasehold
from celery import Celery, signals

app = Celery()
app.conf.beat_schedule = {"export": {"task": "export", "schedule": 5}}
leases = leasehold.open(schema="apply", lazy=True)
is_stopping = multiprocessing.RawValue("b")


@signals.worker_shutting_down.connect
def tell_the_pool(**_: object) -> None:
    is_stopping.value = True  # Only Celery's main process gets this signal.


def write(page: int) -> None:
    print(f"page {page}")
    time.sleep(1)
    if is_stopping.value:
        leases.stop()


@app.task(name="export", expires=60)
def export() -> None:
    with suppress(leasehold.NotGranted, leasehold.Interrupted):
        leases.run("export", lambda job: job.each(range(1, 3601), write),
                   every="day", timeout=1)
