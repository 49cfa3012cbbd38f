# SPDX-License-Identifier: Apache-2.0
"""job.each and job.step, blocking and under asyncio."""

import asyncio
import concurrent.futures
import contextlib
import datetime
import enum
import itertools
import multiprocessing.pool
import pathlib
import sqlite3
import sys
import threading
import unittest
import uuid
from unittest import mock

import leasehold
from holders import LONG
from leasehold.testing import Store


class StoreTest(unittest.TestCase):
    def setUp(self):
        self.store = self.enterContext(Store())
        self.leases, self.did = leasehold.open(), []

    def attempt(self, work):
        return self.leases.run("w", work, afresh=True)

    def each(self, items, fn=None, **options):
        return self.attempt(
            lambda job: job.each(items, fn or self.did.append, **options))

    def found(self):
        with leasehold.open().hold("w", afresh=False, dry_run=True) as job:
            return job

    def failing(self, *bad):
        def fn(item):
            if item in bad:
                raise OSError("no such mailbox")
            self.did.append(item)
        return fn

    def stopped_after(self, count, items, **options):
        self.store.stop("w", after=count)
        self.assertRaises(leasehold.Interrupted, self.each, items, **options)
        self.store.restart()


class BothWays:
    """What holds for a blocking job and for an asynchronous one."""

    def test_each_kind_of_key_runs_in_its_order_and_resumes(self):
        hour = datetime.timedelta(hours=1)
        noon = datetime.datetime(2026, 3, 1, 12, tzinfo=datetime.UTC)
        for items in (
                [-5, 2, 10, 2 ** 70], ["", "a", "ü", "\udcff"],
                [uuid.UUID(int=16 ** n) for n in range(4)],
                [pathlib.Path(x) for x in "abcd"],
                [datetime.date(2026, n, 1) for n in (1, 2, 10, 11)],
                [(noon + n * hour).astimezone(datetime.timezone(-3 * n * hour))
                 for n in range(4)],
                list(enum.IntEnum("Numbers", "d c b a")),
                list(enum.StrEnum("Words", "a b c d")),
                [(1, "b"), (2, "a"), (2, "b"), (10, "a")]):
            self.did = []
            self.stopped_after(2, set(items))
            self.assertEqual(self.did, items[:2])
            self.each(reversed(items))
            self.assertEqual(self.did, items)

    def test_bad_items_and_options_are_refused_before_any_work(self):
        for kind, words, items, options in (
                (ValueError, "indexes 0 and 2", ["secret", "b", "secret"], {}),
                (TypeError, "a dict is no key", [{"secret": 1}], {}),
                (TypeError, "a float is no key", [1.5], {}),
                (TypeError, "a bool is no key", [True], {}),
                (TypeError, "same type", [1, "secret"], {}),
                (ValueError, "workers=0", [1], {"workers": 0}),
                (ValueError, "batch=0", [1], {"batch": 0}),
                (ValueError, '"skip" or', [1], {"changed": "ignore"}),
                (TypeError, "must be a str", [1], {"name": 1}),
                (TypeError, "then a function", [1], {"fn": [1]}),
                (TypeError, "no transaction", [1], {"transaction": "db"}),
                (ValueError, "one worker", [1],
                 {"transaction": "db", "workers": 2})):
            with self.assertRaisesRegex(kind, words) as caught:
                self.each(items, **options)
            self.assertNotIn("secret", str(caught.exception))
        self.assertEqual((self.did, self.found().state), ([], None))

    def test_failed_items_hold_up_no_other_and_are_tried_again(self):
        for workers in 1, 4:
            self.did = []
            with self.assertRaisesRegex(ExceptionGroup, "2 of 9") as caught:
                self.each(range(9), self.failing(0, 5), workers=workers)
            self.assertRegex(str(caught.exception), "for (0, 5|5, 0) have")
            self.assertCountEqual(
                [x.__notes__ for x in caught.exception.exceptions],
                [["job.each was at 0"], ["job.each was at 5"]])
            self.assertEqual(len(self.did), 7)
            self.each(range(9))
            self.assertEqual(self.did[7:], [0, 5])

    def test_no_call_begins_after_a_hundred_failures(self):
        with self.assertRaisesRegex(ExceptionGroup, "499 of 500") as caught:
            self.each(range(500), self.failing(*range(1, 101)))
        self.assertEqual(len(caught.exception.exceptions), 100)
        self.assertEqual(self.did, [0])

    def test_a_batch_succeeds_or_fails_whole(self):
        with self.assertRaisesRegex(ExceptionGroup, "3 of 7 .* 3 to 5 have"):
            self.each(range(7), self.failing([3, 4, 5]), batch=3)
        self.each(range(7), batch=2)
        self.assertEqual(self.did, [[0, 1, 2], [6], [3, 4], [5]])

    def test_a_loss_repeats_one_item(self):
        self.store.lose("w", after=2)
        self.assertRaises(leasehold.LeaseLost, self.each, range(4))
        self.each(range(4))
        self.assertEqual(self.did, [0, 1, 2, 2, 3])

    def test_a_stop_shows_the_failures_before_it(self):
        self.store.stop("w", after=1)
        with self.assertRaises(leasehold.Interrupted) as caught:
            self.each(range(4), self.failing(0))
        self.assertIn("for 0 have failed", str(caught.exception.__cause__))

    def test_the_loss_of_another_lease_is_a_failure_of_the_item(self):
        fn = mock.Mock(side_effect=[leasehold.LeaseLost("other"), None])
        self.assertRaisesRegex(ExceptionGroup, "1 of 2", self.each, [1, 2], fn)

    # contract 539
    def test_a_few_changed_items_resume_exactly(self):
        self.stopped_after(200, range(0, 600, 2))
        self.did = []
        self.each([*range(40, 600, 2), *range(101, 141, 2)])
        self.assertEqual(self.did, [*range(101, 141, 2), *range(400, 600, 2)])

    def test_items_that_are_done_may_all_leave_and_come_back(self):
        self.stopped_after(200, range(500))
        self.stopped_after(200, range(200, 500))
        self.each(range(500))
        self.assertEqual(self.did, list(range(500)))

    # contract 539
    def test_a_large_change_is_refused_until_the_caller_decides(self):
        for changed, rest in ("skip", range(399, 600)), ("repeat", range(600)):
            self.stopped_after(200, range(0, 600, 2))
            self.did = []
            for items in range(600), "abc":
                self.assertRaisesRegex(leasehold.Error, '"repeat".*"skip"',
                                       self.each, items)
            self.stopped_after(1, range(600), changed=changed)
            self.each(range(600))
            self.assertEqual(self.did, list(rest))

    def test_a_checkpoint_of_other_code_is_refused_and_kept(self):
        with self.assertRaises(OSError), self.leases.hold("w") as job:
            job.checkpoint({"done": "secret"})
            raise OSError
        with self.assertRaisesRegex(leasehold.Error, "not one of") as caught:
            self.each([1])
        self.assertNotIn("secret", str(caught.exception))
        self.assertEqual(self.found().state, {"done": "secret"})

    def test_a_function_that_does_not_run_is_an_error_at_once(self):
        async def send(item):
            self.did.append(item)

        async def forgets_await(item):
            return send(item)

        def yields(item):
            yield self.did.append(item)

        for fn in forgets_await, yields:
            for workers in 1, 2:
                self.assertRaisesRegex(TypeError, "has returned a", self.each,
                                       range(5), fn, workers=workers)
        self.assertEqual((self.did, self.found().state["done"]), ([], 0))

    # contract 540
    def test_a_step_has_one_result_in_all_attempts(self):
        def attempt(result):
            with self.assertRaises(leasehold.Interrupted):
                self.attempt(lambda job: self.store.stop("w", after=1)
                             or job.step("s", lambda: result))
            self.store.restart()

        attempt({1: (2, 3)})
        self.assertEqual(self.found().state["steps"], {"s": {"1": [2, 3]}})
        self.attempt(lambda job: job.step("s", self.fail))

    def test_a_result_that_is_no_json_names_its_step(self):
        for result in object(), float("nan"):
            self.assertRaisesRegex(TypeError, "'s' has run", self.attempt,
                                   lambda job: job.step("s", lambda: result))

    # contract 568
    def test_a_result_that_stands_for_undone_work_is_refused(self):
        pool = self.enterContext(multiprocessing.pool.ThreadPool(1))
        go = threading.Event()
        self.addCleanup(go.set)
        pending = pool.apply_async(go.wait, [LONG])
        for result, advice in (
                (map(abs, [1]), "list"), (filter(abs, [1]), "list"),
                (zip(map(abs, [1])), "list"),
                (itertools.starmap(abs, [[1]]), "list"),
                (pool.imap_unordered(abs, [1]), "list"),
                (pending, "get"), (pool.map_async(abs, [1]), "get"),
                ([None, pending], "get"),
                ([map(abs, [1])], "list"), ([(x for x in [1])], "list"),
                ({concurrent.futures.Future(): 1}, "result"),
                ([(1, concurrent.futures.Future())], "result"),
                ({1: concurrent.futures.Future()}, "result")):
            for work in (lambda job: job.each([1], lambda _: result),
                         lambda job: job.step("s", lambda: result),
                         lambda job: result):
                self.assertRaisesRegex(TypeError, rf"returned .*{advice}\(\)",
                                       self.attempt, work)
        self.assertEqual(self.found().state["done"], 0)

    def test_a_result_of_finished_work_passes(self):
        from celery import Celery
        db = self.enterContext(contextlib.closing(sqlite3.connect(":memory:")))
        with multiprocessing.pool.ThreadPool(1) as pool:
            (finished := pool.apply_async(abs, [1])).wait(LONG)
        (future := concurrent.futures.Future()).set_result(1)
        results = [db.execute("select 1"), Celery().AsyncResult("id"),
                   [finished, future]]
        self.assertTrue(self.each(range(3), results.__getitem__))

    # contract 568
    def test_an_exit_with_0_in_an_item_or_a_step_fails_the_run(self):
        for code in None, 0, 256:
            def leave(*_):
                sys.exit(code)

            for work in (lambda job: job.each([1], leave),
                         lambda job: job.each([1, 2], leave, workers=2),
                         lambda job: job.step("s", leave)):
                with self.assertRaises(SystemExit) as caught:
                    self.attempt(work)
                self.assertIn("sys.exit()", str(caught.exception.code))

    def test_an_exit_after_a_stop_or_the_last_word_keeps_its_code(self):
        for act in lambda job: self.leases.stop(), lambda job: job.complete():
            with self.assertRaises(SystemExit) as caught:
                self.attempt(lambda job: job.each(
                    [1], lambda _: (act(job), sys.exit(0))))
            self.assertEqual(caught.exception.code, 0)
            self.store.restart()
        self.assertTrue(self.found().prior.completed)


