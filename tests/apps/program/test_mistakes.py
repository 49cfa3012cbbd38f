# SPDX-License-Identifier: Apache-2.0
"""What users get wrong, and what they are told: the thing, the value, the
reason and the next step, with the right exit code and nothing on stdout."""

import os
import shutil
import signal
import socket
import subprocess

import worlds

LONG = "x" * 513


class CommandLine(worlds.ProgramTest):
    def refuses(self, code, words, *args, **more):
        got = self.world.run(*args, **more)
        for word in words:
            self.assertIn(word, got.err)
        self.assertEqual(got.code, code, got.err)
        self.assertEqual(got.out, "")
        self.assertTrue(got.err.startswith("leasehold: "), got.err)
        self.assertTrue(got.err.endswith("\n"))
        return got

    def test_commands(self):
        self.refuses(64, ['"lst"', 'did you mean "list"?'], "lst")
        self.refuses(64, ['"lst"', 'did you mean "list"?'], "-q", "lst")
        self.refuses(64, ['"schema aply"', 'did you mean "apply"?'],
                     "schema", "aply")
        self.refuses(64, ["print, check, apply"], "schema")
        self.refuses(64, ['"frobnicate"', "leasehold --help"], "frobnicate")

    def test_commands_by_the_names_that_other_programs_have(self):
        for typed, meant in (("ls", "list"), ("ps", "list"), ("htop", "top"),
                             ("cat", "show"), ("rm", "forget"),
                             ("unlock", "break"), ("start", "pool"),
                             ("init", "schema apply"),
                             ("validate", "config check"),
                             ("schema create", "apply"),
                             ("config validate", "check"),
                             ("checkpoint save", "put")):
            self.refuses(64, [f'"{typed}"', f'did you mean "{meant}"?'],
                         *typed.split())
        self.refuses(64, ["a run with a signal", "leasehold break WORK"],
                     "stop", "nightly")
        self.refuses(64, ["leasehold show 'a b'"], "status", "a b")
        self.refuses(64, ["which pool?", "leasehold top"], "status")
        self.refuses(64, ["echo 5 | leasehold checkpoint put"],
                     "checkpoint", "put", "5")

    def test_a_value_that_is_empty(self):
        for args in (("list", "--holder", ""), ("list", "--sort="),
                     ("list", "-s", ""), ("list", "-c", ""),
                     ("watch", "--interval", ""), ("bench", "--prefix", ""),
                     ("sweep", "--older", ""), ("status", "--via", ""),
                     ("break", "w", "--reason", "")):
            option = args[2 if args[0] == "break" else 1].rstrip("=")
            self.refuses(64, [f'{option} "" is empty; give it a value'], *args)

    def test_a_shell_line_as_one_word(self):
        got = self.world.run("run", "w", "--", "echo a | cat")
        self.assertEqual((got.code, got.out), (127, ""))
        self.assertIn("--shell, or sh -c", got.err)

    def test_a_command_for_a_shell(self):
        for command, why in (("FOO=bar true", "write env in front"),
                             ("cd /tmp", "needs --shell, or sh -c")):
            got = self.world.run("run", "w", "--", *command.split())
            self.assertEqual((got.code, got.out), (127, ""))
            self.assertIn(why, got.err)

    def test_a_checkpoint_without_the_variable(self):
        self.refuses(64, ["sudo --preserve-env=LEASEHOLD_SOCKET"],
                     "checkpoint", "put")

    def test_options(self):
        self.refuses(64, ['"--stor"', 'did you mean "--store"?'],
                     "--stor", "memory:", "list", store=False)
        self.refuses(64, ['"--outptu"', 'did you mean "--output"?'],
                     "list", "--outptu=json")
        for verb in "lock", "lead":
            self.refuses(64, ['"--time-limit"', "leasehold run has that"],
                         verb, "w", "--time-limit", "1s", "--", "true")
        self.refuses(64, ['"-x"', "leasehold show -- -x"], "show", "-x")
        self.refuses(64, ["--output", "jsn"], "list", "-o", "jsn")
        self.refuses(64, ["--store"], "list", "--store", store=False)
        self.refuses(64, ["--timeout 5:", "30s"],
                     "list", "--timeout", "5")
        self.refuses(64, ["--timeout 1ms:", "100ms"],
                     "list", "--timeout", "1ms")
        self.refuses(64, ["more"], "list", "a", "more")

    def test_numbers(self):
        for number, why in (("", '"" is not a whole number'),
                            ("4x", '"4x" is not a whole number'),
                            ("9" * 20, "is too large")):
            for args in (("verify", "w", number),
                         ("forget", "w", "--expect-token", number),
                         ("bench", "--callers", number),
                         ("run", "w", "--held-exit", number, "--", "true")):
                self.refuses(64, [why], *args)

    def test_a_work_id_like_an_option(self):
        for command in "run", "lead", "lock":
            self.refuses(64, [f"leasehold {command} -- -dash -- COMMAND..."],
                         command, "-dash", "--", "true")
        got = self.world.run("run", "--", "-dash", "--", "sh", "-c",
                             'echo "$LEASEHOLD_WORK_ID" "$@"', "sh", "--", "x")
        self.assertEqual((got.code, got.out), (0, "-dash -- x\n"), got.err)

    def test_short_options_that_only_lock_has(self):
        for command in "run", "lead":
            for typed, meant in (("-n", "--no-wait"), ("-w", "--wait"),
                                 ("-E", "--held-exit")):
                self.refuses(64, [f'"{typed}"', f'did you mean "{meant}"?'],
                             command, "w", typed, "--", "true")
        self.refuses(64, ['"-x"', "leasehold run --help"],
                     "run", "w", "-x", "--", "true")

    def test_a_signal_in_any_case(self):
        for name in "sigint", "Term", "SIGUSR1", "15":
            got = self.world.run("run", "w", "--stop-signal", name, "--",
                                 "true")
            self.assertEqual((got.code, got.err), (0, ""))

    def test_an_option_that_took_the_work_for_its_duration(self):
        for command, option in (("run", "--wait"), ("lead", "--ttl"),
                                ("lock", "-w")):
            got = self.refuses(64, ['took "nightly" as its duration',
                                    f"leasehold {command} nightly --"],
                               command, option, "nightly", "--", "true")
            self.assertEqual(got.err.count("\n"), 1)

    def test_options_of_flock_that_lock_does_not_have(self):
        for args, why in ((("-F", "w", "--", "true"), "has only flock's"),
                          (("--unlock", "w"), "has only flock's"),
                          (("w", "-c", "echo it's"),
                           "-- \"$SHELL\" -c 'echo it'\\''s'"),
                          (("-s", "w", "--", "true"), "write --shared"),
                          (("--timeout", "5", "w", "--", "true"),
                           "to wait for the lock write -w 5")):
            got = self.refuses(64, [why], "lock", *args, store=False)
            self.assertEqual(got.err.count("\n"), 1)

    def test_no_store(self):
        got = self.refuses(64, ["--store", "LEASEHOLD_STORE", "--config"],
                           "list", store=False)
        self.assertEqual(got.err.count("\n"), 1)

    def test_what_all_commands_were_told_is_no_mistake_of_one(self):
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        env = {"LEASEHOLD_OUTPUT": "json", "LEASEHOLD_TIMEOUT": "5s"}
        self.assertEqual(self.world.run("list", "-0", env=env).code, 0)
        got = self.world.run(
            "run", "w", "--", "sh", "-c",
            'leasehold verify w "$LEASEHOLD_TOKEN"', env=env)
        self.assertEqual(got.code, 0, got.err)
        config = self.world.config(command=["sh", "-c", "exit 10"],
                                   run={"exit-codes": {"retired": [10]}})
        self.assertEqual(self.world.pool(config, env=env).await_end(), 0)

    def test_a_given_store_wins_over_the_file(self):
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        config = self.world.config(command=["true"], url="sqlite:///no/file")
        self.assertEqual(
            self.world.run("list", "--config", config, "--store",
                           self.world.url, store=False).code, 0)
        self.refuses(78, ["/no/file", "/no does not exist"], "list",
                     "--config", config, store=False)

    def test_the_same_relative_store_overrides_nothing(self):
        url = "sqlite:same.db"
        got = self.world.run(
            "schema", "apply", "-c",
            self.world.config(command=["true"], url=url),
            env={"LEASEHOLD_STORE": url},
            prefix=["env", "-C", self.world.folder])
        self.assertEqual(got.code, 0, got.err)
        self.assertNotIn("overrides", got.err)

    def test_stores(self):
        self.refuses(78, ['"foo"', "sqlite:, postgresql://, mysql://, "
                          "redis://, etcd://, kubernetes://, memory:"],
                     "list", "-s", "foo:bar", store=False)
        self.refuses(78, ["?sentinel=NAME"], "list", "-s",
                     "redis+sentinel://h/1", store=False)
        self.refuses(78, ["three"], "list", "-s",
                     "sqlite://var/leases.db", store=False)
        self.refuses(65, ["does not exist", "leasehold schema apply"],
                     "show", "w", "-s", f"sqlite://{self.world.folder}/no.db",
                     store=False)
        self.refuses(78, ["65535"], "list", "-s", "postgresql://h:99999/d",
                     store=False)
        self.refuses(78, ["reserves"], "list", "-s",
                     "sqlite:///x.db?table=sqlite_x", store=False)

    def test_paths_that_are_no_store(self):
        self.refuses(78, ["SQLite: /", "is not a file but a directory"],
                     "list", "-s", f"sqlite://{self.world.folder}",
                     store=False)
        self.refuses(78, ["does not exist; create it first"], "schema",
                     "apply", "-s", f"sqlite://{self.world.folder}/no/l.db",
                     store=False)
        path = self.world.write("text", "no database " * 1000)
        for command in ("list",), ("show", "w"), ("schema", "check"), (
                "schema", "apply"):
            self.refuses(65, ["file is not a database", "check the path"],
                         *command, "-s", f"sqlite://{path}", store=False)

    def test_work_ids(self):
        for work, why in ((LONG, "longer than 512 bytes"),
                          (b"\xff", "not valid UTF-8"), ("", "empty")):
            self.refuses(64, ["work ID", why], "show", "--", work)

    def test_help(self):
        for args in ("--help",), ("help",), ("list", "--help"), (
                "help", "schema", "apply"), ():
            got = self.world.run(*args, store=False)
            self.assertEqual((got.code, got.err), (0, ""), args)
            self.assertIn("leasehold", got.out)
        for command in "pool", "list", "show", "checkpoint", "schema":
            self.assertIn("Example", self.world.run(command, "--help").out)
        self.assertRegex(self.world.run("--version").out,
                         r"^leasehold \d+\.\d+\.\d+\n$")


