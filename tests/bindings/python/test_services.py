# SPDX-License-Identifier: Apache-2.0
"""While its server is down, a service can still start, log, do other work and
exit."""

import asyncio
import contextlib
import os
import sqlite3
import subprocess
import sys
import time

import anyio
import leasehold
import worlds
from holders import LONG, HolderTest, meanwhile

PATCHES = ("from gevent import monkey; monkey.patch_all()",
           "import eventlet; eventlet.monkey_patch()")

#: A script for green threads. Its main thread thaws the server, which it can
#: do only if the threads that wait for the server do not block it.
GREEN = """
import contextlib, leasehold, os, socket, subprocess, threading, time
def server(verb):
    subprocess.check_call([os.environ["LEASEHOLD_TEST_REDIS_SERVER"], verb])
def connect():
    return leasehold.open(ttl=600, store_timeout=300)
leases = connect()
if not (child := os.fork()):
    with leases.hold("child"):
        pass
    os._exit(0)
assert os.waitpid(child, 0)[1] == 0
holds = [leases.hold(str(n), afresh=True) for n in range(100)]
jobs = [x.__enter__() for x in holds]
def end(n):
    if n % 2:
        jobs[n].checkpoint(n)
    holds[n].__exit__(None, None, None)
def start(call):
    def attempt():
        with contextlib.suppress(leasehold.Unavailable):
            call()
    thread = threading.Thread(target=attempt)
    thread.start()
    time.sleep(0.01)
    assert thread.is_alive()
    return thread
server("freeze")
threads = [start(x) for x in (connect, *[lambda: leases.holder("0")] * 20,
                              *(lambda n=n: end(n) for n in range(100)))]
for _ in range(100):  # Waits of 20 ms in each thread would make this minutes.
    time.sleep(0.005)
socket.getaddrinfo("localhost", 80)
server("thaw")
for x in threads:
    x.join()
"""


class Services(HolderTest):
    @contextlib.contextmanager
    def server_is(self, away, back):
        self.server(away)
        try:
            yield
        finally:
            self.server(back)

    @contextlib.contextmanager
    def warning(self, text):
        with self.assertLogs("leasehold", "WARNING") as log:
            yield
            worlds.wait_for(lambda: text in str(log.output), 30, log.output)

    def term(self, leases):
        with leases.lead("w") as job:
            job.checkpoint((job.state or 0) + 1)

    def test_a_wait_names_an_outage_and_outlasts_it(self):
        self.world.url += "_new"
        with self.server_is("stop", "start"):
            lazy = self.open(lazy=True, schema="apply")
            for terms in {}, {"timeout": 0.2}:
                self.assertRaises(leasehold.Unavailable,
                                  lazy.hold("w", **terms).__enter__)
            waits = []
            for leases in self.leases, lazy:
                with self.warning("the wait goes on"):
                    waits.append(meanwhile(self.term, leases))
        for wait in waits:
            wait.result(LONG)
        self.assertEqual(self.successor().state, 1)

    def test_a_pause_and_a_loss_are_logged(self):
        with self.assertRaises(leasehold.LeaseLost):
            with self.open(ttl=4).hold("w"), self.warning("no longer held"):
                self.world.break_lease()
        self.command("pause", "w")
        with self.warning("paused"):
            meanwhile(self.term, self.leases)

    def test_without_logging_a_warning_goes_to_standard_error(self):
        with self.server_is("stop", "start"):
            for patch in "", *PATCHES:
                got = subprocess.run(
                    [sys.executable, "-c", f"{patch}\nimport leasehold\n"
                     "with leasehold.open(schema='off').hold('w', timeout=2): "
                     "pass"], env=self.environment(), capture_output=True,
                    text=True, timeout=LONG)
                self.assertIn('leasehold: "w" could not be', got.stderr)

    def test_only_a_wait_for_oneself_is_named_as_such(self):
        said = []

        async def wait(**terms):
            try:
                async with self.leases.hold("w", timeout=0.2, **terms):
                    pass
            except leasehold.LeaseHeld as why:
                said.append("itself" in str(why))

        async def main():
            async with self.leases.hold("w"):
                await asyncio.create_task(wait())
                await wait()
                with self.assertRaisesRegex(leasehold.LeaseHeld, "itself"):
                    self.open(holder="a").hold("w", timeout=0.2).__enter__()
            async with self.leases.hold("w", places=2):
                await wait(places=2)

        asyncio.run(main())
        self.assertEqual(said, [False, True])

    def test_green_threads_run_while_others_wait_for_the_store(self):
        self.addCleanup(self.server, "thaw")
        for patch in PATCHES:
            subprocess.run(
                [sys.executable, "-c", patch + GREEN], timeout=LONG,
                check=True, env=os.environ | self.environment())
            for work in "98", "99":
                self.assertEqual(self.last_run(work)["ending"], "succeeded")

    def test_a_slow_release_does_not_spin_under_anyio(self):
        async def main():
            with contextlib.ExitStack() as stack, anyio.CancelScope() as scope:
                async with self.leases.hold("w"):
                    stack.enter_context(self.server_is("freeze", "thaw"))
                    began = time.thread_time()
                    scope.cancel()
                    await anyio.sleep(LONG)
            self.assertLess(time.thread_time() - began, 0.5)

        anyio.run(main)

    def test_a_shutdown_ends_blocks_and_waits_in_its_time(self):
        process = self.start("""
            import threading
            both = leasehold.open(ttl=600), leasehold.open(lazy=True)
            def lead(leases):
                while True:
                    try:
                        with leases.lead("w") as job:
                            print("holding")
                            job.sleep()
                    except leasehold.Stopped:
                        return
                    except leasehold.Error:
                        pass
            threading.Thread(target=lead, args=both[:1]).start()
            input()
            threading.Thread(target=lead, args=both[1:]).start()
            for leases in both:
                leases.shutdown(1)
            """)
        self.assertEqual(process.stdout.readline(), "holding\n")
        with self.server_is("stop", "start"):
            # The process must not wait for a release, which would take a
            # minute.
            text = process.communicate("\n", timeout=30)[0]
        self.assertEqual(process.returncode, 0, text)

    def test_a_shutdown_after_a_stop_still_waits_for_the_release(self):
        leases = self.open(ttl=600)
        (hold := leases.hold("w")).__enter__().complete()
        with self.server_is("stop", "start"):
            leases.stop()
            ending = meanwhile(hold.__exit__, None, None, None)
            # Wait first, because a second stop request is ignored within a
            # second of the first.
            self.assertRaises(TimeoutError, ending.result, 1.5)
            shutdown = meanwhile(leases.shutdown, None)
            self.assertRaises(TimeoutError, shutdown.result, 0.5)
        shutdown.result(LONG)
        self.assertEqual(self.last_run()["ending"], "succeeded")

    def test_a_shutdown_does_not_wait_for_the_block_of_its_caller(self):
        with self.leases.hold("w") as job:
            self.leases.shutdown(LONG)
            self.assertFalse(job.sleep(LONG))
            job.checkpoint(1)
        self.assertEqual(self.last_run()["ending"], "stopped")

    def test_checkpoint_in_blames_a_store_without_transactions(self):
        with self.leases.hold("w") as job:
            with contextlib.closing(sqlite3.connect(":memory:")) as db:
                self.assertRaisesRegex(leasehold.Error, "in a redis store",
                                       job.checkpoint_in, db, 1)
