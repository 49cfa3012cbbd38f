# SPDX-License-Identifier: Apache-2.0
"""Everybody who waits gets a turn."""

import asyncio
import contextlib
import contextvars
import itertools
import os
import subprocess
import time

import leasehold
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

    # contract 541
    def test_a_thread_or_task_never_waits_for_itself(self):
        leases = self.leases
        ways = {"writer": lambda: leases.lock("w"),
                "reader": lambda: leases.lock("w", shared=True),
                "holder": lambda: leases.hold("w", wait=True),
                "place": lambda: leases.hold("w", wait=True, places=2),
                "single": lambda: leases.hold("w", wait=True, places=1)}

        def in_thread(outer, inner):
            with ways[outer](), ways[inner]():
                pass

        async def in_task(outer, inner):
            async with ways[outer](), ways[inner]():
                pass

        for nest in in_thread, lambda *x: asyncio.run(in_task(*x)):
            for outer, inner in itertools.product(ways, repeat=2):
                if outer == inner in ("reader", "place"):
                    nest(outer, inner)
                    continue
                with self.assertRaisesRegex(leasehold.LeaseHeld, "itself"):
                    nest(outer, inner)

    # contract 541
    def test_the_task_of_a_reader_reads_past_a_waiting_writer(self):
        async def read():
            async with self.leases.lock("w", shared=True, timeout=0):
                pass

        def write():
            with self.leases.lock("w"):
                pass

        async def main():
            async with self.leases.lock("w", shared=True):
                writer = meanwhile(write)
                worlds.wait_for(lambda: "wait-" in self.command(
                    "list", "--reserved", "-o", "name").out, LONG, "a writer")
                await asyncio.gather(read())
            return writer

        asyncio.run(main()).result()

    # contract 541
    def test_a_thread_that_serves_another_caller_waits(self):
        lock = self.leases.lock("w")
        contextvars.copy_context().run(lock.__enter__)
        with self.assertRaises(leasehold.LeaseHeld) as got:
            self.leases.lock("w", timeout=0.1).__enter__()
        self.assertNotIn("itself", str(got.exception))
        lock.__exit__(None, None, None)

    # contract 483
    def test_a_script_is_refused_the_lease_of_its_command(self):
        for places in None, 1:
            options = ["--places", "1"] if places else []
            got = self.world.run("run", "w", *options, "--", *self.python(f"""
                leases = leasehold.open({self.world.url!r})
                try:
                    leases.hold("w", wait=True, places={places}).__enter__()
                except leasehold.LeaseHeld as why:
                    print(why)
                    leasehold.open()
                """), env=self.environment())
            self.assertRegex(got.out, r"wait for itself.* current_job\(\)")
            self.assertRegex(got.err, r"not inherit .* current_job\(\)")

    # contract 541
    def test_another_child_process_waits_like_anybody(self):
        with self.open().hold("w"):
            child = self.world.spawn(
                [worlds.PROGRAM, "lock", "-w", "30", "w", "--", "true"],
                env=self.environment(), stderr=subprocess.PIPE)
            self.assertIn(b"waiting", child.stderr.readline())
        child.communicate(timeout=LONG)
        self.assertEqual(child.returncode, 0)

    # contract 543
    def test_a_hold_takes_no_thread(self):
        with contextlib.ExitStack() as blocks:
            blocks.enter_context(self.leases.hold("w", places=60))
            before = len(os.listdir("/proc/self/task"))
            for _ in range(59):
                blocks.enter_context(self.leases.hold("w", places=60))
            self.assertLess(len(os.listdir("/proc/self/task")), before + 10)
