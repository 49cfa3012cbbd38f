# SPDX-License-Identifier: Apache-2.0
"""Host names and TLS files of the SQL servers; `over_tls` runs these."""

import os
import socket
import threading

import worlds
from test_passwords import PasswordTest
from worlds import wait_for

CERTIFICATES = os.environ.get("LEASEHOLD_TEST_CERTIFICATES")
SETTING_UP = threading.Lock()


class Names(PasswordTest):
    stores = ("postgres", "mysql") if CERTIFICATES else ()

    def setUp(self):
        super().setUp()
        self.trust("ca.pem")
        ca = self.world.path("ca.pem")
        self.signed = f"&ssl-ca={ca}"
        self.named = self.signed + "&ssl-mode=VERIFY_IDENTITY"
        if worlds.STORE == "postgres":
            self.signed = f"&sslrootcert={ca}&sslmode=verify-ca"
            self.named = f"&sslrootcert={ca}&sslmode=verify-full"
            with SETTING_UP:
                self.encrypt_postgres()

    def encrypt_postgres(self):
        ask = self.account.ask
        if ask("show ssl") == "on\n":
            return
        key = CERTIFICATES + "/server.key"
        ask(f"alter system set ssl_key_file = '{key}'")
        ask(f"alter system set ssl_cert_file = '{CERTIFICATES}/server.pem'")
        ask("alter system set ssl = on")
        ask("select pg_reload_conf()")
        wait_for(lambda: ask("show ssl") == "on\n", 5, "TLS")

    def trust(self, name):
        with open(f"{CERTIFICATES}/{name}") as f:
            self.world.write("ca.pem", f.read())

    def reach(self, code, text, host, parameters=""):
        self.expect(code, text, "schema", "apply", "--timeout=20s", "-s",
                    self.world.url.replace("127.0.0.1", host) + parameters)

    def test_the_name_is_checked_on_request_and_before_the_password(self):
        for host in "db.test", "db.test.", "localhost":
            self.reach(0, "", host, self.named)
        self.reach(0, "", "wrong.test", self.signed)
        self.account.set_password("another")
        self.reach(77, "", "db.test", self.named)
        for host in "wrong.test", "127.0.0.1":
            self.reach(69, "certificate for", host, self.named)

    def test_a_certificate_may_name_an_address(self):
        if not os.path.exists("/proc/net/if_inet6"):
            self.skipTest("needs IPv6")
        self.reach(0, "", "[::ffff:7f00:1]", self.named)

    def test_the_authority_is_checked_at_any_host_before_the_password(self):
        self.trust("other/ca.pem")
        self.account.set_password("another")
        for host in "db.test", "wrong.test", "127.0.0.1":
            for mode in self.signed, self.named:
                self.reach(69, "certificate", host, mode)

    def test_without_parameters_no_certificate_is_checked(self):
        for host in "wrong.test", "127.0.0.1":
            self.reach(0, "", host)

    def test_mysql_encrypts_only_on_request(self):
        if worlds.STORE != "mysql":
            self.skipTest("libpq prefers TLS")
        self.account.ask(f"alter user {self.account.name} require ssl")
        for host in "db.test", "127.0.0.1":
            self.reach(77, "", host)
            self.reach(0, "", host, self.signed)

    def test_each_connection_reads_the_files(self):
        pool = self.hold(url=self.world.url + self.signed)
        self.trust("other/ca.pem")
        self.account.cut()
        self.await_refusal(pool, "certificate")
        self.trust("ca.pem")
        self.await_renewals("c")
        self.finish(pool)

    def test_a_wait_goes_on_while_the_name_is_unknown(self):
        self.expect(69, "waiting: ", "run", "w", "--wait", "5s", "-s",
                    self.url.replace("127.0.0.1", "gone.test"), "--", "true")

    def test_a_frozen_first_address_does_not_hide_the_second(self):
        try:
            frozen = socket.create_server(("::1", self.account.admin.port),
                                          family=socket.AF_INET6)
        except OSError:
            self.skipTest("needs IPv6")
        with frozen:
            self.reach(0, "", "two.test", self.signed)
            self.reach(0, "", "two.test", self.named)
            frozen.settimeout(0)
            frozen.accept()[0].close()
