# SPDX-License-Identifier: Apache-2.0
"""An operator repairs a nightly job: corrects checkpoints, cancels runs, and
triggers runs for given due times."""

import datetime
import json
import os
import signal

import fleets
from worlds import wait_for

#: A job that logs its due time and state, and stores the checkpoint 400. It
#: then hangs if the file `slow` exists, or fails if the file `bad` does.
NIGHT = """
echo "$LEASEHOLD_DUE $(cat "${LEASEHOLD_STATE:-/dev/null}")" >>"$OUT/runs"
printf 400 | leasehold checkpoint put
[ ! -e "$OUT/slow" ] || { touch "$OUT/stored"; exec sleep 600; }
[ ! -e "$OUT/bad" ]
"""

#: What a failing program prints to standard error, for several languages. Each
#: text contains the message "no password".
TRACES = {
    "java": "SQLException: no password\n" + "\tat a.C.step(C.java:1)\n" * 900,
    "node": "Error: no password\n" + "    at step (/app/a.js:1:2)\n" * 30
            + "\nNode.js v18.19.0\n",
    "go": "panic: no password\n\ngoroutine 1 [running]:\n"
          + "main.step(0x1)\n\t/app/main.go:12 +0x1d\n" * 30,
    "php": "Exception: no password\nStack trace:\n"
           + "#1 /app/a.php(3): step()\n" * 30,
    "python": "Traceback (most recent call last):\n"
              + '  File "a.py", line 1, in step\n    step()\n' * 30
              + "KeyError: no password\n",
    "long": "Error: no password " + "x" * 900 + "\n    at step\n" * 5,
}


def night(years_ago):
    """Returns a past due time of a schedule that will not be due again
    soon."""
    today = datetime.date.today()
    month = (today.month + 5) % 12 + 1
    return f"{today.year - years_ago}-{month:02}-01T02:00:00Z"


SCHEDULE = f"0 2 1 {int(night(0)[5:7])} *"


class Repairs(fleets.FleetTest):
    def night_config(self, **more):
        alert = ["sh", "-c", 'echo >>"$$OUT/alerts"']
        return self.config([self.world.script(NIGHT)], pool={
            "schedule": SCHEDULE, "afresh": True, "attempts": 1,
            "on-failure": alert}, **more)

    def put(self, state, code=0, token=None):
        token = token or self.world.show()["token"]
        got = self.world.run("checkpoint", "put", "w", "--expect-token",
                             str(token), "--reason", "bad row", stdin=state)
        self.assertEqual(got.code, code, got.err)
        return got

    def last_run(self):
        return self.world.lines("runs")[-1].strip()

    def await_idle_unit(self, *holders):
        self.await_members(*holders)
        wait_for(lambda: "due in" in self.world.run("show", "w").err
                 and self.world.run("forget", "w", "--expect-token=999999",
                                    "--yes").code == 77, 10, self.told)

    def put_nights_right(self):
        self.world.write("bad", "")
        self.call("trigger", "w", "--due", night(1), "--wait", code=1)
        self.put(b"401", code=77, token=999999)
        self.assertIn(night(1), self.put(b"401").err)
        shown = self.world.show()
        self.assertEqual(shown["condition"], "failed")
        self.assertRegex(shown["last_run"]["why"], "replaced by .*: bad row")
        self.call("trigger", "w", "--due", night(2), code=64)
        os.remove(self.world.path("bad"))
        got = self.document("trigger", "w", "--due", night(1)[:10], "--wait")
        self.assertEqual(got["due_at"][:19], night(1)[:19])
        self.assertEqual(self.last_run(), night(1) + " 401")
        self.call("trigger", "w", "--due", night(1), code=77)
        self.call("trigger", "w", "--due", night(-1), code=64)
        self.world.write("slow", "")
        self.call("trigger", "w", "--due", night(2))
        wait_for(lambda: os.path.exists(self.world.path("stored")), 10, "400")
        self.assertTrue(self.document("cancel", "w")["changed"])
        self.call("cancel", "w", code=1)
        os.remove(self.world.path("slow"))
        self.call("trigger", "w", "--due", night(3), "--discard", "--wait")
        self.assertEqual(self.last_run(), night(3))
        self.assertIn("trigger --again", self.call(
            "trigger", "w", "--due", night(1), code=77).err)
        self.call("trigger", "w", "--due", night(1), "--again", "--wait")
        self.assertEqual(self.last_run(), night(1))
        self.assertEqual(len(self.world.lines("runs")), 5)
        self.assertEqual(self.world.read("alerts"), b"\n")
        runs = self.document("history", "w")["runs"]
        self.assertIn("cancelled", [x["ending"] for x in runs])
        self.assertRegex(self.call("history", "w").out, "DUE +ATTEMPT")


