# SPDX-License-Identifier: Apache-2.0
"""The shipped unit under a systemd that has namespaces of its own."""

import contextlib
import os
import re
import signal
import subprocess

import worlds
from test_descendants import cgroup_root
from worlds import descendants, is_alive, wait_for

MANAGER = "/lib/systemd/systemd"

# systemd runs in the background, because a user's service manager must not be
# process 1.
BOOT = f"""echo $$ >"$0/cgroup.procs" &&
exec unshare --mount --cgroup --net --pid --fork --kill-child --mount-proc \\
  sh -ec 'mount -t tmpfs none /run; mkdir -p /run/systemd/system /run/user
    mount -t cgroup2 none /sys/fs/cgroup
    XDG_RUNTIME_DIR=/run/user {MANAGER} --user --unit=pool.service & wait'
"""

# Matches those settings of leasehold's systemd unit that a user's service
# manager supports too.
SETTINGS = r"(?m)^(?:Type|Exec|Kill|Timeout|Restart)\w*=.*"

WORK = """leasehold detach -- sleep 999 >/dev/null 2>&1 &
exec sleep 998
"""


def command_line(pid):
    with contextlib.suppress(OSError), open(f"/proc/{pid}/cmdline") as f:
        return f.read().split("\0")[:2]


class Service(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        self.build = os.path.dirname(os.path.dirname(worlds.PROGRAM))
        if (os.geteuid() != 0 or not cgroup_root()
                or not os.path.exists(MANAGER)
                or not os.path.isdir(os.path.join(self.build, "packaging"))
                or subprocess.run(["unshare", "-mCnpf", "true"]).returncode):
            self.skipTest("needs root, namespaces, systemd and a build folder")

    def boot(self, config):
        subprocess.run(
            ["cmake", "--install", self.build, "--component", "program",
             "--prefix", self.world.path("usr")],
            check=True, capture_output=True)
        unit = self.world.read("usr/lib/systemd/system/leasehold.service")
        lines = re.findall(SETTINGS, unit.decode().replace(
            "/etc/leasehold/leasehold.yaml", config))
        self.world.write("pool.service", "\n".join(
            ["[Unit]", "DefaultDependencies=no", "[Service]", *lines, ""]))
        cgroup = os.path.join(
            cgroup_root(), "test-" + os.path.basename(self.world.folder))
        os.mkdir(cgroup)
        self.addCleanup(wait_for, lambda: self.remove(cgroup), 5, cgroup)
        self.manager = self.world.spawn(
            ["sh", "-c", BOOT, cgroup], stdin=subprocess.DEVNULL,
            env=self.world.environment({
                "HOME": self.world.folder, "SYSTEMD_LOG_TARGET": "null",
                "SYSTEMD_UNIT_PATH": self.world.folder}))
        self.addCleanup(self.manager.kill)

    def remove(self, cgroup):
        for folder, _, _ in os.walk(cgroup, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(folder)
        return not os.path.exists(cgroup)

    def find(self, *words):
        return wait_for(lambda: [pid for pid in descendants(self.manager.pid)
                                 if command_line(pid) == list(words)],
                        10, words)[0]

    def test_a_killed_pool_runs_its_stop_command_and_is_restarted(self):
        stop = self.world.script('sleep 1; echo >"$OUT/stopped"', "stop.sh")
        self.boot(self.world.config(command=[self.world.script(WORK)],
                                    ttl="10m", stop={"command": [stop]}))
        main = self.world.path("usr/bin/leasehold"), "pool"
        daemon = self.find("sleep", "999")
        first = self.find(*main)
        subprocess.run(
            ["nsenter", "--mount", "--pid", "--target", str(first),
             "systemctl", "--user", "reload", "pool"],
            env={**os.environ, "XDG_RUNTIME_DIR": "/run/user"}, check=True)
        os.kill(first, signal.SIGKILL)
        wait_for(lambda: self.find(*main) != first, 10, "a restart")
        self.assertTrue(self.world.read("stopped"))
        self.assertFalse(is_alive(daemon))
