# SPDX-License-Identifier: Apache-2.0
"""bench: what it measures, and what it leaves alone."""

import signal
import subprocess

import worlds


class Bench(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def setUp(self):
        super().setUp()
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    def put_lease(self, work):
        """One that belongs to somebody else, and is free to be acquired."""
        got = self.world.run("run", work, "--", "/bin/true")
        self.assertEqual(got.code, 0, got.err)
        return self.rows()

    def rows(self):
        rows = self.world.run("list", "-o", "json").json()["leases"]
        for row in rows:
            del row["left_seconds"]
        return rows

    def test_each_operation_is_measured_and_leaves_nothing(self):
        others = self.put_lease("leasehold-bench/mine")
        got = self.world.run("bench", "--for", "200ms", "--callers", "3",
                             "--batch", "4", "--leases", "20",
                             "--state-bytes", "5000", "-o", "json")
        self.assertEqual((got.code, got.err), (0, ""))
        document = got.json()
        worlds.validate("bench", document)
        self.assertEqual([x["operation"] for x in document["operations"]],
                         ["acquire", "release", "renew", "checkpoint",
                          "handoff"])
        for x in document["operations"]:
            self.assertEqual(x["failed"], 0)
            self.assertGreater(x["calls"], 0)
            self.assertGreater(x["per_second"], 0)
            self.assertLessEqual(x["p50_seconds"], x["p99_seconds"])
            self.assertLessEqual(x["p99_seconds"], x["max_seconds"])
        self.assertEqual(self.rows(), others)

    def test_thousands_of_calls_at_once_wait_their_turn(self):
        got = self.world.run("bench", "release", "checkpoint", "--for", "10ms",
                             "--batch", "5000", "--json-states", "-o", "json",
                             "--timeout", "1m")
        self.assertEqual((got.code, got.err), (0, ""))
        for x in got.json()["operations"]:
            self.assertGreaterEqual(x["calls"], 5000)
        self.assertEqual(self.rows(), [])

    def test_each_caller_is_measured_however_short_the_time(self):
        got = self.world.run("bench", "renew", "--for", "10ms", "--callers",
                             "5000", "-o", "json", "--timeout", "1m")
        self.assertEqual((got.code, got.err), (0, ""))
        self.assertGreaterEqual(got.json()["operations"][0]["calls"], 5000)

    def test_a_table_for_people(self):
        got = self.world.run("bench", "renew", "release", "--for", "50ms")
        self.assertEqual((got.code, got.err), (0, ""))
        lines = got.out.splitlines()
        self.assertTrue(lines[0].startswith("OPERATION "))
        self.assertEqual([x.split()[0] for x in lines[1:]],
                         ["acquire", "release", "renew"])

    def test_leases_of_others_are_refused(self):
        others = self.put_lease("nightly")
        got = self.world.run("bench", "--prefix", "night", "--for", "50ms")
        self.assertEqual((got.code, got.out), (77, ""))
        self.assertIn('already contains "nightly"', got.err)
        self.assertEqual(self.rows(), others)

    def test_stopped_early_it_cleans_up(self):
        bench = self.world.spawn(
            [worlds.PROGRAM, "bench", "renew", "--for", "1m", "--leases", "50",
             "-s", self.world.url], env=self.world.environment({}),
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        worlds.wait_for(lambda: len(self.rows()) == 50, 10, "its leases")
        bench.send_signal(signal.SIGTERM)
        out, err = bench.communicate(timeout=100)
        self.assertEqual((bench.returncode, err), (1, b""))
        self.assertIn(b"renew ", out)
        self.assertEqual(self.rows(), [])

    def test_mistakes(self):
        for args, text in ((("--for", "0"), "--for 0: expected"),
                           (("--batch", "0"), "--batch"),
                           (("--prefix", "x" * 500), "longer than 512"),
                           (("fly",), "fly")):
            got = self.world.run("bench", *args)
            self.assertEqual((got.code, got.out), (64, ""), got.err)
            self.assertIn(text, got.err)
        self.world.sql(f"drop table {self.world.table}")
        got = self.world.run("bench")
        self.assertEqual((got.code, got.out), (65, ""))
        self.assertIn("leasehold schema apply", got.err)
