# SPDX-License-Identifier: Apache-2.0
"""Work that a command lists, old records that are swept, and a look at the
store before a start."""

import json
import os
import signal

import worlds
from worlds import wait_for


class ListedWork(worlds.ProgramTest):
    def configure(self, every="1s", list_command=None, work=None, name="f.yaml"):
        path = self.world.config(command=self.worker("heartbeat"), name=name)
        with open(path, encoding="utf-8") as f:
            settings = json.load(f)
        settings["pools"][0]["work"] = work or {
            "command": list_command or ["cat", self.world.path("units")],
            **({"every": every} if every else {})}
        return self.world.write(name, json.dumps(settings))

    def working(self):
        """Work IDs of leases that are held."""
        return self.world.run("list", "--state", "held", "-o",
                              "name").out.split()

    def test_units_come_and_go_with_the_list(self):
        self.world.write("units", "# tenants\na\nb\n")
        pool = self.world.pool(self.configure(), holder="h")
        pool.await_event("work_listed", units_added="2", units_removed="0")
        pool.await_event("acquired", work="a")
        pool.await_event("acquired", work="b")
        self.world.write("units", "b\nc\n")
        pool.await_event("work_listed", units_added="1", units_removed="1")
        pool.await_event("acquired", work="c")
        pool.await_event("released", work="a")
        self.assertEqual(self.working(), ["b", "c"])
        # What fails, or makes no sense, changes nothing.
        os.unlink(self.world.path("units"))
        told = pool.await_event("work_list_failed", pool="p")
        self.assertIn("exited with 1", told["detail"])
        self.world.write("units", "b\nb\n")
        wait_for(lambda: any("line 2" in x["detail"] for x in
                             pool.having("work_list_failed")), 15, pool.told)
        self.assertEqual(self.working(), ["b", "c"])
        self.assertEqual(len(pool.having("acquired", work="b")), 1)
        # It said why on standard error, which is not part of the list.
        self.assertTrue([x for _, x in pool.lines
                         if x.startswith("p work.command | cat: ")])
        self.assertEqual(pool.stop(), 0)
        self.assertEqual(self.working(), [])

    def test_an_endless_list_is_cut_off(self):
        # It would go on for a minute, whatever becomes of its output.
        path = self.world.config(command=["true"], pool={"work": {"command": [
            "sh", "-c", "head -c 70000000 /dev/zero; sleep 999"]}})
        told = self.world.pool(path).await_event("work_list_failed")
        self.assertIn("printed more than 64 MiB", told["detail"])

    def test_a_list_without_a_word_counts_when_it_is_so_twice(self):
        self.world.write("units", "a\n")
        pool = self.world.pool(self.configure(), holder="h")
        pool.await_event("acquired", work="a")
        # What is said on purpose counts at once.
        self.world.write("units", "# none\n")
        pool.await_event("released", work="a")
        self.assertEqual(pool.having("work_list_empty"), [])
        self.world.write("units", "a\n")
        pool.await_event("acquired", work="a", count=2)
        self.world.write("units", "\n")
        told = pool.await_event("work_list_empty", pool="p")
        self.assertIn("again in 10s", told["detail"])
        self.assertEqual(self.working(), ["a"])
        pool.await_event("released", work="a", count=2, limit=30)
        self.assertEqual(len(pool.having("work_list_empty")), 2)
        self.assertEqual(pool.stop(), 0)

    def test_it_is_asked_again_on_hup(self):
        self.world.write("units", "a\n")
        path = self.configure(every=None)
        pool = self.world.pool(path, holder="h")
        pool.await_event("acquired", work="a")
        self.world.write("units", "a\nb\n")
        pool.send(signal.SIGHUP)
        pool.await_event("acquired", work="b")
        # From a command to a plain list, and back.
        self.configure(work={"list": ["b", "c"]})
        pool.send(signal.SIGHUP)
        pool.await_event("acquired", work="c")
        pool.await_event("released", work="a")
        self.configure(every=None)
        pool.send(signal.SIGHUP)
        pool.await_event("acquired", work="a", count=2)
        self.assertEqual(len(pool.having("acquired", work="b")), 1)
        self.assertEqual(pool.stop(), 0)

    def test_work_that_is_done_for_good_ends_it_as_always(self):
        path = self.configure(every=None, list_command=["echo", "a"])
        with open(path, encoding="utf-8") as f:
            settings = json.load(f)
        settings["pools"][0]["run"] = {
            "command": [self.world.script("exit 10")],
            "exit-codes": {"retired": [10]}}
        pool = self.world.pool(self.world.write("f.yaml", json.dumps(settings)),
                               holder="h")
        self.assertEqual(pool.await_end(), 0)
        pool.await_event("retired", work="a")

    def test_a_check_runs_nothing(self):
        path = self.configure(list_command=["touch", self.world.path("ran")])
        got = self.world.run("config", "check", "-c", path, store=False)
        self.assertEqual(got.code, 0, got.err)
        self.assertIn("0 units of work plus those listed by 1 command",
                      got.out)
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        self.assertEqual(self.world.run("list", "-c", path).code, 0)
        self.assertFalse(os.path.exists(self.world.path("ran")))


