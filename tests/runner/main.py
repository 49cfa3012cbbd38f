# SPDX-License-Identifier: Apache-2.0
"""The modes of tests/run, which has checked the arguments."""

import difflib
import os
import re
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import suites
from builds import Build
from commands import CORES, ROOT, Failure, call, install, say
from verdict import FAILED, PASSED, SKIPPED, Totals

#: Several tests that need real time can run at once, because they mostly wait.
REALTIME_AT_ONCE = 4

BEGAN = time.monotonic()
totals = Totals()


def note(text):
    say("== %d:%02d " % divmod(time.monotonic() - BEGAN, 60) + text)


def refuse(text):
    print(f"tests/run: {text}", file=sys.stderr)
    sys.exit(64)


def attempt(step, *arguments):
    """Runs a step. If it fails, that counts as a failed test, and the run goes
    on."""
    try:
        return step(*arguments)
    except Failure as why:
        totals.add(str(why), FAILED)


def split(tests, is_first):
    return ([x for x in tests if is_first(x)],
            [x for x in tests if not is_first(x)])


def make(build, tests):
    if not tests:
        refuse("the arguments for ctest leave no test to run")
    note(f"Building what {len(tests)} tests need, in {build.folder}")
    build.make(tests)


def run(build, tests):
    realtime, others = split(tests, lambda x: "realtime" in x.labels)
    build.run(others, CORES)
    build.run(realtime, REALTIME_AT_ONCE)


def make_and_run(build, tests):
    make(build, tests)
    note(f"Running {len(tests)} tests")
    run(build, tests)


def run_overlapped(build, tests, stages=()):
    """Runs the tests that need real time, which mostly wait. Meanwhile it runs
    CPU-bound tests and `stages` in the background.

    A stage may return a function, which is then called in the foreground for
    the work that needs real time.
    """
    make(build, tests)
    note(f"Running {len(tests)} tests")
    fixtures, tests = split(tests, lambda x: x.provides)
    dependent, tests = split(tests, lambda x: x.requires)
    computing, tests = split(tests, lambda x: "background" in x.labels)

    def provide():
        build.run(fixtures, 1)
        return lambda: run(build, dependent)

    with ThreadPoolExecutor(1) as background:
        jobs = [background.submit(attempt, x)
                for x in (provide, lambda: run(build, computing), *stages)]
        run(build, tests)
        for job in jobs:
            if not job.done():
                note("Waiting for the work in the background")
            if rest := job.result():
                attempt(rest)


def if_time_allows(name, stage):
    """Wraps `stage`, so that it is skipped if it might exceed the time limit.
    A stage is assumed to take an eighth of the time used so far."""
    def limited():
        if limit and (time.monotonic() - BEGAN) * 9 / 8 > limit * 60:
            return totals.leave_out(f"{name} (no time within {limit} min)")
        return stage()

    limit = int(os.environ.get("LEASEHOLD_TEST_MINUTES") or 0)
    return limited


def sanitize_stage(*arguments):
    build = Build("build/sanitize", totals, arguments, "sanitize:")
    tests = build.configure("sanitize").tests()
    make_and_run(build, [x for x in tests if "unit" in x.labels])


def threads_stage(*arguments):
    # CAF's library is not instrumented, so the sanitizer cannot see the
    # atomics that order its copies and frees.
    os.environ["TSAN_OPTIONS"] = ("ignore_noninstrumented_modules=1 "
                                  + os.environ.get("TSAN_OPTIONS", ""))
    build = Build("build/thread", totals, arguments, "thread:")
    tests = suites.choose(suites.THREADS, build.configure("thread"))
    make(build, tests)
    return lambda: build.run(tests, 2)


def debian_13_stage():
    command = ("tests/run", "--system", "trixie", "--smoke",
               *["--strict"] * totals.is_strict)
    try:
        call(*["sudo", "-n"] * (os.geteuid() != 0), "unshare", "-mpf", "true")
    except (Failure, OSError):
        say("Debian 13 needs namespaces, and root or sudo without a password")
        return totals.add("Debian 13", SKIPPED)
    note("Building in Debian 13")
    call(*command, "-N")

    def test():
        note("Testing in Debian 13")
        if "\nTried twice: " in call(*command, quietly=True):
            totals.tried_twice.append("Debian 13")
        totals.add("Debian 13", PASSED)
    return test


def release(*arguments):
    return Build("build/release", totals, arguments).configure("release")


