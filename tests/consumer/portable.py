# SPDX-License-Identifier: Apache-2.0
"""The tarball and the wheel, and the systems that they must run on."""

import re
import shutil
import unittest
from pathlib import Path

from bare_root import SYSTEM, require_root_on_debian
from building import BUILD, ROOT, BuildTest, run

SERVERS = ROOT / "build/servers"
SUPPORT = ROOT / "tests/support"

#: Where each system keeps its CA certificates.
AUTHORITIES = {"glibc-2.34": "etc/pki/tls/certs/ca-bundle.crt",
               "bookworm": "etc/ssl/certs/ca-certificates.crt",
               "trixie": "etc/ssl/certs/ca-certificates.crt"}

IN_TRANSACTION = """\
import leasehold
leases = leasehold.open("sqlite:leases.db")
import sqlite3, ssl
ssl.create_default_context()
db = sqlite3.connect("leases.db")
db.execute("create table steps (n)")
with leases.hold("w") as job, db:
    db.execute("insert into steps values (7)")
    job.checkpoint_in(db, 7)
with leases.hold("w", afresh=False) as job:
    assert job.state == 7
print(open("/proc/self/maps").read())
"""


def mapped(maps, name):
    return set(re.findall(rf"/.*/{name}\.so.*", maps))


def make_old_root(root):
    """Makes a root with glibc 2.34 and a few tools, but no other library."""
    sysroot, = SERVERS.glob("old-glibc/*/sysroot")
    shutil.copytree(sysroot / "lib64", root / "lib64")
    # Programs for arm64 look for their loader in /lib.
    (root / "lib").symlink_to("lib64")
    for name in "bin", "dev", "proc", "tmp":
        (root / name).mkdir()
    for name in "cat date echo mktemp rm seq sh sleep timeout".split():
        shutil.copy(f"/bin/{name}", root / "bin")
    run("chmod", "-R", "a+rX", root)
    (root / "tmp").chmod(0o1777)


class PortableTest(BuildTest):
    @classmethod
    def setUpClass(cls):
        require_root_on_debian()
        if (SYSTEM["VERSION_CODENAME"] != "bookworm"
                or not (SERVERS / "old-glibc").exists()):
            raise unittest.SkipTest("needs Debian 12, and fetch_servers")
        super().setUpClass()
        cls.packing = run("cpack", "-G", "TGZ", "-B", cls.work, "-D",
                          "CPACK_LEASEHOLD_PORTABLE=ON", cwd=BUILD, umask=0o77)
        cls.prefix.mkdir()
        run("tar", "-xf", *cls.work.glob("*.tar.gz"), "-C", cls.prefix,
            "--strip-components=1")
        cls.keys = Path(cls.work, "keys")
        run(SUPPORT / "certificates", cls.keys)
        for name, file in AUTHORITIES.items():
            root = cls.work / name
            if name.isalpha():
                run(ROOT / "packaging/bare-debian", name, root)
            else:
                make_old_root(root)
            run("cp", "-aT", cls.prefix, root / "opt")
            run("install", "-D", cls.keys / "ca.pem", root / file)

    def run_in(self, system, script, *wrapper):
        """Runs a script as an unknown user, in an empty folder and a private
        network."""
        enter = """cd "$0" && mount -t proc proc proc && mount -B /dev dev &&
            chroot --userspec=4711:4711 . /bin/sh -c "$1" """
        begin = 'export PATH=/opt/bin:/bin LD_BIND_NOW=1; cd "$(mktemp -d)"\n'
        return run("unshare", "--net", "--mount", "sh", "-c",
                   'ip link set lo up && "$@"', "sh", *wrapper, "sh", "-c",
                   enter, self.work / system, begin + script,
                   env={"PATH": "/usr/sbin:/usr/bin", "HOME": "/nonexistent"})
