# SPDX-License-Identifier: Apache-2.0
"""`async with leases.hold(...)`."""

import asyncio
import signal
import unittest

import leasehold
from holders import LONG, HolderTest


class Tasks(HolderTest, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().slow_callback_duration = LONG

    async def test_tasks_take_turns_without_blocking_the_loop(self):
        async def count():
            async with self.leases.lead("w") as job:
                self.assertIsInstance(job, leasehold.AsyncJob)
                self.assertTrue(await job.sleep(0.001))
                await job.checkpoint((job.state or 0) + 1)

        await asyncio.gather(*(count() for _ in range(60)))
        self.assertEqual(self.successor().state, 60)

    async def test_a_loss_cancels_the_task_also_after_a_stop(self):
        leases = self.open(ttl=4)
        with self.assertRaises(leasehold.LeaseLost) as got:
            async with leases.hold("w") as job:
                leases.stop()
                self.assertFalse(await job.sleep(LONG))
                self.world.break_lease()
                await asyncio.sleep(LONG)
        self.assertIsInstance(got.exception.__context__,
                              asyncio.CancelledError)
        self.assertEqual(asyncio.current_task().cancelling(), 0)

    async def test_a_loss_that_a_child_finds_ends_the_whole_block(self):
        with self.assertRaises(leasehold.LeaseLost):
            async with self.leases.hold("w") as job, asyncio.TaskGroup() as x:
                self.world.break_lease()
                x.create_task(job.checkpoint(1))
                sleeper = x.create_task(asyncio.sleep(LONG))
        self.assertTrue(sleeper.cancelled())

    async def test_a_swallowed_cancellation_does_not_hide_the_loss(self):
        with self.assertRaises(leasehold.LeaseLost):
            async with self.leases.hold("w") as job:
                self.world.break_lease()
                with self.assertRaises(asyncio.CancelledError):
                    await job.checkpoint(1)

    async def test_a_cancellation_from_outside_stays_one(self):
        with self.assertRaises(TimeoutError):
            async with asyncio.timeout(None) as limit, self.leases.hold("w"):
                limit.reschedule(0)
                await asyncio.sleep(LONG)
        self.assertEqual(self.successor().prior, ("abandoned", "stop", "a"))

    async def test_a_task_that_is_cancelled_at_any_moment_keeps_no_lease(self):
        async def work():
            async with self.leases.lead("w") as job:
                await job.checkpoint(1)

        for step in range(100):
            task = asyncio.create_task(work())
            await asyncio.sleep(step / 10000)
            while task.cancel():
                await asyncio.sleep(0)
            async with self.leases.hold("w", timeout=20, poll=0.05,
                                        afresh=True) as job:
                self.assertNotEqual(job.prior.exit, "expired")

    async def test_a_loss_in_the_cleanup_of_a_child_is_no_group(self):
        async def child(job):
            try:
                await job.checkpoint(1)
            finally:
                job.check()

        with self.assertRaises(leasehold.LeaseLost):
            async with self.leases.hold("w") as job, asyncio.TaskGroup() as x:
                self.world.break_lease()
                x.create_task(child(job))

    def test_a_loop_may_outlive_the_main_thread(self):
        self.assertEqual(self.output_of("""
            import threading
            async def main():
                threading.main_thread().join()
                async with leasehold.open().hold("w") as job:
                    await job.checkpoint(1)
            threading.Thread(target=asyncio.run, args=[main()]).start()
            """), "")
        self.assertEqual(self.last_run()["ending"], "succeeded")

    def test_a_frozen_task_takes_no_step_after_its_thaw(self):
        process = self.start("""
            async def main():
                async with leasehold.open(ttl=3).hold("w"):
                    line = asyncio.Event()
                    loop = asyncio.get_running_loop()
                    loop.add_reader(0, line.set)
                    print("holding")
                    await line.wait()
                    print("late step")
            try:
                asyncio.run(main())
            except leasehold.LeaseLost:
                print("lost")
            """)
        self.assertEqual(process.stdout.readline(), "holding\n")
        self.world.freeze(process)
        self.assertEqual(self.successor().prior.exit, "expired")
        process.stdin.close()
        process.send_signal(signal.SIGCONT)
        self.assertEqual(process.stdout.read(), "lost\n")
