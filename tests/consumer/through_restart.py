# SPDX-License-Identifier: Apache-2.0
"""through_restart.py BILLING: under postgres_server, the guide's service
starts without its database, and sends each invoice once through a restart of
the database and a deploy."""

import contextlib
import os
import re
import subprocess
import sys
import time
from pathlib import Path

#: Seconds until a wait counts as a failure.
LIMIT = 180


def server(command):
    subprocess.run([os.environ["LEASEHOLD_TEST_POSTGRES_SERVER"], command],
                   check=True)


@contextlib.contextmanager
def billing(log, schema):
    with open(log, "w") as output, subprocess.Popen(
            [sys.argv[1], f"--leasehold.schema={schema}",
             "--leasehold.ttl=1h"],
            env={**os.environ,
                 "LEASEHOLD_STORE": os.environ["LEASEHOLD_TEST_POSTGRES"]},
            stdout=output, stderr=output) as process:
        try:
            yield process
        finally:
            process.kill()


def await_text(log, text, times=1):
    end = time.monotonic() + LIMIT
    while Path(log).read_text().count(text) < times:
        assert time.monotonic() < end, f"no {text}:\n{Path(log).read_text()}"
        time.sleep(0.05)


def stop(process):
    process.terminate()
    assert process.wait(LIMIT) == 0


def invoices(*logs):
    return [int(x) for log in logs
            for x in re.findall(r"invoice (\d+)\n", Path(log).read_text())]


server("stop")
with billing("stopped", "check") as stopped, \
        billing("no-table", "check") as no_table:
    for name in "stopped", "no-table":
        await_text(name, "waits for its store")
    stop(stopped)
    server("start")
    assert no_table.wait(LIMIT) == 1
    await_text("no-table", "schema apply")

server("stop")
with billing("old", "apply") as old:
    await_text("old", "waits for its store")
    server("start")
    await_text("old", "the store answers")
    await_text("old", "invoice", 3)
    await_text("old", "reminders")
    server("stop")
    await_text("old", "could not store its checkpoint")
    server("start")
    await_text("old", "invoice", len(invoices("old")) + 3)
    with billing("new", "check") as new:
        stop(old)
        await_text("new", "invoice", 3)
        await_text("new", "sends reminders")
        stop(new)
sent = invoices("old", "new")
assert sent == list(range(1, len(sent) + 1)), sent
