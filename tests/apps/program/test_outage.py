# SPDX-License-Identifier: Apache-2.0
"""The store does not answer for a while."""

import collections
import concurrent.futures
import json
import os
import signal
import socket
import subprocess
import sys

import worlds
from worlds import descendants, is_alive, now, wait_for

LOCK = """
import sqlite3, sys
db = sqlite3.connect(sys.argv[1], isolation_level=None, timeout=5)
db.execute("begin exclusive")
print("locked", flush=True)
sys.stdin.read()
"""


def server(command):
    subprocess.run([os.environ["LEASEHOLD_TEST_POSTGRES_SERVER"], command],
                   check=True, timeout=200, stdout=subprocess.DEVNULL)


class Outage(worlds.ProgramTest):
    stores = ("sqlite", "postgres")
    alone = True

    # -- the ways in which a store goes away ----------------------------------

    def silence(self):
        if worlds.STORE == "postgres":
            self.addCleanup(server, "thaw")
            server("freeze")
        else:
            self.lock = self.world.spawn(
                [sys.executable, "-c", LOCK, self.world.path("leases.db")],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            self.assertEqual(self.lock.stdout.readline(), b"locked\n")

    def end_silence(self):
        if worlds.STORE == "postgres":
            server("thaw")
        else:
            self.lock.stdin.close()
            self.lock.wait(50)
            self.lock.stdout.close()

    # -- what the work went through -------------------------------------------

    def start(self, *how, **timing):
        config = self.world.config(
            command=self.worker("heartbeat", "put", *how), timeout="500ms",
            **timing)
        # Otherwise a put would retry until the outage is over.
        pool = self.world.pool(config, holder="a",
                               env={"LEASEHOLD_TIMEOUT": "1s"})
        pool.await_event("acquired")
        wait_for(lambda: len(self.puts()) >= 2, 10, "checkpoints")
        # A busy machine may have had an outage of its own.
        wait_for(lambda: len(pool.having("store_down"))
                 == len(pool.having("store_up")), 10, pool.told)
        return pool

    def starts(self):
        return [line.split() for line in
                self.world.lines("starts")]

    def puts(self):
        return [(float(a), float(b), int(code)) for a, b, code in
                (line.split() for line in
                 self.world.lines("puts"))]

    def await_refusal(self, begin):
        wait_for(lambda: [x for x in self.puts() if x[0] > begin], 10,
                 "a refused put")

    def outlive(self, pool, down, begin, end):
        """The work went on as if nothing had been: checkpoints were refused
        from `begin` on, other calls maybe from `down` on."""
        wait_for(lambda: [x for x in self.puts() if x[0] > end and x[2] == 0],
                 5, "a checkpoint after the outage")
        pool.await_event("store_up")
        self.assertEqual(len(self.starts()), 1)
        # A put gives up before the store is back.
        during = [x for x in self.puts() if begin < x[0] and x[1] < end]
        self.assertTrue(during)
        self.assertEqual({code for *_, code in during}, {69})
        self.assertEqual(pool.having("lost"), [])
        self.assertEqual(len(pool.having("acquired")), 1)
        self.assert_told_once(pool, down, end)
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(self.world.show()["exit"], "abandoned")

    def assert_told_once(self, pool, begin, end):
        """A busy machine may have had outages of its own before and after."""
        told = [x for x in pool.having("store_down") if begin <= x["at"] <= end]
        self.assertEqual(len(told), 1, pool.told())

    # -- tests ----------------------------------------------------------------

    def test_a_short_silence_harms_nothing(self):
        pool = self.start(ttl="16s", renew="1s")
        down = now()
        self.silence()
        begin = now()
        pool.await_event("store_down")
        # Long enough for several renewals to fail.
        wait_for(lambda: now() > begin + 3, 5, "")
        self.await_refusal(begin)
        end = now()
        self.end_silence()
        self.outlive(pool, down, begin, end)

    def test_the_log_sums_up_the_low_windows_of_one_stall(self):
        pool = self.world.pool(self.world.config(
            command=["sleep", "999"], work=map(str, range(20)), ttl="8s",
            renew="200ms"))
        pool.await_event("acquired", count=20)
        self.silence()
        pool.await_event("lost", count=20)
        self.end_silence()
        pool.await_event("windows_settled", low="20")
        self.assertEqual([x["leases"] for x in pool.having("window_low")][-9:],
                         [*"12345678", "16"])

    def test_a_long_silence_ends_the_work_in_time(self):
        ttl = 4.0
        pool = self.start("stubborn", ttl="4s", renew="1s")
        token = int(pool.having("acquired")[0]["token"])
        group = descendants(pool.pid)
        first = self.starts()[0]
        down = now()
        self.silence()
        lost = pool.await_event("lost", limit=ttl + 1)
        self.assertEqual(lost["reason"], "lease_window_exhausted")
        leader = int(first[5])
        wait_for(lambda: not is_alive(leader), 1, "the worker is gone")
        members = [pid for pid in group if self.is_member(pid, leader)]
        self.assertEqual(members, [])
        # Failed renewals alone lose nothing: the last checkpoint's window lasts.
        stored = [start for start, _, code in self.puts() if code == 0]
        self.assertGreater(lost["at"], max(stored, default=0) + ttl / 2)
        end = now()
        self.end_silence()
        took = pool.await_event("takeover", limit=10)
        self.assertEqual((took["prior"], took["prior_holder"]),
                         ("expired", "a"))
        self.assertGreater(int(took["token"]), token)
        wait_for(lambda: len(self.starts()) == 2, 5, "the second run")
        self.assertEqual(self.starts()[1][3], "expired")
        self.assert_told_once(pool, down, end)
        self.assertEqual(pool.stop(), 0)

    def test_term_in_a_silence(self):
        grace, cleanup = 2.0, 1.0
        pool = self.start(ttl="10s", renew="1s", cleanup="1s")
        self.silence()
        pool.await_event("store_down")
        group = descendants(pool.pid)
        pool.send(signal.SIGTERM)
        self.assertEqual(pool.await_end(grace + cleanup + 1), 69, pool.told())
        self.assertFalse([pid for pid in group if is_alive(pid)])
        # Whoever comes next has to wait, and is told how long.
        told = pool.having("release_failed")
        self.assertEqual(len(told), 1, pool.told())
        self.assertEqual(
            (told[0]["level"], told[0]["pool"], told[0]["work"],
             told[0]["token"]),
            ("warn", "p", "w", pool.having("acquired")[0]["token"]))
        self.assertRegex(told[0]["left"], r"^\d(\.\d)?s$")
        self.assertTrue(told[0]["detail"])
        self.assertEqual(pool.events[-1]["event"], "stopped")
        self.end_silence()
        # It could not be released and ends by itself, unless a frozen server
        # had the request already.
        self.assertIn(self.world.show()["exit"], (None, "abandoned")
                      if worlds.STORE == "postgres" else (None,))

    def test_a_last_state_waits_beyond_the_time_limit(self):
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        state = self.world.path("state")
        with open(self.world.path("said"), "w") as said:
            process = self.world.spawn(
                [worlds.PROGRAM, "run", "w", "-s", self.world.url, "--ttl",
                 "5m", "--time-limit", "6s", "--state-out", state, "--", "sh",
                 "-c", 'echo all >"$0"; cat', state],
                env=self.world.environment({}), stdin=subprocess.PIPE,
                stderr=said)
        wait_for(lambda: self.world.read("state"), 10, "its start")
        limit = now() + 6
        self.silence()
        process.stdin.close()
        wait_for(lambda: b"waiting for the store" in self.world.read("said")
                 and now() > limit, 10, "the time limit")
        self.end_silence()
        self.assertEqual(process.wait(100), 0, self.world.read("said"))
        self.assertEqual(self.world.run("checkpoint", "get", "w").out, "all\n")

    def test_term_does_not_wait_for_calls_to_a_silent_store(self):
        config = self.world.config(
            command=self.worker("heartbeat", "put"), ttl="1000s",
            renew="1s", cleanup="1s", timeout="500s")
        pool = self.world.pool(config, holder="a")
        pool.await_event("acquired")
        self.silence()
        self.assertEqual(pool.stop(), 69, pool.told())
        self.assertEqual(len(pool.having("release_failed")), 1, pool.told())
        self.end_silence()

    def test_a_second_term_in_a_silence_names_the_lease_too(self):
        pool = self.start("stubborn", ttl="10s", renew="1s",
                          stop={"grace": "8s"})
        self.silence()
        pool.await_event("store_down")
        pool.send(signal.SIGTERM)
        first = pool.await_event("stopping")["at"]
        wait_for(lambda: now() > first + 1.2, 5, "a second")
        pool.send(signal.SIGTERM)
        self.assertEqual(pool.await_end(5), 1, pool.told())
        self.assertEqual(len(pool.having("release_failed", work="w")), 1,
                         pool.told())
        self.end_silence()

    def is_member(self, pid, group):
        try:
            return os.getpgid(pid) == group and is_alive(pid)
        except ProcessLookupError:
            return False


class SilentServer(worlds.ProgramTest):
    """It accepts, and says nothing: threads still connect when we end."""

    def setUp(self):
        super().setUp()
        # The kernel accepts; nobody needs to.
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=1000)
        self.addCleanup(self.listener.close)
        port = self.listener.getsockname()[1]
        self.urls = [f"{scheme}://u:p@127.0.0.1:{port}/0"
                     for scheme in ("postgresql", "mysql", "redis")]

    def many(self, call, *args):
        """How calls end on each kind of server, several at once."""
        with concurrent.futures.ThreadPoolExecutor(4) as threads:
            return collections.Counter(threads.map(call, 4 * args))

    def test_commands_end_with_their_code(self):
        for command, *more in ("list",), ("run", "w", "--", "true"):
            self.assertEqual(self.many(lambda url: self.world.run(
                command, "-s", url, "--timeout", "300ms", *more,
                store=False).code, *self.urls), {69: 12})

    def test_pools_end_in_good_order(self):
        def one(config):
            pool = self.world.pool(config)
            pool.await_event("starting")
            return pool.stop()
        self.assertEqual(self.many(one, *(self.world.config(
            command=["true"], schema="off", url=url, ttl="1000s", cleanup="1s",
            timeout="500s") for url in self.urls)), {0: 12})

    def test_pools_that_still_look_for_their_table_end_in_good_order(self):
        for scheme in "postgresql", "mysql", "redis":
            with socket.create_server(("127.0.0.1", 0)) as listener:
                port = listener.getsockname()[1]
                pool = self.world.pool(self.world.config(
                    command=["true"], schema="check", ttl="1000s",
                    timeout="500s", url=f"{scheme}://u:p@127.0.0.1:{port}/0"))
                peer = listener.accept()[0]
                self.assertEqual(pool.stop(), 0, scheme)
                peer.close()


