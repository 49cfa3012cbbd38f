# SPDX-License-Identifier: Apache-2.0
"""The headers are cheap to include, and get along with std and caf."""

import re

from building import ROOT, BuildTest, pkg_config, run

#: Released names that `std` or `caf` have too, and the clear name of each.
CLEAR = {
    "leasehold::drop": "drop_lease",
    "leasehold::duration": "lease_duration",
    "leasehold::lock": "named_lock",
    "leasehold::typed_actor": "actor_with<caf::result<void>(int)>",
    "leasehold::blocking::error": "call_error",
    "leasehold::blocking::result": "call_result<int>",
}

#: Overloads, private namespaces, and a template parameter.
HARMLESS = {"from_integer", "from_string", "inspect", "to_string", "detail",
            "internal", "T"}


class Headers(BuildTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.install()
        cls.flags = pkg_config(cls.prefix, "--cflags", "leasehold")

    def compile(self, text, *command):
        source = self.work / "unit.cpp"
        source.write_text(text)
        return run(*command, *self.flags, source)

    def test_each_name_that_others_have_too_has_a_clear_one(self):
        headers = self.prefix.glob("include/leasehold/*.hpp")
        text = "#include <bits/stdc++.h>\n#include <caf/all.hpp>\n"
        text += "using namespace std;\nusing namespace caf;\n"
        text += "".join(f"#include <leasehold/{x.name}>\n" for x in headers)
        text += "using namespace leasehold;\nusing namespace blocking;\n"
        text += "".join(f"using clear_{i} = {x};\n"
                        for i, x in enumerate(CLEAR.values()))
        names = self.compile(text, "clang++", "-fsyntax-only", "-Xclang",
                             "-ast-list")

        def within(space):
            return set(re.findall(rf"^{space}::(\w+)$", names, re.M))

        theirs = within("(?:std|std::chrono|caf)") - HARMLESS
        both = {f"{space}::{x}"
                for space in ("leasehold", "leasehold::blocking")
                for x in within(space) & theirs}
        self.assertIn("leasehold::lock", both)
        self.assertLessEqual(both, set(CLEAR))
        guide = (ROOT / "docs/guides/embed.md").read_text()
        for name in CLEAR.values():
            self.assertIn(name.split("<")[0], guide)

    def test_they_cost_little_more_than_what_they_build_on(self):
        # The compiler's memory tracks compile time, whatever the load is.
        def cost(header):
            report = self.compile(f"#include <{header}>\n", "g++",
                                  "-fsyntax-only", "-ftime-report")
            return int(re.search(r"TOTAL.* (\d+)M", report)[1])

        caf = cost("caf/all.hpp")
        self.assertLess(cost("leasehold/leasehold.hpp") / caf, 1.2)
        self.assertLess(cost("leasehold/blocking.hpp") / caf, 0.55)
