#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A server that is full or busy is unavailable: busy.py PROGRAM CLASS...

Each class but Sqlite needs the wrapper of its server in tests/support.
"""

import contextlib
import json
import os
import re
import socket
import sqlite3
import ssl
import struct
import subprocess
import sys
import unittest
from pathlib import Path
from urllib.parse import urlsplit

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS / "apps/program"))

import fleets  # noqa: E402
import worlds  # noqa: E402

UNAVAILABLE = 69
REFUSED = 77


def output_of(*command):
    return subprocess.check_output(command, text=True).strip()


@contextlib.contextmanager
def changed(ask, command, value, usual):
    ask(f"{command} {value}")
    try:
        yield
    finally:
        ask(f"{command} {usual}")


class Busy(fleets.FleetTest):
    #: The name of the environment variable that holds the server's URL.
    server = None

    def create_table(self):
        if self.server:
            self.world.url = os.environ[self.server]
        self.call("schema", "apply")

    def node(self, **network):
        """The URL of a new node, which has its sessions with the server."""
        path = self.world.write("node.yaml", json.dumps({
            "version": 1, "store": {"url": self.world.url},
            "network": {"listen": "127.0.0.1:0", **network}}))
        self.start("node", "node", "-c", path)
        url = "leasehold://" + worlds.wait_for(lambda: re.search(
            r"node_listening.*?(127.0.0.1:\d+)\D",
            self.world.read("node").decode()), 6, "the node")[1]
        self.await_service(url)
        return url

    def attempt(self, url, *options):
        # A claim that timed out may still be granted, so each has its own ID.
        return self.world.run("run", os.urandom(8).hex(), *options,
                              "-s", url or self.world.url, "--", "true")

    def await_outage(self, words, url=None, *options):
        """Repeats a call until it fails with `words`. On a slow machine, it
        may time out before it is refused."""
        said = []

        def is_refused():
            got = self.attempt(url, *options)
            self.assertEqual(got.code, UNAVAILABLE, got.err)
            said.append(got.err)
            return re.search(words, got.err)
        worlds.wait_for(is_refused, 6, lambda: said[-1])

    def await_service(self, url=None):
        def works():
            got = self.attempt(url)
            self.assertIn(got.code, (0, UNAVAILABLE), got.err)
            return got.code == 0
        worlds.wait_for(works, 6, "the store")

    def call_during_restart(self):
        node = self.node()
        restart = self.world.spawn(["sh", "-c", '"$0" stop && "$0" start',
                                    os.environ[self.server + "_SERVER"]])
        try:
            while restart.poll() is None:
                for got in map(self.attempt, (None, node)):
                    self.assertIn(got.code, (0, UNAVAILABLE), got.err)
        finally:
            self.assertEqual(restart.wait(), 0)
        self.await_service(node)


class RedisLink:
    """A minimal Redis client, for commands whose answer is one line."""

    def __init__(self, test):
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(120)
            link.connect(f"{os.environ['LEASEHOLD_TEST_REDIS_FOLDER']}/socket")
            self.stream = link.makefile("rw")
        test.addCleanup(self.stream.close)
        self.ask("AUTH lease")

    def send(self, command):
        print(command, file=self.stream, flush=True)

    def ask(self, command):
        self.send(command)
        return self.stream.readline().strip()

    def require(self, command):
        answer = self.ask(command)
        assert answer[0] in "+:", answer

    def setting(self, name, value, usual):
        return changed(self.require, f"CONFIG SET {name}", value, usual)


class AnyRedis(Busy):
    """The cases that apply to a single server, to Sentinel and to Cluster."""

    server = "LEASEHOLD_TEST_REDIS"

    def test_a_primary_at_maxclients_is_unavailable(self):
        node, admin = self.node(), RedisLink(self)
        with admin.setting("maxclients", 1, 500):
            self.await_outage("maxclients|the primary")
            admin.require("CLIENT KILL TYPE normal")
            self.await_outage("maxclients|the primary", node)
        self.await_service(node)

    def test_a_primary_in_a_long_script_is_unavailable(self):
        node, admin, other = self.node(), RedisLink(self), RedisLink(self)
        with admin.setting("lua-time-limit", 10, 5000):
            other.send('EVAL "while true do end" 0')
            try:
                worlds.wait_for(lambda: "BUSY" in admin.ask("PING"), 6, "BUSY")
                # With TLS a new client may get no answer at all.
                self.await_outage("BUSY|time limit")
                self.await_outage("BUSY|time limit", node)
            finally:
                admin.require("SCRIPT KILL")
                other.stream.readline()
        self.await_service(node)


class Redis(AnyRedis):
    def test_it_is_so_without_a_password_too(self):
        admin = RedisLink(self)
        url = re.sub("//.*@", "//", self.world.url)
        with admin.setting("requirepass", '""', "lease"):
            with admin.setting("maxclients", 1, 500):
                self.await_outage("maxclients", url)
            self.await_service(url)

    def test_a_restart_is_an_outage(self):
        self.call_during_restart()


class Postgres(Busy):
    server = "LEASEHOLD_TEST_POSTGRES"

    def sql(self, text):
        return output_of("psql", "-XAtc", text,
                         os.environ["LEASEHOLD_TEST_POSTGRES_ADMIN"])

    def test_a_role_or_database_at_its_limit_is_unavailable(self):
        node = self.node()
        for kind in "role", "database":
            with changed(self.sql, f"alter {kind} lease connection limit",
                         0, -1):
                self.await_outage(f"too many connections for {kind}")
                self.sql("select pg_terminate_backend(pid, 60000) "
                         "from pg_stat_activity where usename = 'lease'")
                self.await_outage(f"too many connections for {kind}", node)
            self.await_service(node)

    def test_a_restart_is_an_outage(self):
        self.call_during_restart()

    def test_a_full_server_that_insists_on_tls_is_unavailable(self):
        """The server has room again just when libpq retries without TLS. A
        mock server provides that timing."""
        output_of(TESTS / "support/certificates", self.world.folder)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.world.path("server.pem"),
                            self.world.path("server.key"))

        def refuse(link, sqlstate):
            with link:
                link.recv(4096)
                body = f"SFATAL\0C{sqlstate}\0Mrefused\0\0".encode()
                link.sendall(struct.pack("!cI", b"E", len(body) + 4) + body)

        def serve(link, with_tls):
            ssl_request = struct.pack("!II", 8, 80877103)
            if link.recv(8, socket.MSG_PEEK) != ssl_request:
                return refuse(link, "28000")
            link.recv(8)
            link.sendall(b"S")
            refuse(tls.wrap_socket(link, server_side=True), with_tls)

        for sqlstate, code in ("53300", UNAVAILABLE), ("28000", REFUSED):
            with socket.create_server(("127.0.0.1", 0)) as door:
                door.settimeout(0.05)
                client = self.start(
                    "client", "list", "--timeout", "60s", "-s",
                    f"postgresql://a:b@127.0.0.1:{door.getsockname()[1]}/c"
                    "?sslmode=prefer&gssencmode=disable")
                while client.poll() is None:
                    with contextlib.suppress(OSError):
                        serve(door.accept()[0], sqlstate)
            self.assertEqual(client.poll(), code, self.world.read("client"))


class Pooler(Busy):
    server = "LEASEHOLD_TEST_POSTGRES"

    def test_a_pooler_without_room_is_unavailable(self):
        node = self.node()
        console = self.world.spawn(
            ["psql", "-X", self.world.url.rpartition("/")[0] + "/pgbouncer"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True)

        def ask(command):
            print(command + ";", file=console.stdin, flush=True)
            self.assertEqual(console.stdout.readline().split()[0],
                             command.split()[0])

        with console:
            with changed(ask, "SET max_client_conn =", 1, 100):
                self.await_outage("no more connections")
            with changed(ask, "SET query_wait_timeout =", "'0.1'", 120):
                ask("PAUSE")
                self.await_outage("query_wait_timeout")
                self.await_outage("query_wait_timeout", node)
                ask("RESUME")
        self.await_service(node)


class Mysql(Busy):
    server = "LEASEHOLD_TEST_MYSQL"

    def sql(self, text):
        return output_of("mariadb", "--no-defaults", "-uadmin", "-padmin",
                         "-S", os.environ["LEASEHOLD_TEST_MYSQL_SOCKET"],
                         "-NBe", text)

    def user_limit(self, name, value):
        host = self.sql("select host from mysql.user where user = 'lease' "
                        "and host <> 'localhost'")
        self.sql("flush user_resources")
        return changed(self.sql, f"alter user lease@'{host}' with {name}",
                       value, 0)

    def test_a_user_at_a_limit_is_unavailable(self):
        for name in "max_connections_per_hour", "max_queries_per_hour":
            with self.user_limit(name, 1):
                worlds.wait_for(lambda: self.attempt(None).code, 6, name)
                self.await_outage("has exceeded")
        self.await_service()

    def test_a_large_checkpoint_outlasts_a_lack_of_prepared_statements(self):
        with changed(self.sql, "set global max_prepared_stmt_count =",
                     0, "default"):
            run = self.start(
                "run", "run", "large", "--ttl", "5m", "--", "sh", "-c",
                "head -c 1000000 /dev/zero | leasehold checkpoint put")
            self.await_text("run", "error 1461")
        self.assertEqual(run.wait(120), 0, self.world.read("run"))

    def test_a_server_in_offline_mode_is_unavailable(self):
        if "MariaDB" in self.sql("select version()"):
            self.skipTest("only MySQL has that mode")
        node = self.node()
        with changed(self.sql, "set global offline_mode =", "on", "off"):
            self.await_outage("offline")
            self.await_outage("offline", node)
        self.await_service(node)

    def test_a_restart_is_an_outage(self):
        self.call_during_restart()


class ThroughSoci:
    def create_table(self):
        url = urlsplit(os.environ[self.server])
        self.world.url = (f"soci:{url.scheme}://host=127.0.0.1 dbname=lease "
                          f"port={url.port} user=lease password=lease")
        self.call("schema", "apply")


class SociPostgres(ThroughSoci, Postgres):
    #: Skips the inherited case below, because it builds its own URL.
    test_a_full_server_that_insists_on_tls_is_unavailable = None


class SociMysql(ThroughSoci, Mysql):
    #: Skips the inherited case below, because the SOCI store keeps no prepared
    #: statements.
    test_a_large_checkpoint_outlasts_a_lack_of_prepared_statements = None


class Etcd(Busy):
    server = "LEASEHOLD_TEST_ETCD"

    def test_a_restart_is_an_outage(self):
        self.call_during_restart()


class Sqlite(Busy):
    def test_a_file_that_another_keeps_to_itself_is_unavailable(self):
        for mode in "normal", "exclusive":
            with contextlib.closing(sqlite3.connect(
                    self.world.path("leases.db"))) as db:
                db.execute(f"pragma locking_mode = {mode}")
                db.execute("begin exclusive")
                self.await_outage("locked", None, "--timeout", "200ms")
        self.await_service()

    def test_a_node_at_its_limit_of_connections_is_unavailable(self):
        node = self.node(**{"max-connections": 8})
        holders = []
        while not holders or holders[-1].poll() is None:
            name = f"holder-{len(holders)}"
            self.assertLess(len(holders), 20)
            holders.append(self.start(
                name, "run", name, "-s", node, "--", "sh", "-c",
                "echo working; exec sleep 600"))
            worlds.wait_for(lambda: b"working" in self.world.read(name)
                            or holders[-1].poll(), 6, name)
        self.assertEqual(holders[-1].poll(), UNAVAILABLE,
                         self.world.read(name))
        for holder in holders:
            holder.kill()
        self.await_service(node)


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
