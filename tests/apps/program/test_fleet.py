# SPDX-License-Identifier: Apache-2.0
"""Shares, handovers, pauses and contacts."""

import re
import select
import signal
import socket
import time

import fleets
import worlds
from test_monitor import NASTY, Endpoint
from worlds import wait_for

HTTP = {"http": {"listen": "127.0.0.1:0"}}


class OnEveryStore(fleets.FleetTest):
    stores = fleets.ALL_STORES

    def test_shares_follow_weights_and_a_drain_empties_a_holder(self):
        a = self.pool("a", work="uvw", pool={"share": "move"})
        b = self.pool("b", work="uvw", pool={"share": "move", "weight": 2})
        self.await_running(a=1, b=2)
        a.await_event("share", members="2", share="1")
        got = self.document("handover", "--from", "b", "--reason", "kernel")
        self.assertEqual([(x["result"], x["to"]) for x in got["units"]],
                         [("moved", "a")] * 2)
        self.await_running(a=3)
        b.await_event("wish", kind="drain", subject="b", reason="kernel")
        self.assertEqual([(x["weight"], x["drained"])
                          for x in self.document("members")["members"]],
                         [(1, False), (2, True)])
        self.assertIn("--holder b", self.call("resume", "b", code=64).err)
        self.call("resume", "--holder", "b")
        if worlds.STORE == "sqlite":
            self.await_running(a=1, b=2)

    def test_a_handover_is_no_failure_and_both_sides_know_it(self):
        more = {"command": [self.relay, "3"], "backoff": "1h",
                "pool": {"quarantine": 1},
                "stop": {"grace": "20s", "command": [
                    "sh", "-c", "echo $$LEASEHOLD_STOP_REASON >$$OUT/why"]}}
        a = self.pool("a", contact="a:1", **more)
        self.await_running(a=1)
        self.pool("b", **more)
        c = self.world.pool(self.config(contact="file", **more), holder="c",
                            args=["--contact", "c:3"])
        self.await_members("a", "b", "c")
        self.assertEqual(self.call("where", "w").out, "a:1\n")
        got = self.call("handover", "w", "--to", "c", "--reason", "closer")
        self.assertRegex(got.out, r"w +moved +a +c ")
        self.await_text("starts", "w c handover 1")
        self.assertEqual(self.world.lines("stops"), ["w a handover"])
        self.assertEqual(self.world.lines("why"), ["handover"])
        self.assertIn("closer", a.await_event("interrupted")["detail"])
        c.await_event("acquired", prior_reason="handover", prior_holder="a")
        self.assertEqual(self.document("where", "w")["contact"], "c:3")
        self.call("handover", "w", "--to", "b")
        self.assertIn("no address", self.call("where", "w", code=1).err)
        self.assertEqual(a.having("backoff") + a.having("quarantined"), [])

    def test_a_pause_that_is_cut_off_says_so_and_is_never_swept(self):
        self.start("node", "node", "--listen", "127.0.0.1:0")
        port = wait_for(lambda: re.search(
            rb"node_listening.*?127.0.0.1:(\d+)\D", self.world.read("node")),
            6, "the node")[1]
        with socket.create_server(("127.0.0.1", 0)) as door:
            door.settimeout(10 * worlds.PATIENCE)
            pause = self.start("pause", "pause", "--prefix", "eu-",
                               "--reason", "cut here",
                               "-s", "leasehold://%s:%d" % door.getsockname())
            near = door.accept()[0]
        with near, socket.create_connection(("127.0.0.1", int(port))) as far:
            data = b""
            while b"cut here" not in data:
                source = select.select([near, far], [], [])[0][0]
                data = source.recv(1 << 16)
                self.assertTrue(data, self.world.read("pause"))
                (far if source is near else near).sendall(data)
            near.shutdown(socket.SHUT_RDWR)
            self.assert_ends(pause, 69)
            self.assertIn(b"may be in force", self.world.read("pause"))
            wait_for(lambda: "lapsed" in self.call(
                "list", "--reserved", "-o", "json").out or time.sleep(0.5),
                10, "the end of the writer's lock")
        self.call("sweep", "--older", "1s", "--include-expired", "--yes")
        self.call("run", "eu-1", "--", "true", code=80)
        self.call("resume", "eu-")
        self.call("run", "eu-1", "--", "true")

    def test_a_pause_stops_its_prefix_until_it_is_resumed(self):
        pool = self.pool("a", work=["eu-1", "us-1"], rerun="1h")
        self.await_running(a=2)
        self.assertRegex(self.call("pause", "--prefix", "eu-").out,
                         r"eu-1 +a +yes")
        got = self.document("pause", "--prefix", "eu-", "--stop", "--reason",
                            "it's 100%")
        self.assertEqual(got["running"], [])
        self.assertEqual(self.world.lines("stops"), ["eu-1 a pause"])
        for words in ["run"], ["lock", "-n"], ["lead", "--no-wait"]:
            got = self.call(*words, "eu-2", "--", "echo", "ran", code=80)
            self.assertEqual(got.out, "")
            self.assertRegex(got.err, "paused by .*@.* since .*it's 100%")
        self.assertEqual(self.call("list", "-o", "name").out, "eu-1\nus-1\n")
        self.assertIn("resume eu-", self.call("resume", "eu-1", code=1).err)
        self.assertEqual(len(self.world.lines("starts")), 2)
        self.assertEqual(len(self.document("resume", "eu-")["withdrawn"]), 1)
        self.await_text("starts", "eu-1 a pause 1")
        self.call("resume", "eu-")
        self.assertEqual(pool.stop(), 0)
        self.assertIn("us-1 a stop", self.world.lines("stops"))


