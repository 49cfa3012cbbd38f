# SPDX-License-Identifier: Apache-2.0
"""The plain lock, and what waiters cost."""

import asyncio
import threading
import time

import leasehold
import leasehold.testing
import worlds
from holders import LONG, HolderTest, meanwhile
from test_readme import samples
from test_services import PATCHES

FEW_DESCRIPTORS = """
import resource
resource.setrlimit(resource.RLIMIT_NOFILE, (100, 100))
"""


# contract 498
class Locks(HolderTest):
    def records(self):
        return self.command("list", "-o", "name").out.split()

    def test_a_lock_leaves_no_record_even_after_an_exception(self):
        lock = self.leases.lock("w")
        self.assertEqual((lock.locked(), lock.token), (False, None))
        tokens = []
        with lock:
            tokens.append(lock.token)
            self.assertTrue(lock.locked())
            self.assertEqual(self.leases.holder("w").token, lock.token)
        with self.assertRaises(KeyError), lock:
            tokens.append(lock.token)
            raise KeyError
        self.assertLess(*tokens)
        self.assertFalse(lock.locked())
        self.assertEqual(self.records(), [])

    def test_it_excludes_the_other_ways_of_holding(self):
        other = self.open(holder="b")
        with self.leases.lock("w"):
            for way in other.lock, other.hold, self.leases.lock:
                for timeout in 0, 0.05:
                    self.assertRaises(leasehold.LeaseHeld,
                                      way("w", timeout=timeout).__enter__)
            self.assertEqual(
                self.world.run("lock", "-n", "w", "--", "true").code, 75)
        with other.hold("w"):
            self.assertRaises(leasehold.LeaseHeld,
                              self.leases.lock("w", timeout=0).__enter__)

    def test_it_ignores_a_pause_and_keeps_the_record_of_a_unit(self):
        with self.leases.hold("w") as job:
            job.checkpoint(7)
        self.command("pause", "w")
        with self.leases.lock("w", timeout=0):
            pass
        self.command("resume", "w")
        job = self.successor()
        self.assertEqual((job.state, job.prior.exit), (7, "finished"))

    def test_its_end_raises_after_a_loss_that_no_renewal_has_found(self):
        async def block():
            async with self.leases.lock("v"):
                self.world.break_lease("v")

        self.assertRaises(leasehold.LeaseLost, asyncio.run, block())
        with self.assertRaises(leasehold.LeaseLost), self.leases.lock("w"):
            self.world.break_lease()
        with self.assertRaises(leasehold.LeaseLost), self.leases.lock("x"):
            self.world.break_lease("x")
            raise SystemExit

    def test_it_tells_of_a_loss_and_lets_the_exception_of_its_block_pass(self):
        with self.assertRaises(KeyError), self.open(ttl=6).lock("w") as lock:
            self.world.break_lease()
            worlds.wait_for(lambda: not lock.locked(), 10, "the loss")
            self.assertRaises(leasehold.LeaseLost, lock.check)
            raise KeyError

    def test_threads_share_one_lock(self):
        lock, inside = self.leases.lock("w"), []

        def work():
            for _ in range(10):
                with lock:
                    inside.append(lock.token)
                    self.assertEqual(inside, [lock.token])
                    inside.pop()

        for thread in [meanwhile(work) for _ in range(8)]:
            thread.result(LONG)

    def test_a_stop_and_a_cancellation_end_the_wait(self):
        other = self.open(holder="b")

        async def wait():
            async with asyncio.timeout(0.1), other.lock("w"):
                pass

        with self.leases.lock("w"):
            self.assertRaises(TimeoutError, asyncio.run, wait())
            waiter = meanwhile(other.lock("w").__enter__)
            other.stop()
            self.assertRaises(leasehold.Stopped, waiter.result, LONG)
        self.assertEqual(self.records(), [])

    def test_a_forked_child_neither_keeps_nor_releases_its_parents_lock(self):
        self.output_of("""
            leases = leasehold.open()
            with (lock := leases.lock("w")):
                if child := os.fork():
                    assert os.waitpid(child, 0)[1] == 0
                    assert leases.holder("w").token == lock.token
                else:
                    assert not lock.locked()
            if not child:
                with leases.lock("v"):
                    pass""")


# contract 500-502
class Readers(HolderTest):
    def test_readers_run_together_and_a_writer_alone(self):
        other = self.open(holder="b")
        with self.leases.lock("w", shared=True) as first:
            with other.lock("w", shared=True, timeout=0) as second:
                self.assertEqual(first.token, token := second.token)
            for way in other.lock, other.hold:
                self.assertRaises(leasehold.LeaseHeld,
                                  way("w", timeout=0).__enter__)
        with other.lock("w", timeout=0) as writer:
            self.assertGreater(writer.token, token)
            self.assertRaises(
                leasehold.LeaseHeld,
                self.leases.lock("w", shared=True, timeout=0.05).__enter__)

    def test_a_thousand_tasks_read_through_one_lock(self):
        lock = self.leases.lock("w", shared=True)

        async def read(all_inside):
            async with lock:
                await all_inside.wait()
                lock.check()

        async def main():
            all_inside = asyncio.Barrier(1000)
            await asyncio.gather(*(read(all_inside) for _ in range(1000)))

        asyncio.run(main())
        with self.open(holder="b").lock("w", timeout=0):
            self.assertFalse(lock.locked())

    def test_each_reader_raises_after_a_break(self):
        with self.assertRaises(leasehold.LeaseLost), \
                self.leases.lock("w", shared=True), \
                self.assertRaises(leasehold.LeaseLost), \
                self.leases.lock("w", shared=True):
            self.world.break_lease()