class Configuration(worlds.ProgramTest):
    GOOD = """version: 1
store: {url: "memory:"}
pools:
  - name: p
    work: {list: [w]}
    run: {command: ["true"]}
"""

    def problems(self, text, *commands):
        """Of `config check`; other commands must say the same."""
        self.world.write("c.yaml", text)
        results = [self.world.run(*command, "-c", "c.yaml", store=False,
                                  prefix=["env", "-C", self.world.folder])
                   for command in (("config", "check"), ("pool",))]
        for got in results:
            self.assertEqual((got.code, got.out), (78, ""), got.err)
        self.assertEqual(results[0].err, results[1].err)
        return results[0].err

    def test_a_good_file(self):
        path = self.world.write("good.yaml", self.GOOD)
        got = self.world.run("config", "check", "-c", path, store=False)
        self.assertEqual(got.code, 0)
        self.assertEqual(got.out, f"{path}: good; 1 pool, 1 unit of work, "
                                  f"store memory: ({path}:2)\n")
        self.assertIn("warning: a memory: store ends with the process",
                      got.err)

    def test_a_file_without_its_option(self):
        path = self.world.write("good.yaml", self.GOOD)
        got = self.world.run("config", "check", path, store=False)
        self.assertEqual(got.code, 0, got.err)
        got = self.world.run("pool", "/no/such.yaml", store=False)
        self.assertEqual((got.code, got.out), (78, ""))
        self.assertIn("/no/such.yaml", got.err)

    def test_work_as_people_write_it(self):
        """What runs is what was meant, and not what stands there."""
        for work in "[eu, us]", "eu, us", "{file: units}":
            self.world.write("units", "\ufeffeu \r\nus\u00a0\r\n")
            path = self.world.write("c.yaml", f"""version: 1
store: {{url: "{self.world.url}", schema: apply}}
defaults: {{ttl: 5 sec, rerun: 1h}}
pools:
  - name: p
    work: {work}
    run: {{command: [/bin/echo, {{work}}]}}
""")
            pool = self.world.pool(path)
            pool.await_event("released", count=2)
            self.assertEqual(pool.stop(), 0)
            self.assertEqual(self.world.run("list", "-o", "name").out,
                             "eu\nus\n")
            self.world.make_due()

    def test_no_file(self):
        for command in ("pool",), ("list",), ("config", "check"):
            got = self.world.run(*command, "-c", "/no/such.yaml", store=False)
            self.assertEqual((got.code, got.out), (78, ""))
            self.assertIn("/no/such.yaml", got.err)
            self.assertIn("No such file or directory", got.err)
        for command in ("pool",), ("config", "check"):
            got = self.world.run(*command, store=False)
            self.assertEqual((got.code, got.out), (64, ""))
            self.assertIn("--config FILE", got.err)

    def test_all_at_once_with_line_and_column(self):
        err = self.problems("""version: 1
store: {url: "memory:", timout: 3s}
defaults:
  tll: 30s
  idle: 5
pools:
  - name: [p]
    work: {list: a b}
    max-held: many
    run: {command: ["true"], output: prefx}
""")
        for line in ('c.yaml:2:25: error: unknown key "timout" in store; did '
                     'you mean "timeout"?',
                     'c.yaml:4:3: error: unknown key "tll" in defaults; did '
                     'you mean "ttl"?',
                     "c.yaml:5:9: error: ", "c.yaml:7:11: error: ",
                     "c.yaml:8:18: error: ", "c.yaml:9:15: error: ",
                     "c.yaml:10:38: error: "):
            self.assertIn("\n" + line, "\n" + err)
        self.assertRegex(err, r"\n\d+ errors, 1 warning\n$")

    def test_not_yaml(self):
        self.assertIn("c.yaml:2:", self.problems("version: 1\n{: [}\n"))
        self.assertIn("empty", self.problems(""))
        self.assertIn("NUL", self.problems("version: 1\n\0\n"))

    def test_work_ids(self):
        def problem(work):
            return self.problems(self.GOOD.replace("[w]", work))
        self.assertIn("longer than 512 bytes", problem(f"[ok, {LONG}]"))
        self.assertIn("c.yaml:5:23: error: ", problem(f"[ok, {LONG}]"))
        self.assertIn("contains a NUL byte", problem(r'["a\0b"]'))
        self.assertIn("is empty", problem('[""]'))
        self.assertIn("twice", problem("[a, a]"))
        path = self.world.path("c.yaml")
        with open(path, "wb") as f:
            f.write(self.GOOD.encode().replace(b"[w]", b'["\xff"]'))
        got = self.world.run("config", "check", "-c", path, store=False)
        self.assertEqual(got.code, 78)
        self.assertIn(f"{path}:5:", got.err)
        self.assertIn("not UTF-8", got.err)

    def test_values_that_do_not_fit_together(self):
        err = self.problems(self.GOOD + "defaults: {ttl: 2s, renew: 2s}\n")
        self.assertIn("renew (2s) must be shorter than the ttl (2s)", err)
        err = self.problems(self.GOOD.replace('"true"', "/no/such/command"))
        self.assertIn('"/no/such/command" does not exist', err)

    def test_pools_take_their_timeout_from_the_file(self):
        path = self.world.write("good.yaml", self.GOOD)
        got = self.world.run("pool", "-c", path, "--timeout", "1s",
                             store=False)
        self.assertEqual(got.code, 64)
        self.assertIn("store.timeout", got.err)

    def test_a_holder_that_cannot_be(self):
        path = self.world.write("good.yaml", self.GOOD)
        got = self.world.run("pool", "-c", path, "--holder", LONG,
                             store=False)
        self.assertEqual(got.code, 64)
        self.assertIn("--holder", got.err)
        self.assertIn("longer than 512 bytes", got.err)
        got = self.world.run("pool", "-c", "/no/such.yaml", "--holder", "",
                             store=False)
        self.assertEqual(got.code, 64)
        self.assertIn('--holder "" is empty', got.err)

    def test_what_a_start_would_find_is_found_by_a_check(self):
        def problem(old, new):
            self.assertIn(old, self.GOOD)
            err = self.problems(self.GOOD.replace(old, new))
            self.assertRegex(err, r"(?m)^c\.yaml:\d+:\d+: error: ")
            self.assertEqual(err.count("error: "), 1, err)
            return err
        run = 'command: ["true"]'
        self.assertIn("is a directory", problem(
            run, run + ", output: {file: /tmp}"))
        self.assertIn("does not exist", problem(
            run, run + ", output: {file: /no/such/log}"))
        self.assertIn("LEASEHOLD_TOKEN", problem(
            run, run + ", environment: {LEASEHOLD_TOKEN: x}"))
        for url in ("postgresql://h:99999/d",
                    "postgresql://h/d?sslmode=maybe",
                    "sqlite:x.db?table=sqlite_x"):
            problem('"memory:"', f'"{url}"')
        problem('"memory:"', '"sqlite:x.db?table=aa", table: bb')
        problem('"memory:"', '"sqlite:x.db", table: "no name"')


