# SPDX-License-Identifier: Apache-2.0
"""A user's own access to a file, or to a server of tests/support."""

import time
from urllib.parse import urlsplit

CALLS = {"postgresql": "select leasehold_leases_{}",
         "mysql": "/*M!101108 set statement innodb_snapshot_isolation=OFF for "
                  "*/ call leasehold_leases_{}",
         "sqlite": "insert into leasehold_leases_{} values "}


def client(url):
    """The command of the database's own client."""
    at = urlsplit(url)
    return {"postgresql": ["psql", "-Xq", "-vON_ERROR_STOP=1", url],
            "mysql": ["mariadb", "--no-defaults", "-h127.0.0.1",
                      f"-P{at.port}",
                      "-ulease", "-please", "lease"],
            "sqlite": ["sqlite3", "-bail", "-cmd", ".timeout 30000", at.path],
            }[at.scheme]


def wait_until(condition):
    end = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < end, "waited in vain"
        time.sleep(0.02)


class Session:
    def __init__(self, url):
        at = urlsplit(url)
        self.kind = at.scheme
        # Workers start often, so they import only what they need.
        if self.kind == "postgresql":
            import psycopg2
            self.connection = psycopg2.connect(url)
            self.connection.autocommit = True
        elif self.kind == "mysql":
            import pymysql
            self.connection = pymysql.connect(
                host=at.hostname, port=at.port, user=at.username,
                password=at.password, database="lease", autocommit=True)
        else:
            import sqlite3
            self.connection = sqlite3.connect(at.path, timeout=30,
                                              isolation_level=None)
        self.Error = self.connection.Error

    def __call__(self, text, *values):
        cursor = self.connection.cursor()
        cursor.execute(
            text if self.kind == "sqlite" else text.replace("?", "%s"), values)
        return cursor.fetchall()[0] if cursor.description else None

    def call(self, routine, *values):
        marks = ",".join("?" * len(values))
        self(f"{CALLS[self.kind].format(routine)}({marks})", *values)
