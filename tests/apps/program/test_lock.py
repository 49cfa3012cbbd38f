# SPDX-License-Identifier: Apache-2.0
"""Scripts that know flock: `leasehold lock`."""

import contextlib
import sqlite3
import subprocess

import worlds
from test_run import RunTest


class Lock(RunTest):
    def test_takes_the_flags_of_flock(self):
        self.assertEqual(self.world.run("lock", "w", "--", "sh", "-c",
                                        "exit 7").code, 7)
        first = self.start("w", "--", "sh", "-c",
                           'echo >"$OUT/at-work"; read x', verb="lock",
                           stdin=subprocess.PIPE)
        self.await_file("at-work")
        got = self.world.run("lock", "-n", "w", "--", "true")
        self.assertEqual(got.code, 75)
        self.assertIn("is held by", got.err)
        got = self.world.run("lock", "-w", "0.3", "-E", "1", "w", "--", "true")
        self.assertEqual(got.code, 1)
        self.assertGreaterEqual(got.took, 0.3)
        for flags in "-w .05", "-w 0.", "--nb -e", "-xn -w 600":
            got = self.world.run("lock", *flags.split(), "w", "--", "true")
            self.assertEqual(got.code, 75, got.err)
        # It is the lease of that name.
        self.assertEqual(self.world.run("run", "w", "--", "true").code, 75)
        second = self.start("w", "--", "echo", "mine now", verb="lock")
        second.stderr.readline()
        first.communicate(b"\n", timeout=50)
        got = self.end_of(second)
        self.assertEqual((got.code, got.out), (0, "mine now\n"), got.err)
        got = self.world.run("lock", "w")
        self.assertEqual(got.code, 64)
        self.assertIn("leasehold lock w -- COMMAND", got.err)
        got = self.world.run("lock", "w", "v", "--", "true")
        self.assertEqual(got.code, 64)
        self.assertIn("lock v -- leasehold lock -s URL w -- COMMAND", got.err)

    # contract 541
    def test_a_nested_command_never_waits_for_the_outer_one(self):
        lock = "--", "leasehold", "lock", "-s", self.world.url
        between = " ".join(["w --holder me", *lock, "between"])
        for outer, inner, code in (("w", "w", 75), (between, "w", 75),
                                   ("w", "w --places 3", 75),
                                   ("w --places 3", "w", 75),
                                   ("w --places 3", "w --shared", 75),
                                   ("w --places 1", "w --places 1", 75),
                                   ("w --places 3", "w --places 3", 0),
                                   ("w --shared", "w --shared", 0)):
            got = self.world.run("lock", *outer.split(), *lock,
                                 *inner.split(), "--", "true")
            self.assertEqual(got.code, code, got.err)
            self.assertEqual(got.err.count("wait for itself"), bool(code))
            self.assertNotIn("waiting", got.err)

    # contract 541
    def test_the_same_name_in_another_store_is_waited_for(self):
        other = f"sqlite:{self.world.path('other.db')}"
        self.start("w", "-s", other, "--", "sh", "-c",
                   'echo >"$OUT/at-work"; exec sleep 99', verb="lock")
        self.await_file("at-work")
        got = self.world.run("lock", "w", "--", "leasehold", "lock", "-s",
                             other, "-w", "0.3", "w", "--", "true")
        self.assertEqual(got.code, 75)
        self.assertNotIn("itself", got.err)

    # contract 270
    def test_leaves_no_record_if_others_have_waited(self):
        crowd = [self.start("w", "--", "sh", "-c", "sleep 0.2; exit 3",
                            verb="lock") for _ in range(3)]
        self.assertEqual([self.end_of(x).code for x in crowd], [3, 3, 3])
        self.assertEqual(
            self.world.run("list", "--reserved", "-o", "name").out, "")

    def test_runs_a_script_that_names_no_interpreter(self):
        job = self.world.write("job", 'echo "$1"; exit 7\n', 0o755)
        got = self.world.run("lock", "w", "--", job, "a  $b")
        self.assertEqual((got.code, got.out), (7, "a  $b\n"), got.err)

    def test_leaves_nothing_behind_but_a_state(self):
        self.assertEqual(self.world.run("lock", "w", "--", "true").code, 0)
        self.assertEqual(self.world.run("list", "-o", "name").out, "")
        self.world.run("run", "w", "--shell", "--",
                       "echo 40 | leasehold checkpoint put")
        self.assertEqual(self.world.run("lock", "w", "--", "true").code, 0)
        self.assertEqual(self.world.run("list", "-o", "name").out, "w\n")

    def test_is_shown_as_the_holder_of_a_units_lease(self):
        self.world.run("run", "w", "--holder", "ann", "--", "true")
        for command in ["list"], ["show", "w"], ["top", "--once"]:
            got = self.world.run("lock", "w", "--holder", "bob", "--",
                                 "leasehold", *command, "-s", self.world.url)
            self.assertRegex(got.out, r"(held|holder|idle) +bob\b")

    def test_gives_a_record_back_as_it_found_it(self):
        def prior():
            got = self.world.run("run", "w", "--", "sh", "-c",
                                 "echo $LEASEHOLD_PRIOR_EXIT")
            return got.out.strip()

        def lock(*command, code=0):
            got = self.world.run("lock", "w", "--", *command)
            self.assertEqual(got.code, code, got.err)

        self.world.run("run", "w", "--retired-exit", "10", "--", "sh", "-c",
                       "exit 10")
        lock("true")
        lock("false", code=1)
        lock("./nothing-here", code=127)
        self.assertEqual(self.world.show()["exit"], "retired")
        self.world.run("reset", "w", "--retired")
        self.assertEqual(prior(), "finished")
        lock("false", code=1)
        self.assertEqual(prior(), "finished")
        self.world.run("run", "w", "--", "false")
        lock("true")
        self.assertEqual(prior(), "abandoned")
        crashed = self.start("w", "--shell", "--",
                             "echo 40 | leasehold checkpoint put;"
                             ' echo >"$OUT/stored"; sleep 60')
        self.await_file("stored")
        crashed.kill()
        self.world.break_lease()
        lock("true")
        self.assertEqual(self.world.show()["state_bytes"], 3)
        self.assertEqual(prior(), "expired")

    def test_does_not_run_retired_work_of_a_pool_again(self):
        config = self.world.config(
            command=["sh", "-c", 'echo >>"$OUT/runs"; exit 10'],
            run={"exit-codes": {"retired": [10]}})
        self.assertEqual(self.world.pool(config).await_end(), 0)
        self.assertEqual(self.world.run("lock", "w", "--", "true").code, 0)
        self.assertEqual(self.world.pool(config).await_end(), 0)
        self.assertEqual(self.world.read("runs"), b"\n")


