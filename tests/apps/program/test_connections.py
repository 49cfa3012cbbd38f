# SPDX-License-Identifier: Apache-2.0
"""Commands and pools on a server that is full."""

import socketserver
import subprocess
import threading

import accounts
import worlds
from test_run import RunTest
from worlds import wait_for

HOLD = "sh", "-c", 'echo >"$OUT/began"; read -r _'


class FewConnections(RunTest):
    stores = ("postgres", "mysql")

    def setUp(self):
        super().setUp()
        owner = self.world.url.replace("pool:pool", "lease:lease")
        self.world.run("schema", "apply", "-s", owner)
        self.account, self.url = accounts.issue(worlds.STORE, self.world.url,
                                                self.world.table)

    def hold(self, *options):
        holder = self.start("w", "-s", self.url, "--wait", "1m", *options,
                            "--", *HOLD, stdin=subprocess.PIPE)
        self.await_file("began")
        return holder

    def let_go(self, holder):
        holder.stdin.write(b"\n")
        got = self.end_of(holder)
        self.assertEqual(got.code, 0, got.err)

    def await_renewals(self, work):
        seen = set()
        wait_for(lambda: seen.add(self.world.show(work)["expires_at"])
                 or len(seen) > 2, 3, "two renewals")

    # contract 457
    def test_a_command_renews_on_its_only_connection(self):
        self.account.limit_connections(1)
        holder = self.hold("--renew", "200ms")
        self.await_renewals("w")
        self.let_go(holder)

    # contract 457
    def test_a_pool_starts_all_units_on_its_only_connection(self):
        self.account.limit_connections(1)
        pool = self.world.pool(self.world.config(
            command=["sleep", "999"], work="abcdefgh", url=self.url,
            schema="off", ttl="30s", renew="200ms"))
        pool.await_event("acquired", count=8)
        self.await_renewals("a")
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(pool.having("store_down"), [])

    # contract 459
    def test_a_lock_waits_out_a_full_server(self):
        self.account.limit_connections(1)
        holder = self.hold()
        # It would wait 4 s for a server that does not answer.
        waiter = self.start("w", "-s", self.url, "--ttl", "6s", "--", "true",
                            verb="lock")
        self.assertIn(b"waiting", waiter.stderr.readline())
        with self.assertRaises(subprocess.TimeoutExpired):
            waiter.wait(6)
        self.let_go(holder)
        self.assertEqual(self.end_of(waiter).code, 0)


class WrongAddress(RunTest):
    stores = ("sqlite",)

    def test_a_server_that_only_hangs_up_does_not_count_as_full(self):
        class HangUp(socketserver.BaseRequestHandler):
            def handle(self):
                self.request.recv(1 << 16)

        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), HangUp)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        url = f"leasehold://127.0.0.1:{server.server_address[1]}"
        got = self.world.run("lock", "w", "-s", url, "--ttl", "3s", "--",
                             "true", limit=4)
        self.assertEqual(got.code, 69, got.err)
