# SPDX-License-Identifier: Apache-2.0
"""How CMake treats other versions of the libraries, which stubs imitate."""

import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path

from building import BUILD, PROJECT, ROOT, attempt, cached, run

WANTED_CAF = "CAF 0.17.6, or 1.x from 1.0.2 on"
PREFIXES = "-DCMAKE_PREFIX_PATH=" + cached("CMAKE_PREFIX_PATH")


class Versions(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.build = self.work / "build"

    def write(self, name, text):
        path = self.work / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def package(self, name, version, *targets):
        """Writes a CMake package, and returns the option that chooses it."""
        self.write(f"{name}/{name}Config.cmake", "".join(
            f"if(NOT TARGET {x})\nadd_library({x} INTERFACE IMPORTED)\n"
            "endif()\n" for x in targets))
        self.write(f"{name}/{name}ConfigVersion.cmake",
                   f"set(PACKAGE_VERSION {version})\n"
                   "set(PACKAGE_VERSION_COMPATIBLE TRUE)\n")
        return f"-D{name}_DIR={self.work / name}"

    def caf(self, version):
        return self.package("CAF", version, "CAF::core", "CAF::io")

    def header(self, library, name, text):
        """Writes a header, and returns the option that chooses its folder."""
        self.write(f"{library}/{name}", text + "\n")
        return f"-D{library}_INCLUDE_DIR={self.work / library}"

    def caf_headers(self, config="", build_config=""):
        self.write("CAF/caf/detail/build_config.hpp", build_config)
        return ["-DCAF_USE_CONFIG_PACKAGE=OFF",
                self.header("CAF", "caf/config.hpp", config)]

    def configure(self, *options, code=0, source=ROOT, **environment):
        got, output = attempt(
            "cmake", "-S", source, "-B", self.build, "-G", "Ninja", PREFIXES,
            "-DCMAKE_CXX_COMPILER=" + cached("CMAKE_CXX_COMPILER"),
            "-DCMAKE_BUILD_TYPE=None", "-DLEASEHOLD_BUILD_TESTS=OFF",
            "-DLEASEHOLD_BUILD_EXAMPLES=OFF", "-DLEASEHOLD_BUILD_APPS=OFF",
            *options, env={**os.environ, **environment})
        self.assertEqual(got, code, output)
        return output

    def refusal(self, *options, source=ROOT):
        output = self.configure("-DLEASEHOLD_BUILD_APPS=ON", *options,
                                code=1, source=source)
        self.assertEqual(output.count("CMake Error"), 1, output)
        return output

    def test_the_target_of_yaml_cpp_may_have_either_name(self):
        for version, target in (("0.7.0", "yaml-cpp"),
                                ("0.8.0", "yaml-cpp::yaml-cpp")):
            self.assertNotIn("left out", self.configure(
                "-DLEASEHOLD_BUILD_APPS=ON",
                self.package("yaml-cpp", version, target)))

    def test_the_sqlite_store_compiles_if_soci_does_not_include_sqlite(self):
        shutil.copytree(Path(cached("SOCI_INCLUDE_DIR")) / "soci",
                        self.work / "SOCI/soci")
        name = "soci/sqlite3/soci-sqlite3.h"
        text = re.sub(r"(?m)^#include <sqlite3.h>",
                      "struct sqlite3; struct sqlite3_stmt; "
                      "typedef long long sqlite3_int64;",
                      (self.work / "SOCI" / name).read_text())
        self.configure(self.header("SOCI", name, text))
        commands = run("ninja", "-C", self.build, "-t", "commands",
                       "leasehold_sqlite")
        [command] = re.findall(r".* -c .*/leasehold_sqlite\.dir/.*", commands)
        run("sh", "-c", command + " -fsyntax-only", cwd=self.build)

    def test_caf_is_usable_from_1_0_2_on(self):
        for version in "1.0.2", "1.2.0":
            self.assertIn(f"building on CAF {version}",
                          self.configure(self.caf(version)))

    def test_an_unusable_caf_stops_cmake(self):
        for version in "0.17.5", "0.18.0", "0.19.6", "1.0.1", "2.0.0":
            self.assertIn(f"{WANTED_CAF} (found {version} in {self.work}",
                          self.refusal(self.caf(version)))

    def test_a_caf_without_a_package_is_judged_by_its_headers(self):
        self.assertIn(f"{WANTED_CAF} (found 0.19.6 ", self.refusal(
            *self.caf_headers("#define CAF_VERSION 1906")))
        self.assertIn(f"{WANTED_CAF} (found 1.0.1 ", self.refusal(
            *self.caf_headers(build_config='#define CAF_VERSION 0001\n'
                              '#define CAF_VERSION_STR "1.0.1"')))

    def test_the_development_branch_of_caf_is_refused(self):
        self.write("CAF/caf/scheduled_actor.hpp", "")
        self.assertIn("found the development branch", self.refusal(
            *self.caf_headers(build_config='#define CAF_VERSION_STR "1.1.0"')))

    def test_who_has_no_caf_is_told_where_to_get_it(self):
        output = self.refusal("-DCMAKE_DISABLE_FIND_PACKAGE_CAF=ON",
                              "-DCMAKE_DISABLE_FIND_PACKAGE_CLI11=ON")
        for text in (WANTED_CAF, "CLI11 2.1 or later", "github.com/actor-",
                     "apt install libcaf-dev libcli11-dev\n",
                     "-D CMAKE_PREFIX_PATH=", "variable CMAKE_PREFIX_PATH"):
            self.assertIn(text, output)

    @unittest.skipIf(cached("CMAKE_PREFIX_PATH"), "the option comes first")
    def test_the_environment_may_name_the_prefix_of_caf(self):
        self.caf("1.7.0")
        self.assertIn("building on CAF 1.7.0",
                      self.configure(CMAKE_PREFIX_PATH=str(self.work)))

    def test_one_error_names_all_libraries_that_are_too_old(self):
        output = self.refusal(
            self.package("CLI11", "1.9.1", "CLI11::CLI11"),
            self.package("yaml-cpp", "0.6.3", "yaml-cpp"),
            self.header("MICROHTTPD", "microhttpd.h",
                        "#define MHD_VERSION 0x00097000"),
            self.header("HIREDIS", "hiredis/hiredis.h",
                        "#define HIREDIS_MAJOR 0\n#define HIREDIS_MINOR 13"),
            self.header("PostgreSQL", "pg_config.h",
                        "#define PG_VERSION_NUM 130020"),
            self.header("SQLite3", "sqlite3.h",
                        '#define SQLITE_VERSION "3.31.1"'),
            self.header("SOCI_MYSQL", "mysql.h", ""))
        for text in ("CLI11 2.1 or later (found 1.9.1 ",
                     "yaml-cpp 0.7 or later (found 0.6.3 ",
                     "libmicrohttpd 0.9.74 or later (found 0.9.70 ",
                     "hiredis 0.14 or later (found 0.13 ",
                     "libpq 14 or later (found 13.20 ",
                     "SQLite 3.34 or later (found 3.31.1 ",
                     "MariaDB Connector/C (found a client without"):
            self.assertIn(text, output)
        self.assertNotIn("apt install", output)

    def test_a_soci_with_its_own_sqlite_is_refused(self):
        self.write("libsoci_sqlite3.so", "\0SQLite format 3\0")
        self.assertIn("SOCI_SQLITE3_BUILTIN=OFF", self.refusal(
            f"-DSOCI_sqlite3_LIBRARY={self.work}/libsoci_sqlite3.so"))

    def test_an_optional_store_with_an_old_client_is_left_out(self):
        output = self.configure("-DLEASEHOLD_WITH_ETCD=AUTO", self.header(
            "NGHTTP2", "nghttp2/nghttp2ver.h",
            '#define NGHTTP2_VERSION "1.7.1"'))
        self.assertIn("etcd was left out: it needs nghttp2 1.12 or later "
                      "(found 1.7.1 ", output)

    def test_an_installed_leasehold_judges_the_caf_of_its_user(self):
        run("cmake", "--install", BUILD, "--component", "development",
            "--prefix", self.work / "prefix")
        options = (f"-Dleasehold_ROOT={self.work}/prefix",
                   f"-DQUICKSTART={ROOT}/examples/quickstart/quickstart.cpp")
        for version, text in (("0.19.6", f"{WANTED_CAF} (found 0.19.6 "),
                              ("1.99.0", "but 1.99.0 was found")):
            self.assertIn(text, self.refusal(*options, self.caf(version),
                                             source=PROJECT))
