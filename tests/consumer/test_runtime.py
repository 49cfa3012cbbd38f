# SPDX-License-Identifier: Apache-2.0
"""An installation runs on the system's libstdc++, and survives being copied
over."""

import platform
import re
import shlex
import unittest
from pathlib import Path

from building import BUILD, ROOT, BuildTest, attempt, cached, pkg_config, run

#: The first argument has the imports.
USE_PYTHON = """\
import sys
exec(sys.argv[1])
with leasehold.open("sqlite:leases.db").hold("w") as job:
    job.checkpoint("kept")
try:
    leasehold.open("soci:sqlite3://db=/nowhere/leases.db")
except leasehold.Error:
    print("SOCI's exception was caught")
print(open("/proc/self/maps").read())
"""

#: SQLAlchemy loads libstdc++ for greenlet, and some modules load it globally.
IMPORTS = ("import leasehold, sqlalchemy", "import sqlalchemy, leasehold",
           "import ctypes, leasehold; "
           "ctypes.CDLL('libstdc++.so.6', ctypes.RTLD_GLOBAL)")

#: These holders make the file `started`, and work on when there is `go`.
PYTHON_HOLDER = """\
import leasehold, os, time
with leasehold.open("sqlite:leases.db").hold("w") as job:
    open("started", "w").close()
    while not os.path.exists("go"):
        time.sleep(0.05)
    job.checkpoint("finished")
"""
SHELL_HOLDER = """\
touch started
until [ -e go ]; do sleep 0.05; done
echo finished | leasehold checkpoint put
"""
#: It stands for any host in C++, such as Node.js.
C_HOLDER = """\
#include <leasehold.h>
#include <unistd.h>
#include <fstream>
#include <iostream>
int main() {
  leasehold_client* client;
  leasehold_job* job;
  const leasehold_grant* grant;
  if (leasehold_open("sqlite:leases.db", nullptr, &client)
      || leasehold_acquire(client, "w", nullptr, &job, &grant))
    return 1;
  std::cout << std::ifstream{"/proc/self/maps"}.rdbuf();
  std::ofstream{"started"};
  while (access("go", F_OK) != 0)
    usleep(50000);
  return leasehold_checkpoint(job, "finished", 8)
         || leasehold_release(job, LEASEHOLD_FINISHED, nullptr);
}
"""

#: Runs a holder from the folder `copy`, and meanwhile copies the installation
#: over that. `cp` fails on the programs that run.
COPY_OVER = """\
cp -r "$PREFIX" copy
PATH=$PWD/copy/bin:$PATH PYTHONPATH=$PWD/copy/lib/python3/dist-packages \\
  LD_LIBRARY_PATH=$PWD/copy/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH} "$@" &
until [ -e started ]; do kill -0 $!; sleep 0.05; done
cp -r "$PREFIX/." copy || :
# While a library is being copied, it is empty. The holder must not notice.
find copy -type f -name '*.so*' -exec truncate -s 0 {} +
touch go
wait $!
"$PREFIX/bin/leasehold" checkpoint get w -s sqlite:leases.db
"""


def runtimes(maps):
    return set(re.findall(r"/.*/libstdc\+\+\.so.*", maps))


class Runtime:
    """A subclass says how to reach a system that has only `self.system`."""

    @classmethod
    def setUpClass(cls):
        if cached("CMAKE_PREFIX_PATH"):
            raise unittest.SkipTest("needs a build on the system's libraries")
        super().setUpClass()
        cls.install()
        folder = Path(f"/usr/lib/{platform.machine()}-linux-gnu")
        cls.system = min(folder.glob("libstdc++.so.6.0.*"))

    def shell(self, script, *arguments):
        """Runs a script on that system, in an empty folder."""
        return run(*self.enter(), f"PREFIX={self.prefix}",
                   "PYTHONDONTWRITEBYTECODE=1", "sh", "-ec",
                   f"cd {shlex.quote(self.empty_folder())}\n{script}", "sh",
                   *arguments)

    def check_python(self, python, *settings):
        for imports in IMPORTS:
            with self.subTest(imports):
                got = self.shell('env "$@"', *settings, python, "-c",
                                 USE_PYTHON, imports)
                self.assertIn("exception was caught", got)
                self.assertEqual(runtimes(got), {str(self.system)})

    def test_python_works_in_the_clone_whatever_it_imports_first(self):
        self.check_python(
            "/usr/bin/python3", f"PYTHONPATH={ROOT}/apps/python",
            f"LEASEHOLD_LIBRARY={BUILD}/apps/c/libleasehold_c.so")

    def test_python_works_when_installed_whatever_it_imports_first(self):
        self.check_python(
            "/usr/bin/python3",
            f"PYTHONPATH={self.prefix}/lib/python3/dist-packages")

    def test_python_works_after_pip_whatever_it_imports_first(self):
        venv = self.work / "venv"
        self.shell("""/usr/bin/python3 -m venv --system-site-packages "$1"
            "$1/bin/pip" --isolated install --no-index "$2" """, venv, ROOT)
        self.check_python(venv / "bin/python", f"PATH={self.prefix}/bin")

    def survive(self, *holder):
        got = self.shell(COPY_OVER, *holder)
        self.assertRegex(got, r'finished"?\s*$')
        return got

    def test_the_program_and_its_guard_survive_a_copy(self):
        self.survive("leasehold", "run", "w", "-s", "sqlite:leases.db", "--",
                     "sh", "-c", SHELL_HOLDER)

    def test_a_holder_in_python_survives_a_copy(self):
        self.survive("/usr/bin/python3", "-c", PYTHON_HOLDER)

    def test_a_host_in_cpp_has_one_runtime_and_survives_a_copy(self):
        (source := self.work / "holder.cpp").write_text(C_HOLDER)
        flags = pkg_config(self.prefix, "--cflags", "--libs", "leasehold-c")
        self.shell('/usr/bin/g++ "$@"', source, *flags, "-o",
                   holder := self.work / "holder")
        self.assertEqual(runtimes(self.survive(holder)), {str(self.system)})


class OnThisMachine(Runtime, BuildTest):
    def enter(self):
        """Hides a newer libstdc++ that this machine may have too."""
        folder = Path(self.empty_folder())
        (folder / "libstdc++.so.6").symlink_to(self.system)
        return "env", f"LD_LIBRARY_PATH={folder}"

    def test_no_state_of_the_runtime_exists_twice(self):
        # Such as the streams, the locales, and the exceptions in flight.
        state = (r" [^Uvw] (std::(cout|locale::_S_|.*>::id$)"
                 r"|__cxa_get_globals|__cxxabiv1::__terminate_handler).*")
        for file in "bin/leasehold", "lib/libleasehold_c.so":
            symbols = run("nm", "-C", self.prefix / file).splitlines()
            # A name with a version is the system's.
            self.assertEqual([x for x in symbols
                              if re.search(state, x) and "@" not in x], [])


class InBareDebian(Runtime, BuildTest):
    @classmethod
    def setUpClass(cls):
        code, output = attempt(*cls.enter(), "true")
        if code == 77:
            raise unittest.SkipTest(output)
        super().setUpClass()

    @staticmethod
    def enter():
        return ROOT / "tests/debian12/enter", "env"
