# SPDX-License-Identifier: Apache-2.0
"""Assembles the programs of the C++ guides from their pages, as a reader does.

The result must equal the example, so this is also the test of examples/billing
and examples/carts.
"""

import contextlib
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from building import ROOT, BuildTest, attempt, cached, files_below, run

#: Seconds until a wait counts as a failure.
LIMIT = 180
STORE = "--leasehold.store=sqlite:leases.db"


def blocks(page, language="cpp"):
    text = (ROOT / f"docs/guides/{page}.md").read_text()
    return re.findall(rf"^```{language}\n(.*?)^```", text, re.M | re.S)


def before(text, words, added):
    """Inserts `added` before the first line that has `words`."""
    start = text.rfind("\n", 0, text.index(words)) + 1
    return text[:start] + added + text[start:]


def code_lines(text):
    return [x for x in text.splitlines() if x and not x.startswith("//")]


def invoices(text, region):
    return [int(x) for x in re.findall(rf"{region}: invoice (\d+)\n", text)]


def first_files():
    names = "main.cpp", "messages.hpp", "worker.hpp"
    return {"CMakeLists.txt": blocks("cpp/first-worker", "cmake")[0],
            **dict(zip(names, blocks("cpp/first-worker"), strict=True))}


def second_files():
    return {**first_files(), "main.cpp": blocks("cpp/start-and-stop")[0]}


def last_files():
    files = first_files()
    shares, remind, elect = blocks("cpp/pools-and-leaders")
    include, enable = blocks("nodes")
    main = include + blocks("cpp/start-and-stop")[0]
    for words, added in (("add_pool", shares), ("service.run", elect),
                         ("lease_service", enable)):
        main = before(main, words, added)
    files["main.cpp"] = main
    files["worker.hpp"] = (files["worker.hpp"].partition("inline")[0]
                           + "".join(blocks("cpp/losses")) + remind)
    [files["test.cpp"]] = blocks("cpp/testing")
    for page in "cpp/testing", "nodes":
        files["CMakeLists.txt"] += "".join(blocks(page, "cmake"))
    files["own_signals.cpp"] = blocks("cpp/start-and-stop")[1]
    files["CMakeLists.txt"] += (
        "add_executable(own own_signals.cpp)\n"
        "target_link_libraries(own leasehold::actors leasehold::sql)\n")
    return files


