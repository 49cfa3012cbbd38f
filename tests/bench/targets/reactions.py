# SPDX-License-Identifier: Apache-2.0
"""These benchmarks time the reactions to signals, lost leases and outages.

The tests in tests/apps/program check that `leasehold` reacts, but not how
soon. The benchmarks use their fixture, `worlds.World`.
"""

import contextlib
import json
import re
import signal
import socket
import sqlite3
import sys
import threading
import time
import urllib.request
from functools import partial
from pathlib import Path

from .harness import benchmark

sys.path.append(str(Path(__file__).resolve().parents[2] / "apps/program"))

import worlds  # noqa: E402
from proxies import Proxy  # noqa: E402
from worlds import descendants, is_alive, now, wait_for  # noqa: E402

IGNORES_TERM = ["sh", "-c", "trap '' TERM; sleep 1000 & "
                'echo "$LEASEHOLD_SOCKET" >"$OUT/socket"; wait']


def within(seconds, name, store="sqlite"):
    """Returns a decorator that registers a benchmark with a target of at most
    `seconds`. The decorated function gets a new `World`, and returns the
    seconds that it measured."""
    def measure(function, b):
        worlds.PROGRAM = f"{b.build}/apps/leasehold"
        with contextlib.closing(worlds.World()) as world:
            if store != "sqlite":
                world.url = b.urls[store]
            return function(world), None
    return lambda function: benchmark(name, store, f"<= {seconds} s")(
        partial(measure, function))


def start_work(world, **settings):
    """Starts a pool whose command ignores SIGTERM. Returns the pool and the
    process IDs of its descendants."""
    pool = world.pool(world.config(command=IGNORES_TERM, **settings))
    wait_for(lambda: world.read("socket"), 5, pool.told)
    return pool, descendants(pool.pid)


def exit_time(processes):
    """Waits until all the processes have exited, and returns that time."""
    wait_for(lambda: not any(map(is_alive, processes)), 5, "their end")
    return now()


def serving(world, group, **settings):
    """Writes a configuration in which `group` ("http" or "network") listens on
    a free port. Returns the path of the file and the port."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    path = Path(world.config(command=["sleep", "1000"], **settings))
    path.write_text(json.dumps(json.loads(path.read_text())
                               | {group: {"listen": f"127.0.0.1:{port}"}}))
    return str(path), port


@contextlib.contextmanager
def locked(world):
    with contextlib.closing(sqlite3.connect(world.path("leases.db"))) as db:
        db.execute("begin immediate")
        yield db


def expiry(db):
    """Returns when the lease on the unit "w" expires, by the clock of
    `now`."""
    micros, = db.execute("select expires_at from leasehold_leases "
                         "where work_id = 'w'").fetchone()
    return micros / 1e6 - time.time() + now()


@within(1, "reaction/kill")
def _(world):
    pool, work = start_work(world)
    killed = pool.kill()
    return exit_time(work) - killed


@within(0.5, "reaction/stop-beyond-grace")
def _(world):
    pool, work = start_work(world, stop={"grace": "1s"})
    stopped = pool.send(signal.SIGTERM)
    return exit_time({pool.pid, *work}) - stopped - 1


@within(0, "reaction/outage-after-expiry")
def _(world):
    """The result of this benchmark and of the next is negative if the work
    ends before its lease expires."""
    _, work = start_work(world, ttl="4s", stop={"grace": "1h"})
    with locked(world) as db:
        return exit_time(work) - expiry(db)


@within(0, "reaction/theft-after-expiry")
def _(world):
    _, work = start_work(world, ttl="4s", stop={"grace": "1h"})
    with locked(world) as db, db:
        end = expiry(db)
        db.execute("update leasehold_leases set holder_id = 'thief', "
                   "fencing_token = fencing_token + 1000 where work_id = 'w'")
    return exit_time(work) - end


@within(0.5, "reaction/rerun-beyond-pause")
def _(world):
    """Measures how late a unit runs again after a success and after a failure,
    and returns the longer delay."""
    units = "true", "false"
    pool = world.pool(world.config(command=["env", "{work}"], work=units,
                                   rerun="300ms", backoff="300ms"))
    return max(pool.await_event("acquired", count=2, work=x)["at"]
               - pool.await_event("released", work=x)["at"]
               for x in units) - 0.3


@within(0.6, "reaction/watchdog")
def _(world):
    """Returns the longest time between two pings to systemd's watchdog."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(world.path("notify"))
        manager.settimeout(10)
        world.pool(world.config(command=IGNORES_TERM), env={
            "NOTIFY_SOCKET": world.path("notify"), "WATCHDOG_USEC": "600000"})
        pings = []
        while len(pings) < 10:
            if manager.recv(4096) == b"WATCHDOG=1":
                pings.append(now())
    return max(y - x for x, y in zip(pings, pings[1:]))


