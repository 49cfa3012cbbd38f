# SPDX-License-Identifier: Apache-2.0
"""tests/run judges, builds and cleans up as it says, with the real tools."""

import contextlib
import io
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import main
from builds import Build
from commands import ROOT, call
from verdict import Totals

SUPPORT = ROOT / "tests/support"
HANG = "exec sleep 600"
FINDINGS = {
    "lost": "acknowledged checkpoints lost: 6", "double": "double holds: 1",
    "token": "tokens that did not grow: 2", "unittest": "..Fa warning",
    "boost": 'x.cpp(3): error: in "suite/case": check has failed',
    "race": "WARNING: ThreadSanitizer: data race",
    "crash": "sh: line 1: 7 Segmentation fault"}


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))


class Verdicts(InFolder):
    def totals(self, later="exit 0", is_strict=False, **firsts):
        """Runs fake tests, and returns the lines of the summary. `firsts` maps
        each test's name to its script for the first try. Further tries run
        `later`."""
        (self.folder / "CTestTestfile.cmake").write_text("".join(
            f"add_test({name} sh -c [[mkdir {name} || {later}; {x}]])\n"
            f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77 "
            f"TIMEOUT {5 if HANG in x else 600})\n"
            for name, x in firsts.items()))
        build = Build(self.folder, Totals(is_strict))
        build.run(build.tests(), len(firsts))
        self.reasons = build.totals.reasons()
        return build.totals.text().splitlines()

    def assert_all_fail_at_once(self, **firsts):
        self.assertEqual(self.totals(**firsts), [
            "FAILED: " + ", ".join(firsts),
            f"0 passed, {len(firsts)} failed, 0 skipped"])

    def test_a_failure_gets_no_second_try(self):
        self.assert_all_fail_at_once(
            silent="exit 1", killed="kill -SEGV $$",
            **{name: f"echo '{x}'; exit 1" for name, x in FINDINGS.items()})

    def test_a_timeout_does_not_hide_a_finding(self):
        self.assert_all_fail_at_once(**{
            name: f"echo '{x}'; {HANG}" for name, x in FINDINGS.items()})

    def test_no_exit_code_hides_a_sanitizer(self):
        report = f"seq 99999; echo '{FINDINGS['race']}'; seq 99999"
        self.assert_all_fail_at_once(passes=report, skips=report + "; exit 77")

    def test_the_crash_of_a_child_fails_a_test_that_exits_with_0(self):
        self.assert_all_fail_at_once(x="sh -c 'kill -SEGV $$'; exit 0")

    def test_a_test_that_has_run_no_case_is_skipped(self):
        self.assertEqual(self.totals(x="echo 'Ran 0 tests in 0.0s'"),
                         ["Skipped: x", "0 passed, 0 failed, 1 skipped"])

    def test_a_timeout_and_a_server_that_did_not_start_get_one(self):
        server = (f"LEASEHOLD_TEST_REDIS_PROGRAM={shutil.which('false')} "
                  f"'{SUPPORT}/redis_server' run true")
        self.assertEqual(self.totals(slow=HANG, server=server, good=":"), [
            "Tried twice: slow, server", "3 passed, 0 failed, 0 skipped"])

    def test_a_strict_run_gives_a_timeout_no_second_try(self):
        self.assertEqual(self.totals(is_strict=True, slow=HANG),
                         ["FAILED: slow", "0 passed, 1 failed, 0 skipped"])

    def test_a_failure_is_shown_while_other_tests_run(self):
        shown = self.folder / "shown"
        with open(shown, "w") as file, contextlib.redirect_stdout(file):
            got = self.totals(
                bad="echo the reason; exit 1",
                waits="until grep -q 'the reason' shown; do sleep 0.1; done")
        self.assertEqual(got[-1], "1 passed, 1 failed, 0 skipped")

    def test_the_end_of_a_run_repeats_why_each_test_failed(self):
        self.totals(
            told=f"seq 9; echo '{FINDINGS['boost']}'; seq 9; exit 1",
            silent="seq 9; exit 1", skipped="echo no tool; exit 77")
        self.assertEqual(self.reasons, [
            "told: " + FINDINGS["boost"], *(f"silent: {x}" for x in "6789")])

    def test_there_is_no_third_try(self):
        got = self.totals(
            later=":", x="echo \"The test's server did not start.\"; exit 1")
        self.assertEqual(got[:2], ["Tried twice: x", "FAILED: x"])

    def test_a_skipped_test_is_named_and_fails_a_strict_run(self):
        self.assertEqual(self.totals(x="exit 77"),
                         ["Skipped: x", "0 passed, 0 failed, 1 skipped"])
        self.assertEqual(self.totals(is_strict=True, y="exit 77")[-1],
                         "0 passed, 1 failed, 0 skipped")


