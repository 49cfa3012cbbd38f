# SPDX-License-Identifier: Apache-2.0
"""What a stop of its pool does to the current step of a command."""

from test_readme import samples
from test_run import RunTest

# A step that is still running when the stop comes.
STEP = """echo >"began-$1"
until leasehold checkpoint stop-reason; do sleep 0.05; done
echo "$1" >>done
"""


class Deploy(RunTest):
    def test_the_loop_of_the_guide_does_each_step_once(self):
        script = samples("docs/guides/fleet.md", "sh")[0]
        loop = script.replace("sleep 1", './step "$page"')
        self.world.script(STEP, "step")
        config = self.world.config(
            command=[self.world.script('cd "$OUT"\n' + loop)],
            ttl="1m", stop={"grace": "1m"})
        for step in (1, 2):
            pool = self.world.pool(config)
            self.await_file(f"began-{step}")
            self.assertEqual(pool.stop(), 0, pool.told())
            self.assertFalse(pool.having("killed"))
        self.assertEqual(self.world.read("done").split(), [b"1", b"2"])

    def test_a_kill_after_the_grace_is_logged(self):
        pool = self.world.pool(self.world.config(
            command=["sh", "-c", 'trap "" TERM; echo >"$OUT/up"; sleep 999'],
            ttl="1m", stop={"grace": "100ms"}))
        self.await_file("up")
        self.assertEqual(pool.stop(), 0, pool.told())
        pool.await_event("killed", work="w", grace="100ms")