class PartOfAFile(worlds.ProgramTest):
    def test_those_who_look_need_only_the_store(self):
        self.assertEqual(self.world.run("run", "w", "--", "true").code, 0)
        path = self.world.write("c.yaml", f"""version: 1
store: {{url: "{self.world.url}"}}
http: {{listen: "127.0.0.1:1"}}
pools:
  - name: p
    work: {{file: /no/such/units}}
    run: {{command: [/no/such], user: nobody-of-that-name,
          environment: {{A: "${{NOT_SET}}"}}}}
""")
        for command in (("list",), ("show", "w"), ("schema", "check"),
                        ("sweep", "--older", "1d", "--yes"),
                        ("lock", "w", "--", "true")):
            got = self.world.run("-c", path, *command, store=False)
            self.assertEqual(got.code, 0, got.err)
        got = self.world.run("status", "-c", path, store=False)
        self.assertEqual(got.code, 69, got.err)
        for command in ("pool",), ("config", "check"):
            got = self.world.run(*command, "-c", path, store=False)
            self.assertEqual(got.code, 78)
            self.assertEqual(got.err.count(": error: "), 4, got.err)

    def test_a_store_on_the_command_line_needs_no_url_in_the_file(self):
        self.assertEqual(self.world.run("run", "w", "--", "true").code, 0)
        path = self.world.write(
            "c.yaml", 'version: 1\nstore: {url: "${NOT_SET}"}\n')
        got = self.world.run("list", "-c", path, store=False)
        self.assertEqual(got.code, 78)
        self.assertIn('"NOT_SET" is not set', got.err)
        got = self.world.run("list", "-q", "-o", "name", "-c", path, "-s",
                             self.world.url, store=False)
        self.assertEqual((got.code, got.out, got.err), (0, "w\n", ""))
        # What is wrong with the rest of it still counts.
        self.world.write("c.yaml", "version: 1\nstoer: {timeout: 9}\n")
        got = self.world.run("list", "-c", path, store=False)
        self.assertIn('did you mean "store"?', got.err)


