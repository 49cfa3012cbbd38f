# SPDX-License-Identifier: Apache-2.0
"""Signals under `hold`, and what a stop does to the locks of a step."""

import asyncio
import signal
import threading

import leasehold
from holders import LONG, HolderTest, meanwhile


# contract 516
class Term(HolderTest):
    def terminate(self, code):
        """Sends TERM once the script has printed a line."""
        process = self.start(code)
        self.assertEqual(process.stdout.readline(), "holding\n")
        process.terminate()
        return process.communicate(timeout=LONG)[0], process.returncode

    def test_the_process_dies_after_the_release(self):
        self.assertEqual(self.terminate("""
            leases = leasehold.open()
            try:
                with leases.lock("outer"), leases.hold("w", grace=600) as job:
                    job.checkpoint(1)
                    try:
                        print("holding")
                        time.sleep(600)
                    finally:
                        signal.raise_signal(signal.SIGTERM)
                        print("cleaned up")
            finally:
                print("survived")
            """), ("cleaned up\n", -signal.SIGTERM))
        self.assertEqual(self.last_run()["ending"], "stopped")
        self.assertIsNone(self.leases.holder("outer"))
        self.assertEqual(self.successor().state, 1)

    def test_all_tasks_release_before_the_process_dies(self):
        self.assertEqual(self.terminate("""
            async def work(leases, name, has_begun):
                async with leases.hold(name, grace=600):
                    await has_begun.wait()
                    await asyncio.sleep(600)

            async def main():
                leases, has_begun = leasehold.open(), asyncio.Barrier(3)
                tasks = [asyncio.create_task(work(leases, x, has_begun))
                         for x in "vw"]
                await has_begun.wait()
                print("holding")
                await asyncio.wait(tasks)
                await asyncio.sleep(600)

            asyncio.run(main())
            """), ("", -signal.SIGTERM))
        for work in "vw":
            self.assertEqual(self.last_run(work)["ending"], "stopped")

    def test_a_call_that_keeps_the_interpreter_dies_after_its_grace(self):
        self.assertEqual(self.terminate("""
            import ctypes
            with leasehold.open().hold("w", grace=0.5):
                # Without the GIL, no thread of Python can run.
                ctypes.PyDLL(None).system(b"echo holding; exec >&- 2>&-; "
                                          b"while kill -0 $PPID; do "
                                          b"sleep 0.1; done")
            """), ("", -signal.SIGTERM))

    def test_a_program_with_a_handler_is_never_killed(self):
        for before, inside in (
                ("signal.signal(signal.SIGTERM, note)", "pass"),
                ("pass", "signal.signal(signal.SIGTERM, note)"),
                ("pass", "leases.stop_on_signal()")):
            self.assertEqual(self.terminate(f"""
                def note(*_):
                    pass
                leases = leasehold.open()
                {before}
                with leases.hold("w", afresh=True, grace=0.1) as job:
                    {inside}
                    job.checkpoint(1)
                    print("holding")
                    job.sleep()
                    time.sleep(0.5)
                try:
                    leases.hold("w").__enter__()
                except leasehold.Stopped:
                    print(job.was_stopped)
                """), ("True\n", 0), inside)
            self.assertEqual(self.last_run()["ending"], "stopped")

    def test_term_ends_a_wait_and_spares_the_locks(self):
        self.enterContext(self.leases.hold("w"))
        self.assertEqual(self.output_of("""
            import threading
            def send():
                while signal.getsignal(signal.SIGTERM) is print:
                    time.sleep(0.01)
                os.kill(os.getpid(), signal.SIGTERM)
            leases = leasehold.open()
            signal.signal(signal.SIGTERM, print)
            threading.Thread(target=send).start()
            try:
                leases.hold("w", wait=True).__enter__()
            except leasehold.Stopped:
                with leases.lock("other"):
                    print(signal.getsignal(signal.SIGTERM) is print)
            """).splitlines()[1:], ["True"])

    def test_term_during_the_request_leaves_no_lease(self):
        self.assertEqual(self.start("""
            call = leasehold._native.library.call
            def call_and_stop(name, *arguments, **more):
                call(name, *arguments, **more)
                if name == "leasehold_request":
                    while not other.holder("w"):
                        pass
                    signal.raise_signal(signal.SIGTERM)
            other = leasehold.open()
            leasehold._native.library.call = call_and_stop
            with leasehold.open(ttl=600).hold("w", grace=600):
                pass
            """).wait(LONG), -signal.SIGTERM)
        self.assertIsNone(self.leases.holder("w"))

    def test_term_releases_the_block_of_a_suspended_generator(self):
        self.assertEqual(self.terminate("""
            def steps():
                with leasehold.open().hold("w", grace=600):
                    yield
            kept = steps()
            for _ in kept:
                print("holding")
                time.sleep(600)
            """)[1], -signal.SIGTERM)
        self.assertEqual(self.last_run()["ending"], "stopped")

    def test_ctrl_c_is_a_stop_even_if_the_program_handles_it(self):
        for handler, later in (("signal.default_int_handler", "begins"),
                               ("lambda *_: None", "stopped")):
            self.assertEqual(self.output_of(f"""
                signal.signal(signal.SIGINT, {handler})
                leases = leasehold.open()
                with leases.hold("w", afresh=True) as job:
                    job.checkpoint(1)
                    try:
                        signal.raise_signal(signal.SIGINT)
                    except KeyboardInterrupt:
                        pass
                try:
                    with leases.hold("v"):
                        print("begins")
                except leasehold.Stopped:
                    print("stopped")
                """), later + "\n")
            self.assertEqual(self.last_run()["ending"], "stopped")

    def test_a_signal_that_is_noted_stops_the_blocks_of_all_threads(self):
        self.output_of("""
            from concurrent.futures import ThreadPoolExecutor
            signal.signal(signal.SIGTERM, lambda *_: None)
            leases, thread = leasehold.open(), ThreadPoolExecutor(1)
            thread.submit((other := leases.hold("w")).__enter__).result()
            with leases.hold("v"):
                signal.raise_signal(signal.SIGTERM)
            thread.submit(other.__exit__, None, None, None).result()
            """)
        self.assertEqual(self.last_run()["ending"], "stopped")

    def test_a_handler_of_the_loop_may_be_set_inside_the_block(self):
        self.output_of("""
            async def main():
                loop, is_over = asyncio.get_running_loop(), asyncio.Event()
                async with leasehold.open().hold("w"):
                    loop.add_signal_handler(signal.SIGTERM, is_over.set)
                    loop.call_soon(signal.raise_signal, signal.SIGTERM)
                    await is_over.wait()
            asyncio.run(main())
            """)
        self.assertEqual(self.last_run()["ending"], "stopped")

    def test_a_block_leaves_the_signal_as_it_has_found_it(self):
        self.assertEqual(self.output_of("""
            leases = leasehold.open()
            for handler in signal.SIG_DFL, signal.SIG_IGN:
                signal.signal(signal.SIGTERM, handler)
                with leases.hold("w"), leases.hold("v"):
                    pass
                print(signal.getsignal(signal.SIGTERM).name)
            with leases.hold("w") as job:
                signal.raise_signal(signal.SIGTERM)
                print(job.stop_requested)
            """), "SIG_DFL\nSIG_IGN\nFalse\n")


