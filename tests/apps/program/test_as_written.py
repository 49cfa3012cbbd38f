# SPDX-License-Identifier: Apache-2.0
"""Text is read as it was written, or refused."""

import os

import worlds


class AsWritten(worlds.ProgramTest):
    def test_a_command_gets_curly_quotes_and_a_fence(self):
        pool = self.world.pool(self.world.write("c.yaml", f"""version: 1
store: {{url: "{self.world.url}", schema: apply}}
pools:
  - name: p
    work: [w]
    run:
      exit-codes: {{retired: [10]}}
      command: [sh, -c, 'printf %s "$0 $TEXT" >{self.world.path("got")};
                exit 10', 'Subject: “Dune”, part 2']
      environment:
        TEXT: |
          ```
          make
          ```
"""))
        self.assertEqual(pool.await_end(), 0)
        self.assertEqual(self.world.read("got").decode(),
                         "Subject: “Dune”, part 2 ```\nmake\n```\n")

    def test_names_that_end_with_nul_do_not_run(self):
        pool = self.world.pool(self.world.config(
            command=["true"],
            pool={"work": {"command": ["printf", r".\0./eu\0./us\0\0"]}}))
        told = pool.await_event("work_list_failed")
        self.assertIn("line 1 has a NUL byte", told["detail"])
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(pool.having("acquired"), [])

    def test_a_url_within_other_text_opens_no_store(self):
        old = self.world.path("old.db")
        for url in (f"# LEASEHOLD_STORE=sqlite:{old}", f"'sqlite:{old}'",
                    f"sqlite:'{old}'"):
            got = self.world.run("lock", "w", "--", "echo", "ran",
                                 env={"LEASEHOLD_STORE": url})
            self.assertEqual((got.code, got.out), (78, ""), got.err)
            self.assertIn("quote", got.err)
        self.assertFalse(os.path.exists(old))

    def test_another_spelling_of_a_store_overrides_nothing(self):
        path = self.world.config(command=["true"], url="sqlite:a.db")
        got = self.world.run("schema", "apply", "-c", path,
                             env={"LEASEHOLD_STORE": " SQLite3:a.db\n"},
                             prefix=["env", "-C", self.world.folder])
        self.assertEqual(got.code, 0, got.err)
        self.assertNotIn("overrides", got.err)
