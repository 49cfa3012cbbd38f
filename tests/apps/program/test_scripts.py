# SPDX-License-Identifier: Apache-2.0
"""`run`, `lead`, `lock` and `pool` among ordinary scripts and machines.

Signals, terminals, open descriptors, limits, and a store that is away.
"""

import contextlib
import json
import os
import pty
import shutil
import signal
import subprocess
import unittest

import worlds
from test_outage import server
from test_run import RunTest
from worlds import wait_for

ROOT = os.geteuid() == 0


class Descriptors(RunTest):
    stores = ("sqlite",)

    def test_commands_get_what_is_open(self):
        for verb in "run", "lock", "lead":
            ours, theirs = os.pipe()
            process = self.start(
                "d", *(["--once"] if verb == "lead" else []), "--", "bash",
                "-c", f"echo hi >&{theirs}; exec {theirs}>&-; read line",
                verb=verb, pass_fds=[theirs], stdin=subprocess.PIPE)
            os.close(theirs)
            # The end of file must come while the command, its parent and
            # leasehold are still alive, which proves that only the command had
            # the descriptor.
            with os.fdopen(ours) as pipe:
                self.assertEqual(pipe.read(), "hi\n", verb)
            self.assertIsNone(process.poll(), verb)
            process.communicate(b"\n", timeout=100)

    def test_who_leads_again_gets_them_again(self):
        with open(self.world.path("seven"), "w") as f:
            process = self.start(
                "d", "--", "bash", "-c", f"echo x >&{f.fileno()}", verb="lead",
                pass_fds=[f.fileno()])
        wait_for(lambda: len(self.world.lines("seven")) > 1, 10, "two terms")
        process.terminate()
        self.end_of(process)

    def test_commands_of_pools_do_not(self):
        config = self.world.config(
            command=["sh", "-c",
                     'ls /proc/self/fd >"$OUT/fds"; exec sleep 60'])
        ours, theirs = os.pipe()
        os.set_inheritable(theirs, True)
        os.dup2(theirs, 77)
        with contextlib.ExitStack() as closing:
            for fd in ours, theirs, 77:
                closing.callback(os.close, fd)
            pool = self.world.pool(config, prefix=[
                "sh", "-c", 'exec 9>/dev/null; exec "$@"', "sh"])
            found = wait_for(lambda: self.world.lines("fds"), 10, pool.told)
        self.assertNotIn("9", found)


class Signals(RunTest):
    stores = ("sqlite",)

    def test_what_kills_a_command_does_not_keep_its_lease(self):
        for number in (signal.SIGALRM, signal.SIGUSR1, signal.SIGPROF,
                       signal.SIGIO, signal.SIGRTMIN, signal.SIGRTMAX):
            name = f"up-{int(number)}"
            process = self.start("w", "--", "sh", "-c",
                                 f'echo >"$OUT/{name}"; exec sleep 60')
            self.await_file(name)
            process.send_signal(number)
            got = self.end_of(process)
            self.assertEqual(got.code, 128 + number, got.err)
            # The lease was released, so no successor has to wait for the ttl.
            self.assertEqual(self.world.show()["exit"], "abandoned")

    def test_quit_stops_a_pool_in_good_order(self):
        config = self.world.config(command=["sleep", "60"])
        for number in signal.SIGQUIT, signal.SIGXCPU:
            pool = self.world.pool(config)
            pool.await_event("acquired")
            pool.send(signal.SIGALRM)
            pool.await_event("signal_ignored", signal="ALRM")
            pool.send(number)
            self.assertEqual(pool.await_end(), 0, pool.told())
            self.assertEqual(self.world.show()["state"], "free")


class Terminal(RunTest):
    stores = ("sqlite",)

    def begin(self, *argv):
        """Starts a process on a new terminal, as the leader of its session."""
        environment = self.world.environment(
            {"LEASEHOLD_STORE": self.world.url})
        with worlds.FORKING:
            pid, terminal = pty.fork()
            if pid == 0:
                with contextlib.suppress(OSError):
                    os.execvpe(argv[0], argv, environment)
                os._exit(127)
        self.addCleanup(self.kill, pid)
        return pid, terminal

    @staticmethod
    def kill(pid):
        with contextlib.suppress(ProcessLookupError, ChildProcessError):
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)

    def await_end(self, pid):
        return wait_for(lambda: os.waitpid(pid, os.WNOHANG)[0], 20, "its end")

    def commands(self):
        step = ["sh", "-c", 'echo >>"$OUT/up"; exec sleep 60']
        return ([worlds.PROGRAM, "lead", "w", "--", *step],
                [worlds.PROGRAM, "pool", "-c",
                 self.world.config(command=step)])

    def test_closing_it_stops_what_would_go_on_for_nobody(self):
        for count, argv in enumerate(self.commands()):
            pid, terminal = self.begin(*argv)
            wait_for(lambda: len(self.world.lines("up")) > count, 10, argv)
            os.close(terminal)
            self.await_end(pid)
            self.assertEqual(self.world.show()["state"], "free")

    def test_nohup_keeps_it_running(self):
        for count, argv in enumerate(self.commands()):
            # nohup writes a file to the working directory.
            pid, terminal = self.begin("env", "-C", self.world.folder, "nohup",
                                       *argv)
            wait_for(lambda: len(self.world.lines("up")) > count, 10, argv)
            os.close(terminal)
            os.kill(pid, signal.SIGHUP)
            before = self.world.show()["expires_at"]
            wait_for(lambda: self.world.show()["expires_at"] > before, 20,
                     "a renewal")
            os.kill(pid, signal.SIGTERM)
            self.await_end(pid)


