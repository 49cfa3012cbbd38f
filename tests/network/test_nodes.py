#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Nodes and their clients as real processes: test_nodes.py PROGRAM [-k NAME]
"""

import contextlib
import json
import os
import random
import re
import resource
import shutil
import signal
import socket
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/apps/program"))

import worlds  # noqa: E402

# Work that leaves a trace with its token for as long as it runs.
TICKER = ["sh", "-c",
          'while :; do echo $LEASEHOLD_TOKEN >>"$OUT/ticks"; sleep 0.05; done']
TLS = {"ca": "ca.pem", "certificate": "node-a.pem", "key": "node-a.key"}
AS_NODE = ["sh", "-c", 'p=$1; shift 2; exec "$p" node "$@"', "-"]


class NodeTest(worlds.ProgramTest):
    def tearDown(self):
        print("".join(f"\n  {figure}" for figure in self.figures), flush=True)

    def node_file(self, **network):
        self.world.number += 1
        return self.world.write(f"node-{self.world.number}.yaml", json.dumps({
            "version": 1, "store": {"url": self.world.url, "schema": "apply"},
            "network": {"listen": "127.0.0.1:0", **network}}))

    def node(self, prefix=(), **network):
        node = self.world.pool(self.node_file(**network),
                               prefix=[*prefix, *AS_NODE])
        node.address = node.await_event("node_listening")["address"]
        node.url = "leasehold://" + node.address
        return node

    def certificates(self, directory="."):
        """Makes certificates with the commands in the guide. Returns a
        client's URL parameters."""
        path = Path(self.world.folder, directory)
        path.mkdir(exist_ok=True)
        guide = (ROOT / "docs/guides/nodes.md").read_text(encoding="utf-8")
        script = re.search(r"```sh\n([^`]*openssl req[^`]*)```", guide)[1]
        subprocess.run(["sh", "-ec", script], cwd=path, check=True,
                       capture_output=True)
        return (f"?ssl-ca={path}/ca.pem&ssl-cert={path}/client.pem"
                f"&ssl-key={path}/client.key&ssl-name=node-a")

    def expect(self, code, text, url, *arguments):
        got = self.world.run(*arguments, env={"LEASEHOLD_STORE": url})
        self.assertEqual(got.code, code, got.err)
        self.assertIn(text, got.out + got.err)
        return got