class PausedLock(RunTest):
    stores = ("sqlite",)

    def pause(self, script, *options):
        process = self.start(
            "w", *options, "--", "sh", "-c",
            f'cd "$OUT"; {script}; echo >up; sleep 999 & wait', verb="lock",
            stdin=subprocess.PIPE)
        self.await_file("up")
        self.world.run("pause", "w", "--stop", "--wait", "1ms")
        return process

    def test_leaves_no_history(self):
        self.world.run("run", "w", "--", "true")
        self.end_of(self.pause("true"))
        got = self.world.run("history", "w", "-o", "json").json()
        self.assertEqual([x["ending"] for x in got["runs"]], ["succeeded"])

    def test_is_not_lost_because_its_release_fails(self):
        process = self.pause('trap "echo >asked; read x; exit 3" TERM',
                             "--timeout", "1s", "--ttl", "10m")
        self.await_file("asked")
        with contextlib.closing(sqlite3.connect(
                self.world.path("leases.db"), timeout=60)) as db:
            db.execute("begin immediate")
            got = self.end_of(process, 30)
        self.assertEqual(got.code, 3, got.err)


class TableOfLocks(worlds.ProgramTest):
    def test_is_shared_with_other_programs(self):
        url = self.world.url + "?layout=locks"
        got = self.world.run("schema", "apply", "-s", url)
        self.assertEqual(got.code, 0, got.err)
        look = f"leasehold list -o name -s '{url}'"
        got = self.world.run("lock", "w", "-s", url, "--", "sh", "-c", look)
        self.assertEqual((got.code, got.out), (0, "w\n"), got.err)
        got = self.world.run("list", "-o", "name", "-s", url)
        self.assertEqual((got.code, got.out), (0, ""), got.err)
        inner = "lock", "w", "-s", url, "-w", "3", "--"
        got = self.world.run(*inner, "leasehold", *inner, "true")
        self.assertIn("wait for itself", got.err)
        self.world.sql("insert into distributed_locks values"
                       " ('w', 'somebody', 9000000000000000)")
        got = self.world.run("lock", "-n", "w", "-s", url, "--", "true")
        self.assertEqual(got.code, 75)
        self.assertIn("somebody", got.err)