class SingleRuns(fleets.FleetTest):
    def test_a_pause_ends_run_and_lock_and_lead_stands_by(self):
        report = self.world.path("report")
        run = self.start("a", "run", "r", "--report", report, "--", self.relay)
        lock = self.start("b", "lock", "k", "--", self.relay, "3")
        self.start("c", "lead", "l", "--", self.relay)
        self.await_running(a=1, b=1, c=1)
        self.assertRegex(self.call("pause", "--all").out, r"r +a +unknown")
        self.call("pause", "--all", "--stop", "--reason", "audit")
        self.assert_ends(run, 80)
        self.assert_ends(lock, 80)
        for holder in "abc":
            self.await_text(holder, "audit")
        self.await_text("report", '"cause":"paused"')
        self.call("run", "r", "--wait", "200ms", "--", "true", code=80)
        quitter = self.start("e", "run", "new", "--wait", "--", "true")
        self.await_text("e", "waiting")
        quitter.terminate()
        self.assert_ends(quitter, 143)
        self.call("show", "new", code=1)
        waiter = self.start("d", "lock", "k", "--", "true")
        self.await_text("d", "waiting")
        self.call("resume", "--all")
        self.assert_ends(waiter, 0)
        self.await_text("starts", "l c pause 1")

    def test_a_pause_ends_by_itself(self):
        until = self.document("pause", "w", "--for", "2s")["pause"]["until"]
        self.call("run", "w", "--wait", "--", "true")
        self.assertGreaterEqual(self.world.show()["acquired_at"], until)

    def test_work_goes_from_run_to_lead_to_an_election(self):
        self.assertIn("nobody", self.call("where", "w", code=1).err)
        run = self.start("a", "run", "w", "--", self.relay)
        self.await_running(a=1)
        self.start("b", "lead", "w", "--contact", "b:2", "--", self.relay)
        self.await_text("b", "waiting")
        self.call("handover", "w")
        self.assert_ends(run, 81)
        self.await_text("starts", "w b handover 1")
        self.assertRegex(self.call("show", "w").out, r"contact +b:2\n")
        c = self.pool("c", backoff="1h", top={
            **HTTP, "pools": [],
            "elections": [{"name": "w", "run": [self.relay]}]})
        at = Endpoint(c)
        self.call("handover", "--from", "b")
        self.await_text("starts", "w c handover 2")
        self.call("pause", "w", "--stop")
        c.await_event("interrupted", election="w", reason="pause")
        c.await_event("wish", kind="pause")
        self.assertEqual(at.metric("leasehold_election_paused", election="w"),
                         1)

    def test_a_dead_holder_is_told_from_a_slow_one(self):
        self.world.insert_held(1)
        self.world.sql("update leasehold_leases set updated_at = 1")
        got = self.call("handover", "shard-00001", "x", "--wait=1s", code=1)
        self.assertRegex(got.out, r"shard-00001 +silent.*\nx +not_held")
        self.assertIn("leasehold break", got.err)
        self.call("pause", "--prefix", "shard", "--stop", "--wait", "100ms",
                  code=1)
        self.start("a", "run", "w", "--renew", "100ms", "--grace", "10m", "--",
                   "sh", "-c", "trap '' TERM; echo up; sleep 600")
        self.await_text("a", "up")
        wait_for(lambda: "ignored" in self.call(
            "handover", "w", "--wait=1s", code=1).out, 5, "ignored")
        asking = self.start("b", "handover", "w", "--reason", "because")
        wait_for(lambda: "because" in self.call("list").out, 10, "its wish")
        asking.send_signal(signal.SIGINT)
        self.assert_ends(asking, 130)
        self.assertIsNone(self.world.show()["handover"])

    def test_other_stops_have_their_reasons(self):
        tell = "--stop-command", "echo why=$LEASEHOLD_STOP_REASON", "--"
        self.call("run", "w", "--", "leasehold", "checkpoint", "stop-reason",
                  code=1)
        got = self.call("run", "w", *tell, "sh", "-c", "exit 255", code=255)
        self.assertEqual(got.out, "why=failed\n")
        for why, number in ("stop", signal.SIGTERM), ("lost", signal.SIGKILL):
            run = self.start(why, "run", why, *tell, self.relay)
            self.await_text("starts", why)
            run.send_signal(number)
            self.await_text(why, f"why={why}")
        self.pool("a", pool={"progress": "1s"})
        self.await_text("stops", "w a stuck")


