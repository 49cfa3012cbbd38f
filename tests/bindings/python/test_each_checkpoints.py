# SPDX-License-Identifier: Apache-2.0
"""The checkpoint of job.each: its form, its size, and damage to it."""

import hashlib
import json
import random
import sys
import tracemalloc
import unittest

import leasehold


class Checkpoints(unittest.TestCase):
    def setUp(self):
        self.leases = self.enterContext(leasehold.open("memory:"))

    def resume(self, state, items, fn, **options):
        """Returns the checkpoint that an attempt leaves."""
        with self.leases.hold("w", afresh=False) as job:
            job.checkpoint(state)
            job.step("s", lambda: [1])
            try:
                job.each(items, fn, **options)
            except ExceptionGroup:
                job.complete()
        return job.raw_state

    def test_its_form_never_changes(self):
        """Stores have such checkpoints. Another form needs another number."""
        for items, ranges, digest in (
                ([1, 2, 3, 4], [[1, 2], [4, 4]], "23f16c2d4aadd6d6"),
                ([("a", 1), ("b", 2), ("c", 3), ("ü", 4)],
                 [[["a", 1], ["b", 2]], [["ü", 4], ["ü", 4]]],
                 "251d0ed137dde795")):
            state = json.loads(
                self.resume(None, items, lambda x: 1 / (x != items[2])))
            sketch = state["each"][""].pop("sketch").encode()
            self.assertEqual(state, {
                "done": 3, "total": 4, "leasehold": 1, "steps": {"s": [1]},
                "each": {"": {"ranges": ranges}}})
            self.assertEqual(hashlib.sha256(sketch).hexdigest()[:16], digest)

    def test_a_later_form_is_refused(self):
        self.assertRaisesRegex(leasehold.Error, "upgrade", self.resume,
                               {"leasehold": 2}, [1], self.fail)

    def test_a_million_items_need_less_than_two_kib(self):
        items, did = range(10 ** 6), []
        state = self.resume(None, items, lambda x: 1 / (x[0] != 500_000),
                            batch=1000)
        self.assertLess(len(state), 2048)
        state = self.resume(state, [*items[:7], *items[9:]], did.extend,
                            batch=1000)
        self.assertLess(len(state), 2048)
        self.assertEqual(did, list(range(500_000, 501_000)))

    def cost_of(self, count):
        """The lines that two attempts run, and their peak of memory."""
        lines = 0

        def trace(*_):
            nonlocal lines
            lines += 1
            return trace

        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        former, state = sys.gettrace(), None
        sys.settrace(trace)
        try:
            for fn in lambda x: 1 / (x[0] != count // 2), len:
                state = self.resume(state, range(count), fn, batch=50)
        finally:
            sys.settrace(former)
        peak = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        return lines, peak

    def test_work_and_memory_grow_as_the_items_do(self):
        self.cost_of(100)  # This imports the modules.
        for small, large in zip(self.cost_of(1000), self.cost_of(10_000)):
            self.assertLess(large, 12 * small)

    def test_attempts_that_omit_what_is_done_do_not_make_it_grow(self):
        state = None
        for first in range(0, 20_000, 100):
            state = self.resume(state, range(first, first + 100), len,
                                batch=100)
        self.assertLess(len(state), 2048)

    def test_fifty_changes_nearly_always_resume_exactly(self):
        chance, exact = random.Random(1), 0
        for _ in range(100):
            keys, did = chance.sample(range(10 ** 9), 250), []
            state = self.resume(None, keys[25:], len, batch=1000)
            try:
                self.resume(state, keys[:-25], did.extend, batch=1000)
            except leasehold.Error:
                self.assertEqual(did, [])
            else:
                self.assertCountEqual(did, keys[:25])
                exact += 1
        self.assertGreaterEqual(exact, 98)

    def test_damage_is_refused_or_loses_no_item(self):
        items, bad, endings = range(100, 160), {110, 111, 130, 159}, set()
        whole = self.resume(None, items, lambda x: 1 / (x not in bad))
        for seed in range(3000):
            state, did = damaged(whole, random.Random(seed)), []
            with self.subTest(seed=seed):
                try:
                    self.resume(state, items, did.extend, batch=100)
                except leasehold.Error as why:
                    self.assertEqual(did, [])
                    endings.add(why.code)
                else:
                    self.assertLessEqual(bad, set(did))
                    endings.add("resumed")
        self.assertEqual(endings,
                         {"resumed", "state_unreadable", "invalid_argument"})


JUNK = [None, True, -1, 0, 105, 130, 10 ** 30, 1.5, float("nan"), "", "AAAA",
        "ü", [], [[]], [1], [[1, "a"]], [["a", "b"]], [[0, 999]], [[9, 1]],
        [[[1], [2]]], {}, {"ranges": 1}, "A" * 1366 + "==", "/" * 1365 + "w=="]


def damaged(state, chance):
    if chance.random() < 0.5:
        return json.dumps(with_junk(json.loads(state), chance)).encode()
    # Half of the changes are in front of the sketch.
    at = chance.randrange(chance.choice([100, len(state)]))
    return state[:at] + chance.choice([
        b"", chance.randbytes(2), b"[" * 5000, b"9" * 5000,
        bytes([chance.choice(b'0123456789A"{}[],:-')])
    ]) + state[at + chance.choice([0, 1, 1, 1, 4, 9999]):]


def with_junk(value, chance):
    if not value or not isinstance(value, (dict, list)) or (
            chance.random() < 0.15):
        return chance.choice(JUNK)
    at = chance.choice(list(value) if isinstance(value, dict)
                       else range(len(value)))
    if chance.random() < 0.1:
        del value[at]
    else:
        value[at] = with_junk(value[at], chance)
    return value
