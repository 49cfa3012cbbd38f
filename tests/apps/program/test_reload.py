# SPDX-License-Identifier: Apache-2.0
"""The configuration is read again while everything goes on."""

import json
import signal

import worlds
from test_monitor import Endpoint
from worlds import is_alive, wait_for


class ReloadedFile(worlds.ProgramTest):
    def configure(self, pools, elections=(), **more):
        """A file that is replaced at once by each call."""
        first = self.world.config(command=["true"], name="base.yaml")
        with open(first, encoding="utf-8") as f:
            settings = json.load(f)
        settings["http"] = {"listen": "127.0.0.1:0"}
        settings["pools"] = pools
        settings["elections"] = list(elections)
        settings.update(more)
        return self.world.write("reloaded.yaml", json.dumps(settings, indent=1))

    def a_pool(self, name, work, **more):
        return {"name": name, "work": {"list": work},
                "run": {"command": self.worker("heartbeat")}, **more}

    def pid_of(self, work):
        def look():
            lines = [line.split() for line
                     in self.world.lines("starts")]
            found = [int(words[5]) for words in lines if words[1] == work]
            return found[-1] if found else None
        return wait_for(look, 10, lambda: f"{work} starts")

    def reload(self, pool, count=1):
        pool.send(signal.SIGHUP)
        return pool.await_event("reload", count=count)


