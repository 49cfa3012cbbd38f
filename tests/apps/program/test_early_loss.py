# SPDX-License-Identifier: Apache-2.0
"""A lease is lost between its grant and the start of its command."""

import threading

import test_run
from proxies import Proxy
from worlds import wait_for


class EarlyLoss(test_run.RunTest):
    stores = ("postgres",)

    def start_and_lose(self, verb):
        """Breaks the lease while the program checks for pauses and handovers,
        right after the grant."""
        has_asked, is_granted, is_lost = (threading.Event() for _ in range(3))

        def look(request):
            if b"early-loss" in request:
                has_asked.set()
            elif has_asked.is_set() and b"leasehold:wish/" in request:
                is_granted.set()
                is_lost.wait()

        proxy = Proxy(self.world.url, look)
        self.addCleanup(proxy.close)
        self.addCleanup(is_lost.set)
        process = self.start(
            "early-loss", "--ttl", "2m", "--renew", "200ms",
            "--timeout", "30s", "--on-lost", 'echo >"$OUT/lost"',
            "--report", self.world.path("report"),
            "--", "sh", "-c", 'echo >"$OUT/starts"',
            verb=verb, env={"LEASEHOLD_STORE": proxy.url})
        wait_for(is_granted.is_set, 10, "a grant")
        self.world.break_lease("early-loss")
        self.await_file("lost")
        is_lost.set()
        return process

    def test_run_says_so_and_starts_nothing(self):
        got = self.end_of(self.start_and_lose("run"))
        self.assertEqual(got.code, 79, got.err)
        self.assertIn("the command was not started", got.err)
        self.assertEqual([x["cause"] for x in self.report()], ["lost"])
        self.assertFalse(self.world.read("starts"))

    def test_lead_stands_by_and_leads_later(self):
        process = self.start_and_lose("lead")
        self.await_file("starts")
        process.terminate()
        self.assertEqual(self.end_of(process).code, 0)
        self.assertEqual(self.report()[0]["cause"], "lost")