class Looks(fleets.FleetTest):
    def test_who_why_and_until_when_are_shown_everywhere(self):
        pool = self.pool("a", top=HTTP)
        at = Endpoint(pool)
        self.await_running(a=1)
        reason = "audit\n\x1b[2J" + NASTY + "." * 64 + "the end"
        wish = self.document("pause", "w", "--stop", "--for", "2h",
                             "--reason", reason)["pause"]
        pool.await_event("wish", by=wish["by"], reason=reason,
                         until=wish["until"])
        status = at.await_status(lambda x: x["pools"][0]["states"]["paused"])
        worlds.validate("status", status)
        self.assertEqual(status["wishes"], [wish])
        self.assertEqual(self.document("list")["leases"][0]["pause"], wish)
        self.assertEqual(self.document("show", "w")["exit_reason"], "pause")
        self.assertIn("the end", self.call("show", "w").out)
        calls = ["list"], ["show", "w"], ["status", "--via", at.url]
        page = at.text("/")
        self.assertNotIn("<img", page)
        for text in page, *(x.out + x.err
                            for x in (self.call(*y) for y in calls)):
            for part in wish["by"], wish["until"], "audit":
                self.assertIn(part, text)
            self.assertNotRegex(text, "[\x1b\u202e]")
        self.assertRegex(at.text("/metrics"), r'wish_end_timestamp_seconds\{by'
                         r'=".+",kind="pause",reason="audit.*"w"\} [1-9]')
        self.assertEqual(at.metric("leasehold_interruptions_total", pool="p",
                                   reason="pause"), 1)
        self.call("resume", "w")
        pool.await_event("wish_ended", kind="pause")

    def test_status_knows_that_others_hold_the_rest(self):
        pools = [self.pool(x, work="tuvw", pool={"share": "move"}, top=HTTP)
                 for x in "ab"]
        self.await_running(a=2, b=2)
        for at in map(Endpoint, pools):
            at.await_status(
                lambda x: x["pools"][0]["states"]["elsewhere"] == 2, 3)
            self.assertEqual(at.metric("leasehold_share", pool="p"), 2)

    def test_a_handover_names_no_single_cause_for_a_lapse(self):
        def reported():
            return [x["updated_at"] for x in self.document(
                "list", "--reserved", "leasehold:member/")["leases"]]
        a = self.pool("a", [self.world.script(
            'trap "" TERM; echo up >"$OUT/up"; sleep 600')], ttl="3s",
            stop={"grace": "5m"})
        self.await_text("up", "up")
        self.await_members("a")
        handover = self.start("handover", "handover", "w")
        a.await_event("interrupted")
        before = reported()
        wait_for(lambda: reported() != before, 10, self.told)
        self.world.break_lease()
        self.assert_ends(handover, 1)
        self.assertRegex(self.world.read("handover").decode(),
                         "was running.* may not have stopped, or .* cut off")

    def test_reserved_records_are_hidden_unless_asked_for(self):
        self.pool("a")
        self.await_running(a=1)
        self.await_members("a")
        self.call("pause", "x")
        self.assertEqual(self.call("list", "l", "-o", "name").out, "")
        for word in "--reserved", "leasehold:":
            self.assertEqual(self.call("list", word, "-o", "name")
                             .out.count("leasehold:"), 2)
        self.start("seen", "watch", "-o", "name")
        self.await_text("seen", "w\n")
        self.assertEqual(self.world.lines("seen"), ["w"])
        self.call("sweep", "--older", "1ms", "--include-expired", "--yes")
        for *words, offer in (["show", "w"], ["resume", "x"],
                              ["handover", "w", "--to", "a"]):
            lines = self.call("__complete", *words, "").out.splitlines()
            self.assertEqual([x.split("\t")[0] for x in lines], [offer])


