# SPDX-License-Identifier: Apache-2.0
"""How the commands treat the records of entities and of their shards."""

import json
import time

import worlds
from test_overview import fetch

ENTITY = "leasehold.entity/customer:"
OWN = "leasehold.entity/customer#"


# contract 363
class EntityRecords(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def setUp(self):
        super().setUp()
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    def insert(self, work, many=1, *, left=3600, mode="null", state=b""):
        """Inserts old records. `work` is SQL, in which n counts from 1 to
        `many`."""
        def at(seconds):
            if worlds.STORE == "postgres":
                return f"now() + interval '{seconds} seconds'"
            return int((time.time() + seconds) * 1e6)
        blob = (f"'\\x{state.hex()}'" if worlds.STORE == "postgres"
                else f"x'{state.hex()}'")
        self.world.sql(
            "with recursive c(n) as (select 1 union all select n + 1 from c "
            f"where n < {many}) insert into {self.world.table} (work_id, "
            "holder_id, fencing_token, expires_at, exit_mode, prev_exit_mode, "
            f"acquired_at, updated_at, checkpoint) select {work}, 'ann', n, "
            f"{at(left)}, {mode}, 'none', {at(-7200)}, {at(-7200)}, {blob} "
            "from c")
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    def out(self, *args):
        got = self.world.run(*args)
        self.assertEqual(got.code, 0, got.out + got.err)
        return got.out

    def names(self, *args):
        return self.out(*args, "-o", "name").split()

    def put_alarm(self, name, seconds, failures=0):
        at = int((time.time() + seconds) * 1e6)
        marker = f"{OWN}{'retry' if failures else 'wake'}/{at:018}.1:{name}"
        state = (f"at {at}\nfailures {failures}\ndue {at - 10**9}\n"
                 f"marker {marker}\nholder ann\ntoken 1\nerror declined\n")
        for work in ENTITY + name, marker, f"{OWN}alarm:{name}":
            self.insert(f"'{work}'", left=-60, mode="'finished'",
                        state=state.encode())

    def check(self, code, text, *args):
        got = self.world.run("check", *args)
        self.assertEqual(got.code, code, got.out)
        self.assertIn(text, got.out)

    # contract 410
    def test_show_check_and_forget_know_of_alarms(self):
        self.insert("'customer#0'")
        self.insert("'other'")
        self.put_alarm("1", 7200)
        self.assertRegex(self.out("show", "customer:1"), r"alarm +\S+ \(in ")
        self.check(0, "OK")
        self.put_alarm("2", -60)
        for args in [], ["--prefix", "customer#"], ["customer:2"]:
            self.check(2, '1 overdue alarm: that of "customer:2"', *args)
        self.check(0, "OK", "other")
        self.put_alarm("3", 300, failures=9)
        self.check(2, "its handler keeps failing")
        shown = json.loads(self.out("show", "customer:3", "-o", "json"))
        self.assertEqual(shown["alarm"]["failures"], 9)
        self.assertEqual(shown["alarm"]["error"], "declined")
        self.check(2, "keeps failing: declined")
        for command, way in (("pause", "customer#"), ("cancel", "customer#"),
                             ("reset", "trigger customer:3")):
            got = self.world.run(command, "customer:3")
            self.assertEqual(got.code, 64)
            self.assertIn(way, got.err)
        self.assertEqual(self.world.run("pause", "customer:").code, 64)
        for name in "123":
            self.out("forget", "customer:" + name, "--expect-token=1", "--yes")
        self.assertEqual(self.names("list", "leasehold.entity/"), [])

    # contract 410
    def test_check_names_a_complaint_about_the_current_holder(self):
        self.insert("'customer#' || n", 2)
        for shard, code, text in (2, 0, "OK"), (1, 2, "cannot be reached"):
            state = f"work customer#{shard}\ntoken 1\nproblem {text}\n"
            self.insert(f"'{OWN}trouble/{shard}'", state=state.encode())
            self.check(code, text)

    def test_forget_finds_a_unit_that_has_never_run(self):
        pool = self.world.pool(self.world.config(
            command=["true"], pool={"schedule": {"cron": "0 0 29 2 *"}}))
        wrong = "forget", "w", "--expect-token", "999999999", "--yes"

        def codes():
            return [self.world.run(*x).code
                    for x in (wrong, ("show", "w"), wrong)]

        worlds.wait_for(lambda: codes() == [77, 1, 77], 20,
                        "a record that forget finds and show hides")
        self.assertEqual(pool.stop(), 0)

    def test_lists_pass_over_entities_unless_they_ask_for_them(self):
        self.insert(f"'{ENTITY}' || n", 21_000, left=-60)
        for work in "a", "leasehold.entity0", "z":
            self.insert(f"'{work}'")
        self.assertEqual(self.names("list"), ["a", "leasehold.entity0", "z"])
        self.assertEqual(self.names("list", "l"), ["leasehold.entity0"])
        self.assertEqual(len(self.names("list", ENTITY + "1")), 11_111)
        for command in "top", "check", "history":
            self.assertNotIn("customer", self.out(command))
        self.assertNotIn("Only the first", self.out("top"))
        self.assertIn("lapsed", self.out("list", ENTITY + "21000"))

    def test_a_pause_does_not_count_entities(self):
        self.insert(f"'{ENTITY}' || n", 2500)
        self.insert("'zebra'")
        got = self.world.run("pause", "--all", "--yes", "-o", "json")
        self.assertIn("zebra", got.out, got.err)
        self.assertNotIn("customer", got.out)

    def test_a_sweep_deletes_only_retired_entities(self):
        self.insert(f"'{ENTITY}1'", left=-60)
        self.insert(f"'{ENTITY}2'", left=-60, mode="'retired'")
        sweep = "sweep", "--older", "1h", "--include-expired"
        self.assertEqual(self.names(*sweep, "--dry-run"), [ENTITY + "2"])
        self.out(*sweep, "--yes")
        self.assertEqual(self.names("list", ENTITY), [ENTITY + "1"])

    def test_show_finds_an_entity_unless_a_unit_has_its_name(self):
        self.insert(f"'{ENTITY}' || n", 2, state=b"balance 5")
        self.insert("'customer:2'")
        self.assertIn("balance 5", self.out("show", "customer:1"))
        self.assertEqual(self.names("show", "customer:1"), [ENTITY + "1"])
        self.assertEqual(self.names("show", "customer:2"), ["customer:2"])
        self.assertEqual(self.world.run("show", "customer:3").code, 1)

    def test_other_commands_know_an_entity_by_the_same_name(self):
        self.insert(f"'{ENTITY}' || n", state=b"balance 5")
        name = "customer:1"
        self.assertEqual(self.out("checkpoint", "get", name), "balance 5")
        self.assertIn("ann", self.out("history", name))
        self.assertIn('held by "ann"', self.world.run("where", name).err)
        self.assertIn("its shard", self.world.run("handover", name).err)
        self.out("verify", name, "1")

    def test_a_shard_shows_its_active_entities_and_requests(self):
        report = (b"leasehold shard\ntoken 1\nentities 12\nrequests 900\n"
                  b"recent 200\nperiod 5s\n")
        self.insert("'customer#3'", state=report)
        self.insert("'customer#4'", state=report, left=-60)
        self.put_alarm("1", -60)
        config = self.world.config(command=["sleep", "600"])
        settings = json.loads(self.world.read(config))
        settings["http"] = {"listen": "127.0.0.1:0"}
        pool = self.world.pool(self.world.write(config, json.dumps(settings)))
        url = "http://" + pool.await_event("http_listening")["address"]
        wanted = 'leasehold_shard_entities{shard="customer#3"} 12\n'
        worlds.wait_for(lambda: wanted in fetch(url + "/metrics"), 20, wanted)
        metrics = fetch(url + "/metrics")
        self.assertIn('shard_entities{shard="customer#4"} 0\n', metrics)
        self.assertIn('requests_per_second{shard="customer#3"} 40\n', metrics)
        self.assertIn('entity_alarms_overdue{type="customer"} 1\n', metrics)
        for text in self.out("top"), fetch(url + "/"):
            self.assertIn("has 1 overdue alarm", text)
        for text in (self.out("top"), self.out("show", "customer#3"),
                     fetch(url + "/"), fetch(url + "/unit?id=customer%233")):
            self.assertIn("12 active, 40 requests/s", text)