class Building(InFolder):
    def test_the_pools_suite_needs_neither_the_program_nor_a_store(self):
        build = Build(self.folder, Totals()).configure(
            "edit", "-DLEASEHOLD_BUILD_MEMORY=4096")
        [[file]] = [x.files for x in build.tests()
                    if x.name == "actors.pool_suite"]
        jobs = call("ninja", "-C", build.folder, "-t", "commands",
                    Path(file).relative_to(build.folder))
        self.assertIn("unity_slot_all", jobs)
        self.assertNotRegex(jobs, "leasehold_(app|sqlite)| -O[12] ")
        self.assertIn("pool leasehold_memory\n  depth = 2\n",
                      (self.folder / "CMakeFiles/rules.ninja").read_text())

    def test_the_tests_use_the_objects_of_the_demo(self):
        def jobs():
            return call("ninja", "-C", self.folder, "-t", "commands",
                        "leasehold")

        call("cmake", "--preset", "release", "-B", self.folder)
        demo = jobs()
        self.assertRegex(demo, r"-O2 .*unity_actors_all")
        self.assertRegex(demo, r"-Og .*unity_commands_all")
        self.assertNotRegex(demo, "unity_(blocking|entities)_all")
        Build(self.folder, Totals()).configure("release")
        self.assertEqual(jobs(), demo)

    def test_cmake_gets_the_real_path_of_a_clone_behind_a_link(self):
        (self.folder / "link").symlink_to(ROOT)
        (cmake := self.folder / "cmake").write_text(
            '#!/bin/sh\necho "cmake version 4.4.0"; echo "in $PWD"; exit 1\n')
        cmake.chmod(0o755)
        got = subprocess.run(
            [self.folder / "link/tests/run", "--list"], text=True,
            env=dict(os.environ, PATH=f"{self.folder}:{os.environ['PATH']}"),
            stdout=subprocess.PIPE)
        self.assertIn(f"in {ROOT}\n", got.stdout)

    def test_a_silent_command_shows_progress_and_keeps_its_status(self):
        with subprocess.Popen(
                [ROOT / "packaging/with-progress", "waiting", "sh", "-c",
                 "printf half; read x; echo ' a line'; exit 3"], text=True,
                env=dict(os.environ, LEASEHOLD_PROGRESS_SECONDS="1"),
                stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            self.assertIn("Still waiting", process.stdout.readline())
            self.assertIn("half a line\n", process.communicate("\n")[0])
        self.assertEqual(process.returncode, 3)


class Long(InFolder):
    def played(self, *words, **environment):
        """Returns what the part `seeds` prints, and gives to the simulator."""
        def part():
            main.say(call("tests/simulation/new_seeds", "5", "echo"))

        with (mock.patch.dict(main.LONG_PARTS, seeds=part),
              mock.patch.dict(os.environ, environment),
              contextlib.redirect_stdout(io.StringIO()) as output):
            main.long_mode(*words)
        text = output.getvalue()
        seed = int(re.search(r"LEASEHOLD_TEST_SEED=(\d+)", text)[1])
        self.assertIn(f"--seeds {seed}-{seed + 4}\n", text)
        return seed

    def test_each_run_has_new_seeds_unless_it_is_to_repeat_some(self):
        self.assertNotEqual(*(self.played("seeds", LEASEHOLD_TEST_SEED="")
                              for _ in range(2)))
        self.assertEqual(self.played("seeds", LEASEHOLD_TEST_SEED="77"), 77)

    def test_the_help_names_each_part_and_a_mistyped_one_is_refused(self):
        self.assertEqual(
            re.findall(r"^ {20}(\w+) ", call("tests/run", "--help"), re.M),
            list(main.LONG_PARTS))
        with (contextlib.redirect_stderr(io.StringIO()) as output,
              self.assertRaises(SystemExit)):
            main.long_mode("lint", "seed")
        self.assertIn('"seed" is no part', output.getvalue())


class OtherCaf(InFolder):
    """The part `caf`, with a tiny project in the place of CAF."""

    def setUp(self):
        super().setUp()
        self.checkout = self.make_checkout("checkout")
        self.enterContext(mock.patch.object(main, "totals", Totals()))
        self.enterContext(mock.patch.object(main, "call", self.call))
        self.enterContext(mock.patch.object(main.signal, "signal"))
        self.runs = []
        self.is_failing = False

    def make_checkout(self, name):
        (self.folder / name / "libcaf_core").mkdir(parents=True)
        (self.folder / name / "libcaf_core/all.hpp").write_text(name)
        (self.folder / name / "CMakeLists.txt").write_text(f"""
            cmake_minimum_required(VERSION 4.4)
            project(CAF NONE)
            set(header ${{PROJECT_SOURCE_DIR}}/libcaf_core/all.hpp)
            add_custom_command(OUTPUT all.hpp DEPENDS ${{header}}
              COMMAND cp ${{header}} .
              COMMAND cat ${{header}} >>{self.folder}/built)
            add_custom_target(core ALL DEPENDS all.hpp)
            install(FILES ${{PROJECT_BINARY_DIR}}/all.hpp
              DESTINATION include/caf)""")
        return self.folder / name

    def call(self, program, *words):
        """Builds outside of this clone, and only notes a call of tests/run."""
        words = [self.folder / x if x.startswith("build/") else x
                 for x in words]
        if program != "tests/run":
            return call(program, *words)
        self.runs.append(words)
        return call("false" if self.is_failing else "true")

    def run_part(self, checkout, *words):
        with mock.patch.dict(os.environ, LEASEHOLD_TEST_CAF=str(checkout)):
            return main.main("--strict", "--long", "caf", *words)

    def test_without_a_checkout_even_a_strict_run_leaves_it_out(self):
        self.assertEqual(self.run_part(""), 0)
        self.assertEqual(main.totals.text(),
                         "Left out: caf\n0 passed, 0 failed, 0 skipped")
        self.assertEqual(self.runs, [])

    def test_a_folder_that_is_no_checkout_is_refused(self):
        with (contextlib.redirect_stderr(io.StringIO()) as output,
              self.assertRaises(SystemExit)):
            self.run_part(self.folder)
        self.assertIn(f'"{self.folder}" has no', output.getvalue())

    def test_the_tests_run_on_what_was_built_and_decide_the_result(self):
        prefix = self.folder / "build/caf/prefix"
        files = set(self.checkout.rglob("*"))
        self.assertEqual(self.run_part(self.checkout, "-R", "x"), 0)
        self.assertEqual(self.runs, [["--strict", "--caf", prefix, "-R", "x"]])
        self.assertTrue((prefix / "include/caf/all.hpp").exists())
        self.assertEqual(set(self.checkout.rglob("*")), files)
        self.is_failing = True
        self.assertEqual(self.run_part(self.checkout), 1)

    def test_only_a_changed_or_another_checkout_is_built_again(self):
        for _ in range(2):
            self.run_part(self.checkout)
        (self.checkout / "libcaf_core/all.hpp").write_text(", changed, ")
        self.run_part(self.checkout)
        self.run_part(self.make_checkout("another"))
        self.assertEqual((self.folder / "built").read_text(),
                         "checkout, changed, another")

    def test_a_checkout_that_does_not_build_fails_the_run(self):
        (self.checkout / "libcaf_core/all.hpp").unlink()
        self.assertEqual(self.run_part(self.checkout), 1)
        self.assertEqual(self.runs, [])


class Leftovers(unittest.TestCase):
    def test_daemons_and_files_are_gone_afterwards(self):
        got = subprocess.run([SUPPORT / "leave_nothing", "sh", "-c", """
            setsid sleep 600 >/dev/null & echo /proc/$!
            mktemp; mktemp -d -p "$LEASEHOLD_TEST_MEMORY"
            touch /dev/shm/faketime_shm_0$$; echo /dev/shm/faketime_shm_0$$
            exit 3"""], stdout=subprocess.PIPE, text=True)
        self.assertEqual(got.returncode, 3)
        self.assertEqual([os.path.exists(x) for x in got.stdout.splitlines()],
                         [False] * 4)

    def test_what_would_stop_libfaketime_is_gone_beforehand(self):
        # No process has such an ID, and no other run of this test uses it.
        lone, paired = (f"{x}{os.getpid():08}" for x in (1, 2))
        files = [Path("/dev/shm", x) for x in (
            f"sem.faketime_sem_{paired}", f"faketime_shm_{paired}",
            f"faketime_shm_{lone}")]
        for file in files:
            file.touch()
            self.addCleanup(file.unlink, missing_ok=True)
        got = subprocess.run([SUPPORT / "leave_nothing", "ls", "-U", *files],
                             capture_output=True, text=True)
        self.assertEqual(got.stdout.split(), [str(x) for x in files[:2]])


class Arguments(unittest.TestCase):
    def test_a_word_that_would_be_ignored_or_hide_output_is_refused(self):
        for words in "a b", "a --repeat until-pass:2", "a -R", "a -N -Q":
            got = subprocess.run(
                [ROOT / "tests/run", "--only", *words.split()],
                capture_output=True, text=True)
            self.assertEqual(got.returncode, 64, words)
            self.assertIn(f'cannot use "{words[2:]}"', got.stderr)


if __name__ == "__main__":
    unittest.main()