class Blocking(BothWays, StoreTest):
    def test_steps_and_several_lists_share_the_checkpoint(self):
        def work(job):
            results.append(job.step("a", lambda: (len(results), {1: 2})))
            job.each([1, 2], self.did.append, name="a")
            job.each([1, 2, 3], self.did.append, name="b")
            job.step("end", lambda: self.did.append("end"))

        results = []
        for _ in range(3):
            self.store.stop("w", after=2)
            self.assertRaises(leasehold.Interrupted, self.attempt, work)
            self.store.restart()
        self.attempt(work)
        self.assertEqual(self.did, [1, 2, 1, 2, 3, "end"])
        self.assertEqual(results, [[0, {"1": 2}]] * 4)

    def test_a_repeated_name_and_another_checkpoint_are_refused(self):
        with self.leases.hold("w") as job:
            job.each([1], abs)
            job.step("s", list)
            for words, call, *arguments in (
                    ("its own name", job.each, [2], self.fail),
                    ("its own name", job.step, "s", self.fail),
                    ("overwrite", job.checkpoint, 1),
                    ("overwrite", job.checkpoint_in, None, 1)):
                self.assertRaisesRegex(leasehold.Error, words, call,
                                       *arguments)

    def test_one_worker_is_the_callers_thread(self):
        self.each([1], lambda _: self.did.append(threading.current_thread()))
        self.assertEqual(self.did, [threading.current_thread()])

    def test_a_worker_goes_on_only_when_its_item_is_stored(self):
        def work(job):
            def fn(item):
                if item < 4:
                    together.wait(LONG)
                self.assertGreater(job.state["done"], item - 4)
            job.each(range(200), fn, workers=4)

        together = threading.Barrier(4)
        self.attempt(work)

    def test_at_a_stop_the_running_calls_finish_and_are_stored(self):
        together = threading.Barrier(4, self.leases.stop)
        self.assertRaises(leasehold.Interrupted, self.each, range(9),
                          lambda _: together.wait(LONG), workers=4)
        self.store.restart()
        self.each(range(9))
        self.assertEqual(self.did, [4, 5, 6, 7, 8])

    def test_a_caught_interruption_is_no_success(self):
        def work(job):
            self.leases.stop()
            self.assertRaises(leasehold.Interrupted, job.step, "s", self.fail)

        self.assertRaises(leasehold.Interrupted, self.attempt, work)
        self.assertFalse(self.found().prior.completed)

    def test_an_exit_in_a_worker_reaches_the_caller(self):
        with self.assertRaises(SystemExit):
            self.each(range(9), mock.Mock(side_effect=SystemExit(3)),
                      workers=2)

    # contract 540
    def test_each_item_has_its_own_steps_until_it_is_done(self):
        def work(job):
            def fn(item):
                got = job.step("charge", lambda: self.did.append(item) or item)
                self.assertEqual(got, item)
                job.step("mail", lambda: 1 / (item not in bad))
            job.each(range(40), fn, workers=4)
            self.assertEqual(job.state["steps"], {})

        bad = {7, 8}
        self.assertRaises(ExceptionGroup, self.attempt, work)
        self.assertEqual(sorted(self.found().state["steps"].values()), [7, 8])
        bad = ()
        self.attempt(work)
        self.assertEqual(sorted(self.did), list(range(40)))

    def test_a_list_in_a_skipped_call_is_not_that_of_the_next(self):
        def work(job):
            for name in "ab":
                job.step(name, lambda: job.each("xy", lambda x: job.each(
                    [1, 2], lambda n: self.did.append(f"{name}{x}{n}"))))

        for _ in range(3):
            self.store.stop("w", after=4)
            self.assertRaises(leasehold.Interrupted, self.attempt, work)
            self.store.restart()
        self.attempt(work)
        self.assertEqual(" ".join(self.did), "ax1 ax2 ay1 ay2 bx1 bx2 by1 by2")

    def test_a_caught_failure_is_no_success_unless_the_job_says_so(self):
        def careless(job):
            with contextlib.suppress(ExceptionGroup):
                job.each([1, 2], self.failing(1))

        for work in careless, lambda x: x.step("s", lambda: careless(x)):
            self.assertRaisesRegex(leasehold.Error, "let its error pass",
                                   self.attempt, work)
        self.assertTrue(self.attempt(lambda x: (careless(x), x.complete())))

    def test_work_that_is_left_to_a_thread_is_no_success(self):
        def work(job):
            threads.submit(job.step, "s", lambda: (begun.set(), go.wait(LONG)))
            begun.wait(LONG)

        begun, go = threading.Event(), threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as threads:
            self.assertRaisesRegex(leasehold.Error, "has not returned",
                                   self.attempt, work)
            go.set()
            self.assertRaisesRegex(TypeError, "future", self.each, [1],
                                   lambda x: threads.submit(abs, x))

    def test_the_blocks_of_one_command_cannot_share_a_name(self):
        def script(call):
            with self.store.run("w", once=True):
                for _ in "ab":
                    with leasehold.current_job() as job:
                        call(job)

        for call in (lambda x: x.each([1], self.did.append),
                     lambda x: x.step("s", lambda: self.did.append(2))) * 2:
            self.assertRaisesRegex(leasehold.Error, "own name", script, call)
        self.assertEqual(self.did, [1, 2])

    def test_a_time_limit_ends_it_between_two_items(self):
        with self.assertRaises(leasehold.TimedOut):
            with self.leases.hold("w", time_limit=0.01, grace=LONG) as job:
                job.each(range(9), lambda n: job.sleep() or self.did.append(n))
        self.assertLess(len(self.did), 2)

    def test_a_dry_run_and_a_place_store_nothing(self):
        with self.leases.hold("w", dry_run=True) as job:
            job.each([1, 2], self.did.append)
        with self.assertRaises(leasehold.Error):
            with self.leases.hold("p", places=2) as job:
                job.each([3], self.did.append)
        self.assertEqual((self.did, self.found().state), ([1, 2], None))

    def test_it_resumes_under_the_stand_in_for_a_pool(self):
        def script():
            with self.store.run("w", once=True):
                with leasehold.current_job() as job:
                    job.each(range(4), self.did.append)

        self.store.stop("w", after=2)
        self.assertRaises(leasehold.Interrupted, script)
        self.store.restart()
        script()
        self.assertRaises(leasehold.NotDue, script)
        self.assertEqual(self.did, [0, 1, 2, 3])


