#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""usage: demo.py PROGRAM [ORDERS]    (for example build/dev/examples/orders)

Starts three servers, and a client that places 600 orders or as many as you
say. Meanwhile it restarts, kills and freezes servers, and blocks the database.
In the end each order must be paid or expired, and the stock exact.
"""

import contextlib
import itertools
import os
import select
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
from typing import Iterator

#: Seconds until any wait counts as a failure.
LIMIT = 300
#: Longer than the ttl of the servers, so that their leases are lost.
FAULT_SECONDS = 2.5


class Shop(contextlib.ExitStack):
    def __init__(self, program: str) -> None:
        super().__init__()
        self.program = program
        folder = self.enter_context(tempfile.TemporaryDirectory())
        self.database = folder + "/shop.db"
        self.servers = {name: self.start("serve", name) for name in "abc"}

    def start(self, role: str, word: str) -> subprocess.Popen[str]:
        process = self.enter_context(subprocess.Popen(
            [self.program, role, f"sqlite://{self.database}", word], text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL if role == "serve" else None))
        self.callback(process.kill)
        return process

    @contextlib.contextmanager
    def database_locked(self) -> Iterator[None]:
        connection = sqlite3.connect(self.database, timeout=LIMIT)
        with contextlib.closing(connection):
            connection.execute("BEGIN EXCLUSIVE")
            yield

    def restart(self, name: str, how: signal.Signals) -> None:
        print(f"restarting {name} with {how.name}", flush=True)
        self.servers[name].send_signal(how)
        if (code := self.servers[name].wait(LIMIT)) not in (0, -how):
            sys.exit(f"FAILED: {name} exited with {code}")
        self.servers[name] = self.start("serve", name)
        time.sleep(1)

    def freeze(self, name: str) -> None:
        print(f"freezing {name}", flush=True)
        # A process that froze holding SQLite's lock would block the others.
        with self.database_locked():
            self.servers[name].send_signal(signal.SIGSTOP)
            os.waitpid(self.servers[name].pid, os.WUNTRACED)
        time.sleep(FAULT_SECONDS)
        self.servers[name].send_signal(signal.SIGCONT)

    def block_database(self) -> None:
        print("blocking the database", flush=True)
        with self.database_locked():
            time.sleep(FAULT_SECONDS)


def demonstrate(shop: Shop, orders: str) -> None:
    client = shop.start("buy", orders)
    rounds = max(int(orders) // 500, 1)
    victims = itertools.cycle(itertools.pairwise("abca"))
    for killed, frozen in itertools.islice(victims, rounds):
        # The client prints its first line when all orders are placed.
        if select.select([client.stdout], [], [], 3)[0]:
            break
        for name in "abc":
            shop.restart(name, signal.SIGTERM)
        shop.restart(killed, signal.SIGKILL)
        shop.freeze(frozen)
        shop.block_database()
    print(client.communicate(timeout=LIMIT)[0], end="")
    if client.returncode != 0:
        sys.exit(f"FAILED: the client exited with {client.returncode}")


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    with Shop(sys.argv[1]) as processes:
        demonstrate(processes, (sys.argv + ["600"])[2])
