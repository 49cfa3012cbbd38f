# SPDX-License-Identifier: Apache-2.0
"""A rolling upgrade and back.

LEASEHOLD_TEST_RELEASED is the path of a program that knows no fleets.
"""

import os

import fleets

RELEASED = os.environ.get("LEASEHOLD_TEST_RELEASED")


class RollingUpgrade(fleets.FleetTest):
    stores = set(fleets.ALL_STORES) - {"etcd"} if RELEASED else ()

    def create_table(self):
        self.assert_ends(self.start("owner", "schema", "apply", "-s",
                                    self.owner_url(), program=RELEASED), 0)

    def old_pool(self, holder):
        path = self.config(work="tuvw", renew="200ms", pool={"max-held": 2})
        return self.start(holder, "pool", "-c", path, program=RELEASED)

    def test_no_run_is_doubled_and_no_progress_lost(self):
        more = {"work": "tuvw", "contact": "new", "pool": {"share": "move"}}
        a, b = map(self.old_pool, "ab")
        self.await_running(a=2, b=2)
        a.terminate()
        c = self.pool("c", **more)
        self.await_running(c=2, b=2)
        if not self.world.url.startswith("redis"):
            c.await_event("schema_outdated")
            run = "run", "x", "-c", self.config()
            self.assertEqual(self.call(*run, "--", "true").err, "")
            got = self.call(*run, "--at-most-every=1h", "--", "true", code=65)
            self.assertIn("schema apply", got.err)
            self.call("pool", self.config(pool={"schedule": "@daily"}),
                      code=65)
        self.assertRegex(self.call("pause", "--all").out, r" b +unknown")
        self.call("resume", "--all")
        got = self.call("handover", "--from", "b", "--wait", "3s", code=1)
        self.assertEqual(got.out.count("ignored"), 2)
        super().create_table()
        d = self.pool("d", **more)
        self.await_members("c", "d")
        b.terminate()
        self.await_running(c=2, d=2)
        self.call("handover", "--from", "c")
        self.await_running(d=4)
        self.assertEqual(self.call("where", "w").out, "new\n")
        for holder, new in ("e", c), ("f", d):
            self.old_pool(holder)
            self.assertEqual(new.stop(), 0)
            self.assertEqual(new.having("lost") + new.having("backoff"), [])
        self.await_running(e=2, f=2)
        self.call("where", "w", code=1)
        for old in a, b:
            self.assert_ends(old, 0)
        for work in "tuvw":
            counts = [int(x.split()[3]) for x in self.world.lines("starts")
                      if x[0] == work]
            self.assertEqual(counts, list(range(len(counts))))
