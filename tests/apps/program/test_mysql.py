# SPDX-License-Identifier: Apache-2.0
"""The program on MySQL, with the users of docs/reference/stores.md."""

import os

import worlds
from worlds import wait_for


class Mysql(worlds.ProgramTest):
    stores = ("mysql",)

    def setUp(self):
        super().setUp()
        owner = os.environ["LEASEHOLD_TEST_MYSQL"]
        for more in "", "&layout=locks":
            self.ok("schema", "apply", "-s",
                    f"{owner}?table={self.world.table}{more and '_locks'}"
                    f"{more}")
            self.ok("schema", "check", "-s", self.world.url
                    + (more and "_locks") + more)

    def ok(self, *args):
        got = self.world.run(*args)
        self.assertEqual(got.code, 0, got.err)
        return got.out

    def test_all_that_the_manual_shows(self):
        self.ok("run", "job", "--", "sh", "-c",
                "echo half | leasehold checkpoint put")
        self.assertEqual(
            self.ok("run", "job", "--no-afresh", "--", "sh", "-c",
                    'cat "$LEASEHOLD_STATE"; echo "$LEASEHOLD_PRIOR_EXIT"'),
            "half\nfinished\n")
        lead = self.world.run("lead", "boss", "--retired-exit", "3", "--",
                              "sh", "-c", "echo first; exit 3")
        self.assertEqual((lead.code, lead.out), (3, "first\n"), lead.err)
        for url in self.world.url, self.world.url + "_locks&layout=locks":
            self.assertEqual(
                self.ok("lock", "l", "-s", url, "--", "echo", "mine"),
                "mine\n")
        self.assertIn("job", self.ok("list"))
        token = str(self.world.show("job")["token"])
        self.ok("forget", "job", "--yes", "--expect-token", token)
        self.assertNotIn("job", self.ok("list"))
        self.ok("bench", "renew", "checkpoint", "--for", "100ms")

    def test_another_pool_goes_on_after_a_crash(self):
        work = self.world.script(
            'n=$(cat "${LEASEHOLD_STATE:-/dev/null}")\n'
            "while n=$((n + 1)); do\n"
            "  echo $n | leasehold checkpoint put || exit\n"
            '  echo $n >>"$OUT/stored"\n'
            "done\n")
        config = self.world.config(command=[work], ttl="3s", renew="500ms",
                                   schema="check")
        first = self.world.pool(config, holder="first")
        first.await_event("acquired")
        second = self.world.pool(config, holder="second")
        second.await_event("starting")
        wait_for(lambda: len(self.stored()) >= 5, 10, first.told)
        first.kill()
        first.await_end()
        took = second.await_event("takeover")
        self.assertEqual((took["prior"], took["prior_holder"]),
                         ("expired", "first"))
        last = len(self.stored())
        wait_for(lambda: len(self.stored()) > last + 3, 10, second.told)
        self.assertEqual(second.stop(), 0)
        # The killed command may have stored one checkpoint that it did not get
        # to note.
        gaps = [b - a for a, b in zip(self.stored(), self.stored()[1:])]
        self.assertLessEqual(set(gaps), {1, 2})
        self.assertLessEqual(gaps.count(2), 1)

    def stored(self):
        return [int(line) for line in self.world.lines("stored")]

    def test_a_wrong_password_is_a_refusal(self):
        url = self.world.url.replace(":pool@", ":wrong@")
        for args in (("list",), ("run", "w", "--", "true"),
                     ("schema", "check")):
            got = self.world.run(*args, env={"LEASEHOLD_STORE": url})
            self.assertEqual(got.code, 77, got.err)
            self.assertIn("Access denied", got.err)
            self.assertNotIn("wrong", got.err)
