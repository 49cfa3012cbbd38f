# SPDX-License-Identifier: Apache-2.0
"""A bare Debian in a folder, for commands or booted with systemd."""

import contextlib
import os
import platform
import shutil
import signal
import subprocess
import time
import unittest
from pathlib import Path

from building import ROOT, attempt, cached, run

SYSTEM = platform.freedesktop_os_release()


def require_root_on_debian():
    if os.geteuid() != 0 or SYSTEM["ID"] != "debian":
        raise unittest.SkipTest("needs root on Debian")
    if cached("CMAKE_PREFIX_PATH"):
        raise unittest.SkipTest("needs a build on Debian's libraries")


def until(condition, what, patience=120):
    end = time.monotonic() + patience
    while not (got := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"waited in vain for {what}")
        time.sleep(0.1)
    return got


class BareRoot:
    def __init__(self, path):
        self.path = path
        self.init = None
        self.search = "/usr/sbin:/usr/bin"
        run(ROOT / "packaging/bare-debian", SYSTEM["VERSION_CODENAME"], path)
        self.spawn = ["env", "SYSTEMD_LOG_LEVEL=crit", "systemd-nspawn", "-q",
                      "--register=no", "--keep-unit", "--link-journal=no",
                      "-D", path]

    def command(self, script):
        enter = (["nsenter", "-a", "-t", self.init] if self.init
                 else [*self.spawn, "--pipe", "--as-pid2"])
        return [*enter, "env", "-i", f"PATH={self.search}",
                "DEBIAN_FRONTEND=noninteractive", "sh", "-c", script]

    def attempt(self, script):
        return attempt(*self.command(script))

    def run(self, script):
        return run(*self.command(script))

    def install(self, packages):
        return self.run("apt-get install -q -y --no-install-recommends "
                        + packages)

    def add_tools(self):
        """Puts GCC 16 and CMake 4.4 on PATH. Programs still get the libstdc++
        of Debian. The tools are in another place than on any machine that
        builds leasehold, so a path of that machine leads nowhere."""
        if not shutil.which("micromamba"):
            raise unittest.SkipTest("needs micromamba")
        self.install("binutils libc6-dev make pkgconf")
        for name in "gcc", "cmake":
            run(ROOT / "packaging/fetch-tools", self.path / "tools", name)
        self.search = "/tools/gcc/bin:/tools/cmake/bin:/usr/sbin:/usr/bin"

    @contextlib.contextmanager
    def restored(self):
        """Afterwards, purges the packages that were installed meanwhile."""
        def installed():
            return set(self.run("dpkg-query -W -f '${Package} '").split())

        before = installed()
        try:
            yield
        finally:
            added = " ".join(installed() - before)
            self.run(f"apt-get purge -q -y {added} && apt-get clean")

    @contextlib.contextmanager
    def booted(self):
        """Boots the system, without a network."""
        machine = subprocess.Popen(
            [*self.spawn, "--boot", "--private-network", "--console=passive"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

        def find_init():
            task = Path(f"/proc/{machine.pid}/task/{machine.pid}")
            with contextlib.suppress(OSError):
                for pid in (task / "children").read_text().split():
                    if Path(f"/proc/{pid}/comm").read_text() == "systemd\n":
                        return pid

        try:
            self.init = until(find_init, "systemd")
            until(lambda: self.attempt("systemctl is-system-running")[1]
                  in ("running\n", "degraded\n"), "the boot")
            yield
        finally:
            self.init = None
            machine.send_signal(signal.SIGTERM)
            machine.wait(120)
