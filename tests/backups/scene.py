# SPDX-License-Identifier: Apache-2.0
"""A fleet at work, and an operator who follows docs/guides/backups.md."""

import base64
import fcntl
import json
import os
import random
import re
import shlex
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import worlds
from readers import Reader, blocks_in, text_of

#: Each unit has a process of its own, whose holder ID is the unit's name.
UNITS = "a", "b"
ALARM = "leasehold.entity/session#alarm:17"

#: A state so large that a backup tool blocks when it writes it to a pipe that
#: nobody reads.
LARGE_STATE = random.Random(1).randbytes(400_000)
#: Reading this many bytes of a dump gets past the table definitions, and into
#: the rows.
HEAD_BYTES = 32_000

#: A job that notes its token with each checkpoint that the store has
#: confirmed.
COUNT = """n=$(cat "${LEASEHOLD_STATE:-/dev/null}")
while n=$((n + 1)); echo $n | leasehold checkpoint put; do
  echo "$LEASEHOLD_TOKEN $n" >>"$OUT/$LEASEHOLD_WORK_ID.steps"
  sleep 0.1
done
exit 1
"""


def sections():
    """The code blocks of the guide, by their headings."""
    _, *parts = re.split(r"(?m)^## (.*)\n", text_of("docs/guides/backups.md"))
    return {x: blocks_in(y) for x, y in zip(parts[::2], parts[1::2])}


