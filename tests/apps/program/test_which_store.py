# SPDX-License-Identifier: Apache-2.0
"""Which store a command uses, and that it never takes one for another."""

import json
import os
import re
import shutil
import signal
import subprocess
import uuid
from urllib.parse import urlsplit

import worlds
from proxies import Proxy
from worlds import descendants, wait_for

SERVERS = "postgres", "mysql", "redis", "etcd"


class VariableAndFile(worlds.ProgramTest):
    stores = "sqlite", *SERVERS

    def setUp(self):
        super().setUp()
        if worlds.STORE == "mysql":
            # The usual user cannot create tables.
            self.world.url = (os.environ["LEASEHOLD_TEST_MYSQL"]
                              + "?table=" + self.world.table)

    def other_store(self):
        if worlds.STORE == "sqlite":
            return "sqlite:" + self.world.path("other.db")
        return self.world.url + "_other"

    def with_variable(self, url, *words):
        return self.world.run(*words, env={"LEASEHOLD_STORE": url})

    # contract 551
    def test_each_command_refuses_two_stores(self):
        ran = self.world.path("ran")
        path = self.world.config(command=["touch", ran])
        other = self.other_store()
        for url in self.world.url, other:
            self.assertEqual(
                self.with_variable(url, "schema", "apply").code, 0)
        for words in (["pool"], ["node", "--listen", "127.0.0.1:0"], ["list"],
                      ["config", "check"], ["config", "show"],
                      ["schema", "apply"], ["run", "w", "--", "touch", ran]):
            got = self.with_variable(other, "-c", path, *words)
            self.assertEqual((got.code, got.out), (78, ""), got.err)
            self.assertRegex(got.err, "LEASEHOLD_STORE names .* which is "
                                      "another one; unset .* --store")
        self.assertFalse(os.path.exists(ran))
        got = self.with_variable(self.world.url, "-c", path, "-s", other,
                                 "run", "w", "--", "true")
        self.assertEqual((got.code, got.err), (0, ""))
        self.assertEqual(self.with_variable(other, "show", "w").code, 0)
        self.assertEqual(self.world.run("show", "w").code, 1)

    def test_another_url_of_the_store_works(self):
        path = self.world.config(command=["true"])
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        os.symlink(".", self.world.path("link"))
        url = (self.world.url + "&history=5" if worlds.STORE != "sqlite"
               else "sqlite:" + self.world.path("link/leases.db"))
        # They race to give the store its identity.
        crowd = [self.world.spawn(
            [worlds.PROGRAM, "-c", path, "run", f"w{n}", "--", "true"],
            env=self.world.environment({"LEASEHOLD_STORE": url}),
            stderr=subprocess.PIPE) for n in range(6)]
        for x in crowd:
            self.assertEqual((x.communicate()[1], x.returncode), (b"", 0))
        self.assertEqual(self.world.run("list", "-o", "name").out.split(),
                         [f"w{n}" for n in range(6)])


