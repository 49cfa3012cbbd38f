# SPDX-License-Identifier: Apache-2.0
"""Each invoice is written exactly once, however many machines run this."""

import logging
import time

import leasehold
from django import db
from django.core.management.base import BaseCommand
from django.db import transaction

from shop.models import Invoice


def write_invoices(job: leasehold.Job) -> None:
    number = job.state or 0
    while job.sleep(1):
        number += 1
        with transaction.atomic():
            Invoice.objects.create(number=number)
            job.checkpoint_in(db.connection, number)
        print(f"invoice {number}", flush=True)


class Command(BaseCommand):
    def handle(self, **options: object) -> None:
        leases = leasehold.open(schema="apply", lazy=True)
        leases.stop_on_signal()
        while True:
            try:
                with leases.lead("invoices") as job:
                    write_invoices(job)
            except leasehold.Stopped:
                return
            except (leasehold.LeaseLost, leasehold.Unavailable, db.Error):
                logging.exception("the invoices have stopped")
                db.connection.close()  # The next query connects again.
                time.sleep(1)
