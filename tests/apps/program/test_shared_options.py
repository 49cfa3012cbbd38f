# SPDX-License-Identifier: Apache-2.0
"""The command line means the same with every version of CLI11."""

import worlds


class SharedOptions(worlds.ProgramTest):
    stores = ("sqlite",)

    def expect(self, code: int, *flags: str, **variables: str) -> str:
        got = self.world.run(
            "run", "w", "-s", "memory:", *flags, "--", "true",
            env={"LEASEHOLD_" + name: x for name, x in variables.items()})
        self.assertEqual(got.code, code, (flags, variables, got.err))
        return str(got.err)

    def test_quiet_conflicts_only_with_a_verbose_that_is_given(self) -> None:
        self.assertEqual(self.expect(0, "-q"), self.expect(0, QUIET="yes"))
        self.expect(0, "-q", VERBOSE="1")
        self.assertIn("excludes", self.expect(64, "-q", "-v"))
        self.assertIn("excludes", self.expect(64, QUIET="1", VERBOSE="1"))

    def test_a_bad_variable_is_refused_unless_a_flag_wins(self) -> None:
        for name in ("OUTPUT", "COLOR", "LOG_FORMAT", "TIMEOUT", "NO_HEADERS",
                     "YES", "VERBOSE", "QUIET"):
            self.assertIn("perhaps", self.expect(64, **{name: "perhaps"}))
            self.expect(0, **{name: ""})
        self.expect(0, "--color=never", COLOR="perhaps")

    def test_the_variable_of_a_flag_takes_words_and_numbers(self) -> None:
        self.world.run("schema", "apply")
        self.world.run("run", "w", "--", "true")
        for lines, values in (1, "1 2 true On"), (2, "0 false No"):
            for value in values.split():
                got = self.world.run("list", env={
                    "LEASEHOLD_NO_HEADERS": value, "LEASEHOLD_VERBOSE": value})
                self.assertEqual(got.out.count("\n"), lines, (value, got.err))

    def test_a_range_is_told_in_words(self) -> None:
        self.assertIn("range 0 to 255;", self.expect(64, "--held-exit=256"))

    def test_commands_do_not_repeat_the_shared_options(self) -> None:
        self.assertNotIn("--color", self.world.run("list", "--help").out)
        offered = self.world.run("__complete", "schema", "apply", "--col").out
        self.assertEqual(offered.count("--color"), 1)
