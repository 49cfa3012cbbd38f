# SPDX-License-Identifier: Apache-2.0
"""The samples of the Python guide run as printed."""

from pathlib import Path

import worlds
from holders import HolderTest
from test_readme import samples

PLAIN, TRANSACTION, OWN, *RECIPES, POOL, TESTS, DJANGO_TEST = samples(
    "docs/guides/python.md", "python")


class Guide(HolderTest):
    def test_finished_work_is_not_repeated(self):
        self.assertEqual(self.output_of(PLAIN * 2, TZ=worlds.NOON),
                         "invoice 0\ninvoice 1\ninvoice 2\n")
        self.assertEqual(self.output_of(OWN * 2), "the feed is at 3\n" * 2)
        self.assertEqual(self.output_of(TRANSACTION * 2), "3 rows\n" * 2)

    def test_the_script_runs_under_the_program(self):
        for output in "north\nsouth\n", "":
            self.assertEqual(
                self.command("run", "w", "--once", "--",
                             *self.python(POOL)).out, output)

    def test_the_other_samples_are_examples_that_tests_run(self):
        files = [x.read_text() for pattern in ("python-*/**/*.py", "c/*.c")
                 for x in Path(worlds.ROOT, "examples").glob(pattern)]
        for shown in *RECIPES, *samples("docs/guides/c.md", "c"):
            self.assertTrue(any(x.endswith(shown) for x in files), shown)
