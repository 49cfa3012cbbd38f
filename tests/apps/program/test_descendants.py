# SPDX-License-Identifier: Apache-2.0
"""Nothing that a command has started outlives its lease, wherever it went.

LEASEHOLD_TEST_LOSSES=1000 makes the test lose 1000 leases, not just a few.
"""

import os
import shutil
import signal
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import worlds
from test_run import RunTest

LOSSES = int(os.environ.get("LEASEHOLD_TEST_LOSSES", "12"))
AT_ONCE = 12

# The job starts several processes, each in a different position in the process
# tree. Each sleeps under the name of its run, and ignores TERM, INT and HUP.
JOB = r"""trap '' TERM INT HUP
step='exec -a "$0" sleep 1000'
timeout 1000 bash -c "$step" "$1" &
setsid bash -c "$step" "$1" &
(setsid bash -c "$step" "$1" &)
bash -c "$step & $step & wait" "$1" &
set -m
bash -c "$step" "$1" &
set +m
[ "$(id -u)" != 0 ] ||
  setpriv --reuid=65534 --clear-groups bash -c "$step" "$1" &
until [ "$(pgrep -cf "^$1 1000\$")" -ge "$2" ]; do sleep 0.05; done
echo ready >"$OUT/$1"
wait
"""


def steps():
    return 7 if os.geteuid() == 0 else 6


def insist(process):
    while process.poll() is None:
        time.sleep(0.3)
        process.terminate()


