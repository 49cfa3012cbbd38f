# SPDX-License-Identifier: Apache-2.0
"""`check` says OK only if the work gets done, and records that are not needed
can be swept."""

import json
import re
import signal
import time

import worlds
from test_overview import fetch


class CheckTest(worlds.ProgramTest):
    def file(self, *pools, **more):
        return self.world.write("pools.yaml", json.dumps({
            "version": 1, "store": {"url": self.world.url, "schema": "apply"},
            "defaults": {"rerun": "1h"}, "pools": list(pools), **more}))

    def job(self, name, **work):
        return {"name": name, "work": work, "run": {"command": [
            "sh", "-c",
            f'echo {name} "$LEASEHOLD_WORK_ID" "$LEASEHOLD_WORK_NAME"'
            ' >>"$OUT/runs"']}}

    def command(self, *words, expect=0, **more):
        got = self.world.run(*words, **more)
        if expect is not None:
            self.assertEqual(got.code, expect, got.out + got.err)
        return got

    def hold(self, verb, name, *options, ttl="2s"):
        """Starts a long command, and waits until it has renewed its lease."""
        holder = self.world.spawn(
            [worlds.PROGRAM, verb, name, *options, "--ttl", ttl, "--", "sh",
             "-c", f'echo >"$OUT/held-{name}"; sleep 60'],
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url}))
        worlds.wait_for(lambda: self.world.lines(f"held-{name}"), 10, name)
        first = self.world.show(name)["expires_at"]
        worlds.wait_for(lambda: self.world.show(name)["expires_at"] != first,
                        10, "a renewal")
        return holder

    def kill_lock(self, name, *options, verb="lock"):
        self.hold(verb, name, *options).kill()
        worlds.wait_for(lambda: self.world.show(name)["state"] != "held",
                        10, "the lapse")

    def lose(self, verb, name):
        holder = self.hold(verb, name)
        holder.send_signal(signal.SIGSTOP)
        worlds.wait_for(lambda: self.world.show(name)["state"] != "held",
                        10, "the lapse")
        holder.send_signal(signal.SIGCONT)
        self.assertEqual(holder.wait(30), 79)

    def await_check(self, code, text, *words):
        seen = [""]

        def says_it():
            got = self.command("check", *words, expect=None)
            seen[0] = got.out
            return got.code == code and text in got.out

        worlds.wait_for(says_it, 30, lambda: seen[0])

    def node(self):
        node = self.world.pool(self.world.write("node.yaml", json.dumps({
            "version": 1, "store": {"url": self.world.url, "schema": "apply"},
            "http": {"listen": "127.0.0.1:0"},
            "network": {"listen": "127.0.0.1:0"}})))
        node.page = "http://" + node.await_event("http_listening")["address"]
        node.url = "leasehold://" + node.await_event(
            "node_listening")["address"]
        return node

    def names(self):
        return self.command("list", "-o", "name").out.split()


