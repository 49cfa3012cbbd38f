# SPDX-License-Identifier: Apache-2.0
"""A checkpoint that was asked for and never stored."""

import asyncio
import itertools
import logging
import sqlite3
import warnings
from contextlib import closing, suppress

import leasehold
from holders import HolderTest


def is_not_about_a_slow_release(record):
    return "confirm the release" not in record.getMessage()


class Unstored(HolderTest):
    def setUp(self):
        super().setUp()
        logger = logging.getLogger("leasehold")
        logger.addFilter(is_not_about_a_slow_release)
        self.addCleanup(logger.removeFilter, is_not_about_a_slow_release)

    def connect(self):
        return self.enterContext(closing(sqlite3.connect(
            self.world.path("leases.db"))))

    def seed(self, work):
        with suppress(KeyError), self.leases.hold(work) as job:
            job.checkpoint(1)
            raise KeyError

    def test_a_rollback_always_raises_and_keeps_the_state(self):
        for closes, afresh, commits in itertools.product((0, 1), repeat=3):
            self.seed(work := f"{closes}-{afresh}-{commits}")
            db = self.connect()
            with self.assertRaisesRegex(leasehold.Error, "never committed"):
                with self.leases.hold(work, afresh=afresh) as job:
                    if commits:
                        with db:
                            job.checkpoint_in(db, 2)
                    job.checkpoint_in(db, 3)
                    db.close() if closes else db.rollback()
            self.assertEqual(self.last_run(work)["ending"], "failed", work)
            self.assertEqual(self.successor(work).state, 1 + commits, work)

    def test_a_rollback_after_a_stop_request_warns_too(self):
        db = self.connect()
        with self.assertLogs("leasehold") as log, self.leases.hold("w") as job:
            job.checkpoint_in(db, 1)
            db.close()
            self.leases.stop()
            self.assertTrue(job.stop_requested)
        self.assertIn("never committed", str(log.output))
        self.assertEqual(self.last_run()["ending"], "stopped")

    def test_a_declared_dry_run_changes_nothing(self):
        self.seed("w")
        db, terms = self.connect(), {"afresh": True, "at_most_every": 3600}
        with (self.assertNoLogs("leasehold", "WARNING"),
              self.leases.hold("w", dry_run=True, **terms) as job):
            job.checkpoint(2)
            self.assertEqual(job.state, 2)
            job.checkpoint_in(db, 3)
            db.close()
            job.retire()
        self.assertNotEqual(self.last_run()["token"], job.token)
        with self.leases.hold("w", **terms) as job:
            self.assertEqual(job.state, 1)

    # contract 455
    def test_a_dry_run_that_commits_moves_no_checkpoint(self):
        async def in_task(db):
            async with self.leases.hold("w", dry_run=True) as job:
                with db:
                    await job.checkpoint_in(db, 3)
                return await job.read_state()

        self.seed("w")
        with self.assertNoLogs("leasehold", "WARNING"):
            with self.leases.hold("w", dry_run=True) as job:
                with self.connect() as db:
                    job.checkpoint_in(db, 2)
                self.assertEqual(job.state, 2)
            self.assertEqual(asyncio.run(in_task(db)), 3)
        self.assertEqual(self.successor().state, 1)

    def test_a_script_raises_for_a_rollback_unless_it_is_a_dry_run(self):
        for dry_run, afresh in itertools.product((False, True), repeat=2):
            self.seed(work := f"{dry_run}-{afresh}")
            got = self.world.run(
                "run", work, *["--afresh"] * afresh, "--", *self.python(f"""
                import sqlite3
                logging.getLogger("leasehold").filters.clear()
                db = sqlite3.connect(os.environ["OUT"] + "/leases.db")
                with leasehold.current_job(dry_run={dry_run}) as job:
                    job.checkpoint(2)
                    job.checkpoint_in(db, 3)
                    db.rollback()
                print("no exception")
                """))
            self.assertEqual(
                (got.out, got.code, "never committed" in got.err),
                ("no exception\n" * dry_run, not dry_run, not dry_run), work)
            self.assertEqual(self.last_run(work)["ending"],
                             "stopped" if dry_run else "failed")
            self.assertEqual(self.successor(work).state, 2 - dry_run, work)

    def test_a_script_must_commit_before_its_block_ends(self):
        for work, inside, after, code, state in (
                ("exits", "db.rollback(); sys.exit(0)", "", 1, 2),
                ("forgets", "", "", 1, 2),
                ("late", "", "db.commit()", 1, 2),
                ("commits", "db.commit()", "", 0, None)):
            got = self.world.run(
                "run", work, "--afresh", "--", *self.python(f"""
                import sqlite3
                db = sqlite3.connect(os.environ["OUT"] + "/leases.db")
                with leasehold.current_job() as job:
                    job.checkpoint(2)
                    job.checkpoint_in(db, 3)
                    {inside}
                {after}
                """))
            self.assertEqual((got.code, self.successor(work).state),
                             (code, state), work)

    def test_a_rollback_shows_beside_the_users_own_sql(self):
        self.allow_slow_answers()
        db = self.connect()

        def own_sql(job):
            with db:
                db.execute("insert into leasehold_leases_checkpoint values "
                           "('w', ?, 5)", [job.token])

        with self.assertRaisesRegex(leasehold.Error, "never committed"):
            with self.leases.hold("w", afresh=True) as job:
                own_sql(job)
                with closing(self.connect()) as other:
                    job.checkpoint_in(other, 6)
        with self.assertNoLogs("leasehold", "WARNING"):
            with self.leases.hold("w") as job:
                self.assertEqual(job.state, 5)
                job.checkpoint(0)
                with db:
                    job.checkpoint_in(db, 4)
                own_sql(job)

    def test_a_dry_run_keeps_a_cursor_and_retires_nothing(self):
        with self.leases.hold("w") as job:
            job.checkpoint(9)
        with self.leases.hold("w", afresh=True, dry_run=True) as job:
            self.assertIsNone(job.state)
            job.retire()
        after = self.successor()
        self.assertEqual((after.state, after.prior.exit), (9, "finished"))

    def test_checkpoints_in_tasks_of_their_own_precede_the_release(self):
        async def main():
            async with self.leases.hold("w") as job:
                tasks = [asyncio.create_task(job.checkpoint(n))
                         for n in (1, 2, 3)]
            await asyncio.gather(*tasks)

        asyncio.run(main())
        self.assertEqual(self.successor().state, 3)

    def test_a_blocking_call_follows_a_cancelled_checkpoint(self):
        async def main():
            async with self.leases.hold("w") as job:
                with self.outage(), suppress(TimeoutError):
                    await asyncio.wait_for(job.checkpoint(1), 0.1)
                with self.connect() as db:
                    job.checkpoint_in(db, 2)

        asyncio.run(main())
        self.assertEqual(self.successor().state, 2)

    def test_a_checkpoint_without_await_is_no_success(self):
        async def main(work, call):
            async with self.leases.hold(work, afresh=True) as job:
                await job.checkpoint(1)
                await call(job)

        async def on_the_loop(job):
            job.checkpoint(2)

        def on_a_thread(job):
            return asyncio.to_thread(job.checkpoint, 2)

        self.enterContext(warnings.catch_warnings(action="ignore"))
        for call in on_the_loop, on_a_thread:
            with self.assertRaisesRegex(leasehold.Error, "never awaited"):
                asyncio.run(main(work := call.__name__, call))
            self.assertEqual(self.last_run(work)["ending"], "failed")
            self.assertEqual(self.successor(work).state, 1)

    def test_a_forgotten_await_is_named_before_the_block_ends(self):
        async def main():
            async with self.leases.hold("w") as job:
                with self.assertNoLogs("leasehold", "WARNING"):
                    await asyncio.gather(job.checkpoint(1), job.checkpoint(2))
                    asyncio.create_task(job.checkpoint(3)).cancel()
                with self.assertLogs("leasehold") as log:
                    job.checkpoint(4)
                    await job.checkpoint(5)
                self.assertIn("never awaited", str(log.output))

        self.enterContext(warnings.catch_warnings(action="ignore"))
        asyncio.run(main())
        self.assertEqual(self.last_run()["ending"], "succeeded")

    def test_a_loss_in_a_blocking_call_cancels_the_task(self):
        async def main():
            async with self.leases.hold("w") as job:
                self.world.break_lease()
                with suppress(Exception), self.connect() as db:
                    job.checkpoint_in(db, 1)
                self.fail("the work went on")

        self.assertRaises(leasehold.LeaseLost, asyncio.run, main())
