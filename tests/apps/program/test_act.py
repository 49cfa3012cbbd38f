# SPDX-License-Identifier: Apache-2.0
"""verify, break, forget, sweep, watch, and checkpoint from outside of a run."""

import json
import os
import select
import signal
import subprocess
import time

import worlds
from worlds import wait_for


class Act(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def setUp(self):
        super().setUp()
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    def row(self, work, *, left=3600, age=0, number=7, holder="node-b",
            exit_mode=None, state=b""):
        """A lease as if somebody had left it so."""
        def at(seconds):
            if worlds.STORE == "postgres":
                return f"now() + interval '{seconds} seconds'"
            return str(int((time.time() + seconds) * 1e6))
        blob = ("null" if not state else f"'\\x{state.hex()}'"
                if worlds.STORE == "postgres" else f"x'{state.hex()}'")
        mode = f"'{exit_mode}'" if exit_mode else "null"
        self.world.sql(
            f"insert into {self.world.table} (work_id, holder_id, "
            "fencing_token, expires_at, exit_mode, prev_exit_mode, "
            "acquired_at, updated_at, checkpoint) values "
            f"('{work}', '{holder}', {number}, {at(left)}, {mode}, 'none', "
            f"{at(-age)}, {at(-age)}, {blob})")
        # Their numbers come from nowhere: let new ones be greater.
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    def refuses(self, code, words, *args, **more):
        got = self.world.run(*args, **more)
        self.assertEqual((got.code, got.out), (code, ""), got.err)
        for word in words:
            self.assertIn(word, got.err)
        return got

    # -- verify ---------------------------------------------------------------

    def test_verify(self):
        self.row("w")
        self.row("lapsed", left=-5)
        self.row("free", left=-5, exit_mode="finished")
        got = self.world.run("verify", "w", "7")
        self.assertEqual((got.code, got.out, got.err), (0, "", ""))
        self.refuses(1, ["token 6 is not current", "node-b"], "verify", "w",
                     "6")
        self.refuses(1, ["lapsed"], "verify", "lapsed", "7")
        self.refuses(1, ["free"], "verify", "free", "7")
        self.refuses(1, ["has no lease in"], "verify", "none", "7")
        self.refuses(64, ["token"], "verify", "w", "seven")
        self.assertEqual(self.world.run("verify", "w", "6", "-q").err, "")
        documents = [self.world.run("verify", "w", token, "-o", "json").json()
                     for token in ("7", "6")]
        worlds.validate("verify", *documents)
        self.assertEqual([x["current"] for x in documents], [True, False])

    # -- break ----------------------------------------------------------------

    def test_break_needs_the_token_a_reason_and_a_yes(self):
        self.row("w")
        self.refuses(64, ["--reason"], "break", "w", "--expect-token", "7")
        self.refuses(64, ["--expect-token"], "break", "w", "--reason", "r")
        self.refuses(64, ["held by", "--yes"], "break", "w", "--expect-token",
                     "7", "--reason", "r")
        self.refuses(77, ['"w" is held by "node-b" (token 7)', "token 6",
                          "leasehold show w"],
                     "break", "w", "--expect-token", "6", "--reason", "r",
                     "--yes")
        self.assertEqual(self.world.show("w")["token"], 7)
        self.row("free", left=-5, exit_mode="finished", number=8)
        self.refuses(1, ["nothing to break"], "break", "free",
                     "--expect-token", "8", "--reason", "r", "--yes")
        self.refuses(1, ["has no lease"], "break", "none", "--expect-token",
                     "8", "--reason", "r", "--yes")

    def test_break(self):
        self.row("w", state=b"half")
        self.row("lapsed", left=-5, number=8)
        got = self.world.run("break", "w", "--expect-token", "7", "--reason",
                             "node-b burnt", "--yes")
        self.assertEqual(got.code, 0, got.err)
        before, after = got.out.splitlines()[1:]
        self.assertRegex(before, r"^before +w +held +node-b +7 ")
        self.assertRegex(after, r"^after +w +lapsed +node-b +\d+ ")
        self.assertRegex(got.err, r"(?m)^\S+ info +broken work=w "
                         r'holder=node-b token=7 by=\S+ reason="node-b burnt"')
        self.assertIn('"node-b" may still be running; its writes under token '
                      "7 are refused from now on", got.err)
        shown = self.world.show("w")
        self.assertGreater(shown["token"], 8)
        self.assertEqual(shown["state_bytes"], 4)
        # Twice is once.
        self.refuses(77, ["lapsed"], "break", "w", "--expect-token", "7",
                     "--reason", "r", "--yes")
        got = self.world.run("break", "lapsed", "--expect-token", "8",
                             "--reason", "r", "--yes", "-q", "-o", "json",
                             "--log-format", "json")
        document = got.json()
        worlds.validate("break", document)
        self.assertEqual(document["before"]["token"], 8)
        self.assertEqual(json.loads(got.err)["event"], "broken")

    def test_break_does_not_wait_for_work_of_another_store(self):
        # break looks at the whole machine, where other tests run.
        work = os.path.basename(self.world.folder)
        for holder, waits in ("node-a", False), ("node-b", True):
            self.row(work, left=2)
            other = self.world.spawn(
                ["sleep", "60"], env=self.world.environment({
                    "LEASEHOLD_WORK_ID": work, "LEASEHOLD_TOKEN": "7",
                    "LEASEHOLD_HOLDER_ID": holder,
                    "LEASEHOLD_PRIOR_EXIT": "none"}))
            got = self.world.run("break", work, "--expect-token", "7",
                                 "--reason", "r", "--yes")
            self.assertEqual(got.code, 0, got.err)
            self.assertEqual("waiting" in got.err, waits, got.err)
            other.kill()
            other.wait()
            self.world.sql(f"delete from {self.world.table}")

    def test_break_fences_a_holder_that_lives(self):
        config = self.world.config(
            command=self.worker("heartbeat", "put"), ttl="60s", renew="1s")
        first = self.world.pool(config, holder="a")
        token = int(first.await_event("acquired")["token"])
        wait_for(lambda: self.world.read("puts"), 10, first.told)
        got = self.world.run("break", "w", "--expect-token", str(token),
                             "--reason", "test", "--yes")
        self.assertEqual(got.code, 0, got.err)
        # It may take its own work up again, but under another token.
        lost = first.await_event("lost")
        self.assertEqual(lost["work"], "w")
        again = first.await_event("takeover")
        self.assertGreater(int(again["token"]), token)
        self.assertEqual(again["prior"], "expired")
        self.assertEqual(again["prior_holder"], "a")

    # -- forget and sweep -----------------------------------------------------

    def test_forget(self):
        self.row("held")
        self.row("lapsed", left=-5, number=8)
        args = ("forget", "lapsed", "--expect-token", "8")
        self.refuses(64, ["deletes its record", "--yes"], *args)
        self.refuses(77, ["token 9"], "forget", "lapsed", "--expect-token",
                     "9", "--yes")
        self.refuses(75, ["leasehold break held --expect-token 7"],
                     "forget", "held", "--expect-token", "7", "--yes")
        got = self.world.run(*args, "--yes", "-o", "json")
        self.assertEqual(got.code, 0, got.err)
        worlds.validate("forget", got.json())
        self.refuses(1, ["has no lease"], *args, "--yes")
        self.assertEqual(self.world.run("list", "-o", "name").out, "held\n")

    def test_sweep(self):
        day = 24 * 3600
        for i, work in enumerate(("retired", "lapsed", "free", "held", "new")):
            self.row(work, number=i + 1, age=0 if work == "new" else 40 * day,
                     left=day if work == "held" else -day,
                     exit_mode={"retired": "retired", "new": "retired",
                                "free": "finished"}.get(work))
        def names(*args):
            return self.world.run(*args, "-o", "name").out.split()
        self.assertEqual(names("sweep", "--older", "30d", "--dry-run"),
                         ["retired"])
        self.assertEqual(names("sweep", "--older", "30d", "--dry-run",
                               "--include-expired"), ["lapsed", "retired"])
        dry = self.world.run("sweep", "--older", "30d", "--dry-run", "-o",
                             "json").json()
        worlds.validate("sweep", dry)
        self.assertEqual(dry, {"deleted": 1, "dry_run": True})
        self.refuses(64, ["--yes"], "sweep", "--older", "30d")
        for bad in "30", "0", "-1d", "":
            self.refuses(64, ["--older"], "sweep", f"--older={bad}", "--yes")
        self.assertEqual(len(names("list")), 5)
        got = self.world.run("sweep", "--older", "30d", "--yes")
        self.assertEqual((got.code, got.out), (0, ""))
        self.assertRegex(got.err, r"^1 lease deleted from \w+://\S+\n$")
        got = self.world.run("sweep", "--older", "30d", "--include-expired",
                             "--yes", "-o", "json")
        self.assertEqual(got.json(), {"deleted": 1, "dry_run": False})
        self.assertEqual(names("list"), ["free", "held", "new"])

    def test_what_deletes_says_where(self):
        commands = (("sweep", "--older", "1s"),
                    ("forget", "lapsed", "--expect-token", "7"),
                    ("break", "held", "--expect-token", "8", "--reason", "x"))
        self.row("lapsed", left=-5)
        self.row("held", number=8)
        for command in commands:
            self.refuses(64, ["--yes", "://"], *command)
            got = self.world.run(*command, "--yes")
            self.assertEqual(got.code, 0, got.err)
            self.assertIn("://", got.err)

    # -- checkpoints ----------------------------------------------------------

    def test_checkpoints_from_outside(self):
        self.row("lapsed", left=-5, state=b"line\n\x00\xff")
        self.row("held", number=8, state=b"old")
        self.row("free", number=9, left=-5, exit_mode="finished")
        got = subprocess.run(
            [worlds.PROGRAM, "checkpoint", "get", "lapsed", "-s",
             self.world.url], capture_output=True,
            env=self.world.environment({}))
        self.assertEqual((got.returncode, got.stdout), (0, b"line\n\x00\xff"))
        self.refuses(1, [], "checkpoint", "get", "free")
        self.refuses(1, ["has no lease"], "checkpoint", "get", "none")
        put = ("checkpoint", "put")
        self.refuses(64, ["--expect-token"], *put, "lapsed", stdin=b"new")
        self.refuses(77, ["token 8"], *put, "lapsed", "--expect-token", "8",
                     stdin=b"new")
        self.refuses(77, ["overwrite", "--holder node-b"], *put, "held",
                     "--expect-token", "8", stdin=b"new")
        self.refuses(77, ["expected"], *put, "held", "--expect-token", "8",
                     "--holder", "node-c", stdin=b"new")
        got = self.world.run(*put, "free", "--expect-token", "9", stdin=b"new")
        self.assertEqual(got.code, 0, got.err)
        self.assertEqual(self.world.show("free")["exit"], "finished")
        self.refuses(65, ["is empty"], *put, "lapsed", "--expect-token", "7",
                     stdin=b"")
        before = {x: self.world.show(x) for x in ("lapsed", "held")}
        for args in (("lapsed", "--expect-token", "7"),
                     ("held", "--expect-token", "8", "--holder", "node-b")):
            got = self.world.run(*put, *args, stdin=b"new")
            self.assertEqual((got.code, got.out, got.err), (0, "", ""))
            self.assertEqual(
                self.world.run("checkpoint", "get", args[0]).out, "new")
        for work, old in before.items():
            new = self.world.show(work)
            # Nothing was extended, or revived.
            for field in "state", "expires_at", "token":
                self.assertEqual(new[field], old[field])
        got = self.world.run(*put, "lapsed", "--expect-token", "7", "--empty")
        self.assertEqual(got.code, 0)
        self.assertIsNone(self.world.show("lapsed")["state_bytes"])

    # -- watch ----------------------------------------------------------------

    def watch(self, *args):
        process = self.world.spawn(
            [worlds.PROGRAM, "watch", "--interval", "50ms", *args],
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url}),
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.stderr.close)
        return process

    def test_watch(self):
        self.row("w")
        process = self.watch("-o", "ndjson")
        seen = []

        def next_event():
            document = json.loads(process.stdout.readline())
            seen.append(document)
            return document["event"], document["work_id"], document["state"]
        self.assertEqual(next_event(), ("found", "w", "held"))
        self.row("x", number=8)
        self.assertEqual(next_event(), ("acquired", "x", "held"))
        self.assertEqual(self.world.run(
            "break", "w", "--expect-token", "7", "--reason", "r",
            "--yes").code, 0)
        self.assertEqual(next_event(), ("lapsed", "w", "lapsed"))
        token = str(self.world.show("w")["token"])
        self.assertEqual(self.world.run(
            "forget", "w", "--expect-token", token, "--yes").code, 0)
        self.assertEqual(next_event(), ("deleted", "w", "lapsed"))
        # As `break` leaves it for a moment: nobody has acquired it.
        self.world.sql(f"update {self.world.table} set fencing_token = 9")
        self.row("y", number=10)
        self.assertEqual(next_event(), ("acquired", "y", "held"))
        self.world.sql(f"delete from {self.world.table} where work_id = 'y'")
        self.assertEqual(next_event(), ("deleted", "y", "held"))
        self.world.sql(f"update {self.world.table} set exit_mode = 'retired'")
        self.assertEqual(next_event(), ("released", "x", "retired"))
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(50), 0)
        self.assertEqual(process.stderr.read(), b"")
        worlds.validate("watch", *seen)

    def test_watch_for_people(self):
        self.row("w")
        self.row("x1", number=1)
        process = self.watch("--changes-only", "x")
        self.row("w2", number=8)
        # What was there at its first look is no change.
        last = 9
        self.row("x9", number=9)
        while not select.select([process.stdout], [], [], 0.2)[0]:
            last += 1
            self.row(f"x{last}", number=last)
        line = ""
        while f" x{last} " not in line:
            line = process.stdout.readline().decode()
            self.assertRegex(line, r"^\S+Z acquired  x(?!1 )(\d+)  node-b  "
                                   r"token \1  \S+ left\n$")
        # Nobody reads any more, and nothing happens: it ends all the same.
        process.stdout.close()
        self.assertEqual(process.wait(50), 0)
        self.assertEqual(process.stderr.read(), b"")
        self.refuses(64, ["--interval 1ms", "50ms"], "watch", "--interval",
                     "1ms")
