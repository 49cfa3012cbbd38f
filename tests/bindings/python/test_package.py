# SPDX-License-Identifier: Apache-2.0
"""The package as a whole."""

import ast
import graphlib
import unittest
from pathlib import Path
from unittest import mock

import leasehold
import worlds


def imports_of(file):
    """The modules of the package that a file imports, also inside of
    functions."""
    return {name for x in ast.walk(ast.parse(file.read_text()))
            if isinstance(x, ast.ImportFrom) and x.level
            for name in ([x.module] if x.module else
                         [each.name for each in x.names])}


class Package(unittest.TestCase):
    def test_its_modules_import_each_other_in_one_direction(self):
        graph = {x.stem: imports_of(x)
                 for x in Path(leasehold.__file__).parent.glob("*.py")}
        order = list(graphlib.TopologicalSorter(graph).static_order())
        self.assertLess(order.index("_transaction"), order.index("_job"))

    def test_its_version_is_that_of_the_project(self):
        self.assertIn(f"project(leasehold VERSION {leasehold.__version__} ",
                      Path(worlds.ROOT, "CMakeLists.txt").read_text())

    def test_a_mock_of_an_asynchronous_job_can_be_awaited(self):
        job = mock.create_autospec(leasehold.AsyncJob, instance=True)
        for call in job.checkpoint, job.checkpoint_in, job.each, job.step:
            self.assertIsInstance(call, mock.AsyncMock)

    def test_a_relative_url_of_sqlalchemy_is_refused(self):
        # The unknown parameter makes sure that no file is created.
        for path, advice in (("///./no.db", "sqlite:./no.db"),
                             ("///no.db", "sqlite:no.db")):
            with self.assertRaisesRegex(leasehold.Error, f"write {advice} "):
                leasehold.open(f"sqlite:{path}?unknown=1")
