# SPDX-License-Identifier: Apache-2.0
"""job.each in processes that are killed, stopped, or started by the program.
"""

import collections
import json
import random
import signal
import subprocess

import worlds
from holders import LONG, HolderTest

#: One attempt. At its `at`-th call, `event` happens, after that call's effect.
ATTEMPT = """
import itertools, json
plan, leases = json.loads(os.environ["PLAN"]), leasehold.open()
calls = itertools.count()
effects = os.open("effects", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
def send(item):
    if item in plan["bad"]:
        raise OSError
    os.write(effects, b"%d\\n" % item)
    if next(calls) == plan["at"]:
        if plan["event"] == "stop":
            leases.stop()
        else:
            os.kill(os.getpid(), getattr(signal, plan["event"]))
async def send_later(item):
    await asyncio.sleep(0)
    send(item)
def work(job):
    return job.each(plan["items"], send_later if plan["is_async"] else send,
                    workers=plan["workers"])
if plan["is_async"]:
    asyncio.run(leases.run_async("w", work, once=True))
else:
    leases.run("w", work, once=True)
"""

#: Each call ends LINGER seconds after a stop.
UNTIL_STOP = """
def send(item):
    print("begun\\n", end="")
    job.sleep()
    time.sleep(float(os.environ["LINGER"]))
    print("ended\\n", end="")
async def send_later(item):
    print("begun")
    await job.sleep()
    await asyncio.sleep(float(os.environ["LINGER"]))
    print("ended")
def work(own):
    global job
    job = own
    return job.each(range(9), send_later if os.environ["ASYNC"] else send,
                    workers=int(os.environ["WORKERS"]))
options = {"afresh": True, "grace": 99}
if os.environ["ASYNC"]:
    asyncio.run(leasehold.open().run_async("w", work, **options))
else:
    leasehold.open().run("w", work, **options)
"""

CHILD = """
with leasehold.current_job() as job:
    def send(item):
        print(item)
        if item == 1 and not job.prior.holder:
            job.sleep()
    job.each(range(4), send)
    print("summary")
"""