class OnSqlite(HolderTest):
    # contract 570
    def test_whoever_has_lost_a_lease_waits_like_anybody(self):
        other = self.open(holder="b")

        def assert_waits():
            with other.lock("w", timeout=LONG):
                for shared in True, False:
                    lock = self.leases.lock("w", shared=shared, timeout=0.1)
                    began = time.monotonic()
                    self.assertRaises(leasehold.LeaseHeld, lock.__enter__)
                    self.assertGreater(time.monotonic() - began, 0.09)

        self.leases = self.open(ttl=3)
        for hold in (self.leases.lock("w", shared=True), self.leases.lock("w"),
                     self.leases.hold("w")):
            with self.assertRaises(leasehold.LeaseLost), hold as held:
                self.world.break_lease()
                with self.assertRaises(leasehold.LeaseLost):
                    while not time.sleep(0.02):
                        held.check()
                assert_waits()
            assert_waits()

    def test_the_sample_of_the_guide_runs(self):
        (sample,) = samples("docs/guides/locks.md", "python")
        self.assertEqual(self.output_of(sample), "order 7 is ours\n")

    def test_a_table_of_locks_has_no_tokens(self):
        self.world.url += "?layout=locks"
        with self.open().lock("w") as lock:
            self.assertEqual((lock.locked(), lock.token), (True, None))

    def test_a_test_can_take_a_lock_away(self):
        with leasehold.testing.Store() as store:
            with self.assertRaises(leasehold.LeaseLost):
                with self.leases.lock("w") as lock:
                    store.lose("w")
                    self.assertFalse(lock.locked())
            store.lose("v", after=1)
            with self.leases.lock("v"):
                pass
            with self.assertRaises(leasehold.LeaseLost):
                with self.leases.lock("v") as lock:
                    self.assertFalse(lock.locked())

    # contract 495
    def test_a_child_of_multiprocessing_awaits_late_grants_at_its_exit(self):
        with self.leases.lock("w"):
            said = self.output_of("""
                import multiprocessing
                def work():
                    leases = leasehold.open()
                    library = leasehold._native.library.library()
                    library.leasehold_await_releases = lambda: print("awaits")
                    try:
                        leases.lock("w", timeout=0.01).__enter__()
                    except leasehold.LeaseHeld:
                        print("refused")
                multiprocessing.Process(target=work).start()""")
        self.assertEqual(said, "refused\nawaits\n")

    def test_a_lock_needs_no_thread(self):
        self.output_of("""
            import contextlib
            leases = leasehold.open()
            async def main():
                async with contextlib.AsyncExitStack() as locks:
                    for i in range(50):
                        await locks.enter_async_context(leases.lock(str(i)))
                    assert len(os.listdir("/proc/self/task")) < 25
            asyncio.run(main())""")

    def test_a_thread_may_end_the_block_of_another(self):
        lock = self.leases.lock("w")
        thread = threading.Thread(target=lock.__enter__)
        thread.start()
        thread.join()
        self.assertTrue(lock.locked())
        lock.__exit__(None, None, None)
        self.assertIsNone(self.leases.holder("w"))

    # contract 462
    def test_waiting_tasks_need_no_descriptors(self):
        self.output_of(FEW_DESCRIPTORS + """
leases = leasehold.open("memory:")
async def take(block):
    async with block:
        await asyncio.sleep(0)
async def main():
    await asyncio.gather(*(take(x) for _ in range(300) for x in (
        leases.lock("v"), leases.hold("w", wait=True, places=3))))
asyncio.run(main())""")

    # contract 462
    def test_waiting_threads_need_no_descriptors_and_do_not_poll(self):
        for patch in "", *PATCHES:
            self.output_of(patch + FEW_DESCRIPTORS + """
import importlib, threading
leases, served = leasehold.open("memory:"), []
leasehold._process.green.yield_to_others = None
def take(block):
    with block:
        served.append(True)
with leases.lock("v"), leases.hold("w") as job:
    threads = [threading.Thread(target=take, args=[x]) for _ in range(100)
               for x in (leases.lock("v"), leases.hold("w", wait=True))]
    for x in threads:
        x.start()
    assert job.sleep(0.1) and leases.holder("v")
for x in threads:
    x.join()
assert len(served) == 200""")
