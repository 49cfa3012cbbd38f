# SPDX-License-Identifier: Apache-2.0
"""The modes of tests/run, which has checked the arguments."""

import difflib
import os
import random
import re
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import takewhile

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
    the work that needs real time. The CPU-bound tests come last, so that they
    fill the cores meanwhile.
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
                for x in (provide, *stages, lambda: run(build, computing))]
        run(build, tests)
        for job in jobs:
            if not job.done():
                note("Waiting for the work in the background")
            if rest := job.result():
                attempt(rest)


def sanitize_stage(patterns, *arguments):
    build = Build("build/sanitize", totals, arguments, "sanitize:")
    chosen = suites.choose(patterns, build.configure("sanitize"))
    make_and_run(build, [x for x in build.tests()
                         if "unit" in x.labels or x in chosen])


def threads_stage(*arguments):
    # CAF's library is not instrumented, so the sanitizer cannot see the
    # atomics that order its copies and frees.
    os.environ["TSAN_OPTIONS"] = ("ignore_noninstrumented_modules=1 "
                                  + os.environ.get("TSAN_OPTIONS", ""))
    build = Build("build/thread", totals, arguments, "thread:")
    tests = suites.choose(suites.THREADS, build.configure("thread"))
    make(build, tests)
    return lambda: build.run(tests, 2)


def release(*arguments):
    return Build("build/release", totals, arguments).configure("release")


def fetch_servers(*more):
    try:
        call("packaging/with-progress", "fetching servers",
             "tests/support/fetch_servers", "build/servers", *more)
    except Failure:
        totals.add("servers from conda-forge", SKIPPED)


def prepare(tests):
    """Installs the packages and fetches the servers that the tests need."""
    install(*sorted({"build"}.union(*map(suites.sections_for, tests))))
    if any(suites.is_in(suites.FETCHED_FOR_PACKAGES, x) for x in tests):
        fetch_servers("all")
    elif any(suites.is_in(suites.FETCHED, x) for x in tests):
        fetch_servers()


def main_mode():
    install("main")
    build = release()
    make_and_run(build, suites.choose(suites.MAIN, build))


def all_mode():
    build = release()
    with ThreadPoolExecutor(1) as background:
        program = background.submit(call, "packaging/build", build.folder,
                                    "leasehold")
        install(*suites.FOR_ALL)
        note("Building the program")
        program.result()
    # Configure again, because CMake looks for some of the tools that have just
    # been installed.
    build = release()
    left_out = suites.choose(suites.LONG, build)
    run_overlapped(build, [x for x in build.tests() if x not in left_out],
                   [threads_stage])


def optimised_part(patterns, *arguments):
    prepare(suites.choose(patterns, release(*arguments)))
    # Configure again, because CMake looks for some of the tools that have just
    # been installed.
    build = release(*arguments)
    run_overlapped(build, suites.with_fixtures(
        suites.choose(patterns, build), build.tests()))


def address_part(*arguments):
    install("main", "program", "test", "sanitizers")
    sanitize_stage(suites.ADDRESS, *arguments)


def soci_part(*arguments):
    install("main", "program", "test", "soci")
    prefix = ROOT / "build/servers/soci"
    call("packaging/with-progress", "building SOCI 4.1",
         "tests/support/fetch_soci", prefix, quietly=True)
    build = Build("build/soci", totals, arguments, "soci41:").configure(
        "smoke", f"-DCMAKE_PREFIX_PATH={prefix}",
        f"-DCMAKE_INSTALL_RPATH={prefix}/lib")
    make_and_run(build, suites.choose(suites.SOCI, build))


def call_mode(name, command, *arguments):
    """Calls another tests/run. All its tests count as one."""
    if "\nTried twice: " in call(*command, *["--strict"] * totals.is_strict,
                                 *arguments):
        totals.tried_twice.append(name)
    totals.add(name, PASSED)


def caf_checkout():
    """Returns the checkout of CAF that the user has named, if any."""
    folder = os.environ.get("LEASEHOLD_TEST_CAF")
    if folder and not (ROOT / folder / "libcaf_core").is_dir():
        refuse(f'LEASEHOLD_TEST_CAF "{folder}" has no folder libcaf_core; '
               "name a checkout of CAF 1.2, or unset it")
    return folder


def caf_part(*arguments):
    # No package has CAF 1.x, so its absence is no fault of this machine.
    if not (checkout := caf_checkout()):
        say("Left out. To run this part, name a checkout of CAF 1.2 in "
            "LEASEHOLD_TEST_CAF.")
        return totals.left_out.append("caf")
    call("tests/support/build_caf", checkout, "build/caf")
    call_mode("CAF 1.x", ["tests/run"], "--caf", "build/caf/prefix",
              *arguments)


def part_in_root(name, system, script, mode, *arguments):
    """Runs a mode in a Debian of its own. All its tests count as one."""
    try:
        call(*["sudo", "-n"] * (os.geteuid() != 0), "unshare", "-mpf", "true")
    except (Failure, OSError):
        say(f"{name} needs namespaces, and root or sudo without a password")
        return totals.add(name, SKIPPED)
    call_mode(name, ["packaging/in-debian", system, script], mode, *arguments)


