# SPDX-License-Identifier: Apache-2.0
"""A password that was given to the program is shown to nobody."""

import socket
import subprocess

import worlds
from worlds import descendants, wait_for

SECRET = "hunter2"
URL = f"postgresql://u:{SECRET}@127.0.0.1:1/x"


class Secrets(worlds.ProgramTest):
    def run_all(self, config, **more):
        for command in (["list"], ["show", "w"], ["schema", "print"],
                        ["schema", "check"], ["schema", "apply"],
                        ["config", "check"], ["pool"], ["pool", "-v"],
                        ["list", "-o", "json", "-v"], ["list", "--bad"],
                        ["watch"], ["verify", "w", "1"],
                        ["break", "w", "--expect-token", "1", "--reason", "r",
                         "--yes"],
                        ["sweep", "--older", "1d", "--yes"],
                        ["checkpoint", "get", "w"],
                        ["__complete", "show", ""]):
            got = self.world.run(*command, *config, store=False, **more)
            self.assertNotIn(SECRET, got.out + got.err, command)
            yield got

    def test_messages(self):
        urls = [URL, URL + f"?sslpassword={SECRET}",
                f"postgresql://u@127.0.0.1:1/x?password={SECRET}",
                # Not quite right.
                f"postgresql://u:{SECRET}@127.0.0.1:port/x",
                f"postgresql://u:{SECRET}#@127.0.0.1/x",
                f"postgresql://u:{SECRET}%@127.0.0.1/x",
                f"postgresql://u:a/{SECRET}@127.0.0.1/x",
                f"postgresql:u:{SECRET}@h/x", f"mysql://u:{SECRET}@h/x",
                f"u:{SECRET}@h/x"]
        for url in urls:
            self.world.write("url", url + "\n")
            plain = self.world.config(command=["true"], url=url,
                                      schema="check", timeout="1s")
            from_file = self.world.write("file.yaml", """version: 1
store: {url-file: url, timeout: 1s}
defaults: {ttl: 3s}
pools: [{name: p, work: {list: [w]}, run: {command: ["true"]}}]
""")
            from_variable = self.world.write("var.yaml", """version: 1
store: {url: "${MY_URL}", timeout: 1s}
defaults: {ttl: 3s}
pools: [{name: p, work: {list: [w]}, run: {command: ["true"]}}]
""")
            # Each URL in one way, and the first in all ways.
            ways = [["-c", plain], ["-c", from_file], ["-c", from_variable]]
            if url != URL:
                ways = [ways[len(url) % 3]]
            for config in ways:
                good = [x.code for x in self.run_all(
                    config, env={"MY_URL": url})]
                self.assertNotIn(70, good)
            for _ in self.run_all([], env={"LEASEHOLD_STORE": url}):
                pass

    def test_a_url_in_the_wrong_place(self):
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        for url in (URL, URL.replace(SECRET, SECRET + "x" * 80),
                    f"postgresql://u@h/x?password={SECRET}",
                    f"postgresql://u@h/x?pass%77ord={SECRET}",
                    f"postgresql://u@h/x?password=a&{SECRET}=b",
                    f"redis://{SECRET}@h/0"):
            for args in ([url], ["list", "a", url], ["status", "--via", url],
                         ["show", url], ["run", "w", url, "--", "true"],
                         ["list", "-o", url], ["verify", "w", url],
                         ["config", "explain", url], ["list", "-c", url]):
                got = self.world.run(*args)
                self.assertNotEqual(got.code, 0)
                self.assertIn("***", got.err)
                self.assertNotIn(SECRET, got.out + got.err, args)


class CommandLine(worlds.ProgramTest):
    def test_others_do_not_read_the_password_there(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            at = f"127.0.0.1:{silent.getsockname()[1]}/x"
            for url in (f"postgresql://u:{SECRET}@{at}",
                        f"postgresql://u@{at}?pass%77ord={SECRET}",
                        f"postgresql://u@{at}?password={SECRET}&sslmode=disable"):
                process = self.world.spawn(
                    [worlds.PROGRAM, "list", "--timeout", "5m", "--store",
                     url], env=self.world.environment({}),
                    stderr=subprocess.DEVNULL)

                def line():
                    with open(f"/proc/{process.pid}/cmdline") as f:
                        return f.read()
                # It reads them itself, first.
                wait_for(lambda: "5m" in line() and SECRET not in line(), 5,
                         line)
                self.assertIn("@" + at, line())


class Children(worlds.ProgramTest):
    stores = ("postgres",)

    def test_a_command_does_not_learn_the_password(self):
        secret = "lease:lease"
        config = self.world.config(
            command=self.worker("heartbeat", "put"),
            url=self.world.url.replace(secret, "lease"))
        self.assertIn(secret, self.world.url)
        pool = self.world.pool(config, holder="a", args=["-v"],
                               env={"LEASEHOLD_STORE": self.world.url})
        wait_for(lambda: self.world.read("puts"), 10, pool.told)
        seen = 0
        for pid in descendants(pool.pid):
            try:
                for name in "cmdline", "environ":
                    with open(f"/proc/{pid}/{name}") as f:
                        self.assertNotIn(secret, f.read())
                    seen += 1
            except OSError:
                continue
        self.assertGreaterEqual(seen, 2)
        self.assertEqual(pool.stop(), 0)
        self.assertNotIn(secret, pool.told())
        self.assertTrue(pool.events)
