# SPDX-License-Identifier: Apache-2.0
"""How a block ends, under `hold` and under `current_job`."""

import asyncio
import itertools
import os
import shlex
import signal
from contextlib import suppress

import leasehold
import worlds
from holders import LONG, HolderTest
from leasehold._run import ON_STOP


class DryRuns(HolderTest):
    def kill_in_block(self, work, **terms):
        process = self.start(f"""
            with leasehold.open(holder="killed", ttl=2).hold(
                    {work!r}, wait=True, **{terms}):
                os.kill(os.getpid(), signal.SIGKILL)
            """)
        self.assertEqual(process.wait(LONG), -9)

    def leave_as(self, work, ending):
        if ending == "expired":
            self.kill_in_block(work)
        elif ending != "none":
            with suppress(OSError), self.leases.hold(work) as job:
                job.checkpoint(7)
                if ending == "abandoned":
                    raise OSError

    def seen(self, work):
        check = self.world.run("check", work)
        history = self.world.run("history", work, "-o", "json")
        runs = history.json()["runs"] if history.code == 0 else []
        return check.code, check.out.split()[:6], [x["token"] for x in runs]

    def await_lapse(self, work):
        # On etcd and Kubernetes, each process sees a lapse at its own time.
        def has_lapsed():
            where = self.world.run("where", work, "-o", "json").json()
            return where["token"] is None and not self.leases.holder(work)

        worlds.wait_for(has_lapsed, LONG, "a lapse")

    # contract 455
    def test_nobody_notices_a_dry_run_even_if_it_crashes(self):
        endings = "none", "finished", "abandoned", "expired"
        units = {f"{x}-{y}": x
                 for x, y in itertools.product(endings, ("ends", "crashes"))}
        before = {}
        for work, ending in units.items():
            self.leave_as(work, ending)
        for work in units:
            self.await_lapse(work)
            before[work] = self.seen(work)
            with self.leases.hold(work, dry_run=True, afresh=True) as job:
                job.checkpoint(8)
                self.assertEqual(self.seen(work), before[work])
            if work.endswith("crashes"):
                self.kill_in_block(work, dry_run=True, afresh=True)
        for work, ending in units.items():
            self.await_lapse(work)
            self.assertEqual(self.seen(work), before[work])
            job = self.successor(work)
            holder = {"none": "", "expired": "killed"}.get(ending, "a")
            self.assertEqual(job.prior, (ending, "none", holder), work)
            self.assertEqual(job.state, 7 if holder == "a" else None, work)

    def test_a_dry_run_that_outlives_its_lease_is_no_lost_run(self):
        self.leave_as("w", "finished")
        before = self.seen("w")
        process = self.start("""
            with leasehold.open(ttl=2).hold("w", dry_run=True, afresh=True):
                os.kill(os.getpid(), signal.SIGSTOP)
            """)
        os.waitid(os.P_PID, process.pid, os.WSTOPPED)
        self.await_lapse("w")
        process.send_signal(signal.SIGCONT)
        self.assertIn("LeaseLost", process.communicate(timeout=LONG)[0])
        self.assertEqual(self.seen("w"), before)

    def test_a_dry_run_that_fails_is_no_failure_of_its_unit(self):
        self.command("run", "w", "--", "true")
        before = self.seen("w")
        with self.assertRaises(OSError), self.leases.hold("w", dry_run=True):
            raise OSError
        with (self.assertRaises(leasehold.TimedOut),
              self.leases.hold("w", dry_run=True, time_limit=0.1) as job):
            job.sleep()
        self.assertEqual(self.seen("w"), before)


