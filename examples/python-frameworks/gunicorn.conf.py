# SPDX-License-Identifier: Apache-2.0
"""Among all gunicorn servers, only one worker process sends the reports."""

import logging
import threading
import time
from typing import Any

import leasehold


def send_reports(leases: leasehold.Leases) -> None:
    while True:
        try:
            with leases.lead("reports") as job:
                while job.sleep(1):
                    number = (job.state or 0) + 1
                    print(f"report {number}", flush=True)
                    job.checkpoint(number)
        except leasehold.Stopped:
            return
        except Exception:  # The lease is lost, or the work has failed.
            logging.exception("the reports have stopped")
            time.sleep(1)


def post_worker_init(worker: Any) -> None:
    worker.leases = leasehold.open(schema="apply", lazy=True)
    worker.leases.stop_on_signal()
    threading.Thread(target=send_reports, args=[worker.leases]).start()


def worker_exit(server: Any, worker: Any) -> None:
    if hasattr(worker, "leases"):
        worker.leases.shutdown(timeout=None)  # gunicorn sets the limit.