class Serving(NodeTest):
    def test_commands_work_through_a_node(self):
        node = self.node()
        for text, *command in (
                ("", "run", "job", "--", "sh", "-c",
                 "echo 41 | leasehold checkpoint put"),
                ("41", "run", "job", "--no-afresh", "--",
                 "leasehold", "checkpoint", "get"),
                ("inside", "lock", "door", "--", "echo", "inside"),
                ("a:80", "run", "web", "--contact", "a:80", "--",
                 "leasehold", "where", "web", "-s", node.url),
                ("succeeded", "list"), ("succeeded", "show", "job"),
                ("", "pause", "job"), ("", "resume", "job"),
                ("", "sweep", "--older", "1h", "--yes"),
                ("", "schema", "check")):
            self.expect(0, text, node.url, *command)
        self.expect(0, "", node.url, "forget", "job", "--yes",
                    "--expect-token", str(self.world.show("job")["token"]))
        self.assertEqual(node.stop(), 0)
        self.assertEqual(node.having("client_refused"), [])
        self.expect(69, "Connection refused", node.url, "list")

    def test_a_node_logs_that_its_database_fails(self):
        node = self.node()
        self.world.sql(f"alter table {self.world.table} rename to elsewhere")
        self.expect(65, "its database", node.url, "show", "job")
        node.await_event("store_down")

    def test_a_pool_still_serves_when_its_own_work_is_done(self):
        path = Path(self.world.config(command=["sh", "-c", "exit 10"],
                                      run={"exit-codes": {"retired": [10]}}))
        path.write_text(json.dumps({**json.loads(path.read_text()),
                                    "network": {"listen": "localhost:0"}}))
        pool = self.world.pool(str(path))
        url = "leasehold://" + pool.await_event("node_listening")["address"]
        pool.await_event("retired")
        self.expect(0, "retired", url, "show", "w")
        self.assertEqual(pool.stop(), 0)

    def test_a_group_keeps_to_its_prefixes_and_obeys_pauses(self):
        node = self.node(**{"holder-prefix": "a-", "work-prefixes": ["a/"]})
        self.expect(77, 'starts with "a/"', node.url,
                    "run", "b/1", "--holder", "a-1", "--", "true")
        self.expect(77, 'starts with "a-"', node.url,
                    "run", "a/1", "--holder", "b-1", "--", "true")
        self.expect(77, "cannot pause", node.url, "pause", "--prefix", "a/")
        pool = self.world.pool(self.world.config(
            command=TICKER, work=["a/1"], url=node.url), holder="a-1")
        pool.await_event("acquired")
        self.expect(0, "", self.world.url, "pause", "--prefix", "a/", "--stop")
        pool.await_event("released")
        self.assertEqual(pool.stop(), 0)

    def test_a_group_shares_its_own_pool_and_no_other(self):
        node = self.node(**{"holder-prefix": "a-", "work-prefixes": ["a/"],
                            "max-checkpoint-size": "1KiB"})

        def pool(holder, group, url=None):
            return self.world.pool(self.world.config(
                command=["sleep", "600"], pool={"share": "move"}, ttl="60s",
                work=[f"{group}/{x * 400}" for x in "wxyz"], url=url),
                holder=holder)

        def members(url):
            return self.expect(0, "", url, "members", "-o", "name").out.split()

        # All these pools have the same name.
        other = pool("b-1", "b")
        other.await_event("acquired", count=4)
        stray = pool("a-0", "b", node.url)
        self.assertIn("does not serve",
                      stray.await_event("fleet_limited")["detail"])
        for own in pool("a-1", "a", node.url), pool("a-2", "a", node.url):
            own.await_event("share", members="2", share="2")
        self.assertEqual(members(self.world.url), ["a-1", "a-2", "b-1"])
        self.assertEqual(members(node.url), ["a-1", "a-2"])
        self.assertEqual(other.having("interrupted"), [])
        self.expect(0, "", self.world.url, "pause", "--prefix", "b/")
        other.await_event("wish")
        self.assertEqual(other.having("share"),
                         other.having("share", members="1"))
        for command in (["members"], ["list"], ["list", "--reserved"],
                        ["history"]):
            got = self.expect(0, "", node.url, *command, "-o", "json")
            self.assertNotRegex(got.out + got.err, r"\bb/|b-1|wish/")

    def test_mistakes_are_explained(self):
        self.certificates()
        for network, text in (
                ({"listen": "0.0.0.0:0"}, "without TLS"),
                ({"listen": self.node().address}, "already in use"),
                ({"tls": {"ca": "ca.pem"}}, "network.tls.key is missing"),
                ({"tls": {**TLS, "key": "client.key"}}, "does not belong"),
                ({"tls": {**TLS, "ca": "ca.key"}}, "has no certificate"),
                ({"tls": {**TLS, "certificate": "client.pem",
                          "key": "client.key"}}, "not for servers"),
                ({"work-prefixes": []}, "work-prefixes"),
                ({"holder-prefix": ""}, "holder-prefix")):
            self.expect(78, text, self.world.url,
                        "node", "-c", self.node_file(**network))
        self.expect(78, "without TLS", self.world.url,
                    "node", "--listen", "0.0.0.0:0")
        for url, text in (("", "no node"), ("a:1/db", "has a path"),
                          ("u:hunter2@a:1", "only certificates"),
                          ("a:1?table=x", "on the node"),
                          ("a:1?ssl-ca=x", "needs all of")):
            got = self.expect(78, text, "leasehold://" + url, "list")
            self.assertNotIn("hunter2", got.err)