class Stops(HolderTest):
    def test_a_job_tells_afterwards_what_the_history_says(self):
        def interrupt(job):
            raise KeyboardInterrupt

        for ending, steps in (
                ("stopped", []), ("stopped", [leasehold.Job.sleep]),
                ("succeeded", [leasehold.Job.sleep, leasehold.Job.complete]),
                ("succeeded", [leasehold.Job.complete, leasehold.Job.sleep]),
                ("retired", [leasehold.Job.sleep, leasehold.Job.retire]),
                ("stopped", [leasehold.Job.complete, interrupt])):
            leases = self.open()
            with suppress(KeyboardInterrupt), leases.hold("w") as job:
                leases.stop()
                for step in steps:
                    step(job)
            self.assertTrue(job.stop_requested)
            self.assertEqual((self.last_run()["ending"], job.was_stopped),
                             (ending, ending == "stopped"), steps)
            self.command("reset", "w", "--retired")

    def test_a_task_can_complete_despite_a_stop(self):
        async def main():
            async with self.leases.hold("w", afresh=True) as job:
                await job.checkpoint(1)
                self.leases.stop()
                await job.sleep()
                job.complete()
            return job.was_stopped

        self.assertFalse(asyncio.run(main()))
        self.assertIsNone(self.successor().state)

    def test_a_script_can_complete_despite_its_pools_stop(self):
        for completes in False, True:
            pool = self.world.pool(self.world.config(command=self.python(f"""
                with leasehold.current_job() as job:
                    print("holding")
                    job.sleep()
                    if {completes}:
                        job.complete()
                print("stopped:", job.was_stopped)
                """), ttl="30s", rerun="1h", stop={"grace": "60s"}))
            pool.await_line("p/w | holding")
            self.assertEqual(pool.stop(), 0)
            pool.await_line(f"p/w | stopped: {not completes}")
            self.assertEqual(self.last_run()["ending"],
                             "succeeded" if completes else "stopped")

    def test_a_signal_that_misses_the_wait_still_ends_a_sleep(self):
        """A signal that comes just before the wait begins does not interrupt
        it. Neither does one that another thread receives."""
        pool = self.world.pool(self.world.config(command=self.python("""
            import signal, threading
            def receive():
                signal.pthread_kill(threading.get_ident(), signal.SIGTERM)
            with leasehold.current_job() as job:
                threading.Timer(0.5, receive).start()
                print("slept:", job.sleep())
            """), rerun="1h"))
        pool.await_line("p/w | slept: False")

    def test_a_complete_script_still_fails_past_its_time_limit(self):
        self.world.run("run", "w", "--time-limit", "2s", "--", *self.python("""
            with leasehold.current_job() as job:
                job.sleep()
                job.complete()
            """))
        self.assertEqual(self.last_run()["ending"], "failed")

    def test_a_forked_child_does_not_inherit_stop_on_signal(self):
        self.assertEqual(self.output_of("""
            leases = leasehold.open()
            for _ in range(2):
                leases.stop_on_signal()
            with leases.hold("w") as job:
                if not (child := os.fork()):
                    time.sleep(30)
                    os._exit(0)
                os.kill(child, signal.SIGTERM)
                print(os.waitpid(child, 0)[1], job.stop_requested)
                signal.raise_signal(signal.SIGTERM)
                print(job.stop_requested)
            """), "15 False\nTrue\n")


# contract 482
class UnreadStops(HolderTest):
    def test_a_block_that_never_read_its_stop_is_told_of_complete(self):
        for number, (terms, step, is_stopped, warns) in enumerate((
                ({}, id, True, True), ({"places": 2}, id, True, False),
                ({"dry_run": True}, id, False, False),
                ({}, leasehold.Job.complete, False, False),
                ({}, leasehold.Job.retire, False, False),
                ({}, leasehold.Job.sleep, True, False))):
            leases = self.open()
            with self.assertLogs("leasehold", "DEBUG") as log:
                with leases.hold(f"w{number}", **terms) as job:
                    leases.stop()
                    step(job)
            self.assertEqual(
                (job.was_stopped, "job.complete()" in str(log.output)),
                (is_stopped, warns), number)

    def test_a_pause_counts_only_if_it_is_read_or_a_stop_follows(self):
        for ending, step in (("succeeded", lambda *_: None),
                             ("paused", lambda job, _: job.stop_requested),
                             ("paused", lambda _, leases: leases.stop())):
            leases = self.open()
            with leases.hold("w") as job:
                self.world.run("pause", "w", "--stop", "--wait=1ms")
                job._run.wait(ON_STOP, LONG)
                step(job, leases)
            self.assertEqual((self.last_run()["ending"], job.was_stopped),
                             (ending, ending == "paused"))
            self.command("resume", "w")

    def stop_script(self, work, victim, step, *options):
        """Runs a script that notices TERM in its own way."""
        return self.world.run("run", work, *options, "--", *self.python(f"""
            logging.getLogger("leasehold").filters.clear()
            stops = []
            signal.signal(signal.SIGTERM, lambda *_: stops.append(1))
            with leasehold.current_job() as job:
                job.checkpoint(1)
                os.kill(int({victim}), signal.SIGTERM)
                while not stops:
                    time.sleep(0.01)
                {step}
            print(job.was_stopped)
            """))

    def test_a_script_is_told_of_a_stop_that_it_never_read(self):
        victims = 'job.holder.split(":")[1]', "os.getpid()"
        for number, (victim, step, options) in enumerate(itertools.product(
                victims, ("pass", "job.complete()"), ([], ["--afresh"]))):
            got = self.stop_script(f"w{number}", victim, step, *options)
            is_stopped = step == "pass"
            self.assertEqual(got.out, f"{is_stopped}\n", got.err)
            self.assertEqual(("job.complete()" in got.err, got.code != 0),
                             (is_stopped, is_stopped), got.err)
            self.assertEqual(self.last_run(f"w{number}")["ending"]
                             != "succeeded", is_stopped, number)
            self.assertEqual(self.successor(f"w{number}").state,
                             1 if is_stopped or not options else None)


