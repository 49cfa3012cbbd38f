# SPDX-License-Identifier: Apache-2.0
"""Runs containers in Podman, under a user ID that the image does not know."""

import os

from building import run

USER = 1000670000
CGROUP = os.environ["LEASEHOLD_TEST_CGROUP"]
PODMAN_RUN = ["podman", "run", "--pull=never", "--cgroups=no-conmon",
              f"--cgroup-parent={CGROUP}", "--no-hosts", "--http-proxy=false",
              f"--user={USER}", "--passwd=false", "--cap-drop=all",
              "--security-opt=no-new-privileges", "--read-only",
              "--read-only-tmpfs=false"]


class Container:
    def __init__(self, *words):
        self.id = run(*PODMAN_RUN, "--detach", *words).split()[-1]

    def exec(self, *command):
        return run("podman", "exec", self.id, *command)

    def log(self):
        return run("podman", "logs", self.id)

    def exit_code(self):
        """The exit code; None while the container runs."""
        running, code = run("podman", "inspect", self.id, "-f",
                            "{{.State.Running}} {{.State.ExitCode}}").split()
        return None if running == "true" else int(code)

    def stop(self, grace):
        """Sends TERM, and KILL after `grace` seconds. Returns the exit
        code."""
        run("podman", "stop", "-t", grace, self.id)
        return self.exit_code()

    def remove(self):
        run("podman", "rm", "-f", "-t", 0, self.id)