class Descendants(RunTest):
    stores = ("sqlite",)

    def setUp(self):
        super().setUp()
        self.job = self.world.write("job", "#!/bin/bash\n" + JOB, 0o755)

    def begin(self, work, ttl="3s", *options):
        """Starts a run, and waits until all its steps are running."""
        name = f"old-{os.path.basename(self.world.folder)}-{work}"
        run = self.start("--ttl", ttl, *options, "--grace", "200ms", work,
                         "--", self.job, name, str(steps()))
        worlds.wait_for(
            lambda: self.world.read(name) or run.poll() is not None, 10, name)
        if not self.world.read(name):
            self.fail(f"{name} ended early: {self.end_of(run).err}")
        return run, name

    def lose(self, i):
        """Ends one holder, and returns what went wrong in the change to the
        next."""
        how = (signal.SIGKILL, signal.SIGSTOP, signal.SIGTERM)[i % 3]
        # With so many processes, the first attempt to acquire may time out.
        run, name = self.begin(f"w{i}", "3s", "--wait", "1m")
        if how == signal.SIGSTOP:
            self.world.freeze(run)
        else:
            run.send_signal(how)
        if how == signal.SIGTERM:
            # The steps ignore TERM. A second TERM kills them, but only if it
            # comes a second after leasehold saw the first, which a busy
            # machine may delay.
            threading.Thread(target=insist, args=[run], daemon=True).start()
        # The successor's command searches for processes of its predecessor.
        heir = self.world.run("run", "--wait", "1m", f"w{i}", "--",
                              "pgrep", "-fa", f"^{name} 1000$", limit=90)
        if how == signal.SIGSTOP:
            run.send_signal(signal.SIGCONT)
        run.communicate(timeout=100)
        # pgrep exits with 1 if it has found nothing.
        return "" if heir.code == 1 else f"{how.name}: {heir.out}{heir.err}"

    def test_none_is_left_when_the_next_holder_starts(self):
        with ThreadPoolExecutor(AT_ONCE) as pool:
            problems = [x for x in pool.map(self.lose, range(LOSSES)) if x]
        self.assertEqual(problems, [])

    def test_a_step_may_finish_when_the_command_has_ended(self):
        got = self.world.run(
            "run", "--grace", "1m", "w", "--", "sh", "-c",
            "(sleep 0.5; echo sent) & exit 3")
        self.assertEqual((got.code, got.out), (3, "sent\n"), got.err)
        self.assertEqual(self.world.show()["exit"], "abandoned")

    def test_what_does_not_finish_is_killed_and_named(self):
        got = self.world.run("run", "--grace", "300ms", "w", "--", "sh", "-c",
                             "setsid sleep 1000 & echo $!")
        self.assertEqual(got.code, 0, got.err)
        self.assertIn(f"sleep ({got.out.strip()})", got.err)
        self.assertFalse(worlds.is_alive(int(got.out)))

    def test_what_is_detached_stays(self):
        got = self.world.run(
            "run", "w", "--", "sh", "-c",
            "leasehold detach -- sh -c 'sleep 1000 >/dev/null 2>&1 & echo $!'")
        self.assertEqual((got.code, got.err), (0, ""))
        service = int(got.out)
        self.assertTrue(worlds.is_alive(service))
        os.kill(service, signal.SIGKILL)

    def test_a_break_waits_for_work_that_runs_here(self):
        run, name = self.begin("w", "10s", "--renew", "1s")
        got = self.world.run("break", "w", "--expect-token",
                             str(self.world.show()["token"]), "--reason",
                             "test", "--yes")
        self.assertEqual(got.code, 0, got.err)
        self.assertIn("waiting for it to stop", got.err)
        heir = self.world.run("run", "w", "--", "pgrep", "-fa",
                              f"^{name} 1000$")
        self.assertEqual((heir.code, heir.out), (1, ""), heir.err)
        self.assertEqual(self.end_of(run).code, 79)

    def test_a_break_that_waits_shows_the_lease_as_it_found_it(self):
        self.begin("w", "6s", "--renew", "1s")
        got = self.world.run("break", "w", "--expect-token",
                             str(self.world.show()["token"]), "--reason",
                             "test", "--yes", "--wait")
        self.assertRegex(got.out, r"before +w +held")

    def test_a_run_inside_of_a_run_is_told_once_to_stop(self):
        inner = self.world.script(
            'trap \'echo term >>"$OUT/terms"\' TERM\n'
            'echo here >"$OUT/at-work"\n'
            'until [ -s "$OUT/terms" ]; do sleep 0.1; done\nsleep 0.5')
        run = self.start("outer", "--", worlds.PROGRAM, "run", "inner", "-s",
                         self.world.url, "--", inner)
        self.await_file("at-work")
        run.terminate()
        self.end_of(run)
        self.assertEqual(self.world.read("terms"), b"term\n")

    def test_work_elsewhere_gets_a_stop_command(self):
        stop = ("--stop-command", 'echo "$LEASEHOLD_WORK_ID" >"$OUT/stopped"')
        for code, stopped in ((0, b""), (3, b""), (255, b"w\n")):
            got = self.world.run("run", *stop, "w", "--", "sh", "-c",
                                 f"exit {code}")
            self.assertEqual(got.code, code, got.err)
            self.assertEqual(self.world.read("stopped") or b"", stopped)

    def test_a_stop_command_that_fails_keeps_the_lease(self):
        got = self.world.run("run", "--ttl", "2s", "--stop-command", "exit 9",
                             "w", "--", "sh", "-c", "kill -9 $$")
        self.assertIn("the stop command exited with 9", got.err)
        heir = self.world.run("run", "--wait", "1m", "w", "--", "sh", "-c",
                              'echo "$LEASEHOLD_PRIOR_EXIT"')
        self.assertEqual(heir.out, "expired\n", heir.err)

    def test_a_detached_program_keeps_nobody_waiting(self):
        got = self.world.run(
            "run", "--grace", "1m", "w", "--", "sh", "-c",
            'leasehold detach -- sh -c \'echo $$ >"$OUT/service"; exec sleep '
            "1000' >/dev/null 2>&1 &\n"
            'until [ -s "$OUT/service" ]; do sleep 0.01; done')
        self.assertEqual((got.code, got.err), (0, ""))
        service = int(self.world.read("service"))
        self.assertTrue(worlds.is_alive(service))
        os.kill(service, signal.SIGKILL)

    def test_a_detached_program_keeps_its_output_file(self):
        service = self.world.script(
            'echo early; until [ -e "$OUT/go" ] || [ ! -d "$OUT" ]; do '
            "sleep 0.05; done; echo late >&2")
        pool = self.world.pool(self.world.config(
            command=["sh", "-c", f"leasehold detach -- {service} & sleep 999"],
            ttl="60s", run={"output": {"file": self.world.folder + "/w.log"}}))
        self.await_file("w.log")
        self.assertEqual(pool.stop(), 0)
        self.world.write("go", "")
        worlds.wait_for(lambda: "late" in self.world.lines("w.log"), 10,
                        pool.told)

    def test_a_stop_command_does_not_need_us(self):
        run = self.start("--stop-command", 'echo ended >"$OUT/stopped"', "w",
                         "--", "sh", "-c", 'echo here >"$OUT/at-work"; read x',
                         stdin=subprocess.PIPE)
        self.await_file("at-work")
        run.kill()
        self.assertEqual(self.await_file("stopped"), b"ended\n")

    def test_a_stop_command_may_print_after_the_pool_was_killed(self):
        stop = self.world.script('echo bye && echo ended >"$OUT/stopped"',
                                 "stop.sh")
        pool = self.world.pool(self.world.config(
            command=[self.world.script('echo here >"$OUT/at-work"; sleep 99')],
            ttl="60s", stop={"command": [stop]}, run={"output": "prefix"}))
        self.await_file("at-work")
        pool.kill()
        self.assertEqual(self.await_file("stopped"), b"ended\n")

    def test_detach_has_the_code_of_the_program(self):
        for command, code in ((["sh", "-c", "exit 7"], 7),
                              (["no-such-program"], 127),
                              (["sh", "-c", "kill -9 $$"], 137)):
            self.assertEqual(
                self.world.run("detach", "--", *command).code, code)
        self.assertEqual(self.world.run("detach").code, 64)


