# SPDX-License-Identifier: Apache-2.0
"""`with leases.hold(...)`, on each store."""

import os
import signal
import time
import unittest

import leasehold
import worlds
from holders import LONG, HolderTest, meanwhile


class Blocks(HolderTest):
    def test_the_next_holder_finds_the_state_and_the_ending(self):
        state = {"done": 2 ** 70, "name": "Zoë\0"}
        with self.leases.hold("ü'%s") as job:
            self.assertEqual((job.state, job.prior.exit), (None, "none"))
            self.assertTrue(0 < job.window_left < 30)
            job.checkpoint(state)
            self.assertEqual(job.state, state)
        later = self.successor("ü'%s")
        self.assertEqual((later.state, later.prior, later.prior.completed),
                         (state, ("finished", "none", "a"), True))
        self.assertGreater(later.token, job.token)

    def test_bytes_are_stored_as_they_are(self):
        with self.leases.hold("w") as job:
            job.checkpoint(b"secret\0\xff")
        with self.leases.hold("w", afresh=False) as job:
            self.assertEqual(job.raw_state, b"secret\0\xff")
            with self.assertRaisesRegex(leasehold.Error, "raw_state") as got:
                job.state
            self.assertNotIn("secret", str(got.exception))
            job.checkpoint(None)
        self.assertIsNone(self.successor().state)

    def test_an_exception_releases_as_abandoned(self):
        for cause, ending in ((KeyError("secret"), "failed"),
                              (SystemExit(3), "failed"),
                              (KeyboardInterrupt(), "stopped")):
            with self.assertRaises(type(cause)), self.leases.hold("w") as job:
                job.retire()
                raise cause
            self.assertEqual(self.last_run()["ending"], ending)
            self.assertNotIn("secret", str(self.last_run()))
            self.assertEqual(self.successor().prior.exit, "abandoned")

    def test_a_job_is_over_with_its_block(self):
        with self.leases.hold("w") as job:
            sleeper = meanwhile(job.sleep)
            job.retire()
        self.assertIsInstance(sleeper.exception(LONG), leasehold.LeaseLost)
        self.assertRaises(leasehold.LeaseLost, job.checkpoint, 1)
        self.assertRaisesRegex(leasehold.NotDue, "--retired", self.successor)

    def test_a_held_lease_is_refused_and_its_holder_is_known(self):
        with self.open(holder="b", contact="http://b").lead("w") as job:
            self.assertEqual(self.leases.holder("w")[:3],
                             ("b", "http://b", job.token))
            for terms in {}, {"timeout": 0.2}, {"wait": True, "timeout": 0}:
                with self.assertRaises(leasehold.LeaseHeld):
                    with self.leases.hold("w", **terms):
                        self.fail("two holders")
        self.assertIsNone(self.leases.holder("other"))

    def test_a_semaphore_has_so_many_places(self):
        first, second, third = (self.leases.hold("s", places=2) for _ in "123")
        with first as one, second as two:
            self.assertEqual({one.work_id, two.work_id}, {"s#1", "s#2"})
            self.assertRaises(leasehold.LeaseHeld, third.__enter__)

    def test_with_afresh_only_a_retry_resumes(self):
        with self.assertRaises(KeyError):
            with self.leases.hold("w", afresh=True) as job:
                job.checkpoint(1)
                raise KeyError
        for state in 1, None:
            with self.leases.hold("w", afresh=True) as job:
                self.assertEqual(job.state, state)

    def test_paused_work_and_recent_work_do_not_begin(self):
        self.successor()
        self.assertRaises(leasehold.NotDue,
                          self.leases.hold("w", at_most_every=3600).__enter__)
        self.command("pause", "w")
        self.assertRaises(leasehold.Paused, self.leases.hold("w").__enter__)

    def test_a_loss_raises_at_the_next_call_and_at_the_end(self):
        with self.assertRaises(leasehold.LeaseLost) as got:
            with self.leases.hold("w") as job:
                job.checkpoint(1)
                self.world.break_lease()
                for call in lambda: job.checkpoint(2), job.check, job.sleep:
                    self.assertRaises(leasehold.LeaseLost, call)
                self.assertEqual((job.stop_reason, job.window_left),
                                 ("lost", 0))
        self.assertEqual(got.exception.code, "fenced")
        self.assertEqual(self.successor().state, 1)

    def test_a_loss_that_only_the_release_finds_is_raised(self):
        with self.assertRaises(leasehold.LeaseLost), self.leases.hold("w"):
            self.world.break_lease()

    def test_stop_ends_the_waits_and_tells_the_jobs(self):
        with self.leases.hold("w") as job:
            waiter = meanwhile(self.leases.lead("w").__enter__)
            self.leases.stop()
            self.assertTrue(job.stop_requested)
            self.assertRaises(leasehold.Stopped,
                              self.leases.hold("free").__enter__)
            self.assertIsInstance(waiter.exception(LONG), leasehold.Stopped)
            self.assertFalse(job.sleep(LONG))
        self.assertEqual(self.successor().prior, ("abandoned", "stop", "a"))

    def test_a_block_that_never_looks_at_a_stop_is_stopped(self):
        with self.assertLogs("leasehold"), self.leases.hold("w") as job:
            self.leases.stop()
            job.checkpoint(1)
        self.assertFalse(self.successor().prior.completed)

    def test_close_leaves_the_lease_of_a_running_block_to_lapse(self):
        with self.assertRaisesRegex(leasehold.LeaseLost, "closed"):
            with self.leases.hold("w") as job:
                self.leases.close()
                job.sleep(LONG)
        self.assertEqual(self.world.show()["state"], "held")


