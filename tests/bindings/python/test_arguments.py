# SPDX-License-Identifier: Apache-2.0
"""Mistakes get an error that says what to do."""

import datetime
import pickle
import subprocess

import leasehold
from holders import HolderTest


class Arguments(HolderTest):
    def test_a_bad_option_is_named(self):
        for name, value in (("ttl", "30s"), ("ttl", 0), ("ttl", float("nan")),
                            ("ttl", 1e-9), ("holder", ""), ("holder", 7),
                            ("holder", "a\0b"), ("schema", "create"),
                            ("contact", "x" * 513), ("max_state_bytes", -1)):
            with self.subTest(name), self.assertRaisesRegex(
                    (TypeError, ValueError, leasehold.Error), name):
                self.open(**{name: value})

    def test_a_bad_term_is_named(self):
        for name, value in (("places", 0), ("places", 2 ** 32 + 1),
                            ("places", 1001), ("places", 1.5), ("poll", "1"),
                            ("timeout", -1)):
            with self.subTest(name), self.assertRaisesRegex(
                    (TypeError, ValueError, leasehold.Error), name):
                self.leases.hold("w", **{name: value}).__enter__()

    def test_a_bad_work_id_is_refused(self):
        for work in "", None, "x" * 513, "\udcff", "leasehold:wish/x":
            with self.subTest(ascii(work)):
                with self.assertRaises(leasehold.Error) as got:
                    self.leases.lead(work).__enter__()
                self.assertEqual(got.exception.code, "invalid_argument")

    def test_a_refused_state_leaves_the_last_one(self):
        leases = self.open(max_state_bytes=9, ttl=datetime.timedelta(hours=1))
        with (self.assertRaisesRegex(leasehold.Error, "was not stored"),
              leases.hold("w") as job):
            self.assertGreater(job.window_left, 3000)
            job.checkpoint(1)
            self.assertRaises(TypeError, job.checkpoint, {1})
            self.assertRaises(ValueError, job.checkpoint, float("inf"))
            with self.assertRaises(leasehold.Error) as got:
                job.checkpoint(b"x" * 10)
            self.assertEqual(job.state, 1)
        self.assertEqual(pickle.loads(pickle.dumps(got.exception)).code,
                         "state_too_large")

    def test_a_hold_serves_one_block(self):
        hold = self.leases.hold("w")
        with hold:
            self.assertRaises(RuntimeError, hold.__enter__)
        self.assertIsNone(self.leases.holder("w"))

    def test_what_is_missing_is_named(self):
        for call, variables, word in (
                ("open()", {"LEASEHOLD_LIBRARY": "/no"}, "libleasehold-c0"),
                ("open()", {"LEASEHOLD_STORE": ""}, "LEASEHOLD_STORE"),
                ("open('sqlite:new.db', schema='check')", {}, 'schema="app'),
                ("current_job()", {}, "LEASEHOLD_SOCKET")):
            self.assertIn(word, self.output_of(f"""
                try:
                    leasehold.{call}
                except leasehold.Error as why:
                    print(why)
                """, **variables))

    def test_a_library_of_an_earlier_release_is_refused(self):
        path = self.world.path("libleasehold_c.so.0")
        for version, source in (
                ("0.6 or earlier", ""),
                ("0.6.9", 'char* leasehold_version() { return "0.6.9"; }')):
            subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", path],
                           input=source + "void leasehold_message() {}",
                           text=True, check=True)
            said = self.output_of("""
                try:
                    leasehold.open()
                except leasehold.Error as why:
                    print(why)
                """, LEASEHOLD_LIBRARY=path)
            self.assertIn(f"{path} has version {version}, ", said)
            self.assertIn(f"version {leasehold.__version__} of the", said)
            self.assertIn("install", said)
