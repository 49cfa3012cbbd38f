# SPDX-License-Identifier: Apache-2.0
"""A clone reuses what another one has built, even if that is gone."""

import os
import shutil

from building import ROOT, BuildTest, copy_sources, run

#: A test with precompiled headers and paths of the clone, and one whose unit
#: includes its sources by absolute paths.
TARGETS = "tcp_proxy_test", "backends_test"


class Caches(BuildTest):
    def setUp(self):
        self.work = self.work / self.id()
        self.env = {key: x for key, x in os.environ.items()
                    if "CCACHE" not in key and "LAUNCHER" not in key}
        self.env["XDG_CACHE_HOME"] = str(self.work / "cache")
        self.env["CCACHE_DIR"] = str(self.work / "cache/ccache")

    def call(self, *command):
        return run(*command, env=self.env, cwd=self.work)

    def build_clone(self, name, preset):
        """Returns the counters of ccache for the build."""
        copy_sources(self.work / name)
        self.call("ccache", "--zero-stats")
        self.call("cmake", "-S", name, "--preset", preset)
        self.call("ninja", "-j2", "-C", f"{name}/build/{preset}", *TARGETS)
        return {key: int(x) for key, x in map(
            str.split, self.call("ccache", "--print-stats").splitlines())}

    def check_compiler(self, preset):
        first = self.build_clone("first", preset)
        shutil.rmtree(self.work / "first")
        second = self.build_clone("the/second", preset)
        self.assertEqual(second["could_not_use_precompiled_header"], 0)
        # Only the file with the paths of the clone differs.
        self.assertEqual(second["cache_miss"], 1)
        self.assertEqual(
            second["direct_cache_hit"] + second["preprocessed_cache_hit"],
            first["cache_miss"] - 1)

        # The reused results must depend on the files of this clone, and the
        # reused precompiled header must serve new code.
        clone = self.work / "the/second"
        with open(clone / "tests/backends/text_test.cpp", "a") as file:
            file.write("BOOST_AUTO_TEST_CASE(added) { BOOST_TEST(true); }\n")
        self.call("ninja", "-C", clone / "build" / preset, "backends_test")
        self.call(clone / "build" / preset / "tests/backends/backends_test",
                  "--run_test=added")

    def test_the_results_of_gcc(self):
        self.check_compiler("smoke")

    def test_the_results_of_clang_with_a_sanitizer(self):
        self.check_compiler("thread")

    def test_a_released_program(self):
        script = "tests/released/build_program"
        arguments = "-DCMAKE_TOOLCHAIN_FILE=cmake/clang.cmake",
        copy_sources(self.work / "second")
        self.call(ROOT / script, "546dd1e8", self.work / "first", *arguments)
        shutil.rmtree(self.work / "first")
        # This copy has no history from which it could build the program.
        self.call(f"second/{script}", "546dd1e8", "old", *arguments)
        self.assertIn("0.7.0", self.call("old/bin/leasehold", "--version"))
