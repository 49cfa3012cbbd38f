# SPDX-License-Identifier: Apache-2.0
"""The threads that make the blocking calls of asyncio's jobs."""

import asyncio
import threading
import unittest

from holders import LONG, HolderTest
from leasehold._event_loop.off_loop import CallQueue

CALLS = 100


class Calls(unittest.IsolatedAsyncioTestCase):
    async def test_no_call_waits_for_that_of_another_job(self):
        all_run = threading.Barrier(CALLS, timeout=LONG)
        places = await asyncio.gather(*(
            CallQueue().ask(lambda _: all_run.wait()) for _ in range(CALLS)))
        self.assertEqual(sorted(places), list(range(CALLS)))

    async def test_no_call_overtakes_one_that_was_cancelled(self):
        calls, order, may_end = CallQueue(), [], threading.Event()

        def note(number, patience):
            may_end.wait(0 if number else LONG)
            order.append((number, patience.is_over))

        first, *later = [asyncio.create_task(calls.ask(note, x))
                         for x in range(CALLS)]
        await asyncio.sleep(0)
        first.cancel()
        await asyncio.wait([first])
        await CallQueue().ask(lambda _: may_end.set())
        await asyncio.gather(*later)
        self.assertEqual(order, [(x, x == 0) for x in range(CALLS)])


class Jobs(HolderTest):
    def test_jobs_keep_no_threads_between_their_calls(self):
        self.assertEqual(self.output_of(f"""
            import threading
            async def main(leases):
                all_hold = asyncio.Barrier({CALLS} + 1)
                async def work(name):
                    async with leases.hold(name) as job:
                        await job.checkpoint(1)
                        await all_hold.wait()
                        await all_hold.wait()
                async with asyncio.TaskGroup() as group:
                    for x in range({CALLS}):
                        group.create_task(work(str(x)))
                    await all_hold.wait()
                    async with leases.hold("busy") as job:
                        while threading.active_count() > 5:
                            await job.checkpoint(1)
                    await all_hold.wait()
            asyncio.run(main(leasehold.open(ttl=600)))
            """), "")

    def test_jobs_succeed_when_no_more_threads_can_start(self):
        self.assertEqual(self.output_of(f"""
            import threading
            from unittest import mock
            async def main(leases):
                async def work(name):
                    async with leases.hold(name) as job:
                        await job.checkpoint(1)
                await work("first")
                with mock.patch.object(threading.Thread, "start",
                                       side_effect=RuntimeError):
                    await asyncio.gather(*map(work, map(str, range({CALLS}))))
            asyncio.run(main(leasehold.open(ttl=600)))
            """), "")
        self.assertEqual(self.last_run("99")["ending"], "succeeded")

    def test_a_forked_child_has_threads_of_its_own(self):
        self.assertEqual(self.output_of("""
            leases = leasehold.open()
            async def work(name):
                async with leases.hold(name) as job:
                    await job.checkpoint(1)
            asyncio.run(work("parent"))
            if os.fork():
                os.wait()
            else:
                asyncio.run(work("child"))
            """), "")
        self.assertEqual(self.last_run("child")["ending"], "succeeded")

    def test_a_forked_child_is_refused_the_job_of_its_parent(self):
        self.assertEqual(self.output_of("""
            async def main():
                async with leasehold.open().hold("w") as job:
                    if os.fork():
                        return os.wait()
                    try:
                        asyncio.run(job.checkpoint(1))
                    except leasehold.Error:
                        print("refused")
                    os._exit(0)
            asyncio.run(main())
            """), "refused\n")

    def test_a_child_that_is_forked_during_a_call_is_refused_too(self):
        self.assertEqual(self.output_of("""
            import threading
            async def main():
                async with leasehold.open().hold("w") as job:
                    has_begun, may_end = threading.Event(), threading.Event()
                    job._calls.put(lambda: (has_begun.set(), may_end.wait()))
                    job._calls.put(lambda: print("once", flush=True))
                    has_begun.wait()
                    if os.fork():
                        os.wait()
                        return may_end.set()
                    try:
                        asyncio.run(asyncio.wait_for(job.checkpoint(1), 20))
                    except leasehold.Error:
                        print("refused", flush=True)
                    finally:
                        os._exit(0)
            asyncio.run(main())
            """), "refused\nonce\n")

    def test_green_threads_serve_the_loops_of_several_real_threads(self):
        self.assertEqual(self.output_of("""
            import gevent.monkey
            gevent.monkey.patch_all(ssl=False)
            async def work(name):
                async with leasehold.open().hold(name) as job:
                    await job.checkpoint(1)
            gevent.get_hub().threadpool.apply(asyncio.run, [work("other")])
            asyncio.run(work("w"))
            """), "")
        self.assertEqual(self.last_run()["ending"], "succeeded")
