# SPDX-License-Identifier: Apache-2.0
"""Three processes import numbers, and whichever is at work suffers a fault.

A worker inserts the numbers after DONE up to ROWS into table `imported`, BATCH
in a transaction. It pauses before and after COMMIT, so that faults hit both.
"""

import contextlib
import os
import random
import shlex
import signal
import socket
import subprocess
import threading
import time
from pathlib import Path
from urllib.parse import urlsplit

import database

TTL = 2
START = """echo "$NODE $$" >at_work.$$; mv at_work.$$ at_work
done=$(cat "${LEASEHOLD_STATE:-/dev/null}")
exec "$0" "$1" "${done:-0}" "$2" "$3" >/dev/null"""


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Network:
    """A proxy. While it is down nothing passes, not even a close, and
    everything is delivered afterwards."""

    def __init__(self, url):
        self.url = url
        self.up = threading.Event()
        self.up.set()
        if port := urlsplit(url).port:
            door = socket.create_server(("127.0.0.1", 0))
            self.url = url.replace(f":{port}/", f":{door.getsockname()[1]}/")
            in_background(self.accept, door, port)

    def accept(self, door, port):
        while True:
            near = door.accept()[0]
            far = socket.create_connection(("127.0.0.1", port))
            in_background(self.forward, near, far)
            in_background(self.forward, far, near)

    def forward(self, source, target):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (data := source.recv(65536)) and self.up.wait():
                target.sendall(data)
        self.up.wait()
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)


class Node:
    def __init__(self, index, program, url, worker, sizes, call):
        self.network = Network(url)
        url = self.network.url
        self.command = [program, "run", "import", "-s", url, f"--ttl={TTL}s",
                        "--wait=10m", "--", "sh", "-c", START, worker, url,
                        *map(str, sizes)]
        self.environment = dict(os.environ, NODE=str(index), CALL=call,
                                CLIENT=shlex.join(database.client(url)))
        self.process = None

    def is_done(self):
        """Whether the process has succeeded. Starts it again if it has
        failed."""
        if self.process is None or self.process.poll():
            with open("import.log", "a") as log:
                self.process = subprocess.Popen(
                    self.command, env=self.environment, stderr=log,
                    stdin=subprocess.DEVNULL)
        return self.process.returncode == 0

    def suffer(self, fault, worker):
        process = self.process

        def send(number):
            if fault != "kill the worker":
                process.send_signal(number)
            with contextlib.suppress(OSError):
                if Path(f"/proc/{worker}/cwd").resolve() == Path.cwd():
                    os.kill(worker, number)

        def later(heal):
            in_background(
                lambda: (time.sleep(random.uniform(0.5, 2) * TTL), heal()))

        if fault == "cut off":
            self.network.up.clear()
            later(self.network.up.set)
        elif fault == "pause":
            send(signal.SIGSTOP)
            later(lambda: send(signal.SIGCONT))
        else:
            send(signal.SIGKILL)


def run(program, sql, url, workers, rows, faults, is_control=False):
    """Returns how many rows there are, and how many different ones."""
    batch = next(x for x in range(50, 0, -1) if rows % x == 0)
    call = "" if is_control else database.CALLS[sql.kind].format("checkpoint")
    nodes = [Node(i, program, url, workers[i % len(workers)], (rows, batch),
                  call) for i in range(3)]
    kinds = ["kill", "pause", "kill the worker"]
    kinds += ["cut off"] * (sql.kind != "sqlite")
    random.seed(1)
    plan = random.sample((kinds * faults)[:faults], faults)

    def is_done():
        return any([x.is_done() for x in nodes])

    def progress():
        return sql("select max(n) from imported")[0] or 0

    suffered = 0
    try:
        for i, fault in enumerate(plan, 1):
            goal = i * rows // (faults + 1)
            database.wait_until(lambda: is_done() or progress() >= goal)
            time.sleep(random.uniform(0, 0.03))
            index, worker = map(int, Path("at_work").read_text().split())
            suffered += progress() < rows
            nodes[index].suffer(fault, worker)
        database.wait_until(is_done)
    except AssertionError:
        print(Path("import.log").read_text()[-3000:])
        raise
    finally:
        for node in nodes:
            node.network.up.set()
            node.process.kill()
            node.process.wait()
    found = tuple(sql("select count(*), count(distinct n) from imported"))
    print(f"{suffered} faults, {found[0]} rows, {found[1]} different")
    return found
