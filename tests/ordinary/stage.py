# SPDX-License-Identifier: Apache-2.0
"""A store, its outages, processes, and the journal that these write."""

import collections
import contextlib
import json
import os
import re
import signal
import sqlite3
import subprocess
import sys
import threading
import time
from pathlib import Path

from relay import LINK, Relay

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "apps/program"))

import accounts  # noqa: E402
import worlds  # noqa: E402

STORES = ("postgres", "mariadb", "mysql", "redis", "etcd", "sqlite")

#: Stores with several servers: their kind, and the wrapper that starts them.
GROUPS = {"postgres-group": ("postgres", "postgres_group run"),
          "mariadb-group": ("mysql", "mariadb_group run"),
          "sentinel": ("redis", "redis_group run --steady sentinel"),
          "cluster": ("redis", "redis_group run --steady cluster"),
          "etcd-group": ("etcd", "etcd_server run --three")}

#: leasehold's default ttl, in seconds.
TTL = 30

Note = collections.namedtuple("Note", "holder unit what words")


def use(build, store):
    """Selects the build and the store. If the store needs a server, runs this
    script again under that server's wrapper."""
    worlds.PROGRAM = str(build / "apps/leasehold")
    worlds.STORE, line = GROUPS.get(
        store, (store.replace("mariadb", "mysql"), f"{store}_server run"))
    Stage.is_group = store in GROUPS
    if store != "sqlite" and "ORDINARY_HAS_SERVER" not in os.environ:
        name, *options = line.split()
        wrapper = HERE.parent / "support" / name
        # All holders connect at once, and a login is costly.
        options += ["--bcrypt-cost=4"] if worlds.STORE == "etcd" else []
        command = [wrapper, *options, sys.executable, "-B", *sys.argv]
        os.execve(wrapper, command, {
            **os.environ, "ORDINARY_HAS_SERVER": "1",
            "LEASEHOLD_TEST_POSTGRES_CONNECTIONS": "600",
            "LEASEHOLD_TEST_POSTGRES_LOGIN": "trust",
            "LEASEHOLD_TEST_MYSQL_OPTIONS": "--max-connections=600"})
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    # The relays run in this process. A session of its own gives it the same
    # share of a busy machine as each holder has.
    if not os.isatty(0) and os.getpgrp() != os.getpid():
        os.setsid()


def sleep_until(moment):
    time.sleep(max(0, moment - worlds.now()))


def await_none(missing, what, limit=2 * TTL):
    """Waits until `missing` returns nothing."""
    end = worlds.now() + limit
    pause = 0.01
    while left := missing():
        if worlds.now() > end:
            raise TimeoutError(f"waited in vain until {what}: {left}")
        time.sleep(pause)
        pause = min(0.3, pause * 1.3)


