#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A cluster with slow webhooks, missing rights, wrong clocks and careless
hands: bad_hours.py BUILD [TEST...]

Runs under tests/support/kubernetes_server.
"""

import json
import os
import re
import subprocess
import sys
import time
import unittest
from pathlib import Path

from cases import HOLD, ClusterTest, clock, kubectl, relay, wait_for, worlds
from webhook import Webhook

MANIFESTS = Path(worlds.ROOT, "packaging/kubernetes")

# Says that it has begun, and works until the file `end` exists.
WORK = """echo "$LEASEHOLD_WORK_ID" >>"$OUT/began"
until [ -e "$OUT/end" ]; do sleep 2; done
"""

PYTHON = """
import leasehold, os, sys, time
with leasehold.open().hold(sys.argv[1], afresh=True) as job:
    with open(os.environ["OUT"] + "/began", "a") as began:
        print(sys.argv[1], file=began)
    while not os.path.exists(os.environ["OUT"] + "/end"):
        time.sleep(1)
        job.check()
    job.checkpoint(b"done")
"""


class WithDefaults(ClusterTest):
    def webhook(self, *terms, **more):
        self.world.url = self.direct
        hook = Webhook(self.table, *terms, **more)
        self.addCleanup(hook.close)
        return hook

    def pool(self, work, *command, **more):
        """A pool whose store comes from the environment."""
        return self.world.pool(self.world.write("pool.yaml", json.dumps({
            "version": 1, "pools": [{
                "name": "p", "work": {"list": work},
                "run": {"command": command}, **more}]})),
            env={"LEASEHOLD_STORE": self.world.url})

    def python(self, text, *words):
        return self.world.spawn(
            [sys.executable, "-Bc", text, *words], text=True,
            stdin=subprocess.PIPE, stderr=subprocess.PIPE,
            env=self.world.environment({
                "LEASEHOLD_STORE": self.world.url,
                "LEASEHOLD_LIBRARY": f"{BUILD}/apps/c/libleasehold_c.so.0",
                "PYTHONPATH": f"{worlds.ROOT}/apps/python"}))

    def await_begun(self, count):
        wait_for(lambda: len(self.world.lines("began")) >= count, 20, "work")


class Nights(WithDefaults):
    """Does the work of the kubelet for the sample CronJob. The API server's
    Date follows the pod's clock."""

    def setUp(self):
        super().setUp()
        job = json.loads(kubectl(
            "create", "--dry-run=server", "-o", "json", "-f", "-",
            text=(MANIFESTS / "samples.yaml").read_text().split("---\n")[-1]))
        self.spec = job["spec"]
        self.world.script(
            'echo >>"$OUT/calls"\n'
            '[ "$(wc -l <"$OUT/calls")" -lt 21 ] || eval "$TROUBLE"', "sleep")
        self.midnight = time.time() // 86400 * 86400

    def pod(self, day, late, trouble=""):
        minute, hour = map(int, self.spec["schedule"].split()[:2])
        off = int(self.midnight + day * 86400 + hour * 3600 + minute * 60
                  + late - time.time())
        self.relay.skew = lambda: off
        self.world.write("calls", "")
        container, = self.spec["jobTemplate"]["spec"]["template"]["spec"][
            "containers"]
        path = f"{self.world.folder}:{self.world.environment({})['PATH']}"
        return self.start(*container["args"], prefix=[
            *clock(f"{off:+d}"), f"PATH={path}", f"TROUBLE={trouble}"])

    def steps(self, *pods, succeeds=True):
        found = []
        for pod in pods:
            out, err = pod.communicate(timeout=120)
            self.assertEqual(pod.returncode == 0, succeeds, err)
            found += map(int, re.findall(r"step (\d+)", out))
        return found

    def test_each_night_is_done_once_and_whole(self):
        self.assertEqual(self.spec["timeZone"], "Etc/UTC")
        whole = list(range(1, 61))
        self.assertEqual(
            self.steps(self.pod(-2, 5, "exit 3"), succeeds=False),
            whole[:20])
        # Kubernetes may start two Jobs for one night.
        self.assertEqual(self.steps(self.pod(-1, 5), self.pod(-1, 6)), whole)
        self.assertEqual(self.steps(self.pod(-1, 3600)), [])
        evicted = self.pod(0, 5, 'echo >"$OUT/began"; exec /bin/sleep 600')
        self.await_begun(1)
        evicted.terminate()
        self.assertEqual(self.steps(evicted, succeeds=False), whole[:20])
        # Its successor gets a machine only after the next midnight.
        self.assertEqual(self.steps(self.pod(0, 23 * 3600)), whole[20:])
        self.assertEqual(self.steps(self.pod(1, 5)), whole)


