#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Stores and nodes under load: test_load.py PROGRAM [CLASS...] [-k NAME]

The classes whose names end with Bench take minutes. LEASEHOLD_TEST_STORE names
the kind of store, if a wrapper has started one.
"""

import base64
import contextlib
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import unittest

import load
from test_certificates import ask
from test_nodes import AS_NODE, ROOT, TICKER, TLS, NodeTest, worlds

MIB = 2 ** 20


class LoadTest(NodeTest):
    def watched_node(self, url=None, **network):
        node = self.world.pool(self.node_file(**network), prefix=AS_NODE,
                               args=["--http", "0",
                                     "--store", url or self.world.url])
        node.address = node.await_event("node_listening")["address"]
        node.url = "leasehold://" + node.address
        return node

    def metric(self, node, name):
        """The sum of the series that begin with `name`."""
        return sum(map(float, re.findall(
            rf"^leasehold_node_{re.escape(name)}\S* (\S+)$",
            ask(node, "/metrics")[1], re.M)))

    def renewals(self, node):
        return self.metric(node, 'operations_total{operation="renew"')

    def await_renewals(self, node):
        before = self.renewals(node)
        worlds.wait_for(lambda: self.renewals(node) > before, 20, node.told)

    def holder(self, url, name="w", **timing):
        pool = self.world.pool(self.world.config(
            command=["sleep", "600"], work=[name], url=url, schema="check",
            **{"ttl": "30s", "renew": "200ms", **timing}))
        pool.await_event("acquired")
        return pool

    def expect_no_loss(self, pools):
        self.assertEqual([x for y in pools for x in y.having("lost")], [])


class NarrowLink(LoadTest):
    """The link is so slow that sending all states takes longer than the ttl,
    and several times the store timeout."""

    units, size, rate, slack = 40, MIB // 4, 1e6, 4
    timing = {"ttl": "8s", "renew": "2s", "timeout": "2s"}

    def links(self):
        # MySQL's ordinary user may not create the table.
        self.world.url = self.world.url.replace("pool:pool", "lease:lease")
        yield "through a node", self.node().url
        if worlds.STORE != "sqlite":
            yield "directly", self.world.url

    def store_states(self, names):
        state = base64.b64encode(os.urandom(self.size)).decode()
        token = self.world.number = self.world.number + 1000
        with subprocess.Popen(
                [worlds.PROGRAM, "import", "--store", self.world.url],
                stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                text=True) as importer:
            for line in ({"leasehold_export": 1},
                         *({"work_id": x, "holder_id": "old", "token": token,
                            "exit": "finished", "state": state}
                           for x in names),
                         {"records": len(names), "last_token": token}):
                print(json.dumps(line), file=importer.stdin)
        self.assertEqual(importer.returncode, 0)

    def carry(self, script, has_states=False):
        links = list(self.links())
        names = [[f"{k}-{i:04}" for i in range(self.units)]
                 for k in range(len(links))]
        if has_states:
            self.store_states(sum(names, []))
        self.world.write("state", "x" * self.size)
        needed = self.units * self.size / self.rate
        for (way, url), work in zip(links, names):
            with contextlib.closing(load.Link(url, self.rate)) as link:
                # Under one name, the second pool would record the units of
                # the first as removed.
                pool = self.world.pool(self.world.config(
                    command=["sh", "-c", script], work=work, url=link.url,
                    pool={"name": way.replace(" ", "-"), "afresh": False},
                    rerun="1h", **self.timing))
                began = pool.await_event("starting")["at"]
                took = pool.await_event("released", limit=10 * needed,
                                        count=self.units)["at"] - began
                self.assertEqual(pool.stop(60), 0)
            self.figures.append(f"{self.units} units {way}: {took:.1f} s, "
                                f"{took / needed:.2f} times their bytes")
            self.assertLess(took, self.slack * needed)
            self.expect_no_loss([pool])
        past = self.world.run("history", "-n", "0", "-o", "json").json()
        self.assertEqual(
            {(x["ending"], x["why"], x["stderr"]) for x in past["runs"]
             if x["ending"] != "succeeded"}, set())
        self.assertEqual(self.world.show(work[-1])["state_bytes"], self.size)

    def test_all_units_get_their_states(self):
        self.carry(f'[ $(wc -c <"$LEASEHOLD_STATE") = {self.size} ]', True)

    def test_all_units_store_their_checkpoints(self):
        self.carry('leasehold checkpoint put <"$OUT/state"')


class NarrowLinkBench(NarrowLink):
    units, size, rate, slack = 100, MIB, 100e6 / 8, 1.5
    timing = {"ttl": "30s", "renew": "15s", "timeout": "5s"}


class MediumNarrowLinkBench(NarrowLinkBench):
    units, size, rate = 300, MIB // 16, 10e6 / 8


class LongNarrowLinkBench(NarrowLinkBench):
    units = 1000


class Queued(LoadTest):

    def answer(self, peer, op):
        with peer, peer.makefile() as lines:
            self.assertEqual(json.loads(lines.readline())["op"], op)
            peer.sendall(b'{"ok":true,"window_left_seconds":9,'
                         b'"max_state_bytes":16777216}\n')

    def test_a_state_waits_to_be_read_while_its_lease_lasts(self):
        """The test plays a runner that lacks the memory to read the state for
        over 30 s."""
        path = self.world.path("socket")
        with socket.create_server(path, family=socket.AF_UNIX) as runner, \
                open(self.world.write("state", "x" * MIB)) as state:
            runner.settimeout(90)
            put = self.world.spawn(
                [worlds.PROGRAM, "checkpoint", "put"], stdin=state,
                env=self.world.environment({"LEASEHOLD_SOCKET": path}))
            self.answer(runner.accept()[0], "window")
            waiting = runner.accept()[0]
            self.answer(runner.accept()[0], "window")
            self.answer(waiting, "put")
            self.assertEqual(put.wait(60), 0)


class Balanced(LoadTest):
    def balancer(self, nodes):
        """Starts a load balancer with the configuration from
        docs/reference/nodes.md."""
        page = (ROOT / "docs/reference/nodes.md").read_text(encoding="utf-8")
        text = re.search(r"```text\n(defaults[^`]*)```", page)[1]
        listener = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(listener.close)
        text = text.replace(":4800\n", f"fd@{listener.fileno()}\n", 1)
        for name, node in zip(("node-a", "node-b"), nodes):
            port = node.await_event("http_listening")["address"].split(":")[1]
            text = re.sub(rf"{name}:4800 check port \d+",
                          f"{node.address} check port {port}", text)
        text += f"global\n  stats socket {self.world.path('lb.sock')}"
        text += " level admin\n"
        self.world.spawn(
            ["haproxy", "-db", "-q", "-f", self.world.write("lb.cfg", text)],
            pass_fds=[listener.fileno()],
            env={"PATH": os.environ["PATH"] + ":/usr/sbin"})
        return "leasehold://127.0.0.1:%d" % listener.getsockname()[1]

    # contract 427
    def test_a_holder_leaves_a_node_that_has_lost_its_database(self):
        real = self.node()
        links = [load.Link(real.url, 1e8) for _ in range(2)]
        nodes = [self.watched_node(x.url) for x in links]
        pool = self.holder(self.balancer(nodes))
        worlds.wait_for(lambda: sum(map(self.renewals, nodes)) > 2, 20,
                        "renewals")
        used = max((0, 1), key=lambda i: self.renewals(nodes[i]))
        self.addCleanup(links[1 - used].close)
        links[used].close()
        self.await_renewals(nodes[1 - used])
        self.assertEqual(pool.stop(), 0)
        self.expect_no_loss([pool])
        self.assertEqual(nodes[1 - used].having("client_refused"), [])

    def tell_balancer(self, command):
        with socket.socket(socket.AF_UNIX) as admin:
            worlds.wait_for(
                lambda: admin.connect_ex(self.world.path("lb.sock")) == 0, 20,
                "the load balancer listens")
            admin.sendall(command.encode() + b"\n")
            self.assertEqual(admin.makefile().read().strip(), "")

    # contract 428
    def test_with_spread_a_holder_visits_each_node(self):
        nodes = [self.watched_node(), self.watched_node()]
        pool = self.holder(
            f"{nodes[0].url},127.0.0.1:1,{nodes[1].address}?spread=1s")
        for node in nodes:
            self.await_renewals(node)
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(pool.having("store_down"), [])

    # contract 428
    def test_with_spread_a_node_that_joins_a_balancer_gets_work(self):
        nodes = [self.watched_node(), self.watched_node()]
        url = self.balancer(nodes)
        self.tell_balancer("disable server leasehold/node-b")
        pool = self.holder(url + "?spread=1s")
        worlds.wait_for(lambda: self.renewals(nodes[0]) > 10, 20, "renewals")
        self.assertEqual(self.metric(nodes[1], "operations_total"), 0)
        self.tell_balancer("enable server leasehold/node-b")
        # The balancer only evens out connections, so the one that renews may
        # stay on the first node. Any operations on the second node count.
        worlds.wait_for(lambda: self.metric(nodes[1], "operations_total") > 1,
                        20, nodes[1].told)
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(pool.having("store_down"), [])

    # contract 428
    def test_without_it_the_first_address_gets_all(self):
        nodes = [self.watched_node(), self.watched_node()]
        self.holder(f"{nodes[0].url},{nodes[1].address}")
        worlds.wait_for(lambda: self.renewals(nodes[0]) > 10, 20, "renewals")
        # The second node is only greeted, which counts as a list.
        self.assertEqual(
            self.metric(nodes[1], "operations_total"),
            self.metric(nodes[1], 'operations_total{operation="list"'))
        for value, text in (("", "needs a duration"), ("yes", "no duration"),
                            ("5ms", "between 1s and 24h")):
            self.expect(78, text, f"{nodes[0].url}?spread={value}", "list")


class Stalled(LoadTest):
    # contract 426
    def test_a_holder_needs_no_handshake_after_a_stall(self):
        node = self.watched_node()
        link = load.Link(node.url, 1e8)
        self.addCleanup(link.close)
        pool = self.holder(link.url, timeout="1s")
        self.await_renewals(node)
        link.is_shut = True
        self.world.freeze(node.process)
        pool.await_event("store_down")
        node.send(signal.SIGCONT)
        for _ in range(3):
            self.await_renewals(node)
        self.expect_no_loss([pool])


class Watched(LoadTest):
    # contract 429
    def test_a_node_counts_and_logs_its_work(self):
        node = self.watched_node(**{"work-prefixes": ["w"]})
        pool = self.world.pool(self.world.config(command=TICKER, url=node.url))
        token = pool.await_event("acquired")["token"]
        self.assertGreater(self.metric(node, "connections"),
                           self.metric(node, "connections_max"))
        self.expect(0, "", node.url, "break", "w", "--yes", "--reason", "test",
                    "--expect-token", token)
        broken = node.await_event("lease_broken")
        self.assertEqual([broken[x] for x in ("work", "token", "reason")],
                         ["w", token, "test"])
        began = worlds.now()
        for _ in range(10):
            self.expect(77, "", node.url, "run", "other", "--", "true")
        self.assertIn("does not serve",
                      node.await_event("client_refused")["detail"])
        self.assertLessEqual(len(node.having("client_refused")),
                             worlds.now() - began + 1)
        for name, count in (
                ('refusals_total{reason="not_allowed"', 10),
                ('operations_total{operation="acquire",outcome="error"', 10)):
            self.assertEqual(self.metric(node, name), count, name)
        self.assertGreater(self.metric(
            node, 'request_duration_seconds_count{operation="fence"'), 0)
        self.assertEqual(len(node.having("lease_broken")), 1)
        page = (ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8")
        self.assertEqual(
            set(re.findall(r"leasehold_node_\w+", page)),
            set(re.findall(r"TYPE (leasehold_node_\w+)",
                           ask(node, "/metrics")[1])))


class Starved(LoadTest):
    """A TLS node has twice the processor time that it needs at rest."""

    # A stall takes half of what is left of the window, and the node needs most
    # of the rest to catch up. A command with a long grace period would be
    # stopped before that.
    holders, ttl, grace = 6, 16, "100ms"

    def setUp(self):
        super().setUp()
        self.parameters = self.certificates()
        self.server = self.watched_node(tls=TLS)
        self.pools = [
            self.holder(self.server.url + self.parameters, f"w{i}", idle="5s",
                        ttl=f"{self.ttl}s", renew=f"{self.ttl / 2:.0f}s",
                        timeout=f"{min(5, self.ttl // 8)}s",
                        stop={"grace": self.grace})
            for i in range(self.holders)]
        # The first renewal opens a connection.
        worlds.wait_for(lambda: self.renewals(self.server) >= 2 * self.holders,
                        2 * self.ttl, "the first renewals")
        before = load.processor_seconds(self.server.pid)
        time.sleep(self.ttl / 2)
        self.share = ((load.processor_seconds(self.server.pid) - before)
                      / (self.ttl / 2) * 2)
        self.quota = load.Quota(self.server.pid, self.share)
        self.addCleanup(self.quota.close)

    def finish(self, what):
        self.quota.close()
        self.figures.append(f"{self.holders} holders, {self.share:.1%} of a "
                            f"core, {what}")
        self.expect_no_loss(self.pools)

    # contract 426
    def test_a_stall_costs_no_lease(self):
        # The stall covers the first renewal that is due, which is the worst
        # moment.
        time.sleep(self.ttl * 3 / 8)
        self.quota.stall(self.ttl / 4)
        time.sleep(self.ttl)
        self.finish("a stall")

    # contract 426
    def test_a_crowd_of_new_clients_costs_no_lease(self):
        context = ssl.create_default_context(cafile=self.world.path("ca.pem"))
        context.load_cert_chain(self.world.path("client.pem"),
                                self.world.path("client.key"))
        host, port = self.server.address.split(":")
        served, threads = [], []

        def visit():
            with contextlib.suppress(OSError), \
                    socket.create_connection((host, int(port)), 3) as plain, \
                    context.wrap_socket(plain, server_hostname="node-a"):
                served.append(1)

        # The node has half of its processor time to spare, and a handshake
        # takes a millisecond.
        rate = 10 * self.share / 2 / 0.001
        end = worlds.now() + self.ttl * 3 / 2
        while worlds.now() < end:
            threads.append(threading.Thread(target=visit))
            threads[-1].start()
            time.sleep(1 / rate)
        for x in threads:
            x.join()
        self.finish(f"{len(served)} of {len(threads)} new clients served")
        self.assertTrue(served)


class StarvedBench(Starved):
    holders, ttl, grace = 30, 30, "2s"


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    worlds.STORE = os.environ.get("LEASEHOLD_TEST_STORE", "sqlite")
    unittest.main()
