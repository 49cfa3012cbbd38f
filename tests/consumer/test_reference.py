# SPDX-License-Identifier: Apache-2.0
"""The C++ reference is generated without warnings."""

import re

from building import BUILD, ROOT, BuildTest, attempt


class Reference(BuildTest):
    def test_it_has_the_public_interface_and_no_warnings(self):
        self.assertEqual(attempt("doxygen", BUILD / "Doxyfile", cwd=self.work),
                         (0, ""))

        def page(name):
            return (self.work / "reference" / name).read_text()

        classes = page("annotated.html")
        for name in "client", "assignment", "store_source", "node_options":
            self.assertIn(f">{name}</a>", classes)
        for name in "detail", "internal":
            self.assertNotIn(f">{name}<", classes)
        self.assertIn("checkpoint_in", page("namespaceleasehold.html"))
        self.assertIn("The main header", page("leasehold_8hpp.html"))

        # The main page must link to each name of the core API above its
        # heading "Advanced".
        core, heading, _ = page("index.html").partition("Advanced</h")
        self.assertTrue(heading)
        names = (ROOT / "tests/lint/public_names.txt").read_text()
        for name in re.findall(r"^(\S+) +core$", names, re.M):
            self.assertIn(f">{name}</a>", core)
