# SPDX-License-Identifier: Apache-2.0
"""Blocks, closes and exits while the store is away."""

import asyncio
import signal
import sqlite3
import time
import unittest
from contextlib import closing, suppress

import leasehold
from holders import LONG, HolderTest, meanwhile

#: The ttl is so long that no window closes during a test.
OPTIONS = {"ttl": 600, "store_timeout": 1}

#: A limit in seconds, well below the minute for which a process would wait for
#: a release.
SOON = 30


class Processes(HolderTest):
    def holder(self, before="", inside="", after=""):
        """Starts a process whose block waits for a line of input."""
        process = self.start(f"""
            signal.signal(signal.SIGINT, signal.default_int_handler)
            leases = leasehold.open(**{OPTIONS})
            {before}
            try:
                with leases.lead("w") as job:
                    print("holding")
                    input()
                    {inside}
            except (KeyboardInterrupt, leasehold.Error) as why:
                print(type(why).__name__)
            {after}
            """)
        self.expect(process, "holding")
        return process

    def expect(self, process, text):
        self.assertIn(text, meanwhile(process.stdout.readline).result(SOON))

    def end_block(self, process):
        print(file=process.stdin, flush=True)
        self.expect(process, "to confirm the release of")

    def interrupt(self, process):
        process.send_signal(signal.SIGINT)
        self.expect(process, "KeyboardInterrupt")

    def signal_until_exit(self, process, number):
        end = time.monotonic() + SOON
        while process.poll() is None:
            self.assertLess(time.monotonic(), end)
            process.send_signal(number)
            time.sleep(0.2)

    def assert_success(self, process):
        self.assertEqual((process.wait(LONG), process.stdout.read()), (0, ""))
        self.assertEqual(self.last_run()["ending"], "succeeded")

    def test_a_block_waits_for_its_release_and_says_so(self):
        process = self.holder()
        with self.outage():
            self.end_block(process)
            time.sleep(7)
        self.assert_success(process)

    # contract 462
    def test_a_call_sleeps_until_its_answer(self):
        for inside in "job.checkpoint(1)", "":
            process = self.holder(
                before="from resource import *; wakes = lambda: "
                       "getrusage(RUSAGE_THREAD).ru_nvcsw",
                inside=f"before = wakes(); {inside}",
                after="print(wakes() - before)")
            with self.outage():
                print(file=process.stdin, flush=True)
                time.sleep(2)
            self.assertLess(int(process.stdout.read().split()[-1]), 40)

    # contract 462
    def test_calls_of_other_threads_sleep_without_descriptors(self):
        process = self.start(f"""
            import threading
            from resource import RUSAGE_THREAD, getrusage
            leases = leasehold.open(**{OPTIONS})
            gate, wakes = threading.Barrier(31), []

            def work(name):
                with leases.hold(name) as job:
                    gate.wait()
                    gate.wait()
                    before = getrusage(RUSAGE_THREAD).ru_nvcsw
                    job.checkpoint(1)
                    wakes.append(getrusage(RUSAGE_THREAD).ru_nvcsw - before)
                gate.wait()

            for i in range(30):
                threading.Thread(target=work, args=[str(i)]).start()
            gate.wait()
            input("holding\\n")
            gate.wait()
            threading.Event().wait(2)
            print("few:", len(os.listdir("/proc/self/fd")) < 50)
            gate.wait()
            print(min(wakes))
            """)
        self.expect(process, "holding")
        with self.outage():
            print(file=process.stdin, flush=True)
            self.assertIn("True",
                          next(x for x in process.stdout if "few:" in x))
        self.assertLess(int(process.stdout.read().split()[-1]), 40)

    def test_a_close_or_an_exit_completes_an_interrupted_release(self):
        for ending in ("leases.close(); os._exit(0)", "del job, leases", "",
                       "import ctypes; ctypes.CDLL(None).exit(0)"):
            process = self.holder(after=ending)
            with self.outage():
                self.end_block(process)
                self.interrupt(process)
                time.sleep(2)
                self.assertIsNone(process.poll(), ending)
            self.assert_success(process)

    def test_an_uncaught_interrupt_completes_the_release(self):
        process = self.holder(after="raise KeyboardInterrupt")
        with self.outage():
            self.end_block(process)
            self.interrupt(process)
            time.sleep(2)
        process.wait(LONG)
        self.assertEqual(self.last_run()["ending"], "succeeded")

    def test_a_forked_child_does_not_wait_for_the_parents_release(self):
        process = self.holder(after="os.fork() and print(os.wait()[1], 'end')")
        with self.outage():
            self.end_block(process)
            self.interrupt(process)
            self.expect(process, "0 end")
        self.assert_success(process)

    def test_a_handled_signal_ends_the_wait_of_a_close(self):
        process = self.holder("signal.signal(signal.SIGTERM, lambda *_: 0)",
                              after="leases.close(); os._exit(0)")
        with self.outage():
            self.end_block(process)
            self.interrupt(process)
            self.signal_until_exit(process, signal.SIGTERM)
        self.assertEqual(process.returncode, 0)

    def test_a_second_interrupt_ends_all_waits(self):
        process = self.holder(
            "leasehold._holding.own_run.CLEANUP_SECONDS = 60",
            inside="raise KeyboardInterrupt")
        with self.outage():
            self.end_block(process)
            self.interrupt(process)
            self.assertEqual(process.wait(SOON), 0)

    def test_two_interrupts_in_a_block_end_all_waits(self):
        process = self.holder(
            "import contextlib; stack = contextlib.ExitStack(); "
            "stack.callback(signal.raise_signal, signal.SIGINT)",
            inside="with stack: raise KeyboardInterrupt")
        with self.outage():
            print(file=process.stdin, flush=True)
            self.assertEqual(process.wait(SOON), 0)

    def test_a_second_interrupt_ends_the_waits_of_asyncio(self):
        process = self.start(f"""
            import asyncio
            signal.signal(signal.SIGINT, signal.default_int_handler)
            leases = leasehold.open(**{OPTIONS})
            leasehold._holding.own_run.CLEANUP_SECONDS = 60
            async def main():
                async with leases.lead("w") as job:
                    print("holding")
                    await job.sleep()
            asyncio.run(main())
            """)
        self.expect(process, "holding")
        with self.outage():
            process.send_signal(signal.SIGINT)
            self.expect(process, "to confirm the release of")
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(SOON), -signal.SIGINT)

    def test_a_child_of_multiprocessing_completes_its_release(self):
        process = self.start(f"""
            import multiprocessing
            def work(line=os.dup(0)):
                leases = leasehold.open(**{OPTIONS})
                leasehold._holding.own_run.CLEANUP_SECONDS = 0.1
                with leases.lead("w"):
                    print("holding")
                    os.read(line, 1)
                    raise SystemExit
            multiprocessing.get_context("fork").Process(target=work).start()
            """)
        self.expect(process, "holding")
        with self.outage():
            self.end_block(process)
        self.assertEqual(process.wait(LONG), 0)
        self.assertEqual(self.last_run()["ending"], "stopped")

    def test_only_a_second_stop_gives_the_release_up(self):
        process = self.holder(
            "signal.signal(signal.SIGTERM, lambda *_: print(leases.stop()))")
        with self.outage():
            self.end_block(process)
            for pause in 0, 2:
                time.sleep(pause)
                process.terminate()
                self.expect(process, "None")
            self.expect(process, "Unavailable")
            self.assertEqual(process.wait(SOON), 0)

    def test_a_release_behind_another_threads_checkpoint_says_so(self):
        process = self.holder("import threading", inside=(
            "threading.Thread(target=job.checkpoint, args=[1]).start(); "
            "time.sleep(2)"))
        with self.outage():
            self.end_block(process)
        self.assert_success(process)
        self.assertEqual(self.successor().state, 1)