class OnEveryStore(Repairs):
    stores = fleets.ALL_STORES

    def test_a_night_is_corrected_finished_cancelled_and_made_up(self):
        self.world.pool(self.night_config(), holder="a")
        self.await_idle_unit("a")
        self.put_nights_right()

    def test_cron_resumes_only_the_checkpoint_of_its_own_night(self):
        def run(day, code):
            return self.call("run", "w", "--afresh", "--due", day, "--",
                             self.world.script(NIGHT), code=code).err
        self.world.write("bad", "")
        self.assertEqual(run("2020-03-01", 1) + run("2020-03-01", 1), "")
        self.put(b"401")
        run("2020-03-01", 1)
        os.remove(self.world.path("bad"))
        self.assertIn("checkpoint of 2020-03-01", run("2020-03-02", 0))
        self.assertIn("already succeeded", run("2020-03-02", 0))
        self.assertEqual([x[8:].strip() for x in self.world.lines("runs")],
                         ["01T00:00:00Z", "01T00:00:00Z 400",
                          "01T00:00:00Z 401", "02T00:00:00Z"])
        self.call("run", "w", "--due", "2020-03-04", "--", "false", code=1)
        run("2020-03-03", 0)
        self.assertIn("only for earlier times",
                      self.call("check", "w", "--within", "26h", code=2).out)


class OnOneStore(Repairs):
    def test_a_group_repairs_its_own_work_through_its_node(self):
        self.call("run", "other", "--", "false", code=1)
        node = self.pool("node", ["true"], work=["own"], rerun="1h", top={
            "network": {"listen": "127.0.0.1:0", "holder-prefix": "g-",
                        "work-prefixes": ["w"]}})
        address = node.await_event("node_listening")["address"]
        self.world.url = "leasehold://" + address
        self.world.pool(self.night_config(schema="off"), holder="g-1")
        self.await_idle_unit("g-1")
        self.put_nights_right()
        self.world.write("bad", "")
        self.call("trigger", "w", "--wait", code=1)
        self.assertTrue(self.document("reset", "w")["changed"])
        for command in "trigger", "cancel", "reset":
            self.call(command, "other", code=64)
        self.call("pause", "w", code=77)

    def test_a_reload_applies_a_list_of_schedules_and_stops_no_run(self):
        path = self.config(pool={"schedule": SCHEDULE})
        pool = self.world.pool(path, holder="a")
        self.await_members("a")
        self.call("trigger", "w")
        settings = json.loads(self.world.read(path))
        settings["pools"][0].update(schedule=["0 3 29 2 *", "0 4 29 2 *"],
                                    backoff="7s")
        self.world.write(path, json.dumps(settings))
        pool.send(signal.SIGHUP)
        wait_for(lambda: "0 3 29 2 * UTC; 0 4 29 2 * UTC"
                 in self.call("members", "-o", "json").out, 10, self.told)
        self.await_running(a=1)
        self.assertEqual(self.world.lines("stops"), [])
        self.assertEqual(pool.having("restart_needed"), [])

    def test_the_message_of_a_stack_trace_is_kept(self):
        for name, text in TRACES.items():
            self.world.write(name, "an earlier line\n" * 50 + text)
            self.call("run", name, "--keep-stderr", "--", "sh", "-c",
                      f'cat "$OUT/{name}" >&2; false', code=1)
            self.assertIn("no password",
                          self.world.show(name)["last_run"]["stderr"], name)

    def test_a_checkpoint_that_is_older_than_the_period_is_refused(self):
        run = "run", "w", "--afresh", "--at-most-every"
        job = "--", self.world.script(NIGHT)
        self.world.write("bad", "")
        self.call(*run, "1h", *job, code=1)
        self.assertEqual(self.call(*run, "1h", *job, code=1).err, "")
        self.assertIn("--discard", self.call(*run, "1ms", *job, code=64).err)
        self.assertIn("pause", self.call("cancel", "w", code=64).err)
