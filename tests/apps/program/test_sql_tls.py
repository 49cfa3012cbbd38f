# SPDX-License-Identifier: Apache-2.0
"""Host names and TLS files of the SQL servers; `over_tls` runs these."""

import contextlib
import os
import socket
import threading

import worlds
from proxies import Proxy
from test_passwords import FIRST, PasswordTest
from worlds import wait_for

CERTIFICATES = os.environ.get("LEASEHOLD_TEST_CERTIFICATES")
SETTING_UP = threading.Lock()


class WithoutTls(Proxy):
    """The test's server, as if it had no TLS. `heard` has all requests."""

    def __init__(self, url):
        self.heard = []
        super().__init__(url, self.heard.append)

    def copy(self, source, sink, are_requests):
        with contextlib.suppress(OSError):
            if worlds.STORE == "mysql" and not are_requests:
                head = source.recv(4, socket.MSG_WAITALL)
                greeting = bytearray(source.recv(head[0], socket.MSG_WAITALL))
                greeting[greeting.index(0) + 15] &= ~0x08  # CLIENT_SSL
                for byte in head + greeting:
                    sink.sendall(bytes([byte]))
            elif worlds.STORE == "postgres" and are_requests:
                # Only the requests for encryption are eight bytes long.
                while source.recv(4, socket.MSG_WAITALL
                                  | socket.MSG_PEEK) == b"\0\0\0\x08":
                    source.recv(8, socket.MSG_WAITALL)
                    source.sendall(b"N")
        super().copy(source, sink, are_requests)


class TlsTest(PasswordTest):
    stores = ("postgres", "mysql") if CERTIFICATES else ()

    def setUp(self):
        super().setUp()
        self.trust("ca.pem")
        self.ca = ca = self.world.path("ca.pem")
        self.named = f"&ssl-ca={ca}"
        self.signed = self.named + "&ssl-mode=VERIFY_CA"
        self.required = "&ssl-mode=REQUIRED"
        if worlds.STORE == "postgres":
            self.signed = f"&sslrootcert={ca}&sslmode=verify-ca"
            self.named = f"&sslrootcert={ca}&sslmode=verify-full"
            self.required = "&sslmode=require"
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

    def soci_url(self, host, parameters, port=None):
        backend = worlds.STORE.replace("postgres", "postgresql")
        name = self.account.name
        return (f"soci:{backend}://host={host} user={name} table=s{name} "
                f"port={port or self.account.admin.port} dbname=lease "
                f"password={FIRST} {parameters}")

    def through_soci(self, code, text, host, parameters, port=None):
        self.expect(code, text, "schema", "apply", "--timeout=20s", "-s",
                    self.soci_url(host, parameters, port))

    def without_tls(self):
        proxy = WithoutTls(self.world.url)
        self.addCleanup(proxy.close)
        self.world.url = proxy.url
        return proxy