# contract 556
class Policy(WithDefaults):
    def setUp(self):
        super().setUp()
        policy = MANIFESTS / "lease-policy.yaml"
        kubectl("apply", "-f", policy)
        self.addCleanup(kubectl, "delete", "-f", policy)
        self.holder = self.hold("w")
        # The API server applies a new policy a moment later.
        wait_for(lambda: self.refusal("delete", "lease", self.lease,
                                      "--dry-run=server"), 10, "the policy")

    def refusal(self, *words, text=None):
        return subprocess.run(["kubectl", *words], input=text, text=True,
                              capture_output=True).stderr

    def copy(self):
        found = json.loads(kubectl("get", "lease", self.lease, "-o", "json"))
        del found["metadata"]["resourceVersion"], found["metadata"]["uid"]
        return found

    def test_a_held_lease_cannot_be_deleted_but_a_released_one_can(self):
        kubectl("patch", "lease", self.lease, "-p", '{"spec": null}')
        for which in [self.lease], ["-l", "leasehold/table"]:
            self.assertIn("stop that holder",
                          self.refusal("delete", "lease", *which))
        self.call("run", "w", "--", "true", code=75)
        self.finish(self.holder)
        kubectl("delete", "lease", self.lease)

    def test_only_leasehold_changes_a_record(self):
        old = json.dumps(self.copy())
        self.finish(self.holder)
        holder = self.hold("w", "--no-afresh")
        for words in (["replace", "-f", "-"], ["apply", "-f", "-"],
                      ["apply", "--server-side", "--force-conflicts", "-f-"],
                      ["annotate", "lease", self.lease, "leasehold/record-"],
                      ["annotate", "lease", self.lease, "--overwrite",
                       "leasehold/record=oops"]):
            self.assertIn("only leasehold", self.refusal(*words, text=old))
        kubectl("annotate", "lease", self.lease, "by=hand")
        self.finish(holder)

    def test_it_refuses_nothing_to_leasehold_behind_a_proxy(self):
        def rename(request, forward):
            request.headers["User-Agent"] = "proxy"
            return forward(request)

        self.relay.answer = rename
        self.call("lock", "v", "--", "true")
        self.call("lock", "--shared", "v", "--", "true")
        self.call("pause", "v", "--exact")
        self.call("resume", "v")
        self.call("schema", "check")
        self.finish(self.holder)

    def test_a_backup_can_be_restored_and_its_namespace_deleted(self):
        backup = self.copy()
        name = backup["metadata"]["namespace"] = self.lease[:-2]
        kubectl("create", "namespace", name)
        kubectl("create", "-f", "-", text=json.dumps(backup))
        kubectl("delete", "namespace", name, "--wait=false")
        # The namespace controller makes this request.
        wait_for(lambda: not self.refusal("delete", "--raw", (
            f"/apis/coordination.k8s.io/v1/namespaces/{name}/leases")),
            5, "the deletion")