class Sweep(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def test_old_records_go_by_themselves(self):
        path = self.world.config(
            command=[self.world.script("[ $1 = done ] && exit 10; exec sleep 60"),
                     "{work}"], work=["done", "going"],
            run={"exit-codes": {"retired": [10]}})
        with open(path, encoding="utf-8") as f:
            settings = json.load(f)
        settings["sweep"] = {"older": "1s", "every": "1s"}
        pool = self.world.pool(
            self.world.write("sweep.yaml", json.dumps(settings)), holder="h")
        pool.await_event("retired", work="done")
        pool.await_event("swept", deleted="1")
        self.assertEqual(self.world.run("show", "done").code, 1)
        self.assertEqual(self.world.show("going")["state"], "held")
        self.assertEqual(pool.stop(), 0)


class ManyRecords(worlds.ProgramTest):
    def test_a_sweep_may_take_longer_than_a_call(self):
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        self.world.sql(
            "with recursive n(i) as (select 1 union all select i + 1 from n"
            " where i < 150000) insert into leasehold_leases (work_id,"
            " holder_id, fencing_token, expires_at, exit_mode, acquired_at,"
            " updated_at) select 'w' || i, 'h', i, 1, 'retired', 1, 1 from n")
        got = self.world.run("sweep", "--older", "1h", "--yes", "--timeout",
                             "300ms", limit=50)
        self.assertEqual(got.code, 0, got.err)
        self.assertIn("150000 leases deleted", got.err)


class Connect(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def test_a_check_may_look_at_the_store(self):
        def check(**more):
            path = self.world.config(command=["true"], **more)
            return self.world.run("config", "check", "--connect", "-c", path,
                                  store=False)
        got = check(schema="check")
        self.assertEqual((got.code, got.out), (65, ""))
        self.assertIn("leasehold schema apply", got.err)
        # The start will make it.
        self.assertEqual(check().code, 0)
        self.assertEqual(self.world.run("schema", "check").code, 65)
        self.assertEqual(self.world.run("schema", "apply").code, 0)
        got = check(schema="check")
        self.assertEqual((got.code, got.err), (0, ""))
        self.assertIn("which is reachable", got.out)
        got = check(url="postgresql://u@127.0.0.1:1/x")
        self.assertEqual((got.code, got.out), (69, ""))


class Contention(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def test_ten_who_want_the_same_are_quiet(self):
        config = self.world.config(
            command=["sleep", "60"], work=["x", "y", "z"], idle="50ms",
            ttl="20s", timeout="10s")
        pools = [self.world.pool(config, holder=f"h{i}") for i in range(10)]
        for pool in pools:
            pool.await_event("starting")
        wait_for(lambda: sum(len(pool.having("acquired"))
                             for pool in pools) == 3, 20, "three runs")
        # They are handed from one to the next, and nobody complains.
        while pools:
            holders = [x["holder_id"] for x in self.world.run(
                "list", "-o", "json").json()["leases"]]
            pool = next(x for x in pools if x.holder in holders)
            self.assertEqual(pool.stop(), 0)
            self.assertEqual([x for x in pool.events
                              if x["level"] not in ("info", "debug")], [])
            pools.remove(pool)
            if pools:
                wait_for(lambda: all(x["state"] == "held" for x in
                                     self.world.run("list", "-o", "json")
                                     .json()["leases"]), 10, "heirs")