LONG_PARTS = {
    **{name: partial(optimised_part, x) for name, x in suites.PARTS.items()},
    "address": address_part, "soci41": soci_part, "caf": caf_part,
    "debian13": partial(part_in_root, "Debian 13", "trixie", "tests/run",
                        "--smoke"),
    "arm64": partial(part_in_root, "arm64", "bookworm-arm64",
                     "tests/arm64/run", "--arm64")}


def draw_seed():
    """Returns the first of the new seeds, and passes it on to the tests."""
    seed = (os.environ.get("LEASEHOLD_TEST_SEED")
            or str(random.randrange(10**6, 10**9)))
    if not re.fullmatch("[1-9][0-9]{0,17}", seed):
        refuse(f'LEASEHOLD_TEST_SEED "{seed}" is no seed; give the number '
               "that an earlier run has printed, or unset it")
    os.environ["LEASEHOLD_TEST_SEED"] = seed
    return seed


def long_mode(*words):
    names = list(takewhile(lambda x: not x.startswith("-"), words))
    if len(names) != 1 and names != list(words):
        refuse("a filter or -N needs one part of --long, as in "
               "--long servers -R mysql")
    for name in names:
        if name not in LONG_PARTS:
            refuse(f'"{name}" is no part of --long; name some of: '
                   + " ".join(LONG_PARTS))
    # A mistake in a variable should not show only after hours.
    caf_checkout()
    seed = draw_seed()
    for name in dict.fromkeys(names or LONG_PARTS):
        note(f"Part {name}")
        if name == "seeds":
            say(f"To play these seeds again, set LEASEHOLD_TEST_SEED={seed}")
        attempt(LONG_PARTS[name], *words[len(names):])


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
    prepare(tests)
    # Choose the tests again, because CMake looks for some of the tools that
    # have just been installed.
    has_tools = any("check" in suites.sections_for(x) for x in tests)
    make_and_run(build, choose() if has_tools else tests)


def sanitize_mode(*arguments):
    install("sanitizers")
    sanitize_stage((), *arguments)


def threads_mode(*arguments):
    install("program", "sanitizers")
    threads_stage(*arguments)()


def smoke_mode(*arguments):
    install("program")
    build = Build("build/smoke", totals, arguments).configure("smoke")
    make_and_run(build, suites.choose(suites.SMOKE, build))


def arm64_mode(*arguments):
    """Only for tests/arm64/run, which has installed the packages."""
    build = Build("build/arm64", totals, arguments).configure(
        "smoke", "--toolchain", ROOT / "tests/arm64/toolchain.cmake")
    chosen = suites.choose(suites.ARM64, build)
    tests = [x for x in build.tests() if "unit" in x.labels or x in chosen]
    make(build, tests)
    # An emulated program cannot start another one for arm64. So commands find
    # the scripts that emulate ours, and a fork stands in for lease-guard.
    os.environ["PATH"] = f"{build.folder}/emulated:{os.environ['PATH']}"
    for guard in build.folder.glob("apps/lease-guard"):
        guard.chmod(0o644)
    note(f"Running {len(tests)} tests")
    run(build, tests)


def caf_mode(prefix, *arguments):
    install(*suites.FOR_ALL)
    (ROOT / "build/other-caf/CMakeCache.txt").unlink(missing_ok=True)
    # By itself, CMake would put no folder of this clone into an RPATH.
    build = Build("build/other-caf", totals, arguments).configure(
        "release", f"-DCMAKE_PREFIX_PATH={prefix}",
        f"-DCMAKE_INSTALL_RPATH={prefix}/lib", "-DLEASEHOLD_WERROR=OFF")
    # The programs that tests build and install have to find this CAF too.
    os.environ.update(CMAKE_PREFIX_PATH=prefix, LD_LIBRARY_PATH=":".join(
        filter(None, [f"{prefix}/lib", os.environ.get("LD_LIBRARY_PATH")])))
    run_overlapped(build, [
        x for x in build.tests() if not x.labels & {"lint", "packages"}
        and not suites.is_in(suites.NOT_ON_OTHER_CAF, x)
        and (suites.is_in(suites.ALSO_ON_OTHER_CAF, x)
             or not suites.is_in(suites.LONG, x))])


MODES = {"": main_mode, "all": all_mode, "caf": caf_mode, "list": list_mode,
         "long": long_mode, "only": only_mode, "sanitize": sanitize_mode,
         "smoke": smoke_mode, "threads": threads_mode, "arm64": arm64_mode}


def main(mode="", *arguments):
    if mode == "--strict":
        totals.is_strict = True
        os.environ["LEASEHOLD_WERROR"] = "ON"
        return main(*arguments)
    # A test's report of a failure would be lost at a timeout if it were still
    # in a buffer.
    os.environ["PYTHONUNBUFFERED"] = "1"
    # In a pod, the URL kubernetes: would lead a test to the real cluster.
    for name in [x for x in os.environ if x.startswith("KUBERNETES_")]:
        del os.environ[name]
    # These signals may end the runner at once, since leave_nothing then ends
    # what it has started.
    for number in signal.SIGINT, signal.SIGPIPE:
        signal.signal(number, signal.SIG_DFL)
    attempt(MODES[mode.lstrip("-")], *arguments)
    note("Done")
    say("\n".join([*totals.reasons(), totals.text()]))
    has_worked = totals.names(PASSED) or totals.left_out or "-N" in arguments
    return 0 if has_worked and not totals.names(FAILED) else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