# contract 557
class UnreadPauses(WithDefaults):
    def test_nothing_starts_while_the_role_lacks_list(self):
        name = self.lease[:-2]
        kubectl("create", "serviceaccount", name)
        kubectl("create", "role", name, "--resource=leases",
                "--verb=get,create,update,delete")
        kubectl("create", "rolebinding", name, f"--role={name}",
                f"--serviceaccount=leases:{name}")
        self.world.write("token", kubectl("create", "token", name))
        wait_for(lambda: "rights list on" in self.world.run(
            "schema", "check").err, 5, "the Role")
        work = self.world.script(WORK)
        for verb in "run", "lock", "lead":
            self.assertIn("cannot list",
                          self.call(verb, "w", "--", work, code=78).err)
        self.assertIn("cannot list",
                      self.python(PYTHON, "w").communicate(timeout=60)[1])
        pool = self.pool(["w"], work)
        self.assertRegex(pool.await_event("fleet_limited")["detail"],
                         "no work starts.*cannot list")
        self.assertEqual(self.world.lines("began"), [])
        kubectl("create", "rolebinding", f"{name}-all", "--role=leasehold",
                f"--serviceaccount=leases:{name}")
        self.await_begun(1)

    def test_a_damaged_pause_does_not_count_as_none(self):
        self.call("pause", "w")
        kubectl("annotate", "--overwrite", "lease", "leasehold/record=oops",
                "-l", f"leasehold/table={self.lease[:-2]}")
        got = self.world.run("run", "w", "--", "echo", "ran")
        self.assertEqual(got.out, "")
        self.assertIn("kubectl delete lease", got.err)
        kubectl("get", "lease", re.search('Lease "(.*?)"', got.err)[1])

    def test_a_pool_tells_if_it_can_no_longer_read_the_pauses(self):
        pool = self.pool(["w"], "true", rerun="1s")
        pool.await_event("released")
        self.relay.answer = lambda x, forward: (
            relay.status(403) if x.method == "GET" and "/leases?" in x.path
            else forward(x))
        self.assertRegex(pool.await_event("fleet_limited")["detail"],
                         "no work starts.*403")


# contract 558
class SlowWrites(WithDefaults):
    def test_no_holder_loses_its_lease_while_writes_take_ten_seconds(self):
        hook = self.webhook()
        work = self.world.script(WORK)
        busy = self.world.script("""echo "$LEASEHOLD_WORK_ID" >>"$OUT/began"
            until [ -e "$OUT/end" ]; do
              echo 1 | leasehold checkpoint put || exit; sleep "$1"
            done""", "busy.sh")
        holders = [self.start(*x) for x in (
            ("run", "a", "--", work), ("lock", "b", "--", work),
            ("run", "e", "--", busy, "0"), ("run", "f", "--", busy, "7"))]
        holders.append(self.python(PYTHON, "g"))
        sharers = [self.hold("--shared", "c", verb="lock"),
                   self.hold("--places", "2", "d", verb="lock")]
        units = [f"u{x}" for x in range(20)]
        pool = self.pool(units, work)
        self.await_begun(len(holders) + len(units))
        hook.die()
        # These need two slow writes to get their leases, and a night needs a
        # third before it starts.
        holders += [self.start("run", "h", "--", work),
                    self.python(PYTHON, "i"),
                    self.start("run", "j", "--every=day", "--", work),
                    self.start("run", "k", "--every=day", "--", busy, "1"),
                    self.start("run", "l", "--every=day", "--", "sh", "-c",
                               'echo >>"$OUT/began"')]
        time.sleep(75)
        self.assertEqual(pool.having("lost"), [])
        pool.kill()
        self.world.write("end", "")
        for x in holders:
            self.finish(x)
        # These need too many writes to leave while each is slow.
        hook.refusal = lambda request: None
        time.sleep(hook.seconds)
        for x in sharers:
            self.finish(x)
        self.assertEqual(len(self.world.lines("began")),
                         len(holders) + len(units))
        for name in "aefghijkl":
            self.assertEqual(self.world.show(name)["exit"], "finished", name)

    def test_a_checkpoint_just_before_a_renewal_costs_no_lease(self):
        hook = self.webhook()
        work = self.world.script("""echo >>"$OUT/began"; sleep "$1"
            echo 1 | leasehold checkpoint put && sleep "$2"
            """)
        # A renewal is sent every 12 s.
        holders = [self.start("run", f"w{x}", "--", work, str(x), str(35 - x))
                   for x in (2, 2.1, 2.3, 3, 4, 7, 11, 12.5, 17, 21)]
        self.await_begun(len(holders))
        hook.die()
        time.sleep(45)
        for x in holders:
            self.finish(x)

    def test_one_slow_write_does_not_count_against_the_next_call(self):
        def slowly(request, forward):
            time.sleep(3.8)
            return forward(request)

        self.relay.once("PUT", slowly, skip=1)
        self.relay.once("PUT", lambda x, forward: (
            kubectl("annotate", "lease", self.lease, "by=hand"),
            forward(x))[1], skip=2)
        got = self.call("run", "w", "--timeout", "4s", "--", "sh", "-c",
                        "echo 1 | leasehold checkpoint put")
        self.assertNotIn("store_down", got.err)

    def test_a_renewal_that_hangs_leaves_a_short_ttl_time_for_another(self):
        holders = [self.start("run", "a", "--ttl", "8s", "--",
                              self.world.script(WORK)),
                   self.python(PYTHON.replace("open()", "open(ttl=8)"), "b")]
        pool = self.pool(["c"], self.world.script(WORK), ttl="8s")
        self.await_begun(3)
        hung = set()

        def hang_once(request, forward):
            name = request.path.partition("?")[0]
            if request.method == "PUT" and name not in hung:
                hung.add(name)
                return time.sleep(20)
            return forward(request)

        self.relay.answer = hang_once
        time.sleep(10)
        self.assertEqual(pool.having("lost"), [])
        self.world.write("end", "")
        for x in holders:
            self.finish(x)