class Programs(worlds.ProgramTest):
    def refused(self, text, *words, mode=0o755, code=127):
        path = self.world.write("job", text, mode)
        got = self.world.run("run", "w", "--", path)
        self.assertEqual(got.code, code)
        self.assertEqual(got.err.count("\n"), 1)
        for word in (f"cannot execute '{path}': ", *words):
            self.assertIn(word, got.err)

    def test_that_are_there_but_cannot_be_executed(self):
        self.refused("#!/bin/sh\r\nexit 0\r\n", 'interpreter "/bin/sh",',
                     "Windows line ends")
        self.refused("#! /no/such -x\n", 'interpreter "/no/such",')
        self.refused("exit 0\n", "no #! line", code=126)
        self.refused("#!/bin/sh\n", "chmod +x", mode=0o644, code=126)

    def test_a_mount_option_is_not_taken_for_a_permission(self):
        if subprocess.run(["unshare", "--mount", "true"]).returncode:
            self.skipTest("needs a mount namespace")
        job = self.world.script("true")
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        for option, args, why in (
            ("noexec", ["run", "w", "--", job], "mounted with noexec"),
            ("noexec", ["config", "check", self.world.config(command=[job])],
             "mounted with noexec"),
            ("ro", ["list", "-s", "sqlite:" + self.world.write("ro.db", "")],
             "Read-only file system"),
        ):
            got = self.world.run(*args, prefix=[
                "unshare", "--mount", "sh", "-c",
                'mount -o "bind,$0" "$OUT" "$OUT" && exec "$@"', option])
            self.assertIn(why, got.err)

    def test_that_are_no_programs(self):
        self.world.write("make-report", "#!/bin/sh\n", 0o755)
        for name, code, why in (("make-report", 127, "write ./make-report"),
                                ("/tmp", 126, "it is a directory")):
            got = self.world.run("run", "w", "--", name,
                                 prefix=["env", "-C", self.world.folder])
            self.assertEqual((got.code, got.out), (code, ""))
            self.assertIn(why, got.err)

    def test_a_command_in_a_file_is_named_as_it_was_written(self):
        path = self.world.config(command=["./make-report"], name="c.yaml")
        self.world.write("make-report", "#!/bin/sh\n")
        got = self.world.run("config", "check", "-c", "c.yaml",
                             prefix=["env", "-C", self.world.folder])
        self.assertIn('run.command: "./make-report" is not executable; '
                      "chmod +x", got.err, path)


