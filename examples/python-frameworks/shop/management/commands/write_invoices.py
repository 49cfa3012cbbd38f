# SPDX-License-Identifier: Apache-2.0
"""Each invoice is written exactly once, however many machines run this."""

import logging
import time

import leasehold
from django import db
from django.core.management.base import BaseCommand

from shop.models import Invoice


def write(number: int) -> None:
    time.sleep(1)
    Invoice.objects.create(number=number)
    print(f"invoice {number}", flush=True)


def invoices(job: leasehold.Job) -> None:
    job.each(range(1, 3601), write, transaction=db.connection)


class Command(BaseCommand):
    def handle(self, **options: object) -> None:
        leases = leasehold.open(schema="apply", lazy=True)
        leases.stop_on_signal()
        while True:
            try:
                leases.run("invoices", invoices, once=True)
                return
            except leasehold.Stopped:
                return
            except (leasehold.Error, db.Error):
                logging.exception("the invoices have stopped")
                db.connection.close()  # The next query connects again.
                time.sleep(1)
