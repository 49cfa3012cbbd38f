# SPDX-License-Identifier: Apache-2.0
"""Many leases are lost, and the end of each window ends all of its work.

LEASEHOLD_TEST_LOSSES says how many; the default is for every day.
"""

import contextlib
import os
import sqlite3
import subprocess
import time

import worlds
from worlds import wait_for

TOTAL = int(os.environ.get("LEASEHOLD_TEST_LOSSES", "12"))
AT_ONCE = 6 if TOTAL < 100 else 12

# Three generations that ignore what can be ignored.
FAMILY = """trap '' TERM INT HUP
echo $$ >"$OUT/leader-$LEASEHOLD_WORK_ID.new"
sh -c 'sleep 1000 & sleep 1000 & while :; do sleep 1; done' &
sh -c 'while :; do sleep 0.1; done' &
mv "$OUT/leader-$LEASEHOLD_WORK_ID.new" "$OUT/leader-$LEASEHOLD_WORK_ID"
while :; do sleep 1; done
"""


def living_groups():
    """Process groups with a member that lives, and how many they have."""
    found = {}
    for pid in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            with open(f"/proc/{pid}/stat") as f:
                fields = f.read().rpartition(")")[2].split()
            if fields[0] not in "ZX":
                group = int(fields[2])
                found[group] = found.get(group, 0) + 1
    return found


class Losses(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def setUp(self):
        super().setUp()
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        self.script = self.world.script(FAMILY)

    def start(self, work):
        return self.world.spawn(
            [worlds.PROGRAM, "run", work, "--ttl", "10s", "--renew", "1s",
             "--grace", "1h", "--", self.script],
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url}),
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=open(self.world.path("err-" + work), "wb"))

    def steal_all(self, works):
        """Gives the leases away; when they would have ended, by work ID."""
        names = ", ".join(f"'{work}'" for work in works)
        if worlds.STORE == "postgres":
            got = subprocess.run(
                ["psql", "-qtA", "-F", " ", "-v", "ON_ERROR_STOP=1", "-c",
                 f"with old as (select work_id, expires_at from "
                 f"{self.world.table} where work_id in ({names}) for update) "
                 f"update {self.world.table} t set holder_id = 'thief', "
                 f"fencing_token = nextval('{self.world.table}_seq'), "
                 f"expires_at = now() + interval '1 hour' from old where t.work_id = old.work_id "
                 f"returning old.work_id, extract(epoch from old.expires_at)",
                 os.environ["LEASEHOLD_TEST_POSTGRES"]],
                check=True, capture_output=True, text=True)
            return {work: float(at) for work, at in
                    (line.split() for line in got.stdout.splitlines())}
        with contextlib.closing(sqlite3.connect(
                self.world.path("leases.db"), timeout=5,
                isolation_level=None)) as db:
            db.execute("begin immediate")
            found = db.execute(
                f"select work_id, expires_at from {self.world.table} "
                f"where work_id in ({names})").fetchall()
            later = int((time.time() + 3600) * 1e6)
            db.execute(
                f"update {self.world.table} set holder_id = 'thief', "
                f"fencing_token = fencing_token + 1000, expires_at = {later} "
                f"where work_id in ({names})")
            db.execute("commit")
        return {work: at / 1e6 for work, at in found}

    def lose(self, works):
        runs = {work: self.start(work) for work in works}
        leaders = {work: int(wait_for(
            lambda work=work: self.world.read("leader-" + work), 20,
            lambda work=work: f"{work}: {self.world.read('err-' + work)}"))
            for work in works}
        families = {work: living_groups().get(leader, 0)
                    for work, leader in leaders.items()}
        ends = self.steal_all(works)
        for work, end in sorted(ends.items(), key=lambda x: x[1]):
            time.sleep(max(0, end - time.time()))
            # Only the window can end it, as the grace period is an hour.
            wait_for(lambda work=work: leaders[work] not in living_groups(),
                     2, f"the end of {work}")
        codes = [run.wait(50) for run in runs.values()]
        self.assertEqual(len(ends), len(works))
        self.assertEqual(codes, [79] * len(works))
        self.assertGreaterEqual(min(families.values()), 3)

    def test_the_end_of_the_window_ends_every_process(self):
        for first in range(0, TOTAL, AT_ONCE):
            works = [f"w{i}" for i in range(first, min(first + AT_ONCE, TOTAL))]
            self.lose(works)
