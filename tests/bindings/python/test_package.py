# SPDX-License-Identifier: Apache-2.0
"""The package as a whole."""

import ast
import graphlib
import unittest
from pathlib import Path
from unittest import mock

import leasehold
import worlds

PACKAGE = Path(leasehold.__file__).parent


def imports_of(file):
    """The files of the package that a file imports, also inside of
    functions."""
    for node in ast.walk(ast.parse(file.read_text())):
        if isinstance(node, ast.ImportFrom) and node.level:
            source = file.parents[node.level - 1].joinpath(
                *(node.module or "").split("."))
            if source.is_dir():
                yield from (source / f"{x.name}.py" for x in node.names)
            else:
                yield source.with_suffix(".py")


def import_order(part_of):
    """The parts of the package, each after those that it imports. `part_of`
    names the part of a file. A cycle raises an error."""
    sorter = graphlib.TopologicalSorter()
    for file in PACKAGE.rglob("*.py"):
        own = part_of(file.relative_to(PACKAGE))
        imported = {part_of(x.relative_to(PACKAGE)) for x in imports_of(file)}
        sorter.add(own, *imported - {own})
    return list(sorter.static_order())


class Package(unittest.TestCase):
    def test_its_modules_import_each_other_in_one_direction(self):
        order = import_order(str)
        self.assertLess(order.index("_checkpoints/transaction.py"),
                        order.index("_job.py"))

    def test_its_folders_import_each_other_in_one_direction(self):
        order = import_order(lambda x: x.parts[0])
        self.assertLess(order.index("_native"), order.index("_steps"))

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
