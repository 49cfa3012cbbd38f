# SPDX-License-Identifier: Apache-2.0
"""What `config show` and `config explain` say of a file and of all options."""

import json
import os
import re
import subprocess

import worlds


class ConfigShowTest(worlds.ProgramTest):
    def test_says_where_each_value_comes_from(self):
        path = self.world.write("f.yaml", f"""version: 1
store:
  url: {self.world.url}
defaults: {{ttl: 20s}}
pools:
  - name: p
    work: {{list: [a, "b c"]}}
    renew: 4s
    run:
      command: ["true"]
      environment: {{MODE: x, API_TOKEN: s3cret}}
""")
        got = self.world.run("config", "show", "-c", path, store=False,
                             env={"LEASEHOLD_HOLDER": "me"})
        self.assertEqual(got.code, 0, got.err)
        for line in ("holder: me  # from LEASEHOLD_HOLDER",
                     f"ttl: 20s  # {path}:4",
                     f"renew: 4s  # {path}:8",
                     "backoff: 1s  # default",
                     "max-held: 0  # default",
                     f'list: [a, "b c"]  # {path}:7'):
            self.assertIn(line, got.out)
        self.assertNotIn("s3cret", got.out)
        self.assertIn("MODE: x", got.out)

    def test_a_store_alone_is_enough_except_for_a_pool(self):
        path = self.world.write(
            "f.yaml", f"version: 1\nstore:\n  url: {self.world.url}\n")
        for args, code in (("config check", 0), ("config show", 0),
                           ("pool", 78)):
            got = self.world.run(*args.split(), "-c", path, store=False)
            self.assertEqual(got.code, code, got.err)

    def test_control_characters_are_escaped(self):
        path = self.world.config(command=["echo", "\x9b\u202e"], name="\33")
        got = self.world.run("config", "show", "-c", path)
        self.assertRegex(got.out, r"\A[ -~\n]+\Z")

    def test_a_header_in_a_list_of_work_gets_a_warning(self):
        for header in "sep=|", "Tenant_ID":
            units = self.world.write("units", header + "\neu\n")
            got = self.world.run("config", "check", self.world.config(
                command=["true"], pool={"work": {"file": units}}))
            self.assertEqual(got.code, 0)
            self.assertIn("looks like a header", got.err)
        self.world.pool(self.world.config(
            command=["true"], pool={"work": {"command": ["cat", units]}}
        )).await_event("work_list_header")

    def test_what_it_prints_is_a_file_that_means_the_same(self):
        path = self.world.config(
            command=["true"], work=("a", "b"),
            pool={"quarantine": {"after": 5}, "progress": {"within": "10m"}})
        first = self.world.run("config", "show", "-c", path, store=False)
        self.assertEqual(first.code, 0, first.err)
        again = self.world.write("again.yaml", first.out)
        second = self.world.run("config", "show", "-c", again, store=False)
        self.assertEqual(second.code, 0, second.err + first.out)

        def values(text):
            return [line.split("  # ")[0] for line in text.splitlines()]
        self.assertEqual(values(first.out), values(second.out))

    def test_a_password_is_never_shown(self):
        path = self.world.config(
            command=["true"], url="postgresql://u:pa55word@db.example/x")
        got = self.world.run("config", "show", "-c", path, store=False)
        self.assertEqual(got.code, 0, got.err)
        self.assertIn("db.example", got.out)
        self.assertNotIn("pa55word", got.out + got.err)
        url = "postgresql://u:pa55word@db.example/x"
        path = self.world.write("more.yaml", f"""version: 1
store: {{url: "sqlite:x.db"}}
pools:
- name: p
  work: {{command: [psql, "{url}", -c, "select id from t"], every: 1m}}
  run: {{command: [sh, "{url}"], environment: {{DATABASE_URL: "{url}"}}}}
""")
        got = self.world.run("config", "show", "-c", path, store=False)
        self.assertEqual((got.code, got.out.count("db.example")), (0, 3),
                         got.err)
        self.assertNotIn("pa55word", got.out + got.err)

    def test_a_file_with_mistakes_is_not_shown(self):
        path = self.world.config(command=["true"], ttl="12")
        got = self.world.run("config", "show", "-c", path, store=False)
        self.assertEqual((got.code, got.out), (78, ""))
        self.assertIn("needs a unit", got.err)

    def test_only_what_it_can_print(self):
        path = self.world.config(command=["true"])
        for command in "show", "check":
            got = self.world.run("config", command, "-c", path, "-o", "json",
                                 store=False)
            self.assertEqual((got.code, got.out), (64, ""))
            self.assertIn("--output json", got.err)


