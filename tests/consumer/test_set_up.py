# SPDX-License-Identifier: Apache-2.0
"""What install-packages and with-tools do on systems that are not this one."""

import os
import shutil
from pathlib import Path

from building import ROOT, BuildTest, attempt


class SetUp(BuildTest):
    def setUp(self):
        self.bin = Path(self.empty_folder())
        for name in "dirname env grep sed sort tail xargs echo".split():
            (self.bin / name).symlink_to(shutil.which(name))

    def provide(self, name, script=""):
        (self.bin / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.bin / name).chmod(0o755)

    def provide_apt(self, lacking="nothing"):
        """Provides a fake apt. Returns the file in which that lists what it
        has installed."""
        self.provide("id", "echo 0")
        self.provide("apt-cache", r"shift 2; printf 'Package: %s\n' $* | "
                     f"grep -v {lacking}")
        self.provide("apt-get", rf"printf '%s\n' $* >>{self.bin}/log")
        self.provide("dpkg-query",
                     f"grep -qxF $4 {self.bin}/log && echo installed")
        return self.bin / "log"

    def set_up(self, *sections):
        return attempt(ROOT / "packaging/install-packages", *sections,
                       env={"PATH": str(self.bin)})

    def test_without_apt_it_names_what_is_missing_and_then_goes_on(self):
        for name in "clang++", "python3":
            self.provide(name)
        code, output = self.set_up("build")
        self.assertEqual((code, output.splitlines()[1:]), (1, [
            "  the program cmake (Debian's package cmake)",
            "  the program ninja (Debian's package ninja-build)"]))
        for name in "cmake", "ninja":
            self.provide(name)
        self.assertEqual(self.set_up("build"), (0, ""))

    def test_a_package_that_apt_lacks_does_not_hold_the_others_back(self):
        log = self.provide_apt(lacking="libcaf-dev")
        code, output = self.set_up("build")
        self.assertEqual(code, 0, output)
        self.assertIn("does not offer these packages: libcaf-dev\n", output)
        self.assertIn("libsoci-dev", log.read_text().split())

    def test_tests_of_behaviour_install_no_linter_and_only_llvm_has_a_version(
            self):
        log = self.provide_apt()
        self.set_up("build", "main", "program", "test")
        self.assertIn("postgresql", log.read_text().split())
        self.assertNotRegex(log.read_text(), "tidy|lintian|podman|llvm")
        self.set_up()
        self.assertIn("lintian", log.read_text().split())
        self.assertNotRegex(log.read_text(), r"(?m)^(?!.*(clang|llvm)).*-\d")
        self.assertEqual(self.set_up(), (0, ""))

    def test_the_main_tests_install_no_browser_and_no_framework(self):
        log = self.provide_apt()
        self.set_up("build", "main")
        self.assertIn("etcd-server", log.read_text().split())
        self.assertNotRegex(log.read_text(), "chromium|django|celery|clang")

    def with_tools(self, gcc, cmake):
        """Runs a copy, which has fetched nothing, with tools of these
        versions."""
        copy = Path(self.empty_folder(), "packaging")
        shutil.copytree(ROOT / "packaging", copy)
        self.provide("c++", f'PATH="{os.environ["PATH"]}" '
                     f'g++ -U__GNUC__ -D__GNUC__={gcc} "$@"')
        self.provide("cmake", f"echo cmake version {cmake}")
        return attempt(copy / "with-tools", "echo", "ran",
                       env={"PATH": str(self.bin)})

    def test_tools_that_are_new_enough_need_no_micromamba(self):
        for versions in (16, "4.4.0"), (17, "4.10.1"):
            self.assertEqual(self.with_tools(*versions), (0, "ran\n"))

    def test_an_old_tool_is_refused_without_micromamba(self):
        for gcc, cmake, name in ((15, "4.4.0", "GCC 16"),
                                 (16, "4.3.9", "CMake 4.4")):
            code, output = self.with_tools(gcc, cmake)
            self.assertEqual(code, 1)
            self.assertRegex(output, f"needs {name} or later.*micromamba")

    def test_an_unknown_section_is_refused(self):
        code, output = self.set_up("tests")
        self.assertEqual(code, 64)
        self.assertIn("name one of: build main program test", output)