def fetch_servers(*more):
    try:
        call("packaging/with-progress", "fetching servers",
             "tests/support/fetch_servers", "build/servers", *more)
    except Failure:
        totals.add("servers from conda-forge", SKIPPED)


def main_mode():
    install("main")
    build = release()
    make_and_run(build, suites.choose(suites.MAIN, build))


def all_mode():
    build = release()
    with ThreadPoolExecutor(1) as background:
        program = background.submit(call, "packaging/build", build.folder,
                                    "leasehold")
        install()
        fetch_servers("all")
        note("Building the program")
        program.result()
    # Configure again, because CMake looks for some of the tools that have just
    # been installed.
    build = release()
    left_out = suites.choose(suites.LONG, build)
    run_overlapped(build, [x for x in build.tests() if x not in left_out],
                   (sanitize_stage,
                    if_time_allows("thread sanitizer", threads_stage),
                    if_time_allows("Debian 13", debian_13_stage)))


def long_mode(*arguments):
    install("main", "program", "test")
    fetch_servers()
    build = release(*arguments)
    run_overlapped(build, suites.choose(suites.LONG, build))


def list_mode():
    for test in Build("build/edit", totals).configure("edit").tests():
        say(test.name)
    sys.exit()


def only_mode(pattern, *arguments):
    try:
        matches = re.compile(pattern).search
    except re.error as why:
        refuse(f'"{pattern}" is no regular expression ({why}); '
               "give a part of a name, such as pool_suite")
    build = Build("build/edit", totals, arguments)

    def choose():
        tests = build.configure("edit").tests()
        if chosen := [x for x in tests if matches(x.name)]:
            return suites.with_fixtures(chosen, tests)
        near = difflib.get_close_matches(pattern, [x.name for x in tests], 1)
        refuse(f'"{pattern}" matches no test; tests/run --list has the names'
               + "".join(f", such as {x}" for x in near))

    tests = choose()
    sections = set().union(*map(suites.sections_for, tests))
    install(*sorted(sections))
    if any(suites.is_in(suites.FETCHED_FOR_PACKAGES, x) for x in tests):
        fetch_servers("all")
    elif any(suites.is_in(suites.FETCHED, x) and not suites.is_in(
            suites.MAIN, x) for x in tests):
        fetch_servers()
    # Choose the tests again, because CMake looks for some of the tools that
    # have just been installed.
    make_and_run(build, choose() if "check" in sections else tests)


def sanitize_mode(*arguments):
    install("sanitizers")
    sanitize_stage(*arguments)


def threads_mode(*arguments):
    install("program", "sanitizers")
    threads_stage(*arguments)()


def smoke_mode(*arguments):
    install("program")
    build = Build("build/smoke", totals, arguments).configure("smoke")
    make_and_run(build, suites.choose(suites.SMOKE, build))


def caf_mode(prefix, *arguments):
    install()
    fetch_servers()
    (ROOT / "build/other-caf/CMakeCache.txt").unlink(missing_ok=True)
    build = Build("build/other-caf", totals, arguments).configure(
        "release", f"-DCMAKE_PREFIX_PATH={prefix}", "-DLEASEHOLD_WERROR=OFF")
    # The programs that tests build and install have to find this CAF too.
    os.environ.update(CMAKE_PREFIX_PATH=prefix, LD_LIBRARY_PATH=":".join(
        filter(None, [f"{prefix}/lib", os.environ.get("LD_LIBRARY_PATH")])))
    run_overlapped(build, [
        x for x in build.tests() if not x.labels & {"lint", "packages"}
        and not suites.is_in(suites.LONG, x)])


MODES = {"": main_mode, "all": all_mode, "caf": caf_mode, "list": list_mode,
         "long": long_mode, "only": only_mode, "sanitize": sanitize_mode,
         "smoke": smoke_mode, "threads": threads_mode}


def main(mode="", *arguments):
    if mode == "--strict":
        totals.is_strict = True
        os.environ["LEASEHOLD_WERROR"] = "ON"
        return main(*arguments)
    # A test's report of a failure would be lost at a timeout if it were still
    # in a buffer.
    os.environ["PYTHONUNBUFFERED"] = "1"
    # These signals may end the runner at once, since leave_nothing then ends
    # what it has started.
    for number in signal.SIGINT, signal.SIGPIPE:
        signal.signal(number, signal.SIG_DFL)
    attempt(MODES[mode.lstrip("-")], *arguments)
    note("Done")
    say("\n".join([*totals.reasons(), totals.text()]))
    has_worked = totals.names(PASSED) or "-N" in arguments
    return 0 if has_worked and not totals.names(FAILED) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
