# SPDX-License-Identifier: Apache-2.0
"""The recipes run unchanged, each as two instances of its real framework."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import time

import psycopg
import worlds
from holders import LONG, HolderTest

RECIPES = os.path.join(worlds.ROOT, "examples/python-frameworks")

#: The command of each recipe, keyed by the word that it prints for a step.
COMMANDS = {
    "report": "gunicorn -c {folder}/gunicorn.conf.py -b unix:{name}.sock -w 2 "
              "wsgiref.simple_server:demo_app",
    "reminder": "uvicorn --uds {name}.sock fastapi_app:app",
    "page": "celery -A celery_tasks worker -c 2 --beat -s {name} -n {name} "
            "--without-mingle --without-gossip",
    "invoice": "django write_invoices --settings shop.settings"}
WORK = {"report": "reports", "reminder": "reminders", "page": "export",
        "invoice": "invoices"}

#: Delays each item's checkpoint for longer than `shutdown` waits by default.
SLOW_STEP = """if True:
    import asyncio, leasehold, time
    def delay(kind, sleep):
        async def later(job, state, store=kind._checkpoint):
            if not job._tracker.is_announcing:
                await sleep(7)
            await store(job, state)
        kind._checkpoint = later
    async def block(seconds):
        time.sleep(seconds)
    delay(leasehold.Job, block)
    delay(leasehold.AsyncJob, asyncio.sleep)
    """


class Instance:
    def __init__(self, test, word):
        self.world, self.word = test.world, word
        self.name = f"{word}{len(self.world.processes)}"
        with open(self.world.path(f"{self.name}.log"), "w") as log:
            self.process = self.world.spawn(
                [sys.executable, "-m", *(
                    x.format(folder=RECIPES, name=self.name)
                    for x in COMMANDS[word].split())],
                cwd=self.world.folder, env=test.variables, stdout=log,
                stderr=log, start_new_session=True)
        test.addCleanup(self.kill)

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def log(self):
        return self.world.read(f"{self.name}.log").decode()

    def steps(self):
        return [int(x) for x in re.findall(rf"{self.word} (\d+)",
                                           self.log())]

    def serves(self):
        with (contextlib.suppress(OSError),
              socket.socket(socket.AF_UNIX) as link):
            link.settimeout(LONG)
            link.connect(self.world.path(f"{self.name}.sock"))
            link.sendall(b"GET /docs HTTP/1.0\r\n\r\n")
            return b" 200 " in link.recv(100)


class Recipes(HolderTest):
    def setUp(self):
        super().setUp()
        self.world.url += "_new"  # The recipes create their table.
        self.variables = self.environment(
            PYTHONPATH=f"{RECIPES}:{os.environ['PYTHONPATH']}",
            TZ=worlds.NOON,
            CELERY_BROKER_URL=os.environ["LEASEHOLD_TEST_REDIS"])
        subprocess.run([sys.executable, "-m", "django", "migrate", "-v0",
                        "--run-syncdb", "--settings", "shop.settings"],
                       env=self.variables, check=True)
        self.all = []

    def wait_for(self, condition):
        def look():
            time.sleep(0.1)
            return condition()

        worlds.wait_for(look, 60, lambda: "\n".join(
            f"--- {x.name}\n{x.log()[-1500:]}" for x in self.all))

    def start_each(self):
        self.all += [Instance(self, word) for word in COMMANDS]

    def steps(self, word):
        return sorted(n for x in self.all if x.word == word for n in x.steps())

    def await_progress(self):
        """Waits for further steps, and returns the instances that are
        working."""
        goals = {x: max(self.steps(x), default=0) + 3 for x in COMMANDS}
        self.wait_for(lambda: all(max(self.steps(x), default=0) >= goal
                                  for x, goal in goals.items()))
        return [max((x for x in self.all if x.word == word),
                    key=lambda x: x.steps()[-1:]) for word in COMMANDS]

    def assert_all_serve(self):
        self.wait_for(lambda: all(
            x.serves() for x in self.all if x.process.returncode is None
            and "sock" in COMMANDS[x.word]))

    def test_work_goes_on_after_outages_a_kill_and_a_deploy(self):
        self.server("stop")
        self.start_each()
        self.start_each()
        self.assert_all_serve()
        self.wait_for(lambda: all("could not be acquired" in x.log()
                                  for x in self.all if x.word != "page"))
        self.wait_for(lambda: any("Unavailable" in x.log()
                                  for x in self.all if x.word == "page"))
        self.server("start")
        for x in self.await_progress():
            x.kill()
        self.start_each()

        working = self.await_progress()
        self.server("stop")
        # gunicorn replaces the workers of the standby meanwhile.
        standby, = (x for x in self.all[::len(COMMANDS)]
                    if x not in working and x.process.returncode is None)
        standby.process.send_signal(signal.SIGHUP)
        self.wait_for(lambda: standby.log().count("Booting worker") >= 4
                      and all("could not" in x.log().rpartition(
                          f"{x.word} {x.steps()[-1]}")[2] for x in working))
        self.assert_all_serve()
        self.server("start")

        working = self.await_progress()
        for x in working:
            x.process.terminate()
        for x in working:
            # After their shutdown, newer versions of uvicorn raise SIGTERM
            # again, and die of it.
            self.assertIn(x.process.wait(LONG), (0, -signal.SIGTERM), x.log())
        self.await_progress()
        self.assert_all_serve()
        self.check_steps()

    def check_steps(self):
        for word, work in WORK.items():
            runs = self.command("history", work, "-o", "json").json()["runs"]
            self.assertEqual([x["ending"] for x in runs[:2]],
                             ["running", "stopped"], word)
            self.assertIn("crashed", [x["ending"] for x in runs], word)
            # The kill may cause one step to be repeated.
            steps, repeats = self.steps(word), 1
            if word == "invoice":
                with psycopg.connect(self.world.url.partition("?")[0]) as db:
                    steps, repeats = sorted(n for n, in db.execute(
                        "select number from shop_invoice")), 0
            self.assertEqual(set(steps), set(range(1, steps[-1] + 1)), word)
            self.assertLessEqual(len(steps), steps[-1] + repeats, word)


class Deploys(HolderTest):
    def test_a_long_step_ends_within_the_grace_of_its_server(self):
        self.world.write("sitecustomize.py", SLOW_STEP)
        self.variables = self.environment(TZ=worlds.NOON, PYTHONPATH=(
            f"{self.world.folder}:{RECIPES}:{os.environ['PYTHONPATH']}"))
        both = [Instance(self, word) for word in ("report", "reminder")]
        for x in both:
            worlds.wait_for(x.steps, 60, x.log)
            x.process.terminate()
        for x in both:
            x.process.wait(LONG)
            self.assertEqual(self.last_run(WORK[x.word])["ending"], "stopped",
                             x.log())
            self.assertEqual(self.successor(WORK[x.word]).state["done"],
                             x.steps()[-1])

    def test_the_first_signal_stops_and_each_reaches_the_servers_handler(self):
        self.assertEqual(self.output_of("""
            signal.signal(signal.SIGTERM, lambda *_: print("server"))
            leases = leasehold.open()
            leases.stop_on_signal()
            with leases.hold("w") as job:
                signal.raise_signal(signal.SIGTERM)
                print(job.stop_reason)
                signal.raise_signal(signal.SIGTERM)
            """), "server\nstop\nserver\n")

    def test_the_signal_still_interrupts_no_system_call(self):
        self.assertEqual(self.output_of("""
            import ctypes, subprocess
            signal.signal(signal.SIGTERM, lambda *_: None)
            signal.siginterrupt(signal.SIGTERM, False)
            leasehold.open().stop_on_signal()
            child = subprocess.Popen("sleep 0.3; kill $PPID; sleep 0.3; echo",
                                     shell=True, stdout=subprocess.PIPE)
            print(ctypes.CDLL(None).read(child.stdout.fileno(),
                                         ctypes.create_string_buffer(1), 1))
            """), "1\n")