class Refusal(worlds.ProgramTest):
    """The store answers, but never with yes."""

    stores = ("sqlite", "postgres")

    def test_a_store_that_refuses_all_is_told_once(self):
        config = self.world.config(command=["true"], backoff="50ms",
                                   rerun="50ms")
        pool = self.world.pool(config, holder="a", args=["-v"])
        pool.await_event("released", exit="finished")
        table = self.world.table
        self.world.sql(f"alter table {table} rename to {table}_away")
        down = pool.await_event("store_down")
        self.assertEqual((down["level"], down["error"]),
                         ("error", "store_failed"))
        self.assertIn("run `leasehold schema apply", down["detail"])
        pool.await_event("backoff", count=10, token="-")
        self.assertEqual(
            {x["level"] for x in pool.having("backoff", token="-")}, {"debug"})
        self.assertEqual(len(pool.having("store_down")), 1, pool.told())
        # As soon as the table is there again, the work goes on.
        self.world.sql(f"alter table {table}_away rename to {table}")
        pool.await_event("store_up")
        pool.await_event("released", exit="finished",
                         count=len(pool.having("released")) + 1)
        self.assertEqual(pool.stop(), 0)

    def test_a_state_that_finds_no_room_is_no_outage(self):
        if worlds.STORE != "sqlite":
            self.skipTest("the disk is not ours")
        disk = self.world.path("disk")
        os.mkdir(disk)
        alone = ["unshare", "--mount"]
        mount = f"mount -t tmpfs -o size=1m tmpfs '{disk}'"
        if subprocess.run([*alone, "sh", "-c", mount],
                          capture_output=True).returncode != 0:
            self.skipTest("cannot mount a small disk")
        command = self.world.script("""
            while :; do
              head -c 2000000 /dev/zero | leasehold checkpoint put 2>>"$OUT/message"
              echo $? >>"$OUT/codes"
              # Until a renewal has gone through: then more is left.
              a=$(leasehold checkpoint window)
              while b=$(leasehold checkpoint window)
                    awk "BEGIN { exit !($b <= $a) }"; do a=$b; done
            done""")
        config = self.world.config(
            command=[command], url=f"sqlite://{disk}/l.db", renew="200ms")
        pool = self.world.pool(
            config, holder="a",
            prefix=[*alone, "sh", "-c", mount + ' && exec "$@"', "sh"])
        wait_for(lambda: len(self.world.read("codes").split()) >= 5, 15,
                 pool.told)
        self.assertEqual(set(self.world.read("codes").split()), {b"69"})
        self.assertIn("full", pool.await_event("checkpoint_refused")["detail"])
        self.assertEqual(pool.having("store_down"), [], pool.told())
        self.assertEqual(pool.stop(), 0)