class ReloadTest(ReloadedFile):
    def test_units_and_pools_come_and_go_around_the_others(self):
        path = self.configure([self.a_pool("p", ["stays", "goes"]),
                               self.a_pool("q", ["q-goes"])])
        pool = self.world.pool(path, holder="a")
        web = Endpoint(pool)
        stays, goes = self.pid_of("stays"), self.pid_of("goes")
        also_goes = self.pid_of("q-goes")
        self.configure([self.a_pool("p", ["stays", "comes"]),
                        self.a_pool("r", ["r-comes"])])
        told = self.reload(pool)
        self.assertEqual((told["units_added"], told["units_removed"]),
                         ("2", "2"))
        for work in "comes", "r-comes":
            self.assertTrue(is_alive(self.pid_of(work)))
        for pid in goes, also_goes:
            wait_for(lambda: not is_alive(pid), 10, pool.told)
        pool.await_event("released", work="goes")
        pool.await_event("pool_ended", pool="q")
        self.assertTrue(is_alive(stays))
        self.assertEqual(self.pid_of("stays"), stays)
        self.assertEqual({x["name"]: [y["work_id"] for y in x["work"]]
                          for x in web.status()["pools"]},
                         {"p": ["comes", "stays"], "r": ["r-comes"]})
        # A second time, back again, with one signal on the heels of another.
        self.configure([self.a_pool("p", ["stays", "goes"])])
        pool.send(signal.SIGHUP)
        pool.send(signal.SIGHUP)
        pool.await_event("acquired", work="goes", count=2)
        pool.await_event("pool_ended", pool="r")
        self.assertEqual(self.pid_of("stays"), stays)
        self.assertEqual(pool.stop(), 0)
        self.assertFalse(is_alive(stays))

    def test_a_reload_runs_a_pool_whose_retirement_was_forgotten(self):
        self.world.run("schema", "apply")
        self.world.run("run", "once", "--retired-exit", "1", "--", "false")
        path = self.configure([self.a_pool("p", ["once"]),
                               self.a_pool("q", ["w"])])
        pool = self.world.pool(path, holder="a")
        pool.await_event("pool_ended", pool="p", retired="1")
        self.assertEqual(pool.having("acquired", work="once"), [])
        token = str(self.world.show("once")["token"])
        self.world.run("forget", "once", "--expect-token", token, "--yes")
        self.reload(pool)
        pool.await_event("acquired", work="once")
        self.assertEqual(pool.stop(), 0)

    def test_a_bad_file_changes_nothing(self):
        path = self.configure([self.a_pool("p", ["w"])])
        pool = self.world.pool(path, holder="a")
        web = Endpoint(pool)
        pid = self.pid_of("w")
        good = self.world.read("reloaded.yaml").decode()
        bad = good.replace('"work"', '"wrok"', 1)
        line = 1 + bad[:bad.index('"wrok"')].count("\n")
        column = 1 + len(bad[:bad.index('"wrok"')].rpartition("\n")[2])
        self.world.write("reloaded.yaml", bad)
        pool.send(signal.SIGHUP)
        told = pool.await_event("config_rejected", line=str(line),
                                column=str(column))
        self.assertIn('unknown key "wrok"', told["detail"])
        wait_for(lambda: web.metric("leasehold_config_last_reload_successful")
                 == 0, 5, pool.told)
        self.assertEqual(self.pid_of("w"), pid)
        self.assertTrue(is_alive(pid))
        # Not even behind a crowd of warnings.
        noisy = json.loads(bad)
        noisy["defaults"] = {"ttl": "30s", "renew": "20s", "idle": "x"}
        noisy["pools"] = [self.a_pool(f"p{i}", [f"w{i}"]) for i in range(30)]
        before = len(pool.having("config_rejected"))
        self.world.write("reloaded.yaml", json.dumps(noisy))
        pool.send(signal.SIGHUP)
        pool.await_event("config_rejected", count=before + 1)
        self.world.write("reloaded.yaml", good)
        self.reload(pool)
        wait_for(lambda: web.metric("leasehold_config_last_reload_successful")
                 == 1, 5, pool.told)
        self.assertEqual(self.pid_of("w"), pid)
        self.assertEqual(pool.stop(), 0)

    def test_says_what_needs_a_restart_and_takes_over_the_rest(self):
        path = self.configure([self.a_pool("p", ["w"], ttl="40s")])
        pool = self.world.pool(path, holder="a")
        pid = self.pid_of("w")
        self.configure([{**self.a_pool("p", ["w", "x"], ttl="50s"),
                         "run": {"command": self.worker("count", "0.05")}}],
                       log={"level": "error"})
        self.reload(pool)
        pool.await_event("restart_needed", option="pools[].ttl", of="p",
                         running="40s", file="50s")
        pool.await_event("restart_needed", option="log.level", file="error")
        # The new command is for new runs.
        wait_for(lambda: b" x " in self.world.read("acks"), 5, pool.told)
        self.assertTrue(is_alive(pid))
        self.assertEqual(pool.stop(), 0)

    def test_says_that_the_store_has_moved(self):
        self.world.write("url", self.world.url + "\n")
        path = self.configure([self.a_pool("p", ["w"])], store={
            "url-file": self.world.path("url"), "schema": "apply"})
        pool = self.world.pool(path, holder="a")
        self.pid_of("w")
        self.world.write("url", "sqlite:///elsewhere.db\n")
        self.reload(pool)
        pool.await_event("restart_needed", option="store.url", running="***")
        self.assertEqual(pool.stop(), 0)

    def test_tries_units_again_that_were_given_up(self):
        command = self.world.script("echo >>$OUT/tries; exit 11")
        fails = {"name": "p", "work": {"list": ["w"]}, "run": {
            "command": [command], "exit-codes": {"permanent": [11]}}}
        path = self.configure([fails, self.a_pool("q", ["other"])])
        pool = self.world.pool(path, holder="a")
        other = self.pid_of("other")
        pool.await_event("dead", work="w")
        pool.await_event("pool_failed", pool="p")
        self.assertEqual(self.reload(pool)["units_tried_again"], "1")
        pool.await_event("dead", work="w", count=2)
        self.assertEqual(len(self.world.read("tries").splitlines()), 2)
        self.assertEqual(self.pid_of("other"), other)
        pool.stop()

    def test_a_pool_whose_units_are_dead_still_obeys_a_trigger(self):
        command = self.world.script("[ -e $OUT/mended ] && exit 10; exit 11")
        fails = {"name": "p", "work": {"list": ["w"]}, "run": {
            "command": [command],
            "exit-codes": {"retired": [10], "permanent": [11]}}}
        path = self.configure([fails, self.a_pool("q", ["other"])])
        pool = self.world.pool(path, holder="a")
        pool.await_event("pool_failed", pool="p")
        self.world.write("mended", "")
        got = self.world.run("trigger", "w", "--start-within", "3m")
        self.assertEqual(got.code, 0, got.err)
        pool.await_event("pool_ended", pool="p", retired="1", dead="0")
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(len(pool.having("pool_ended", pool="p")), 1)

    def test_nothing_is_reloaded_while_it_stops(self):
        stubborn = {"name": "p", "work": {"list": ["w"]}, "run": {
            "command": self.worker("heartbeat", "stubborn")}}
        path = self.configure([stubborn])
        pool = self.world.pool(path, holder="a")
        self.pid_of("w")
        pool.send(signal.SIGTERM)
        pool.await_event("stopping")
        pool.send(signal.SIGHUP)
        pool.await_event("signal_ignored", signal="HUP")
        self.assertEqual(pool.await_end(), 0)