class Machine(RunTest):
    stores = ("sqlite",)

    @unittest.skipUnless(ROOT, "only root can become somebody else")
    def test_too_few_processes_are_an_error_that_names_the_limit(self):
        os.chmod(self.world.folder, 0o777)
        for limit in 3, 6, 8:
            got = self.world.run(
                "run", "w", "--", "true", prefix=[
                    "setpriv", "--reuid", "47114", "--regid", "47114",
                    "--clear-groups", "bash", "-c",
                    f'ulimit -u {limit}; exec "$@"', "bash"])
            self.assertEqual(got.code, 71, got.err)
            self.assertIn(f"ulimit -u is {limit}", got.err)

    def test_no_shortage_hangs_or_looks_like_a_mistake(self):
        pool = self.world.config(command=["false"], url="memory:",
                                 run={"exit-codes": {"retired": [1]}})
        with open(pool) as f:
            settings = json.load(f) | {"http": {"listen": "127.0.0.1:0"}}
        self.world.write(pool, json.dumps(settings))
        run = ["run", "w", "-s", "memory:", "--", "true"]
        cases = [(f"--nofile={n}", ["pool", "-c", pool]) for n in range(6, 15)]
        cases += [(f"--nofile={n}", run) for n in range(6, 24)]
        # Skip these cases under a sanitizer, which needs more address space.
        if self.world.run("-V", prefix=["prlimit", "--as=99000000"]).code == 0:
            cases += [(f"--as={n}000000", run) for n in range(200, 240, 5)]
        for limit, command in cases:
            got = self.world.run(*command, prefix=["prlimit", limit],
                                 store=False)
            self.assertIn(got.code, (0, 69, 71), (limit, command, got.err))

    def in_full_folder(self, command, options="size=16k"):
        """Runs a command with a TMPDIR that is full."""
        full = self.world.path("full")
        os.makedirs(full, exist_ok=True)
        return self.world.run(*command, env={"TMPDIR": full}, prefix=[
            "unshare", "--mount", "sh", "-c",
            f'mount -t tmpfs -o {options} tmpfs "{full}" || exit 99; '
            f'cat /dev/zero >"{full}/fill" 2>"$OUT/said"; exec "$@"', "sh"])

    @unittest.skipUnless(ROOT and shutil.which("unshare"), "needs root")
    def test_a_full_folder_is_left_for_another(self):
        self.world.run("run", "w", "--", "sh", "-c",
                       "echo 40 | leasehold checkpoint put")
        got = self.in_full_folder(
            ["run", "w", "--no-afresh", "--",
             "sh", "-c", 'cat "$LEASEHOLD_STATE"'])
        if got.code == 99:
            self.skipTest("nothing can be mounted here")
        self.assertEqual((got.code, got.out), (0, "40\n"), got.err)
        # Not even a folder can be made.
        got = self.in_full_folder(["run", "v", "--", "echo", "hi"],
                                  "size=16k,nr_inodes=2")
        self.assertEqual((got.code, got.out), (0, "hi\n"), got.err)