class Processes(HolderTest):
    def attempt(self, **plan):
        """Returns the exit code, and the items that have had an effect."""
        self.world.write("effects", "")
        process = self.start(ATTEMPT, PLAN=json.dumps(plan))
        self.said = process.communicate(timeout=LONG)[0]
        return process.returncode, list(map(int, self.world.lines("effects")))

    # contract 538
    def test_no_item_is_lost_and_only_those_in_flight_are_repeated(self):
        chance = random.Random(7)
        items, absent = set(range(0, 1600, 2)), set(range(1, 1600, 80))
        # The effects of attempts that were killed, and how many may repeat.
        done, doubtful, in_flight = set(), set(), 0
        ways = [(event, is_async, workers)
                for event in ("SIGKILL", "SIGKILL", "SIGTERM", "stop")
                for is_async in (False, True) for workers in (1, 8)]
        chance.shuffle(ways)
        for event, is_async, workers in *ways, (None, False, 8):
            moved = {*chance.sample(sorted(items), 1),
                     *chance.sample(sorted(absent), 1)}
            items, absent = items ^ moved, absent ^ moved
            bad = chance.sample(sorted(items), 20) if event else []
            code, effects = self.attempt(
                items=chance.sample(sorted(items), len(items)), bad=bad,
                at=chance.randrange(5, 35) if event else -1, event=event,
                is_async=is_async, workers=workers)
            self.assertEqual(code, {"SIGKILL": -9, "SIGTERM": -15, "stop": 1,
                                    None: 0}[event], self.said)
            self.assertEqual(len(effects), len(set(effects)))
            repeated = done.intersection(effects)
            self.assertLessEqual(repeated, doubtful)
            doubtful -= repeated
            in_flight -= len(repeated)
            self.assertGreaterEqual(in_flight, 0)
            done.update(effects)
            if event == "SIGKILL":
                doubtful.update(effects if workers > 1 else effects[-1:])
                in_flight += workers
                self.world.break_lease()
            else:
                self.assertEqual(self.last_run()["ending"],
                                 "stopped" if event else "succeeded")
        self.assertLessEqual(items, done)

    def signalled(self, number, is_async, workers, linger):
        """Returns the lines of the calls, and how many are stored."""
        process = self.start(UNTIL_STOP, ASYNC="1" * is_async,
                             WORKERS=str(workers), LINGER=str(linger))
        for _ in range(workers):
            self.assertEqual(process.stdout.readline(), "begun\n")
        process.send_signal(number)
        lines = collections.Counter(process.stdout.read().splitlines())
        self.assertEqual(process.wait(LONG), -number, lines)
        self.assertEqual(self.last_run()["ending"], "stopped")
        # The successor succeeds, so the next attempt starts anew.
        return lines, self.successor().state["done"]

    def test_term_lets_the_running_calls_finish(self):
        for is_async in False, True:
            for workers in 1, 3:
                self.assertEqual(
                    self.signalled(signal.SIGTERM, is_async, workers, 0.1),
                    ({"ended": workers}, workers))

    def test_term_releases_the_lease_although_a_call_outlasts_the_grace(self):
        self.world.write("sitecustomize.py",
                         "import leasehold._holding.term as x\n"
                         "x.SPARED_FRACTION = 0.001")
        variables = self.environment()
        variables["PYTHONPATH"] += f":{self.world.folder}"
        self.environment = lambda **more: variables | more
        for is_async in False, True:
            for workers in 1, 3:
                self.assertEqual(
                    self.signalled(signal.SIGTERM, is_async, workers, 999),
                    ({}, 0))

    def test_ctrl_c_lets_threads_finish(self):
        lines, done = self.signalled(signal.SIGINT, False, 3, 0.1)
        self.assertEqual((lines["begun"], lines["ended"], done), (0, 3, 3))

    def test_a_child_of_the_program_is_stopped_and_resumes(self):
        words = "run", "w", "--once", "--", *self.python(CHILD)
        process = self.enterContext(self.world.spawn(
            [worlds.PROGRAM, *words], env=self.environment(), text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        while (line := process.stdout.readline()) != "1\n":
            self.assertTrue(line)
        process.terminate()
        self.assertNotIn("summary\n", process.stdout.readlines())
        self.assertNotEqual(process.wait(LONG), 0)
        self.assertEqual(self.last_run()["ending"], "stopped")
        self.assertEqual(self.command(*words).out, "2\n3\nsummary\n")

    def test_a_pool_counts_the_interruption_as_a_stop(self):
        pool = self.world.pool(self.world.config(
            command=self.python(CHILD), ttl="30s", stop={"grace": "20s"}))
        pool.await_line("p/w | 1")
        pool.stop()
        self.assertEqual(self.last_run()["ending"], "stopped")
        self.assertEqual(self.successor().state["done"], 2)

    def test_an_exit_in_an_item_or_a_step_is_a_failure_of_the_script(self):
        own, under_run = [], [worlds.PROGRAM, "run", "w", "--afresh", "--"]
        for words, code in (
                (own, 'leasehold.open().run("w", afresh=True, '
                      "fn=lambda job: job.each([0], sys.exit))"),
                (under_run, """
                    with leasehold.current_job() as job:
                        job.step("s", sys.exit)"""),
                (own, """
                    async def leave():
                        sys.exit()
                    asyncio.run(leasehold.open().run_async(
                        "w", afresh=True, fn=lambda job: job.each(
                            [0], lambda _: asyncio.gather(leave()))))""")):
            got = subprocess.run(
                words + self.python(code), env=self.environment(), text=True,
                capture_output=True, timeout=LONG)
            self.assertEqual((got.returncode, self.last_run()["ending"]),
                             (1, "failed"), got.stderr)
            self.assertIn("has called sys.exit()", got.stderr)

    def test_a_child_that_an_item_has_forked_may_exit(self):
        self.output_of("""
            def convert(_):
                if not os.fork():
                    sys.exit()
                assert os.wait()[1] == 0
            leasehold.open().run("w", lambda job: job.each([1], convert))""")

    def test_list_shows_the_progress_from_the_first_item_on(self):
        def look(_):
            seen.append(self.world.run("list").out)

        seen = []
        with self.leases.hold("w") as job:
            job.each(range(2), look)
        self.assertEqual([f"{n}/2" in x for n, x in enumerate(seen)],
                         [True, True], seen)

    def test_green_threads_are_workers_too(self):
        for patch in ("from gevent import monkey; monkey.patch_all()",
                      "import eventlet; eventlet.monkey_patch()"):
            self.world.write("green.py", patch + """
import leasehold, threading
together = threading.Barrier(4)
print(leasehold.open().run("w", afresh=True, fn=lambda job: job.each(
    range(20), lambda _: together.wait(), workers=4)))""")
            self.assertEqual(self.output_of(
                "os.execv(sys.executable, [sys.executable, 'green.py'])"),
                "True\n")
