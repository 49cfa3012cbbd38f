# SPDX-License-Identifier: Apache-2.0
"""These benchmarks measure one caller, and a hundred commands, against what
people use without leasehold. They need Debian's python3-psycopg and
python3-redis."""

import functools
import json
import subprocess
import time

from .commands import etcdctl
from .harness import benchmark
from .locks import PYTHON, loops
from .turns import environment

#: Prints how often one of its functions runs in a second.
LOOP = """
import os, sys, time, leasehold, psycopg
url, state = os.environ["LEASEHOLD_STORE"], b"x" * 100
leases, db = leasehold.open(), psycopg.connect(url, autocommit=True)
db.execute("create table if not exists by_hand (name text primary key, "
           "owner text, expires timestamptz, state bytea)")
db.execute("insert into by_hand values ('job', 'a') on conflict do nothing")
def lock():
    with leases.lock("alone"):
        pass
def upsert():
    db.execute("insert into by_hand values (%s, %s, now() + interval '30 s') "
               "on conflict (name) do update set owner = excluded.owner, "
               "expires = excluded.expires where by_hand.expires < now()",
               ("alone", "a"))
    db.execute("delete from by_hand where name = %s and owner = %s",
               ("alone", "a"))
def checkpoint():
    job.checkpoint(state)
def update():
    db.execute("update by_hand set state = %s, expires = now() + interval "
               "'30 s' where name = %s and owner = %s", (state, "job", "a"))
with leases.hold("alone-job", afresh=True) as job:
    step, seconds = globals()[sys.argv[1]], float(sys.argv[2])
    for span in 0.3, seconds:
        count, end = 0, time.monotonic() + span
        while time.monotonic() < end:
            step()
            count += 1
print(count / seconds)
"""


def python(b, function):
    return float(b.run(PYTHON, "-c", LOOP, function, b.options.seconds,
                       env=environment(b, "postgres")))


def named_lock(b, store):
    return json.loads(b.run(b.program("callers"), b.urls[store], "locks",
                            "cycle", 1, b.options.seconds))["per_second"]


@benchmark("alone/python-lock", "postgres", ">= 0.7")
def _(b):
    return python(b, "lock"), python(b, "upsert")


@benchmark("alone/python-checkpoint", "postgres", ">= 0.9")
def _(b):
    return python(b, "checkpoint"), python(b, "update")


@benchmark("alone/named-lock", "postgres", ">= 0.75")
def _(b):
    return named_lock(b, "postgres"), python(b, "upsert")


@benchmark("alone/named-lock-on-redis", "redis", ">= 0.7")
def _(b):
    return named_lock(b, "redis"), loops(b, "theirs", 1, 0, 3)[0]


def hundred_at_once(command):
    began = time.monotonic()
    running = [subprocess.Popen([*command, "true"], stdout=subprocess.DEVNULL)
               for _ in range(100)]
    assert not any([x.wait() for x in running]), command
    return time.monotonic() - began


def against_etcdctl(store, b):
    if not b.urls["etcd"]:
        raise FileNotFoundError("an etcd for etcdctl")
    ours = [f"{b.build}/apps/leasehold", "lock", "-qs", b.urls[store],
            "hundred", "--"]
    return hundred_at_once(ours), hundred_at_once(etcdctl(b))


for name, most in ("etcd", 1.3), ("postgres", 2):
    benchmark(f"alone/hundred-locks-on-{name}", name, f"<= {most}")(
        functools.partial(against_etcdctl, name))
