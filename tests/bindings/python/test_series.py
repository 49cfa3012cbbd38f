# SPDX-License-Identifier: Apache-2.0
"""One call of leases.run that makes several runs, and the date of a job."""

import asyncio
import glob
import os
import signal
import sqlite3
import sys
import traceback
from contextlib import suppress
from datetime import date, datetime, timedelta
from unittest import mock
from zoneinfo import ZoneInfo

import leasehold
import worlds
from holders import LONG, HolderTest
from leasehold.testing import Store

#: Its times are years apart, so no test sees one come. In UTC, each is on the
#: day before.
LEAP_DAYS = "CRON_TZ=Asia/Tokyo 0 2 29 2 *"
TOKYO = ZoneInfo("Asia/Tokyo")
TIMES = [x for year in range(2000, 2100, 4)
         if (x := datetime(year, 2, 29, 2, tzinfo=TOKYO))
         <= datetime.now(TOKYO)]
OLDEST, OLDER, LAST, PRESENT = (x.date() for x in TIMES[-4:])


def time_on(day):
    return datetime(day.year, day.month, day.day, 2, tzinfo=TOKYO)


def fail(problem):
    raise problem


class SeriesTest(HolderTest):
    def setUp(self):
        super().setUp()
        self.dates = []
        self.log = self.enterContext(mock.patch("leasehold._series.log"))

    def cut_short(self, day=LAST):
        with suppress(KeyboardInterrupt), self.leases.hold(
                "w", due=time_on(day), afresh=True) as job:
            job.checkpoint("half")
            raise KeyboardInterrupt

    def succeed(self, day):
        self.leases.run("w", id, due=time_on(day), afresh=True)

    def run_with(self, fn, **options):
        return self.leases.run("w", fn, **options)

    def call(self, *works, **options):
        """Calls one of `works` in each run, for as long as there are any."""
        left = list(works)

        def fn(job):
            self.dates.append(job.date)
            return left.pop(0)(job) if left else None

        return self.run_with(fn, every=LEAP_DAYS, **options)

    def warnings(self):
        return [x.args[1] % x.args[2:] for x in self.log.call_args_list
                if x.args[0] >= 30]


