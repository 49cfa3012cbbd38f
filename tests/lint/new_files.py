#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Holds files that were added since the first release to the linters.

new_files.py SOURCE_FOLDER BUILD_FOLDER [--all]: clang-tidy for C++, shellcheck
for shell scripts, flake8 for Python, and mypy for Python outside of tests.
Files that are older stay as they are. Without --all, clang-tidy takes only the
files that differ from the commit ALL_PASSED.
"""

import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tidy

#: The first release.
BASE = "c1ef09b"

#: A commit on which clang-tidy has passed all new files.
ALL_PASSED = "3f7c6ba2"

#: If this file has changed, no earlier result says anything.
CHECKS = ".clang-tidy"


def differing(root, commit, *options):
    """The files that differ from `commit`, and those not yet added to git."""
    names = "".join(
        subprocess.check_output(["git", "-C", root, *x], text=True)
        for x in (["diff", *options, "--name-only", "-z", commit],
                  ["ls-files", "--others", "--exclude-standard", "-z"]))
    # Leave out files that were deleted again, and the programs that were
    # written against a released version, which must not change.
    return [x for x in names.split("\0")
            if x and os.path.exists(os.path.join(root, x))
            and not re.match("tests/released/.*/programs/", x)]


def changed_since(root, commit, files):
    """Those of `files` that clang-tidy has not passed on `commit`."""
    changed = {root / x for x in differing(root, commit)}
    return [x for x in files if x in changed or root / CHECKS in changed]


def interpreter(path):
    """What the first line of a script names; empty if there is none."""
    with open(path, "rb") as f:
        line = f.readline(200)
    return line.decode("utf-8", "replace") if line.startswith(b"#!") else ""


def script_linters(root, files):
    """The commands that check the scripts among `files`."""
    def those(test):
        return [x for x in files if test(os.path.join(root, x))]

    result = []
    shell = those(lambda x: not x.endswith(".py")
                  and interpreter(x).rstrip().endswith(("sh", "bash")))
    python = those(lambda x: x.endswith(".py") or "python" in interpreter(x))
    typed = [x for x in python if not x.startswith("tests/")]
    for names, command in ((shell, ["shellcheck"]), (python, ["flake8"]),
                           (typed, ["mypy", "--strict"])):
        if names:
            result.append([*command, *names])
    return result


def main():
    root, build = (Path(x).resolve() for x in sys.argv[1:3])
    for commit in BASE, ALL_PASSED:
        if subprocess.run(["git", "-C", root, "cat-file", "-e", commit],
                          capture_output=True).returncode != 0:
            print(f"commit {commit} is not in this checkout, so nobody knows "
                  "which files to check; git fetch --unshallow brings it")
            return 77
    for plugin in tidy.PLUGINS:
        if not (build / plugin).exists():
            print(f"{build / plugin} is not built; install libclang-22-dev "
                  "and llvm-22-dev, and build again without sanitizers")
            return 1
    os.nice(19)
    # Huge pages make clang faster.
    os.environ["GLIBC_TUNABLES"] = "glibc.malloc.hugetlb=1"
    files = differing(root, BASE, "-M", "--diff-filter=A")
    cpp = [root / x for x in files if x.endswith((".cpp", ".hpp"))]
    chosen = (cpp if sys.argv[3:] == ["--all"]
              else changed_since(root, ALL_PASSED, cpp))
    units, unbuilt = tidy.units(build, chosen)
    # Start the largest units first, so that the cores finish together.
    units.sort(key=lambda x: -len(x[0]))

    def run(command):
        got = subprocess.run(command, cwd=root, capture_output=True, text=True)
        return got.returncode and f"{command[0]}\n{got.stdout}{got.stderr}"

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        jobs = [pool.submit(tidy.check, root, build, *x, cpp) for x in units]
        jobs += [pool.submit(run, x) for x in script_linters(root, files)]
    problems = [x.result() for x in jobs if x.result()]
    problems += [f"{x} is not part of the build" for x in unbuilt]
    if not tidy.finds_mistakes(root, build):
        problems.append("clang-tidy overlooks a planted mistake")
    for problem in problems:
        print(problem)
    print(f"{len(files)} new files, {len(chosen)} of them for clang-tidy, "
          f"{len(problems)} failed checks")
    return bool(problems)


if __name__ == "__main__":
    sys.exit(main())
