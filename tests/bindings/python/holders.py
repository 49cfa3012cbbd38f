# SPDX-License-Identifier: Apache-2.0
"""What the tests of the Python package share."""

import contextlib
import os
import sqlite3
import subprocess
import sys
import textwrap
import threading
from concurrent.futures import Future
from unittest import mock

import leasehold
import worlds

worlds.PROGRAM = os.environ["LEASEHOLD_TEST_PROGRAM"]
worlds.STORE = os.environ["LEASEHOLD_TEST_STORE"].replace("mariadb", "mysql")

#: A timeout in seconds that no successful call reaches, even on a busy
#: machine.
LONG = 120

#: The start of each test script. It shows only the log messages about
#: releases, because a busy machine causes other warnings.
PRELUDE = """\
import asyncio, leasehold, logging, os, signal, sys, time
logging.basicConfig(format="%(message)s")
logging.getLogger("leasehold").addFilter(lambda x: "release of" in str(x.args))
"""


def meanwhile(function, *arguments):
    """Calls `function` on a thread that does not keep a failed test from
    ending."""
    result = Future()

    def call():
        try:
            result.set_result(function(*arguments))
        except BaseException as problem:
            result.set_exception(problem)

    threading.Thread(target=call, daemon=True).start()
    return result


class HolderTest(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        self.world.url = self.world.url.replace("pool:pool@", "lease:lease@")
        self.leases = self.open(holder="a", schema="apply")

    def allow_slow_answers(self):
        """Raises the limit for reading `job.state`, which a busy machine would
        exceed."""
        self.enterContext(
            mock.patch("leasehold._checkpoints.state.BRIEF_SECONDS", LONG))

    def open(self, **options):
        return self.enterContext(leasehold.open(self.world.url, **options))

    def command(self, *words):
        got = self.world.run(*words)
        self.assertEqual(got.code, 0, got.out + got.err)
        return got

    def last_run(self, work="w"):
        return self.command("history", work, "-o", "json").json()["runs"][0]

    def successor(self, work="w"):
        """Holds and releases the unit as another holder, and returns that
        holder's job."""
        with leasehold.open(self.world.url, holder="b") as leases:
            with leases.hold(work, timeout=LONG, poll=0.05,
                             afresh=False) as job:
                return job

    def environment(self, **more):
        return self.world.environment({
            # From 3.12 on, Python warns of any fork beside a thread.
            "PYTHONWARNINGS": "ignore:This process (pid=:DeprecationWarning",
            "LEASEHOLD_LIBRARY": os.environ["LEASEHOLD_LIBRARY"],
            "LEASEHOLD_STORE": self.world.url, **more})

    def python(self, code):
        return [sys.executable, "-u", self.world.write(
            "script.py", PRELUDE + textwrap.dedent(code))]

    def start(self, code, **variables):
        process = self.world.spawn(
            self.python(code), env=self.environment(**variables), text=True,
            cwd=self.world.folder, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(process.stdin.close)
        self.addCleanup(process.stdout.close)
        return process

    def output_of(self, code, **variables):
        process = self.start(code, **variables)
        text = process.communicate(timeout=LONG)[0]
        self.assertEqual(process.returncode, 0, text)
        return text

    def server(self, *words):
        subprocess.run([os.environ[
            f"LEASEHOLD_TEST_{worlds.STORE.upper()}_SERVER"], *words],
            check=True)

    @contextlib.contextmanager
    def outage(self):
        """Locks the SQLite file, so that nobody can write to it."""
        with contextlib.closing(sqlite3.connect(
                self.world.path("leases.db"), timeout=LONG)) as db:
            db.execute("begin immediate")
            yield
