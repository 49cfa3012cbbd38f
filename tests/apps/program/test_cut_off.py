# SPDX-License-Identifier: Apache-2.0
"""The store comes back when the command has already been told to stop."""

import contextlib
import json
import sqlite3
import urllib.request

from test_run import RunTest

# On TERM, the first run exits with 0, as if it had finished.
WORK = """cd "$OUT"
[ ! -e asked ] || exec sleep 999
trap 'printf last >out; echo >asked; exit 0' TERM
echo >up
sleep 999 & wait
"""


class CutOff(RunTest):
    """With a stop command, the signal comes 3 s before the window closes. The
    store should be back by then. If a busy machine needs longer, the lease
    counts as lost anyway."""

    stores = ("sqlite",)

    def cut_off(self):
        self.await_file("up")
        with contextlib.closing(sqlite3.connect(
                self.world.path("leases.db"), timeout=60)) as db:
            db.execute("begin immediate")
            self.await_file("asked")

    def test_a_pool_reports_a_loss_and_frees_the_lease(self):
        path = self.world.config(
            command=[self.world.script(WORK)], ttl="10s", rerun="1h",
            stop={"command": ["true"]}, retry={"max": "100ms"})
        settings = json.loads(self.world.read(path))
        settings["http"] = {"listen": "127.0.0.1:0"}
        pool = self.world.pool(self.world.write(path, json.dumps(settings)))
        self.cut_off()
        lost = pool.await_event("lost", reason="lease_window_exhausted")
        pool.await_event("stopped", work="w")
        if pool.having("window_safe", work="w") and lost["attempts"] == "0":
            self.assertIn("only after the command", lost["detail"])
            pool.await_event("acquired", prior="abandoned")
        address = pool.await_event("http_listening")["address"]
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{address}/metrics") as answer:
            metrics = answer.read().decode()
        self.assertRegex(metrics, r'losses_total{.*"window"} [1-9]')
        self.assertRegex(metrics, r'stop_seconds_count{.*"loss".*} [1-9]')

    def lose(self, verb, *options):
        process = self.start(
            "w", "--ttl", "10s", *options, "--", self.world.script(WORK),
            verb=verb)
        self.cut_off()
        got = self.end_of(process)
        self.assertEqual(got.code, 79, got.err)
        was_in_time = "only after the command" in got.err
        if was_in_time and verb == "lock":
            self.assertEqual(self.world.run("list", "-o", "name").out, "")
        elif was_in_time:
            self.assertEqual(self.world.show()["exit"], "abandoned")
            self.assertIn("lost", self.world.run("history", "w").out)
        return was_in_time

    def test_run_exits_with_79_and_keeps_the_last_state(self):
        if self.lose("run", "--stop-command", "true", "--state-out",
                     self.world.path("out")):
            self.assertEqual(self.world.run("checkpoint", "get", "w").out,
                             "last")

    def test_lock_exits_with_79(self):
        self.lose("lock")

    def test_a_stop_command_has_its_time_after_the_grace(self):
        pool = self.world.pool(self.world.config(
            command=["sh", "-c", 'trap "" TERM; echo >"$OUT/up"; sleep 999'],
            ttl="10m", stop={"grace": "100ms", "command": ["sleep", "2"]}))
        self.await_file("up")
        self.assertEqual(pool.stop(), 0, pool.told())
        self.assertEqual(self.world.show()["exit"], "abandoned")