#: Restarts a daemon, which prints a line when it is told to, and then runs its
#: arguments.
RESTART = """mkfifo "$OUT/up"
setsid -f sh -c 'echo $$ >"$OUT/daemon"; echo >"$OUT/up"
  until [ -e "$OUT/speak" ] || [ ! -d "$OUT" ]; do sleep 0.05; done
  echo spoken; echo yes >"$OUT/spoken"' {streams}
read -r _ <"$OUT/up"; rm "$OUT/up"
eval "$@"
"""
SILENT = RESTART.format(streams="</dev/null >/dev/null 2>&1")


# contract 565
class Daemons(RunTest):
    stores = ("sqlite",)

    def play(self, *words, then="true", outer=(), grace="200ms"):
        """Returns the result of the job, and whether its daemon lives on."""
        got = self.world.run(*outer, *words, "--grace", grace, "--",
                             self.world.script(SILENT), then)
        self.daemon = int(self.world.read("daemon"))
        is_alive = worlds.is_alive(self.daemon)
        if is_alive:
            os.kill(self.daemon, signal.SIGKILL)
        return got.code, is_alive

    def why(self, work):
        history = self.world.run("history", work, "-o", "json").json()
        return history["runs"][0]["why"]

    def test_the_daemon_of_a_job_lives_on_and_is_named(self):
        for option in "--every=day", "--once", "--at-most-every=1h":
            with self.subTest(option):
                work = option.strip("-")
                self.assertEqual(self.play("run", work, option), (0, True))
                self.assertEqual(self.why(work),
                                 f"it left running: sh ({self.daemon})")

    def test_the_run_waits_for_other_processes_but_not_for_it(self):
        late = '(sleep 0.3; echo done >"$OUT/late") &'
        self.assertEqual(self.play("run", "w", "--once", "--time-limit=5m",
                                   then=late, grace="10m"), (0, True))
        self.assertEqual(self.world.read("late"), b"done\n")

    def test_any_other_ending_kills_it(self):
        too_large = "head -c 20000000 /dev/zero | leasehold checkpoint put; :"
        for number, then in enumerate(("exit 3", "sleep 600 &", too_large,
                                       'kill "$PPID"; sleep 600')):
            with self.subTest(then):
                code, is_alive = self.play("run", f"w{number}", "--once",
                                           then=then)
                self.assertEqual((code != 0, is_alive), (True, False))

    def test_the_end_of_an_outer_run_spares_it(self):
        outer = "lock", "outer", "--grace", "1m", "--", worlds.PROGRAM
        self.assertEqual(self.play("run", "w", "--once", outer=outer),
                         (0, True))

    def test_in_a_pool_it_may_still_print(self):
        pool = self.world.pool(self.world.config(
            command=[self.world.script(RESTART.format(streams=""))],
            rerun="1h", stop={"grace": "200ms"}, run={"output": "prefix"}))
        self.await_file("daemon")
        worlds.wait_for(lambda: self.why("w"), 10, pool.told)
        self.assertIn("it left running", self.why("w"))
        self.world.write("speak", "")
        self.await_file("spoken")
        self.assertEqual(pool.stop(), 0)


