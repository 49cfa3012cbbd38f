# SPDX-License-Identifier: Apache-2.0
"""docs/guides/recipes.md works as printed, and keeps what it promises."""

import os
import re
import shlex
import signal
import subprocess

import worlds
from readers import Reader
from worlds import wait_for


class Recipes(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        self.reader = Reader(self.world, {})
        self.reader.open("recipes")
        self.reader.through("export LEASEHOLD_STORE")
        self.reader.type(f"export TZ={worlds.NOON}")
        self.today = self.reader.type("date -I").strip()

    def save(self, *names):
        """Saves these files of the guide, and skips the blocks before them."""
        for name in names:
            while not self.reader.blocks[0].text.startswith(f"# {name}\n"):
                self.reader.blocks.pop(0)
            self.reader.through(f"# {name}\n")

    def start(self, *options):
        """Starts the guide's next `leasehold run`, with further options."""
        words = shlex.split(self.reader.blocks[0].text.splitlines()[0])
        return self.world.spawn(
            [*words[:3], *options, *words[3:]], cwd=self.world.folder,
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url,
                                        "TZ": worlds.NOON}),
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)

    def test_a_late_holder_spoils_no_file_and_announces_nothing(self):
        self.save("render")
        # The first holder waits here, just before it writes its second page.
        self.world.write("render", self.world.read("render").decode().replace(
            "sleep 1;", '[ $LEASEHOLD_HOLDER_ID$page != a2 ] || { touch ready;'
            ' until [ -e go ]; do sleep 0.1; done; };'))
        late = self.start("--holder", "a", "--ttl", "10m")
        wait_for(lambda: os.path.exists(self.world.path("ready")), 10, "page")
        token = self.world.show("report")["token"]
        # The lease lapses, and its holder does not know it yet.
        self.world.sql(f"update {self.world.table} set expires_at = 1")
        got = self.reader.through("checkpoint get report")
        self.assertIn("the report is ready", got)
        pages = re.findall(r"page (\d) by (.*)", got)
        self.assertEqual([(n, by == "a") for n, by in pages],
                         [("1", True), ("2", False), ("3", False)])

        self.world.write("go", "")
        self.assertNotIn("ready", late.communicate(timeout=100)[0])
        self.assertEqual(late.returncode, 79)
        self.assertEqual(self.world.read(f"page-2.{self.today}.{token}.txt"),
                         b"page 2 by a\n")
        got = self.reader.type("cat $(leasehold checkpoint get report)")
        self.assertEqual(re.findall(r"page (\d) by (.*)", got), pages)
        self.reader.type(f"leasehold verify report {token} # exits with 1")

    def test_each_unit_starts_once_and_after_its_parent(self):
        self.save("stages.yaml", "extracted")
        self.reader.through("leasehold pool")
        for name in "eu", "us":
            [parent], [child] = (
                self.world.run("history", f"{x}/{name}", "-o", "json")
                .json()["runs"] for x in ("extract", "load"))
            self.assertLessEqual(parent["ended_at"], child["began_at"])

    def stop_bill_at(self, invoice):
        """Returns how the run has ended, and the checkpoint that it left."""
        job = self.start()
        self.assertIn(f"invoice {invoice}\n", iter(job.stdout.readline, ""))
        job.send_signal(signal.SIGTERM)
        job.communicate(timeout=100)
        runs = self.world.run("history", "invoices", "-o", "json").json()
        return (runs["runs"][0]["ending"],
                self.world.run("checkpoint", "get", "invoices").out)

    def test_a_stopped_job_succeeds_only_in_its_last_step(self):
        self.save("bill")
        # Each step lasts until the signal has come, but the second is quick.
        self.world.write("bill", self.world.read("bill").decode().replace(
            "sleep 1;", "[ $n = 2 ] || while leasehold checkpoint window"
            " >/dev/null; do sleep 0.1; done; sleep 1;"))
        self.assertEqual(self.stop_bill_at(1), ("stopped", "1\n"))
        self.assertEqual(self.stop_bill_at(3), ("succeeded", ""))

    def test_the_page_works_from_top_to_bottom(self):
        self.assertIn("invoice 3", self.reader.through("--completed-exit"))
        self.reader.close()
