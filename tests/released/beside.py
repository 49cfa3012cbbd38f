#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A released program and a new one as one fleet: beside.py OLD NEW STORE

STORE is as for tests/apps/program/run.py, or `soci` for the SOCI store on
PostgreSQL. Nodes, which refuse the other version, are tested on sqlite.
"""

import itertools
import json
import os
import re
import sys
import unittest
from pathlib import Path
from urllib.parse import urlsplit

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "apps/program"))

import fleets  # noqa: E402
import worlds  # noqa: E402

#: By the ID of the holder that runs it.
PROGRAMS = {}
WORK = [f"a-{x}" for x in range(4)]
BOTH_WAYS = ("old", "new"), ("new", "old")

#: As the relay, but it also ends when the file `end-WORK-HOLDER` is there.
ENDING_RELAY = fleets.RELAY.removesuffix("wait\n") + """
until [ -e "$OUT/end-$LEASEHOLD_WORK_ID-$LEASEHOLD_HOLDER_ID" ]; do
  sleep 0.1 9>&-
done
stop
"""

#: Holds its place of a semaphore until the file `go` is there.
IN_PLACE = """
exec 9>"$OUT/lock-$LEASEHOLD_WORK_ID"
flock -n 9 || echo "$LEASEHOLD_WORK_ID" >>"$OUT/doubled"
echo "$LEASEHOLD_WORK_ID" >>"$OUT/inside"
until sleep 0.1; [ -e "$OUT/go" ]; do :; done
"""

#: Holds the lock with the mode $1 of flock, until the file $2 is there.
IN_LOCK = """
exec 9>"$OUT/lock"
flock -n "$1" 9 || echo "$1" >>"$OUT/doubled"
echo "$1" >>"$OUT/inside"
until sleep 0.1; [ -e "$OUT/$2" ]; do :; done
"""

#: Does the steps of its night that are left, but fails before the step $1.
NIGHT = """
n=$(cat "${LEASEHOLD_STATE:-/dev/null}")
while [ $((n += 1)) -le 3 ]; do
  [ "$n" != "$1" ] || exit 3
  echo "${LEASEHOLD_DUE%T*} $n" >>"$OUT/steps"
  echo "$n" | "$2" checkpoint put || exit
