# SPDX-License-Identifier: Apache-2.0
"""The samples in README.md and docs/ run as printed."""

import os
import re
import sys

import worlds

CHECKPOINTS = "docs/reference/checkpoints.md"
POOL_GUIDE = "docs/guides/pool.md"


def samples(page, language):
    """The code blocks of a page that are in the given language."""
    with open(os.path.join(worlds.ROOT, page), encoding="utf-8") as f:
        return re.findall(rf"```{language}\n(.*?)```", f.read(), re.S)


def without_numbers(output):
    """The distinct lines, without what differs from one run to the next."""
    return {" ".join(re.sub(r"\d[\d.:-]*(ms|s)?", "N", x).split())
            for x in output.splitlines()}


class Readme(worlds.ProgramTest):
    def test_the_first_sample_resumes_from_its_checkpoint(self):
        # The first line selects the store, and each test has its own.
        export, script = samples("README.md", "sh")[0].split("\n", 1)
        self.assertIn("LEASEHOLD_STORE=", export)

        def output():
            # Inside a run, the program is on the PATH.
            got = self.world.run("run", "readme", "--", "env", "TZ=UTC",
                                 f"LEASEHOLD_STORE={self.world.url}",
                                 "sh", "-c", "exec 2>&1\n" + script, limit=60)
            self.assertEqual(got.code, 0, got.out + got.err)
            return got.out

        def invoices(text):
            return [int(x) for x in re.findall(r"invoice (\d+)", text)]

        first = output()
        self.assertEqual(sorted(set(invoices(first))), [1, 2, 3, 4, 5])
        self.assertLessEqual(len(invoices(first)), 6)
        self.assertEqual(without_numbers(first),
                         without_numbers(samples("README.md", "text")[0]))
        self.assertFalse(self.world.show("invoices")["state_bytes"])
        self.world.run("run", "invoices", "--", "sh", "-c",
                       "echo 4 | leasehold checkpoint put; false")
        # The first holder completes that run, so the second starts afresh.
        self.assertEqual(invoices(output()), [5, 1, 2, 3, 4, 5])

    def test_the_output_of_the_actor_is_that_of_the_example(self):
        with open(f"{worlds.ROOT}/examples/frozen-holder/expected.txt",
                  encoding="utf-8") as f:
            self.assertIn(f.read(), samples("README.md", "text"))


class Snippets(worlds.ProgramTest):
    """Checkpoints from a shell and from Python, as they are printed."""

    def run_it(self, *command):
        got = self.world.run("run", "w", "--", *command)
        self.assertEqual(got.code, 0, got.err)
        return got.out

    def test_each_stores_what_it_says(self):
        sample, increment = samples(CHECKPOINTS, "python")
        self.assertIn('"ok":true', self.run_it(sys.executable, "-c", sample))
        self.assertEqual(self.world.show()["state_bytes"], len("line 40"))
        self.world.run("run", "w", "--", "leasehold", "checkpoint", "put",
                       "--empty")
        self.run_it("sh", "-c", samples(CHECKPOINTS, "sh")[0])
        self.run_it(sys.executable, "-c", increment)
        self.assertEqual(self.run_it("leasehold", "checkpoint", "get"), "2")


class Sample(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        config = samples(POOL_GUIDE, "yaml")[0]
        # Only the store is ours, since all tests share /var/tmp.
        self.assertIn("sqlite:///var/tmp/leases.db", config)
        self.config = self.world.write("leasehold.yaml", config.replace(
            "sqlite:///var/tmp/leases.db", self.world.url))
        self.script = samples(POOL_GUIDE, "sh")[0]

    def test_the_sample_runs_to_its_end(self):
        self.world.write("make-report", self.script, 0o755)
        check = self.world.run("config", "check", "-c", self.config,
                               store=False)
        self.assertEqual((check.code, check.err), (0, ""))
        # Not started where the file is.
        pool = self.world.pool(self.config, prefix=["env", "-C", "/"])
        self.assertEqual(pool.await_end(60), 0, pool.told())
        for work in "eu", "us", "asia":
            pool.await_line(f"reports/{work} | report {work} is complete")
            row = self.world.show(work)
            self.assertEqual((row["state"], row["state_bytes"]),
                             ("retired", 4))
        listed = self.world.run("list", "-c", self.config, store=False)
        self.assertEqual((listed.code, listed.err),
                         (0, "3 leases: 3 retired\n"))
