#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""How the program logs in, and which servers it waits for.

logins.py PROGRAM CLASS... needs the wrapper of each server in tests/support.
"""

import contextlib
import itertools
import os
import re
import socket
import struct
import subprocess
import sys
import threading
import time
import unittest
from pathlib import Path
from urllib.parse import urlsplit

import busy
from busy import UNAVAILABLE, changed, output_of, worlds

#: With this ttl, a command waits 2 s for a store that never answers.
BRIEF = "--ttl", "3s", "--timeout", "900ms"

BAD_CONFIG = 78

ACCEPTED = struct.pack("!cII", b"R", 8, 0)
READY = ACCEPTED + struct.pack("!cIc", b"Z", 5, b"I")


def refusal(text):
    body = f"SFATAL\0CXX000\0M{text}\0\0".encode()
    return struct.pack("!cI", b"E", len(body) + 4) + body


class Logins(busy.Busy):
    def door(self):
        """A port that accepts connections and says nothing."""
        result = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(result.close)
        return result

    def closed_port(self):
        reserved = socket.socket()
        self.addCleanup(reserved.close)
        reserved.bind(("127.0.0.1", 0))
        return reserved.getsockname()[1]

    def start_waiter(self, url):
        """Returns a lock that has outlasted its allowance for a wrong URL."""
        waiter = self.start("waiter", "lock", *BRIEF, "-s", url, "x", "--",
                            "true")
        self.await_text("waiter", "waiting")
        self.call("lock", "--ttl", "6s", "x", "-s",
                  f"postgresql://127.0.0.1:{self.closed_port()}/x",
                  "--", "true", code=UNAVAILABLE)
        self.assertIsNone(waiter.poll(), self.world.read("waiter"))
        return waiter

    def assert_misconfigured(self, url, cause, *options):
        got = self.world.run("run", "nightly", "--every", "day", "-s", url,
                             *options, "--", "true", limit=5)
        self.assertEqual(got.code, BAD_CONFIG, got.err)
        self.assertIn(cause, got.err)

    def assert_one_login(self, count):
        before = count()
        self.call("lock", "x", "--", "true")
        self.assertEqual(count() - before, 1)


class Postgres(Logins):
    server = "LEASEHOLD_TEST_POSTGRES"

    def url(self, *ports):
        hosts = ",".join(f"127.0.0.1:{x}" for x in ports)
        return f"postgresql://lease:lease@{hosts}/lease"

    def create_table(self):
        self.port = urlsplit(os.environ[self.server]).port
        self.world.url = self.url(self.port)
        self.call("schema", "apply")

    def sql(self, text):
        return output_of("psql", "-XAtc", text, "-v", "ON_ERROR_STOP=1",
                         os.environ["LEASEHOLD_TEST_POSTGRES_ADMIN"]
                         .rpartition("/")[0] + "/postgres")

    def control(self, *words):
        subprocess.check_call([os.environ[self.server + "_SERVER"], *words],
                              cwd="/")

    def await_no_sessions(self):
        worlds.wait_for(lambda: "0" == self.sql(
            "select count(*) from pg_stat_activity "
            "where datname = 'lease' and usename is not null"), 6, "ends")

    # contract 494
    def test_a_start_needs_one_login(self):
        def count():
            self.await_no_sessions()
            return int(self.sql("select sessions from pg_stat_database "
                                "where datname = 'lease'"))
        self.assert_one_login(count)

    # contract 494
    def test_python_needs_only_that_login(self):
        root = Path(worlds.ROOT)
        library = Path(worlds.PROGRAM).parent / "c/libleasehold_c.so.0"
        script = ("import leasehold, sys\n"
                  "with leasehold.open(sys.argv[1]).lock('x'): pass")
        with changed(self.sql, "alter role lease connection limit", 1, -1):
            self.await_no_sessions()
            subprocess.check_call(
                [sys.executable, "-Bc", script, self.world.url],
                env=self.world.environment({
                    "PYTHONPATH": str(root / "apps/python"),
                    "LEASEHOLD_LIBRARY": str(library)}))

    # contract 459
    def test_a_full_second_host_is_waited_out_and_each_host_is_shown(self):
        dead = self.closed_port()
        with changed(self.sql, "alter role lease connection limit", 0, -1):
            waiter = self.start_waiter(self.url(dead, self.port))
            self.assertRegex(self.world.read("waiter").decode(),
                             f"{dead}.*refused.*{self.port}.*too many")
        self.assert_ends(waiter, 0)

    def test_a_start_does_not_wait_for_a_database_or_a_setting(self):
        self.assert_misconfigured(
            re.sub("(/|dbname=)lease(?!:)", r"\1absent", self.world.url),
            "database")
        self.assert_misconfigured(
            self.world.url + (" options=-cabsent=1" if " " in self.world.url
                              else "?options=-cabsent%3D1"), "PGOPTIONS")

    # contract 492
    def test_a_standby_is_an_outage_whatever_the_default_isolation(self):
        data = Path(os.environ["PGDATA"])
        with changed(self.sql, "alter database lease set "
                     "default_transaction_isolation =", "serializable",
                     "default"):
            self.control("stop")
            (data / "standby.signal").touch()
            self.control("start")
            try:
                self.await_outage("25006")
                waiter = self.start("waiter", "lock", "-w", "600", "x", "--",
                                    "true")
                self.await_text("waiter", "25006")
            finally:
                self.control("tool", "pg_ctl", "promote", "-D", data, "-ws")
            self.assert_ends(waiter, 0)


class Native(Postgres):
    def test_a_timeout_shows_what_the_earlier_hosts_said(self):
        dead, silent = self.closed_port(), self.door().getsockname()[1]
        got = self.call("lock", *BRIEF, "-s", self.url(dead, silent), "x",
                        "--", "true", code=UNAVAILABLE)
        self.assertRegex(got.err, f"{dead}.*refused.*time limit")

    def mock_pooler(self, *answers):
        """The URL of a server that gives its logins the answers in turn.
        A tuple answers the login, and then the first statement."""
        door, links = self.door(), []
        self.addCleanup(lambda: [x.close() for x in links])
        self.addCleanup(door.shutdown, socket.SHUT_RDWR)

        def serve():
            with contextlib.suppress(OSError):
                for answer in itertools.cycle(answers):
                    links.append(door.accept()[0])
                    for x in answer if isinstance(answer, tuple) else [answer]:
                        links[-1].recv(4096)
                        links[-1].sendall(x)
                    if isinstance(answer, tuple):
                        links[-1].close()
        threading.Thread(target=serve, daemon=True).start()
        return (self.url(door.getsockname()[1])
                + "?sslmode=disable&gssencmode=disable")

    # contract 493
    def test_a_server_that_answers_and_then_stays_silent_is_waited_out(self):
        self.start_waiter(self.mock_pooler(ACCEPTED))

    def test_a_pooler_is_known_to_be_full_by_its_text(self):
        self.start_waiter(
            self.mock_pooler(refusal("Max client connections reached")))

    def test_a_host_that_is_away_may_yet_accept_what_another_refuses(self):
        url = self.mock_pooler(refusal("no such database: lease"))
        self.assert_misconfigured(url, "no such database")
        self.call("list", "-s",
                  url.replace("@", f"@127.0.0.1:{self.closed_port()},"),
                  code=UNAVAILABLE)

    def test_a_pooler_may_tell_a_lasting_refusal_only_after_the_login(self):
        url = self.mock_pooler((READY, refusal('database "x" does not exist')))
        self.assert_misconfigured(url, "does not exist; create it")

    def test_a_queue_between_refusals_is_not_waited_out(self):
        url = self.mock_pooler(refusal("cannot connect to server"), READY)
        got = self.call("lock", *BRIEF, "x", "-s", url, "--", "true",
                        code=UNAVAILABLE)
        self.assertIn("cannot connect to server", got.err.splitlines()[-1])

    def test_a_socket_in_the_place_of_its_folder_is_named(self):
        socket_file = self.world.write(".s.PGSQL.5432", "")
        self.assert_misconfigured(f"postgresql:///lease?host={socket_file}",
                                  "the folder of the socket")


class SociPostgres(Postgres):
    def url(self, *ports):
        hosts = ",".join(["127.0.0.1"] * len(ports))
        return (f"soci:postgresql://host={hosts}"
                f" port={','.join(map(str, ports))} dbname=lease user=lease "
                "password=lease table=through_soci")

    def test_only_an_empty_search_path_is_blamed_on_a_pooler(self):
        url = self.world.url.replace("through_soci", "absent")
        for options in "", " options=-csearch_path=":
            got = self.attempt(url + options)
            self.assertIn("schema apply", got.err)
            self.assertEqual("pooler" in got.err, bool(options), got.err)


class Pooler(Postgres):
    test_a_start_needs_one_login = test_python_needs_only_that_login = None
    test_a_full_second_host_is_waited_out_and_each_host_is_shown = None

    def console(self, command):
        output_of("psql", "-Xc", command,
                  self.url(self.port).rpartition("/")[0] + "/pgbouncer")

    def urls_of(self, database):
        return (self.world.url.rpartition("/")[0] + "/" + database,
                SociPostgres.url(self, self.port).replace(
                    "dbname=lease", "dbname=" + database))

    def test_a_start_does_not_wait_for_what_is_wrong_behind_the_pooler(self):
        """After the first refusal, logins wait longer than a call lasts."""
        self.console("SET server_login_retry = 3")
        self.addCleanup(self.console, "SET server_login_retry = 1")
        native, through_soci = self.urls_of("unknown")
        for url in native, native, through_soci:
            self.assert_misconfigured(url, '"absent" does not exist', *BRIEF)

    def test_a_start_waits_for_a_database_that_is_disabled(self):
        self.console("DISABLE lease")
        self.addCleanup(self.console, "ENABLE lease")
        for url in self.urls_of("lease"):
            self.call("list", "-s", url, code=UNAVAILABLE)

    # contract 572
    def test_a_lasting_refusal_is_an_outage_once_a_process_has_connected(self):
        settings = Path(os.environ["LEASEHOLD_TEST_POOLER_SETTINGS"])
        usual = settings.read_text()

        def reload(text):
            settings.write_text(text)
            self.console("RELOAD")

        self.addCleanup(reload, usual)
        for url in self.urls_of("lease"):
            self.call("schema", "apply", "-s", url)
            holder = self.start("holder", "lock", "x", "-s", url, "--", "sh",
                                "-c", "echo held; exec sleep 600")
            self.await_text("holder", "held")
            waiter = self.start("waiter", "lock", "x", "-s", url, "--", "true")
            self.await_text("waiter", "waiting")
            reload(usual.replace("\nlease =", "\nrenamed ="))
            self.await_text("waiter", "unavailable, retrying")
            reload(usual)
            holder.terminate()
            self.assert_ends(waiter, 0)

    # contract 493
    def test_a_pooler_that_queues_is_waited_out(self):
        through_soci = SociPostgres.url(self, self.port)
        self.call("schema", "apply", "-s", through_soci)
        for url in self.world.url, through_soci:
            self.console("PAUSE")
            try:
                waiter = self.start_waiter(url)
            finally:
                self.console("RESUME")
            self.assert_ends(waiter, 0)


class Mysql(Logins):
    server = "LEASEHOLD_TEST_MYSQL"
    sql = busy.Mysql.sql
    in_clear = "?ssl-mode=disabled"

    def url(self, port):
        return f"mysql://lease:lease@127.0.0.1:{port}/lease"

    def create_table(self):
        self.world.url = self.url(urlsplit(os.environ[self.server]).port)
        self.call("schema", "apply")

    def status(self, name):
        return int(self.sql(f"show global status like '{name}'").split()[1])

    # contract 494
    def test_a_start_needs_one_login(self):
        looks = iter(range(2))
        self.assert_one_login(lambda: self.status("Connections") - next(looks))

    # contract 460, 491
    def test_logins_that_wait_for_the_greeting_are_few_and_finished(self):
        """A relay holds the first three logins back."""
        door = self.door()
        door.settimeout(10 * worlds.PATIENCE)
        aborted = self.status("Aborted_connects")
        url = self.url(door.getsockname()[1]) + self.in_clear
        waiter = self.start("waiter", "lock", "-w", "600", "x", *BRIEF[2:],
                            "-s", url, "--", "sleep", "600")
        links = [(door.accept()[0], worlds.now()) for _ in range(3)]
        # The test may have noticed the first one late.
        self.assertGreater(links[2][1] - links[0][1], 4)
        port = urlsplit(os.environ[self.server]).port
        sent = [b""] * len(links)

        def pass_on(source, target, index=None):
            with contextlib.suppress(OSError):
                while data := source.recv(65536):
                    if index is not None:
                        sent[index] += data
                    target.sendall(data)
        for i, (link, _) in enumerate(links):
            other = socket.create_connection(("127.0.0.1", port))
            for x in link, other:
                self.addCleanup(x.close)
            for words in (link, other, i), (other, link):
                threading.Thread(target=pass_on, args=words,
                                 daemon=True).start()
        quit_command = b"\1\0\0\0\1"
        worlds.wait_for(
            lambda: all(sent) and sum(
                x.endswith(quit_command) for x in sent) >= 2, 6,
            "three logins, of which two quit")
        self.assertIsNone(waiter.poll())
        self.assertEqual(self.status("Aborted_connects"), aborted)

    # contract 459
    def test_a_full_server_is_known_by_its_code_in_any_language(self):
        door = self.door()
        self.addCleanup(door.shutdown, socket.SHUT_RDWR)
        error = b"\xff" + struct.pack("<H", 1040) + b"Zu viele Verbindungen"

        def serve():
            with contextlib.suppress(OSError):
                while True:
                    with door.accept()[0] as link:
                        link.sendall(struct.pack("<I", len(error)) + error)
        threading.Thread(target=serve, daemon=True).start()
        self.start_waiter(self.url(door.getsockname()[1]))

    def test_a_start_does_not_wait_for_a_database(self):
        self.sql("grant all on absent.* to lease")
        self.assert_misconfigured(
            re.sub("(/|dbname=)lease(?!:)", r"\1absent", self.world.url),
            "Unknown database")

    def test_a_port_that_never_answers_is_not_waited_out(self):
        self.call("lock", *BRIEF, "-s", self.url(self.door().getsockname()[1]),
                  "x", "--", "true", code=UNAVAILABLE)


class SociMysql(Mysql):
    in_clear = ""

    def url(self, port):
        return (f"soci:mysql://host=127.0.0.1 port={port} dbname=lease "
                "user=lease password=lease table=through_soci")


class Redis(Logins):
    server = "LEASEHOLD_TEST_REDIS"

    # contract 494
    def test_a_start_needs_one_login(self):
        admin = busy.RedisLink(self)

        def count():
            admin.send("INFO stats")
            return next(int(found[1]) for line in admin.stream
                        if (found := re.match(r"total_conn\w+:(\d+)", line)))
        self.assert_one_login(count)

    # contract 499
    def test_only_an_operators_list_scans_the_database(self):
        admin = busy.RedisLink(self)
        admin.require("SELECT " + urlsplit(self.world.url).path[1:])
        admin.require("SET leasehold_leases:lease:foreign x")
        admin.require("CONFIG RESETSTAT")
        for places in (), ("--places", "2"):
            self.call("lock", *places, "x", "--", "true")
        admin.send("INFO commandstats")
        said = "".join(itertools.takewhile(str.strip, admin.stream))
        self.assertIn("cmdstat_evalsha", said)
        self.assertNotIn("cmdstat_scan", said)
        self.assertIn("foreign", self.call("list").err)

    # contract 495
    def test_a_lock_that_times_out_gives_its_late_grant_back(self):
        """A relay delays the answer to the first attempt after a release."""
        door, port = self.door(), urlsplit(self.world.url).port
        self.addCleanup(door.shutdown, socket.SHUT_RDWR)
        holder = self.start("holder", "lock", "late", "--", "sh", "-c",
                            "echo held; exec sleep 600")
        self.await_text("holder", "held")
        is_slow = threading.Event()

        def pass_on(source, target, is_answer):
            with source, contextlib.suppress(OSError):
                while data := source.recv(65536):
                    if is_answer and is_slow.is_set() and b"waiter" in data:
                        is_slow.clear()
                        time.sleep(max(began + 6 - worlds.now(), 0))
                    target.sendall(data)

        def relay():
            with contextlib.suppress(OSError):
                while True:
                    near = door.accept()[0]
                    far = socket.create_connection(("127.0.0.1", port))
                    for words in (near, far, False), (far, near, True):
                        threading.Thread(target=pass_on, args=words,
                                         daemon=True).start()
        threading.Thread(target=relay, daemon=True).start()
        waiter = self.start(
            "waiter", "lock", "-w", "3", "--ttl", "5m", "--timeout", "60s",
            "late", "-s", self.world.url.replace(
                f":{port}", f":{door.getsockname()[1]}"), "--", "true")
        self.await_text("waiter", "waiting")
        began = worlds.now()
        is_slow.set()
        holder.terminate()
        self.assert_ends(waiter, 75)
        holder.wait()
        self.call("lock", "-n", "late", "--", "true")

    def test_a_clean_restart_is_not_called_a_loss(self):
        self.world.url += "?&"["?" in self.world.url] + "tokens=counter"
        self.call("run", "w", "--", "true")
        for step in "stop", "start":
            subprocess.check_call([os.environ[self.server + "_SERVER"], step])
        self.await_service_quietly()
        said = self.call("run", "w", "--", "true").err
        self.assertIn("as after every restart", said)
        self.assertNotIn("lost", said)

    def await_service_quietly(self):
        worlds.wait_for(lambda: self.world.run("list").code == 0, 6, "Redis")


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
