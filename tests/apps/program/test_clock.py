# SPDX-License-Identifier: Apache-2.0
"""What happens to work on one machine when somebody sets its clock."""

import glob
import subprocess

import worlds


class ClockIsSet(worlds.ProgramTest):
    stores = ("sqlite",)

    # The job writes a checkpoint when it is told that the clock was set.
    JOB = ('echo >"$OUT/started"\n'
           'until [ -e "$OUT/set" ]; do sleep 0.05; done\n'
           "echo later | leasehold checkpoint put")

    def setUp(self):
        super().setUp()
        found = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not found:
            self.skipTest("needs Debian's faketime")
        self.env = {"LD_PRELOAD": found[0], "FAKETIME_NO_CACHE": "1",
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                    "FAKETIME_TIMESTAMP_FILE": self.world.path("clock")}

    def stays_one_job(self, step):
        self.world.write("clock", "+0\n")
        first = self.world.spawn(
            [worlds.PROGRAM, "run", "w", "--ttl", "60s", "--", "sh", "-c",
             self.JOB], stdin=subprocess.DEVNULL, env=self.world.environment(
                 {**self.env, "LEASEHOLD_STORE": self.world.url}))
        worlds.wait_for(lambda: self.world.read("started"), 10, "the job")
        self.world.write("clock", step + "\n")
        second = self.world.run("run", "w", "--", "true", env=self.env)
        self.assertEqual(second.code, 75, second.err)
        self.world.write("set", "")
        self.assertEqual(first.wait(10 * worlds.PATIENCE), 0)
        third = self.world.run("lock", "w", "-n", "--", "true", env=self.env)
        self.assertEqual(third.code, 0, third.err)

    def test_forward(self):
        self.stays_one_job("+3600")

    def test_back(self):
        self.stays_one_job("-3600")
