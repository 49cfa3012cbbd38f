# SPDX-License-Identifier: Apache-2.0
"""Stale and foreign servers, and proxies: strangers.py PROGRAM CLASS

Sentinel and Etcd need their wrapper in tests/support.
"""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
import unittest
from http.client import HTTPConnection
from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS / "apps/program"))

import fleets  # noqa: E402
import worlds  # noqa: E402

HELD = 75
WORK = "while sleep 0.1; do date | leasehold checkpoint put && echo >>ok; done"


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as holder:
        return holder.getsockname()[1]


def redis(port, *words):
    return subprocess.run(["redis-cli", "-p", *map(str, (port, *words))],
                          capture_output=True, text=True).stdout.strip()


def get(host, path):
    link = HTTPConnection(host, timeout=20)
    link.request("GET", path)
    return link.getresponse().read().decode()


class Strangers(fleets.FleetTest):
    def create_table(self):
        """Redis and etcd have no table to create."""
        os.chdir(self.world.folder)

    def serve(self, *words):
        return self.world.spawn([*map(str, words)], stdout=subprocess.DEVNULL,
                                stderr=subprocess.DEVNULL)

    def until(self, holds):
        return worlds.wait_for(holds, 6, self.told)

    def start_redis(self, *lines, options=()):
        port = free_port()
        os.mkdir(home := self.world.path(str(port)))
        self.serve("redis-server", self.world.write(f"{port}/conf", "\n".join(
            ["bind 127.0.0.1", f"port {port}", f"dir {home}", *lines])),
            *options)
        self.until(lambda: redis(port, "ping"))
        return port

    def hold(self):
        self.start("holder", "run", "job", "--", "sh", "-c", WORK)
        self.await_checkpoints(1)

    def await_checkpoints(self, count):
        count += len(self.world.lines("ok"))
        self.until(lambda: len(self.world.lines("ok")) >= count)

    def try_job(self, url, code):
        self.call("run", "job", "-s", url, "--", "true", code=code)


class Sentinel(Strangers):
    def test_one_that_names_another_primary_is_outvoted(self):
        self.world.url = os.environ["LEASEHOLD_TEST_GROUP"].replace(
            "replicas=1", "replicas=0")
        self.hold()
        old = self.start_redis("appendonly yes", "requirepass lease")
        stale = self.start_redis(f"sentinel monitor leases 127.0.0.1 {old} 2",
                                 options=["--sentinel"])
        self.try_job(re.sub("@[^,]*", f"@127.0.0.1:{stale}", self.world.url),
                     HELD)


class Cluster(Strangers):
    def node(self):
        bus = free_port()
        return self.start_redis(
            "cluster-enabled yes", f"cluster-port {bus}", "appendonly yes",
            "repl-diskless-sync no", "repl-ping-replica-period 1"), bus

    def join(self, node, primary, bus):
        redis(primary, "cluster", "addslotsrange", 0, 16383)
        redis(node, "cluster", "meet", "127.0.0.1", primary, bus)
        name = redis(primary, "cluster", "myid")
        self.until(lambda: redis(node, "cluster", "replicate", name) == "OK")
        self.until(lambda: "state:ok" in redis(primary, "cluster", "info")
                   and str(node) in redis(primary, "cluster", "slots"))

    def test_a_node_that_joins_another_cluster_draws_nobody_there(self):
        ours, (spare, _), theirs = self.node(), self.node(), self.node()
        self.join(spare, *ours)
        self.world.url = (f"redis://127.0.0.1:{spare},127.0.0.1:{ours[0]}"
                          "?replicas=0")
        self.hold()
        redis(ours[0], "cluster", "forget", redis(spare, "cluster", "myid"))
        redis(spare, "cluster", "reset")
        self.join(spare, *theirs)
        redis(ours[0], "client", "kill", "type", "normal")
        self.await_checkpoints(30)
        self.call("list", code=69)
        self.assertEqual(redis(theirs[0], "dbsize"), "0")


class Etcd(Strangers):
    def setUp(self):
        super().setUp()
        self.world.url = os.environ["LEASEHOLD_TEST_ETCD"]
        self.hosts = self.world.url.split("/")[2].split(",")
        self.world.url += self._testMethodName

    def start_etcd(self, *options):
        host, peer = (f"127.0.0.1:{free_port()}" for _ in "12")
        server = self.serve(
            "etcd", f"--data-dir={self.world.path(host)}", *options,
            f"--listen-client-urls=http://{host}",
            f"--advertise-client-urls=http://{host}",
            f"--listen-peer-urls=http://{peer}")
        self.await_store(f"etcd://{host}")
        return host, server

    def await_store(self, url):
        self.until(lambda: self.world.run("list", "-s", url).code == 0)

    def test_a_host_of_another_cluster_is_outvoted(self):
        self.hold()
        self.try_job(
            self.world.url.replace(self.hosts[0], self.start_etcd()[0]), HELD)

    def test_an_outage_does_not_lead_to_a_cluster_with_the_same_id(self):
        (ours, server), (theirs, _) = self.start_etcd(), self.start_etcd()
        self.world.url = f"etcd://{ours},{theirs}"
        self.hold()
        self.call("list", code=78)
        server.send_signal(signal.SIGSTOP)
        # This is longer than a call waits for one member of the cluster.
        time.sleep(4)
        server.send_signal(signal.SIGCONT)
        self.await_checkpoints(3)

    def test_a_waiter_behind_a_proxy_keeps_one_watch(self):
        host, proxy = self.start_etcd()[0], f"127.0.0.1:{free_port()}"
        self.serve("etcd", "grpc-proxy", "start", f"--endpoints={host}",
                   f"--listen-addr={proxy}", f"--advertise-client-url={proxy}")
        self.world.url = f"etcd://{proxy}"
        self.await_store(self.world.url)
        self.hold()
        self.start("waiter", "run", "job", "--wait", "1m", "--", "true")
        self.await_checkpoints(40)
        self.assertRegex(get(host, "/metrics"), "mvcc_watcher_total [1-3]\n")

    def test_the_status_of_a_proxy_is_named(self):
        with socket.create_server(("127.0.0.1", 0)) as door:
            self.start("list", "list", "-s",
                       f"etcd://127.0.0.1:{door.getsockname()[1]}")
            with door.accept()[0] as caller:
                caller.recv(9999)
                # These HTTP/2 frames are empty settings, and the headers of
                # stream 1.
                caller.sendall(bytes.fromhex(
                    "000000040000000000 000005010500000001 0803") + b"502")
                self.await_text("list", 'HTTP status "502"')

    def test_a_quota_that_fills_is_reported_in_time(self):
        host = self.start_etcd("--quota-backend-bytes=8000000")[0]
        self.world.url = f"etcd://{host}"
        for _ in range(5):
            self.call("run", "job", "--no-afresh", "--", "sh", "-c",
                      "head -c 1000000 /dev/zero | leasehold checkpoint put")
        page = f"127.0.0.1:{free_port()}"
        self.start("pool", "pool", "-c", self.world.write("c.yaml", json.dumps(
            {"version": 1, "http": {"listen": page}, "pools": [
                {"name": "p", "work": {"list": ["job"]},
                 "run": {"command": ["sleep", "999"]}}]})))
        self.await_text("pool", "store_filling")
        self.assertIn("\nleasehold_store_quota_bytes 8", get(page, "/metrics"))
        self.assertIn("of its quota", self.call("check", code=1).out)


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    worlds.STORE = "sqlite"
    unittest.main(warnings="ignore")