class UnknownStores(worlds.ProgramTest):
    def test_the_copy_of_a_file_is_another_store(self):
        self.assertEqual(self.world.run("run", "w", "--", "true").code, 0)
        shutil.copy(self.world.path("leases.db"), self.world.path("copy.db"))
        path = self.world.config(command=["true"], url="sqlite:copy.db")
        self.assertEqual(self.world.run("list", "-c", path).code, 78)

    def test_a_node_does_not_take_nodes_for_its_database(self):
        path = self.world.write("node.yaml", json.dumps({
            "version": 1, "store": {"url": self.world.url, "schema": "apply"},
            "network": {"listen": "127.0.0.1:0"}}))
        with open(self.world.path("log"), "w") as log:
            self.world.spawn([worlds.PROGRAM, "node", "-c", path], stderr=log)
        address = worlds.wait_for(lambda: re.search(
            r"node_listening.*?(127.0.0.1:\d+)\D",
            self.world.read("log").decode()), 6, "the node")[1]
        got = self.world.run("node", "-c", path, env={
            "LEASEHOLD_STORE": f"leasehold://{address}"})
        self.assertEqual(got.code, 78, got.err)
        self.assertIn("replace the database", got.err)

    def test_a_reload_tells_that_the_file_names_another_store(self):
        path = self.world.config(command=["true"], name="pool.yaml")
        pool = self.world.pool(path, env={"LEASEHOLD_STORE": self.world.url})
        pool.await_event("released")
        self.world.config(command=["true"], name="pool.yaml", url="sqlite:b")
        pool.send(signal.SIGHUP)
        pool.await_event("restart_needed")

    def test_a_store_that_cannot_be_read_is_not_passed_over(self):
        away = self.world.config(command=["true"], url="redis://127.0.0.1:1")
        unset = self.world.config(command=["true"], url="${NO_SUCH_URL}")
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        for path, code, why in ((away, 69, "may be another one"),
                                (unset, 78, "NO_SUCH_URL")):
            got = self.world.run("list", "-c", path)
            self.assertEqual(got.code, code, got.err)
            self.assertIn(why, got.err)
            got = self.world.run("list", "-c", path, "-s", self.world.url)
            self.assertEqual(got.code, 0, got.err)


class Nested(worlds.ProgramTest):
    # contract 552
    def test_the_inner_command_has_the_store_in_any_folder(self):
        inner = "cd / && leasehold lock a -- leasehold run inner -- echo done"
        for outer in (["run", "r"], ["lock", "l"], ["lead", "e", "--once"],
                      ["each", "lines", "--once"]):
            got = self.world.run(
                *outer, "--", "sh", "-c", inner, stdin=b"line\n",
                env={"LEASEHOLD_STORE": "sqlite:leases.db"},
                prefix=["env", "-C", self.world.folder])
            self.assertEqual((got.code, got.out), (0, "done\n"), got.err)
        got = self.world.run("history", "inner", "-o", "ndjson")
        self.assertEqual(got.out.count("succeeded"), 4, got.out)

    def test_an_option_a_variable_or_a_file_comes_first(self):
        other = "sqlite:" + self.world.path("other.db")
        path = self.world.config(command=["true"], url=other)
        got = self.world.run("lock", "outer", "--", "sh", "-ec", f"""
            leasehold run a -s {other} -- true
            LEASEHOLD_STORE={other} leasehold run b -- true
            leasehold run c -c {path} -- true""")
        self.assertEqual(got.code, 0, got.err)
        got = self.world.run("list", "-s", other, "-o", "name")
        self.assertEqual(got.out.split(), ["a", "b", "c"])

    def test_a_relative_file_of_soci_is_found_from_another_folder(self):
        for words in (["schema", "apply"],
                      ["lock", "a", "--", "env", "-C", "/",
                       "leasehold", "run", "w", "--", "true"], ["show", "w"]):
            got = self.world.run("-s", "soci:sqlite3://db=soci.db", *words,
                                 prefix=["env", "-C", self.world.folder])
            self.assertEqual(got.code, 0, got.err)

    def test_the_command_of_a_pool_gets_no_store(self):
        pool = self.world.pool(self.world.config(
            command=["sh", "-c", 'leasehold list 2>&1; echo "code $?"']))
        pool.await_line("the commands of a pool do not inherit its store")
        pool.await_line("code 64")


