# SPDX-License-Identifier: Apache-2.0
"""A build folder: lists its tests, builds what they need, and runs them."""

import json
import re
import tempfile
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from commands import ROOT, Failure, call, is_background, say, start
from verdict import AGAIN, FAILED, PASSED, excerpt, judge

RESULT = re.compile(r"Test +#\d+: (\S+) [. *]*(.*?) *([\d.]+) sec$")
START = re.compile(r" +Start +\d+: ")
#: After any other status, ctest shows the output of the test.
QUIET = "Passed", "Skipped"
WHOLE_OUTPUT = [word for x in ("passed", "failed")
                for word in (f"--test-output-size-{x}", "1000000000")]


class Test(NamedTuple):
    name: str
    labels: set
    files: set
    #: The CTest fixtures that the test sets up, and those that it needs.
    provides: set
    requires: set


def read_test(entry):
    known = {x["name"]: x["value"] for x in entry.get("properties", ())}
    if "command" not in entry and not known.get("REQUIRED_FILES"):
        raise Failure(f"{entry['name']} has no program, and names no target "
                      "to build; add it with leasehold_test")
    return Test(entry["name"], *(set(known.get(x, ())) for x in (
        "LABELS", "REQUIRED_FILES", "FIXTURES_SETUP", "FIXTURES_REQUIRED")))


def read_outputs(report):
    try:
        return {x.get("name"): x.findtext("system-out", "")
                for x in ElementTree.parse(report).iter("testcase")}
    except (OSError, ElementTree.ParseError) as why:
        raise Failure(f"reading the report of ctest ({why})") from why


class Build:
    def __init__(self, folder, totals, arguments=(), prefix=""):
        """`arguments` are for ctest. Reports put `prefix` before each name."""
        self.folder = (ROOT / folder).resolve()
        self.totals = totals
        self.arguments = arguments
        self.prefix = prefix
        self.logs = self.folder / "logs"

    def configure(self, preset, *options):
        # After a failure, CMake must forget the unusable libraries it found.
        if not (self.folder / "build.ninja").exists():
            (self.folder / "CMakeCache.txt").unlink(missing_ok=True)
        call("cmake", "--preset", preset, "-B", self.folder,
             "-DLEASEHOLD_BUILD_TESTS=ON", *options, quietly=True)
        return self

    def tests(self):
        text = call("ctest", "--test-dir", self.folder, *self.arguments,
                    "--show-only=json-v1", quietly=True)
        listed, _ = json.JSONDecoder().raw_decode(text, text.index("{\n"))
        return [read_test(x) for x in listed["tests"]]

    def make(self, tests):
        files = sorted({Path(x) for test in tests for x in test.files})
        if targets := [x.relative_to(self.folder) for x in files
                       if x.is_relative_to(self.folder)]:
            call("packaging/build", self.folder, *targets)

    def run(self, tests, at_once):
        """Runs the tests. Those that get a second try run last, one at a
        time."""
        verdicts = self.try_once([x.name for x in tests], at_once, "log")
        again = [name for name, x in verdicts.items() if x == AGAIN]
        self.totals.tried_twice += [self.prefix + x for x in again]
        verdicts |= self.try_once(again, 1, "again.log")
        for name, x in verdicts.items():
            self.totals.add(self.prefix + name, FAILED if x == AGAIN else x)

    def try_once(self, names, at_once, suffix):
        if not names or "-N" in self.arguments:
            return {}
        self.logs.mkdir(exist_ok=True)
        # Give each call of ctest its own folder, so that two can run at once
        # on the same build.
        with tempfile.TemporaryDirectory() as own:
            Path(own, "CTestTestfile.cmake").write_text(
                f"subdirs([==[{self.folder}]==])\n")
            statuses = self.follow(names, start(
                ROOT / "packaging/with-progress", "testing",
                "env", f"LEASEHOLD_TEST_LOGS={self.logs}",
                "ctest", "--test-dir", own, f"-j{at_once}",
                "-R", f"^({'|'.join(map(re.escape, names))})$", "-FA", ".",
                "--output-on-failure", "--output-junit", f"{own}/report",
                *WHOLE_OUTPUT))
            outputs = read_outputs(f"{own}/report")
        verdicts = {}
        for name in names:
            output = outputs.get(name, "")
            log = self.logs / f"{name}.{suffix}"
            log.write_text(output, "utf-8")
            status = statuses.get(name, "")
            verdicts[name] = judge(status, output, self.totals.is_strict)
            if verdicts[name] != PASSED:
                self.totals.excerpts[self.prefix + name] = excerpt(output)
                say(f"---- {log}" + f"\n{output}" * (status in QUIET))
        return verdicts

    def follow(self, names, ctest):
        """Returns each test's status, and shows a failure when it happens."""
        statuses = {}
        is_failure = False
        with ctest:
            for line in ctest.stdout:
                found = RESULT.search(line)
                if found and found[1] in set(names) - statuses.keys():
                    name, statuses[name], seconds = found.groups()
                    is_failure = statuses[name] not in QUIET
                    say(f"{statuses[name]:8}{float(seconds):7.1f} s  "
                        + self.prefix + name)
                elif line.startswith("Still "):
                    if not is_background():
                        say(line.rstrip())
                elif is_failure and not START.match(line):
                    say(line.rstrip())
        return statuses
