# SPDX-License-Identifier: Apache-2.0
"""What a pool costs that has nothing to do."""

from test_monitor import MonitorTest

SLOTS = 1000


class Idle(MonitorTest):
    stores = ("sqlite", "postgres")

    def resident_mb(self, pid):
        """Without code, whose size depends on the compiler and the system."""
        with open(f"/proc/{pid}/status") as f:
            return next(int(line.split()[1]) for line in f
                        if line.startswith("RssAnon")) / 1024

    def test_waiting_for_a_thousand_units_takes_little_memory(self):
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        self.world.insert_held(SLOTS)
        pool, at = self.start(
            ["true"], work=[f"shard-{i:05}" for i in range(1, SLOTS + 1)],
            ttl="30s", renew="15s", idle="1s", timeout="3s")
        at.await_status(
            lambda x: x["pools"][0]["states"]["elsewhere"] == SLOTS)
        memory = self.resident_mb(pool.pid)
        self.figures.append(f"{SLOTS} waiting slots: {memory:.1f} MB")
        self.assertLess(memory, 40)
        self.assertEqual(pool.having("acquired"), [])
        self.assertEqual(pool.stop(), 0)
