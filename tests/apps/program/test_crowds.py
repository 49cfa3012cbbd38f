# SPDX-License-Identifier: Apache-2.0
"""No process of a command escapes, however many there are and whichever is
killed."""

import contextlib
import os
import signal
import sys

from test_run import RunTest
from worlds import is_alive, wait_for

PRELUDE = """
import os, signal, sys, time
os.chdir(os.environ["OUT"])

def fork(count, then):
    ready, readies = os.pipe()
    pids = []
    for _ in range(count):
        pids.append(os.fork())
        if pids[-1] == 0:
            os.setsid()
            then()
            os.write(readies, b".")
            time.sleep(999)
            os._exit(0)
    for _ in pids:
        os.read(ready, 1)
    return pids

def tell(name, *numbers):
    with open(name + ".new", "w") as f:
        print(*numbers, file=f)
    os.rename(name + ".new", name)
"""

# Starts many detached services, and then one ordinary process that must be
# found among them.
SERVICES = PRELUDE + """
def detach():
    with open("/proc/self/comm", "w") as f:
        f.write("lease-detached")
    os.closerange(0, 3)

tell("services", *fork(300, detach))
tell("step", os.getppid(), *fork(1, lambda: os.closerange(0, 3)))
time.sleep(float(sys.argv[1]))
"""

# A job with a wide and deep tree of processes. None of them passes a signal
# on, so the run ends only if leasehold signals every one.
WIDE_AND_DEEP = PRELUDE + """
def descend(depth):
    if depth > 0:
        fork(1, lambda: descend(depth - 1))

fork(1100, lambda: None)
descend(20)
tell("step")
time.sleep(999)
"""


class Crowds(RunTest):
    stores = ("sqlite",)

    def begin(self, script, *words, grace):
        run = self.start("w", "--ttl", "10m", "--grace", grace, "--",
                         sys.executable, "-I", "-S", "-c", script, *words)
        self.addCleanup(self.end_services)
        return run, *map(int, self.await_file("step").split())

    def end_services(self):
        for pid in self.world.read("services").split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)

    def test_a_step_behind_many_services_ends_with_the_run(self):
        run, _, step = self.begin(SERVICES, "0", grace="100ms")
        self.assertEqual(self.end_of(run).code, 0)
        self.assertFalse(is_alive(step))

    def test_a_step_behind_many_services_ends_with_its_guard(self):
        run, guard, step = self.begin(SERVICES, "999", grace="100ms")
        os.kill(guard, signal.SIGKILL)
        self.end_of(run)
        self.assertFalse(is_alive(step))

    def test_the_stop_signal_reaches_any_number_at_any_depth(self):
        run, = self.begin(WIDE_AND_DEEP, grace="1h")
        run.terminate()
        self.assertEqual(self.end_of(run).code, 128 + signal.SIGTERM)

    def test_the_group_dies_with_leasehold_and_its_guard(self):
        run = self.start("w", "--", "sh", "-c",
                         'sleep 999 & echo $PPID $! >"$OUT/step"; wait')
        guard, step = map(int, self.await_file("step").split())
        # leasehold and its guard process are both suspended before they are
        # killed, so that neither can react to the death of the other.
        for number in signal.SIGSTOP, signal.SIGKILL:
            os.kill(run.pid, number)
            os.kill(guard, number)
        wait_for(lambda: not is_alive(step), 5, "the end of the step")

    def test_completion_does_not_take_the_first_names_for_all(self):
        self.world.run("run", "zebra", "--", "true")
        self.world.insert_held(300)
        self.assertIn("zebra", self.world.run("__complete", "show", "").out)
