# SPDX-License-Identifier: Apache-2.0
"""Everybody who waits gets a turn."""

import asyncio
import subprocess
import time

import worlds
from holders import LONG, HolderTest, meanwhile


class Turns(HolderTest):
    def test_a_loop_lets_others_in(self):
        loop = self.start("""
            leases = leasehold.open()
            async def take():
                while True:
                    async with leases.hold("w", wait=True):
                        print()
                        await asyncio.sleep(0.5)
            async def main():
                await asyncio.gather(take(), take())
            asyncio.run(main())""")
        loop.stdout.readline()
        with self.leases.hold("w", timeout=30) as job:
            self.assertEqual(job.prior.exit, "finished")

    def test_waiters_poll_quickly_at_first(self):
        other = self.open(holder="b")

        def block():
            with other.hold("w", timeout=LONG):
                pass

        def seconds_behind_a_short_hold(wait):
            with self.leases.hold("w"):
                began, waiter = time.monotonic(), meanwhile(wait)
                time.sleep(0.3)
            waiter.result()
            return time.monotonic() - began

        # Load only adds time, and a poll of one second would never be faster.
        for wait in block, lambda: self.command("lock", "w", "--", "true"):
            self.assertTrue(any(seconds_behind_a_short_hold(wait) < 1
                                for _ in range(20)))

    def test_a_crowd_passes_a_semaphore(self):
        inside, counts = set(), []

        async def take(number):
            async with self.leases.hold("w", timeout=LONG, places=3):
                inside.add(number)
                counts.append(len(inside))
                await asyncio.sleep(0.005)
                inside.remove(number)

        async def main():
            await asyncio.gather(*map(take, range(200)))

        asyncio.run(main())
        self.assertLessEqual(max(counts), 3)
        self.assertNotIn("wait-", self.command("export").out)

    def test_the_warning_of_a_plain_lock_precedes_the_block(self):
        with self.leases.hold("w"), self.assertLogs("leasehold") as log:
            for count in range(1, 50):
                with self.leases.hold("w", wait=True, places=1):
                    said = "".join(log.output)
                self.assertEqual(said.count("do not exclude"), count)
        self.assertNotIn("holds itself", said)

    # contract 483
    def test_a_script_knows_the_lease_of_its_parent(self):
        for places in None, 1:
            options = ["--places", "1"] if places else []
            got = self.world.run("run", "w", *options, "--", *self.python(f"""
                logging.getLogger("leasehold").filters.clear()
                leases = leasehold.open({self.world.url!r})
                logging.getLogger("leasehold").addFilter(
                    lambda x: leases.stop() or True)
                try:
                    leases.hold("w", wait=True, places={places}).__enter__()
                except leasehold.Stopped:
                    leasehold.open()
                """), env=self.environment())
            self.assertRegex(got.err, r"its own parent .* current_job\(\)")
            self.assertRegex(got.err, r"not inherit .* current_job\(\)")

    def test_a_command_knows_the_lease_of_its_parent(self):
        with self.open().hold("w"):
            child = self.world.spawn(
                [worlds.PROGRAM, "lock", "-qw", "30", "w", "--", "true"],
                env=self.environment(), stderr=subprocess.PIPE)
            self.assertIn(b"its own parent", child.stderr.readline())
        child.communicate(timeout=LONG)
        self.assertEqual(child.returncode, 0)
