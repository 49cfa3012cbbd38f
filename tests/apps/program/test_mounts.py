# SPDX-License-Identifier: Apache-2.0
"""A SQLite file on a real FUSE mount."""

import os
import shutil
import subprocess

import worlds


class OnFuse(worlds.ProgramTest):
    stores = ("sqlite",)

    def setUp(self):
        super().setUp()
        self.disk, self.mount = map(self.world.path, ("disk", "mount"))
        os.mkdir(self.disk)
        os.mkdir(self.mount)
        if not shutil.which("bindfs") or subprocess.run(
                ["bindfs", "--no-allow-other", self.disk, self.mount],
                capture_output=True).returncode != 0:
            self.skipTest("needs bindfs, and the right to mount it")
        self.addCleanup(subprocess.run, ["fusermount", "-uz", self.mount],
                        check=True)


class Urls(OnFuse):
    def once(self, url, code):
        got = self.world.run("run", "w", "--once", "-s", url, "--", "echo",
                             "ran")
        self.assertEqual(got.code, code, got.err)
        return got

    def test_a_store_opens_only_if_the_url_says_that_it_has_one_mount(self):
        self.assertEqual(self.once(f"sqlite:{self.disk}/x.db", 0).out, "ran\n")
        os.symlink(f"{self.mount}/new.db", link := self.world.path("link.db"))
        for url in (f"sqlite:{self.mount}/x.db", f"sqlite:{link}",
                    f"soci:sqlite3://db=file:{self.mount}/new.db"):
            self.assertRegex(self.once(url, 78).err, "FUSE.* single-mount=on")
        self.assertNotIn("new.db", os.listdir(self.disk))
        got = self.once(f"sqlite:{self.mount}/x.db?single-mount=on", 0)
        self.assertEqual(got.out, "")
