# SPDX-License-Identifier: Apache-2.0
"""The README's takeovers, with the program and the Python for arm64."""

import os
import re
import time

from building import (BUILD, ROOT, BuildTest, python_takeover, run,
                      shell_takeover)


def slowed(script):
    """Makes the kill wait for two checkpoints, because a start in the emulator
    may take longer than the README allows."""
    kill = re.search(r"^(.*)timeout --foreground -s KILL \S+ (.*)", script,
                     re.M)
    return script.replace(kill[0], f""": >a.log; {kill[1]}{kill[2]} >a.log &
        until grep -q 'invoice 3' a.log; do kill -0 $! || exit; sleep 0.1; done
        kill -KILL $!; cat a.log""")


class Takeovers(BuildTest):
    def follow(self, script):
        return run("sh", "-c", slowed(script), cwd=self.work, env={
            "PATH": os.environ["PATH"],
            "PYTHONDONTWRITEBYTECODE": "1", "PYTHONHOME": "/usr",
            "PYTHONPATH": ROOT / "apps/python",
            "LEASEHOLD_LIBRARY": BUILD / "apps/c/libleasehold_c.so",
            # It is about noon there, so the date cannot change meanwhile.
            "TZ": f"UTC{time.gmtime().tm_hour - 12:+}"})

    def test_in_python(self):
        script, commands = python_takeover()
        (self.work / "invoices.py").write_text(script)
        got = self.follow(commands.replace(
            "python3", f"qemu-aarch64 {ROOT}/build/arm64-python/python3"))
        self.assert_takeover(got)
        self.assertNotIn("c: invoice", got)

    def test_from_a_shell(self):
        got = self.follow(shell_takeover())
        self.assert_shell_takeover(got)
        self.assertRegex(got, r"(?s)succeeded.*crashed")