class Blocking(SeriesTest):
    # contract 599
    def test_a_night_that_was_cut_short_is_finished_first(self):
        self.cut_short()
        states = []
        self.assertIs(self.call(*[lambda x: states.append(x.state)] * 2), True)
        self.assertEqual(states, ["half", None])
        self.assertIs(self.call(), False)
        self.assertEqual(self.dates, [LAST, PRESENT])

    # contract 599
    def test_an_earlier_failure_is_raised_after_the_later_run(self):
        self.cut_short()
        self.assertRaises(OSError, self.call, lambda _: fail(OSError("x")))
        self.assertIs(self.call(), False)
        self.assertEqual(self.dates, [LAST, PRESENT])
        self.assertRegex(*self.warnings(), f"{LAST} has failed with OSError,")

    # contract 599
    def test_neither_of_two_failures_is_lost(self):
        def later(_):
            try:
                raise KeyError
            except KeyError:
                raise ValueError from None

        self.cut_short()
        with self.assertRaises(ValueError) as caught:
            self.call(lambda _: fail(OSError("the first")), later)
        self.assertIn("OSError: the first\n",
                      traceback.format_exception(caught.exception))

    # contract 599
    def test_neither_a_clean_exit_nor_its_own_falsehood_hides_a_failure(self):
        class Empty(Exception):
            def __len__(self):
                return 0

        self.cut_short()
        self.assertRaises(Empty, self.call, lambda _: fail(Empty()),
                          lambda job: (job.complete(), sys.exit()))

    # contract 605
    def test_an_iterator_that_is_used_up_fails_the_later_run(self):
        self.succeed(OLDER)
        rows = iter(range(2))
        with self.assertRaisesRegex(leasehold.Error, "has used up"):
            self.call(*[lambda job: job.each(rows, id)] * 2, missed="all")
        self.assertIs(self.call(lambda job: job.each(rows, id)), True)
        self.assertEqual(self.dates, [LAST, PRESENT, PRESENT])

    def test_the_connection_of_a_failed_run_blocks_no_later_one(self):
        def work(job):
            db = sqlite3.connect(self.world.path("own.db"), timeout=0)
            db.execute("begin immediate")
            if job.date == LAST:
                raise OSError
            db.close()

        self.cut_short()
        self.assertRaises(OSError, self.call, work, work)

    # contract 599
    def test_all_missed_nights_run_until_one_fails(self):
        self.succeed(OLDEST)
        with self.assertRaises(OSError):
            self.call(id, lambda _: fail(OSError()), missed="all")
        self.assertEqual(self.dates, [OLDER, LAST])
        self.assertIs(self.call(missed="all"), True)
        self.assertIs(self.call(missed="all"), False)
        self.assertEqual(self.dates, [OLDER, LAST, LAST, PRESENT])

    def test_a_call_has_run_even_if_another_does_its_own_time(self):
        def hold(*work, own=self.leases.hold, **options):
            if self.dates:
                self.open(holder="b").run("w", id, every=LEAP_DAYS)
            return own(*work, **options)

        self.cut_short()
        with mock.patch.object(self.leases, "hold", hold):
            self.assertIs(self.call(), True)
        self.assertEqual(self.dates, [LAST])

    # contract 600
    def test_an_interruption_ends_the_call(self):
        self.succeed(OLDER)
        for problem in (KeyboardInterrupt(), leasehold.Interrupted(),
                        SystemExit(0), SystemExit(1)):
            with self.assertRaises(type(problem)):
                self.call(lambda _: fail(problem), missed="all")
        self.assertEqual(self.dates, [LAST] * 4)

    # contract 600
    def test_an_exit_that_fails_the_earlier_run_ends_the_call(self):
        self.cut_short()
        self.assertRaises(SystemExit, self.call, lambda _: sys.exit(1))
        self.assertEqual(self.dates, [LAST])

    # contract 600
    def test_an_exit_after_a_success_tells_what_is_left(self):
        self.cut_short()
        with self.assertRaises(SystemExit):
            self.call(lambda job: (job.complete(), sys.exit()))
        self.assertRegex(*self.warnings(), "later times have not run")
        self.assertIs(self.call(), True)
        self.assertEqual(self.dates, [LAST, PRESENT])

    # contract 600
    def test_a_stop_ends_the_call_even_after_a_success(self):
        self.cut_short()
        with self.assertRaises(leasehold.Interrupted):
            self.call(lambda _: self.leases.stop())
        self.leases = self.open()
        with self.assertRaises(leasehold.Stopped):
            self.call(lambda job: (self.leases.stop(), job.complete()))
        self.assertEqual(self.dates, [LAST, LAST])

    # contract 600
    def test_a_loss_ends_the_call(self):
        self.cut_short()
        with self.assertRaises(leasehold.LeaseLost):
            self.call(lambda job: (self.world.break_lease(),
                                   job.checkpoint(1))[1])
        self.assertEqual(self.dates, [LAST])

    # contract 600
    def test_a_pause_ends_the_call(self):
        self.cut_short()
        with self.assertRaises(leasehold.Interrupted):
            self.call(lambda job: (
                self.world.run("pause", "w", "--stop", "--wait=1ms"),
                job.sleep(LONG))[1])
        self.assertEqual(self.dates, [LAST])

    # contract 600
    def test_a_dry_run_and_a_retirement_end_the_call(self):
        self.succeed(OLDEST)
        self.assertIs(self.call(missed="all", dry_run=True), True)
        self.assertIs(self.call(lambda job: job.retire(), missed="all"), True)
        self.assertEqual(self.dates, [OLDER, OLDER])


