# SPDX-License-Identifier: Apache-2.0
"""How soon the program reacts to signals, losses and outages.

The tests of the program show that it reacts, and lend their worlds.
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

STUBBORN = ["sh", "-c", "trap '' TERM; sleep 1000 & "
            'echo "$LEASEHOLD_SOCKET" >"$OUT/socket"; wait']


def within(seconds, name, store="sqlite"):
    """The function gets a world of its own, and returns seconds."""
    def measure(function, b):
        worlds.PROGRAM = f"{b.build}/apps/leasehold"
        with contextlib.closing(worlds.World()) as world:
            if store != "sqlite":
                world.url = b.urls[store]
            return function(world), None
    return lambda function: benchmark(name, store, f"<= {seconds} s")(
        partial(measure, function))


def at_work(world, **settings):
    """A pool whose command ignores TERM, and all processes below it."""
    pool = world.pool(world.config(command=STUBBORN, **settings))
    wait_for(lambda: world.read("socket"), 5, pool.told)
    return pool, descendants(pool.pid)


def end_of(processes):
    wait_for(lambda: not any(map(is_alive, processes)), 5, "their end")
    return now()


def serving(world, group, **settings):
    """A configuration whose `http` or `network` listens, and its port."""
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
    """When the lease on w ends, by the clock of `now`."""
    micros, = db.execute("select expires_at from leasehold_leases "
                         "where work_id = 'w'").fetchone()
    return micros / 1e6 - time.time() + now()


@within(1, "reaction/kill")
def _(world):
    pool, work = at_work(world)
    killed = pool.kill()
    return end_of(work) - killed


@within(0.5, "reaction/stop-beyond-grace")
def _(world):
    pool, work = at_work(world, stop={"grace": "1s"})
    stopped = pool.send(signal.SIGTERM)
    return end_of({pool.pid, *work}) - stopped - 1


@within(0, "reaction/outage-after-expiry")
def _(world):
    """These two are negative if the work ends before its lease."""
    _, work = at_work(world, ttl="4s", stop={"grace": "1h"})
    with locked(world) as db:
        return end_of(work) - expiry(db)


@within(0, "reaction/theft-after-expiry")
def _(world):
    _, work = at_work(world, ttl="4s", stop={"grace": "1h"})
    with locked(world) as db, db:
        end = expiry(db)
        db.execute("update leasehold_leases set holder_id = 'thief', "
                   "fencing_token = fencing_token + 1000 where work_id = 'w'")
    return end_of(work) - end


@within(0.5, "reaction/rerun-beyond-pause")
def _(world):
    """The longer one of the pauses after a success and after a failure."""
    units = "true", "false"
    pool = world.pool(world.config(command=["env", "{work}"], work=units,
                                   rerun="300ms", backoff="300ms"))
    return max(pool.await_event("acquired", count=2, work=x)["at"]
               - pool.await_event("released", work=x)["at"]
               for x in units) - 0.3


@within(0.6, "reaction/watchdog")
def _(world):
    """The longest time between two signs of life."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(world.path("notify"))
        manager.settimeout(10)
        world.pool(world.config(command=STUBBORN), env={
            "NOTIFY_SOCKET": world.path("notify"), "WATCHDOG_USEC": "600000"})
        fed = []
        while len(fed) < 10:
            if manager.recv(4096) == b"WATCHDOG=1":
                fed.append(now())
    return max(y - x for x, y in zip(fed, fed[1:]))


@within(1, "reaction/20-probes")
def _(world):
    """Beside 600 silent connections and 64 readers that stand still."""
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
    """What a command that gets no answer takes beyond its timeout."""
    got = world.run(*command, "--timeout", "1s", **more)
    assert got.code == 69, got.err
    return got.took - 1


@within(0.2, "timeout/put")
def _(world):
    at_work(world)
    with locked(world):
        return beyond_timeout(world, "checkpoint", "put", stdin=b"x", env={
            "LEASEHOLD_SOCKET": world.lines("socket")[0]})


@within(0.2, "timeout/sqlite")
def _(world):
    world.run("schema", "apply")
    with locked(world):
        return beyond_timeout(world, "pause", "w")


def silent_from(pattern, world):
    """The server does not get the first request that matches."""
    over = threading.Event()
    proxy = Proxy(world.url, lambda x: re.search(pattern, x) and over.wait())
    with contextlib.closing(proxy):
        late = beyond_timeout(world, "show", "stuff", "-s", proxy.url)
        over.set()
        return late


def reconnect(world):
    """From the end of an outage of five seconds to the next answer."""
    back = 0.0

    def look(_):
        if now() < back:
            # Several connections may cut at once.
            with contextlib.suppress(IndexError):
                proxy.cut()

    # Unlike a holder, `watch` adds no growing pause to that of the store.
    with contextlib.closing(Proxy(world.url, look)) as proxy, \
            open(world.path("said"), "wb") as said:
        world.run("run", "w", "--", "true")
        world.spawn([worlds.PROGRAM, "watch", "-o", "ndjson", "--interval",
                     "50ms", "-s", proxy.url], stdout=said, stderr=said)
        wait_for(lambda: b"found" in world.read("said"), 5, "its first look")
        back = now() + 5
        wait_for(lambda: b"reachable again" in world.read("said"), 5, "a look")
        return now() - back


for kind in "postgres", "mysql", "redis", "etcd":
    within(0.2, f"timeout/{kind}-login", kind)(partial(silent_from, b""))
    # MySQL gets the work ID in hexadecimal digits.
    within(0.2, f"timeout/{kind}-call", kind)(
        partial(silent_from, b"stuff|7374756666"))
    within(2, f"reconnect/{kind}", kind)(reconnect)


@within(1.3, "reconnect/node")
def _(world):
    """From the return of a node to that of the work that its outage ended."""
    config, port = serving(world, "network", work=["other"])
    node = world.pool(config)
    node.await_event("node_listening")
    pool, work = at_work(world, url=f"leasehold://127.0.0.1:{port}", ttl="3s")
    node.kill()
    end_of(work)
    back = world.pool(config).await_event("node_listening")["at"]
    return pool.await_event("takeover")["at"] - back
