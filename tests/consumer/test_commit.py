# SPDX-License-Identifier: Apache-2.0
"""The build finds the commit of a checkout, and does without one."""

from building import ROOT, BuildTest, run


class Commit(BuildTest):
    def generate(self, source):
        """Returns the generated source file, and its modification time."""
        output = self.work / "commit.cpp"
        run("cmake", f"-Dsource={source}", f"-Doutput={output}", "-P",
            ROOT / "cmake/LeaseholdCommit.cmake")
        return output.read_text(), output.stat().st_mtime_ns

    def commit(self):
        git = "git", "-C", self.work
        run(*git, "-c", "user.name=test", "-c", "user.email=test@localhost",
            "commit", "-q", "--allow-empty", "-m", "next")
        return run(*git, "rev-parse", "HEAD")[:12]

    def test_the_source_file_changes_only_with_the_commit(self):
        self.assertIn('""', self.generate(self.work)[0])
        run("git", "init", "-q", self.work)
        self.assertIn('""', self.generate(self.work)[0])
        for _ in range(2):
            commit = self.commit()
            generated = self.generate(self.work)
            self.assertIn(f'"{commit}"', generated[0])
            self.assertEqual(self.generate(self.work), generated)
        # Sources that were unpacked inside another project's repository must
        # not get that project's commit.
        self.assertIn('""', self.generate(self.empty_folder())[0])