class NestedOnAServer(worlds.ProgramTest):
    stores = ("postgres",)

    def test_the_table_and_the_source_of_the_password_are_passed_on(self):
        self.world.write("password", "lease\n")
        url = os.environ["LEASEHOLD_TEST_POSTGRES"].replace(":lease@", "@")
        for key, value in (("password-file", "password"),
                           ("password-command", ["cat", "password"])):
            self.world.write("store.yaml", json.dumps({"version": 1, "store": {
                "url": url, "table": self.world.table, "schema": "apply",
                key: value}}))
            got = self.world.run(
                "lock", "outer", "-c", "store.yaml", "--", "env", "-C", "/",
                "leasehold", "run", key, "--", "true", store=False,
                prefix=["env", "-C", self.world.folder])
            self.assertEqual(got.code, 0, got.err)
            self.assertEqual(self.world.show(key)["exit"], "finished")

    def test_variables_of_libpq_lead_to_no_other_store(self):
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        for url, code in ((self.world.url, 0),
                          (self.world.url.replace("/lease?", "/?"), 78)):
            got = self.world.run(
                "-s", url, "lock", "a", "--", "env", "PGDATABASE=postgres",
                "leasehold", "list", env={"PGDATABASE": "lease"})
            self.assertEqual(got.code, code, got.err)
        self.assertIn('"PGDATABASE=lease" to "PGDATABASE=postgres"', got.err)

    # contract 552
    def test_no_command_line_shows_the_password(self):
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        work = self.world.script('touch "$OUT/began"; exec sleep 60')
        outer = self.world.spawn(
            [worlds.PROGRAM, "lock", "a", "--", "leasehold", "lock", "b",
             "-s", self.world.url, "--", "sh", "-c",
             f"exec leasehold lock c -s '{self.world.url}' -- "
             f"leasehold lock d -- {work}"],
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url}))
        wait_for(lambda: os.path.exists(self.world.path("began")), 20,
                 lambda: "the command has not begun")
        lines = []
        for pid in outer.pid, *descendants(outer.pid):
            with open(f"/proc/{pid}/cmdline") as f:
                lines.append(f.read())
        self.assertEqual(sum("\0lock\0" in x for x in lines), 4, lines)
        self.assertNotIn("lease:lease", "".join(lines))


class SeveralHosts(worlds.ProgramTest):
    """Each host is a proxy to the same server. One leads to another
    database, whose name it writes into the login."""

    stores = ("postgres",)

    def setUp(self):
        super().setUp()
        self.other = uuid.uuid4().hex[:5]
        self.admin(f'create database "{self.other}" owner lease')
        self.addCleanup(self.admin,
                        f'drop database "{self.other}" with (force)')

    def admin(self, sql):
        subprocess.run(
            ["psql", "-qc", sql, os.environ["LEASEHOLD_TEST_POSTGRES_ADMIN"]],
            check=True)

    def redirect(self, request):
        return request.replace(b"database\0lease\0",
                               f"database\0{self.other}\0".encode())

    def hosts(self, url):
        """Returns three hosts, of which the second has the other database,
        and a URL with all three."""
        hosts = Proxy(url), Proxy(url, change=self.redirect), Proxy(url)
        for x in hosts[:2]:
            got = self.world.run("schema", "apply", "-s", x.url)
            self.assertEqual(got.code, 0, got.err)
        self.addCleanup(hosts[1].close)
        return hosts, url.replace(
            urlsplit(url).netloc.partition("@")[2],
            ",".join(urlsplit(x.url).netloc.partition("@")[2] for x in hosts))

    def check_that_it_stays(self, parameters):
        hosts, url = self.hosts(
            self.world.url + "&sslmode=disable" + parameters)
        for words in ["lock", "w", "--", "echo"], ["schema", "check"]:
            got = self.world.run("-s", url, *words)
            self.assertEqual((got.code, got.out), (78, ""), got.err)
            self.assertIn("have different stores", got.err)
        hosts[1].change = lambda request: b"no login"
        pool = self.world.pool(self.world.config(
            command=["true"], url=url, ttl="60s"))
        pool.await_event("released")
        hosts[1].change = self.redirect
        hosts[0].close()
        hosts[0].cut()
        runs = len(pool.having("released"))
        pool.await_event("released", count=runs + 3, limit=20)
        self.assertTrue(hosts[2].requests)
        hosts[2].close()
        hosts[2].cut()
        wait_for(lambda: "has another store" in pool.told(), 20, pool.told)
        got = self.world.run("list", "--reserved", "-o", "name",
                             "-s", hosts[1].url)
        self.assertEqual((got.code, got.out), (0, ""), got.err)

    # contract 550
    def test_a_pool_skips_the_host_of_another_store(self):
        self.check_that_it_stays("")

    def test_so_it_does_with_plain_locks(self):
        self.check_that_it_stays("&layout=locks")
