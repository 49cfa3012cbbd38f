# SPDX-License-Identifier: Apache-2.0
"""Among all gunicorn servers, only one worker process sends the reports."""

import logging
import threading
import time
from contextlib import suppress
from typing import Any

import leasehold


def send(number: int) -> None:
    print(f"report {number}", flush=True)
    time.sleep(1)


def reports(job: leasehold.Job) -> None:
    job.each(range(1, 3601), send)


def serve(leases: leasehold.Leases) -> None:
    while True:
        try:
            with suppress(leasehold.Interrupted):
                leases.run("reports", reports, every="day")
        except leasehold.Stopped:
            return
        except Exception:  # The lease is lost, or the work has failed.
            logging.exception("the reports have stopped")
        time.sleep(1)


def post_worker_init(worker: Any) -> None:
    worker.leases = leasehold.open(schema="apply", lazy=True)
    worker.leases.stop_on_signal()
    threading.Thread(target=serve, args=[worker.leases]).start()


def worker_exit(server: Any, worker: Any) -> None:
    if hasattr(worker, "leases"):
        worker.leases.shutdown(timeout=None)  # gunicorn sets the limit.