class Calls(HolderTest):
    def test_an_interrupted_checkpoint_is_not_sent_again(self):
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(
            signal.SIGALRM, signal.default_int_handler))
        with (self.assertRaisesRegex(leasehold.Error, "was not stored"),
              self.open(**OPTIONS).lead("w") as job):
            job.checkpoint(1)
            with self.outage():
                with self.assertRaises(KeyboardInterrupt):
                    signal.alarm(1)
                    job.checkpoint(2)
                time.sleep(2)  # The store may answer later than its timeout.
        self.assertEqual(self.successor().state, 1)

    def test_a_block_whose_transaction_is_over_outlasts_an_outage(self):
        hold = self.open(**OPTIONS).lead("w")
        job = hold.__enter__()
        with closing(sqlite3.connect(self.world.path("leases.db"))) as db, db:
            job.checkpoint_in(db, 1)
        with self.outage():
            ended = meanwhile(hold.__exit__, None, None, None)
            self.assertRaises(TimeoutError, ended.result, 3)
        ended.result(LONG)
        self.assertTrue(self.successor().prior.completed)


class Tasks(HolderTest, unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        asyncio.get_running_loop().slow_callback_duration = LONG

    async def test_a_cancelled_checkpoint_is_not_sent_again(self):
        with self.assertRaisesRegex(leasehold.Error, "was not stored"):
            async with self.open(**OPTIONS).lead("w") as job:
                await job.checkpoint(1)
                with self.outage():
                    with suppress(TimeoutError):
                        await asyncio.wait_for(asyncio.gather(
                            job.checkpoint(2), job.checkpoint(3)), 1)
                    # Give the attempt in flight time to end.
                    await asyncio.sleep(4)
        self.assertEqual(self.successor().state, 1)

    async def test_a_cancelled_task_leaves_its_release_to_the_library(self):
        leases, is_holding = self.open(**OPTIONS), asyncio.Event()

        async def work():
            async with leases.lead("w") as job:
                is_holding.set()
                await job.sleep()

        task = asyncio.create_task(work())
        await is_holding.wait()
        with self.outage():
            task.cancel()
            await asyncio.wait([task], timeout=SOON)
            self.assertTrue(task.cancelled())
            await asyncio.sleep(2)
        leases.close()
        self.assertEqual(self.last_run()["ending"], "stopped")
