# SPDX-License-Identifier: Apache-2.0
"""The tarball on other systems, and inside the processes of others."""

import os
import re
import shlex
import shutil

from building import (C_EXAMPLE, C_OUTPUT, USE_PYTHON, attempt,
                      pkg_config, python_takeover, run, shell_takeover)
from portable import (AUTHORITIES, IN_TRANSACTION, SERVERS, SUPPORT,
                      PortableTest, mapped)
from wheel_cases import WheelCases

ROUND_TRIP = """
round_trip() {
  export LEASEHOLD_STORE=$1
  leasehold schema apply -q
  leasehold run w -q -- sh -c 'echo kept | leasehold checkpoint put'
  leasehold checkpoint get w
}
"""

#: Loads leasehold first and with global symbols, as a program that links it
#: does.
AS_LINKED = """\
import ctypes, os, sys
ctypes.CDLL(sys.argv[1], os.RTLD_GLOBAL)
for name in sys.argv[2:]:
    assert not hasattr(ctypes.CDLL(None), name), name
import ssl
print(open("/proc/self/maps").read())
"""

#: Shows the host's own libraries. Its unwinder may be that of a newer GCC.
WITHOUT_LEASEHOLD = """\
import ctypes, sqlite3, ssl
ctypes.CDLL("libgcc_s.so.1")
print(open("/proc/self/maps").read())
"""


class Tarball(WheelCases, PortableTest):
    def python(self, script, *arguments, **env):
        site = self.prefix / "lib/python3/dist-packages"
        return run("/usr/bin/python3", "-Bc", script, *arguments,
                   env={"PYTHONPATH": site, **env},
                   cwd=self.empty_folder())

    def test_it_runs_the_takeover_of_the_readme_on_each_system(self):
        sample = shell_takeover()
        for system in AUTHORITIES:
            with self.subTest(system):
                got = self.run_in(system, sample + "leasehold version")
                self.assert_shell_takeover(got)
                self.assertNotIn("unavailable", got)

    def test_it_runs_the_python_takeover_of_the_readme_on_each_system(self):
        script, commands = python_takeover()
        for system in AUTHORITIES:
            with self.subTest(system):
                python = self.conda_python(system, "old-python")
                self.assert_takeover(self.run_in(system, f"""
                    export PATH={os.path.dirname(python)}:/bin
                    export PYTHONPATH=/opt/lib/python3/dist-packages
                    echo {shlex.quote(script)} >invoices.py
                    {commands}"""))

    def test_it_reaches_servers_over_tls_with_each_systems_authorities(self):
        for system, file in AUTHORITIES.items():
            with self.subTest(system):
                got = self.run_in(system, f"""{ROUND_TRIP}
                    export PGSSLMODE=verify-full PGSSLROOTCERT=/{file}
                    round_trip $LEASEHOLD_TEST_POSTGRES
                    round_trip $LEASEHOLD_TEST_REDISS
                    ! SSL_CERT_FILE=/dev/null leasehold list""",
                                  "./tls_servers", self.keys)
                self.assertRegex(got, r"(?s)kept\n.*kept\n.*certificate")

    def test_it_has_the_default_login_of_mysql(self):
        got = self.run_in("glibc-2.34", f"""{ROUND_TRIP}
            round_trip $LEASEHOLD_TEST_MYSQL
            LD_DEBUG=files leasehold list""", SUPPORT / "mysql_server", "run")
        self.assertRegex(got, r"(?s)kept\n.*init: /opt/\S*caching_sha2")

    def test_its_own_sqlite_serves_only_where_the_system_has_none(self):
        def sqlite():
            return mapped(self.run_in(
                "glibc-2.34", "exec leasehold run w -s sqlite:x -- "
                "cat /proc/$$/maps"), "libsqlite3")

        self.assertEqual(sqlite(),
                         {"/opt/lib/leasehold/fallback/libsqlite3.so.0"})
        for name in "libsqlite3.so.0", "libz.so.1":
            self.addCleanup(os.remove, shutil.copy(
                SERVERS / "old-sqlite/lib" / name,
                self.work / "glibc-2.34/lib64"))
        self.assertEqual(sqlite(), {"/lib64/libsqlite3.so.0"})

    def test_python_stores_a_checkpoint_in_its_own_transaction(self):
        sqlite, = mapped(self.python(IN_TRANSACTION), "libsqlite3")
        self.assertRegex(sqlite, "^/usr/lib/")

    def test_python_may_have_loaded_the_systems_cpp_runtime_before(self):
        self.assertEqual(self.python("import sqlalchemy\n" + USE_PYTHON),
                         "kept\n")

    def test_its_libraries_displace_none_of_the_host(self):
        maps = self.python(
            AS_LINKED, self.prefix / "lib/libleasehold_c.so.0", "SSL_new",
            "PQconnectdb", "mysql_init", "redisConnect", "__cxa_throw")
        alone = self.python(WITHOUT_LEASEHOLD)
        for name in "libssl", "libsqlite3", "libgcc_s":
            file, = mapped(alone, name)
            self.assertEqual(mapped(maps, name), {file})

    def test_python_from_pip_finds_the_library_beside_the_program(self):
        site = shutil.copytree(self.prefix / "lib/python3/dist-packages",
                               self.work / "site")
        self.assertRegex(
            attempt("/usr/bin/python3", "-c", USE_PYTHON, cwd=site, env={})[1],
            r'(?s)"<string>", line 2.*package libleasehold-c0')
        self.assertEqual(self.python(USE_PYTHON, PYTHONPATH=site,
                                     PATH=self.prefix / "bin"), "kept\n")

    def test_python_follows_a_link_to_the_library(self):
        link = self.work / "link.so"
        link.symlink_to(self.prefix / "lib/libleasehold_c.so.0")
        self.assertEqual(self.python(USE_PYTHON, LEASEHOLD_LIBRARY=link),
                         "kept\n")

    def test_python_names_the_file_that_a_damaged_copy_lacks(self):
        file, = self.prefix.glob("lib/leasehold/*libcctz*")
        self.addCleanup(file.rename(self.work / "away").rename, file)
        with self.assertRaisesRegex(AssertionError, "C library: .*libcctz"):
            self.python(USE_PYTHON)

    def test_a_c_program_links_it_and_runs_on_each_system(self):
        flags = pkg_config(self.prefix, "--cflags", "--libs", "leasehold-c")
        for system in AUTHORITIES:
            with self.subTest(system):
                run("cc", *C_EXAMPLE.glob("*.c"), *flags, "-static-libgcc",
                    "-Wl,-rpath,/opt/lib", "-o", self.work / system / "c")
                self.assertEqual(self.run_in(system, "/c"), C_OUTPUT)

    def test_each_part_has_its_notices_and_each_licence_its_text(self):
        self.assertNotIn("Warning", self.packing)
        folder = self.prefix / "lib/leasehold/licenses"
        listed = dict(re.findall(r"^(.*): (\S+), ",
                                 (folder / "README").read_text(), re.M))
        for file in folder.parent.rglob("*.so*"):
            name = re.sub("^(leasehold_|fallback/)", "",
                          str(file.relative_to(folder.parent)))
            self.assertIn(name, {*listed, "system.so"})
        text = "".join((folder / x).read_text() for x in listed.values())
        for owner in "Niels Lohmann", "Cincinnati", "Mapbox", "GCC RUNTIME":
            self.assertTrue(owner in text, owner)
        self.assertIn("GNU LESSER GENERAL PUBLIC LICENSE",
                      (folder / "common-licenses/LGPL-2.1").read_text())
