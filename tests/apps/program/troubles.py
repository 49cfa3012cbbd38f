# SPDX-License-Identifier: Apache-2.0
"""A fleet of 3 members and 40 units, with trouble of each kind."""

import json
import time

import fleets
from worlds import wait_for

WORK = r"""
case $LEASEHOLD_WORK_ID in
  billing) exit 4;;
  import) exit 11;;
  report) exit 0;;
  shard-*) n=${LEASEHOLD_WORK_ID#shard-}
    echo "{\"done\": $((n * 137)), \"total\": 5000}" |
      leasehold checkpoint put;;
esac
exec sleep 600
"""

LIMITS = {"node-a": 10, "node-b": 17, "node-c": 7}
HOUR_MS = 3600 * 1000


class TroubledFleet(fleets.FleetTest):
    """`export` failed last night and has succeeded since, `import` has failed
    for good, `billing` is quarantined, `report` paused and `backup` late.
    There is room for all but one of the 35 shards."""

    def plant(self):
        self.call("run", "backup", "--at-most-every", "20h", "--", "true")
        self.call("run", "export", "--holder", "cron-1", "--", "true")
        self.call("run", "report", "--", "true")
        self.call("pause", "--prefix", "report", "--reason", "quarter close")
        ago = 48 * HOUR_MS * 1000
        self.world.sql(
            f"update {self.world.table} set acquired_at = acquired_at - {ago},"
            f" updated_at = updated_at - {ago} where work_id = 'backup'")
        night = int(time.time() * 1000) - 9 * HOUR_MS
        self.world.sql(
            f"update {self.world.table} set past_runs = '\n1\tabandoned\t"
            "exit=28&detail=the command exited with 28\t\t"
            f"{night - HOUR_MS}\t{night}\t\t\tcron-1' "
            "where work_id = 'export'")
        command = [self.world.script(WORK)]
        for holder, limit in LIMITS.items():
            path = self.config(command, rerun="1h", pool={
                "name": "shards", "max-held": limit,
                "work": {"range": "shard-{1..35}"}})
            settings = json.loads(self.world.read(path))
            if holder == "node-c":
                settings["pools"].append({
                    "name": "jobs", "quarantine": {"after": 2},
                    "work": {"list": ["billing", "import", "report"]},
                    "run": {"command": command,
                            "exit-codes": {"permanent": [11]}}})
            self.world.pool(self.world.write(path, json.dumps(settings)),
                            holder=holder)
        wanted = ("40 units: 1 quarantined, 1 failing, 1 uncovered, 1 late, "
                  "1 paused, 34 running, 1 idle")
        wait_for(lambda: wanted in self.call("top").out, 20,
                 lambda: self.call("top").out + self.told())
        shards = {f"shard-{n}" for n in range(1, 36)}
        self.uncovered, = shards - set(
            self.call("list", "-o", "name").out.split())

    def serve(self, url=None):
        """Starts a node that runs no pool. Returns the address of its page."""
        self.start("page", "node", "--http", "127.0.0.1:0", "--log-format",
                   "json", "-s", url or self.world.url)
        self.await_text("page", "http_listening")
        return "http://" + next(json.loads(x)["address"]
                                for x in self.world.lines("page")
                                if "http_listening" in x)
