# SPDX-License-Identifier: Apache-2.0
"""Tests skip themselves only if their server is not installed."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
VARIABLES = {"mariadb_server": "LEASEHOLD_TEST_MARIADB_BIN",
             "mysql_server": "LEASEHOLD_TEST_MYSQL_BIN",
             "postgres_server": "LEASEHOLD_TEST_POSTGRES_BIN",
             "redis_server": "LEASEHOLD_TEST_REDIS_PROGRAM",
             "redis_group": "LEASEHOLD_TEST_REDIS_PROGRAM"}


class MissingServers(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for tool in "dirname", "realpath", "id", "python3", "dpkg-query":
            if path := shutil.which(tool, path="/usr/bin"):
                (self.folder / tool).symlink_to(path)

    def expect(self, code: int, text: str, script: str, **env: str) -> None:
        got = subprocess.run([HERE / script, "run", "true"], text=True,
                             env={"PATH": "/usr/bin", **env},
                             capture_output=True)
        self.assertEqual(got.returncode, code, f"{script}: {got.stderr}")
        self.assertIn(text, got.stderr)

    def expect_for_path(self, code: int, path: Path) -> None:
        for script, variable in VARIABLES.items():
            self.expect(code, str(path), script, **{variable: str(path)})

    def test_a_server_that_a_variable_names_must_exist(self) -> None:
        self.expect_for_path(1, self.folder / "nothing")

    def test_a_server_must_work_once_it_is_fetched(self) -> None:
        fetched = self.folder / "build/servers/some"
        self.expect_for_path(77, fetched / "bin/server")
        fetched.mkdir(parents=True)
        self.expect_for_path(1, fetched / "bin/server")

    @unittest.skipUnless(shutil.which("dpkg-query"), "needs dpkg")
    def test_a_server_must_be_found_while_dpkg_has_it(self) -> None:
        for script in "etcd_server", "redis_server", "redis_group":
            package = script.partition("_")[0] + "-server"
            for code, state in (1, "installed"), (77, "config-files"):
                (self.folder / "status").write_text(
                    f"Package: {package}\nStatus: install ok {state}\n"
                    "Version: 1\nArchitecture: all\n")
                self.expect(code, package, script, PATH=str(self.folder),
                            DPKG_ADMINDIR=str(self.folder))


if __name__ == "__main__":
    unittest.main()
