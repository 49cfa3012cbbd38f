#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Three members run one-off units on PostgreSQL, and are killed many times.

    tests/support/postgres_server run tests/chaos/one_offs.py LEASEHOLD

Every other kill hits a member that has just woken up to units which the others
have retired. A trigger notes each write to a retired record: there must be
none, and no unit may begin after its retirement. Then a pool gets a long list
of retired units, which must cost no write either.
"""

import argparse
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

STORE = os.environ["LEASEHOLD_TEST_POSTGRES"]
#: Seconds until a wait counts as a failure.
LIMIT = 300

WATCH = """
create table undone (work_id text);
create function note_undone() returns trigger language plpgsql as
  'begin insert into undone values (old.work_id); return null; end';
create trigger watch after update or delete on leasehold_leases for each row
  when (old.exit_mode = 'retired' and old.work_id not like 'leasehold:%')
  execute function note_undone();
"""


def sql(text):
    return subprocess.check_output(
        ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", STORE, "-c", text],
        text=True).split()


def retirements():
    return dict(x.split("|") for x in sql(
        "select work_id, fencing_token from leasehold_leases"
        " where exit_mode = 'retired' and work_id like 'order-%'"))


def count_retired():
    return int(sql("select count(*) from leasehold_leases where exit_mode ="
                   " 'retired' and work_id like 'order-%'")[0])


class Fleet:
    def __init__(self, program, folder, prefix, count):
        self.program = program
        self.folder = folder
        self.members = {}
        pattern = f"{prefix}-{{1..{count}}}"
        command = ("echo $LEASEHOLD_WORK_ID $LEASEHOLD_TOKEN >>begun; "
                   "sleep 0.2; exit 10")
        (folder / "pool.yaml").write_text(json.dumps({
            "version": 1, "store": {"url": STORE},
            "pools": [{"name": "orders", "work": {"range": pattern},
                       "ttl": "3s", "max-held": 16,
                       "run": {"command": ["sh", "-c", command],
                               "exit-codes": {"retired": [10]}}}]}))

    def start(self, name):
        with open(self.folder / f"{name}.log", "a") as log:
            self.members[name] = subprocess.Popen(
                [self.program, "pool", "-c", "pool.yaml", "--holder", name],
                cwd=self.folder, stdout=log, stderr=log)

    def kill(self, name):
        self.members[name].kill()
        self.members[name].wait()

    def await_retired(self, count):
        end = time.monotonic() + LIMIT
        while count_retired() < count:
            if time.monotonic() > end:
                sys.exit(f"only {count_retired()} of {count} units retired")
            time.sleep(0.1)

    def await_end(self):
        for name, member in self.members.items():
            if code := member.wait(LIMIT):
                sys.exit(f"{name} ended with {code}:\n"
                         + (self.folder / f"{name}.log").read_text()[-2000:])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for name in self.members:
            self.kill(name)


def run_with_kills(fleet, units, kills):
    dice = random.Random(1)
    for name in "abc":
        fleet.start(name)
    for kill in range(kills):
        name = dice.choice("abc")
        stands_by = kill % 2 == 0
        if stands_by:
            fleet.members[name].send_signal(signal.SIGSTOP)
        fleet.await_retired((kill + 1) * units // (kills + 2))
        if stands_by:
            fleet.members[name].send_signal(signal.SIGCONT)
            time.sleep(dice.uniform(0, 0.1))
        fleet.kill(name)
        fleet.start(name)
    fleet.await_retired(units)
    fleet.await_end()


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program", type=os.path.abspath)
    parser.add_argument("--units", type=int, default=10000)
    parser.add_argument("--kills", type=int, default=100)
    parser.add_argument("--retired", type=int, default=100000)
    args = parser.parse_args()
    subprocess.check_call([args.program, "schema", "apply", "--store", STORE])
    sql(WATCH)
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        with Fleet(args.program, folder, "order", args.units) as fleet:
            run_with_kills(fleet, args.units, args.kills)
        runs = [x.split() for x in (folder / "begun").read_text().splitlines()]
        tokens = retirements()
        late = [x for x, token in runs if int(token) > int(tokens[x])]
        print(f"{args.units} units, {args.kills} kills: {len(runs)} runs, "
              f"{len(late)} after a retirement")
        sql("insert into leasehold_leases"
            " (work_id, holder_id, expires_at, exit_mode)"
            " select 'old-' || n, 'x', now(), 'retired'"
            f" from generate_series(1, {args.retired}) n")
        began = time.monotonic()
        with Fleet(args.program, folder, "old", args.retired) as fleet:
            fleet.start("d")
            fleet.await_end()
        print(f"{args.retired} retired: {time.monotonic() - began:.1f} s")
    undone = sql("select work_id from undone")
    print(f"{len(undone)} writes to retired records", *undone[:5])
    return 1 if late or undone else 0


if __name__ == "__main__":
    sys.exit(main())
