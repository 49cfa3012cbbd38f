# SPDX-License-Identifier: Apache-2.0
"""The program as process 1 of a container that has no init."""

import os
import signal
import socket
import subprocess

import worlds

AS_PROCESS_ONE = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]


class ProcessOne(worlds.ProgramTest):
    def setUp(self):
        if subprocess.run([*AS_PROCESS_ONE, "true"],
                          capture_output=True).returncode:
            self.skipTest("needs namespaces")
        super().setUp()

    def start(self, *words):
        return self.world.spawn([*AS_PROCESS_ONE, worlds.PROGRAM, *words],
                                env=self.world.environment({}),
                                stderr=subprocess.DEVNULL)

    def end(self, outer, number):
        with open(f"/proc/{outer.pid}/task/{outer.pid}/children") as f:
            os.kill(int(f.read()), number)
        return outer.wait(10 * worlds.PATIENCE)

    def test_a_stop_signal_ends_a_command_that_is_still_connecting(self):
        for number, words in ((signal.SIGTERM, ["run", "w", "--ttl=1h", "--",
                                                "true"]),
                              (signal.SIGINT, ["list"]),
                              (signal.SIGHUP, ["schema", "check"])):
            with socket.create_server(("127.0.0.1", 0)) as silent:
                silent.settimeout(10 * worlds.PATIENCE)
                url = f"redis://127.0.0.1:{silent.getsockname()[1]}"
                outer = self.start("-s", url, "--timeout", "5m", *words)
                with silent.accept()[0]:
                    self.assertEqual(self.end(outer, number), 128 + number)

    def test_a_run_still_releases_its_lease(self):
        outer = self.start("-s", self.world.url, "run", "w", "--", "sh", "-c",
                           'echo >"$OUT/began"; exec sleep 999')
        worlds.wait_for(lambda: self.world.read("began"), 10, "the command")
        self.end(outer, signal.SIGTERM)
        self.assertEqual(self.world.show()["exit"], "abandoned")