class Problems(CheckTest):
    # contract 434
    def test_pools_with_the_same_names_are_shown_until_a_prefix_parts_them(
            self):
        tenants = {"command": ["echo", "acme"], "every": "1m"}
        pool = self.world.pool(self.file(
            self.job("a", **tenants), self.job("b", **tenants),
            http={"listen": "127.0.0.1:0"}))
        page = "http://" + pool.await_event("http_listening")["address"]
        text = "has the same work ID; set work.prefix"
        self.await_check(1, text)
        self.await_check(1, text, "acme")
        self.assertIn(text, self.command("members").err)
        self.assertIn(text, self.command(
            "top", "--once", env={"COLUMNS": "200"}).out)
        self.assertIn(text, fetch(page))
        self.assertRegex(fetch(page + "/metrics"),
                         r'leasehold_fleet_problems{pool="[ab]"} 1')
        self.file(*(self.job(x, prefix=x + "/", **tenants) for x in "ab"),
                  http={"listen": "127.0.0.1:0"})
        pool.send(signal.SIGHUP)
        self.await_check(0, "all 3 units")
        worlds.wait_for(lambda: {"a a/acme acme", "b b/acme acme"}
                        <= set(self.world.lines("runs")), 10, "both runs")

    # contract 434
    def test_a_list_that_never_came_is_shown(self):
        pool = self.world.pool(self.file(self.job(
            "a", command=["cat", self.world.path("tenants")], every="1s")))
        self.await_check(1, "work.command fails")
        self.world.write("tenants", "acme\n")
        self.await_check(0, "acme is idle")
        self.world.write("pools.yaml", "version: [")
        pool.send(signal.SIGHUP)
        self.await_check(1, "rejected its changed configuration")
        self.file(self.job("a", list=["acme"]), log={"format": "json"})
        pool.send(signal.SIGHUP)
        self.await_check(1, "log.format is not in force")
        self.assertEqual(pool.stop(), 0)

    def test_a_process_without_a_pool_leaves_no_member_behind(self):
        pool = self.world.pool(self.file(self.job("a", command=["false"])))
        self.await_check(1, "work.command fails")
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(self.command("members", "-o", "name").out, "")

    # contract 436
    def test_empty_output_removes_nothing(self):
        tenants = self.world.write("tenants", "acme\n")
        pool = self.world.pool(self.file(
            self.job("a", command=["cat", tenants], every="1s")))
        pool.await_event("released")
        self.world.write("tenants", "")
        self.await_check(1, "work.command prints nothing")
        pool.await_event("work_listed", limit=30, units_removed="1")
        self.assertEqual(pool.stop(), 0)
        self.command("check", "acme", "--within", "1", expect=2)

    def test_the_log_sums_up_a_unit_that_keeps_failing(self):
        pool = self.world.pool(self.world.config(
            command=["test", "-e", self.world.path("mended")], backoff="10ms"))
        pool.await_event("repeated", limit=60, times="21", work="w")
        self.world.write("mended", "")
        pool.await_event("recovered")
        self.assertEqual(
            len([x for x in pool.having("backoff") if x["level"] == "warn"]),
            20)


class Removals(CheckTest):
    stores = ("sqlite", "postgres", "mysql", "redis", "etcd")

    # contract 435, 439
    def test_what_left_its_list_is_no_alarm_and_can_be_swept(self):
        # MySQL's ordinary user may not create the table.
        self.world.url = self.world.url.replace("pool:pool", "lease:lease")
        pool = self.world.pool(self.file(
            self.job("a", list=["x-1", "x-2", "x-3"]),
            self.job("b", list=["x-b"])))
        pool.await_event("released", count=4)
        self.file(self.job("a", list=["x-1", "x-2"]))
        pool.send(signal.SIGHUP)
        for work in ("x-3", "x-b"):
            self.await_check(0, "taken off its list", work, "--within", "1")
        self.assertEqual(pool.stop(), 0)
        pool = self.world.pool(self.file(self.job("a", list=["x-1"])))
        self.await_check(0, "taken off its list", "x-2")
        self.assertIn("still listed",
                      self.command("remove", "x-1", expect=64).err)
        self.assertEqual(pool.stop(), 0)
        self.command("run", "x-once", "--", "true")
        self.command("run", "other", "--", "true")
        self.kill_lock("x-lock")
        sweep = ["sweep", "--older", "1ms", "--prefix", "x-", "--all", "--yes"]
        self.assertEqual(
            self.command(*sweep, "--dry-run", "-o", "name").out.split(),
            ["x-2", "x-3", "x-b", "x-lock", "x-once"])
        self.command(*sweep)
        self.assertEqual(self.names(), ["other", "x-1"])
        self.assertEqual(
            self.command("remove", "--pool", "a", "-o", "json").json(),
            {"units": [{"work_id": "x-1", "changed": True}], "refused": []})
        self.world.pool(self.file(
            self.job("c", list=["y"]),
            sweep={"older": "1s", "every": "1s", "all-under": ["x-"]}))
        worlds.wait_for(lambda: self.names() == ["other", "y"], 20, "a sweep")


