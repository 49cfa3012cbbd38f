# SPDX-License-Identifier: Apache-2.0
"""These benchmarks measure how much an idle process reads from its store."""

import contextlib
import json
import select
import socket
import socketserver
import subprocess
import threading
import time
import urllib.parse

from .harness import POSTGRES, benchmark

#: Each member writes its record once in this many seconds.
PERIOD = 4


class Relay(socketserver.BaseRequestHandler):
    """Forwards a connection to PostgreSQL, and counts the bytes that the
    server sends."""

    def handle(self):
        url = urllib.parse.urlsplit(POSTGRES)
        with socket.create_connection((url.hostname, url.port)) as far, \
                contextlib.suppress(ConnectionError):
            other = {far: self.request, self.request: far}
            while True:
                source = select.select(other, [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                if source is far:
                    self.server.received.append(len(data))
                other[source].sendall(data)


@contextlib.contextmanager
def idle_process(b, pools, pauses):
    """Runs a process with `pools` pools, all paused, on a table with `pauses`
    pauses. Yields a list that grows by the size of each chunk that the server
    sends to the process."""
    program = f"{b.build}/apps/leasehold"
    table = f"idle_{pools}_{pauses}"
    url = f"{POSTGRES}?table={table}"
    b.run(program, "schema", "apply", "-s", url)
    for subject in "--all", *range(1, pauses):
        b.run(program, "pause", subject, "-s", url)
    path = f"{b.sqlite}.{table}.yaml"
    with open(path, "w", encoding="utf-8") as f:
        json.dump({"version": 1, "pools": [
            {"name": f"p{i}", "work": {"list": [f"u{i}"]},
             "run": {"command": ["true"]}} for i in range(pools)]}, f)
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as relay:
        relay.received = []
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        url = url.replace(f":{urllib.parse.urlsplit(url).port}/",
                          f":{relay.server_address[1]}/")
        with subprocess.Popen([program, "pool", "-c", path, "-s", url],
                              stderr=subprocess.DEVNULL) as process:
            try:
                yield relay.received
                assert process.poll() is None, "the pools have ended"
            finally:
                process.terminate()
                relay.shutdown()


def against_six_pools(b, pools, pauses):
    """Returns the bytes per second that an idle process reads, and the same
    figure for the baseline: a process with six pools and one pause."""
    with idle_process(b, pools, pauses) as ours, idle_process(b, 6, 1) as few:
        time.sleep(PERIOD + 1.5)
        ours.clear()
        few.clear()
        time.sleep(PERIOD)
        return sum(ours) / PERIOD, sum(few) / PERIOD


@benchmark("idle/60-pools", "postgres", "<= 10")
def _(b):
    return against_six_pools(b, 60, 1)


@benchmark("idle/100-pauses", "postgres", "<= 1.5")
def _(b):
    return against_six_pools(b, 6, 100)