class Names(TlsTest):
    # contract 553
    def test_the_name_is_checked_before_the_password(self):
        for host in "db.test", "db.test.", "localhost":
            self.reach(0, "", host, self.named)
        self.reach(0, "", "wrong.test", self.signed)
        self.account.set_password("another")
        self.reach(77, "", "db.test", self.named)
        for host in "wrong.test", "127.0.0.1":
            self.reach(78, "certificate for", host, self.named)

    def test_a_certificate_may_name_an_address(self):
        if not os.path.exists("/proc/net/if_inet6"):
            self.skipTest("needs IPv6")
        self.reach(0, "", "[::ffff:7f00:1]", self.named)

    def test_the_authority_is_checked_at_any_host_before_the_password(self):
        self.trust("other/ca.pem")
        self.account.set_password("another")
        for host in "db.test", "wrong.test", "127.0.0.1":
            for mode in self.signed, self.named:
                self.reach(78, "certificate", host, mode)

    def test_without_parameters_no_certificate_is_checked(self):
        for host in "wrong.test", "127.0.0.1":
            self.reach(0, "", host)
            self.reach(0, "", host, self.required)

    def test_a_server_without_tls_is_refused_before_the_login(self):
        proxy = self.without_tls()
        cause = ("the server does not offer it" if worlds.STORE == "mysql"
                 else "server does not support SSL")
        for mode in self.named, self.signed, self.required:
            self.reach(78, cause, "db.test", mode)
        self.assertEqual(proxy.heard, [])
        self.reach(0, "", "db.test")
        self.assertNotIn(FIRST.encode(), b"".join(proxy.heard))

    def test_each_connection_reads_the_files(self):
        pool = self.hold(url=self.world.url + self.signed)
        self.trust("other/ca.pem")
        self.account.cut()
        self.await_refusal(pool, "certificate")
        self.assertNotIn("store_failed", str(pool.having("renew_failing")))
        self.trust("ca.pem")
        self.await_renewals("c")
        self.finish(pool)

    def test_a_start_does_not_wait_for_a_file_or_another_certificate(self):
        self.reach(0, "", "db.test", self.named)
        url = self.world.url.replace("127.0.0.1", "db.test") + self.named
        through_soci = f"sslca={self.ca}"
        if worlds.STORE == "postgres":
            through_soci = f"sslrootcert={self.ca} sslmode=verify-full"
        for spoil, cause in (
                (lambda: self.trust("other/ca.pem"), "certificate"),
                (lambda: self.world.write("ca.pem", "empty"), self.ca),
                (lambda: os.remove(self.ca), self.ca)):
            spoil()
            self.expect(78, cause, "run", "w", "--every", "day", "-s", url,
                        "--", "true")
            self.through_soci(78, "ssl", "db.test", through_soci)
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            port = closed.getsockname()[1]
            self.expect(78, self.ca, "list", "-s", url.replace(
                f":{self.account.admin.port}/", f":{port}/"))
            self.through_soci(78, self.ca, "db.test", through_soci, port)

    def test_a_start_does_not_wait_for_its_own_certificate(self):
        key = self.world.write("client.key", "no key")
        os.chmod(key, 0o600)
        own = f"&ssl-cert={CERTIFICATES}/client.pem&ssl-key={key}"
        cause = " ssl-key"
        if worlds.STORE == "postgres":
            own, cause = own.replace("&ssl-", "&ssl"), "and sslkey"
        self.reach(78, cause, "db.test", self.named + own)
        os.remove(key)
        self.reach(78, cause, "db.test", self.named + own)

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
        # Nor does one without a server hide a wrong certificate.
        self.trust("other/ca.pem")
        self.reach(78, "certificate", "two.test", self.named)


class Mysql(TlsTest):
    stores = ("mysql",) if CERTIFICATES else ()

    def test_only_disabled_means_clear_text(self):
        self.account.ask(f"alter user {self.account.name} require ssl")
        for mode in "", "&ssl-mode=preferred", self.required, self.signed:
            self.reach(0, "", "db.test", mode)
        self.reach(77, "TLS", "db.test", "&ssl-mode=disabled")

    def test_without_an_authority_those_of_the_system_are_not_read(self):
        # Nobody writes to this pipe, so that a reader would hang.
        os.mkfifo(pipe := self.world.path("system.pem"))
        for mode in "", self.required:
            got = self.world.run("schema", "apply", "--timeout=20s", "-s",
                                 self.world.url + mode,
                                 env={"SSL_CERT_FILE": pipe})
            self.assertEqual(got.code, 0, got.err)

    def test_a_named_authority_is_checked_also_with_required(self):
        for mode in self.required, "&ssl-mode=VERIFY_IDENTITY":
            self.reach(78, "ssl-mode=verify-ca", "wrong.test",
                       self.named + mode)

    def test_the_authority_system_is_a_missing_file_like_any_other(self):
        self.reach(78, "system cannot be read", "db.test", "&ssl-ca=system")

    def test_a_socket_is_encrypted_on_request_and_has_no_name(self):
        self.account.ask(f"alter user {self.account.name} require ssl")
        self.world.url = (
            self.world.url.replace(f":{self.account.admin.port}/", "/")
            + "&socket=" + os.environ["LEASEHOLD_TEST_MYSQL_SOCKET"])
        self.reach(77, "TLS", "")
        self.reach(0, "", "", self.required)
        self.reach(0, "", "", self.named)
        self.trust("other/ca.pem")
        self.reach(78, "signed by ssl-ca", "", self.named)

    def test_an_error_in_place_of_the_greeting_keeps_its_meaning(self):
        with socket.create_server(("127.0.0.1", 0)) as door:
            def refuse():
                with contextlib.suppress(OSError):
                    while True:
                        with door.accept()[0] as caller:  # error 3159
                            caller.sendall(b"\x0b\0\0\0\xff\x57\x0cinsecure")
            threading.Thread(target=refuse, daemon=True).start()
            self.expect(77, "(error 3159); the server demands", "list", "-s",
                        f"mysql://u@127.0.0.1:{door.getsockname()[1]}/lease")
            door.shutdown(socket.SHUT_RDWR)

    def test_a_large_checkpoint_passes_a_slower_link(self):
        proxy = Proxy(self.world.url)
        self.addCleanup(proxy.close)
        proxy.listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.reach(0, "", "db.test")
        self.expect(0, "", "run", "w", "-s", proxy.url, "--timeout=15s", "--",
                    "sh", "-c", 'head -c 8M /dev/zero | "$0" checkpoint put',
                    worlds.PROGRAM)

    def test_soci_does_no_work_on_a_server_that_is_not_verified(self):
        signed = f"sslca={self.ca}"
        self.through_soci(78, "certificate for wrong", "wrong.test", signed)
        port = self.without_tls().listener.getsockname()[1]
        self.through_soci(78, "TLS", "db.test", signed, port)
        self.assertEqual(self.account.ask(
            f"show tables in lease like 's{self.account.name}%'"), "")
        self.through_soci(0, "", "db.test", signed)
        self.through_soci(0, "", "wrong.test", signed + " ssl-mode=verify-ca")


