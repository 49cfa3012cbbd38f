# SPDX-License-Identifier: Apache-2.0
"""`hold(..., time_limit=...)`."""

import asyncio
from datetime import timedelta

import leasehold
from holders import LONG, HolderTest


class TimeLimits(HolderTest):
    def assert_overdue(self, run):
        self.assertEqual(run["ending"], "failed")
        self.assertIn("time limit", str(run))

    def test_a_block_within_its_limit_succeeds(self):
        with self.leases.hold("w", time_limit=timedelta(hours=1)) as job:
            self.assertTrue(job.sleep(timedelta(milliseconds=1)))
        self.assertTrue(self.successor().prior.completed)

    def test_a_late_block_may_store_its_progress_and_then_fails(self):
        with self.assertRaisesRegex(leasehold.TimedOut, "time limit of 1s"):
            with self.leases.hold("w", time_limit=1, grace=LONG,
                                  afresh=True) as job:
                self.assertFalse(job.sleep(LONG))
                self.assertEqual(job.stop_reason, "timeout")
                job.checkpoint(7)
        self.assert_overdue(self.last_run())
        self.assertEqual(self.successor().state, 7)

    def test_a_hung_block_loses_its_lease_also_after_a_stop(self):
        for work in "w", "stopped":
            leases = self.open(ttl=6)
            with self.assertRaises(leasehold.TimedOut):
                with leases.hold(work, time_limit=1, grace=0) as job:
                    if work == "stopped":
                        leases.stop()
                    self.assertFalse(self.successor(work).prior.completed)
                    job.checkpoint(1)
            self.assert_overdue(self.command(
                "history", work, "-o", "json").json()["runs"][1])

    def test_the_grace_does_not_shorten_a_stop(self):
        with self.leases.hold("w", time_limit=LONG, grace=0) as job:
            self.leases.stop()
            asyncio.run(asyncio.sleep(3))
            job.checkpoint(1)
            job.complete()
        self.assertTrue(self.successor().prior.completed)

    def test_a_late_task_is_cancelled(self):
        async def work():
            with self.assertRaises(leasehold.TimedOut):
                async with self.leases.hold("w", time_limit=1,
                                            grace=LONG) as job:
                    try:
                        await asyncio.sleep(LONG)
                    finally:
                        await job.checkpoint(7)
            self.assertEqual(asyncio.current_task().cancelling(), 0)

        asyncio.run(work())
        self.assert_overdue(self.last_run())
        self.assertEqual(self.successor().state, 7)