# contract 517
class Steps(HolderTest):
    def test_a_block_still_gets_locks_and_places(self):
        with self.leases.hold("w"):
            self.leases.stop()
            with self.leases.lock("a"), self.leases.lock("b", shared=True):
                with self.leases.hold("seats", places=2) as place:
                    self.assertTrue(place.stop_requested)
            outside = meanwhile(self.leases.lock("a").__enter__)
            self.assertRaises(leasehold.Stopped, outside.result, LONG)
            self.assertRaises(leasehold.Stopped,
                              self.leases.hold("v").__enter__)
        for request in self.leases.lock("a"), self.leases.hold("s", places=2):
            self.assertRaises(leasehold.Stopped, request.__enter__)

    def test_a_task_of_a_block_waits_for_its_lock_through_a_stop(self):
        async def book():
            async with self.leases.lock("ledger"):
                return "booked"

        async def main():
            async with self.leases.hold("w", grace=LONG):
                async with self.open().lock("ledger"):
                    task = asyncio.create_task(book())
                    await asyncio.sleep(0)
                    self.leases.stop()
                    await asyncio.sleep(0.2)
                return await task

        self.assertEqual(asyncio.run(main()), "booked")

    def test_the_wait_ends_with_the_grace_period_or_a_second_stop(self):
        self.enterContext(self.leases.lock("ledger"))
        self.enterContext(self.leases.hold("seats", places=1))
        for grace in 0.2, 10 * LONG:
            for take in (lambda x: x.lock("ledger"),
                         lambda x: x.hold("seats", places=1, wait=True)):
                def step(leases=self.open()):
                    with leases.hold("w", grace=grace):
                        leases.stop()
                        if grace > LONG:
                            threading.Timer(0.2, leases.stop).start()
                        take(leases).__enter__()

                self.assertRaises(leasehold.Stopped, meanwhile(step).result,
                                  LONG)