class Postgres(TlsTest):
    stores = ("postgres",) if CERTIFICATES else ()

    def test_a_url_with_an_authority_needs_a_mode_that_checks_it(self):
        for mode in "", "sslmode=disable", "sslmode=allow", "sslmode=prefer":
            self.reach(78, "add sslmode=verify-full", "db.test",
                       f"&sslrootcert={self.ca}&{mode}".rstrip("&"))
            self.through_soci(78, "add sslmode=verify-full", "db.test",
                              f"sslrootcert='{self.ca}' {mode}")
        self.reach(78, "missing", "db.test", "&sslrootcert=no&ssl=true")
        self.through_soci(78, "missing", "db.test",
                          "sslrootcert=no sslmode=require")
        self.through_soci(0, "", "wrong.test",
                          f"sslrootcert='{self.ca}' sslmode=require")
        for mode in "require", "verify-ca":
            self.reach(78, "add sslmode=verify-full", "db.test",
                       f"&sslrootcert=system&sslmode={mode}")

    def test_the_authorities_of_the_system_check_issuer_and_name(self):
        def reach(code, host, parameters, **variables):
            for url in (
                    self.world.url.replace("127.0.0.1", host)
                    + "".join("&" + x for x in parameters),
                    self.soci_url(host, " ".join(parameters))):
                got = self.world.run("schema", "apply", "--timeout=20s", "-s",
                                     url, env=variables)
                self.assertEqual(got.code, code, got.err)

        system, full = "sslrootcert=system", "sslmode=verify-full"
        for parameters in [system], [system, full]:
            reach(0, "db.test", parameters, SSL_CERT_FILE=self.ca)
            reach(78, "wrong.test", parameters, SSL_CERT_FILE=self.ca)
        reach(0, "db.test", [full], SSL_CERT_FILE=self.ca,
              PGSSLROOTCERT="system")
        reach(78, "db.test", [system, full])

    def test_the_mode_may_come_from_a_variable_or_a_service(self):
        services = self.world.write("services", (
            "[strict]\nsslmode=verify-full\n[lax]\nsslmode=prefer\n"))
        for code, mode, more in (
                (0, "require", ""), (78, "allow", ""),
                (0, "disable", "&service=strict"),
                (78, "verify-full", "&service=lax")):
            url = self.world.url.replace("127.0.0.1", "db.test")
            got = self.world.run(
                "schema", "apply", "--timeout=20s", "-s",
                f"{url}&sslrootcert={self.ca}{more}",
                env={"PGSSLMODE": mode, "PGSERVICEFILE": services})
            self.assertEqual(got.code, code, got.err)

    def test_an_authority_that_vanishes_ends_no_check(self):
        pool = self.hold(
            url=f"{self.world.url}&sslrootcert={self.ca}{self.required}")
        os.remove(self.ca)
        self.account.cut()
        self.await_refusal(pool, "does not exist")
        self.trust("ca.pem")
        self.await_renewals("c")
        self.finish(pool)