@within(1, "reaction/20-probes")
def _(world):
    """Times 20 requests for /livez while 600 other connections send nothing
    and 64 more do not read their responses."""
    config, port = serving(world, "http", pool={
        "work": {"range": "unit-{1..5000}"}, "max-held": 1})
    world.pool(config).await_event("acquired")
    with contextlib.ExitStack() as stack:
        page = b"GET /status.json HTTP/1.0\r\n\r\n"
        for request in [b""] * 600 + [page] * 64:
            link = stack.enter_context(socket.socket())
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            link.connect(("127.0.0.1", port))
            link.sendall(request)
        link.recv(1)
        began = now()
        for _ in range(20):
            urllib.request.urlopen(f"http://127.0.0.1:{port}/livez").close()
        return now() - began


def beyond_timeout(world, *command, **more):
    """Runs a command that gets no answer, and returns the seconds by which it
    exceeds its timeout."""
    got = world.run(*command, "--timeout", "1s", **more)
    assert got.code == 69, got.err
    return got.took - 1


@within(0.2, "timeout/put")
def _(world):
    start_work(world)
    with locked(world):
        return beyond_timeout(world, "checkpoint", "put", stdin=b"x", env={
            "LEASEHOLD_SOCKET": world.lines("socket")[0]})


@within(0.2, "timeout/sqlite")
def _(world):
    world.run("schema", "apply")
    with locked(world):
        return beyond_timeout(world, "pause", "w")


def silent_from(pattern, world):
    """Returns the seconds by which `leasehold show` exceeds its timeout when a
    proxy holds back the first request that matches `pattern`."""
    over = threading.Event()
    proxy = Proxy(world.url, lambda x: re.search(pattern, x) and over.wait())
    with contextlib.closing(proxy):
        late = beyond_timeout(world, "show", "stuff", "-s", proxy.url)
        over.set()
        return late


def reconnect(world):
    """Returns the seconds from the end of a five-second outage until
    `leasehold watch` reaches the store again."""
    back = 0.0

    def cut_in_outage(_):
        if now() < back:
            # The threads of several connections may call `cut` at once, and
            # then one of them can find the list of sockets empty.
            with contextlib.suppress(IndexError):
                proxy.cut()

    # The client is `watch` because, unlike a holder, it adds no backoff of its
    # own to that of the store's connection.
    with contextlib.closing(Proxy(world.url, cut_in_outage)) as proxy, \
            open(world.path("output"), "wb") as output:
        world.run("run", "w", "--", "true")
        world.spawn([worlds.PROGRAM, "watch", "-o", "ndjson", "--interval",
                     "50ms", "-s", proxy.url], stdout=output, stderr=output)
        wait_for(lambda: b"found" in world.read("output"), 5, "an event")
        back = now() + 5
        wait_for(lambda: b"reachable again" in world.read("output"), 5,
                 "the reconnection")
        return now() - back


for kind in "postgres", "mysql", "redis", "etcd":
    within(0.2, f"timeout/{kind}-login", kind)(partial(silent_from, b""))
    # MySQL gets the work ID in hexadecimal digits.
    within(0.2, f"timeout/{kind}-call", kind)(
        partial(silent_from, b"stuff|7374756666"))
    within(2, f"reconnect/{kind}", kind)(reconnect)


@within(1.3, "reconnect/node")
def _(world):
    """Kills a node, which ends its client's work. Returns the seconds from the
    node's restart until the client has taken the lease again."""
    config, port = serving(world, "network", work=["other"])
    node = world.pool(config)
    node.await_event("node_listening")
    pool, work = start_work(world, url=f"leasehold://127.0.0.1:{port}",
                            ttl="3s")
    node.kill()
    exit_time(work)
    back = world.pool(config).await_event("node_listening")["at"]
    return pool.await_event("takeover")["at"] - back