class LockOfTheSameName(CheckTest):
    # contract 505
    def test_a_night_stays_done_after_a_killed_reader(self):
        night = "run", "w", "--due", "2020-01-01", "--", "echo", "ran"
        self.assertEqual(self.command(*night).out, "ran\n")
        self.kill_lock("w", "--shared")
        self.command("lock", "--shared", "w", "--", "true")
        self.assertEqual(self.command(*night).out, "")

    # contract 513
    def test_hides_no_crash_and_no_loss(self):
        self.kill_lock("v", verb="run")
        self.lose("run", "w")
        for options in ["--shared"], [], [], ["--shared"]:
            for name in "v", "w":
                self.command("lock", *options, name, "--", "true")
                self.assertIn("uncovered",
                              self.command("check", name, expect=2).out)

    # contract 513
    def test_is_no_recovery(self):
        # The run, which begins last, shows when the locks are old enough.
        for words in ("lock", "v", "--shared"), ("lock", "w"), ("run", "x"):
            self.command("run", words[1], "--", "false", expect=1)
            self.hold(*words, ttl="8s")
        self.await_check(0, "x is running", "x")
        for name in "v", "w":
            self.assertIn("failing", self.command("check", name, expect=2).out)


class FalseAlarms(CheckTest):
    # contract 440
    def test_a_killed_lock_is_none(self):
        self.command("run", "w", "--", "true")
        self.kill_lock("once")
        self.command("check")
        self.command("check", "--within", "1h")

    # contract 440
    def test_a_lost_lock_is_none(self):
        self.command("run", "w", "--", "true")
        self.lose("lock", "w")
        self.command("check")

    def test_a_lock_clears_no_crash_of_a_first_run(self):
        self.command("run", "w", "--ttl", "4s", "--", "sh", "-c",
                     "read -r _ _ _ pid _ </proc/$PPID/stat; kill -9 $pid",
                     expect=-9)
        self.await_check(2, "uncovered")
        self.command("lock", "w", "--", "true")
        self.command("check", expect=2)
        self.command("check", "w", expect=2)

    def test_a_drain_ends_with_its_member(self):
        config = self.file(self.job("a", list=["w"]))
        pool = self.world.pool(config, holder="a")
        self.await_check(0, "w is idle: due")
        self.command("handover", "--from", "a", "--yes")
        self.assertIn("drained", self.command("list").err)
        pool.stop()
        self.world.pool(config, holder="a")
        worlds.wait_for(lambda: self.command("members", "-o", "name").out,
                        10, "the member")
        self.assertNotIn("drained", self.command("list").err)


class ThroughNode(CheckTest):
    def test_a_seal_is_seen_as_directly(self):
        self.command("run", "w", "--", "true")
        node = self.node()
        self.command("export", "--move", "--yes")
        for words in (["check"], ["schema", "check"], ["list"],
                      ["top", "--once"]):
            direct, served = (
                self.command(*words, expect=None, env={
                    "LEASEHOLD_STORE": x, "COLUMNS": "200"})
                for x in (self.world.url, node.url))
            self.assertEqual(served.code, direct.code)
            for got in (direct, served):
                self.assertIn("it is sealed", got.out + got.err, words)


class LargeStore(CheckTest):
    def test_one_late_job_among_200000_records_is_counted(self):
        then = int(time.time() - 365 * 86400) * 10**6
        lines = [{"leasehold_export": 1}, *(
            {"work_id": f"file-{n:06}", "holder_id": "old", "token": n,
             "exit": "finished", "acquired_us": then, "updated_us": then,
             "expires_us": then} for n in range(1, 200_000))]
        late = {**lines[-1], "work_id": "nightly", "token": 200_000,
                "success_began_us": then, "success_ended_us": then,
                "note": "period=24h"}
        lines += [late, {"records": 200_000, "last_token": 200_000}]
        self.command(
            "import", limit=120,
            stdin="".join(json.dumps(x) + "\n" for x in lines).encode())
        self.assertEqual(self.counts(), {"idle": 199_999, "late": 1})
        self.command("remove", "nightly")
        self.assertEqual(self.counts(), {"idle": 200_000})

    def counts(self):
        node = self.node()
        worlds.wait_for(lambda: "leasehold_fleet_complete 1" in fetch(
            node.page + "/metrics"), 60, "the counts")
        found = re.findall(r'fleet_units{condition="(\w+)",pool=""} ([1-9].*)',
                           fetch(node.page + "/metrics"))
        node.stop()
        return {condition: int(count) for condition, count in found}