# contract 511
class TooManyRequests(WithDefaults):
    def refuse_lists(self, seconds):
        refused = []

        def answer(request, forward):
            if request.method != "GET" or "/leases?" not in request.path:
                return forward(request)
            refused.append(request)
            return relay.status(429, Retry_After=seconds)

        self.relay.answer = answer
        wait_for(lambda: refused, 5, "a list")
        return refused

    def test_a_refused_list_holds_up_no_renewal_and_no_release(self):
        holder = self.hold("w")
        refused = self.refuse_lists(30)
        time.sleep(35)
        self.assertLessEqual(len(refused), 4)
        # The release comes just after a refusal, which is the worst time.
        count = len(refused)
        wait_for(lambda: len(refused) > count, 10, "a list")
        self.finish(holder)
        self.assertLess(time.monotonic() - refused[count].at, 8)
        self.assertEqual(self.world.show()["exit"], "finished")

    def test_a_refused_renewal_costs_no_lease_either(self):
        holder = self.hold("w")
        self.relay.once("PUT", lambda *_: relay.status(429, Retry_After=30))
        time.sleep(32)
        self.finish(holder)


# contract 559
class Causes(WithDefaults):
    def test_a_write_that_a_webhook_holds_up_has_run_out_of_time(self):
        self.webhook("Fail", 30).die()
        for x in [self.start("run", f"w{x}", "--timeout", "1s", "--ttl", "3s",
                             "--", *HOLD) for x in range(8)]:
            err = x.communicate(timeout=60)[1]
            self.assertRegex(err, "time limit|deadline")
            self.assertNotRegex(err, "URL|TLS")

    def test_a_denial_has_the_words_of_its_webhook_whatever_its_status(self):
        hook = self.webhook("Fail")
        for code, reason in ((409, "Conflict"), (409, "AlreadyExists"),
                             (403, "Forbidden"), (404, "NotFound"), (400, "")):
            asked = []
            hook.refusal = lambda x: asked.append(x) or {
                "code": code, "reason": reason,
                "message": "you cannot create resource x without an owner"}
            got = self.world.run("run", "w", "--", "true")
            self.assertIn("without an owner", got.err)
            self.assertNotIn("schema check", got.err)
            self.assertEqual(len(asked), 1)


# contract 560
class ServersClock(WithDefaults):
    def test_a_machine_with_a_wrong_clock_runs_no_job_early(self):
        job = "run", "w", "--at-most-every", "20h", "--", "echo", "ran"
        self.assertEqual([self.call(*job, prefix=clock(off)).out
                          for off in ("-21h", "+21h", "+0")],
                         ["ran\n", "", ""])
        self.relay.skew = lambda: 21 * 3600
        self.assertEqual(self.call(*job).out, "ran\n")


if __name__ == "__main__":
    BUILD = os.path.abspath(sys.argv.pop(1))
    worlds.PROGRAM, worlds.STORE = f"{BUILD}/apps/leasehold", "kubernetes"
    unittest.main(verbosity=2, warnings="ignore")
