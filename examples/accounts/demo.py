#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""usage: demo.py PROGRAM    (for example build/dev/examples/accounts)

Starts three servers of accounts and a client that moves money. Drains one
server, kills one, freezes and thaws one, and checks every balance.
"""

import collections
import contextlib
import os
import re
import signal
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
from typing import Callable, Iterable

ACCOUNTS = 12
TOTAL = ACCOUNTS * 1000
#: Seconds until any wait counts as a failure.
LIMIT = 120
START = time.monotonic()


def say(text: str) -> None:
    print(f"{time.monotonic() - START:5.1f}s {text}\n", end="", flush=True)


class Ledger:
    """Follows what the client prints, and computes each balance itself."""

    def __init__(self, lines: Iterable[str]) -> None:
        self.bookings = 0
        self.wrong: list[str] = []
        self.expected: dict[str, int] = collections.defaultdict(int)
        #: The server that made the last booking of each account.
        self.server: dict[str, str] = {}
        self.other_lines = ""
        self.has_ended = False
        self.changed = threading.Condition()
        threading.Thread(target=self.read, args=[lines], daemon=True).start()

    def read(self, lines: Iterable[str]) -> None:
        for line in lines:
            with self.changed:
                self.add(line)
                self.changed.notify_all()
        with self.changed:
            self.has_ended = True
            self.changed.notify_all()

    def add(self, line: str) -> None:
        found = re.match(r"booked (\S+) to account (\S+) on (\S+): (.+)", line)
        if not found:
            self.other_lines += line
            return say("  client: " + line.rstrip())
        amount, account, server, balance = found.groups()
        self.bookings += 1
        self.server[account] = server
        self.expected[account] += int(amount)
        if int(balance) != self.expected[account]:
            self.wrong.append(line)

    def wait_until(self, what: str, is_true: Callable[[], bool]) -> None:
        with self.changed:
            self.changed.wait_for(lambda: is_true() or self.has_ended, LIMIT)
            if not is_true():
                sys.exit(f"FAILED: waited in vain until {what}; after "
                         f"{self.bookings} bookings: {self.server}")

    def wait_for_servers(self, *names: str) -> None:
        """Waits until new bookings show all accounts on just these servers."""
        def is_spread() -> bool:
            return (len(self.server) == ACCOUNTS
                    and set(self.server.values()) == set(names))

        what = "the accounts are on " + ", ".join(names)
        with self.changed:
            self.server.clear()
            self.wait_until(what, is_spread)
            say(f"  {what}; {self.bookings} bookings so far")


def freeze(process: subprocess.Popen[str], database: str) -> None:
    # SQLite has one lock for all writers. A process that froze while holding
    # the lock would block the others, so hold it here while the process stops.
    connection = sqlite3.connect(database, timeout=LIMIT)
    with contextlib.closing(connection):
        connection.execute("BEGIN EXCLUSIVE")
        process.send_signal(signal.SIGSTOP)
        os.waitpid(process.pid, os.WUNTRACED)


def demonstrate(stack: contextlib.ExitStack) -> None:
    database = stack.enter_context(tempfile.TemporaryDirectory()) + "/bank.db"

    def start(role: str, name: str) -> subprocess.Popen[str]:
        process = stack.enter_context(subprocess.Popen(
            [sys.argv[1], role, f"sqlite://{database}", name], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        stack.callback(process.kill)
        return process

    say("starting the servers a, b and c, and the client")
    a, b, c = (start("serve", name) for name in "abc")
    client = start("move", "client")
    assert client.stdin and client.stdout
    ledger = Ledger(client.stdout)
    ledger.wait_for_servers("a", "b", "c")

    say("draining a with TERM")
    a.terminate()
    if a.wait(LIMIT) != 0:
        sys.exit(f"FAILED: a exited with {a.returncode}")
    ledger.wait_for_servers("b", "c")
    say("starting a again")
    start("serve", "a")
    ledger.wait_for_servers("a", "b", "c")

    say("killing b")
    b.kill()
    ledger.wait_for_servers("a", "c")

    say("freezing c")
    freeze(c, database)
    ledger.wait_for_servers("a")
    say("thawing c, whose balances are out of date")
    c.send_signal(signal.SIGCONT)
    ledger.wait_for_servers("a", "c")

    say("ending the transfers")
    client.stdin.close()
    ledger.wait_until("the client ends", lambda: ledger.has_ended)
    if client.wait(LIMIT) != 0:
        sys.exit(f"FAILED: the client exited with {client.returncode}")
    balances = {account: int(balance) for account, balance in re.findall(
        r"^account (\S+) has (.+)", ledger.other_lines, re.M)}
    if (ledger.wrong or balances != ledger.expected
            or sum(balances.values()) != TOTAL):
        sys.exit(f"FAILED: expected {dict(ledger.expected)}, a total of "
                 f"{TOTAL}; first wrong receipts: {ledger.wrong[:3]}")
    say(f"after {ledger.bookings} bookings, each balance is exact, and the "
        f"total is {TOTAL}")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with contextlib.ExitStack() as processes:
        demonstrate(processes)
