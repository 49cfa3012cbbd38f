# SPDX-License-Identifier: Apache-2.0
"""After its first command, the README's blocks work in one shell, in order."""

import os
import re
import time

from building import BUILD, ROOT, BuildTest, python_takeover, run

BLOCK = re.compile(r"^```(\w+)\n((?s:.*?))^```|((?:^    .*\n)+)", re.M)


class Readme(BuildTest):
    def test_each_block_uses_only_what_an_earlier_one_has_made(self):
        page = (ROOT / "README.md").read_text().split("## Install")[0]
        first, *blocks = [indented or fenced for language, fenced, indented
                          in BLOCK.findall(page) if language in ("", "sh")]
        self.assertIn("examples/word-count/run", first)
        (self.work / "build").mkdir()
        (self.work / "build/release").symlink_to(BUILD)
        (self.work / "apps").symlink_to(ROOT / "apps")
        (self.work / "invoices.py").write_text(python_takeover()[0])
        # Other tests are using this build, so it must not change.
        dry = 'cmake() { command cmake "$@" -- -t commands || exit; }\n'
        env = {"PATH": os.environ["PATH"], "PYTHONDONTWRITEBYTECODE": "1",
               # It is about noon there, so the date cannot change meanwhile.
               "TZ": f"UTC{time.gmtime().tm_hour - 12:+}"}
        for _ in range(2):
            got = run("sh", "-c", dry + "".join(blocks), cwd=self.work,
                      env=env)
            self.assertIn("libleasehold_c.so", got)
            python, last, shell = got.partition("b: invoice 5")
            self.assert_takeover(python + last)
            self.assert_shell_takeover(shell)
            self.assertNotIn("c: invoice", got)