class OneStore(NodeTest):
    def node_of(self, name, listen="127.0.0.1:0", parameters=""):
        self.world.url = f"sqlite://{self.world.folder}/{name}.db{parameters}"
        return self.node(listen=listen)

    # contract 548
    def test_nodes_of_two_stores_are_refused(self):
        for kind, parameters in enumerate(("", "?layout=locks")):
            a, twin, b = (self.node_of(f"{x}{kind}", parameters=parameters)
                          for x in "aab")
            self.expect(0, "ran", f"{a.url},127.0.0.1:1,{twin.address}",
                        "lock", "w", "--", "echo", "ran")
            for url in (f"{a.url},{twin.address},{b.address}",
                        f"{b.url},{a.address}?spread=1m"):
                for words in ["schema", "check"], ["lock", "w", "--", "echo"]:
                    got = self.expect(78, "serve different stores", url,
                                      *words)
                    self.assertEqual(got.out, "")
                    self.assertIn(b.address, got.err)

    # contract 548
    def test_a_client_never_moves_to_another_store(self):
        a, b, twin = (self.node_of(x) for x in "aba")
        self.assertEqual(b.stop(), 0)
        pool = self.world.pool(self.world.config(
            command=["true"], ttl="60s",
            url=f"{a.url},{b.address},{twin.address}"))
        pool.await_event("released")
        self.node_of("b", b.address)
        self.assertEqual(a.stop(), 0)
        pool.await_event("released", count=len(pool.having("released")) + 3)
        self.assertEqual(twin.stop(), 0)
        worlds.wait_for(lambda: "serves another store" in pool.told(), 20,
                        pool.told)
        self.assertEqual(self.world.run("list", "-o", "name").out, "")

    def test_a_nested_command_keeps_to_the_store_of_the_outer_one(self):
        a, b = (self.node_of(x) for x in "ab")
        self.assertEqual(a.stop(), 0)
        script = 'echo held; read -r line; leasehold run w -- echo ran; exit 0'
        outer = self.world.spawn(
            [worlds.PROGRAM, "-s", f"{a.url},{b.address}", "lock", "w",
             "--ttl", "60s", "--", "sh", "-c", script], text=True,
            env=self.world.environment({}), stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(outer.stdout.readline(), "held\n")
        self.assertEqual(b.stop(), 0)
        self.node_of("a", a.address)
        print(file=outer.stdin, flush=True)
        self.assertIn("serves another store", outer.stdout.readline())
        outer.kill()

    def test_a_node_is_the_store_that_it_serves(self):
        a = self.node_of("a")
        path = self.world.config(command=["true"])
        self.expect(0, "", a.url, "list", "-c", path)
        self.expect(78, "which is another one", self.node_of("b").url,
                    "list", "-c", path)

    def test_a_store_that_was_only_served_is_empty_and_its_copy_differs(self):
        a = self.node_of("a")
        self.expect(0, "", a.url, "run", "w", "--", "true")
        exported = self.world.run("export").out
        b = self.node_of("b")
        self.expect(0, "", b.url, "list")
        got = self.world.run("import", stdin=exported.encode())
        self.assertIn("1 record imported", got.out + got.err)
        self.expect(78, "serve different stores", f"{a.url},{b.address}",
                    "list")


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class LocalUsers(NodeTest):
    def as_nobody(self, node, *words):
        # The build's folder may be closed to other users.
        program = shutil.copy(worlds.PROGRAM, self.world.folder)
        return subprocess.run(
            [program, "-s", node.url, *words], user=65534, group=65534,
            env=self.world.environment({}), capture_output=True, text=True)

    # contract 549
    def test_only_named_users_are_served(self):
        node = self.node()
        self.expect(0, "", node.url, "run", "w", "--", "sh", "-c",
                    "echo private | leasehold checkpoint put")
        for words in ["checkpoint", "get", "w"], ["pause", "w"]:
            got = self.as_nobody(node, *words)
            self.assertEqual((got.returncode, got.stdout), (77, ""))
            self.assertRegex(got.stderr, 'user "nobody"; add .*network.users')
        self.assertIn("nobody", node.await_event("client_refused")["detail"])
        for user, shown in (("nobody", "private\n"), (65534, "private\n"),
                            ("*", "private\n"), ("daemon", "")):
            got = self.as_nobody(self.node(users=[user]),
                                 "checkpoint", "get", "w")
            self.assertEqual(got.stdout, shown, got.stderr)

    # contract 549
    def test_in_a_user_namespace_the_overflow_id_is_no_user(self):
        if subprocess.run(["unshare", "--user", "true"]).returncode != 0:
            self.skipTest("needs user namespaces")
        for own_id, users in ("65534", ["root"]), ("0", ["nobody", 65534]):
            inside = ["unshare", "--user", f"--map-user={own_id}",
                      f"--map-group={own_id}"]
            node = self.node(inside, users=users)
            got = self.as_nobody(node, "list")
            self.assertEqual(got.returncode, 77, got.stderr)
            self.assertRegex(got.stderr, "user namespace .*; use TLS")
        # The last node can tell its own user from strangers.
        self.expect(0, "", node.url, "list")

    def test_a_mistyped_user_is_told(self):
        self.expect(0, 'no user "nobdy"', self.world.url, "config", "check",
                    "-c", self.node_file(users=["nobdy"]))

    def test_users_beside_tls_are_refused(self):
        self.certificates()
        self.expect(78, "network.users has no effect", self.world.url, "node",
                    "-c", self.node_file(users=["nobody"], tls=TLS))

    def test_the_unit_of_systemd_allows_the_check(self):
        unit = ROOT / "packaging/systemd/leasehold.service.in"
        self.assertRegex(unit.read_text(),
                         "RestrictAddressFamilies=.* AF_NETLINK")


class Strangers(NodeTest):
    def test_both_sides_need_a_certificate_of_the_same_authority(self):
        ours, theirs = self.certificates(), self.certificates("other")
        node = self.node(tls=TLS)
        self.expect(0, "", node.url + ours, "run", "job", "--", "true")
        for code, text, parameters in (
                (69, "needs TLS", ""),
                (77, "its certificate is not accepted", theirs),
                (77, "not accept our certificate",
                 theirs.replace("other/ca.pem", "ca.pem")),
                (77, "another name", ours.replace("=node-a", "=node-b"))):
            self.expect(code, text, node.url + parameters, "list")
        self.expect(69, "uses TLS", self.node().url + ours, "list")
        # New files take effect without a restart.
        for name in TLS.values():
            shutil.copy(self.world.path("other/" + name), self.world.folder)
        self.expect(0, "job", node.url + theirs, "list")
        self.expect(77, "our certificate", node.url + ours, "list")

    def test_a_wrong_certificate_is_an_outage_for_a_client_that_had_one(self):
        ours = self.certificates()
        self.certificates("other")
        node = self.node(tls=TLS)
        holder = self.world.pool(self.world.config(command=TICKER))
        holder.await_event("acquired")
        waiter = self.world.spawn(
            [worlds.PROGRAM, "run", "w", "--wait=10m", "-s", node.url + ours,
             "--", "true"], env=self.world.environment({}), text=True,
            stderr=subprocess.PIPE)
        self.addCleanup(waiter.stderr.close)
        self.assertIn("is held", waiter.stderr.readline())
        node.stop()
        wrong = self.node(listen=node.address,
                          tls={key: "other/" + x for key, x in TLS.items()})
        wrong.await_event("client_refused")
        wrong.stop()
        self.node(listen=node.address, tls=TLS)
        holder.stop()
        self.assertEqual(waiter.wait(10 * worlds.PATIENCE), 0)

    def test_ten_thousand_silent_or_noisy_connections_keep_nobody_out(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        count = min(10_000, most - 100)
        parameters = self.certificates()
        self.flood(self.node(), "", count)
        self.flood(self.node(tls=TLS), parameters, count)

    def flood(self, node, parameters, count):
        def peak_mib():
            status = Path(f"/proc/{node.pid}/status").read_text()
            return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) / 1024

        before, dice = peak_mib(), random.Random(1)
        # The last two byte strings are a CAF header that announces a message
        # of 4 GiB, and the start of a very long TLS ClientHello.
        noises = (b"", b"", b"x", b"\1\0\0\0\xff\xff\xff\xff" + bytes(24),
                  b"\x16\3\1\x3f\0\1\1\xff\xff")
        with contextlib.ExitStack() as stack:
            for i in range(count):
                peer = stack.enter_context(socket.socket())
                peer.connect(("127.0.0.1", int(node.address.split(":")[1])))
                with contextlib.suppress(ConnectionError):
                    peer.send(dice.choice([*noises, dice.randbytes(999)]))
                if i % 2000 == 1999:
                    self.expect(0, "", node.url + parameters, "run", "job",
                                "--timeout", "10s", "--", "true")
        self.figures.append(f"{count} connections: memory grew by "
                            f"{peak_mib() - before:.0f} MiB")
        self.assertLess(peak_mib() - before, 64)
        self.assertLess(len(node.having("client_refused")), 200)


class Outages(NodeTest):
    def worker(self, url, prefix=(), **timing):
        return self.world.pool(
            self.world.config(command=TICKER, url=url, **timing),
            prefix=prefix)

    def await_renewal(self):
        last = self.world.show()["expires_at"]
        worlds.wait_for(lambda: self.world.show()["expires_at"] != last, 5,
                        "a renewal")

    def test_nodes_restart_and_freeze_one_by_one_without_a_loss(self):
        nodes = [self.node(), self.node()]
        pool = self.worker(f"{nodes[0].url},{nodes[1].address}", ttl="20s",
                           renew="200ms", timeout="2s")
        token = pool.await_event("acquired")["token"]
        for i, how in enumerate([signal.SIGTERM] * 2 + [signal.SIGKILL] * 2):
            nodes[i % 2].send(how)
            nodes[i % 2].await_end()
            self.await_renewal()
            nodes[i % 2] = self.node(listen=nodes[i % 2].address)
        for node in nodes:
            self.world.freeze(node.process)
            self.await_renewal()
            node.send(signal.SIGCONT)
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(set(self.world.lines("ticks")), {token})
        self.assertEqual(pool.having("lost"), [])

    def test_a_long_outage_ends_the_work_and_the_node_brings_it_back(self):
        node = self.node()
        pool = self.worker(node.url, ttl="3s")
        pool.await_event("acquired")
        node.kill()
        self.assertEqual(pool.await_event("lost")["reason"],
                         "lease_window_exhausted")
        worlds.wait_for(lambda: not worlds.descendants(pool.pid), 1, "the end")
        self.node(listen=node.address)
        again = pool.await_event("takeover")
        self.assertEqual(again["prior"], "expired")

    def test_a_release_wakes_a_waiter_that_would_not_poll(self):
        node = self.node()
        first = self.worker(node.url, ttl="2h")
        first.await_event("acquired")
        second = self.worker(node.url, ttl="2h", idle="1h")
        second.await_event("starting")
        self.await_renewal()
        self.assertEqual(first.stop(), 0)
        second.await_event("acquired")

    def machines(self):
        """Command prefixes for two hosts with a cable between them."""
        names = [f"leasehold-{os.getpid()}-{i}" for i in (1, 2)]
        try:
            for name in names:
                subprocess.run(["ip", "netns", "add", name], check=True)
                self.addCleanup(subprocess.run, ["ip", "netns", "del", name])
            subprocess.run(
                f"ip -n {names[0]} link add cable type veth peer name cable "
                f"netns {names[1]}".split(), check=True)
            subprocess.run(["unshare", "--time", "true"], check=True)
        except (OSError, subprocess.CalledProcessError):
            self.skipTest("needs root, and network and time namespaces")
        for i, name in enumerate(names, 1):
            for command in (f"addr add 192.0.2.{i}/24 dev cable",
                            "link set cable up", "link set lo up"):
                subprocess.run(["ip", "-n", name, *command.split()],
                               check=True)
        # The monotonic clocks differ as if the hosts had booted three days
        # apart.
        return [["ip", "netns", "exec", name, "unshare", "--time",
                 f"--monotonic={offset}", f"--boottime={offset}"]
                for name, offset in zip(names, (3 * 86400, 0))]

    def test_a_partitioned_holder_stops_before_its_successor_starts(self):
        near, far = self.machines()
        parameters = self.certificates()
        url = self.node(near, listen="192.0.2.1:0", tls=TLS).url + parameters
        first = self.worker(url, far, ttl="4s")
        worlds.wait_for(lambda: self.world.lines("ticks"), 5, first.told)
        second = self.worker(url, near, ttl="4s")
        subprocess.run([*near, *"ip link set cable down".split()], check=True)
        self.assertEqual(first.await_event("lost")["reason"],
                         "lease_window_exhausted")
        token = second.await_event("takeover")["token"]
        worlds.wait_for(lambda: self.world.lines("ticks").count(token) > 10, 5,
                        "the successor's work")
        subprocess.run([*near, *"ip link set cable up".split()], check=True)
        self.assertEqual(second.stop(), 0)
        first.await_event("acquired", count=2)
        ticks = [int(line) for line in self.world.lines("ticks")]
        self.assertEqual(ticks, sorted(ticks))


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    unittest.main()
