# SPDX-License-Identifier: Apache-2.0
"""Many readers or one writer: `leasehold lock --shared`."""

import json
import os
import re
import subprocess

import worlds
from test_overview import fetch
from test_run import RunTest
from worlds import wait_for

#: Holds until its standard input has a line.
HOLD = "sh", "-c", 'echo "$LEASEHOLD_TOKEN" >>"$OUT/inside"; read x'


class SharedLockTest(RunTest):
    def setUp(self):
        super().setUp()
        url = self.world.url
        # The world's user may not create tables there.
        if worlds.STORE == "mysql":
            url = f"{os.environ['LEASEHOLD_TEST_MYSQL']}?{url.split('?')[1]}"
        self.assertEqual(self.world.run("schema", "apply", "-s", url).code, 0)

    def hold(self, *words):
        count = len(self.world.lines("inside"))
        process = self.start(*words, "--", *HOLD, verb="lock",
                             stdin=subprocess.PIPE)
        wait_for(lambda: len(self.world.lines("inside")) > count, 10, words)
        return process

    def read(self, holder, *flags):
        return self.hold("--shared", "--holder", holder, *flags, "w")

    def finish(self, process):
        process.stdin.write(b"\n")
        got = self.end_of(process)
        self.assertEqual(got.code, 0, got.err)

    def records(self):
        return self.world.run("list", "--reserved", "-o", "name").out.split()


class OnEachStore(SharedLockTest):
    stores = ("sqlite", "postgres", "mysql", "redis", "etcd")

    # contract 500, 501
    def test_readers_run_together_and_a_waiting_writer_comes_next(self):
        readers = [self.read("a"), self.read("b")]
        for words in ("lock", "-n"), ("run",):
            got = self.world.run(*words, "w", "--", "true")
            self.assertEqual(got.code, 75, got.err)
            self.assertIn("held by readers (shared)", got.err)
        writer = self.start("--holder", "prune", "w", "--", *HOLD, verb="lock",
                            stdin=subprocess.PIPE)
        wait_for(lambda: len(self.records()) == 4, 10, "the writer's record")
        got = self.world.run("lock", "--shared", "-n", "w", "--", "true")
        self.assertEqual(got.code, 75)
        self.assertIn('"prune" waits', got.err)
        for x in *readers, writer:
            self.finish(x)
        first, second, last = map(int, self.world.lines("inside"))
        self.assertTrue(first == second < last)
        self.assertEqual(self.records(), [])

    # contract 507
    def test_an_operator_sees_the_readers(self):
        opener, *_ = [self.read(x) for x in "abcd"]
        self.finish(opener)
        self.assertEqual(self.world.show()["readers"], ["b", "c", "d"])
        self.assertRegex(self.world.run("show", "w").out,
                         r"shared by 3 readers\n +reader +b\n +reader +c\n")
        self.assertIn("b and 2 more (shared)", self.world.run("list").out)
        self.assertEqual(self.world.run("list", "-o", "name").out, "w\n")
        if worlds.STORE != "kubernetes":
            self.assertEqual(self.world.run("export").code, 0)

    # contract 502
    def test_a_break_stops_all_readers(self):
        readers = [self.read(x, "--ttl", "6s") for x in "ab"]
        self.world.break_lease()
        for x in readers:
            self.assertEqual(x.wait(10 * worlds.PATIENCE), 79)
            self.assertIn(b"it was revoked", x.stderr.read())
        self.assertEqual(
            self.world.run("lock", "-n", "w", "--", "true").code, 0)

    # contract 503, 507
    def test_a_crash_raises_no_alarm_and_a_sweep_cleans_up(self):
        self.assertEqual(self.world.run("run", "v", "--", "true").code, 0)
        self.read("a", "--ttl", "6s").kill()
        wait_for(lambda: self.world.show()["state"] == "lapsed", 10, "a lapse")
        got = self.world.run("check")
        self.assertEqual(got.code, 0, got.out)

        def is_swept():
            got = self.world.run("sweep", "--yes", "--older", "1ms")
            self.assertEqual(got.code, 0, got.err)
            return self.records() == ["v", "w"]

        # The beacon is written after the lock's record, so it lapses later.
        wait_for(is_swept, 10, self.records)


