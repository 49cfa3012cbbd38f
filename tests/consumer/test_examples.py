# SPDX-License-Identifier: Apache-2.0
"""Each installed example builds alone, and prints its expected.txt."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from building import ROOT, BuildTest, attempt, lines_of, run

#: The examples that test_guides.py builds and runs.
ASSEMBLED = "billing", "carts"

#: The examples that the manual shows. Each runs twice in one folder, and True
#: means that the second run prints the same as the first.
SHOWN = {"blocking": True, "exactly-once": False, "frozen-holder": True,
         "lock": True, "own-store": True, "c": False}


class Examples(BuildTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.install()
        cls.examples = cls.prefix / "share/leasehold/examples"

    def program(self, name):
        return self.build(name, self.examples / name, [name],
                          leasehold_SHARED_LIBS=True) / name

    def code_lines(self, name):
        text = (self.examples / name / f"{name}.cpp").read_text()
        return [x for x in text.splitlines()
                if x and not x.startswith(("#include", "//"))]

    def check_counter(self, program):
        folder = self.empty_folder()
        counts = {}

        def add(name):
            # A busy machine may fail a request. After unknown_outcome, the
            # counter may or may not have counted it.
            possible = [counts.get(name, 0) + 1]
            for _ in range(10):
                code, output = attempt(program, name, cwd=folder)
                if output.startswith("unknown_outcome"):
                    possible.append(possible[-1] + 1)
                elif not output.startswith("not_delivered"):
                    break
            self.assertEqual(code, 0, output)
            counts[name] = int(output)
            self.assertIn(counts[name], possible)

        # The second server goes on where the first one ended.
        for _ in range(2):
            with subprocess.Popen([program], cwd=folder) as server:
                try:
                    for name in "apples", "apples", "pears":
                        add(name)
                    server.terminate()
                    self.assertEqual(server.wait(120), 0)
                finally:
                    server.kill()

    def check_output(self, names):
        with ThreadPoolExecutor(2) as pool:
            programs = list(pool.map(self.program, names))
        for name, program in zip(names, programs):
            source = self.examples / name
            with self.subTest(name):
                self.assertIn(f"[{name}]",
                              (self.examples / "README.md").read_text())
                if name in ("accounts", "nodes", "orders"):
                    # demo.py checks the output of its processes itself.
                    run(sys.executable, source / "demo.py", program)
                    continue
                if name == "counter":
                    self.check_counter(program)
                    continue
                expected = (source / "expected.txt").read_text()
                if name == "quickstart":
                    # The units of this example run concurrently, so the order
                    # of its lines varies.
                    got = run(program, "memory:", "a")
                    self.assertEqual(lines_of(got), lines_of(expected))
                    continue
                folder = self.empty_folder()
                self.assertEqual(run(program, cwd=folder), expected)
                if name in SHOWN:
                    again = run("timeout", "120", program, cwd=folder)
                    if SHOWN[name]:
                        self.assertEqual(again, expected)


class Shown(Examples):
    def test_each_prints_what_is_expected(self):
        self.check_output([*SHOWN, "quickstart"])

    def test_the_quick_start_ends_on_the_store_of_another_example(self):
        folder = self.empty_folder()
        run(self.program("blocking"), cwd=folder)
        run(self.prefix / "bin/leasehold", "run", "eu", "--retired-exit", "0",
            "--store", "sqlite:leases.db", "--", "true", cwd=folder)
        for lines in 3, 0:
            output = run("timeout", "120", self.program("quickstart"),
                         "sqlite:leases.db", "a", cwd=folder)
            self.assertEqual(output.count("step"), lines)

    def test_the_quick_start_is_short(self):
        self.assertLessEqual(len(self.code_lines("quickstart")), 15)

    def test_server_and_client_of_a_counter_are_short(self):
        self.assertLessEqual(len(self.code_lines("counter")), 25)

    def test_the_quick_start_explains_a_mistake_in_one_line(self):
        program = self.program("quickstart")
        for arguments, message in (
                (["", "a"], "URL is empty"),
                (["localhost:5432/x", "a"], "write postgresql://"),
                (["sqlit:x.db", "a"], "did you mean sqlite?"),
                (["sqlite:///no/such/x.db", "a"], "/no/such does not exist"),
                (["postgresql:///x?host=/no/such", "a"], "/no/such"),
                (["sqlite:x.db"], "holder ID")):
            with self.subTest(arguments):
                code, output = attempt(program, *arguments, cwd=self.work)
                self.assertEqual((code, output.count("\n")), (1, 1), output)
                self.assertIn(message, output)


class Others(Examples):
    def test_each_prints_what_is_expected(self):
        names = {x.parent.name for x in ROOT.glob("examples/*/CMakeLists.txt")}
        self.assertGreaterEqual(len(names), 19)
        self.check_output(sorted(names - {*ASSEMBLED, *SHOWN, "quickstart"}))

    def test_the_installed_suite_passes_the_skeleton_and_finds_a_bug(self):
        source = self.examples / "own-store"
        suite = "own-store-conformance"
        self.assertIn("No errors",
                      run(self.build("suite", source, [suite]) / suite))
        header = source / "file_store.hpp"
        good = header.read_text()
        self.addCleanup(header.write_text, good)
        # Plant a bug: the store forgets its counter of fencing tokens.
        header.write_text(good.replace("out << last_number", "out << 0"))
        self.assertIn("failures are detected",
                      attempt(self.build("suite", source, [suite]) / suite)[1])
