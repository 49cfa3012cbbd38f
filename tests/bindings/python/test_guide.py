# SPDX-License-Identifier: Apache-2.0
"""The samples of the Python guide run as printed."""

import subprocess
import sys

from holders import LONG, HolderTest
from test_readme import samples

PLAIN, SERVICE, TRANSACTION, POOL, GUNICORN = samples(
    "docs/guides/python.md", "python")


class Guide(HolderTest):
    def assert_releases_at_term(self, process, line, work):
        self.assertEqual(process.stdout.readline(), line)
        process.terminate()
        process.communicate(timeout=LONG)
        self.assertEqual(process.returncode, 0)
        self.assertEqual(self.last_run(work)["ending"], "stopped")

    def test_only_work_with_afresh_is_repeated(self):
        self.assertEqual(self.output_of(PLAIN * 2).count("invoice"), 6)
        self.assertEqual(self.output_of(TRANSACTION * 2), "3 rows\n" * 2)

    def test_the_script_runs_under_the_program(self):
        self.assertEqual(
            self.command("run", "w", "--", *self.python(POOL)).out,
            "w is at 3\n")

    def test_the_service_releases_at_term(self):
        self.assert_releases_at_term(self.start(SERVICE), "tick 1\n",
                                     "scheduler")

    def test_gunicorn_releases_at_term(self):
        self.world.write("gunicorn.conf.py", GUNICORN)
        server = self.world.spawn(
            [sys.executable, "-m", "gunicorn", "--bind=unix:http",
             "--log-level=error", "wsgiref.simple_server:demo_app"], text=True,
            cwd=self.world.folder, env=self.environment(),
            stdout=subprocess.PIPE)
        self.assert_releases_at_term(server, "report\n", "reports")
