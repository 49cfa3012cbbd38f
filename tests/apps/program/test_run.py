# SPDX-License-Identifier: Apache-2.0
"""One command under a lease: `leasehold run` and `leasehold lead`."""

import json
import os
import pty
import select
import signal
import subprocess
import sys
import time

import worlds
from test_outage import LOCK, server
from worlds import descendants, is_alive, wait_for


class RunTest(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def setUp(self):
        super().setUp()
        # A SQLite file makes itself.
        if worlds.STORE == "postgres":
            self.assertEqual(self.world.run("schema", "apply").code, 0)

    def start(self, *args, verb="run", env=None, **more):
        more.setdefault("stdin", subprocess.DEVNULL)
        more.setdefault("stdout", subprocess.PIPE)
        more.setdefault("stderr", subprocess.PIPE)
        environment = self.world.environment(
            {"LEASEHOLD_STORE": self.world.url, **(env or {})})
        return self.world.spawn([worlds.PROGRAM, verb, *args],
                                env=environment, **more)

    def await_file(self, name):
        def what():
            codes = [x.poll() for x in self.world.processes]
            return f"{name}; the exit codes so far are {codes}"

        return wait_for(lambda: self.world.read(name), 10, what)

    def end_of(self, process, limit=10):
        out, err = process.communicate(timeout=limit * worlds.PATIENCE)
        return worlds.Result(process.returncode, out.decode(), err.decode(), 0)

    def report(self):
        lines = [json.loads(line) for line in
                 self.world.lines("report")]
        worlds.validate("report", *lines)
        return lines


class NextStep(RunTest):
    stores = ("sqlite",)

    def proposed(self, err):
        """Runs what a message proposes, as somebody who copies it."""
        line = err[err.rindex("leasehold "):].rstrip("\n")
        return subprocess.run(
            ["sh", "-c", line], capture_output=True, timeout=100,
            env=self.world.environment({"LEASEHOLD_YES": "1"}))

    def test_finds_the_store_that_was_given(self):
        work = "my 'job'"
        config = self.world.config(command=["true"], name="my file.yaml")
        holder = self.start(work, "--", "sh", "-c",
                            'echo >"$OUT/at-work"; exec sleep 60')
        self.await_file("at-work")
        for given in ("-c", config), ("-s", self.world.url):
            for command in ("run", work), ("lock", "-w", "0.1", work):
                got = self.world.run(*command, *given, "--", "true",
                                     store=False)
                self.assertEqual(got.code, 75, got.err)
                shown = self.proposed(got.err)
                self.assertEqual(shown.returncode, 0, shown.stderr)
                self.assertIn(work.encode(), shown.stdout)
            got = self.world.run("forget", work, "--expect-token", "99",
                                 *given, store=False)
            self.assertEqual(self.proposed(got.err).returncode, 0, got.err)
        self.assertIn("longer with --wait 200ms", self.world.run(
            "lock", "-w", "0.1", work, "--", "true").err)
        holder.kill()

    def test_resets_retired_work_where_it_is(self):
        self.world.run("run", "w", "--retired-exit", "9", "--", "sh", "-c",
                       "exit 9")
        config = self.world.config(command=["true"])
        got = self.world.run("run", "w", "--retired-exit", "9", "-c", config,
                             "--", "true", store=False)
        self.assertIn("leasehold reset w --retired", got.err)
        self.assertEqual(self.proposed(got.err).returncode, 0)


class Run(RunTest):
    def test_streams_and_exit_codes_pass_through(self):
        data = bytes(range(256)) * 1000
        got = subprocess.run(
            [worlds.PROGRAM, "run", "w", "--", "sh", "-c",
             "cat; echo to stderr >&2; exit 7", "--", "--ttl", "--help"],
            input=data, capture_output=True, timeout=100,
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url}))
        self.assertEqual((got.returncode, got.stdout, got.stderr),
                         (7, data, b"to stderr\n"))
        self.assertEqual(self.world.show()["exit"], "abandoned")
        for command, code, exit_mode in (
                (["true"], 0, "finished"),
                (["sh", "-c", "kill -USR1 $$"], 128 + 10, "abandoned"),
                (["./nothing-here"], 127, "abandoned"),
                (["/etc/passwd"], 126, "abandoned")):
            got = self.world.run("run", "w", "--", *command)
            self.assertEqual(got.code, code, got.err)
            self.assertEqual(self.world.show()["exit"], exit_mode)
        self.assertIn("'/etc/passwd': Permission denied", got.err)

    def test_words_behind_the_dashes_are_not_ours(self):
        got = self.world.run("run", "w", "--", "echo", "--", "-h", "$HOME", "a b")
        self.assertEqual((got.code, got.out), (0, "-- -h $HOME a b\n"))
        got = self.world.run("run", "w", "--shell", "--", "echo", "$((1 + 1))")
        self.assertEqual((got.code, got.out), (0, "2\n"))

    def test_mistakes_are_explained(self):
        for args, text in (
                (["w"], "leasehold run w -- COMMAND"),
                ([], "leasehold run WORK -- COMMAND"),
                (["w", "true"], "command after --: leasehold run w -- true"),
                (["w", "--tll", "3s", "--", "true"], 'mean "--ttl"'),
                (["w", "--ttl", "3", "--", "true"], "--ttl 3: expected a dur"),
                (["w", "--ttl", "3s", "--renew", "3s", "--", "true"],
                 "--renew 3s"),
                (["w", "--stop-signal", "TREM", "--", "true"], "TREM")):
            got = self.world.run("run", *args)
            self.assertEqual(got.code, 64, args)
            self.assertIn(text, got.err)
        for verb in "run", "lead":
            self.assertRegex(self.world.run(verb, "--help").out,
                             rf"\n\nExamples?:\n  leasehold {verb} .+ -- ")

    def test_who_is_busy_is_named_and_waited_for(self):
        first = self.start("w", "--holder", "node-a", "--", "sh", "-c",
                           'echo >"$OUT/at-work"; read x', stdin=subprocess.PIPE)
        self.await_file("at-work")
        names = r'"w" is held by "node-a" \(token \d+\) for another \d+'
        got = self.world.run("run", "w", "--", "touch", self.world.path("no"))
        self.assertEqual(got.code, 75)
        self.assertRegex(got.err, names)
        got = self.world.run("run", "w", "--no-wait", "--held-exit", "9",
                             "--report", self.world.path("report"), "--", "true")
        self.assertEqual(got.code, 9)
        self.assertEqual(self.report()[0]["cause"], "held")
        got = self.world.run("run", "w", "--wait", "300ms", "--", "true")
        self.assertEqual(got.code, 75)
        self.assertGreaterEqual(got.took, 0.3)
        second = self.start("w", "--wait", "--", "echo", "mine now")
        line = second.stderr.readline().decode()
        self.assertRegex(line, "waiting: " + names)
        first.communicate(b"\n", timeout=50)
        got = self.end_of(second)
        self.assertEqual((got.code, got.out), (0, "mine now\n"))
        self.assertRegex(got.err, r'\Aleasehold: waited \S+ for "w"\n\Z')
        self.assertFalse(os.path.exists(self.world.path("no")))

    def test_waiting_ends_with_a_signal(self):
        first = self.start("w", "--", "sh", "-c", 'echo >"$OUT/a"; read x',
                           stdin=subprocess.PIPE)
        self.await_file("a")
        second = self.start("w", "--wait", "--", "true")
        second.stderr.readline()
        second.terminate()
        self.assertEqual(self.end_of(second).code, 128 + signal.SIGTERM)
        first.communicate(b"\n", timeout=50)
        self.assertEqual(first.returncode, 0)

    FAMILY = ("trap 'echo child >>\"$OUT/heard\"; exit 3' {0}\n"
              "sh -c 'trap \"echo grandchild >>$OUT/heard; exit\" {0}\n"
              "echo >\"$OUT/ready\"; while :; do sleep 0.02; done'\n"
              "sleep 1000")

    def test_signals_reach_grandchildren(self):
        for name in "TERM", "INT", "HUP", "USR1", "WINCH":
            for file in "ready", "heard":
                self.world.write(file, "")
            process = self.start("w", "--", self.world.script(
                self.FAMILY.format(name)))
            self.await_file("ready")
            process.send_signal(getattr(signal, "SIG" + name))
            self.assertEqual(self.end_of(process).code, 3, name)
            self.assertEqual(sorted(self.world.read("heard").split()),
                             [b"child", b"grandchild"], name)
            self.assertEqual(self.world.show()["exit"], "abandoned")

    def test_work_behind_a_shell_may_end_in_good_order(self):
        # It ends with the work, and not with the grace period.
        for verb, *options in ("run", "--grace", "1h"), ("lock",):
            work = self.world.script(
                "trap 'echo >>\"$OUT/heard\"; sleep 2; exit 0' TERM\n"
                "echo >\"$OUT/ready\"; while :; do sleep 0.05; done")
            self.world.write("ready", "")
            self.world.write("heard", "")
            process = self.start("w", *options, "--", "sh", "-c",
                                 f"{work}; echo done", verb=verb)
            self.await_file("ready")
            process.terminate()
            got = self.end_of(process)
            self.assertEqual(got.code, 143, got.err)
            self.assertEqual(self.world.read("heard"), b"\n")
            self.assertEqual(self.world.run("lock", "-n", "w", "--",
                                            "true").code, 0)

    def test_a_second_signal_kills(self):
        process = self.start("w", "--grace=1h", "--", self.world.script(
            "trap '' TERM; sleep 1000 & echo >\"$OUT/ready\"; wait; wait\n"
            "while :; do sleep 1; done"))
        self.await_file("ready")
        below = descendants(process.pid)
        process.terminate()
        time.sleep(1.1)
        self.assertIsNone(process.poll())
        # The first may have been read late, and this one with it.
        wait_for(lambda: process.terminate() or time.sleep(0.5)
                 or process.poll() is not None, 5, "its end")
        self.assertEqual(self.end_of(process).code, 128 + signal.SIGKILL)
        self.assertFalse([pid for pid in below if is_alive(pid)])
        self.assertEqual(self.world.show()["exit"], "abandoned")

    def test_a_stop_at_any_moment_leaves_nothing_behind(self):
        for i in range(40):
            command = self.world.script("sleep 1000", f"command-{i}")
            process = self.start("w", "--", command)
            time.sleep(i * 0.002)
            process.terminate()
            self.assertIn(self.end_of(process).code,
                          (-signal.SIGTERM, 128 + signal.SIGTERM))
            self.assertFalse([pid for pid in os.listdir("/proc") if
                              command in self.command_of(pid)], i)
        self.assertEqual(self.world.run("run", "w", "--", "true").code, 0)

    def test_a_failure_told_on_the_socket_is_the_commands_own(self):
        got = self.world.run(
            "run", "w", "--report", self.world.path("report"), "--",
            sys.executable, "-c", """if True:
            import os, socket
            pool = socket.socket(socket.AF_UNIX)
            pool.connect(os.environ["LEASEHOLD_SOCKET"])
            pool.sendall(b'{"op":"fail"}\\n')
            pool.recv(999)""")
        report, = self.report()
        self.assertEqual(
            (got.code, report["cause"], report["child_exit_code"]),
            (1, "exited", 1), got.err)

    def test_a_broken_lease_ends_the_work(self):
        # The window outlasts the test, so a renewal must notice the break.
        process = self.start(
            "w", "--ttl", "1h", "--renew", "500ms", "--grace", "200ms",
            "--report", self.world.path("report"),
            "--on-lost", 'echo "lost $LEASEHOLD_TOKEN" >"$OUT/hook"; sleep 1; '
            'echo >"$OUT/hook-ended"', "--",
            *self.worker("heartbeat", "stubborn"))
        self.await_file("starts")
        below = descendants(process.pid)
        token = self.world.show()["token"]
        self.world.break_lease()
        wait_for(lambda: self.world.read("hook"), 3, "the hook")
        got = self.end_of(process)
        self.assertEqual(got.code, 79)
        self.assertIn(f'"w" (token {token}) is lost: ', got.err)
        self.assertFalse([pid for pid in below if is_alive(pid)])
        self.assertTrue(self.world.read("hook-ended"))
        self.assertEqual(self.world.read("hook"), f"lost {token}\n".encode())
        report, = self.report()
        self.assertEqual((report["cause"], report["exit_code"],
                          report["child_signal"], report["recorded_exit"]),
                         ("lost", 79, 9, "none"))
        got = self.world.run("run", "w", "--", "sh", "-c",
                             "echo $LEASEHOLD_PRIOR_EXIT")
        self.assertEqual(got.out, "expired\n")

    def test_a_hook_that_never_ends_holds_nothing_up(self):
        process = self.start(
            "w", "--ttl", "20s", "--renew", "500ms", "--grace", "200ms",
            "--on-lost",
            "trap '' TERM; echo $$ >>\"$OUT/hook\"; while :; do sleep 1; done",
            "--", *self.worker("heartbeat", "stubborn"))
        self.await_file("starts")
        command = int(self.starts()[0][5])
        self.world.break_lease()
        hook = int(self.await_file("hook"))
        wait_for(lambda: not is_alive(command), 3, "the end of the command")
        # It is still there while the next holder works.
        got = self.world.run("run", "w", "--wait", "5s", "--", "sh", "-c",
                             f"kill -0 {hook}")
        self.assertEqual(got.code, 0, got.err)
        self.assertEqual(self.end_of(process, 15).code, 79)
        self.assertFalse(is_alive(hook))
        self.assertEqual(self.world.read("hook"), f"{hook}\n".encode())

    @staticmethod
    def command_of(pid):
        try:
            with open(f"/proc/{pid}/cmdline") as f:
                return f.read()
        except OSError:
            return ""

    def starts(self):
        return [line.split() for line in
                self.world.lines("starts")]

    def test_a_killed_runner_takes_its_command_with_it(self):
        process = self.start("w", "--", *self.worker(
            "count", "0.02", "family"))
        wait_for(lambda: len(self.acknowledged()) >= 5, 10, "checkpoints")
        below = descendants(process.pid)
        process.kill()
        process.wait(50)
        wait_for(lambda: not [pid for pid in below if is_alive(pid)], 2,
                 "the end of the family")
        self.world.break_lease()
        last = self.acknowledged()[-1][2]
        got = self.world.run(
            "run", "w", "--wait", "10s", "--", "sh", "-c",
            'echo "$LEASEHOLD_PRIOR_EXIT $(cat "$LEASEHOLD_STATE")"')
        self.assertEqual(got.code, 0, got.err)
        exit_mode, number = got.out.split()
        self.assertEqual(exit_mode, "expired")
        # One more may have been stored and not been told of.
        self.assertIn(int(number), (last, last + 1))

    def test_commands_find_leasehold(self):
        got = self.world.run(
            "run", "w", "--", "sh", "-c",
            "echo x | leasehold checkpoint put && echo $PATH",
            env={"PATH": "/usr/bin:/bin"})
        self.assertEqual((got.code, got.out), (
            0, f"/usr/bin:/bin:{os.path.dirname(worlds.PROGRAM)}\n"), got.err)

    def test_nested_runs_see_the_inner_lease(self):
        show = ('echo "$LEASEHOLD_WORK_ID $LEASEHOLD_TOKEN $LEASEHOLD_SOCKET '
                '${LEASEHOLD_STATE:-none}"')
        self.world.run("run", "outer", "--", "sh", "-c",
                       "echo x | leasehold checkpoint put; exit 1")
        got = self.world.run(
            "run", "outer", "--", "sh", "-c",
            f"{show}; leasehold -s '{self.world.url}' run inner -- "
            f"sh -c '{show}; echo deep | leasehold checkpoint put'; {show}")
        self.assertEqual(got.code, 0, got.err)
        outer, inner, again = (line.split() for line in got.out.splitlines())
        self.assertEqual(outer, again)
        self.assertEqual((outer[0], inner[0], inner[3]),
                         ("outer", "inner", "none"))
        self.assertNotEqual(outer[2], inner[2])
        self.assertEqual(self.world.show("inner")["state_bytes"], 5)

    def test_a_command_verifies_its_token_without_a_store(self):
        ask = 'leasehold verify "$LEASEHOLD_WORK_ID" '
        got = self.world.run("run", "w", "--", "sh", "-c", (
            f'{ask} "$LEASEHOLD_TOKEN"; echo $?; {ask} 999; echo $?\n'
            f'leasehold -s "{self.world.url}" break w --yes --reason test '
            '--expect-token "$LEASEHOLD_TOKEN" >/dev/null 2>&1\n'
            f'{ask} "$LEASEHOLD_TOKEN"; echo $?'))
        self.assertEqual(got.out, "0\n1\n1\n", got.err)
        self.assertIn("token 999 is not current", got.err)

    def test_state_goes_through_files(self):
        run = ["run", "w", "--no-afresh", "--state-in", self.world.path("in"),
               "--state-out", self.world.path("out"), "--", "sh", "-c"]
        step = 'cat "$OUT/in"; echo "$(cat "$OUT/in")x" >"$OUT/out"'
        outputs = [self.world.run(*run, step + "; exit " + code).out
                   for code in "030"]
        self.assertEqual(outputs, ["", "x\n", "xx\n"])
        self.assertEqual(os.stat(self.world.path("in")).st_mode & 0o777, 0o600)
        # What is not there, or empty, or torn, leaves the stored one alone.
        for text in 'rm "$OUT/out"', ': >"$OUT/out"', \
                'echo half >"$OUT/out"; kill -9 $$':
            self.world.run(*run, text)
            self.assertEqual(self.world.show()["state_bytes"], 4)
        # Nor does a file that an earlier run has left.
        self.world.write("out", "old\n")
        self.assertEqual(self.world.run(*run, "exit 3").code, 3)
        self.assertEqual(self.world.run(*run, 'cat "$OUT/in"').out, "xxx\n")
        got = self.world.run("run", "w", "--state-in", "/nowhere/at-all",
                             "--no-afresh", "--", "touch",
                             self.world.path("no"))
        self.assertEqual(got.code, 74)
        self.assertIn("--state-in /nowhere/at-all: No such file", got.err)
        self.assertFalse(os.path.exists(self.world.path("no")))
        self.assertEqual(self.world.show()["exit"], "abandoned")

    def test_retired_work_is_not_run_again(self):
        run = ["run", "w", "--retired-exit", "10", "--", "sh", "-c",
               'echo x >>"$OUT/runs"; exit 10']
        self.assertEqual(self.world.run(*run).code, 10)
        self.assertEqual(self.world.show()["exit"], "retired")
        got = self.world.run(*run)
        self.assertEqual(got.code, 0)
        self.assertIn("is retired", got.err)
        self.assertEqual(self.world.read("runs"), b"x\n")
        self.assertEqual(self.world.show()["exit"], "retired")
        got = self.world.run("run", "w", "--", "echo", "ran")
        self.assertEqual((got.code, got.out), (0, ""))

    def test_a_missing_table(self):
        if worlds.STORE == "sqlite":
            self.assertEqual(self.world.run("run", "w", "--", "true").code, 0)
            return
        self.world.sql(f"drop table {self.world.table}")
        got = self.world.run("run", "w", "--", "true")
        self.assertEqual(got.code, 65)
        self.assertIn("leasehold schema apply", got.err)


