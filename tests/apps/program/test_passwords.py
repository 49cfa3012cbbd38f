# SPDX-License-Identifier: Apache-2.0
"""Passwords in files and from commands, and what happens when they change."""

import json
import os
import signal
import subprocess

import accounts
import worlds
from worlds import is_alive, wait_for

FIRST = "hunter2-first"


class PasswordTest(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        self.account = accounts.KINDS[worlds.STORE]()
        self.account.create()
        self.url = self.account.url()
        self.change(FIRST)
        self.publish(FIRST)

    def change(self, password):
        """Changes the password on the server."""
        self.account.set_password(password)
        self.account.cut()
        self.world.url = self.account.url(password)

    def publish(self, password):
        """Writes the new password to the files. The password file is swapped
        in the way that Kubernetes does it."""
        world = self.world
        world.number += 1
        os.symlink(world.write(f"v{world.number}", password + "\r\n"),
                   world.path("link"))
        os.rename(world.path("link"), world.path("password"))
        world.write("url", f"# staging\n\n{self.account.url(password)}\n\n")

    def config(self, name="c", **store):
        store = {key.replace("_", "-"): x for key, x in store.items()}
        return self.world.write(name + ".yaml", json.dumps({
            "version": 1,
            "store": {"schema": "apply", "timeout": "10s", **store},
            "defaults": {"ttl": "30s", "renew": "200ms",
                         "retry": {"max": "200ms"}},
            "pools": [{"name": name, "work": {"list": [name]},
                       "run": {"command": ["sleep", "999"]}}]}))

    def hold(self, name="c", **store):
        pool = self.world.pool(self.config(name, **store), args=["-v"])
        pool.await_event("renewed")
        return pool

    def await_renewals(self, *names):
        for name in names:
            before = self.world.show(name)["expires_at"]
            wait_for(lambda: self.world.show(name)["expires_at"] != before, 5,
                     lambda: "\n".join(x.told() for x in self.world.pools))

    def await_refusal(self, pool, text):
        seen = len(pool.having("renew_failing"))
        wait_for(lambda: text in str(pool.having("renew_failing")[seen:]), 5,
                 pool.told)

    def finish(self, pool):
        self.assertEqual(len(pool.having("acquired")), 1, pool.told())
        self.assertEqual(pool.stop(), 0, pool.told())
        self.assertNotIn("hunter2", str([pool.events, pool.lines, pool.other]))

    def expect(self, code, text, *args):
        got = self.world.run(*args, store=False)
        self.assertEqual(got.code, code, got.err)
        self.assertIn(text, got.out + got.err)
        self.assertNotIn("hunter2", got.out + got.err)


class Rotation(PasswordTest):
    stores = tuple(accounts.KINDS)

    def test_twenty_rotations_with_cut_connections_cost_no_lease(self):
        path = self.world.path("password")
        pools = [self.hold("a", url_file="url"),
                 self.hold("b", url=self.url, password_file="password"),
                 self.hold("c", url=self.url, password_command=["cat", path])]
        waiter = self.world.spawn(
            [worlds.PROGRAM, "run", "a", "--wait", "10m", "-s",
             f"{self.url}&password-file={path}", "--", "true"],
            env=self.world.environment({}), stderr=subprocess.PIPE)
        self.addCleanup(waiter.stderr.close)
        next(line for line in waiter.stderr if b"held" in line)
        for turn in range(20):
            password = (f'hunter2-{turn}:5432/?A=b&c=%2F+{self.account.space}'
                        + '"@#$' + self.account.padding)
            if turn % 10 == 5:
                self.change_before_the_files(password, pools)
            else:
                self.publish(password)
                self.change(password)
            self.await_renewals("a", "b", "c")
        for pool in pools:
            self.finish(pool)
        told = waiter.communicate(timeout=100)[1]
        self.assertEqual(waiter.returncode, 0, told)

    def change_before_the_files(self, password, pools):
        self.change(password)
        self.expect(77, "", "list", "-c", self.world.path("b.yaml"))
        for pool in pools:
            self.await_refusal(pool, "waiting for a new password")
        self.publish(password)


class PlainLocks(PasswordTest):
    stores = ("postgres", "mysql", "redis")

    def test_plain_locks_take_a_password_file(self):
        self.expect(0, "", "lock", "w", "-c", self.config(
            url=self.url + "&layout=locks&password-file=password"),
            "--", "true")


class Sources(PasswordTest):
    stores = ("postgres",)

    def command(self, text):
        return {"url": self.url, "password_command": [self.world.script(text)]}

    def test_hup_takes_a_new_user_though_the_old_one_still_works(self):
        pool = self.hold(url_file="url")
        other = accounts.Postgres()
        other.ask(f"create user {other.name} in role {self.account.name}")
        other.set_password(FIRST)
        self.world.write(
            "url", self.world.url.replace(self.account.name, other.name, 1))
        pool.send(signal.SIGHUP)
        pool.await_event("reload")
        self.account.cut()
        wait_for(lambda: other.name in other.ask(
            "select usename from pg_stat_activity"), 5, pool.told)
        self.assertFalse(pool.having("restart_needed"))

    def test_the_password_for_another_server_is_not_used(self):
        pool = self.hold(url_file="url")
        self.world.write("url", self.account.url("hunter2-new").replace(
            "127.0.0.1", "localhost"))
        self.change("hunter2-new")
        self.await_refusal(pool, "names another server")

    def test_a_given_store_gets_the_password_only_if_it_is_meant(self):
        def apply(code, given, **store):
            self.expect(code, "", "schema", "apply", "-s", given, "-c",
                        self.config(password_file="password", **store))

        apply(0, self.url, url=self.url)
        apply(0, self.url)
        apply(77, self.url, url=self.url.replace("127.0.0.1", "localhost"))
        apply(77, self.url, url_file="missing")
        self.publish("hunter2-wrong")
        apply(0, self.world.url)

    def test_a_pipe_is_read_once(self):
        for text, store in (
                (self.world.url, {"url_file": "/dev/stdin"}),
                (FIRST, {"url": self.url, "password_file": "/dev/stdin"})):
            got = self.world.run("schema", "apply", "-c", self.config(**store),
                                 stdin=text.encode(), store=False)
            self.assertEqual(got.code, 0, got.err)

    def test_a_command_may_be_slower_than_the_store_and_runs_once(self):
        token = "hunter2-" + "%2F&=+/" * 300
        self.change(token)
        config = self.config(**self.command(
            f"echo >>$OUT/runs; sleep 999 & sleep 4; echo '{token}'"))
        for words in "config show", "config check", "schema print":
            self.expect(0, "", *words.split(), "-c", config)
        self.expect(0, "no leases yet", "list", "--timeout=3s", "-c", config)
        self.assertEqual(len(self.world.lines("runs")), 1)

    def test_a_command_that_fails_is_named_but_not_quoted(self):
        for script, text in (
                ("echo hunter2; echo hunter2 >&2; exit 3", "exited with 3"),
                ("kill $$", "signal TERM"), ("true", "is empty"),
                ("echo hunter2; echo more", "has 2 lines"),
                ("yes hunter2", "printed more than")):
            self.expect(69, text, "list", "-c",
                        self.config(**self.command(script)))

    def test_a_command_that_hangs_is_killed_and_costs_no_lease(self):
        pool = self.hold(**self.command("cat $OUT/password"))
        self.command("sleep 999 & echo $! >$OUT/pid; wait")
        pool.send(signal.SIGHUP)
        pool.await_event("reload")
        self.account.cut()
        pid = wait_for(lambda: self.world.lines("pid"), 5, pool.told)[0]
        self.await_renewals("c")
        self.expect(69, "did not end within 10s", "list", "-c",
                    self.world.path("c.yaml"))
        wait_for(lambda: not is_alive(pid), 5, "the end of the command")
        self.finish(pool)

    def test_mistakes_are_found_without_a_login(self):
        file = {"password_file": "password"}
        for text, store in (
                ("both set", {**file, "password_command": ["true"]}),
                ("has a password too", {**file, "url": self.world.url}),
                ("has no password", {**file, "url": "sqlite:x.db"}),
                ("cannot be read", {"password_file": "missing"}),
                ("cannot be read", {"url": self.url + "&password-file=no"}),
                ("has 2 lines", {"password_file": "url"}),
                ("missing", {"password_command": ["./missing", "hunter2"]}),
                ("never starts", {"url": self.url + "&password-command=x"})):
            self.expect(78, text, "config", "check", "-c",
                        self.config(**{"url": self.url, **store}))
        self.expect(0, "good", "config", "check", "-c", self.config(
            url="redis://127.0.0.1?sentinel=m&sentinel-password-file=password"
                "&password-file=password&replicas=1"))
        self.expect(0, '[echo, "***"]', "config", "show", "-c", self.config(
            url=self.url, password_command=["echo", "hunter2"]))
