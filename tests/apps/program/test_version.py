# SPDX-License-Identifier: Apache-2.0
"""`leasehold version` agrees with the build and the manual."""

import pathlib
import re

import worlds


def text_of(name):
    return pathlib.Path(worlds.ROOT, name).read_text("utf-8")


class Version(worlds.ProgramTest):
    def test_it_prints_the_version_and_the_store_format(self):
        version = re.search(r"leasehold VERSION (\S+)",
                            text_of("CMakeLists.txt"))[1]
        store_format = max(re.findall(r"^\| (\d+) \| `\w+` \|",
                                      text_of("docs/reference/stores.md"),
                                      re.M), key=int)
        document = self.world.run("version", "-o", "json", store=False).json()
        worlds.validate("version", document)
        self.assertEqual((document["leasehold"], document["store_format"]),
                         (version, store_format))
        self.assertEqual(self.world.run("--version").out,
                         f"leasehold {version}\n")

        lines = self.world.run("version", store=False).out.splitlines()
        self.assertEqual(lines[:2], [f"leasehold   {version}",
                                     f"caf         {document['caf']}"])
        last = [f"store       format {store_format}"]
        if "commit" in document:
            last.append(f"commit      {document['commit']}")
        self.assertEqual(lines[-len(last):], last)