@unittest.skipUnless(worlds.STORE == "sqlite", "the same on each store")
class OverTime(HolderTest):
    def test_a_handover_waits_for_the_block_beyond_any_grace(self):
        with self.open(ttl=8).hold("w") as job:
            waiter = meanwhile(self.successor)
            moved = meanwhile(self.world.run, "handover", "w")
            self.assertFalse(job.sleep(LONG))
            self.assertEqual(job.stop_reason, "handover")
            # The successor must still be waiting after the default grace of 10
            # s, since the block has not ended.
            self.assertRaises(TimeoutError, waiter.result, 13)
            job.checkpoint("last")
        later = waiter.result(LONG)
        self.assertEqual((later.state, later.prior[:2]),
                         ("last", ("abandoned", "handover")))
        moved.result(LONG)

    def test_a_checkpoint_and_a_wait_outlast_an_outage(self):
        leases = self.open(store_timeout=0.5)
        other = leases.lead("other")
        with leases.lead("w") as job:
            with self.outage():
                stored = meanwhile(job.checkpoint, 5)
                granted = meanwhile(other.__enter__)
                self.assertRaises(TimeoutError, stored.result, 2)
            stored.result(LONG)
            self.assertEqual(granted.result(LONG).work_id, "other")
        other.__exit__(None, None, None)
        self.assertEqual(self.successor().state, 5)

    def test_a_lapsed_lease_is_not_revived(self):
        with self.assertRaises(leasehold.LeaseLost):
            with self.open(ttl=2).hold("w") as job:
                with self.outage():
                    time.sleep(4)
                job.checkpoint(1)
        self.assertIsNone(self.successor().state)

    def test_a_signal_interrupts_a_wait(self):
        def interrupt(*_):
            raise KeyboardInterrupt

        self.addCleanup(signal.signal, signal.SIGALRM,
                        signal.signal(signal.SIGALRM, interrupt))
        with self.open().hold("w"), self.assertRaises(KeyboardInterrupt):
            signal.alarm(1)
            self.leases.lead("w").__enter__()
        self.assertTrue(self.successor().prior.completed)

    def test_an_interrupt_at_any_moment_leaves_no_lease_held(self):
        self.output_of("""
            import gc
            leases = leasehold.open("memory:")
            signal.signal(signal.SIGALRM, signal.default_int_handler)
            for n in range(600):
                try:
                    signal.setitimer(signal.ITIMER_REAL, (n + 1) / 1e6)
                    with leases.hold(str(n)):
                        pass
                    signal.setitimer(signal.ITIMER_REAL, 0)
                    time.sleep(0.001)
                except KeyboardInterrupt:
                    pass
            gc.collect()
            for n in range(600):
                with leases.hold(str(n), timeout=20):
                    pass
            """)

    def test_blocks_leave_no_descriptors_or_threads(self):
        def used():
            return sum(len(os.listdir(f"/proc/self/{x}"))
                       for x in ("fd", "task"))

        before = used()
        jobs = []
        for _ in range(100):
            with self.leases.hold("w") as job:
                self.assertTrue(job.sleep(0))
                self.assertRaises(leasehold.LeaseHeld,
                                  self.leases.hold("w").__enter__)
            jobs.append(job)
        worlds.wait_for(lambda: used() < before + 10, 5, used)

    def test_python_may_end_while_a_daemon_thread_holds_a_lease(self):
        for _ in range(10):
            self.assertEqual(self.output_of("""
                import threading
                leases, has_begun = leasehold.open(), threading.Event()
                def work():
                    with leases.hold(str(os.getpid())) as job:
                        has_begun.set()
                        while True:
                            job.checkpoint(1)
                threading.Thread(target=work, daemon=True).start()
                has_begun.wait()
                """), "")
