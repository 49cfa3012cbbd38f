# SPDX-License-Identifier: Apache-2.0
"""What the tests of fleets share."""

import collections
import json
import os

import worlds
from worlds import wait_for

ALL_STORES = ("sqlite", "postgres", "mysql", "redis", "etcd")

#: Runs until it is stopped, and then adds one to its checkpoint.
RELAY = """
exec 9>"$OUT/lock-$LEASEHOLD_WORK_ID"
flock -n 9 || echo "$LEASEHOLD_WORK_ID" >>"$OUT/doubled"
n=0; [ -z "$LEASEHOLD_STATE" ] || read -r n <"$LEASEHOLD_STATE"
me="$LEASEHOLD_WORK_ID $LEASEHOLD_HOLDER_ID"
stop() {
  kill -9 $!
  echo "$me $(leasehold checkpoint stop-reason)" >>"$OUT/stops"
  echo $((n + 1)) | leasehold checkpoint put
  exit ${1:-0}
}
sleep 600 9>&- &
trap "stop $1" TERM
echo "$me ${LEASEHOLD_PRIOR_REASON:-none} $n" >>"$OUT/starts"
wait
"""


class FleetTest(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        self.relay = self.world.script(RELAY, "relay.sh")
        self.create_table()

    def tearDown(self):
        self.assertEqual(self.world.lines("doubled"), [])

    def owner_url(self):
        if worlds.STORE != "mysql":
            return self.world.url
        return f"{os.environ['LEASEHOLD_TEST_MYSQL']}?table={self.world.table}"

    def create_table(self):
        self.call("schema", "apply", "-s", self.owner_url())

    def call(self, *args, code=0):
        got = self.world.run(*args)
        self.assertEqual(got.code, code, got.out + got.err + self.told())
        return got

    def document(self, command, *args, code=0):
        got = self.call(command, *args, "-o", "json", code=code).json()
        if worlds.STORE == "sqlite":
            worlds.validate(command, got)
        return got

    def config(self, command=None, top=(), **more):
        more = {"schema": "check", "ttl": "30s", "stop": {"grace": "20s"},
                **more}
        path = self.world.config(command=command or [self.relay], **more)
        settings = {**json.loads(self.world.read(path)), **dict(top)}
        return self.world.write(path, json.dumps(settings))

    def pool(self, holder, command=None, **more):
        return self.world.pool(self.config(command, **more), holder=holder)

    def start(self, holder, *args, program=None):
        """Starts the program in the background. Its messages go to a file
        named `holder`."""
        env = self.world.environment({"LEASEHOLD_STORE": self.world.url,
                                      "LEASEHOLD_HOLDER": holder})
        with open(self.world.path(holder), "w") as log:
            return self.world.spawn([program or worlds.PROGRAM, *args],
                                    env=env, stderr=log, stdout=log)

    def assert_ends(self, process, code):
        self.assertEqual(process.wait(10 * worlds.PATIENCE), code)

    def told(self):
        return "\n".join(x.told() for x in self.world.pools)

    def await_text(self, name, text):
        wait_for(lambda: text in self.world.read(name).decode(), 6,
                 lambda: f"{text!r} in {self.world.read(name)}\n{self.told()}")

    def await_running(self, **wanted):
        """Waits until each holder runs RELAY the wanted number of times."""
        def running():
            starts, stops = (
                collections.Counter(x.split()[1] for x in self.world.lines(f))
                for f in ("starts", "stops"))
            return dict(starts - stops)
        wait_for(lambda: running() == wanted, 10,
                 lambda: f"{running()}\n{self.told()}")

    def await_members(self, *holders):
        wait_for(lambda: self.call("members", "-o", "name").out.split()
                 == list(holders), 10, self.told)