class StoreInEffectTest(worlds.ProgramTest):
    def test_the_source_of_the_url_is_told(self):
        path = self.world.config(command=["true"], url="sqlite:leases.db")
        got = self.world.run("config", "check", "-c", path)
        self.assertRegex(got.out, r"store \S+ \(LEASEHOLD_STORE, not ")
        got = self.world.run("config", "show", "-c", path)
        self.assertRegex(got.out, r"url: \S+  # from LEASEHOLD_STORE\n")

    def test_a_relative_file_of_sqlite_is_beside_the_configuration(self):
        path = self.world.config(command=["true"], url="sqlite:beside.db")
        got = self.world.run("run", "w", "-c", path, "--", "true", store=False,
                             prefix=["env", "-C", "/"])
        self.assertEqual((got.code, got.err), (0, ""))
        self.assertTrue(os.path.exists(self.world.path("beside.db")))


class ConfigExplainTest(worlds.ProgramTest):
    def explain(self, *words):
        got = self.world.run("config", "explain", *words, store=False)
        self.assertEqual(got.code, 0, got.err)
        return got.out

    def test_one_option(self):
        for name in ("pools[].quarantine.after", "quarantine.after",
                     "pools.quarantine.after"):
            told = self.explain(name)
            self.assertIn("0 to 1000", told)
            self.assertIn("example", told)
        self.assertIn("defaults.ttl", self.explain("pools[].ttl"))

    def test_a_group(self):
        told = self.explain("store")
        for name in "store.url", "store.timeout":
            self.assertIn(name, told)
        self.assertNotIn("log.level", told)
        self.assertIn("pools[].work.command", self.explain("pools.work"))

    def test_an_unknown_one(self):
        got = self.world.run("config", "explain", "store.tiemout", store=False)
        self.assertEqual(got.code, 64)
        self.assertIn("Did you mean store.timeout?", got.err)

    def test_the_table_has_all(self):
        told = self.explain()
        for name in ("store.url", "defaults.ttl", "pools[].run.command",
                     "elections[].name", "http.page", "log.format"):
            self.assertIn(name, told)

    def test_what_is_shipped_is_what_the_program_says(self):
        for flag, path in (("--reference", "docs/reference/configuration.md"),
                           ("--sample", "packaging/leasehold.yaml"),
                           ("--json-schema",
                            "docs/reference/configuration.schema.json")):
            with open(os.path.join(worlds.ROOT, path), encoding="utf-8") as f:
                self.assertEqual(
                    f.read(), self.explain(flag),
                    f"write it anew: leasehold config explain {flag} >{path}")

    def test_the_sample_leaves_the_timeout_to_the_store(self):
        text = self.explain("--sample")
        self.assertIn("\n  # timeout: 3s\n", text)
        self.assertNotRegex(text, r"(?m)^ *timeout:")

    def test_the_sample_runs(self):
        text = self.explain("--sample").replace(
            "sqlite:///var/lib/leasehold/leases.db", self.world.url)
        path = self.world.write("sample.yaml", text)
        got = self.world.run("config", "check", "-c", path, store=False)
        self.assertEqual((got.code, got.err), (0, ""))
        pool = self.world.pool(path, holder="a")
        pool.await_event("released", work="eu", exit="finished")
        pool.await_event("elected", election="scheduler")
        self.assertEqual(pool.stop(), 0)

    def test_the_groups_of_the_sample_can_be_uncommented(self):
        text = re.sub(r"(?m)^( *)# ([a-z-]+:$|  \S)", r"\1\2",
                      self.explain("--sample"))
        self.assertIn("\n      timezone: ", text)
        got = self.world.run("config", "check", self.world.write("f", text))
        self.assertNotRegex(got.err, "duplicate|unknown|schedule")

    def test_the_schema_knows_good_and_bad_files(self):
        schema = self.world.write("schema.json", self.explain("--json-schema"))
        code = ("import json, sys, jsonschema\n"
                "v = jsonschema.Draft202012Validator("
                "json.load(open(sys.argv[1])))\n"
                "print([v.is_valid(x) for x in json.load(sys.stdin)])\n")
        with open(self.world.config(command=["true"]), encoding="utf-8") as f:
            good = json.load(f)
        unknown = json.loads(json.dumps(good))
        unknown["pools"][0]["ttll"] = "3s"
        bare = json.loads(json.dumps(good))
        del bare["version"]
        got = subprocess.run(
            [worlds.python_with_jsonschema(), "-c", code, schema],
            input=json.dumps([good, unknown, bare]).encode(),
            capture_output=True, check=True)
        self.assertEqual(got.stdout.decode().strip(), "[True, False, False]")
