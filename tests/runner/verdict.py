# SPDX-License-Identifier: Apache-2.0
"""What the end of a test means, and whether it may be tried again."""

import re

PASSED, FAILED, SKIPPED, AGAIN = "passed", "failed", "skipped", "again"

#: The wrappers in tests/support say this instead of running their command.
NO_SERVER = re.compile(r"^The test's server did not start\.$", re.M)

#: Such output fails even a test that has passed, since it may come from a
#: child process.
CRASH = re.compile("|".join([
    r"(ERROR|WARNING|SUMMARY): \w+Sanitizer|:\d+: runtime error: ",
    r"Segmentation fault|Bus error|core dumped",
    r"terminate called|Fatal Python error",
]))

#: unittest exits with 0 if it has skipped whole classes.
NOTHING_RAN = re.compile(r"^Ran 0 tests ", re.M)

#: unittest's mark for a failed case. Other output may follow on its line.
FAILED_CASE = re.compile(r"^[.sx]*[FE]", re.M)

#: How a test says that something went wrong before its time ran out.
FAILURE = re.compile("|".join([
    r'error: in "',  # Boost.Test
    r"\bFAIL|\.\.\. ERROR$|^ERROR: ",  # unittest
    r"^Traceback|AssertionError|^\s*not ok |\*\*\*(Failed|Exception)",
    r"\bPROBLEM |(checkpoints lost|double holds|did not grow): [1-9]",
    r"\bAborted(?! connection)|SIG(SEGV|ABRT|BUS|ILL|FPE)",
]), re.M)


def judge(status, output, is_strict):
    """Returns the verdict on a test. `status` is what CTest has reported, such
    as "Passed"; empty if it has not reported the test. A strict run takes a
    timeout for a hang of the product."""
    if CRASH.search(output):
        return FAILED
    if status == "Passed":
        return SKIPPED if NOTHING_RAN.search(output) else PASSED
    if FAILURE.search(output):
        return FAILED
    if status in ("Skipped", "Not Run (Disabled)"):
        return SKIPPED
    if status == "Timeout" and not (is_strict or FAILED_CASE.search(output)):
        return AGAIN
    if status == "Failed" and NO_SERVER.search(output):
        return AGAIN
    return FAILED


def excerpt(output):
    """The first lines that tell of a failure, or else the last ones."""
    lines = [x.strip()[:400] for x in output.splitlines() if x.strip()]
    telling = [x for x in lines if CRASH.search(x) or FAILURE.search(x)]
    return telling[:4] or lines[-4:]


class Totals:
    def __init__(self, is_strict=False):
        self.is_strict = is_strict
        self.verdicts = {}
        self.tried_twice = []
        #: Parts that need something that only the user can give.
        self.left_out = []
        self.excerpts = {}

    def add(self, name, verdict):
        if verdict == SKIPPED and self.is_strict:
            name, verdict = f"{name} (skipped)", FAILED
        self.verdicts[name] = verdict

    def names(self, verdict):
        return [name for name, x in self.verdicts.items() if x == verdict]

    def reasons(self):
        """Repeats why each test failed, for readers who see only the end of a
        long run."""
        return [f"{name}: {line}" for name in self.names(FAILED)
                for line in self.excerpts.get(name, ())]

    def text(self):
        lists = {"Left out": self.left_out, "Skipped": self.names(SKIPPED),
                 "Tried twice": self.tried_twice, "FAILED": self.names(FAILED)}
        return "\n".join([
            *(f"{title}: {', '.join(x)}" for title, x in lists.items() if x),
            ", ".join(f"{len(self.names(x))} {x}"
                      for x in (PASSED, FAILED, SKIPPED))])
