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

WAYS_TO_LINK = (r"consumer\.(installed|sources|headers|versions|bindings)",
                r"consumer\.other_examples")

#: The parts of --long that take tests from the optimised build. They have what
#: seldom breaks, and what repeats a test of --all on another server.
PARTS = {
    "servers": (
        r".*\.(mysql84|postgres18|valkey\w*|sqlite334)",
        r"(restore|replication|fleet_changes|transactions|python|sql_files"
        r"|program)\.(.*\.)?mysql",
        r".*\.(firebird|odbc|pooled|pooler)",
        r"(busy|order|outage|sql_faults)\.soci\.mariadb",
        r"chaos\..*\.unlocked", r".*\.postgres\.unlocked",
        r"full_disk\.soci\.postgres",
        r"(busy|conformance_redis)\.redis_(cluster|tls_sentinel)",
        r"program\.browser", r"stalls\..*",
        r"(?!shares).*\.kubernetes", r"conformance_kubernetes\..*",
        r"cluster\.\w+",
    ),
    "load": (r"(?!simulation\.|chaos\.long).*\.long", r"bench\.\w+"),
    "seeds": (r"simulation\.\w+\.long", r"simulation\.planted_bugs",
              r"chaos\.long"),
    "shares": (r"shares\..*",),
    "linking": (*WAYS_TO_LINK, r"consumer\.caches"),
    "packages": (r"consumer\.(packages|tarball)", r"container\.api_server"),
    "debian12": (r"debian12\.\w+",),
    "lint": (r"lint\.all_files",),
}
LONG = sum(PARTS.values(), ())

#: Another CAF may also break the ways to link, and the released programs.
ALSO_ON_OTHER_CAF = (*WAYS_TO_LINK, r"released\.\w+\.programs")

#: A CAF that GCC 16 has built does not run on the system's libstdc++.
NOT_ON_OTHER_CAF = (r"consumer\.runtime",)

THREADS = (r"(actors_threads|monitor|network|peers|process)\..*_suite",
           r"sql\.(store_threads|shared_sessions)_suite")

#: What the address sanitizer runs in --long, besides the unit tests: the code
#: that reads the bytes of files, peers and servers.
ADDRESS = (
    r"fuzz\.\w+",
    r"(network|peers)\.\w+_suite", r"network\.(main|program)",
    r"conformance(_postgres|_mysql|_redis|_etcd|_soci)?\.\w+_suite",
    r"(sql|sql_postgres|sql_mysql|faults|redis|redis_group|etcd)\.\w+_suite",
    r"outage\.outage_suite(\.mysql|\.etcd)?",
    r"conformance_soci\.soci\.(postgres|mariadb)",
    r"monitor\.http_suite", r"redis_group\.redis_tls_cluster",
)

#: The tests of the stores that use SOCI, for a build with SOCI 4.1.
SOCI = (
    r"conformance(_mysql|_soci)?\.\w+_suite",
    r"(sql|restore|transaction|transfer_fence)\.\w+_suite",
    r"(?!stalls)\w+\.soci\.\w+",
    r"(backups|busy|order\.order_suite)\.sqlite", r"program\.main",
    r"released\.\w+\.((soci-|reader-)?sqlite|export)",
)

SMOKE = (r"program\.main", r"program\.sqlite")

#: What runs on arm64, besides the unit tests.
ARM64 = (
    r"conformance(_postgres)?\.\w+_suite", r"arm64\.\w+",
    r"released\.\w+\.((\w+-)?sqlite|export|postgres|mysql|redis|etcd)",
)

#: The sections of packaging/debian-packages.txt that --all needs.
FOR_ALL = "main", "program", "test", "sanitizers", "check"

#: These tests may need what tests/support/fetch_servers downloads.
FETCHED = (*PARTS["servers"], r"shares\.kubernetes", r"cluster\..*")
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
    if "model" in test.labels:
        return {"model"}
    if "lint" in test.labels:
        return {"sanitizers", "check"}
    if "debian12" in test.labels:
        return {"test", "roots"}
    if "packages" in test.labels:
        return {*FOR_ALL, "packages", "roots"}
    if test.name == "program.browser":
        return {"main", "program", "browser"}
    if "consumer" in test.labels:
        return set(FOR_ALL)
    return {"main", "program", "test"}
