# SPDX-License-Identifier: Apache-2.0
"""Signals that arrive while a pool connects to its store."""

import contextlib
import pathlib
import re
import signal
import socket

import worlds


def receivers(pid, number):
    """The threads of a process that do not block a signal."""
    found = set()
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        # A thread may exit meanwhile.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            status = (task / "status").read_text()
            blocked = int(re.search(r"SigBlk:\s*(\w+)", status)[1], 16)
            has_exited = "Threads:\t0\n" in status
            if not has_exited and not blocked >> (number - 1) & 1:
                found.add(int(task.name))
    return found


class Startup(worlds.ProgramTest):
    def test_no_signal_reaches_a_connecting_thread(self):
        # A connecting thread can outlive the startup. A TERM delivered to it
        # would end the process without releasing the leases acquired by then.
        for scheme in "postgresql", "mysql":
            server = socket.create_server(("127.0.0.1", 0))
            self.addCleanup(server.close)
            server.settimeout(10 * worlds.PATIENCE)
            pool = self.world.pool(self.world.config(
                command=["true"], ttl="1000s", timeout="500s",
                url=f"{scheme}://u@127.0.0.1:{server.getsockname()[1]}/db"))
            self.addCleanup(server.accept()[0].close)
            for number in (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT,
                           signal.SIGHUP):
                self.assertLessEqual(receivers(pool.pid, number), {pool.pid})
            # The unresponsive store does not delay the stop.
            self.assertEqual(pool.stop(), 0, pool.told())
