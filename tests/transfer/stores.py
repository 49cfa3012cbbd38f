# SPDX-License-Identifier: Apache-2.0
"""Runs the program on new tables in the servers of tests/support."""

import itertools
import json
import os
import subprocess
import sys
import tempfile
from urllib.parse import urlsplit

PROGRAM = os.path.realpath(sys.argv[1])
FOLDER = tempfile.TemporaryDirectory(prefix="leasehold-transfer.")
NUMBERS = itertools.count()
KINDS = "postgres", "redis", "mysql", "etcd", "firebird", "sqlite"


def new_url(kind):
    table = f"t{os.getpid()}_{next(NUMBERS)}"
    if kind == "sqlite":
        return f"sqlite://{FOLDER.name}/{table}.db"
    url = os.environ[f"LEASEHOLD_TEST_{kind.upper()}"]
    if kind == "firebird":
        return (f"soci:firebird://service=127.0.0.1/{urlsplit(url).port}:lease"
                f" user=lease password=lease table={table}")
    return f"{url}?table={table}"


def start(url, *words, program=PROGRAM):
    path = f"{os.path.dirname(program)}:{os.environ['PATH']}"
    return subprocess.Popen(
        [program, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        stderr=subprocess.PIPE, cwd=FOLDER.name,
        env=dict(os.environ, LEASEHOLD_STORE=url, PATH=path))


def finish(process, given=b"", code=0, says=""):
    out, err = process.communicate(given, timeout=120)
    assert process.returncode == code and says in err.decode(), (
        process.args, process.returncode, err.decode())
    return out


def call(url, *words, program=PROGRAM, **how):
    return finish(start(url, *words, program=program), **how)


def records_in(export):
    """The records of an export, without the expiry of lapsed leases, which
    depends on clocks."""
    return [dict(json.loads(x), check=0, expires_us=0)
            for x in export.splitlines()[1:-1]]


def move(url, kind):
    """Moves a store into a new one of this kind, and returns the new URL."""
    target = new_url(kind)
    export = call(url, "export", "--move", "--wait", "1m")
    call(target, "import", given=export)
    arrived = records_in(call(target, "export"))
    for x, y in itertools.zip_longest(records_in(export), arrived):
        assert x == y, (kind, x, y)
    return target