class Asynchronous(Blocking):
    def run_with(self, fn, **options):
        return asyncio.run(self.leases.run_async("w", fn, **options))

    # contract 600
    def test_a_cancellation_ends_the_call_even_if_the_cleanup_fails(self):
        async def cancelled(_):
            asyncio.current_task().cancel()
            await asyncio.sleep(0)

        async def with_bad_cleanup(job):
            try:
                await cancelled(job)
            finally:
                raise OSError

        self.cut_short()
        self.assertRaises(asyncio.CancelledError, self.call, cancelled)
        self.assertRaises(OSError, self.call, with_bad_cleanup)
        self.assertEqual(self.dates, [LAST, LAST])

    # contract 599
    def test_a_timeout_of_the_work_is_a_plain_failure(self):
        async def slow(_):
            async with asyncio.timeout(0):
                await asyncio.Event().wait()

        self.cut_short()
        self.assertRaises(TimeoutError, self.call, slow)
        self.assertEqual(self.dates, [LAST, PRESENT])


class OtherRules(SeriesTest):
    # contract 601
    def test_a_block_refuses_all_and_names_run(self):
        async def main():
            async with self.leases.hold("w", every="day", missed="all"):
                pass

        for enter in (lambda: asyncio.run(main()), self.leases.hold(
                "w", every="day", missed="all").__enter__):
            self.assertRaisesRegex(leasehold.Error, "to leases.run ", enter)

    # contract 601
    def test_a_block_gives_up_an_earlier_night_and_warns_once(self):
        self.cut_short()
        with self.assertLogs("leasehold") as log:
            with self.leases.hold("w", every=LEAP_DAYS) as job:
                self.assertEqual((job.date, job.state), (PRESENT, None))
        self.assertEqual(sum("gives up" in x for x in log.output), 1)

    # contract 601
    def test_a_failed_night_is_given_up_on_standard_error(self):
        told = self.output_of(f"""
            logging.root.handlers.clear()
            leases = leasehold.open()
            try:
                leases.run("w", lambda job: (job.checkpoint(1), 1 / 0),
                           due="{time_on(LAST)}", afresh=True)
            except ZeroDivisionError:
                leases.run("w", lambda x: print(x.date), every="{LEAP_DAYS}")
            """)
        self.assertEqual(told.count("gives up"), 1, told)
        self.assertRegex(told, f"gives up.*\n(.*\n)*{PRESENT}\n")

    # contract 605
    def test_a_failure_that_leaves_its_transaction_open_ends_the_call(self):
        def work(job):
            job.checkpoint_in(db, 1)
            db.commit()
            db.execute("insert into rows values (1)")
            raise OSError

        db = sqlite3.connect(self.world.path("leases.db"), timeout=LONG)
        self.addCleanup(db.close)
        db.execute("create temporary table rows (n)")
        self.cut_short()
        self.assertRaises(OSError, self.call, work)
        self.assertEqual(self.dates, [LAST])

    def test_missed_needs_a_known_word_and_a_period(self):
        for words, options in (
                ("once or all", {"every": "day", "missed": "skip"}),
                ("once or all", {"every": "day", "missed": "All"}),
                ("also give every", {"once": True, "missed": "all"})):
            self.assertRaisesRegex(leasehold.Error, words, self.leases.run,
                                   "w", self.fail, **options)
        self.assertRaises(TypeError, self.call, missed=True)

    # contract 600
    def test_a_signal_between_two_runs_ends_the_call(self):
        def hold(*work, own=self.leases.hold, **options):
            if self.dates:
                signal.raise_signal(signal.SIGTERM)
            return own(*work, **options)

        handler = mock.Mock()
        self.addCleanup(signal.signal, signal.SIGTERM,
                        signal.signal(signal.SIGTERM, handler))
        self.cut_short()
        with mock.patch.object(self.leases, "hold", hold):
            self.assertRaises(leasehold.Stopped, self.call)
        self.assertEqual((self.dates, handler.call_count), ([LAST], 1))
        self.assertIs(signal.getsignal(signal.SIGTERM), handler)

    # contract 600
    def test_a_ctrl_c_that_the_work_catches_ends_the_call(self):
        def work(job):
            with suppress(KeyboardInterrupt):
                signal.raise_signal(signal.SIGINT)
            job.complete()

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(
            signal.SIGINT, signal.default_int_handler))
        self.cut_short()
        self.assertRaises(leasehold.Stopped, self.call, work)
        self.assertEqual(self.dates, [LAST])

    def test_a_child_that_imports_the_script_makes_no_run(self):
        self.succeed(OLDEST)
        with mock.patch("leasehold._holding.request.is_repeating_script"):
            self.assertRaisesRegex(leasehold.Error, "__main__", self.call,
                                   missed="all")
        self.assertEqual(self.dates, [])

    # contract 603
    def test_the_time_is_that_of_the_call_while_the_store_opens(self):
        faketime = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not faketime:
            self.skipTest("needs Debian's faketime")
        self.assertEqual(self.output_of("""
            from datetime import date
            from leasehold._holding.client import Clients
            def connect(*arguments, own=Clients._connect):
                os.environ["FAKETIME"] = "+1d"
                return own(*arguments)
            Clients._connect = connect
            leasehold.open(lazy=True).run(
                "w", lambda job: print((date.today() - job.date).days),
                every="day")
            """, LD_PRELOAD=faketime[0], FAKETIME="+0", FAKETIME_NO_CACHE="1",
            FAKETIME_DONT_FAKE_MONOTONIC="1", TZ=worlds.NOON), "1\n")


