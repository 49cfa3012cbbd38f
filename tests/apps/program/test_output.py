# SPDX-License-Identifier: Apache-2.0
"""How output looks on terminals and off them, and that it is data alone."""

import json
import re
import subprocess
import urllib.parse

import worlds
from terminals import Terminal

#: The first page of a list has 64 rows, and each further one twice as many.
MANY = 500


class Output(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def setUp(self):
        super().setUp()
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    # -- terminals ------------------------------------------------------------

    def test_colours_and_symbols_on_terminals_only(self):
        self.world.insert_held()
        self.world.sql(f"update {self.world.table} set exit_mode = 'finished' "
                       "where fencing_token = 2")

        def shown(*args, **env):
            code, text = Terminal(self.world, "list", *args, env=env).end()
            self.assertEqual(code, 0, text)
            return text
        text = shown()
        self.assertIn("\x1b[32m● held\x1b[0m", text)
        self.assertIn("○ free", text)
        self.assertIn("crashed ▲", text)
        for env in {"NO_COLOR": "1"}, {"TERM": "dumb"}, {
                "LEASEHOLD_COLOR": "never"}:
            text = shown(**env)
            self.assertNotIn("\x1b", text)
            self.assertIn("● held", text)
        self.assertNotIn("\x1b", shown("--color", "never"))
        # A flag wins over variables.
        self.assertIn("\x1b[32m", shown("--color", "always", NO_COLOR="1",
                                        LEASEHOLD_COLOR="never"))
        text = shown(LC_ALL="C")
        self.assertIn("* held", text)
        self.assertIn("o free", text)
        self.assertIn("crashed !", text)
        piped = self.world.run("list", env={"LC_ALL": "C.UTF-8"})
        self.assertRegex(piped.out, r"(?m)^shard-00001  held   node-a")
        self.assertNotIn("\x1b", piped.out)
        self.assertIn("\x1b[32mheld\x1b[0m",
                      self.world.run("list", "--color", "always").out)

    def test_tables_are_cut_to_terminals_and_nowhere_else(self):
        holder = "caf\u00e9 \U0001f600 " * 20
        self.world.insert_held(holder=holder)
        for columns in 80, 60:
            code, text = Terminal(self.world, "list", columns=columns,
                                  env={"NO_COLOR": "1"}).end()
            self.assertEqual(code, 0)
            lines = text.splitlines()[:4]
            for line in lines:
                wide = line.count("\U0001f600")
                self.assertLessEqual(len(line) + wide, columns, line)
            self.assertTrue(lines[0].startswith("WORK"))
            self.assertIn("…", lines[1])
        code, text = Terminal(self.world, "list", columns=60,
                              env={"COLUMNS": "1000", "NO_COLOR": "1"}).end()
        self.assertIn(holder, text)
        self.assertIn(holder, self.world.run("list",
                                             env={"COLUMNS": "60"}).out)

    def test_questions(self):
        self.world.insert_held()
        args = ("forget", "shard-00001", "--expect-token", "1")
        self.world.sql(f"update {self.world.table} set exit_mode = 'finished'")
        for answer, code in (("n\n", 1), ("\n", 1), ("\x04", 1), ("y\n", 0)):
            terminal = Terminal(self.world, *args)
            terminal.read("Continue? [y/N] ")
            terminal.write(answer)
            got, text = terminal.end()
            self.assertEqual(got, code, text)
        self.assertEqual(self.world.run("show", "shard-00001").code, 1)

    # -- data -----------------------------------------------------------------

    def test_nothing_but_data_in_any_format(self):
        self.world.insert_held()
        outputs = ("table", "wide", "json", "ndjson", "yaml", "name")
        for command in ("list",), ("show", "shard-00001"), ("version",), (
                "verify", "shard-00001", "1"), ("sweep", "--older", "1h",
                                                "--dry-run"):
            for output in outputs:
                got = self.world.run(*command, "-o", output, "-v")
                self.assertEqual(got.code, 0, (command, output, got.err))
                if output == "json":
                    got.json()
                if output == "ndjson":
                    for line in got.out.splitlines():
                        json.loads(line)
                if output == "name" and command[0] == "list":
                    self.assertEqual(got.out.splitlines(),
                                     [f"shard-{i:05}" for i in (1, 2, 3)])
            # Errors are told on the other stream.
            for output in outputs:
                got = self.world.run(*command, "-o", output, "-s",
                                     "sqlite:///no/such/file")
                if command[0] != "version":
                    self.assertEqual((got.code, got.out), (78, ""))

    def test_yaml_is_json_in_other_clothes(self):
        try:
            import yaml
        except ImportError:
            self.skipTest("no module yaml")
        self.world.insert_held(2, holder='a: "b" \\\\ # \u00e9 \U0001f600 {}[]')
        as_json = self.world.run("list", "-o", "json").json()
        as_yaml = yaml.safe_load(re.sub(
            r"(?m)(_at: )(.*)", r"\1\2", self.world.run("list", "-o",
                                                        "yaml").out))
        for a, b in zip(as_json["leases"], as_yaml["leases"]):
            for key in "left_seconds",:
                a.pop(key), b.pop(key)
            self.assertEqual(a, b)
        self.world.sql(f"delete from {self.world.table}")
        self.assertEqual(yaml.safe_load(self.world.run(
            "list", "-o", "yaml").out), {"leases": []})

    def test_selecting_and_sorting(self):
        self.world.insert_held()
        self.world.sql(f"update {self.world.table} set holder_id = 'node-b', "
                       "exit_mode = 'retired' where fencing_token = 1")

        def names(*args):
            return [x[-1] for x in self.world.run(
                "list", "-o", "name", *args).out.splitlines()]
        self.assertEqual(names("--state", "held"), ["2", "3"])
        self.assertEqual(names("--state", "held,retired"), ["1", "2", "3"])
        self.assertEqual(names("--state", "lapsed", "--state", "free"), [])
        self.assertEqual(names("--holder", "node-a"), ["2", "3"])
        self.assertEqual(names("--holder", "node-b"), [])
        self.assertEqual(names("--sort", "left"), ["2", "3", "1"])
        self.assertEqual(names("--sort", "holder"), ["2", "3", "1"])
        self.assertEqual(names("--sort", "token"), ["1", "2", "3"])

    def test_a_list_of_several_pages_is_one_document(self):
        self.world.insert_held(MANY)
        rows = self.world.run("list", "-o", "json").json()
        self.assertEqual(len(rows["leases"]), MANY)
        worlds.validate("list", rows)

    def test_flags_variables_and_files(self):
        self.world.insert_held()
        # What the URL leaves out comes from the file.
        url, _, table = self.world.url.partition("?")
        if table:
            path = self.world.write("table.yaml", f"""version: 1
store: {{table: {self.world.table}}}
pools: [{{name: p, work: {{list: [w]}}, run: {{command: ["true"]}}}}]
""")
            got = self.world.run("list", "-o", "name", "-c", path,
                                 env={"LEASEHOLD_STORE": url})
            self.assertEqual(got.out.count("\n"), 3, got.err)
            server = urllib.parse.urlparse(url)
            got = self.world.run(
                "list", "-o", "name", "-s", "postgresql:///?" + table,
                env={"PGHOST": server.hostname, "PGPORT": str(server.port),
                     "PGUSER": server.username, "PGPASSWORD": server.password,
                     "PGDATABASE": server.path[1:]})
            self.assertEqual(got.out.count("\n"), 3, got.err)
        for env, args, lines in (
                ({"LEASEHOLD_OUTPUT": "name"}, (), 3),
                ({"LEASEHOLD_OUTPUT": "name"}, ("-o", "table"), 4),
                ({"LEASEHOLD_NO_HEADERS": "1"}, (), 3)):
            got = self.world.run("list", *args, env=env)
            self.assertEqual(got.out.count("\n"), lines, got.err)
        quiet = {"LEASEHOLD_QUIET": "1"}
        self.assertEqual(self.world.run("list", env=quiet).err, "")
        self.assertEqual(self.world.run("list", "-v", env=quiet).code, 0)
        self.assertEqual(self.world.run(
            "list", env={"LEASEHOLD_TIMEOUT": "1"}).code, 64)
        self.assertEqual(self.world.run(
            "list", "--timeout", "5s", env={"LEASEHOLD_TIMEOUT": "1"}).code, 0)
        self.world.sql(f"update {self.world.table} set exit_mode = 'retired'")
        self.assertEqual(self.world.run(
            "forget", "shard-00001", "--expect-token", "1",
            env={"LEASEHOLD_YES": "1"}).code, 0)


# How CLI11 describes types and rules. INT alone is also the name of a signal.
PARSER_WORDS = (r"\b(TEXT|UINT|REQUIRED|SUBCOMMAND)\b|INT:|--[\w-]+ INT\b"
                r"|\b(Excludes|Needs|Env|Positionals):")


class Descriptions(worlds.ProgramTest):
    """Help, completion and the manual say what the program understands."""

    def commands(self, *path):
        """All commands that help lists, as tuples."""
        text = self.world.run(*path, "--help", store=False).out
        found = []
        for group in re.findall(r"(?m)^(?:Work|Look|Act|Set up|Commands):\n"
                                r"((?:  .*\n)+)", text):
            for name in re.findall(r"(?m)^  (\S+) ", group):
                found.append((*path, name))
        for command in list(found):
            if not path:
                found += self.commands(*command)
        return found

    def complete(self, *words, **more):
        got = self.world.run("__complete", *words, **more)
        self.assertEqual((got.code, got.err), (0, ""))
        return [line.split("\t")[0] for line in got.out.splitlines()]

    def test_every_command(self):
        found = self.commands()
        self.assertGreater(len(found), 15)
        self.assertIn(("schema", "apply"), found)
        for command in found:
            text = self.world.run(*command, "--help", store=False).out
            self.assertTrue(text.endswith("Manual: man leasehold\n"), command)
            self.assertIn("leasehold " + command[0], text)
            # Nothing of it is left out by completion, ...
            self.assertIn(command[-1], self.complete(*command[:-1], ""))
            flags = set(re.findall(r"(?m)^  (?:-\w, )?(--[a-z0-9-]+)", text))
            self.assertGreaterEqual(set(self.complete(*command, "-")), flags)
            # ... and what is no flag or command is named.
            got = self.world.run(*command, "--frobnicate", store=False)
            if command == ("check",):
                self.assertEqual(got.code, 3)
                self.assertIn('unknown option "--frobnicate"', got.out)
                continue
            self.assertEqual((got.code, got.out), (64, ""), command)
            self.assertIn('unknown option "--frobnicate"', got.err)
            got = self.world.run(*command, "--outptu", store=False)
            self.assertEqual((got.code, got.out), (64, ""), command)
            self.assertIn('did you mean "--output"?', got.err)
            got = self.world.run(*command[:-1], command[-1] + "x", store=False)
            self.assertEqual((got.code, got.out), (64, ""), command)
            self.assertIn("did you mean", got.err)

    def test_help_starts_with_what_the_command_does_and_fits(self):
        for command in (), *self.commands():
            text = self.world.run(*command, "--help", store=False).out
            summary, usage, examples, _ = text.split("\n\n", 3)
            if command:
                above = self.world.run(*command[:-1], "--help", store=False).out
                self.assertIn(" ".join([command[-1], *summary[:-1].split()]),
                              " ".join(above.split()))
            self.assertRegex(usage, " ".join(["^Usage: leasehold", *command]))
            self.assertRegex(examples, r"\AExamples?\b.*:\n  ", command)
            for line in text.splitlines():
                self.assertEqual(line, line[:80].rstrip(), command)
            self.assertNotRegex(text, PARSER_WORDS, command)

    def test_help_gives_values_defaults_and_conflicts_in_words(self):
        text = " ".join(self.world.run("run", "--help").out.split())
        for words in ("leasehold run [OPTIONS] WORK -- COMMAND...",
                      "--ttl DURATION", "(default: 30s)", "--wait [DURATION]",
                      "(0 to 255; default: 75)", "not with --no-wait",
                      "environment: LEASEHOLD_HOLDER"):
            self.assertIn(words, text)
        self.assertIn("(one of bash, zsh, fish)",
                      self.world.run("completion", "--help").out)

    def test_the_main_help(self):
        text = self.world.run("--help", store=False).out
        for name in ("STORE", "CONFIG", "OUTPUT", "TIMEOUT", "COLOR",
                     "LOG_FORMAT", "NO_HEADERS", "YES", "VERBOSE", "QUIET"):
            self.assertIn("LEASEHOLD_" + name, text)
        self.assertGreaterEqual(
            set(self.complete("--")),
            set(re.findall(r"(?m)^  (?:-\w, )?(--[a-z-]+)", text)))
        bare = self.world.run(store=False).out
        self.assertLess(bare.count("\n"), 12)

    def test_values_and_work_ids_are_completed(self):
        self.assertEqual(self.complete("list", "-o", "j"), ["json"])
        self.assertEqual(self.complete("--color", "list", "--color", ""),
                         ["auto", "always", "never"])
        self.assertEqual(self.complete("completion", ""),
                         ["bash", "zsh", "fish"])
        self.assertEqual(self.complete("lst", ""), [])
        self.assertIn("store.url", self.complete("config", "explain", "st"))
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        for work in "shard-1", "shard-2", "other":
            self.world.sql(
                f"insert into {self.world.table} (work_id, holder_id, "
                "fencing_token, expires_at, prev_exit_mode, acquired_at, "
                f"updated_at) values ('{work}', 'a', 1, 1, 'none', 1, 1)")
        self.assertEqual(self.complete("show", "sh"), ["shard-1", "shard-2"])
        self.assertEqual(self.complete("list", ""),
                         ["other", "shard-1", "shard-2"])
        self.assertEqual(self.complete("show", "x", ""), [])
        self.assertEqual(
            self.complete("-s", self.world.url, "show", "o", store=False),
            ["other"])
        # A store that does not answer costs a moment, and no words.
        self.assertEqual(self.complete(
            "show", "", env={"LEASEHOLD_STORE": "sqlite:///no/such"}), [])

    def test_bash(self):
        script = self.world.write("completion", self.world.run(
            "completion", "bash", store=False).out)

        def replies(line):
            got = subprocess.run(
                ["bash", "-c", f"""source {script}
COMP_LINE=$1 COMP_POINT=${{#1}} COMP_WORDS=($1) COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
[[ $1 == *' ' ]] && COMP_CWORD=$((COMP_CWORD + 1)) && COMP_WORDS+=('')
_leasehold; printf '%s\\n' "${{COMPREPLY[@]}}"
""", "bash", line], capture_output=True, env=self.world.environment({}))
            self.assertEqual(got.stderr, b"")
            return got.stdout.decode().split()
        self.assertEqual(replies("leasehold li"), ["list"])
        self.assertEqual(replies("leasehold schema "),
                         ["print", "check", "apply", "guard"])
        self.assertEqual(replies("leasehold list --so"), ["--sort"])

    def manual(self, *words):
        page = self.world.write("page.1", self.world.run(
            *words, store=False).out)
        got = subprocess.run(
            ["man", "--warnings", "-E", "UTF-8", "-l", page],
            capture_output=True,
            env=self.world.environment({"MANWIDTH": "80", "MANPAGER": "cat"}))
        self.assertEqual((got.returncode, got.stderr), (0, b""))
        return got.stdout.decode()

    def test_the_manual(self):
        text = self.manual("__manual")
        self.assertNotRegex(text, PARSER_WORDS)
        for command in self.commands():
            self.assertIn(f"\n   {' '.join(command)}\n", text)
        for word in ("EXIT STATUS", "LEASEHOLD_STORE", "--expect-token",
                     "NO_COLOR"):
            self.assertIn(word, text)

    def test_the_manual_of_the_file(self):
        text = self.manual("__manual", "leasehold.yaml")
        for word in ("pools[].work.command", "store.url *", "defaults.ttl *",
                     "pools[].run.command"):
            self.assertIn(f"\n       {word}", text)
        self.assertIn("default 30s", text)
