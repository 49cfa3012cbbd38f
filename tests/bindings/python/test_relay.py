# SPDX-License-Identifier: Apache-2.0
"""A thousand handovers and losses between threads, tasks and gunicorn."""

import collections
import itertools
import json
import signal
import sys
import time
from types import SimpleNamespace

import relay_holder
import worlds
from holders import LONG, HolderTest
from relay_holder import TTL, UNITS


class Relay(HolderTest):
    def start_holders(self):
        script = relay_holder.__file__
        errors = self.enterContext(open(self.world.path("errors"), "a"))
        return [
            self.world.spawn([sys.executable, *words], env=self.environment(),
                             stderr=errors)
            for words in ([script, "threads"], [script, "asyncio"],
                          [script, "asyncio"],
                          ["-m", "gunicorn", "-c", script, "--workers=2",
                           "--bind=unix:" + self.world.path("http"),
                           "wsgiref.simple_server:demo_app"])]

    def hand_over(self):
        self.world.run("handover", *UNITS)

    def fence(self):
        for unit in UNITS:
            if holder := self.leases.holder(unit):
                self.world.run("break", unit, "--yes", "--reason", "test",
                               "--expect-token", str(holder.token))

    def cut_off(self):
        with self.outage():
            time.sleep(TTL)

    def blocks(self):
        return [SimpleNamespace(**json.loads(x))
                for x in self.world.lines("blocks")]

    def has_seen_all(self):
        seen = collections.Counter(
            (x.kind, bool(x.ending)) for x in self.blocks())
        return seen.total() >= 1000 and len(seen) == 6

    def assert_follows(self, first, second):
        both = first, second
        # A checkpoint that was stored after the loss would be ahead of what
        # the successor found.
        self.assertTrue(first.stored <= second.found <= first.tried, both)
        if second.prior[0] != "expired":
            self.assertLess(first.ended, second.began, both)

    def test_no_block_overlaps_a_handover_and_no_late_write_counts(self):
        *holders, gunicorn = self.start_holders()
        faults = itertools.cycle([self.hand_over, self.fence] * 4
                                 + [self.cut_off])
        while not self.has_seen_all():
            worlds.wait_for(lambda: all(map(self.leases.holder, UNITS)), 10,
                            lambda: self.world.read("errors"))
            next(faults)()
        self.world.write("done", "")
        gunicorn.send_signal(signal.SIGTERM)
        codes = {x.wait(LONG) for x in (*holders, gunicorn)}
        self.assertNotIn("Traceback", self.world.read("errors").decode())
        self.assertEqual(codes, {0})
        blocks = sorted(self.blocks(), key=lambda x: (x.unit, x.token))
        for first, second in itertools.pairwise(blocks):
            if first.unit == second.unit:
                self.assert_follows(first, second)
        # The loop may be in the middle of a turn when the lease is lost.
        self.assertLessEqual(max(x.late_steps for x in blocks), 1)
        endings = {x.ending for x in blocks}
        self.assertIn("CancelledError", endings)
        # Within a block, an outage shows only as the loss of the lease.
        self.assertNotIn("Unavailable", endings)
