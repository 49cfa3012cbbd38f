# SPDX-License-Identifier: Apache-2.0
"""With --spare-children, the command alone is asked to stop."""

import json
import signal
import sys

import worlds
from test_run import RunTest

#: Lets its workers finish their step after TERM, which would end them.
PARENT = """
import multiprocessing, os, signal, time
def step(n):
    open(f"{os.environ['OUT']}/step-{n}", "w").write(str(os.getpid()))
    while not os.path.exists(os.environ["OUT"] + "/asked"):
        time.sleep(0.01)
    return n
with multiprocessing.get_context("fork").Pool(2) as pool:
    signal.signal(signal.SIGTERM,
                  lambda *_: open(os.environ["OUT"] + "/asked", "w"))
    open(os.environ["OUT"] + "/ready", "w").write("yes")
    done = sum(pool.map(step, [1, 2], 1))
open(os.environ["OUT"] + "/done", "w").write(str(done))
"""

#: Has a child that notes each TERM, and ends only by KILL. $1 is its own trap.
CARELESS = """
trap "$1" TERM
(trap 'echo >>"$OUT/child-asked"' TERM
 sh -c 'echo $PPID' >"$OUT/child"
 while :; do sleep 0.05; done) &
while :; do sleep 0.05; done
"""


# contract 486
class SparedChildren(RunTest):
    stores = ("sqlite",)

    def setUp(self):
        super().setUp()
        self.parent = [sys.executable, "-I", "-c", PARENT]

    def assert_steps_finish(self, stop):
        for name in "ready", "step-1", "step-2":
            self.await_file(name)
        stop()
        self.assertEqual(self.await_file("done"), b"3")

    def stop_by_signal(self, verb):
        run = self.start("w", "--spare-children", "--", *self.parent,
                         verb=verb)
        self.assert_steps_finish(run.terminate)
        self.end_of(run)

    def test_run_lets_the_workers_of_a_job_finish(self):
        self.stop_by_signal("run")

    def test_lock_does(self):
        self.stop_by_signal("lock")

    def test_lead_does(self):
        self.stop_by_signal("lead")

    def test_a_pool_does(self):
        pool = self.world.pool(self.world.config(
            command=self.parent, stop={"spare-children": True, "grace": "1m"}))
        self.assert_steps_finish(pool.stop)

    def test_an_election_does(self):
        pool = self.world.pool(self.world.write("e.yaml", json.dumps({
            "version": 1,
            "store": {"url": self.world.url, "schema": "apply"},
            "elections": [{
                "name": "w", "stop": {"spare-children": True, "grace": "1m"},
                "run": {"command": [sys.executable, "-I", self.world.write(
                    "parent.py", PARENT)]}}]})))
        self.assert_steps_finish(pool.stop)

    def test_kill_reaches_the_children_that_the_stop_has_spared(self):
        run = self.start("w", "--spare-children", "--grace", "500ms", "--",
                         self.world.script(CARELESS), ":")
        child = int(self.await_file("child"))
        self.world.run("handover", "w", "--wait", "1s")
        self.assertEqual(self.end_of(run).code, 81)
        self.assertFalse(worlds.is_alive(child))
        self.assertEqual(self.world.read("child-asked"), b"")

    def test_children_that_the_command_leaves_behind_get_the_signal(self):
        for how in "handover", "signal":
            self.world.write("child", "")
            self.world.write("child-asked", "")
            run = self.start(how, "--spare-children", "--grace", "1m", "--",
                             self.world.script(CARELESS), "exit")
            self.await_file("child")
            if how == "signal":
                run.send_signal(signal.SIGTERM)
            else:
                self.world.run("handover", how, "--wait", "1s")
            self.await_file("child-asked")