class Stores(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def test_a_missing_table(self):
        config = self.world.config(command=["true"], schema="check")
        if worlds.STORE == "sqlite":
            # There is a database, but without our table.
            self.world.sql("create table other (x)")
        for command in ("pool", "-c", config), ("show", "w"), (
                "schema", "check"):
            got = self.world.run(*command)
            self.assertEqual((got.code, got.out), (65, ""), got.err)
            self.assertIn(self.world.table, got.err)
            self.assertIn("leasehold schema apply", got.err)
            self.assertNotIn("leasehold: leasehold", got.err)

    def test_a_table_of_another_program(self):
        self.world.sql(f"create table {self.world.table} (a int)")
        config = self.world.config(command=["true"])
        for command in ("pool", "-c", config), ("list",), ("show", "w"), (
                "schema", "check"), ("schema", "apply"):
            got = self.world.run(*command)
            self.assertEqual((got.code, got.out), (65, ""), got.err)
            self.assertIn(f"table {self.world.table} exists, but it is not "
                          "leasehold's; rename it, or choose another with "
                          "`table:`", got.err)
            self.assertNotIn("schema apply", got.err)

    def test_a_table_that_goes_away_is_told_to_a_put_as_to_a_list(self):
        command = self.world.script(
            'while [ ! -e "$OUT/gone" ]; do sleep 0.02; done\n'
            'echo x | leasehold checkpoint put 2>"$OUT/message"\n'
            'echo $? >"$OUT/code"; exec sleep 1000')
        pool = self.world.pool(
            self.world.config(command=[command], ttl="60s"), holder="a")
        pool.await_event("acquired")
        self.world.sql(f"drop table {self.world.table}")
        self.world.write("gone", "")
        code = worlds.wait_for(lambda: self.world.read("code"), 5, pool.told)
        self.assertEqual(code, b"65\n", self.world.read("message"))
        self.assertIn(b"leasehold schema apply", self.world.read("message"))
        self.assertEqual(self.world.run("schema", "check").code, 65)

    def test_an_unreachable_server(self):
        with socket.socket() as s:
            s.bind(("127.0.0.1", 0))
            port = s.getsockname()[1]
            closed = f"postgresql://u@127.0.0.1:{port}/x"
            config = self.world.config(command=["true"], url=closed,
                                       schema="check", timeout="1s")
            # Nobody listens; then somebody does, but never says a word.
            # Only the silence makes `list` wait for its timeout.
            for timeout in "10m", "1s":
                for command in (("list", "-s", closed, "--timeout", timeout),
                                ("pool", "-c", config)):
                    got = self.world.run(*command, store=False)
                    self.assertEqual((got.code, got.out), (69, ""), got.err)
                    self.assertIn(f"leasehold: store {closed}: ", got.err)
                    self.assertIn("PostgreSQL: ", got.err)
                    # A pool first waits for a server that may be restarting.
                    wait = 8 * 2 / 3 if command[0] == "pool" else 0
                    self.assertGreaterEqual(got.took, wait)
                s.listen()


@worlds.unittest.skipUnless(os.geteuid() == 0, "needs root to be nobody")
class Permissions(worlds.ProgramTest):
    NOBODY = ["setpriv", "--reuid", "nobody", "--regid", "nogroup",
              "--clear-groups"]

    def setUp(self):
        super().setUp()
        if subprocess.run([*self.NOBODY, "test", "-x",
                           worlds.PROGRAM]).returncode != 0:
            self.skipTest("nobody may not run " + worlds.PROGRAM)
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    def refused(self, *args):
        got = self.world.run(*args, prefix=self.NOBODY)
        self.assertEqual((got.code, got.out), (77, ""), got.err)
        self.assertIn("leases.db", got.err)
        return got.err

    def test_a_file_that_may_not_be_read(self):
        os.chmod(self.world.path("leases.db"), 0o600)
        for args in ("list",), ("show", "w"), ("schema", "check"):
            self.assertRegex(self.refused(*args).lower(),
                             "permission|unable to open|not allowed")

    def test_a_look_by_another_user_does_not_lock_the_owner_out(self):
        os.chmod(self.world.folder, 0o1777)
        os.chmod(self.world.path("leases.db"), 0o644)
        self.assertIn("run this as its owner", self.refused("list"))
        self.assertEqual([x for x in os.listdir(self.world.folder)
                          if x.startswith("leases.db")], ["leases.db"])
        self.assertEqual(self.world.run("lock", "w", "--", "true").code, 0)

    def test_a_command_that_became_root_is_told_of(self):
        os.chmod(self.world.folder, 0o777)
        os.chmod(self.world.path("leases.db"), 0o666)
        as_root = self.world.path("as-root")
        with worlds.FORKING:
            shutil.copy("/usr/bin/setpriv", as_root)
        os.chmod(as_root, 0o4755)
        if subprocess.run([*self.NOBODY, as_root, "--reuid=0", "true"],
                          capture_output=True).returncode != 0:
            self.skipTest("nobody becomes root here")
        process = self.world.spawn(
            [*self.NOBODY, worlds.PROGRAM, "run", "w", "--ttl", "20s",
             "--renew", "300ms", "--grace", "100ms", "--", as_root,
             "--reuid=0", "sh", "-c", 'echo $$ >"$OUT/pid"; exec sleep 1000'],
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url}),
            stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        self.addCleanup(process.stderr.close)
        pid = worlds.wait_for(lambda: self.world.read("pid"), 10, "the command")
        self.world.break_lease()
        line = process.stderr.readline().decode()
        while "out_of_reach" not in line:
            self.assertTrue(line)
            line = process.stderr.readline().decode()
        os.kill(int(pid), signal.SIGKILL)
        self.assertEqual(process.wait(50), 79)

    def test_a_folder_that_may_not_be_written(self):
        config = self.world.config(command=["true"], schema="check")
        os.chmod(config, 0o644)
        got = self.world.run("pool", "-c", config, prefix=self.NOBODY,
                             env={"TMPDIR": "/tmp"}, limit=10)
        self.assertEqual(got.code, 77, got.err)
        self.assertIn("leases.db", got.err)