class Scene(unittest.TestCase):
    """Each subclass names a section of the guide, with one block for the
    backup and one for the restore."""

    section = ""
    #: The programs that this section of the guide needs, each with its Debian
    #: package.
    tools = {}
    #: The name of the backup file, if the tool also accepts a pipe there.
    stream = ""

    def setUp(self):
        self.world = worlds.World()
        self.addCleanup(self.world.close)
        self.reader = Reader(self.world, {})
        self.addCleanup(self.reader.shell.stdin.close)
        self.export(LEASEHOLD_TIMEOUT="1m")
        self.fleet = []
        #: The highest token seen so far.
        self.highest = 0

    def export(self, **variables):
        for name, value in variables.items():
            self.reader.type(f"export {name}={shlex.quote(str(value))}")

    def use(self, owner, worker=None):
        """Sets the store's URL for the operator, and that for the workers."""
        self.export(LEASEHOLD_STORE=owner)
        self.world.url = worker or owner

    def call(self, *words, given=b"", code=0):
        got = self.world.run("--timeout", "1m", *words, stdin=given)
        self.assertEqual(got.code, code, f"{words}: {got.err}")
        return got.out

    def records(self):
        return {x["work_id"]: x for x in map(
            json.loads, self.call("export").splitlines()[1:-1])}

    # -- the fleet ------------------------------------------------------------

    def steps(self, unit):
        """Returns the (token, checkpoint) pairs that the unit's job has
        noted."""
        return [tuple(map(int, x.split()))
                for x in self.world.lines(f"{unit}.steps")]

    def progress(self):
        return {x: self.steps(x)[-1][1] for x in UNITS}

    def start_fleet(self):
        for unit in UNITS:
            self.world.write(f"{unit}.steps", "")
        command = [self.world.script(COUNT)]
        self.fleet = [self.world.pool(self.world.config(
            command=command, work=[x], pool={"name": x}, schema="check",
            ttl="10m", renew="100ms", timeout="1m"),
            holder=x, args=["--verbose"]) for x in UNITS]
        self.until(lambda: all(map(self.steps, UNITS)))
        self.expect_new(*(self.steps(x)[0][0] for x in UNITS))

    def until(self, condition):
        worlds.wait_for(condition, 20,
                        lambda: "\n".join(x.told() for x in self.fleet))

    def await_work(self):
        """Waits until new checkpoints and renewals succeed."""
        def counts():
            return ([len(self.steps(x)) for x in UNITS]
                    + [len(x.having("renewed")) for x in self.fleet])
        first = counts()
        self.until(lambda: all(x >= y + 2 for x, y in zip(counts(), first)))

    def expect_no_loss(self):
        self.await_work()
        for member in self.fleet:
            self.assertEqual(member.having("lost"), [], member.told())
        for unit in UNITS:
            self.assertEqual(len({x for x, _ in self.steps(unit)}), 1, unit)

    def stop_fleet(self):
        for member in self.fleet:
            self.assertEqual(member.stop(), 0, member.told())

    # -- tokens and records ---------------------------------------------------

    def expect_new(self, *tokens):
        self.assertGreater(min(tokens), self.highest, "a token goes back")
        self.assertEqual(len(set(tokens)), len(tokens), tokens)
        self.highest = max(tokens)

    def draw_tokens(self):
        """Gets new tokens from two commands that leave no record."""
        for words in ("lock", "deploy"), ("run", "deleted"):
            self.expect_new(int(
                self.call(*words, "--", "printenv", "LEASEHOLD_TOKEN")))
        self.call("forget", "deleted", "--yes",
                  "--expect-token", str(self.highest))

    def store(self, work, state):
        self.call("run", work, "--", "leasehold", "checkpoint", "put",
                  given=state)

    def fill(self):
        self.store("large", LARGE_STATE)
        self.store(ALARM, b"at 4000000000000000\n")
        self.call("pause", "--prefix", "paused-")
        self.kept = self.records()
        self.draw_tokens()

    def expect_records(self, least, most):
        """Checks the records that `fill` has made, and that the fleet's
        checkpoints are within these bounds. Returns those checkpoints."""
        found = self.records()
        for work, record in self.kept.items():
            for field in "token", "state":
                self.assertTrue(found[work].get(field) == record.get(field),
                                f"the {field} of {work} has changed")
        self.assertNotIn("later", found)
        self.call("run", "paused-1", "--", "true", code=80)
        counts = {x: int(base64.b64decode(found[x]["state"])) for x in UNITS}
        for unit, count in counts.items():
            # The store may have one more checkpoint than the command has
            # noted.
            self.assertIn(count, range(least[unit], most[unit] + 2), unit)
            if found[unit].get("held"):
                # Break the lease instead of waiting for its ttl.
                self.call("break", unit, "--yes", "--reason", "restored",
                          "--expect-token", str(found[unit]["token"]))
        return counts

    def resume(self, least, most):
        # Draw tokens first, before anything else can advance the store's token
        # counter.
        self.draw_tokens()
        counts = self.expect_records(least, most)
        self.start_fleet()
        for unit, count in counts.items():
            self.assertEqual(self.steps(unit)[0][1], count + 1, unit)

    # -- the guide ------------------------------------------------------------

    def back_up(self):
        """Runs the backup. A tool that can write to a pipe is stalled amid the
        rows, as a large database would stall it, until the fleet has shown
        that it still works."""
        block, _ = sections()[self.section]
        if not self.stream:
            self.reader.follow(block)
            return
        path = Path(self.world.path(self.stream))
        os.mkfifo(path)
        # With a writer of our own, the reader can open the FIFO and reach its
        # end even if the tool fails.
        writer = os.open(path, os.O_RDWR)
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, HEAD_BYTES)
        with ThreadPoolExecutor() as threads, path.open("rb") as pipe:
            typed = threads.submit(self.reader.follow, block)
            typed.add_done_callback(lambda _: os.close(writer))
            try:
                head = pipe.read(HEAD_BYTES)
                self.await_work()
                was_held_up = not typed.done()
            finally:
                rest = pipe.read()
            typed.result()
        self.assertTrue(was_held_up)
        path.unlink()
        path.write_bytes(head + rest)

    def restore(self, is_lost):
        """Runs the guide's commands for the restore. If `is_lost` is set, a
        subclass first deletes or damages the old data."""
        _, block = sections()[self.section]
        self.reader.follow(block)

    def check_database(self):
        """A subclass adds the checks that apply only to its database."""

    def play(self):
        """Backs up beside the fleet, and restores that backup twice."""
        self.fill()
        self.start_fleet()
        least = self.progress()
        self.back_up()
        most = self.progress()
        self.expect_no_loss()
        self.store("later", b"1")
        for is_lost in False, True:
            self.draw_tokens()
            self.stop_fleet()
            self.restore(is_lost)
            block, = sections()["Restore a backup"]
            self.assertIn("tokens jump by", self.reader.follow(block))
            self.check_database()
            self.resume(least, most)
        self.stop_fleet()
