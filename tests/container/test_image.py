# SPDX-License-Identifier: Apache-2.0
"""The image by itself, without a writable volume."""

import os
import re
import unittest

from bare_root import until
from building import SOVERSION, attempt, run
from containers import PODMAN_RUN, USER, Container

IMAGE = f"leasehold:{SOVERSION}"
ROOTS = "/etc/ssl/certs/ca-certificates.crt"
ETCD = os.environ["LEASEHOLD_TEST_ETCD_FOLDER"]
# With --network=host, a container shares the test's own network, and so
# reaches the test's servers.
OPTIONS = ["--network=host", f"--volume={ETCD}:{ETCD}:ro"]


def shell(script, *options):
    return attempt(*PODMAN_RUN, *OPTIONS, *options, "--rm", "--entrypoint=sh",
                   IMAGE, "-ec", script)


def inspect(image, field):
    return run("podman", "inspect", "-f", f"{{{{{field}}}}}", image).strip()


class Image(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        run("chmod", "a+rX", ETCD, f"{ETCD}/ca.pem", f"{ETCD}/client.pem",
            f"{ETCD}/client.key")

    def output_of(self, script, *options):
        code, output = shell(script, *options)
        self.assertEqual(code, 0, output)
        return output

    def start(self, *words):
        box = Container(*OPTIONS, *words)
        self.addCleanup(box.remove)
        until(lambda: "began" in box.log(), "the command")
        return box

    def test_it_adds_little_to_its_base(self):
        added = int(inspect(IMAGE, ".Size")) - int(inspect("bare", ".Size"))
        self.assertLess(added, 50e6)

    def test_kubernetes_can_tell_that_its_user_is_not_root(self):
        self.assertRegex(inspect(IMAGE, ".Config.User"), r"^[1-9]\d*:")

    def test_the_user_of_these_tests_has_no_name_and_cannot_write(self):
        self.assertRegex(shell("whoami || touch /tmp/file")[1],
                         f"cannot find name for user ID {USER}\n.*Read-only")

    def test_each_store_keeps_a_checkpoint(self):
        servers = [os.environ[f"LEASEHOLD_TEST_{x}"]
                   for x in ("POSTGRES", "MYSQL", "REDIS", "ETCD")]
        for url in "sqlite:/dev/shm/leases.db", *servers:
            got = self.output_of("""leasehold schema apply
                leasehold run w -- sh -c 'echo kept | leasehold checkpoint put'
                leasehold checkpoint get w""", f"--env=LEASEHOLD_STORE={url}")
            self.assertEqual(got.splitlines()[-1], "kept", url)

    def test_tls_trusts_the_roots_of_the_image(self):
        self.assertGreater(int(self.output_of(f"grep -c BEGIN {ROOTS}")), 50)
        url = re.sub("ssl-ca=.*?&", "", os.environ["LEASEHOLD_TEST_ETCD"])
        connect = f"leasehold schema apply -s '{url}'"
        self.assertIn("certificate", shell(connect)[1])
        self.output_of(connect, f"--volume={ETCD}/ca.pem:{ROOTS}:ro")

    def test_schedules_know_time_zones(self):
        self.output_of("""echo '{version: 1, store: {url: "memory:"},
            pools: [{name: p, work: {list: [w]}, run: {command: [date]},
              schedule: {cron: "0 2 * * *", timezone: Asia/Kathmandu}}]
            }' >/dev/shm/pool.yaml
            leasehold config check -c /dev/shm/pool.yaml""")

    def test_orphans_are_reaped_and_term_arrives_also_without_tini(self):
        for options in [], ["--entrypoint=leasehold"]:
            box = self.start(
                *options, IMAGE, "run", "w", "-s", "memory:", "--", "sh", "-c",
                "trap 'echo asked; exit' TERM; echo began; sleep 999 & wait")
            orphan = int(box.exec("sh", "-c",
                                  "sleep 999 >/dev/null 2>&1 & echo $!"))
            self.assertIn("PPid:\t1\n",
                          box.exec("cat", f"/proc/{orphan}/status"))
            box.exec("sh", "-c", f"kill {orphan}")
            until(lambda: str(orphan) not in box.exec("ls", "/proc").split(),
                  "the end of the zombie")
            self.assertNotEqual(box.stop(60), 137)
            self.assertIn("asked", box.log())

    def test_the_python_image_of_the_guide_hands_over_on_term(self):
        url = os.environ["LEASEHOLD_TEST_REDIS"]
        self.output_of(f"leasehold schema apply -s {url}")
        self.assertEqual(self.start("service", url).stop(60), 0)
        self.assertIn("began with kept", self.start("service", url).log())