class Mistakes(fleets.FleetTest):
    def test_on_the_command_line(self):
        locks = f"-s {self.world.url}?layout=locks"
        for line, code, text in (
                ("pause", 64, "--all"),
                ("pause ", 64, "--all"),
                ("resume", 64, "--all"),
                ("pause w --for 2", 64, "--for 2"),
                ("pause w --reason " + "x" * 513, 64, "512"),
                ("handover", 64, "--from HOLDER"),
                ("handover --from nobody", 64, "check its name"),
                ("handover --from a --to a", 64, "itself"),
                ("run leasehold:x -- true", 64, "reserved"),
                ("run w --at-most-every 0s -- true", 64, "--at-most-every 0s"),
                (f"{locks} pause w", 78, "layout=locks"),
                (f"{locks} run w --contact x -- true", 78, "layout=locks")):
            self.assertIn(text, self.call(*line.split(" "), code=code).err)

    def test_the_old_name_of_a_zone_is_known(self):
        path = self.config(pool={"schedule": "TZ=US/Eastern @daily"})
        self.call("config", "check", "-c", path)

    def test_a_zone_that_would_be_misread(self):
        data = self.world.read("/usr/share/zoneinfo/Europe/Berlin")
        path = self.config(pool={"schedule": "TZ=Own @daily"})
        # In some slim zone files, the last transitions follow an older rule
        # than the one at the end. This imitates such a file.
        for rule, code in (b"CET-1CEST", 0), (b"WET0WEST", 78):
            with open(self.world.path("Own"), "wb") as file:
                file.write(data.replace(b"CET-1CEST", rule))
            got = self.world.run("config", "check", "-c", path,
                                 env={"TZDIR": self.world.path("")})
            self.assertEqual(got.code, code, got.err)

    def test_in_the_file(self):
        for pool, text in (
                ({"share": "fair"}, "even"),
                ({"weight": 0}, "1000"),
                ({"share": "greedy", "weight": 2}, "use share: even"),
                ({"schedule": "0 25 * * *"}, "valid hour"),
                ({"schedule": {"cron": "@daily", "timezone": "Europe/Berln"}},
                 "Europe/Berlin?"),
                ({"schedule": {"missed": "skip"}}, "requires schedule.cron"),
                ({"contact": "x" * 513}, "512"),
                ({"work": ["leasehold:x"]}, "reserved")):
            got = self.call("config", "check", self.config(pool=pool), code=78)
            self.assertIn(text, got.err)
        path = self.config(top={"network": {"tls": {}}})
        self.assertIn("empty", self.call("config", "check", path, code=78).err)
