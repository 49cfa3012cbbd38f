#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""clang-tidy gets each file that has changed since it passed, and no other."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import new_files
import tidy

FILES = {
    ".clang-tidy": "", "lib/a.cpp": "", "lib/a.hpp": "", "lib/b.cpp": "",
    "app/main.cpp": '#include "headers/outer.hpp"\n',
    "headers/outer.hpp": '#include "inner.hpp"\n', "headers/inner.hpp": "",
    "headers/unused.hpp": ""}


class Choice(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in FILES.items():
            (self.root / name).parent.mkdir(exist_ok=True)
            (self.root / name).write_text(text)
        for words in "init -q", "add .", "commit -q -m passed":
            subprocess.run(["git", "-C", self.root, "-c", "user.name=test",
                            "-c", "user.email=test@localhost", *words.split()],
                           check=True)
        (self.root / "compile_commands.json").write_text(json.dumps([
            {"file": str(x), "command": f"c++ -I{self.root} -o x.o -c {x}"}
            for x in sorted(self.root.glob("*/*.cpp"))]))

    def checked_after_editing(self, name):
        """Returns the files that start a unit, and those that none reaches."""
        (self.root / name).write_text(FILES.get(name, "") + "\n")
        files = new_files.changed_since(self.root, "HEAD",
                                        sorted(self.root.glob("*/*.?pp")))
        units, unbuilt = tidy.units(self.root, files)
        return ([x.name for unit, _ in units for x in unit],
                [x.name for x in unbuilt])

    def test_a_source_is_checked_alone(self):
        self.assertEqual(self.checked_after_editing("lib/b.cpp"),
                         (["b.cpp"], []))

    def test_a_header_is_checked_with_the_flags_of_its_folder(self):
        self.assertEqual(self.checked_after_editing("lib/a.hpp"),
                         (["a.hpp"], []))

    def test_a_header_without_sources_is_checked_where_it_is_included(self):
        self.assertEqual(self.checked_after_editing("headers/inner.hpp"),
                         (["main.cpp"], []))

    def test_a_header_that_nothing_includes_is_reported(self):
        self.assertEqual(self.checked_after_editing("headers/unused.hpp"),
                         ([], ["unused.hpp"]))

    def test_a_file_is_checked_before_it_is_added_to_git(self):
        self.assertEqual(self.checked_after_editing("lib/new.hpp"),
                         (["new.hpp"], []))

    def test_other_checks_apply_to_all_files(self):
        self.assertEqual(self.checked_after_editing(".clang-tidy"), (
            ["main.cpp", "a.cpp", "a.hpp", "b.cpp"], ["unused.hpp"]))


class Results(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.multiple(
            tidy, PASSED=self.folder / "passed", PLUGINS=()))

    def findings(self, clone, macro):
        root = self.folder / clone
        (root / "build").mkdir(parents=True, exist_ok=True)
        (root / ".clang-tidy").write_text("Checks: bugprone-*\n")
        (source := root / "a.cpp").write_text(f"#define TWICE(x) {macro}\n")
        return tidy.check(root, root / "build", [source], [], [source])

    def test_clones_share_a_result_whatever_their_names(self):
        for clone in "a", "b-c", "d.e f":
            self.assertEqual(self.findings(clone, "((x) * 2)"), "")
        self.assertEqual(len(list(tidy.PASSED.iterdir())), 1)

    def test_a_changed_macro_is_checked_again(self):
        for clone in "a", "josé":
            self.assertEqual(self.findings(clone, "((x) * 2)"), "")
            self.assertIn("macro-parentheses", self.findings(clone, "x * 2"))


if __name__ == "__main__":
    unittest.main(argv=["test_choice.py"])
