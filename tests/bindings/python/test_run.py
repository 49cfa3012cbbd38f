# SPDX-License-Identifier: Apache-2.0
"""leases.run, and the options every and once."""

import asyncio
import datetime
import functools

import leasehold
import worlds
from holders import LONG, HolderTest, meanwhile

YEARLY = "CRON_TZ=UTC 0 0 1 1 *"


class Runs(HolderTest):
    def ways(self):
        yield self.leases.run
        yield lambda *x, **options: asyncio.run(
            self.leases.run_async(*x, **options))

    def test_work_that_is_done_is_not_called(self):
        for n, run in enumerate(self.ways()):
            for options in {"once": True}, {"every": YEARLY}:
                work, states = f"{n}{[*options]}", []

                def fn(job):
                    states.append(job.state)
                    return job.checkpoint(1)

                self.assertEqual(
                    [run(work, fn, again=again, **options)
                     for again in (False, False, True)], [True, False, True])
                self.assertEqual(states, [None, None])
                with self.assertRaises(leasehold.NotDue):
                    self.enterContext(self.leases.hold(work, **options))

    def test_a_dry_run_finds_what_a_real_one_would(self):
        states = []
        self.leases.run("w", lambda job: job.checkpoint(1), once=True,
                        afresh=False)
        for afresh in None, False:
            self.leases.run("w", lambda job: states.append(job.state),
                            once=True, again=True, dry_run=True, afresh=afresh)
        self.assertEqual(states, [None, 1])

    def test_a_day_is_the_date_of_the_machine(self):
        self.assertEqual(self.output_of("""
            import datetime
            leases = leasehold.open()
            print(leases.run("w", id, every="day"), leases.run(
                "w", id, due=datetime.date.today(), afresh=True))
            """, TZ=worlds.NOON), "True False\n")

    def test_another_jobs_not_due_is_a_failure(self):
        self.leases.run("other", id, once=True)
        for run in self.ways():
            self.assertRaises(leasehold.NotDue, run, "w", lambda _: (
                self.leases.hold("other", once=True).__enter__()), once=True)
            self.assertEqual(self.last_run()["ending"], "failed")

    def test_a_run_that_was_stopped_never_returns(self):
        for run in self.ways():
            self.assertRaises(leasehold.Interrupted, run, "w", lambda job: (
                self.leases.stop(), job.stop_requested), once=True)
            self.assertEqual(self.last_run()["ending"], "stopped")
            self.leases = self.open()

    def test_an_interruption_counts_as_a_stop(self):
        stop = leasehold.Interrupted("own")
        for problem, ending in (
                (stop, "stopped"), (ExceptionGroup("", [stop]), "stopped"),
                (ExceptionGroup("", [stop, OSError()]), "failed")):
            with self.assertRaises(type(problem)), self.leases.hold("w"):
                raise problem
            self.assertEqual(self.last_run()["ending"], ending)

    def test_a_second_machine_waits_for_the_first(self):
        other = self.open(holder="b")
        with self.leases.hold("w", once=True):
            run = functools.partial(other.run, "w", self.fail, once=True)
            second = meanwhile(run)
            self.assertRaises(leasehold.LeaseHeld,
                              meanwhile(lambda: run(timeout=0.2)).result, LONG)
            self.assertFalse(second.done())
        self.assertIs(second.result(LONG), False)

    def test_a_coroutine_is_refused(self):
        async def work(job):
            pass

        self.assertRaisesRegex(TypeError, "run_async", self.leases.run, "w",
                               work, once=True)
        self.assertNotIn("w", self.command("list").out.split())
        self.assertRaisesRegex(TypeError, "run_async", self.leases.run, "w",
                               lambda job: work(job), once=True)
        self.assertEqual(self.last_run()["ending"], "failed")

    def test_options_that_do_not_suit_are_refused(self):
        for more in ({"once": True}, {"due": datetime.date.today()},
                     {"at_most_every": 1}, {"places": 2}, {"every": ""},
                     {"every": "fortnight"}, {"every": "0 2 * * *"}):
            with self.assertRaises(leasehold.Error, msg=more) as caught:
                self.leases.run("w", self.fail, **{"every": "day", **more})
            self.assertEqual(caught.exception.code, "invalid_argument")
        self.assertRaises(TypeError, self.leases.hold, "w", every=3600)
        self.assertRaisesRegex(ValueError, "always wait", self.leases.hold,
                               "w", once=True, timeout=0)

    def test_a_run_without_afresh_is_offered_every_first(self):
        self.leases.run("w", lambda job: job.checkpoint(1))
        with self.assertRaises(leasehold.Error) as caught:
            self.leases.run("w", self.fail)
        offers = [x for x in str(caught.exception).splitlines()
                  if x.startswith("  ")]
        self.assertRegex(offers[0], '^ +every="day" +#')
