# SPDX-License-Identifier: Apache-2.0
"""Installs leasehold, and builds and runs projects that use it."""

import os
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ["LEASEHOLD_TEST_BUILD"])
PROJECT = ROOT / "tests/consumer/project"


def attempt(*command, **options):
    """Returns the exit code, and all output."""
    got = subprocess.run([str(x) for x in command], stdin=subprocess.DEVNULL,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                         text=True, errors="replace", timeout=4000, **options)
    return got.returncode, got.stdout


def run(*command, **options):
    code, output = attempt(*command, **options)
    if code != 0:
        raise AssertionError(f"{command} exited with {code}:\n"
                             + output[:4000] + output[4000:][-8000:])
    return output


def clang():
    """The command for clang with the standard library of g++."""
    return "clang++-22", "--gcc-install-dir=" + os.path.dirname(
        run("g++", "-print-libgcc-file-name"))


#: The same compiler, as a setting of CMake.
WITH_CLANG = {"CMAKE_TOOLCHAIN_FILE": ROOT / "cmake/clang.cmake"}


def cached(name):
    """A setting of the build that is tested."""
    found = re.search(rf"^{name}:\w+=(.*)$",
                      (BUILD / "CMakeCache.txt").read_text(), re.M)
    return found[1] if found else ""


VERSION = cached("CMAKE_PROJECT_VERSION")
SOVERSION = VERSION.rpartition(".")[0]


def files_below(folder):
    return sorted(str(x.relative_to(folder)) for x in Path(folder).rglob("*")
                  if not x.is_dir())


def copy_sources(to):
    """Copies the project's files as they are now, committed or not."""
    shutil.copytree(ROOT, to, ignore=lambda folder, names: [
        x for x in names if x == "__pycache__"
        or Path(folder) == ROOT and x in ("build", ".git")])


def commit_sources(to):
    """Copies the sources into a new repository, with the branch `tested`."""
    copy_sources(to)
    for words in ("init -q -b tested", "add .", "commit -q -m all"):
        run("git", "-C", to, "-c", "user.name=test", "-c", "gc.auto=0", "-c",
            "user.email=test@localhost", *words.split())


def pkg_config(prefix, *query):
    return shlex.split(run("pkg-config", *query, env={
        **os.environ, "PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}))


def lines_of(text):
    return sorted(text.splitlines())


QUICKSTART_LINES = lines_of(
    (ROOT / "examples/quickstart/expected.txt").read_text())

C_EXAMPLE = ROOT / "examples/c"
C_OUTPUT = (C_EXAMPLE / "expected.txt").read_text()

#: A Python script that prints "kept".
USE_PYTHON = """\
import leasehold
with leasehold.open("sqlite:python.db").hold("w") as job:
    job.checkpoint("kept")
    print(job.state)
"""


def python_takeover():
    """The README's script, and the lines that run it."""
    section = (ROOT / "README.md").read_text().split("## A takeover")[1]
    return re.findall(r"```\w+\n(.*?)```", section, re.S)[:2]


def shell_takeover():
    """The README's takeover with `leasehold each`."""
    section = (ROOT / "README.md").read_text().split("## From a shell")[1]
    return re.search(r"```sh\n(.*?)```", section, re.S)[1]


class BuildTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.prefix = cls.work / "the prefix"
        if shutil.which("ccache"):
            # The same sources in another folder need no second compilation.
            os.environ.update(CMAKE_CXX_COMPILER_LAUNCHER="ccache",
                              CCACHE_BASEDIR=str(cls.work),
                              CCACHE_NOHASHDIR="1")

    @classmethod
    def install(cls):
        # The installation is moved, since nothing in it may depend on where it
        # was installed.
        run("cmake", "--install", BUILD, "--prefix", cls.work / "first")
        (cls.work / "first").rename(cls.prefix)

    def configure(self, name, source=PROJECT, prefix=None, **settings):
        """Returns the exit code and output of configuring in folder `name`."""
        paths = f"{prefix or self.prefix};{cached('CMAKE_PREFIX_PATH')}"
        return attempt("cmake", "-S", source, "-B", self.work / name, "-G",
                       "Ninja", f"-DCMAKE_PREFIX_PATH={paths}",
                       *(f"-D{key}={x}" for key, x in settings.items()))

    def build(self, name, source=PROJECT, targets=(), **settings):
        code, output = self.configure(name, source, **settings)
        self.assertEqual(code, 0, output)
        self.assertNotIn("Warning", output)
        run("nice", "ninja", "-j2", "-C", self.work / name, *targets)
        return self.work / name

    def assert_takeover(self, got):
        a, b = ([int(x) for x in re.findall(rf"{name}: invoice (\d+)", got)]
                for name in "ab")
        # How far `a` gets depends on the load. Only its last step may repeat.
        self.assertIn(list(range(1, 6)), (a + b, a[:-1] + b), got)

    def assert_shell_takeover(self, got):
        """`each` comes last to a line that the killed process still holds."""
        a, b = ([int(x) for x in re.findall(rf"{name}: invoice (\d+)", got)]
                for name in "ab")
        self.assertIn(list(range(1, 6)), (a + sorted(b), a[:-1] + sorted(b)),
                      got)
        self.assertRegex(got, r"(?s)succeeded.*backing up")
        if a[-1:] == [3] and 3 in b:
            self.assertRegex(got, r"(?s)succeeded +b.*crashed +a")

    def empty_folder(self):
        return tempfile.mkdtemp(dir=self.work)