class Asyncio(BothWays, StoreTest):
    def attempt(self, work):
        return asyncio.run(self.leases.run_async("w", work, afresh=True))

    def test_workers_are_tasks_and_items_may_come_asynchronously(self):
        async def items():
            for n in range(8):
                yield n

        async def fn(item):
            async with asyncio.timeout(LONG):
                await together.wait()
            self.did.append(item)

        together = asyncio.Barrier(4)
        self.each(items(), fn, workers=4)
        self.assertCountEqual(self.did, range(8))

    def test_a_loss_and_a_cancellation_leave_no_worker_behind(self):
        async def work(job):
            async def fn(item):
                try:
                    if item == 2:
                        end(task)
                    await asyncio.sleep(LONG)
                finally:
                    self.did.append(item)

            task = asyncio.current_task()
            try:
                await job.each(range(9), fn, workers=3)
            finally:
                self.did.append("end")

        for kind, end in (
                (leasehold.LeaseLost, lambda _: self.store.lose("w")),
                (asyncio.CancelledError, asyncio.Task.cancel)):
            self.did = []
            self.assertRaises(kind, self.attempt, work)
            self.assertEqual(self.did, [0, 1, 2, "end"])
            self.assertEqual(self.found().state["done"], 0)

    def test_calls_side_by_side_resume_after_a_stop(self):
        async def work(job):
            async with asyncio.TaskGroup() as group:
                for name in "ab":
                    group.create_task(job.each(
                        [(name, n) for n in range(9)], self.did.append,
                        name=name))

        self.store.stop("w", after=6)
        self.assertRaises(ExceptionGroup, self.attempt, work)
        self.store.restart()
        self.attempt(work)
        self.assertEqual(len(set(self.did)), 18)
        # The group cancels the other call, perhaps before it has stored.
        self.assertLessEqual(len(self.did), 19)

    def test_a_call_without_await_fails_the_run(self):
        async def work(job):
            forgotten.append(job.each([1], self.fail))
            self.assertEqual(await job.step("s", lambda: (1,)), [1])

        forgotten = []
        self.assertRaisesRegex(leasehold.Error, "`await`", self.attempt, work)
        forgotten.pop().close()
        self.assertFalse(self.found().prior.completed)
