# SPDX-License-Identifier: Apache-2.0
"""What a stop does to `run`, `lead` and `lock`, and to their background."""

import signal
import time

import test_run
from worlds import wait_for

LOOP = 'echo >"$OUT/ready"; while :; do sleep 0.05; done'


class Stops(test_run.RunTest):
    stores = ("sqlite",)

    def stop(self, verb, work, script, *options):
        self.world.write("ready", "")
        process = self.start(work, *options, "--", "sh", "-c", script,
                             verb=verb)
        self.await_file("ready")
        process.terminate()
        return self.end_of(process)

    # contract 518
    def test_a_command_is_killed_after_the_grace_period(self):
        for verb, code in ("run", 137), ("lock", 137), ("lead", 0):
            got = self.stop(verb, verb, f"trap '' TERM; {LOOP}", "--grace=1s")
            self.assertEqual(got.code, code, got.err)
            self.assertIn("did not stop within 1s; raise --grace", got.err)

    def test_the_report_names_a_stop(self):
        got = self.stop("run", "w", f"trap 'exit 0' TERM; {LOOP}",
                        "--report", self.world.path("report"))
        self.assertEqual(got.code, -signal.SIGTERM)
        self.assertIn("--completed-exit 0", got.err)
        line, = self.report()
        self.assertEqual(
            (line["cause"], line["exit_code"], line["child_exit_code"]),
            ("stopped", 143, 0))

    def test_a_completed_run_needs_its_background_too(self):
        got = self.stop(
            "run", "w", f"trap 'exit 0' TERM; (trap '' TERM; {LOOP}) & wait",
            "--completed-exit=0", "--grace=1s")
        self.assertEqual((got.code, self.world.show()["exit"]),
                         (1, "abandoned"))

    def test_only_a_process_without_a_session_fails_the_run(self):
        daemon = ('mkfifo "$OUT/up"; setsid sh -c \'echo >"$OUT/up"; '
                  'exec sleep 600\' & read -r _ <"$OUT/up"; rm "$OUT/up"')
        for script, code in (daemon, 0), (f"{daemon}; sleep 600 &", 1):
            got = self.world.run(
                "run", "w", "--grace=200ms", "--report",
                self.world.path("report"), "--", "sh", "-c", script)
            self.assertEqual(got.code, code, got.err)
            self.assertEqual("had to be stopped" in got.err, bool(code))
        self.assertEqual([x["cause"] for x in self.report()],
                         ["exited", "left_over"])

    # contract 519
    def test_stopped_work_that_nobody_resumes_is_uncovered(self):
        def condition(work):
            return self.world.show(work)["condition"]

        def dry_run(work):
            self.world.run("run", work, "--", *self.worker()[:3], "-c", (
                "import os, socket; s = socket.socket(socket.AF_UNIX); "
                "s.connect(os.environ['LEASEHOLD_SOCKET']); "
                "s.sendall(b'{\"op\":\"stop\"}\\n'); s.recv(99)"))

        dry_run("dry")
        self.world.run("run", "lock", "--", "true")
        self.stop("lock", "lock", LOOP)
        self.stop("run", "seats", LOOP, "--places=1")
        for work in "removed", "resumed", "hidden":
            self.stop("run", work, LOOP)
        self.assertEqual(self.world.run("remove", "removed").code, 0)
        self.world.run("run", "resumed", "--", "true")
        self.world.run("lock", "hidden", "--", "true")
        dry_run("hidden")
        self.world.run("run", "night", "--late-after=26h", "--", "true")
        self.stop("run", "night", LOOP, "--late-after=26h")
        self.stop("lead", "api", LOOP)
        wait_for(lambda: time.sleep(0.5) or condition("api") == "uncovered",
                 12, "the alarm")
        for work in "night", "hidden":
            self.assertEqual(condition(work), "uncovered", work)
        for work in "dry", "lock", "seats#1", "removed", "resumed":
            self.assertEqual(condition(work), "idle", work)
