# SPDX-License-Identifier: Apache-2.0
"""Work that fails again and again, that gets stuck, and that stores too much."""

import json
import os
import time

import worlds
from test_monitor import Endpoint
from worlds import is_alive, wait_for


def with_more(world, path, **more):
    """A copy of a configuration, with more groups."""
    with open(path, encoding="utf-8") as f:
        settings = json.load(f)
    return world.write("more.yaml", json.dumps({**settings, **more}))


class QuarantineTest(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def failing(self, more="", after=3, work=("w",)):
        command = self.world.script(
            f"echo $LEASEHOLD_WORK_ID >>$OUT/tries\n{more}\nexit 7")
        return self.world.config(
            command=[command], work=work, backoff="50ms",
            pool={"quarantine": {"after": after}})

    def tries(self, work="w"):
        return self.world.read("tries").decode().split().count(work)

    def test_outlasts_its_pool_until_an_operator_ends_it(self):
        path = self.failing()
        pool = self.world.pool(path, holder="a")
        told = pool.await_event("quarantined", work="w", failures="3")
        self.assertIn("exited with 7", told["detail"])
        self.assertEqual(pool.stop(), 0)
        pool = self.world.pool(path, holder="b")
        pool.await_event("not_due", detail="it is quarantined")
        self.assertEqual(self.tries(), 3)
        shown = self.world.show()
        self.assertEqual((shown["state"], shown["condition"]),
                         ("free", "quarantined"))
        got = self.world.run("break", "w", "--yes", "--expect-token",
                             told["token"], "--reason", "repaired")
        self.assertEqual(got.code, 0, got.err)
        pool.await_event("quarantined", work="w")
        self.assertEqual(self.tries(), 6)
        # The successor is told of the failure, not of a stop.
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(self.world.show()["exit"], "abandoned")

    def test_new_state_starts_the_count_again(self):
        # Each third run gets further; all others store what they found.
        path = self.failing(
            "n=$(wc -l <$OUT/tries)\n"
            "echo $((n / 3)) | leasehold checkpoint put || exit 9\n"
            "[ $n -lt 9 ] || exit 0", after=4)
        pool = self.world.pool(path, holder="a")
        pool.await_event("released", work="w", exit="finished", limit=20)
        self.assertEqual(pool.having("quarantined"), [])
        self.assertEqual(pool.stop(), 0)

    def test_others_run_in_its_place(self):
        command = self.world.script(
            "[ $LEASEHOLD_WORK_ID = good ] || exit 7\nexec sleep 1000")
        path = self.world.config(
            command=[command], work=("bad", "worse", "good"), backoff="50ms",
            pool={"quarantine": {"after": 1}, "max-held": 1})
        pool = self.world.pool(path, holder="a")
        pool.await_event("quarantined", work="worse")
        pool.await_event("acquired", work="good")
        self.assertEqual(len(pool.having("quarantined")), 2)
        self.assertEqual(pool.stop(), 0)

    def test_what_cannot_start_here_may_run_elsewhere(self):
        def start(holder, command):
            return self.world.pool(self.world.config(
                command=[command], backoff="50ms", idle="50ms",
                pool={"quarantine": {"after": 2}}), holder=holder)
        broken = start("a", self.world.write("broken", "#!/no/such/shell\n",
                                             0o755))
        broken.await_event("backoff", count=3)
        other = start("b", self.world.script("exec sleep 1000"))
        other.await_event("acquired")
        self.assertEqual(broken.having("quarantined"), [])
        for pool in broken, other:
            self.assertEqual(pool.stop(), 0)

    def test_is_seen_from_outside(self):
        path = self.failing(after=1, work=("w", "x"))
        path = with_more(self.world, path, http={"listen": "127.0.0.1:0"})
        pool = self.world.pool(path, holder="a")
        web = Endpoint(pool)
        pool.await_event("quarantined", work="w")
        pool.await_event("quarantined", work="x")
        self.assertEqual(
            web.metric("leasehold_slots", pool="p", state="quarantined"), 2)
        unit = web.status()["pools"][0]["work"][0]
        self.assertEqual(unit["state"], "quarantined")
        self.assertIn("exited with 7", unit["problem"])
        self.assertEqual(pool.stop(), 0)


class ProgressTest(worlds.ProgramTest):
    def test_work_without_a_checkpoint_is_stopped_and_given_back(self):
        command = self.world.script(
            "echo $$ >>$OUT/pids\n"
            "for i in 1 2 3 4 5 6; do\n"
            "  echo $i | leasehold checkpoint put; sleep 0.9\n"
            "done\n"
            "exec sleep 1000")
        path = self.world.config(command=[command], backoff="1m",
                                 stop={"grace": "1h"},
                                 pool={"progress": {"within": "4s"}})
        pool = self.world.pool(path, holder="a")
        pool.await_event("no_progress", work="w", within="4s")
        # Not while it went on.
        stored = pool.having("checkpointed")
        self.assertEqual(self.world.show()["state_bytes"], 2, stored)
        back = pool.await_event("backoff", work="w")
        self.assertIn("progress.within", back["detail"])
        self.assertEqual(pool.having("killed"), [])
        self.assertFalse(is_alive(int(self.world.read("pids"))))
        self.assertEqual(self.world.show()["exit"], "abandoned")
        self.assertEqual(pool.stop(), 0)

    def test_it_must_be_longer_than_the_interval_of_checkpoints(self):
        path = self.world.config(
            command=["true"], pool={"progress": {"within": "1s"},
                                    "checkpoint": {"min-interval": "2s"}})
        got = self.world.run("config", "check", "-c", path)
        self.assertEqual(got.code, 78)
        self.assertIn("progress.within (1s) must be longer than "
                      "checkpoint.min-interval (2s)", got.err)


class MinIntervalTest(worlds.ProgramTest):
    def test_checkpoints_that_come_too_soon_wait_and_the_last_counts(self):
        path = self.world.config(
            command=self.worker("burst", *"12345"), ttl="20s", renew="1s",
            pool={"checkpoint": {"min-interval": "3s"}})
        pool = self.world.pool(
            with_more(self.world, path, log={"level": "debug"}), holder="a")
        took, *stored = wait_for(lambda: self.world.lines("burst"), 10,
                                 pool.told)[0].split()
        self.assertEqual(stored, ["True"] * 5)
        self.assertEqual(self.world.run("checkpoint", "get", "w").out, "5")
        pool.await_event("checkpointed", count=2)
        self.assertEqual(len(pool.having("checkpointed")), 2)
        self.assertGreaterEqual(float(took), 3)
        self.assertEqual(pool.stop(), 0)

    def test_the_last_state_before_a_stop_does_not_wait(self):
        command = self.world.script(
            "echo first | leasehold checkpoint put\n"
            "trap 'echo last | leasehold checkpoint put; exit 0' TERM\n"
            "touch $OUT/ready\n"
            "while :; do sleep 0.05; done")
        path = self.world.config(
            command=[command], ttl="60s", renew="10s", stop={"grace": "20s"},
            pool={"checkpoint": {"min-interval": "15s"}})
        pool = self.world.pool(path, holder="a")
        wait_for(lambda: os.path.exists(self.world.path("ready")), 10,
                 pool.told)
        wait_for(lambda: self.world.show()["state_bytes"] == 6, 10, pool.told)
        start = time.monotonic()
        self.assertEqual(pool.stop(), 0)
        # It would be 15 s.
        self.assertLess(time.monotonic() - start, 14)
        self.assertEqual(self.world.show()["state_bytes"], 5)
