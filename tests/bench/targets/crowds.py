# SPDX-License-Identifier: Apache-2.0
"""These benchmarks start 200 `lock` commands at once, behind a holder that
has to renew."""

import os
import subprocess
import time
from urllib.parse import urlsplit

from .harness import benchmark, sql

COMMANDS = 200


def mysql(b, text):
    port = urlsplit(b.urls["mysql"]).port
    return b.run("mariadb", "--no-defaults", "-h127.0.0.1", "-uadmin",
                 "-padmin", f"-P{port}", "-Ne", text)


def count_logins(b, store):
    if store == "mysql":
        return int(mysql(b, "show status like 'Connections'").split()[1])
    sql("alter system set log_connections = on")
    sql("alter system set log_min_messages = log")
    sql("select pg_reload_conf()")
    with open(f"{os.environ['PGDATA']}/../log", "rb") as log:
        return log.read().count(b"connection received")


def set_room(b, store, connections):
    """Returns the former limit."""
    if store == "mysql":
        return mysql(b, "select @@max_connections; "
                        f"set global max_connections = {connections}")
    former = sql("show max_connections")
    sql(f"alter system set max_connections = {connections}")
    for step in "stop", "start":
        b.run(os.environ["LEASEHOLD_TEST_POSTGRES_SERVER"], step)
    return former


def crowd(b, store, room):
    """Returns how many commands have failed, and the logins for each. The
    first command holds the lock for longer than the ttl."""
    lock = [f"{b.build}/apps/leasehold", "lock", "-q", "-s", b.urls[store],
            "crowd", "--"]
    former_room = set_room(b, store, room)
    before, began = count_logins(b, store), time.monotonic()
    first = subprocess.Popen([*lock, "sh", "-c", "echo; sleep 35"],
                             stdout=subprocess.PIPE)
    first.stdout.readline()
    # The gate lets all commands begin at the same moment.
    gate, opener = os.pipe()
    others = [subprocess.Popen(["sh", "-c", 'read -r _; exec "$@"', "sh",
                                *lock, "sleep", "0.05"], stdin=gate)
              for _ in range(COMMANDS - 1)]
    os.close(opener)
    os.close(gate)
    failed = sum(x.wait() != 0 for x in (first, *others))
    logins = (count_logins(b, store) - before) / COMMANDS
    print(f"({time.monotonic() - began:.0f} s, {failed} failed, "
          f"{logins:.1f} logins each)")
    set_room(b, store, former_room)
    return failed, logins


for kind in "postgres", "mysql":
    @benchmark(f"crowd/failed-{kind}", kind, "<= 0 commands")
    def _(b, store=kind):
        return crowd(b, store, 100)[0], None

    @benchmark(f"crowd/logins-{kind}", kind, "<= 4 logins")
    def _(b, store=kind):
        return crowd(b, store, 500)[1], None
