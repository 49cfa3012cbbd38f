#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Names and addresses: private_network test_names.py PROGRAM [-k NAME]"""

import os
import signal
import socket
import subprocess
import sys
import unittest

from test_nodes import AS_NODE, TLS, NodeTest, worlds

HOSTS = os.environ["LEASEHOLD_TEST_HOSTS"]


def add_host(line: str) -> None:
    with open(HOSTS, "a", encoding="ascii") as hosts:
        print(line, file=hosts)


def addresses_of_pair(port: int) -> list[str]:
    """The addresses of the host "pair", in the order in which a client finds
    them."""
    return [f"{x[4][0]}:{port}"
            for x in socket.getaddrinfo("pair", port, type=socket.SOCK_STREAM)]


class Names(NodeTest):
    def test_a_frozen_address_is_left_for_the_next(self) -> None:
        first, _ = (self.node(listen=x) for x in addresses_of_pair(4801))
        url = "leasehold://pair:4801"
        pool = self.world.pool(self.world.config(
            command=["sleep", "600"], url=url, ttl="60s", timeout="3s"))
        pool.await_event("acquired")
        self.world.freeze(first.process)
        frozen = self.world.show()["expires_at"]
        self.expect(0, "", url, "run", "job", "--timeout", "6s", "--", "true")
        worlds.wait_for(lambda: self.world.show()["expires_at"] != frozen, 5,
                        "a renewal through the second node")
        first.send(signal.SIGCONT)
        self.assertEqual(pool.stop(), 0)

    def test_an_address_whose_database_fails_is_left(self) -> None:
        first, second = addresses_of_pair(4802)
        self.node(listen=first)
        self.world.sql(f"drop table {self.world.table}")
        self.expect(65, f"pair:4802 at {first}", "leasehold://pair:4802",
                    "show", "job")
        self.world.url += "-sound"
        self.node(listen=second)
        self.expect(0, "", "leasehold://pair:4802", "run", "job", "--", "true")

    def test_an_unused_address_hides_no_refused_certificate(self) -> None:
        parameters = self.certificates().replace("=node-a", "=node-b")
        for port in 4803, 4804:
            self.node(listen=addresses_of_pair(port)[port % 2], tls=TLS)
            self.expect(77, "another name",
                        f"leasehold://pair:{port}{parameters}", "list")

    def test_a_final_dot_passes_the_name_check(self) -> None:
        add_host("127.0.0.1 node-a.")
        parameters = self.certificates().replace("&ssl-name=node-a", "")
        url = self.node(tls=TLS).url.replace("127.0.0.1", "node-a.")
        self.expect(0, "", url + parameters, "list")

    def test_waiting_goes_on_while_a_name_is_unknown(self) -> None:
        for url in ("postgresql://u@absent/db", "mysql://u@absent/db",
                    "redis://absent", "leasehold://absent"):
            self.expect(69, "waiting: ", url,
                        "run", "job", "--wait", "1s", "--", "true")
        url = self.node().url.replace("127.0.0.1", "late")
        run = self.world.spawn(
            [worlds.PROGRAM, "run", "job", "-s", url, "--wait", "2m", "--",
             "true"], stderr=subprocess.PIPE, env=self.world.environment({}))
        self.assertIn(b"host name is unknown", run.stderr.readline())
        add_host("127.0.0.1 late")
        run.communicate()
        self.assertEqual(run.returncode, 0)

    def test_an_address_that_is_not_up_is_worth_a_restart(self) -> None:
        self.certificates()
        path = self.node_file(listen="192.0.2.1:0", tls=TLS)
        for text, *arguments in (
                ("network is up", "-c", path),
                ("network is up", "--http", "192.0.2.1:0"),
                ("name is unknown", "--listen", "absent:0")):
            self.expect(71, text, self.world.url, "node", *arguments)
        subprocess.run("ip address add 192.0.2.1 dev lo".split(), check=True)
        self.world.pool(path, prefix=AS_NODE).await_event("node_listening")


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    unittest.main()
