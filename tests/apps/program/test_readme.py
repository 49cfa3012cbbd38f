# SPDX-License-Identifier: Apache-2.0
"""The samples in README.md and docs/ run as printed."""

import os
import re
import sys

import worlds

CHECKPOINTS = "docs/reference/processes.md"
TIMELESS = """timeout() {{
  shift 4
  PATH={folder}:$PATH sh -c 'VICTIM=$$ exec "$@"' - "$@"
}}
"""
KILLING_SLEEP = """echo >>"$0.calls"
[ "$(wc -l <"$0.calls")" != 3 ] || kill -KILL "$VICTIM"
"""


def samples(page, language):
    """The code blocks of a page that are in the given language."""
    with open(os.path.join(worlds.ROOT, page), encoding="utf-8") as f:
        return re.findall(rf"```{language}\n(.*?)```", f.read(), re.S)


class Readme(worlds.ProgramTest):
    def test_the_shell_sample_resumes_at_the_line_that_was_cut_short(self):
        # The first line selects the store, and each test has its own.
        export, script = samples("README.md", "sh")[1].split("\n", 1)
        self.assertIn("LEASEHOLD_STORE=", export)
        # The sample's timer strikes another line on a busy machine, so here
        # the third line's `sleep` does the killing.
        self.world.script(KILLING_SLEEP, "sleep")
        script = TIMELESS.format(folder=self.world.path("")) + script

        def output():
            # Inside a run, the program is on the PATH.
            got = self.world.run("run", "readme", "--", "env",
                                 f"TZ={worlds.NOON}",
                                 f"LEASEHOLD_STORE={self.world.url}",
                                 "sh", "-c", "exec 2>&1\n" + script, limit=60)
            self.assertEqual(got.code, 0, got.out + got.err)
            return got.out

        def invoices(text):
            return [int(x) for x in re.findall(r"invoice (\d+)", text)]

        first = output()
        self.assertEqual(sorted(invoices(first)), [1, 2, 3, 3, 4, 5])
        self.assertRegex(first, r"(?s)succeeded +b.*crashed +a")
        self.assertIn("backing up", first)
        self.assertEqual(invoices(again := output()), [])
        self.assertIn("has already succeeded", again)
        self.assertNotIn("backing up", again)


class Snippets(worlds.ProgramTest):
    """Checkpoints from a shell and from Python, as they are printed."""

    def run_it(self, *command):
        got = self.world.run("run", "w", "--no-afresh", "--", *command)
        self.assertEqual(got.code, 0, got.err)
        return got.out

    def test_each_stores_what_it_says(self):
        shell = samples(CHECKPOINTS, "sh")[0]
        python, = samples(CHECKPOINTS, "python")
        self.run_it("sh", "-c", shell)
        self.run_it(sys.executable, "-c", python)
        self.run_it("sh", "-c", shell)
        self.assertEqual(self.run_it("leasehold", "checkpoint", "get"), "3\n")