class ElectionTest(ReloadedFile):
    def an_election(self, **more):
        return {"name": "boss", "run": {"command": self.worker(
            "heartbeat", "put")}, **more}

    def test_another_process_takes_over_after_a_crash(self):
        path = self.configure([], [self.an_election(ttl="30s")])
        first = self.world.pool(path, holder="a")
        first.await_event("elected", election="boss", prior="none")
        second = self.world.pool(path, holder="b")
        boss = self.pid_of("boss")
        web = Endpoint(second)
        wait_for(lambda: web.metric("leasehold_leader", election="boss") == 0,
                 10, second.told)
        # What it stored is for its successor.
        wait_for(lambda: self.world.read("puts").count(b"\n") > 0, 10,
                 first.told)
        first.kill()
        self.world.break_lease("boss")
        told = second.await_event("elected", election="boss", prior="expired",
                                  prior_holder="a")
        self.assertEqual(told["state_bytes"], "4")
        self.assertFalse(is_alive(boss))
        wait_for(lambda: web.metric("leasehold_leader", election="boss") == 1,
                 5, second.told)
        self.assertEqual(second.stop(), 0)
        second.await_event("election_ended", election="boss")

    def test_comes_and_goes_with_a_reload(self):
        path = self.configure([self.a_pool("p", ["w"])])
        pool = self.world.pool(path, holder="a")
        pid = self.pid_of("w")
        self.configure([self.a_pool("p", ["w"])], [self.an_election()])
        self.reload(pool)
        pool.await_event("elected", election="boss")
        boss = self.pid_of("boss")
        self.configure([self.a_pool("p", ["w"])])
        self.reload(pool, count=2)
        pool.await_event("election_ended", election="boss")
        self.assertFalse(is_alive(boss))
        self.assertEqual(self.pid_of("w"), pid)
        self.assertTrue(is_alive(pid))
        self.assertEqual(pool.stop(), 0)

    def test_is_tried_again_after_it_was_given_up(self):
        command = self.world.script(
            "echo >>$OUT/tries; [ -e $OUT/mended ] && exec sleep 1000; exit 11")
        path = self.configure([self.a_pool("p", ["w"])], [self.an_election(
            run={"command": [command], "exit-codes": {"permanent": [11]}})])
        pool = self.world.pool(path, holder="a")
        pool.await_event("dead", election="boss")
        pool.await_event("election_ended")
        self.world.write("mended", "")
        self.reload(pool)
        wait_for(lambda: len(self.world.read("tries").splitlines()) == 2, 10,
                 pool.told)
        # Nothing that has failed is left.
        self.assertEqual(pool.stop(), 0)

    def test_runs_again_after_each_end_until_it_is_done_for_good(self):
        command = self.world.script(
            "n=$(cat $OUT/n 2>/dev/null); n=$((n + 1)); echo $n >$OUT/n\n"
            "[ $n -lt 2 ] || [ $n -gt 2 ] || exit 3\n"
            "[ $n -lt 3 ] || exit 10")
        path = self.configure([], [self.an_election(run={
            "command": [command], "exit-codes": {"retired": [10]}})])
        pool = self.world.pool(path, holder="a")
        self.assertEqual(pool.await_end(15), 0)
        self.assertEqual(self.world.read("n"), b"3\n")
        self.assertEqual([x["exit"] for x in pool.having("relinquished")],
                         ["finished", "retired"])
        self.assertEqual(len(pool.having("backoff")), 1)