class Jobs(RunTest):
    stores = ("sqlite",)

    def test_a_strict_script_may_look_at_its_state_in_its_first_run(self):
        job = self.world.path("job")
        for shell in "bash", "sh":
            with open(job, "w") as f:
                f.write(f'#!/usr/bin/env {shell}\nset -eu\nn=0\n'
                        '[ -z "$LEASEHOLD_STATE" ] ||'
                        ' n=$(cat "$LEASEHOLD_STATE")\n'
                        'echo "$((n + 1))" | leasehold checkpoint put\n')
            os.chmod(job, 0o755)
            for wanted in "1\n", "2\n":
                got = self.world.run("run", shell, "--no-afresh", "--", job)
                self.assertEqual(got.code, 0, got.err)
                got = self.world.run("checkpoint", "get", shell)
                self.assertEqual(got.out, wanted, got.err)

    def test_a_file_that_names_only_the_store_is_enough(self):
        config = self.world.path("store.yaml")
        with open(config, "w") as f:
            f.write('version: 1\nstore:\n  schema: apply\n'
                    f'  url: "{self.world.url}"\n')
        for command in ["run"], ["lead", "--once"], ["lock"]:
            got = self.world.run(
                *command, "w", "-c", config, "--", "echo", "x")
            self.assertEqual((got.code, got.out), (0, "x\n"), got.err)

    def test_a_file_may_leave_the_store_to_the_caller(self):
        config = self.world.path("pool.yaml")
        with open(config, "w") as f:
            f.write('version: 1\npools:\n  - name: p\n    work: {list: [w]}\n'
                    '    run: {command: [echo, hi]}\n'
                    '    rerun: 100ms\n')
        got = self.world.run("config", "check", "-c", config)
        self.assertEqual(got.code, 0, got.err)
        self.world.run("schema", "apply")
        pool = self.world.pool(config,
                               env={"LEASEHOLD_STORE": self.world.url})
        pool.await_event("released", exit="finished")
        self.assertEqual(pool.stop(), 0)
        got = self.world.run("config", "check", "-c", config, store=False)
        self.assertEqual(got.code, 78)
        self.assertIn("store.url is missing", got.err)


class Output(RunTest):
    stores = ("sqlite",)

    def test_logs_that_were_moved_begin_anew(self):
        config = self.world.config(
            command=["sh", "-c", 'while :; do echo beat; sleep 0.1; done'])
        log = self.world.path("pool.log")
        with open(log, "a") as f:
            pool = self.world.spawn(
                [worlds.PROGRAM, "pool", "-c", config], stdout=f, stderr=f,
                env=self.world.environment({}))
        wait_for(lambda: b"| beat" in self.world.read("pool.log"), 10, "lines")
        os.rename(log, log + ".1")
        pool.send_signal(signal.SIGHUP)
        wait_for(lambda: b"| beat" in self.world.read("pool.log")
                 and b'"reload"' in self.world.read("pool.log"), 10,
                 "lines in the new file")
        size = os.path.getsize(log + ".1")
        count = len(self.world.lines("pool.log"))
        wait_for(lambda: len(self.world.lines("pool.log")) > count + 3, 10,
                 "more lines")
        self.assertEqual(os.path.getsize(log + ".1"), size)
        pool.terminate()
        self.assertEqual(pool.wait(100), 0)

    def test_a_line_without_an_end_is_shown_all_the_same(self):
        os.mkfifo(self.world.path("go"))
        pool = self.world.pool(self.world.config(command=[
            "sh", "-c", r'''printf 'one\r two\r 50%%\r'; read x <"$OUT/go"
            printf '\r100%%\n'; echo done; exec sleep 60''']))
        pool.await_line("50%")
        # Open the FIFO for reading and writing, so that the call does not wait
        # for a reader.
        with open(os.open(self.world.path("go"), os.O_RDWR), "wb") as f:
            f.write(b"\n")
            f.flush()
            pool.await_line("done")
        self.assertEqual([line for _, line in pool.lines],
                         ["p/w |  50%", "p/w | 100%", "p/w | done"])


class Options(RunTest):
    stores = ("sqlite",)

    def test_a_value_that_is_empty_is_refused(self):
        for verb, options in (
                ("run", ("--wait", "--ttl", "--grace", "--holder", "--on-lost",
                         "--state-in", "--report", "--timeout")),
                ("lead", ("--wait", "--renew", "--margin")),
                ("lock", ("-w", "--ttl")), ("pool", ("--holder", "-c"))):
            for option in options:
                words = [] if verb == "pool" else ["w", "--", "true"]
                got = self.world.run(verb, option, "", *words)
                self.assertEqual(got.code, 64, (verb, option))
                self.assertIn(f'{option} "" is empty', got.err)

    def test_a_code_for_good_work_takes_one_word(self):
        for options in (["--retired-exit", "10", "w"],
                        ["--retired-exit", "9,10", "w"],
                        ["--retired-exit=9", "--retired-exit", "10", "w"]):
            got = self.world.run("run", *options, "--", "sh", "-c", "exit 10")
            self.assertEqual(got.code, 10, got.err)
            row = self.world.show()
            self.assertEqual(row["exit"], "retired")
            self.world.run("forget", "w", "--yes", "--expect-token",
                           str(row["token"]))