class Stage(worlds.World):
    is_group = False

    def __init__(self, build):
        super().__init__()
        self.build = build
        self.holder_program = build / "tests/ordinary/ordinary_holder"
        self.relays = []
        self.dropping = threading.Event()
        self.node = None
        if worlds.STORE == "mysql":
            self.url = self.url.replace("pool:pool", "lease:lease")
        if self.is_group:
            url = os.environ["LEASEHOLD_TEST_GROUP"]
            self.url = f"{url}{'&' if '?' in url else '?'}table={self.table}"
        #: A database account. If there is one, holders read its URL from a
        #: file.
        self.account = None
        #: The URL of the store, or of the node in front of it.
        self.holders_url = self.url
        self.ask("schema", "apply")

    def close(self):
        super().close()
        for relay in self.relays:
            relay.close()

    def ask(self, *words):
        got = self.run(*words)
        if got.code != 0:
            raise AssertionError(f"{words[0]}: {got.code} {got.out}{got.err}")
        return got

    def records(self, *prefix):
        return self.ask("list", *prefix, "-o", "json").json()["leases"]

    def members(self):
        return self.ask("members", "-o", "json").json()["members"]

    def history(self, *words):
        return self.ask("history", *words, "-n", "0", "-o",
                        "json").json()["runs"]

    def start(self, holder, name, argv, url=None):
        """Starts a process, whose output goes to the file HOLDER.NAME.log.
        Like a service, it has a session of its own, and so its own share of a
        busy machine."""
        environment = self.environment({
            "HOLDER": holder, "LEASEHOLD_STORE": url or self.url,
            "LEASEHOLD_LOG_FORMAT": "json",
            "PYTHONPATH": str(HERE.parents[1] / "apps/python"),
            "LEASEHOLD_LIBRARY": f"{self.build}/apps/c/libleasehold_c.so.0"})
        if self.account and argv[0] == worlds.PROGRAM:
            del environment["LEASEHOLD_STORE"]
            environment["LEASEHOLD_CONFIG"] = self.path("store.yaml")
        with open(self.path(f"{holder}.{name}.log"), "w") as log:
            return self.spawn(argv, env=environment, stdin=subprocess.DEVNULL,
                              stdout=log, stderr=log, start_new_session=True)

    def open_gates(self, *names):
        for name in names:
            self.write(f"gate.{name}", "")

    def journal(self):
        return [Note(*x[:3], x[3:])
                for x in map(str.split, self.lines("journal"))]

    def relayed_url(self, look):
        self.relays.append(Relay(self.holders_url, look, self.dropping))
        return self.relays[-1].url

    def start_node(self, **network):
        def address():
            return re.search(r'node_listening.*?(127\.0\.0\.1):(\d+)\D',
                             self.read("the.node.log").decode())

        config = self.write("node.yaml", json.dumps({
            "version": 1, "network": {"listen": "127.0.0.1:0", **network}}))
        self.node = self.start("the", "node",
                               [worlds.PROGRAM, "node", "-c", config])
        host, port = worlds.wait_for(address, 5, "the node listens").groups()
        self.holders_url = f"leasehold://{host}:{port}"
        for relay in self.relays:
            relay.server = host, int(port)

    # -- outages, each for as long as its block lasts -------------------------

    @contextlib.contextmanager
    def server_between(self, first, last):
        script = os.environ[f"LEASEHOLD_TEST_{worlds.STORE.upper()}_SERVER"]
        subprocess.run([script, first], check=True, cwd="/")
        try:
            yield
        finally:
            subprocess.run([script, last], check=True, cwd="/")

    def store_stopped(self):
        return self.server_between("stop", "start")

    @contextlib.contextmanager
    def store_switched(self):
        script = os.environ["LEASEHOLD_TEST_GROUP_SERVER"]
        with subprocess.Popen([script, "switch"], cwd="/") as switch:
            yield
        assert switch.returncode == 0

    def issue_user(self):
        self.account, url = accounts.issue(worlds.STORE, self.url, self.table)
        self.write("url", url)
        self.write("store.yaml", "version: 1\nstore: {url-file: url}\n")

    @contextlib.contextmanager
    def user_rotated(self):
        old = self.account
        self.issue_user()
        old.revoke()
        yield

    def store_frozen(self):
        if worlds.STORE != "sqlite":
            return self.server_between("freeze", "thaw")
        db = sqlite3.connect(self.path("leases.db"), timeout=60)
        db.execute("begin exclusive")
        return contextlib.closing(db)

    @contextlib.contextmanager
    def connections_dropped(self):
        """Closes each connection instead of passing on its next answer, so
        that a request takes effect without its sender's knowledge."""
        self.dropping.set()
        yield
        self.dropping.clear()

    @contextlib.contextmanager
    def node_stopped(self, **network):
        self.node.terminate()
        self.node.wait(TTL)
        yield
        self.start_node(**network)

    @contextlib.contextmanager
    def node_filled(self):
        """Restarts the node with room for only a fraction of the
        connections."""
        with self.node_stopped(**{"max-connections": 8}):
            pass
        yield
        with self.node_stopped():
            pass

    @contextlib.contextmanager
    def server_filled(self):
        """Makes PostgreSQL refuse all new connections. That lasts beyond the
        holders' first windows, since it must be no outage for them."""
        end = worlds.now() + TTL * 3 / 4
        accounts.Postgres().ask("alter user lease connection limit 0")
        try:
            yield
            sleep_until(end)
        finally:
            accounts.Postgres().ask("alter user lease connection limit -1")

    @contextlib.contextmanager
    def crowd_started(self):
        crowd = [self.start("crowd", str(i), [worlds.PROGRAM, "lock",
                                              f"crowd-{i % 20}", "--", "true"])
                 for i in range(100)]
        yield
        assert [x.wait(3 * TTL) for x in crowd] == [0] * len(crowd)

    @contextlib.contextmanager
    def link_narrowed(self):
        LINK.rate = 100_000
        yield
        LINK.rate = None

    @contextlib.contextmanager
    def schedulers_blocked(self):
        self.open_gates("blocked")
        yield
        self.open_gates("unblocked")

    @contextlib.contextmanager
    def node_frozen(self):
        self.node.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.node.pid, os.WSTOPPED | os.WNOWAIT)
        yield
        self.node.send_signal(signal.SIGCONT)