class OnSqlite(SharedLockTest):
    stores = ("sqlite",)

    # contract 505
    def test_what_a_reader_cannot_do_is_refused_at_once(self):
        locks = self.world.url + "?layout=locks"
        for words, code, text in (
                (("--places", "2", "w"), 64, "--places"),
                (("-x", "w"), 64, "--shared"),
                (("--contact", "a:1", "w"), 64, "--contact"),
                (("-s", locks, "w"), 78, "--shared does not work"),
                (("x" * 465,), 64, "at most 464 bytes")):
            got = self.world.run("lock", "--shared", *words, "--", "true")
            self.assertEqual(got.code, code, got.err)
            self.assertIn(text, got.err)
        got = self.world.run("lock", "--shared", "w", "--", "leasehold",
                             "checkpoint", "put", stdin=b"7")
        self.assertNotEqual(got.code, 0)
        self.assertIn("has no checkpoint", got.err)

    # contract 507
    def test_the_page_names_the_readers(self):
        for x in "ann", "bob", "cyd":
            self.read(x)
        node = self.start("--http", "127.0.0.1:0", "--log-format", "json",
                          "--listen", "127.0.0.1:0", verb="node")
        line = next(x for x in node.stderr if b"http_listening" in x)
        address = "http://" + re.search(r"127.0.0.1:\d+", line.decode())[0]
        self.assertIn("ann and 2 more (shared)", fetch(address))
        self.assertIn("ann, bob, cyd", fetch(address + "/unit?id=w"))

    def test_a_break_of_a_name_waits_for_its_places_on_this_machine(self):
        holder = self.hold("--places", "2", "--ttl", "3s", "--holder", "ann",
                           "w")
        self.assertRegex(self.world.run("show", "w").out, r"\n  holder +ann\n")
        self.assertIn("waiting for it to stop", self.world.run(
            "break", "w", "--expect-token", str(self.world.show()["token"]),
            "--reason", "test", "--yes").err)
        self.assertEqual(self.end_of(holder).code, 79)

    def test_a_break_of_a_name_frees_the_places_of_dead_holders(self):
        for dead in [self.hold("--places", "2", "w") for _ in range(2)]:
            dead.kill()
            self.end_of(dead)
        self.assertEqual(self.world.run(
            "break", "w", "--expect-token", str(self.world.show()["token"]),
            "--reason", "test", "--yes").code, 0)
        got = self.world.run("lock", "-n", "--places", "2", "w", "--", "true")
        self.assertEqual(got.code, 0, got.err)

    def test_the_holder_of_a_broken_place_gives_its_name_back(self):
        holder = self.hold("--places", "2", "--ttl", "6s", "w")
        self.assertEqual(self.world.run(
            "break", "w#1", "--reason", "test", "--yes", "--expect-token",
            str(self.world.show("w#1")["token"])).code, 0)
        self.assertEqual(self.end_of(holder).code, 79)
        got = self.world.run("lock", "-n", "w", "--", "true")
        self.assertEqual(got.code, 0, got.err)

    def test_a_break_of_a_plain_name_spares_the_locks_of_others(self):
        other, dead = self.hold("w#7"), self.hold("w")
        dead.kill()
        self.end_of(dead)
        self.assertEqual(self.world.run(
            "break", "w", "--expect-token", str(self.world.show()["token"]),
            "--reason", "test", "--yes").code, 0)
        self.finish(other)

    def test_a_break_takes_no_unit_for_a_place(self):
        unit = self.start("w#1", "--", *HOLD, verb="run",
                          stdin=subprocess.PIPE)
        wait_for(lambda: self.world.lines("inside"), 10, "the unit")
        dead = self.hold("w")
        dead.kill()
        self.end_of(dead)
        got = self.world.run(
            "break", "w", "--expect-token", str(self.world.show()["token"]),
            "--reason", "test", "--yes")
        self.assertEqual(got.code, 0, got.err)
        self.assertNotRegex(got.err, "waiting for it|places")
        self.finish(unit)

    def test_a_pool_refuses_to_list_the_name_of_its_semaphore(self):
        config = self.world.write("pool.yaml", json.dumps({
            "version": 1, "store": {"url": self.world.url}, "pools": [{
                "name": "db", "semaphore": 2, "run": {"command": ["true"]},
                "work": {"command": ["echo", "db"]}}]}))
        said = self.world.pool(config).await_event("work_list_failed")
        self.assertIn("another name in semaphore.name", said["detail"])

    def test_a_reader_that_asks_to_write_is_refused(self):
        self.read("opener")
        outer = self.start("--shared", "w", "--", "leasehold", "lock", "-qs",
                           self.world.url, "w", "--", "true", verb="lock")
        self.assertIn("wait for itself", self.end_of(outer).err)

    # contract 508
    def test_locks_in_sorted_order_pass_each_other_also_after_a_stop(self):
        def both(first, second, *work):
            return self.start(*first, "--", "leasehold", "lock", "-s",
                              self.world.url, *second, "--", *work,
                              verb="lock", stdin=subprocess.PIPE)

        def copy(source, target, *work):
            return both(*sorted([[source, "--shared"], [target]]), *work)

        blocker = self.hold("b")
        stopped = copy("a", "b", "true")
        self.assertIn(b"waiting", stopped.stderr.readline())
        back = copy("b", "a", "true")
        self.assertIn(b"waiting", back.stderr.readline())
        stopped.terminate()
        self.assertEqual(self.end_of(stopped).code, 143)
        self.finish(blocker)
        alone = "sh", "-ec", 'mkdir "$OUT/one"; sleep 0.05; rmdir "$OUT/one"'
        for x in [back, *(copy(*names, *alone) for names in ["ab", "ba"] * 4)]:
            got = self.end_of(x)
            self.assertEqual(got.code, 0, got.err)
        self.assertEqual([x for x in self.records() if "#" in x], [])