class Records(RunTest):
    stores = ("sqlite",)

    def test_the_report_says_what_a_successor_reads(self):
        for code, exit_mode in (3, "abandoned"), (0, "finished"):
            self.world.run("run", "w", "--report", self.world.path("report"),
                           "--", "sh", "-c", f"exit {code}")
            self.assertEqual(self.report()[-1]["recorded_exit"], exit_mode)
            self.assertEqual(self.world.show()["exit"], exit_mode)

    def test_a_look_is_no_use(self):
        config = self.world.config(
            command=["sh", "-c", "exit 10"], work=["a", "b", "new"],
            run={"exit-codes": {"retired": [10]}})
        self.world.run("schema", "apply")
        for work in "a", "b":
            self.world.run("run", work, "--retired-exit", "10", "--", "sh",
                           "-c", "exit 10")

        def records():
            # Leave out the fields that change by themselves, such as the time
            # left.
            return [{key: value for key, value in self.world.show(work).items()
                     if isinstance(value, str) or key == "token"}
                    for work in ("a", "b")]

        before = records()
        for _ in range(2):
            pool = self.world.pool(config, holder="looker")
            self.assertEqual(pool.await_end(), 0)
            self.assertTrue(pool.having("pool_ended", retired="3"),
                            pool.told())
        self.assertEqual(records(), before)

    def test_plain_locks_have_no_fencing_token(self):
        url = f"sqlite:{self.world.path('locks.db')}?layout=locks"
        for verb in "lock", "run":
            got = self.world.run(
                verb, "d", "-s", url, "--", "sh", "-c",
                'echo "${LEASEHOLD_TOKEN-none}"', store=False,
                env={"LEASEHOLD_TOKEN": "7"})
            self.assertEqual((got.code, got.out), (0, "none\n"), got.err)

    def test_a_state_file_that_was_not_written_keeps_its_date(self):
        path = self.world.write("state", "old")
        os.utime(path, (1e9, 1e9))
        run = ["run", "w", "--no-afresh", "--state-out", path, "--", "sh",
               "-c"]
        self.world.run(*run, "true")
        self.assertEqual(os.stat(path).st_mtime, 1e9)
        self.assertIsNone(self.world.show()["state_bytes"])
        # A new state is noticed even if it is written right away, and has the
        # same length as the old one.
        for text in "one", "two", "six":
            self.world.run(*run, f'printf {text} >"{path}"')
            got = self.world.run("checkpoint", "get", "w")
            self.assertEqual(got.out, text, got.err)


class Loss(RunTest):
    stores = ("sqlite",)

    def test_each_cause_has_its_words(self):
        table = self.world.table
        for what, text in (
                (self.world.break_lease, "leasehold break"),
                (lambda: self.world.sql(f"delete from {table}"), "deleted"),
                (self.world.steal, '"thief" has taken it')):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self.world.path("up"))
            process = self.start("w", "--ttl", "3s", "--", "sh", "-c",
                                 'echo >"$OUT/up"; exec sleep 60')
            self.await_file("up")
            what()
            got = self.end_of(process)
            self.assertEqual(got.code, 79)
            self.assertIn(text, got.err)
            self.assertIn("the command was stopped", got.err)

    def test_a_pause_is_named(self):
        process = self.start("w", "--ttl", "1s", "--", "sleep", "60")
        wait_for(lambda: self.world.run("list").out.count("held"), 10, "lease")
        self.world.freeze(process)
        wait_for(lambda: self.world.show()["state"] == "lapsed", 10, "its end")
        process.send_signal(signal.SIGCONT)
        got = self.end_of(process)
        self.assertEqual(got.code, 79)
        self.assertIn("asleep, or leasehold was stopped", got.err)


class Restart(RunTest):
    """A process that waits for a lease keeps waiting while the store is
    down."""

    stores = ("postgres",)
    alone = True

    def test_who_waits_gets_its_turn(self):
        holder = self.start(
            "w", "--", "sh", "-c", 'echo >"$OUT/up"; read line',
            stdin=subprocess.PIPE)
        self.await_file("up")
        waiting = [self.start("w", "--wait", "10m", "--", "sh", "-c",
                              'echo >>"$OUT/turns"') for _ in range(4)]
        heard = [process.stderr.readline() for process in waiting]
        for line in heard:
            # A later one may find an earlier one in the line.
            self.assertRegex(line, rb'waiting: "w" is held (by|or promised)')
        server("stop")
        try:
            # One more waiter starts while the store is down.
            waiting.append(self.start("w", "--wait", "10m", "--", "sh", "-c",
                                      'echo >>"$OUT/turns"'))
            for process in waiting:
                line = process.stderr.readline()
                while b"the store is unavailable, retrying" not in line:
                    self.assertTrue(line)
                    line = process.stderr.readline()
            got = self.world.run("run", "w", "--", "true")
            self.assertEqual(got.code, 69, got.err)
            got = self.world.run("run", "w", "--wait", "1s", "--", "true")
            self.assertEqual(got.code, 69, got.err)
        finally:
            server("start")
        holder.communicate(b"\n", timeout=200)
        for process in waiting:
            self.assertEqual(self.end_of(process, 60).code, 0)
        self.assertEqual(len(self.world.lines("turns")), len(waiting))
