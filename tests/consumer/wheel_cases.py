# SPDX-License-Identifier: Apache-2.0
"""The wheel where there is nothing but Python. These cases share the packing
and the systems with those of the tarball."""

import re
import shlex
import zipfile

from building import python_takeover, run, shell_takeover
from portable import AUTHORITIES, IN_TRANSACTION, SERVERS, SUPPORT, mapped

ROUND_TRIPS = """\
import leasehold, sys
for url in sys.argv[1:]:
    with leasehold.open(url, schema="apply") as leases:
        with leases.hold("w", afresh=False) as job:
            job.checkpoint("kept")
        with leases.hold("w", afresh=False) as job:
            print(job.state)
"""

#: Uses Python's own TLS after the wheel has used its own.
TLS = """\
import os, socket, ssl
context = ssl.create_default_context(cafile=os.environ["PGSSLROOTCERT"])
with context.wrap_socket(socket.create_connection(("127.0.0.1", 6380)),
                         server_hostname="127.0.0.1") as link:
    link.sendall(b"PING\\r\\n")
    print(link.recv(99))
"""


def python_line(script):
    return f"python3 -c {shlex.quote(script)}"


class WheelCases:
    def wheel(self):
        file, = self.work.glob("*.whl")
        return file

    def conda_python(self, system, name):
        if not (SERVERS / name).exists():
            self.skipTest("needs fetch_servers")
        run("cp", "-aTH", SERVERS / name, self.work / system / name)
        run("chmod", "-R", "a+rX", self.work / system / name)
        return f"/{name}/bin/python3"

    def check_wheel(self, system, python):
        """Installs the wheel in a new virtual environment, and tests it.
        Returns the shell lines that enter that environment."""
        script, commands = python_takeover()
        install = "pip install ./leasehold-*.whl"
        run("install", "-m644", self.wheel(), self.work / system)
        venv = f"/tmp/venv{python.replace('/', '-')}"
        enter = f"PATH={venv}/bin:/bin\n"
        self.run_in(system, f"{python} -m venv {venv} && cd / && {enter}"
                    f"PIP_DISABLE_PIP_VERSION_CHECK=1 {install}")
        got = self.run_in(
            system, f"{enter}echo {shlex.quote(script)} >invoices.py\n"
            f"{commands}echo ====\n{commands}")
        for part in got.split("===="):
            self.assert_takeover(part)
        self.check_program(system, venv)
        got = self.run_in(system, f"""{enter}
            export PGSSLMODE=verify-full PGSSLROOTCERT=/{AUTHORITIES[system]}
            {python_line(ROUND_TRIPS + TLS)} $LEASEHOLD_TEST_POSTGRES \\
              $LEASEHOLD_TEST_REDISS""", "./tls_servers", self.keys)
        self.assertRegex(got, r"kept\nkept\n.*PONG")
        maps = self.run_in(system, enter + python_line(IN_TRANSACTION))
        self.assertNotIn("/opt/", maps)
        for name in "libsqlite3", "libssl", "libgcc_s":
            file, = mapped(maps, name)
            self.assertNotIn("leasehold", file)
        return enter

    def check_program(self, system, venv):
        enter = f"PATH={venv}/bin:/bin\n"
        self.assert_shell_takeover(
            self.run_in(system, enter + shell_takeover()))
        # As cron starts it: by its path, and without a locale.
        got = self.run_in(system, f"""PATH=/bin
            {venv}/bin/leasehold run w -s sqlite:x -- sh -c '
              echo "locale [$LC_CTYPE]"
              echo kept | leasehold checkpoint put
              cat /proc/self/status /proc/$PPID/maps'
            {venv}/bin/leasehold checkpoint get w -s sqlite:x
            {venv}/bin/leasehold lock w -s sqlite:x -- sh -c 'exit 7'
            echo "code $?" """)
        self.assertRegex(got, r"(?s)locale \[\].*SigIgn:\s+0+\n.*"
                              r"/libexec/lease-guard.*kept\n.*code 7")

    def test_the_wheel_serves_the_python_of_a_bare_debian_13(self):
        run("env", "-u", "TMPDIR", "chroot", self.work / "trixie", "sh", "-c",
            "apt-get -q update && "
            "apt-get -qy --no-install-recommends install python3-venv")
        run("install", self.keys / "ca.pem",
            self.work / "trixie" / AUTHORITIES["trixie"])
        self.check_wheel("trixie", "/usr/bin/python3")

    def test_the_program_starts_wherever_pip_puts_it(self):
        system = "bookworm"
        python = self.conda_python(system, "new-python")
        run("install", "-m644", self.wheel(), self.work / system)
        got = self.run_in(system, f"""set -e
            export HOME=$PWD/home PIP_DISABLE_PIP_VERSION_CHECK=1
            {python} -m venv 'my [env]'
            'my [env]/bin/pip' -q install /leasehold-*.whl
            for place in --user --target=target --prefix=prefix; do
              {python} -m pip -q install --ignore-installed $place \\
                /leasehold-*.whl
            done
            # Another version, which an earlier Python has left.
            mkdir -p prefix/lib/python3.0/site-packages/leasehold-0.5.dist-info
            mkdir -p linked/bin
            ln -s ../../prefix/bin/leasehold linked/bin
            for place in 'my [env]' home/.local target prefix linked; do
              PATH=$PWD/$place/bin:/bin \\
                leasehold run w --afresh -s sqlite:x -- sh -ec '
                export HOME=/nowhere PYTHONHOME=/nowhere
                echo kept | leasehold checkpoint put
                leasehold checkpoint get'
            done
            cp prefix/bin/leasehold copy
            ./copy version 2>&1 || echo "code $?" """)
        self.assertRegex(got, r"(kept\n){5}.*instead of copying.*\ncode 78")

    def test_the_wheel_serves_the_newest_python(self):
        self.check_wheel("bookworm",
                         self.conda_python("bookworm", "new-python"))

    def test_the_wheel_serves_the_oldest_python_and_glibc_on_each_store(self):
        system = "glibc-2.34"
        enter = self.check_wheel(system,
                                 self.conda_python(system, "old-python"))
        servers = [word for x in ("mysql", "etcd", "postgres", "firebird")
                   for word in (SUPPORT / f"{x}_server", "run")]
        got = self.run_in(system, f"""{enter}
            port() {{ set -- "${{1##*:}}"; echo "${{1%/*}}"; }}
            who='user=lease password=lease'
            {python_line(ROUND_TRIPS)} $LEASEHOLD_TEST_MYSQL \\
              $LEASEHOLD_TEST_ETCD soci:sqlite3://db=soci.db \\
              "soci:postgresql://host=127.0.0.1 dbname=lease $who \\
                port=$(port $LEASEHOLD_TEST_POSTGRES)" \\
              "soci:firebird://$who \\
                service=127.0.0.1/$(port $LEASEHOLD_TEST_FIREBIRD):lease"
            """, *servers)
        self.assertEqual(got.count("kept\n"), 5, got)

    def test_the_wheel_is_small_and_needs_only_what_its_tag_promises(self):
        self.assertLessEqual(self.wheel().stat().st_size, 20_000_000)
        self.assertIn("-py3-none-manylinux_2_34_", self.wheel().name)
        with zipfile.ZipFile(self.wheel()) as wheel:
            wheel.extractall(folder := self.work / "unpacked")
        files = list(folder.rglob("*.so*"))
        self.assertEqual(len({x.read_bytes() for x in files}), len(files))
        text = run("objdump", "-p", folder / "leasehold/bin/leasehold",
                   *folder.glob("*.data/scripts/leasehold"), *files)
        needed = set(re.findall(r"NEEDED +(\S+)", text))
        for name in needed - {x.name for x in files}:
            self.assertRegex(
                name, r"^(ld-linux|lib(c|dl|m|pthread|resolv|rt)\.so)")
        self.assertNotIn("GLIBCXX_3", text)
        self.assertEqual(max(map(int, re.findall(r"GLIBC_2\.(\d+)", text))),
                         34)
        self.assertTrue(list(folder.rglob("licenses/README")))
