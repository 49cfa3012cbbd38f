# SPDX-License-Identifier: Apache-2.0
"""What versions from 0.7 on store about items and steps, in Python and C++.
Each job that was left half done does exactly the rest, and then nothing."""

import asyncio
import inspect
import json
import os
import subprocess
import sys
from contextlib import closing
from pathlib import Path

from half_done import CASES, UNDER_RUN, connect
from verify_jobs import Store, same

PREFIX = "fleet/steps/"
NAMES = {PREFIX + x for x in (*CASES, "under-run", "cpp-crashed", "cpp-done",
                              "cpp-failed")}
PACKAGE = str(Path(__file__).resolve().parents[2] / "apps/python")


def attempt(leases, name, do):
    """Returns whether the job has run."""
    function, _, terms = CASES[name]

    def work(job):
        return function(job, do)

    if inspect.iscoroutinefunction(function):
        return asyncio.run(leases.run_async(PREFIX + name, work, **terms))
    return leases.run(PREFIX + name, work, **terms)


class Steps(Store):
    def check_progress(self):
        for name, done in ("key-int", 4), ("cpp-failed", 3):
            state = json.loads(self.call("checkpoint", "get", PREFIX + name))
            same((name, state["done"], state["total"]), (name, done, 7))

    def check_python(self):
        import leasehold
        with leasehold.open(holder="node-b") as leases:
            done = []
            try:
                leases.run(PREFIX + "changed-skip",
                           lambda job: job.each(range(400), done.append),
                           once=True)
            except leasehold.Error:
                same(done, [])
            else:
                raise AssertionError("a list that has changed is accepted")
            for name, case in CASES.items():
                done = []
                ran = [attempt(leases, name, done.append) for _ in range(2)]
                same((name, ran, done), (name, [True, False], case.rest))

    def check_rows(self, is_imported):
        with closing(connect()) as db:
            rows = db.cursor()
            rows.execute("select n from numbers order by n")
            # An export does not have the job's own table.
            same([n for n, in rows.fetchall()],
                 [2, 3, 6] if is_imported else list(range(7)))

    def check_under_run(self):
        for output in "2\n3\n", "":
            same(self.call("run", "-q", PREFIX + "under-run", "--once", "--",
                           sys.executable, "-c", UNDER_RUN), output)


def check_cpp(program):
    for name, total, code, steps in (
            ("crashed", 12, 0, "10 11"), ("crashed", 12, 3, ""),
            ("failed", 8, 1, ""), ("failed", 7, 0, "3 4 5 6"),
            ("failed", 7, 3, ""), ("done", 2, 3, "")):
        got = subprocess.run([program, f"{PREFIX}cpp-{name}", str(total)],
                             capture_output=True, text=True, timeout=120)
        assert (got.returncode, got.stdout.split()) == (
            code, steps.split()), got


def verify(program, is_imported):
    folder = Path(program).parent
    if folder.name == "emulated":
        print("items and steps are left out, because this Python cannot load "
              "a library of another architecture")
        return
    sys.path.insert(0, PACKAGE)
    os.environ.update(PYTHONPATH=PACKAGE, PYTHONDONTWRITEBYTECODE="1",
                      LEASEHOLD_LIBRARY=str(folder / "c/libleasehold_c.so"))
    steps = Steps(program, None)
    steps.check_progress()
    steps.check_python()
    if "transaction" in CASES:
        steps.check_rows(is_imported)
    steps.check_under_run()
    check_cpp(folder.parent / "tests/released/released_steps")