class Reader(BuildTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.install()
        cls.leasehold = cls.prefix / "bin/leasehold"
        os.environ.pop("LEASEHOLD_STORE", None)

    @classmethod
    def shell(cls, folder, script, *options):
        paths = [str(cls.prefix), *cached("CMAKE_PREFIX_PATH").split(";")]
        return run("sh", *options, "-c", script, cwd=folder, env={
            **os.environ, "PATH": f"{cls.prefix}/bin:{os.environ['PATH']}",
            "CMAKE_PREFIX_PATH": ":".join(paths), "CMAKE_GENERATOR": "Ninja"})

    @classmethod
    def assemble(cls, name, files):
        folder = cls.work / name
        folder.mkdir()
        for file, text in files.items():
            (folder / file).write_text(text)
        cls.shell(folder, "cmake -B build && cmake --build build -j2")
        return folder

    def start(self, folder, *command):
        """Returns a process, whose `output()` is what it has printed."""
        log = self.enterContext(tempfile.NamedTemporaryFile(dir=self.work))
        process = self.enterContext(
            subprocess.Popen(command, cwd=folder, stdout=log, stderr=log))
        self.addCleanup(process.kill)
        process.output = Path(log.name).read_text
        return process

    def wait_for(self, process, condition):
        end = time.monotonic() + LIMIT
        while True:
            is_over = process.poll() is not None or time.monotonic() > end
            if got := condition():
                return got
            self.assertFalse(is_over, process.output())
            time.sleep(0.05)

    def await_text(self, process, pattern):
        return self.wait_for(process,
                             lambda: re.search(pattern, process.output()))

    def stop(self, process):
        process.terminate()
        self.assertEqual(process.wait(LIMIT), 0, process.output())


class Guides(Reader):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        *parts, session, its_type = blocks("cpp/entities")
        carts = before("".join(parts), "int serve", session)
        cls.first = cls.assemble("first", first_files())
        cls.second = cls.assemble("second", second_files())
        cls.last = cls.assemble("last", last_files())
        cls.carts = cls.assemble("carts", {
            "CMakeLists.txt": blocks("cpp/entities", "cmake")[0],
            "carts.cpp": before(carts, "service.run", its_type)})
        cls.billing = cls.first / "build/billing"

    def test_the_pages_add_up_to_the_examples(self):
        for folder, name in ((self.first, "billing/first"),
                             (self.second, "billing/second"),
                             (self.last, "billing"), (self.carts, "carts")):
            for file in (ROOT / "examples" / name).glob("*.?pp"):
                self.assertEqual(code_lines((folder / file.name).read_text()),
                                 code_lines(file.read_text()))

    def test_the_first_worker_resumes_after_a_kill_and_then_is_done(self):
        [script] = blocks("cpp/first-worker", "sh")
        output = self.shell(self.first, script)
        for region in "eu", "us":
            sent = invoices(output, region)
            self.assertEqual(set(sent), set(range(1, 51)), output)
            self.assertLessEqual(len(sent), 51)
        again = self.shell(self.first, script)
        self.assertIn("retired", again)
        self.assertNotIn("invoice", again)

    def test_the_first_actor_resumes_after_a_kill(self):
        folder = Path(self.empty_folder())
        (folder / "regions").write_text("eu")
        command = self.second / "build/billing", STORE, "--leasehold.ttl=5s"
        old = self.start(folder, *command)
        self.await_text(old, "eu: invoice 3\n")
        old.kill()
        new = self.start(folder, *command)
        self.await_text(new, r"eu: invoice \d+\n")
        self.stop(new)
        a, b = (invoices(x.output(), "eu") for x in (old, new))
        self.assertIn(b[0] - a[-1], (0, 1))

    def test_the_tests_of_the_worker_pass(self):
        [script] = blocks("cpp/testing", "sh")
        for _ in range(2):
            self.assertEqual(self.shell(self.last, script).count("ok: "), 4)

    def test_billing_survives_a_deploy_and_a_kill(self):
        folder = self.empty_folder()
        [script] = blocks("cpp/start-and-stop", "sh")
        self.shell(folder, script.removeprefix("cmake --build build\n"))
        command = [self.last / "build/billing"]

        def await_all_work(process):
            for text in r"eu: invoice \d*3\n", "us: invoice", "reminders\n":
                self.await_text(process, text)

        # With a ttl of an hour, the successor can begin only if this process
        # releases its leases.
        old = self.start(folder, *command, STORE, "--leasehold.ttl=1h")
        await_all_work(old)
        new = self.start(folder, *command, STORE, "--leasehold.ttl=5s")
        self.stop(old)
        await_all_work(new)
        new.kill()
        node = self.start(folder, self.leasehold, "node", "--store",
                          "sqlite:leases.db", "--listen", "127.0.0.1:0")
        address = self.await_text(node, r"(127\.0\.0\.1:[1-9]\d*)\D")[1]
        client = self.start(folder, *command,
                            f"--leasehold.store=leasehold://{address}")
        await_all_work(client)
        self.stop(client)
        for region in "eu", "us":
            a, b, c = (invoices(x.output(), region)
                       for x in (old, new, client))
            self.assertEqual(a[-1] + 1, b[0])
            self.assertIn(max(b) + 1 - c[0], range(11))

    def test_billing_follows_its_list_and_repeats_nothing_in_a_deploy(self):
        folder = Path(self.empty_folder())
        command = self.last / "build/billing", STORE, "--leasehold.ttl=1h"

        def list_regions(*regions):
            (folder / "next").write_text(" ".join(regions))
            (folder / "next").rename(folder / "regions")

        list_regions()
        old = self.start(folder, *command)
        self.await_text(old, "reminders\n")
        list_regions("north", "south")
        self.await_text(old, "south: invoice 3\n")
        list_regions("north")
        new = self.start(folder, *command)
        self.stop(old)
        list_regions("north", "south", "east")
        for region in "north", "south", "east":
            def sent(region=region):
                return sorted(invoices(old.output() + new.output(), region))
            self.wait_for(new, lambda: invoices(new.output(), region)
                          and 25 in sent())
            numbers = sent()
            self.assertEqual(numbers, list(range(1, len(numbers) + 1)))
        self.stop(new)

    # contract 476
    def test_billing_waits_for_its_database_and_outlasts_a_restart(self):
        folder = Path(self.empty_folder())
        (folder / "regions").write_text("eu")
        run(ROOT / "tests/support/postgres_server", "run", sys.executable,
            Path(__file__).with_name("through_restart.py"),
            self.last / "build/billing", cwd=folder)

    def test_the_main_of_the_service_has_at_most_twenty_lines(self):
        text = (self.last / "main.cpp").read_text()
        self.assertLessEqual(text[text.index("int main"):].count("\n"), 20)

    def test_an_application_with_its_own_signals_releases_its_leases(self):
        folder = self.empty_folder()
        command = self.last / "build/own", STORE, "--leasehold.ttl=1h"
        sent = []
        for _ in range(2):
            process = self.start(folder, *command)
            self.await_text(process, "eu: invoice")
            self.stop(process)
            sent += invoices(process.output(), "eu")
        self.assertEqual(sent, list(range(1, len(sent) + 1)))
        code, output = attempt(self.last / "build/own", cwd=folder)
        self.assertEqual(code, 1, output)
        self.assertIn("no store is given", output)

    def test_a_cart_outlasts_its_server(self):
        [script] = blocks("cpp/entities", "sh")
        # A busy machine may need longer for a request than the default allows.
        script = script.replace(
            "build/carts", f"build/carts --leasehold.entity-timeout={LIMIT}s")
        for expected in ["5", "5", "10"], ["5", "15", "20"]:
            output = self.shell(self.carts, script)
            self.assertEqual(re.findall(r"(?m)^\d+$", output), expected)

    def test_an_alarm_outlasts_its_server(self):
        folder = self.empty_folder()
        command = (self.carts / "build/carts", STORE,
                   f"--leasehold.entity-timeout={LIMIT}s")

        @contextlib.contextmanager
        def serving():
            process = self.start(folder, *command,
                                 "--leasehold.listen=127.0.0.1:0")
            yield process
            self.stop(process)

        def view():
            return run(*command, "session", "17", "/", cwd=folder).split()[-1]

        with serving():
            self.assertEqual(view(), "1")
        with serving() as server:
            self.wait_for(server, lambda: "has no lease" in attempt(
                self.leasehold, "show", "session:17", "--store",
                "sqlite:leases.db", cwd=folder)[1])
            self.assertEqual(view(), "1")

    def test_the_commands_for_locks_and_soci_run_twice(self):
        for page, text in (("locks", "at most three"),
                           ("../reference/own-stores", "through SOCI")):
            folder = self.empty_folder()
            script = "".join(blocks(page, "sh"))
            for _ in range(2):
                self.assertIn(text, self.shell(folder, script, "-e"))

    def test_the_code_for_a_store_of_your_own_is_from_the_example(self):
        shown = blocks("../reference/own-stores")[0]
        files = (ROOT / "examples/own-store").glob("*.cpp")
        self.assertTrue(any(shown in x.read_text() for x in files), shown)

    def test_an_application_explains_mistakes_in_its_options(self):
        for arguments, status, message in (
                ("--help", 0, "--leasehold.ttl"),
                ("--leasehold.ttl=5", 1, "a duration such as"),
                ("--leasehold.ttl", 1, "write --leasehold.ttl=VALUE"),
                ("--leasehold.stor=redis://:secret@x", 1, "leasehold.store?"),
                ("--store=redis://:secret@x", 1, "is no option"),
                ("memory: --leasehold.ttl=5s", 1, "put it before"),
                ("--leasehold.listen=127.0.0.1:0", 1, "call open_peers"),
                ("--config-file=.", 1, "is a directory"),
                ("--config-file=none.conf", 1, "none.conf")):
            with self.subTest(arguments):
                folder = self.empty_folder()
                code, output = attempt(self.billing, STORE, *arguments.split(),
                                       cwd=folder)
                self.assertEqual((code, files_below(folder)), (status, []))
                self.assertIn(message, output)
                self.assertNotIn("secret", output)

    def test_a_configuration_file_counts_or_is_refused(self):
        good = 'leasehold {\n  store = "memory:"\n}\n'
        file = self.work / "mine.conf"
        command = self.billing, f"--config-file={file}"
        for text, encoding in ((good.strip(), "utf-8"),
                               (good.replace("\n", "\r\n"), "utf-8-sig"),
                               ("# é\n ; é\n" + good, "utf-8")):
            with self.subTest(text):
                file.write_bytes(text.encode(encoding))
                process = self.start(self.work, *command)
                self.await_text(process, "invoice")
                self.stop(process)
        for text, encoding in (
                (good, "utf-16"), (good[:-2], "utf-8"),
                ("leasehold {\n  ttl = 5s\n}\n" + good, "utf-8"),
                (good.replace("sehold", "shold"), "utf-8")):
            with self.subTest(text):
                file.write_bytes(text.encode(encoding))
                code, output = attempt(*command)
                self.assertEqual(code, 1, output)
                self.assertNotIn("no store is given", output)

    def test_a_store_without_its_table_is_not_silence(self):
        folder = self.empty_folder()
        run("sqlite3", "leases.db", "vacuum", cwd=folder)
        self.await_text(
            self.start(folder, self.billing, STORE, "--leasehold.schema=off"),
            "leasehold_leases")
