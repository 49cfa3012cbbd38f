#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs docs/guides/nodes.md: private_network test_guide.py PROGRAM"""

import os
import re
import subprocess
import sys
import unittest

from test_names import add_host
from test_nodes import AS_NODE, ROOT, NodeTest, worlds

PAGE = (ROOT / "docs/guides/nodes.md").read_text("utf-8")
LOCAL, _, CLIENT = re.findall(r"```sh\n(.*?)```", PAGE, re.S)
[CONFIG] = re.findall(r"```yaml\n(.*?)```", PAGE, re.S)
HOSTS = {"node-a": "127.0.0.2", "node-b": "127.0.0.3"}


class Guide(NodeTest):
    def shell(self, script):
        environment = self.world.environment({})
        environment["PATH"] = f"{self.world.folder}:{environment['PATH']}"
        return self.world.spawn(
            ["sh", "-ec", script], cwd=self.world.folder, env=environment,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def start_node(self, name):
        # Both nodes are on this machine, so each takes only its own address.
        text = CONFIG.replace("node-a", name).replace("0.0.0.0", HOSTS[name])
        text = re.sub(r"postgresql://\S+", self.world.url, text)
        node = self.world.pool(self.world.write(f"{name}.yaml", text),
                               prefix=AS_NODE)
        node.await_event("node_listening")
        return node

    def test_one_machine(self):
        for _ in range(2):
            shell = self.shell(LOCAL)
            self.assertEqual(shell.communicate(timeout=200)[0], "hello\n")
            self.assertEqual(shell.returncode, 0)

    def test_a_client_outlasts_a_kill_and_a_deploy_of_each_node(self):
        for name, address in HOSTS.items():
            add_host(f"{address} {name}")
        # Replace `sleep`, so that each step of the guide's job lasts until
        # the client gets a line of input, or its input ends.
        self.world.script("read -r line <&3 || true", "sleep")
        for end in worlds.Pool.kill, worlds.Pool.stop:
            self.certificates()
            nodes = {x: self.start_node(x) for x in HOSTS}
            # Each round has a batch of its own.
            client = self.shell("exec 3<&0\n" + CLIENT.replace(
                "each invoices", f"each invoices-{end.__name__}"))
            output = client.stdout.readline()
            for name in nodes:
                end(nodes[name])
                nodes[name].await_end()
                print(file=client.stdin, flush=True)
                output += client.stdout.readline()
                nodes[name] = self.start_node(name)
            self.assertIsNone(client.poll())
            output += client.communicate(timeout=200)[0]
            self.assertEqual(output.splitlines(),
                             [f"invoice {n}" for n in range(1, 61)])
            self.assertEqual(client.returncode, 0)
            for node in nodes.values():
                self.assertEqual(node.stop(), 0)


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    unittest.main()