class RunOutage(RunTest):
    alone = True

    def silence(self):
        if worlds.STORE == "postgres":
            self.addCleanup(server, "thaw")
            server("freeze")
        else:
            self.lock = self.world.spawn(
                [sys.executable, "-c", LOCK, self.world.path("leases.db")],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            self.assertEqual(self.lock.stdout.readline(), b"locked\n")

    def end_silence(self):
        if worlds.STORE == "postgres":
            server("thaw")
        else:
            self.lock.stdin.close()
            self.lock.wait(50)
            self.lock.stdout.close()

    def test_a_short_outage_is_one_line(self):
        process = self.start(
            "w", "--ttl", "20s", "--renew", "500ms", "--timeout", "2s", "--",
            "sh", "-c", 'echo >"$OUT/a"; while [ ! -e "$OUT/b" ]; do sleep 0.1; '
            'done')
        self.await_file("a")
        self.silence()
        line = process.stderr.readline().decode()
        self.assertIn("store_down", line)
        time.sleep(1)
        self.end_silence()
        expiry = self.world.show()["expires_at"]
        wait_for(lambda: self.world.show()["expires_at"] > expiry, 5,
                 "another renewal")
        self.world.write("b", "")
        got = self.end_of(process)
        self.assertEqual((got.code, got.err), (0, ""))
        self.assertEqual(self.world.show()["exit"], "finished")

    def test_put_retries_until_its_timeout(self):
        process = self.start("w", "--ttl", "10m", "--timeout", "2s", "--",
                             self.world.script("""
            cd "$OUT"; echo >started
            until [ -e down ]; do sleep 0.02; done
            echo kept | leasehold checkpoint put --timeout 4m & patient=$!
            # Twice, so that the other put has failed by then.
            echo kept | leasehold checkpoint put --timeout 3s
            echo kept | leasehold checkpoint put --timeout 3s; echo $? >hasty
            wait $patient"""))
        self.await_file("started")
        refuses = worlds.STORE == "postgres"
        server("stop") if refuses else self.silence()
        try:
            self.world.write("down", "")
            self.assertEqual(self.await_file("hasty"), b"69\n")
        finally:
            server("start") if refuses else self.end_silence()
        got = self.end_of(process)
        self.assertEqual(got.code, 0, got.err)
        self.assertEqual(self.world.run("checkpoint", "get", "w").out, "kept\n")

    def test_a_failed_release_does_not_hide_success(self):
        for verb in "run", "lock":
            process = self.start(
                verb, "--timeout", "2s", "--", "sh", "-c",
                'echo >"$OUT/$0-a"; while [ ! -e "$OUT/$0-b" ]; do'
                ' sleep 0.02; done', verb, verb=verb)
            self.await_file(verb + "-a")
            self.silence()
            self.world.write(verb + "-b", "")
            got = self.end_of(process)
            self.end_silence()
            self.assertEqual(got.code, 69, got.err)
            self.assertRegex(got.err, r'the command has ended with 0; only the '
                                      rf'release of "{verb}" \(token \d+\) '
                                      'failed')

    def test_a_long_outage_ends_the_work(self):
        process = self.start(
            "w", "--ttl", "10s", "--grace", "300ms", "--",
            *self.worker("heartbeat", "stubborn"))
        self.await_file("starts")
        below = descendants(process.pid)
        self.silence()
        got = self.end_of(process)
        self.end_silence()
        self.assertEqual(got.code, 79, got.err)
        self.assertIn("is lost: ", got.err)
        self.assertFalse([pid for pid in below if is_alive(pid)])


class Lead(RunTest):
    def test_stands_by_and_leads_again_after_a_loss(self):
        lead = ["s", "--ttl", "20s", "--renew", "500ms", "--report", self.world.path("report"), "--",
                *self.worker("heartbeat")]
        first = self.start(*lead, "--", verb="lead")
        self.await_file("starts")
        second = self.start(*lead, verb="lead")
        self.assertIn("waiting: ", second.stderr.readline().decode())
        self.world.break_lease("s")
        wait_for(lambda: len(self.world.read("starts").splitlines()) >= 2, 10,
                 "the next leader")
        for process in first, second:
            process.terminate()
            self.assertEqual(self.end_of(process).code, 0)
        self.assertEqual(self.report()[0]["cause"], "lost")
        self.assertEqual(self.world.show("s")["exit"], "abandoned")

    def test_runs_again_after_its_command_has_ended(self):
        process = self.start("s", "--", "sh", "-c", 'echo x >>"$OUT/runs"; exit 3',
                             verb="lead")
        wait_for(lambda: len(self.world.read("runs").splitlines()) >= 2, 5,
                 "a second term")
        process.terminate()
        got = self.end_of(process)
        self.assertEqual(got.code, 0)
        self.assertIn("exited with 3; standing by again", got.err)

    def test_goes_on_without_its_folder(self):
        process = self.start(
            "s", "--", "sh", "-c", 'echo x >>"$OUT/runs"\n'
            'rm -r "$(dirname "$LEASEHOLD_SOCKET")"; exit 3', verb="lead")
        wait_for(lambda: len(self.world.read("runs").splitlines()) >= 2, 10,
                 "a second term")
        process.terminate()
        self.assertEqual(self.end_of(process).code, 0)

    def test_once_ends_as_run_does(self):
        got = self.world.run("lead", "s", "--once", "--", "sh", "-c", "exit 3")
        self.assertEqual(got.code, 3)
        self.assertEqual(self.world.run("lead", "s", "--", "./none").code, 127)

    def test_the_pause_between_terms_is_one_second(self):
        self.start("s", "-q", "--", "sh", "-c",
                   'cat /proc/uptime >>"$OUT/terms"', verb="lead")

        def gaps():
            times = [float(x.split()[0]) for x in self.world.lines("terms")]
            return [b - a for a, b in zip(times, times[1:])]

        # A busy machine may stretch some of them.
        wait_for(lambda: any(gap < 1.95 for gap in gaps()), 10, gaps)
        self.assertGreater(min(gaps()), 0.95)


class Terminal(RunTest):
    """In front of a shell with job control."""

    stores = ("sqlite",)

    def setUp(self):
        super().setUp()
        self.master, slave = pty.openpty()
        self.addCleanup(os.close, self.master)
        self.text = ""
        self.shell = self.world.spawn(
            ["setsid", "--ctty", "bash", "--norc", "--noprofile", "-i"],
            stdin=slave, stdout=slave, stderr=slave,
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url,
                                        "PS1": "READY> ", "TERM": "dumb"}))
        os.close(slave)
        self.heard("READY> ")

    def say(self, text):
        self.text = ""
        os.write(self.master, text.encode())

    def heard(self, wanted, limit=10):
        def look():
            while select.select([self.master], [], [], 0)[0]:
                self.text += os.read(self.master, 4096).decode()
            return wanted in self.text
        wait_for(look, limit, lambda: f"{wanted!r} in {self.text!r}")

    def test_keys_reach_the_command(self):
        self.say("leasehold run w -- sh -c 'trap \"echo stopped; exit 5\" INT; "
                 "echo at-work-$((1)); while :; do sleep 0.02; done'\n")
        self.heard("at-work-1")
        self.say("\x03")
        self.heard("READY> ")
        self.assertIn("stopped\r\n", self.text)
        self.say("echo code-$?\n")
        self.heard("code-5")
        # It can read, and what it reads is not ours.
        self.say("leasehold run w -- sh -c 'echo type; read x; echo got-$x'\n")
        self.heard("type\r\n")
        self.say("hello\n")
        self.heard("got-hello")

    # contract 518
    def test_a_command_survives_a_key_but_its_run_is_stopped(self):
        command = self.world.script(
            # A key in the first moment of a command may go unnoticed.
            'trap "echo noted" INT; leasehold checkpoint get; echo at-work\n'
            'until [ -e "$OUT/go" ]; do sleep 0.02; done')
        # In a pipeline, leasehold gets the key and passes it on.
        for work, rest in ("w", ""), ("v", "| (trap '' INT; cat)"):
            self.say(f'rm -f "$OUT/go"; leasehold run {work} --grace=100ms -- '
                     f"{command} {rest}\n")
            self.heard("at-work")
            self.say("\x03")
            self.heard("noted")
            time.sleep(0.5)
            self.world.write("go", "")
            self.heard("READY> ")
            self.assertIn("exit code 0 is no success", self.text)
            self.say("echo code-${PIPESTATUS[0]}\n")
            self.heard("code-130")
            self.heard("READY> ")
            self.assertEqual(self.world.show(work)["exit"], "abandoned")

    def test_a_terminal_that_goes_away_ends_a_wait(self):
        holder = self.start("w", "--", "sh", "-c", 'echo >"$OUT/a"; read x',
                            stdin=subprocess.PIPE)
        self.await_file("a")
        for command in ["run", "w", "--wait"], ["lead", "w"], ["lock", "w"]:
            master, slave = pty.openpty()
            waiting = self.world.spawn(
                ["setsid", "--ctty", worlds.PROGRAM, *command, "--", "true"],
                stdin=slave, stdout=slave, stderr=slave,
                env=self.world.environment({"LEASEHOLD_STORE": self.world.url}))
            os.close(slave)
            text = b""
            while b"waiting: " not in text:
                text += os.read(master, 4096)
            os.close(master)
            waiting.wait(50)
        holder.communicate(b"\n", timeout=50)

    def test_a_key_ends_a_leader(self):
        # Without a fork, in which dash may miss the key.
        self.say("leasehold lead s -- sh -c 'echo at-work-$((1)); read x'\n")
        self.heard('leading "s" (token ')
        self.heard("at-work-1")
        self.say("\x03")
        self.heard("READY> ")
        self.say("echo code-$?\n")
        self.heard("code-0")

    def test_a_second_key_ends_a_leader_whose_command_handles_it(self):
        self.say("leasehold lead s -- sh -c 'trap \"exit 5\" INT; "
                 "echo at-work-$((1)); while :; do sleep 0.02; done'\n")
        self.heard("at-work-1")
        self.say("\x03")
        self.heard("standing by again (press Ctrl-C now to quit)")
        self.say("\x03")
        self.heard("READY> ")
        self.say("echo code-$?\n")
        self.heard("code-0")

    def test_it_can_be_suspended(self):
        self.say("leasehold run w -- sh -c 'echo at-work-$((1)); read x; "
                 "echo got-$x'\n")
        self.heard("at-work-1")
        self.say("\x1a")
        self.heard("Stopped")
        self.heard("READY> ")
        self.say("fg\n")
        self.heard("leasehold run")
        self.say("hello\n")
        self.heard("got-hello")
        self.heard("READY> ")
        # In the background it is stopped when it reads.
        self.say("leasehold run w -- sh -c 'echo bg-$((1)); read x; "
                 "echo got-$x' &\n")
        self.heard("bg-1")
        self.say("\n")
        wait_for(lambda: self.said_after("jobs\n", "Stopped"), 5,
                 lambda: self.text)
        self.say("fg\n")
        self.heard("leasehold run")
        self.say("again\n")
        self.heard("got-again")
        self.heard("READY> ")

    def said_after(self, command, wanted):
        self.say(command)
        self.heard("READY> ")
        return wanted in self.text

    def test_a_pipeline_can_read_the_terminal(self):
        self.say("leasehold run w -- sh -c 'read x; echo got-$x' | cat; "
                 "echo end-$((1))\n")
        time.sleep(0.3)
        self.say("hello\n")
        self.heard("got-hello")
        self.heard("end-1")

    def test_waiting_is_one_line(self):
        holder = self.start("w", "--holder", "node-a", "--", "sh", "-c",
                            'echo >"$OUT/a"; read x', stdin=subprocess.PIPE)
        self.await_file("a")
        self.say("leasehold run w --wait -- echo mine-$((1))\n")
        self.heard("waiting: ")
        self.heard('held by "node-a"')
        holder.communicate(b"\n", timeout=50)
        self.heard("mine-1")
        waiting = self.text[self.text.index("\r\x1b[K"):
                            self.text.index("mine-1")]
        self.assertNotIn("\n", waiting)

    def test_a_killed_command_leaves_a_sane_terminal(self):
        # Without a fork, which would look like the command for a moment.
        self.say("leasehold run w -- sh -c 'stty raw -echo; echo >$OUT/raw; "
                 "read x'; stty -a; echo end-$((1))\n")
        self.await_file("raw")
        pid = [pid for pid in descendants(self.shell.pid)
               if Run.command_of(pid).startswith("sh\0-c\0stty raw")]
        os.kill(pid[0], signal.SIGKILL)
        self.heard("end-1")
        # Behind what was typed.
        settings = self.text[self.text.rindex("speed "):]
        self.assertRegex(settings, r"(?<!-)\bicanon\b")
        self.assertRegex(settings, r"(?<!-)\becho\b")