def cgroup_root():
    """Where the unified hierarchy is, if we may make a cgroup there."""
    with open("/proc/self/mountinfo") as f:
        for line in f:
            if " - cgroup2 " in line:
                root = line.split()[4]
                if os.access(f"{root}/cgroup.procs", os.W_OK):
                    return root
    return None


@unittest.skipUnless(os.geteuid() == 0, "needs root, to begin with")
class Delegated(worlds.ProgramTest):
    """An ordinary user may not kill a step that runs as root, but may kill a
    cgroup that was delegated to that user."""

    nobody = 65534

    def setUp(self):
        super().setUp()
        root = cgroup_root()
        if root is None:
            self.skipTest("there is no cgroup2 that may be written to")
        self.own = os.path.join(
            root, "test-" + os.path.basename(self.world.folder))
        os.mkdir(self.own)
        self.addCleanup(os.rmdir, self.own)
        for name in "", "cgroup.procs", "cgroup.subtree_control":
            os.chown(os.path.join(self.own, name), self.nobody, self.nobody)
        os.chown(self.world.folder, self.nobody, self.nobody)
        # A set-user-ID copy of setpriv stands in for sudo.
        self.sudo = self.world.path("sudo")
        shutil.copy(shutil.which("setpriv"), self.sudo)
        os.chmod(self.sudo, 0o4755)

    def run_as_nobody(self, *args):
        enter = ('echo $$ >"$0/cgroup.procs" && exec setpriv --reuid=65534 '
                 '--regid=65534 --clear-groups "$@"')
        return self.world.run(*args,
                              prefix=("sh", "-c", enter, self.own))

    def test_the_daemon_of_a_job_leaves_the_cgroup_of_its_run(self):
        got = self.run_as_nobody("run", "w", "--once", "--grace", "200ms",
                                 "--", self.world.script(SILENT))
        daemon = int(self.world.read("daemon"))
        self.assertEqual((got.code, worlds.is_alive(daemon)), (0, True))
        self.assertEqual([x for x in os.listdir(self.own) if "lease" in x], [])
        self.world.write("speak", "")
        members = Path(self.own, "cgroup.procs")
        worlds.wait_for(lambda: not members.read_text(), 10, "an empty cgroup")

    def test_a_step_that_has_become_root_ends_too(self):
        got = self.run_as_nobody(
            "run", "--grace", "300ms", "w", "--", "sh", "-c",
            f"{self.sudo} --reuid=0 --regid=0 --clear-groups "
            "sleep 1000 >/dev/null 2>&1 & echo $!; id -u; sleep 0.3")
        step, user = got.out.split()
        self.assertEqual((got.code, user), (1, "65534"), got.err)
        self.assertFalse(worlds.is_alive(int(step)))
        self.assertNotIn("out_of_reach", got.err)
        # No cgroup of a command is left below the delegated one.
        self.assertEqual([x.name for x in os.scandir(self.own) if x.is_dir()],
                         [])
