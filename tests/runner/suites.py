# SPDX-License-Identifier: Apache-2.0
"""Which tests each mode of tests/run has, as patterns for whole names.

--all has each test that is not in LONG, so a new test needs no entry here.
"""

import re

from commands import Failure

#: The tests that tests/run runs by default. They must need no packages beyond
#: the sections "build" and "main" of packaging/debian-packages.txt.
MAIN = (
    r"(backends|actors|config)\.\w+",
    r"conformance(_postgres|_mysql|_redis|_etcd|_soci)?\.\w+_suite",
    r"program\.main", r"program\.demo", r"network\.main", r"python\.main",
    r"simulation\.short",
)

#: The tests of --long. Each repeats a test of --all, with another version,
#: client or seed.
LONG = (
    r"(outage|order|sql_mysql|busy)\..*mysql84",
    r"(restore|replication|fleet_changes|transactions|python)\.(.*\.)?mysql",
    r".*\.(postgres18|valkey9|valkey_cluster|sqlite334)",
    r"released\.93212f4\.(build|beside\..*)", r"transfer",
    r"(sql_faults\.soci\.odbc|full_disk\.soci\.postgres)",
    r".*\.long",
)

THREADS = (r"(actors_threads|monitor|network|process)\..*_suite",
           r"sql\.store_threads_suite")

SMOKE = (r"program\.main", r"program\.sqlite")

#: These tests may need what tests/support/fetch_servers downloads.
FETCHED = (r".*(mysql|postgres18|valkey|sqlite334).*",)
FETCHED_FOR_PACKAGES = (r"consumer\.tarball", r"container\.api_server")


def is_in(patterns, test):
    return any(re.fullmatch(x, test.name) for x in patterns)


def choose(patterns, build):
    tests = build.tests()
    for x in () if build.arguments else patterns:
        if not any(is_in([x], test) for test in tests):
            raise Failure(f"{x} in tests/runner/suites.py matches no test")
    return [x for x in tests if is_in(patterns, x)]


def with_fixtures(chosen, tests):
    return [x for x in tests
            if x in chosen or any(x.provides & y.requires for y in chosen)]


def sections_for(test):
    """The sections of packaging/debian-packages.txt that a test needs."""
    if test.labels & {"unit", "simulation", "fuzz"}:
        return {"build"}
    if is_in(MAIN, test):
        return {"main"}
    if "lint" in test.labels:
        return {"sanitizers", "check"}
    if "consumer" in test.labels:
        return {"main", "program", "test", "sanitizers", "check", "roots"}
    return {"main", "program", "test"}