class Exits(HolderTest):
    def test_an_exit_with_0_after_the_last_word_is_a_normal_end(self):
        for step, code, ending in (
                ("complete", 0, "succeeded"), ("complete", None, "succeeded"),
                ("retire", 0, "retired"), ("complete", 3, "failed"),
                ("check", 0, "stopped")):
            def in_block():
                with self.leases.hold("w", afresh=True) as job:
                    getattr(job, step)()
                    raise SystemExit(code)

            async def in_task():
                async with self.leases.hold("w", afresh=True) as job:
                    getattr(job, step)()
                    raise SystemExit(code)

            for run in in_block, lambda: asyncio.run(in_task()):
                with self.assertRaises(SystemExit) as got:
                    run()
                self.assertEqual(
                    (got.exception.code, self.last_run()["ending"]),
                    (code, ending), step)
                self.command("reset", "w", "--retired")

    def test_a_script_that_retires_and_exits_has_retired(self):
        self.world.run("run", "w", "--retired-exit=10", "--", *self.python("""
            with leasehold.current_job(retired_exit=10) as job:
                job.retire()
                sys.exit(0)
            """))
        self.assertEqual(self.last_run()["ending"], "retired")


class Exceptions(HolderTest):
    def ran(self, shell, *options):
        """Runs a line of shell, in which `job` has a block for each argument.
        Returns the exit code, the checkpoint, and whether a line says why."""
        job = shlex.join(self.python("""
            logging.getLogger("leasehold").filters.clear()
            for word in sys.argv[1:]:
                if word == "quit":
                    os._exit(0)
                try:
                    with leasehold.current_job() as job:
                        job.checkpoint(7)
                        if word != "ends":
                            raise OSError if word == "caught" else KeyError
                except OSError:
                    pass
            """))
        got = self.world.run("run", "w", *options, "--", "sh", "-c",
                             shell.replace("job", job))
        return (got.code, self.world.run("checkpoint", "get", "w").out.strip(),
                "failed or is incomplete" in got.err)

    # contract 456
    def test_afresh_clears_the_checkpoint_only_if_the_last_block_ends(self):
        for shell, result in {
                "job caught": (1, "7", True),
                "job ends caught": (1, "7", True),
                "job caught quit": (1, "7", True),
                "job raises | cat": (1, "7", True),
                "job caught ends": (0, "", False),
                "job raises || job ends": (0, "", False)}.items():
            self.assertEqual(self.ran(shell, "--afresh"), result, shell)

    def test_a_caught_exception_fails_the_run_without_afresh_too(self):
        self.assertEqual(self.ran("job caught"), (1, "7", True))

    def test_the_block_that_ends_last_counts_and_restores_the_signals(self):
        got = self.command("run", "w", "--afresh", "--", *self.python("""
            first, second = leasehold.current_job(), leasehold.current_job()
            first.__enter__()
            with second:
                first.__exit__(OSError, OSError(), None)
            print(signal.getsignal(signal.SIGTERM).name)
            """))
        self.assertEqual(got.out, "SIG_DFL\n")
