# SPDX-License-Identifier: Apache-2.0
"""What the end of a test means, and whether it may be tried again."""

import re

PASSED, FAILED, SKIPPED, AGAIN = "passed", "failed", "skipped", "again"

#: The wrappers in tests/support say this instead of running their command.
NO_SERVER = re.compile(r"^The test's server did not start\.$", re.M)

#: It fails a test that passed too, since it may come from a child process.
SANITIZER = re.compile(r"(ERROR|WARNING|SUMMARY): \w+Sanitizer"
                       r"|:\d+: runtime error: ")

#: How a test says that something went wrong before its time ran out.
FAILURE = re.compile("|".join([
    r'error: in "',  # Boost.Test
    r"\bFAIL|\.\.\. ERROR$|^ERROR: |^[.sx]*[FE][.sxFE]*$",  # unittest
    r"^Traceback|AssertionError|^\s*not ok |\*\*\*(Failed|Exception)",
    r"\bPROBLEM |(checkpoints lost|double holds|did not grow): [1-9]",
    r"Segmentation fault|Bus error|\bAborted(?! connection)|core dumped",
    r"terminate called|Fatal Python error|SIG(SEGV|ABRT|BUS|ILL|FPE)",
]), re.M)


def judge(status, output):
    """`status` is CTest's word, or empty if it has not reported the test."""
    if SANITIZER.search(output):
        return FAILED
    if status == "Passed":
        return PASSED
    if FAILURE.search(output):
        return FAILED
    if status in ("Skipped", "Not Run (Disabled)"):
        return SKIPPED
    if status == "Timeout" or status == "Failed" and NO_SERVER.search(output):
        return AGAIN
    return FAILED


class Totals:
    def __init__(self, is_strict=False):
        self.is_strict = is_strict
        self.verdicts = {}
        self.tried_twice = []

    def add(self, name, verdict):
        if verdict == SKIPPED and self.is_strict:
            name, verdict = f"{name} (skipped)", FAILED
        self.verdicts[name] = verdict

    def names(self, verdict):
        return [name for name, x in self.verdicts.items() if x == verdict]

    def text(self):
        lists = {"Skipped": self.names(SKIPPED),
                 "Tried twice": self.tried_twice, "FAILED": self.names(FAILED)}
        return "\n".join([
            *(f"{title}: {', '.join(x)}" for title, x in lists.items() if x),
            ", ".join(f"{len(self.names(x))} {x}"
                      for x in (PASSED, FAILED, SKIPPED))])