done
"""


class Beside(fleets.FleetTest):
    is_on_soci = False

    def create_table(self):
        if self.is_on_soci:
            self.world.url = (
                "soci:postgresql://host=127.0.0.1 dbname=lease user=lease "
                f"password=lease port={urlsplit(self.world.url).port}"
                f" table={self.world.table}")
        got = self.attempt("old", self.owner_url(), "schema", "apply")
        self.assertEqual(got.code, 0, got.err)
        self.call("schema", "apply", "-s", self.owner_url())

    def attempt(self, who, url, *words):
        return self.world.run(
            *words, env={"LEASEHOLD_STORE": url},
            prefix=["sh", "-c", 'shift; exec "$0" "$@"', PROGRAMS[who]])

    def ask(self, who, *words, code=0):
        got = self.attempt(who, self.world.url, *words)
        self.assertEqual(got.code, code, got.out + got.err + self.told())
        return got.out

    def told(self):
        return "".join(self.world.read(x).decode() for x in PROGRAMS)

    def node(self, who):
        path = self.world.write(f"{who}.yaml", json.dumps({
            "version": 1, "store": {"url": self.world.url, "timeout": "20s"},
            "network": {"listen": "127.0.0.1:0"}}))
        self.start(f"{who}-node", "node", "-c", path, program=PROGRAMS[who])
        return "leasehold://" + worlds.wait_for(lambda: re.search(
            r"node_listening.*?(127.0.0.1:\d+)\D",
            self.world.read(f"{who}-node").decode()), 6, "the node")[1]

    def share_units(self):
        self.members = []
        for who in PROGRAMS:
            path = self.config(work=WORK, pool={"share": "move"})
            self.members.append(
                self.start(who, "pool", "-c", path, program=PROGRAMS[who]))
        self.await_running(old=2, new=2)

    def share_wishes(self):
        for one, other in BOTH_WAYS:
            self.ask(one, "pause", "--prefix", "a-", "--stop")
            self.await_running()
            self.ask(other, "run", "a-9", "--", "true", code=80)
            self.ask(other, "resume", "a-")
            self.await_running(old=2, new=2)
        for one, other in BOTH_WAYS:
            self.ask(one, "resume", "--holder", one)
            self.ask(one, "handover", "--from", other)
            self.await_running(**{one: 4})

    def share_progress(self):
        for one, other in BOTH_WAYS:
            self.ask(one, "run", f"a-{one}", "--", "sh", "-c",
                     'echo 40 | "$0" checkpoint put --progress 40/50',
                     PROGRAMS[one])
            got = self.ask(other, "history", f"a-{one}", "-o", "json")
            self.assertEqual(json.loads(got)["runs"][0]["progress"],
                             {"done": 40, "total": 50})
        for member in self.members:
            member.terminate()
            self.assert_ends(member, 0)
        # Each run went on from the checkpoint of the one before.
        for work in WORK:
            counts = [int(x.split()[3]) for x in self.world.lines("starts")
                      if x.split()[0] == work]
            self.assertEqual(counts, list(range(len(counts))))

    def test_on_one_store(self):
        self.share_units()
        self.share_wishes()
        self.share_progress()

    def test_on_one_store_they_share_the_places_of_a_semaphore(self):
        job = self.world.script(IN_PLACE)
        waiters = [
            self.start(f"{who}-{x}", "lock", "s", "--places", "2", "--", job,
                       program=PROGRAMS[who])
            for x in range(4) for who in PROGRAMS]
        worlds.wait_for(lambda: len(self.world.lines("inside")) == 2, 10,
                        self.told)
        for who in PROGRAMS:
            self.ask(who, "lock", "-n", "s", "--places", "2", "--", "true",
                     code=75)
        self.world.write("go", "")
        for waiter in waiters:
            self.assert_ends(waiter, 0)
        self.assertEqual(len(self.world.lines("inside")), len(waiters))
        self.assertEqual(set(self.world.lines("inside")), {"s#1", "s#2"})

    def test_on_one_store_readers_and_writers_wait_for_each_other(self):
        job = self.world.script(IN_LOCK)

        def hold(who, is_shared, until):
            return self.start(
                f"{who}-{until}", "lock", "x", *["--shared"] * is_shared, "--",
                job, "-s" if is_shared else "-x", until, program=PROGRAMS[who])

        def await_inside(count):
            worlds.wait_for(lambda: len(self.world.lines("inside")) == count,
                            10, self.told)

        for turn, (one, other) in enumerate(BOTH_WAYS):
            readers = [hold(x, True, f"read-{one}") for x in PROGRAMS]
            await_inside(4 * turn + 2)
            self.ask(one, "lock", "-n", "x", "--", "true", code=75)
            writer = hold(one, False, f"written-{one}")
            self.world.write(f"read-{one}", "")
            await_inside(4 * turn + 3)
            for words in ["lock", "-n"], ["lock", "-n", "--shared"], ["run"]:
                self.ask(other, *words, "x", "--", "true", code=75)
            last = hold(other, False, f"written-{one}")
            self.world.write(f"written-{one}", "")
            for holder in *readers, writer, last:
                self.assert_ends(holder, 0)

    def test_on_one_store_each_night_is_done_once_and_whole(self):
        job = self.world.script(NIGHT)
        nights = [f"2026-03-{x:02}" for x in range(1, 9)]

        def run(who, night, fails_at="0", code=0):
            got = self.attempt(who, self.world.url, "run", "w", "--afresh",
                               "--due", night, "--", job, fails_at,
                               PROGRAMS[who])
            self.assertEqual(got.code, code, got.err)

        # Each version begins, completes and repeats a night of each.
        for night, (first, second, third) in zip(
                nights, itertools.product(PROGRAMS, repeat=3)):
            run(first, night, fails_at="3", code=3)
            run(second, night)
            run(third, night)
        for night, who in itertools.product(nights, PROGRAMS):
            run(who, night)
        self.assertEqual(self.world.lines("steps"),
                         [f"{x} {n}" for x in nights for n in (1, 2, 3)])

    def test_on_one_store_a_pool_knows_the_nights_of_the_other_version(self):
        job = self.world.script(NIGHT)
        nights = [f"2026-03-0{x}" for x in (1, 2, 3, 4)]
        for turn, who in enumerate(["old", "new"] * 2):
            path = self.config(
                [job, "0", PROGRAMS[who]], work=["w"],
                pool={"schedule": "0 0 1-4 3 *", "afresh": True})
            pool = self.start(who, "pool", "-c", path, program=PROGRAMS[who])
            self.await_text(who, "scheduled")
            self.await_members(who)
            for night in nights[:turn]:
                self.ask(who, "trigger", "w", "--due", night, code=77)
            self.ask(who, "trigger", "w", "--due", nights[turn], "--wait")
            pool.terminate()
            self.assert_ends(pool, 0)
        self.assertEqual(self.world.lines("steps"),
                         [f"{x} {n}" for x in nights for n in (1, 2, 3)])

    def test_a_node_refuses_the_clients_of_the_other_version(self):
        nodes = {x: self.node(x) for x in PROGRAMS}
        for one, other in BOTH_WAYS:
            work = "run", f"a-{one}", "--", "echo", "ran"
            got = self.attempt(one, nodes[other], *work)
            self.assertNotEqual(got.code, 0, got.err)
            self.assertEqual(got.out, "")
            self.assertIn("version", got.err)
            self.assertEqual(self.ask(one, "list", f"a-{one}", "-o", "name"),
                             "")
            self.assertEqual(self.attempt(one, nodes[one], *work).out, "ran\n")

    def test_old_members_take_the_units_of_a_new_one_that_is_finishing(self):
        path = self.config([self.world.script(ENDING_RELAY)], work=WORK,
                           pool={"share": "even", "stop": {"finish": "1h"}})
        new = self.start("new", "pool", "-c", path)
        self.await_running(new=4)
        path = self.config(work=WORK, pool={"share": "even", "afresh": False})
        self.start("old", "pool", "-c", path, program=PROGRAMS["old"])
        self.await_members("new", "old")
        new.terminate()
        self.await_text("new", "finishing")
        for work in WORK[1:]:
            self.world.write(f"end-{work}-new", "")
        # That is more than half, although there are still two members.
        self.await_running(new=1, old=3)
        for who in PROGRAMS:
            self.assertEqual(self.ask(who, "members", "-o", "name").split(),
                             ["new", "old"])
        self.world.write(f"end-{WORK[0]}-new", "")
        self.assert_ends(new, 0)
        self.await_running(old=4)


def main():
    old, new, worlds.STORE = sys.argv[1:]
    if worlds.STORE == "soci":
        worlds.STORE, Beside.is_on_soci = "postgres", True
    if not os.path.exists(old):
        sys.exit(f"there is no {old}; build_program makes it from the history")
    worlds.PROGRAM = os.path.abspath(new)
    PROGRAMS.update(old=os.path.abspath(old), new=worlds.PROGRAM)
    only = [] if worlds.STORE == "sqlite" else ["-k", "one_store"]
    unittest.main(argv=[sys.argv[0], "-v", *only])


if __name__ == "__main__":
    main()
