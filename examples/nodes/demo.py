#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""usage: demo.py PROGRAM    (for example build/dev/examples/nodes)

Starts one node with a database and two without. Kills one of the two and
restarts the first while they count, and checks that the sums are exact.
"""

import contextlib
import re
import subprocess
import sys
import tempfile
import threading


class Node:
    """A process whose output is shown, and can be waited for."""

    def __init__(self, name: str, *arguments: str) -> None:
        self.name = name
        self.output = ""
        self.changed = threading.Condition()
        self.process = subprocess.Popen(
            [sys.argv[1], *arguments], text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        for line in self.process.stdout or ():
            print(f"{self.name:>8}: {line}", end="", flush=True)
            with self.changed:
                self.output += line
                self.changed.notify_all()

    def expect(self, pattern: str) -> str:
        """The first group of the first match."""
        with self.changed:
            found = self.changed.wait_for(
                lambda: re.search(pattern, self.output), 60)
        if not found:
            sys.exit(f"FAILED: {self.name} never printed {pattern!r}")
        return found[1]

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


def demonstrate(stack: contextlib.ExitStack) -> None:
    def start(name: str, *arguments: str) -> Node:
        return stack.enter_context(contextlib.closing(Node(name, *arguments)))

    directory = stack.enter_context(tempfile.TemporaryDirectory())
    url = f"sqlite://{directory}/leases.db"
    server = start("server", "serve", url, "127.0.0.1:0")
    address = server.expect(r"serving on (\S+)")
    first, second = (start(name, "work", address, name)
                     for name in ("worker-a", "worker-b"))

    orphan = first.expect(r"(\w+) is at 20")
    print("-- killing worker-a", flush=True)
    first.close()

    second.expect(r"(\w+) is at 40")
    print("-- killing the server and starting it again", flush=True)
    server.close()
    start("server", "serve", url, address)

    resumed = second.expect(
        orphan + r" starts at (\d+) \(predecessor: expired\)")
    results = {second.expect(work + r" is done: (.*)")
               for work in ("eu", "us")}
    if (int(resumed) < 20 or results != {"count 100, sum 5050"}
            or second.process.wait(60) != 0):
        sys.exit(f"FAILED: resumed at {resumed}, results {results}")
    print(f"-- worker-b resumed {orphan} at {resumed}; both sums are exact")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with contextlib.ExitStack() as processes:
        demonstrate(processes)
