# SPDX-License-Identifier: Apache-2.0
"""The headers are cheap to include, and get along with std and caf."""

import re

from building import ROOT, BuildTest, attempt, clang, pkg_config, run

#: Names that `std` or `caf` have too, each with its unambiguous
#: alias.
CLEAR = {
    "leasehold::duration": "lease_duration",
    "leasehold::blocking::error": "call_error",
    "leasehold::blocking::result": "call_result<int>",
}

#: These shared names cause no conflict: overloads, private namespaces, and a
#: template parameter.
HARMLESS = {"from_integer", "from_string", "inspect", "to_string", "detail",
            "internal", "T"}

#: Mistakes, and what the compiler must say about each.
MISTAKES = {
    "worker_from([](actor*) {})": "takes (self, const assignment& job",
    "worker_from([](actor*, assignment, int) {})": "your arguments...",
    "worker_from([](actor*, assignment) { return retired(); })": "with finish",
    "worker_from([x = std::unique_ptr<int>{}](assignment) {})": "shared_ptr",
    "worker_of<actor>(1)": "needs a public constructor",
    '(void)follow_holder({}, "w", pool_actor{})': "whose interface has",
}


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
        names = self.compile(text, *clang(), "-fsyntax-only", "-Xclang",
                             "-ast-list")

        def within(space):
            return set(re.findall(rf"^{space}::(\w+)$", names, re.M))

        theirs = within("(?:std|std::chrono|caf)") - HARMLESS
        both = {f"{space}::{x}"
                for space in ("leasehold", "leasehold::blocking")
                for x in within(space) & theirs}
        self.assertIn("leasehold::duration", both)
        self.assertLessEqual(both, set(CLEAR))
        guide = (ROOT / "docs/reference/cpp.md").read_text()
        for name in CLEAR.values():
            self.assertIn(name.split("<")[0], guide)

    def test_a_mistake_gets_one_short_error_that_says_what_is_wanted(self):
        source = self.work / "mistakes.cpp"
        source.write_text(
            "#include <leasehold/leasehold.hpp>\nusing namespace leasehold;\n"
            # The guide uses these two names with only leasehold.hpp included,
            # so that header must declare them.
            "using leasehold::runs_of, leasehold::stream_events_to;\n"
            "using actor = caf::event_based_actor;\nvoid f() {\n"
            + "".join(f"{x};\n" for x in MISTAKES) + "}\n")
        for compiler in ["g++"], clang():
            _, output = attempt(*compiler, "-fsyntax-only", *self.flags,
                                source)
            errors = re.findall(r"error: .*", output)
            self.assertEqual(len(errors), len(MISTAKES), output)
            lines = output.count("\n") - output.count("In file included")
            self.assertLess(lines, 15 * len(MISTAKES), output)
            for text in MISTAKES.values():
                self.assertIn(text, "".join(errors))

    def test_a_build_option_moves_the_type_ids(self):
        check = ("#include <leasehold/messages.hpp>\n"
                 "static_assert(caf::type_id<leasehold::ec>::value == {});")
        self.compile(check.format(700), "g++", "-fsyntax-only")
        self.assertIn("200 to 65000", " ".join(self.configure(
            "moved", SUBDIRECTORY=ROOT,
            LEASEHOLD_FIRST_TYPE_ID=7)[1].split()))
        self.configure("moved", LEASEHOLD_FIRST_TYPE_ID=3000)
        header = next((self.work / "moved").rglob("first_type_id.hpp"))
        self.compile(check.format(3000), "g++", "-fsyntax-only",
                     f"-I{header.parents[1]}")

    def test_they_cost_little_more_than_what_they_build_on(self):
        # The compiler's memory use stands in for compile time, since it does
        # not depend on the machine's load.
        def cost(header):
            report = self.compile(f"#include <{header}>\n", "g++",
                                  "-fsyntax-only", "-ftime-report")
            return int(re.search(r"TOTAL.* (\d+)M", report)[1])

        caf = cost("caf/all.hpp")
        self.assertLess(cost("leasehold/leasehold.hpp") / caf, 1.25)
        self.assertLess(cost("leasehold/blocking.hpp") / caf, 0.7)
