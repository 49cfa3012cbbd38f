# SPDX-License-Identifier: Apache-2.0
"""A jump of the fencing tokens is logged."""

import accounts
import fleets
import worlds


# contract 473
class Jumps(fleets.FleetTest):
    stores = fleets.ALL_STORES

    def setUp(self):
        super().setUp()
        if worlds.STORE not in ("etcd", "kubernetes"):
            self.world.url += "?&"["?" in self.world.url] + "tokens=counter"
        self.call("after-restore", "--by", "5000000", "-s", self.owner_url())
        self.assertEqual(self.jumps("run", "w", "--", "true"), 0)

    def set_counter_back(self):
        table = self.world.table
        if worlds.STORE == "sqlite":
            return self.world.sql(f"update {table}_seq set last_number = 1")
        return accounts.KINDS[worlds.STORE]().ask(*{
            "postgres": [f"select setval('{table}_seq', 1)"],
            "mysql": [f"update lease.{table}_seq set last_number = 1"],
            "redis": ["set", f"{table}:number", "1"],
            "etcd": ["put", f"{table}/token-offset", "1"]}[worlds.STORE])

    def jumps(self, *words):
        return self.call(*words).err.count("the fencing tokens jump")

    def test_the_command_that_makes_it_says_so_once(self):
        self.set_counter_back()
        self.assertEqual(self.jumps("run", "w", "--", "true"), 1)
        self.assertEqual(self.jumps("run", "w", "--", "true"), 0)

    def test_a_deletion_makes_none_in_silence(self):
        token = str(self.world.show()["token"])
        self.set_counter_back()
        told = self.jumps("forget", "w", "--yes", "--expect-token", token)
        self.call("run", "w", "--", "true")
        self.assertEqual(told, int(self.world.show()["token"] > 10**15))

    def test_so_does_the_repair_of_a_schema(self):
        self.set_counter_back()
        self.assertEqual(self.jumps("schema", "apply", "-s", self.owner_url())
                         + self.jumps("run", "w", "--", "true"), 1)

    def test_a_node_and_its_client_log_it(self):
        node = self.pool("node", ["sleep", "600"], work=["own"],
                         top={"network": {"listen": "127.0.0.1:0"}})
        url = "leasehold://" + node.await_event("node_listening")["address"]
        node.await_event("acquired")
        client = self.pool("a", ["true"], url=url)
        client.await_event("released", count=2)
        self.assertEqual(client.having("tokens_jumped"), [])
        self.set_counter_back()
        for process in node, client:
            process.await_event("tokens_jumped")
