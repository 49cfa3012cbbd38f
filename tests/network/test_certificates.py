#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The life of a certificate: test_certificates.py PROGRAM [-k NAME]"""

import glob
import http.client
import os
import re
import signal
import subprocess
import sys
import time
import unittest
from typing import Any

from test_nodes import AS_NODE, ROOT, NodeTest, worlds

FAKETIME = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
FILES = {"ca": "ca.pem", "certificate": "node.pem", "key": "node.key"}


def ask(process: Any, path: str) -> tuple[int, str]:
    link = http.client.HTTPConnection(
        process.await_event("http_listening")["address"], timeout=60)
    link.request("GET", path)
    with link.getresponse() as got:
        return got.status, got.read().decode()


@unittest.skipUnless(FAKETIME, "needs Debian's faketime")
class Life(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.issue("ca", -100, 1000, by="")
        self.issue("node", -1, 100)
        self.issue("client", -1, 100)
        self.set_day(0)

    def issue(self, name: str, first: int, last: int, by: str = "ca") -> None:
        """Issues a certificate that is valid from day `first` to day `last`,
        counted from now. An existing key is kept."""
        key = (["-key"] if self.world.read(name + ".key")
               else ["-newkey", "ed25519", "-nodes", "-keyout"])
        # The library is preloaded directly, because the program faketime fails
        # on what a killed process has left behind.
        self.world.write(name + ".pem", subprocess.run(
            ["env", "LD_PRELOAD=" + FAKETIME[0], f"FAKETIME={first:+}d",
             "openssl", "req", "-x509",
             "-days", str(last - first), "-subj", "/CN=" + name,
             "-addext", "subjectAltName=IP:127.0.0.1", *key, name + ".key",
             *(["-CA", by + ".pem", "-CAkey", by + ".key"] if by else [])],
            cwd=self.world.folder, check=True, capture_output=True,
            text=True).stdout)

    def join(self, to: str, *names: str) -> None:
        self.world.write(to + ".pem", "".join(
            self.world.read(x + ".pem").decode() for x in names
        ).replace("\n", "\r\n"))

    def set_day(self, day: int) -> None:
        self.world.write("clock", f"{day:+}d\n")

    def serve(self, path: str) -> Any:
        """Starts a node whose clock `set_day` controls."""
        return self.world.pool(
            path, prefix=AS_NODE, args=["--http", "0"], env={
                "LD_PRELOAD": FAKETIME[0], "FAKETIME_NO_CACHE": "1",
                "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                "ASAN_OPTIONS": "verify_asan_link_order=0",
                "FAKETIME_TIMESTAMP_FILE": self.world.path("clock")})

    def url_of(self, node: Any) -> str:
        folder = self.world.folder
        return (f"leasehold://{node.await_event('node_listening')['address']}"
                f"?ssl-ca={folder}/ca.pem&ssl-cert={folder}/client.pem"
                f"&ssl-key={folder}/client.key")

    def await_readiness(self, process: Any, status: int) -> str:
        worlds.wait_for(lambda: ask(process, "/readyz")[0] == status, 10,
                        process.told)
        return ask(process, "/readyz")[1]

    def last_day(self, process: Any, use: str) -> int:
        end, = re.findall(
            r'_end_timestamp_seconds{file="certificate",use="%s"} (\S+)' % use,
            ask(process, "/metrics")[1])
        return round((float(end) - time.time()) / 86400)

    def check(self, code: int, text: str) -> None:
        self.expect(code, text, self.world.url,
                    "config", "check", "-c", self.node_file(tls=FILES))

    def live_through(self, process: Any, name: str, use: str) -> None:
        self.await_readiness(process, 200)
        self.assertEqual(self.last_day(process, use), 100)
        self.assertEqual(process.having("certificate_expiring"), [])
        self.set_day(90)
        self.assertIn(name + ".pem expires",
                      process.await_event("certificate_expiring")["detail"])
        process.send(signal.SIGHUP)
        process.await_event("certificate_expiring", count=2)
        self.await_readiness(process, 200)
        self.set_day(101)
        process.await_event("certificate_invalid")
        self.assertIn(name + ".pem has expired",
                      self.await_readiness(process, 503))
        self.issue(name, -1, 300)
        self.await_readiness(process, 200)
        self.assertEqual(self.last_day(process, use), 300)
        self.assertEqual(len(process.having("certificate_invalid")), 1)

    def test_a_node_warns_and_is_not_ready_until_the_renewal(self) -> None:
        node = self.serve(self.node_file(tls=FILES))
        self.live_through(node, "node", "node")
        page = (ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8")
        names = re.compile(r"leasehold_certificate_\w+")
        self.assertEqual(set(names.findall(page)),
                         set(names.findall(ask(node, "/metrics")[1])))

    def test_so_does_the_client_of_a_store(self) -> None:
        self.issue("node", -1, 500)
        path = self.world.config(command=["true"], schema="check",
                                 url=self.url_of(self.node(tls=FILES)))
        self.live_through(self.serve(path), "client", "store")

    def test_so_does_a_leader(self) -> None:
        self.issue("client", -99, 1)
        self.expect(0, "client.pem expires", self.url_of(self.node(tls=FILES)),
                    "lead", "job", "--once", "--", "true")

    def test_a_revocation_list_in_the_ca_file_counts(self) -> None:
        url = self.url_of(self.node(tls=FILES))
        page = (ROOT / "docs/reference/nodes.md").read_text(encoding="utf-8")
        script, = re.findall(r"```sh\n([^`]*-revoke[^`]*)```", page)
        overdue = script.replace("-crldays 30",
                                 "-crl_nextupdate 20200101000000Z")
        # An older list that is still valid must not hide the new one.
        older = re.sub(".*-revoke .*", "", script).replace(
            "-gencrl", "-gencrl -crl_lastupdate 20190101000000Z")
        both = f"{older}\nmv revoked.pem old\n{overdue}\ncat old >>node-ca.pem"
        subprocess.run(["sh", "-ec", both], cwd=self.world.folder,
                       check=True, capture_output=True)
        self.expect(0, "", url, "list")
        self.join("ca", "node-ca")
        self.expect(77, "certificate revoked", url, "list")
        self.issue("client", -1, 100)
        self.expect(0, "", url, "list")

    def test_a_node_keeps_its_files_until_better_ones_are_valid(self) -> None:
        node = self.serve(self.node_file(tls=FILES))
        url = self.url_of(node)
        for count, days in enumerate(((-9, -1), (5, 200)), 1):
            self.issue("node", days[0], days[1])
            node.await_event("certificate_rejected", count=count)
            self.expect(0, "", url, "list")
            self.assertEqual(self.last_day(node, "node"), 100)
        self.set_day(6)
        worlds.wait_for(lambda: self.last_day(node, "node") == 200, 10,
                        node.told)

    def test_a_node_whose_clock_is_behind_gets_ready_later(self) -> None:
        self.set_day(-5)
        node = self.serve(self.node_file(tls=FILES))
        self.assertIn("is not valid before", self.await_readiness(node, 503))
        self.set_day(0)
        self.await_readiness(node, 200)

    def test_the_certificate_its_chain_and_the_ca_are_checked(self) -> None:
        for name, text in (("node", "certificate"), ("ca", "CA"),
                           ("middle", "issuer of the TLS certificate")):
            for days, code, verdict in (((-99, 1), 0, "expires"),
                                        ((1, 9), 78, "is not valid before"),
                                        ((-9, -1), 78, "has expired")):
                for x, by in ("ca", ""), ("middle", "ca"), ("node", "middle"):
                    self.issue(x, *(days if x == name else (-1, 99)), by)
                self.join("node", "node", "middle")
                path = self.world.path("ca" if name == "ca" else "node")
                self.check(code, f"{text} {path}.pem {verdict}")
            self.expect(78, "has expired", self.world.url,
                        "node", "-c", self.node_file(tls=FILES))

    def test_an_expired_certificate_counts_only_if_it_is_needed(self) -> None:
        self.issue("old", -9, -1, by="")
        self.join("ca", "old", "ca")
        self.join("node", "node", "old")
        self.check(0, "good")
        self.expect(0, "", self.url_of(self.node(tls=FILES)), "list")
        self.issue("node", -1, 100, by="old")
        self.check(78, "an issuer of")

    def test_the_files_of_each_kind_of_store_are_checked(self) -> None:
        self.issue("old ca", -9, -1, by="")
        path = self.world.path("old%20ca.pem")
        address = self.node().address
        for start in (f"postgresql://u@{address}/db?sslmode=verify-ca&"
                      "sslrootcert=",
                      f"mysql://u@{address}/db?ssl-ca=",
                      f"rediss://{address}?ssl-ca="):
            self.world.url = start + path
            self.check(78, "old ca.pem has expired")
            got = self.world.run("list", "--timeout", "500ms")
            self.assertEqual(got.err.count("ca.pem has expired"), 1, got.err)


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    unittest.main()