# contract 602
class Dates(SeriesTest):
    def test_the_date_is_in_the_zone_of_the_schedule(self):
        with self.leases.hold("w", every=LEAP_DAYS) as job:
            self.assertIs(type(job.date), date)
            self.assertEqual(job.date, PRESENT)
            self.assertEqual(job.due.date(), PRESENT - timedelta(1))
        self.assertIsNone(self.successor("plain").date)

    def test_a_script_gets_the_date_from_its_runner(self):
        script = self.python("""
            with leasehold.current_job() as job:
                print(job.date)
            """)
        self.assertEqual(self.command("run", "v", "--", *script).out, "None\n")
        self.assertEqual(
            self.command("run", "w", "--every", LEAP_DAYS, "--", *script).out,
            f"{PRESENT}\n")

    def test_the_date_is_not_guessed_without_its_variable(self):
        with Store() as store, store.run("w", every=LEAP_DAYS):
            del os.environ["LEASEHOLD_DATE"]
            with leasehold.current_job() as job:
                self.assertRaisesRegex(leasehold.Error, "LEASEHOLD_DATE",
                                       getattr, job, "date")


class Rehearsals(SeriesTest):
    def test_a_test_plays_a_deploy_before_the_turn_of_the_period(self):
        def work(job):
            job.each(range(3), lambda n: done.append((job.date, n)))

        done = []
        with Store() as store:
            store.stop("w", after=1)
            self.assertRaises(leasehold.Interrupted, self.leases.run, "w",
                              work, due=time_on(LAST), afresh=True)
            store.restart()
            self.leases.run("w", work, every=LEAP_DAYS)
        self.assertEqual(done[1:], [(LAST, 1), (LAST, 2), (PRESENT, 0),
                                    (PRESENT, 1), (PRESENT, 2)])

    def test_each_block_is_the_next_start_of_the_script(self):
        with Store() as store, self.assertRaises(leasehold.NotDue):
            self.succeed(OLDEST)
            for _ in range(4):
                with (store.run("w", every=LEAP_DAYS, missed="all"),
                      leasehold.current_job() as job):
                    self.dates.append(job.date)
        self.assertEqual(self.dates, [OLDER, LAST, PRESENT])
