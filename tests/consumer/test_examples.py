# SPDX-License-Identifier: Apache-2.0
"""Each installed example builds alone, and prints its expected.txt."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from building import ROOT, BuildTest, attempt, files_below, lines_of, run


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

    def test_each_prints_what_is_expected(self):
        names = sorted(x.parent.name
                       for x in ROOT.glob("examples/*/CMakeLists.txt"))
        self.assertGreaterEqual(len(names), 17)
        with ThreadPoolExecutor(2) as pool:
            programs = list(pool.map(self.program, names))
        for name, program in zip(names, programs):
            source = self.examples / name
            with self.subTest(name):
                self.assertIn(f"[{name}]",
                              (self.examples / "README.md").read_text())
                if name in ("accounts", "nodes", "orders"):
                    # Checks the output of its processes itself.
                    run(sys.executable, source / "demo.py", program)
                    continue
                if name == "counter":
                    self.check_counter(program)
                    continue
                expected = (source / "expected.txt").read_text()
                if name == "quickstart":
                    # Its units run side by side.
                    got = run(program, "memory:", "a")
                    self.assertEqual(lines_of(got), lines_of(expected))
                else:
                    self.assertEqual(run(program, cwd=self.empty_folder()),
                                     expected)

    def test_the_installed_suite_passes_the_skeleton_and_finds_a_bug(self):
        source = self.examples / "own-store"
        suite = "own-store-conformance"
        self.assertIn("No errors",
                      run(self.build("suite", source, [suite]) / suite))
        header = source / "file_store.hpp"
        good = header.read_text()
        self.addCleanup(header.write_text, good)
        # A counter that is not kept.
        header.write_text(good.replace("out << last_number", "out << 0"))
        self.assertIn("failures are detected",
                      attempt(self.build("suite", source, [suite]) / suite)[1])

    def test_an_application_takes_options_and_explains_mistakes(self):
        program = self.program("caf-application")
        for arguments, status, message in (
                ("--leasehold.store=memory: --leasehold.ttl=2m", 0, "retired"),
                ("--help", 0, "--leasehold.ttl"),
                ("--leasehold.ttl=5", 1, "a duration such as"),
                ("--leasehold.ttl", 1, "write --leasehold.ttl=VALUE"),
                ("--leasehold.stor=redis://:secret@x", 1, "leasehold.store?"),
                ("--store=redis://:secret@x", 1, "is no option"),
                ("memory: --leasehold.ttl=5s", 1, "put it before"),
                ("--leasehold.listen=127.0.0.1:0", 1, "call open_peers"),
                ("--config-file=.", 1, "Is a directory"),
                ("--config-file=none.conf", 1, "none.conf")):
            with self.subTest(arguments):
                folder = self.empty_folder()
                code, output = attempt(program, *arguments.split(), cwd=folder)
                self.assertEqual((code, files_below(folder)), (status, []))
                self.assertIn(message, output)
                self.assertNotIn("secret", output)

    def test_a_configuration_file_counts_or_is_refused(self):
        program = self.program("caf-application")
        good = 'leasehold {\n  store = "memory:"\n}\n'
        windows = good.replace("\n", "\r\n")
        file = self.work / "mine.conf"
        for text, encoding, status in (
                (good.strip(), "utf-8", 0), (windows, "utf-8-sig", 0),
                ("# é\n ; é\n" + good, "utf-8", 0),
                (good, "utf-16", 1), (good[:-2], "utf-8", 1),
                ("leasehold {\n  ttl = 5s\n}\n" + good, "utf-8", 1),
                (good.replace("sehold", "shold"), "utf-8", 1)):
            with self.subTest(text):
                file.write_bytes(text.encode(encoding))
                folder = self.empty_folder()
                code, output = attempt(program, f"--config-file={file}",
                                       cwd=folder)
                self.assertEqual((code, files_below(folder)), (status, []),
                                 output)

    def test_a_store_without_its_table_is_not_silence(self):
        command = ["timeout", "120", self.program("caf-application"),
                   "--leasehold.schema=off"]
        folder = self.empty_folder()
        run("sqlite3", "leases.db", "vacuum", cwd=folder)
        with subprocess.Popen(command, cwd=folder, text=True,
                              stderr=subprocess.PIPE) as process:
            line = process.stderr.readline()
            process.terminate()
        self.assertIn("leasehold_leases", line)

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