class Restart(Outage):
    stores = ("postgres",)

    test_a_long_silence_ends_the_work_in_time = None
    test_a_short_silence_harms_nothing = None
    test_term_in_a_silence = None
    test_a_second_term_in_a_silence_names_the_lease_too = None

    def test_a_restart_of_the_server_harms_nothing(self):
        pool = self.start(ttl="16s", renew="1s")
        down = now()
        server("stop")
        try:
            begin = now()
            pool.await_event("store_down")
            wait_for(lambda: now() > down + 2, 5, "")
            self.await_refusal(begin)
            end = now()
        finally:
            server("start")
        self.outlive(pool, down, begin, end)

    # On PostgreSQL alone: SQLite's readers wait for nobody.
    def test_watch_goes_on(self):
        config = self.world.config(command=["true"], rerun="1h")
        pool = self.world.pool(config, holder="a")
        pool.await_event("released")
        self.assertEqual(pool.stop(), 0)
        watch = self.world.spawn(
            [worlds.PROGRAM, "watch", "-o", "ndjson", "--interval", "50ms",
             "--timeout", "3s", "--store", self.world.url],
            env=self.world.environment({}), stdout=subprocess.PIPE,
            stderr=subprocess.PIPE)
        self.addCleanup(watch.stdout.close)
        self.addCleanup(watch.stderr.close)
        self.assertEqual(json.loads(watch.stdout.readline())["event"], "found")
        self.silence()
        # Once, not with every look.
        self.assertRegex(watch.stderr.readline(), b"; trying again\n$")
        self.end_silence()
        self.assertRegex(watch.stderr.readline(), b": reachable again\n$")
        self.assertEqual(self.world.run("forget", "w", "--expect-token", str(
            self.world.show()["token"]), "--yes").code, 0)
        self.assertEqual(json.loads(watch.stdout.readline())["event"],
                         "deleted")
        watch.send_signal(signal.SIGTERM)
        self.assertEqual(watch.wait(50), 0)
