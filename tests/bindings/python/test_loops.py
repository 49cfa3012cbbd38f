# SPDX-License-Identifier: Apache-2.0
"""Reading an attribute of a job does not stall the event loop while the server
is down."""

import asyncio
import time
from contextlib import AsyncExitStack, closing

import leasehold
import psycopg
from holders import LONG, HolderTest, meanwhile

JOBS = 50


class Loops(HolderTest):
    def setUp(self):
        super().setUp()
        self.leases = self.open(ttl=600, store_timeout=60)
        self.db = self.enterContext(closing(psycopg.connect(
            self.world.url.partition("?")[0])))

    def commit(self, job, state):
        with self.db.transaction():
            job.checkpoint_in(self.db, state)

    async def look_during(self, away, back):
        """Reads the states of jobs between the server commands `away` and
        `back`. The `async with` blocks end only after the outage, so none of
        them may fail."""
        async with AsyncExitStack() as stack:
            *readers, confirmed, doubtful, own_sql = [
                await stack.enter_async_context(self.leases.hold(str(n)))
                for n in range(JOBS)]
            for job in *readers, own_sql:
                self.assertGreater(job.token, 0)
            with self.db.transaction():
                self.db.execute(
                    f"select {self.world.table}_checkpoint(%s, %s, '1')",
                    [own_sql.work_id, own_sql.token])
            self.commit(confirmed, 1)
            for job in confirmed, own_sql:
                self.assertEqual(await job.read_state(), 1)
            self.commit(doubtful, 1)
            self.server(away)
            try:
                began = time.monotonic()
                self.assertEqual({x.state for x in readers}, {None})
                self.assertEqual(confirmed.state, 1)
                for job in doubtful, own_sql:
                    with self.assertRaisesRegex(leasehold.Unavailable,
                                                "read_state"):
                        job.state
                # If each job waited for the store, this would take 10 s.
                self.assertLess(time.monotonic() - began, 5)
                patient = (asyncio.create_task(doubtful.read_state()),
                           asyncio.wrap_future(meanwhile(
                               lambda: own_sql.state)))
                done, _ = await asyncio.wait(patient, timeout=0.5)
                self.assertFalse(done)
            finally:
                self.server(back)
            self.assertEqual(await asyncio.gather(*patient), [1, 1])

    def test_a_frozen_server_costs_one_brief_wait(self):
        meanwhile(asyncio.run, self.look_during("freeze", "thaw")).result(LONG)

    def test_a_stopped_server_is_not_waited_for(self):
        meanwhile(asyncio.run, self.look_during("stop", "start")).result(LONG)
