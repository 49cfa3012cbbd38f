#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The program on a real API server: cases.py PROGRAM [TEST...]

Runs under tests/support/kubernetes_server.
"""

import glob
import itertools
import json
import os
import re
import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "apps/program"))

import relay  # noqa: E402
import worlds  # noqa: E402
from worlds import wait_for  # noqa: E402

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
HOLD = "sh", "-c", 'echo "$LEASEHOLD_TOKEN" >>"$OUT/tokens"; read x'
TOKEN = "sh", "-c", "echo $LEASEHOLD_TOKEN"


def kubectl(*words, text=None):
    return subprocess.run(["kubectl", *words], input=text, check=True,
                          text=True, stdout=subprocess.PIPE,
                          cwd=worlds.ROOT).stdout


def clock(off):
    """The prefix for a command whose wall clock is wrong."""
    library, = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
    return ["env", "FAKETIME_DONT_FAKE_MONOTONIC=1", f"LD_PRELOAD={library}",
            f"FAKETIME={off}"]


class ClusterTest(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        self.relay = relay.Relay()
        self.addCleanup(self.relay.close)
        self.table = self.world.table
        self.lease = self.table.replace("_", "-") + ".w"
        self.direct = self.world.url
        self.token = self.world.write("token", (ACCOUNT / "token").read_text())
        self.world.url = (
            f"kubernetes://127.0.0.1:{self.relay.port}/leases?table="
            f"{self.table}&ssl-ca={relay.CA}&password-file={self.token}")

    def call(self, *words, code=0, **more):
        got = self.world.run(*words, **more)
        self.assertEqual(got.code, code, got.out + got.err)
        return got

    def start(self, *words, prefix=()):
        return self.world.spawn(
            [*prefix, worlds.PROGRAM, *words], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
            env=self.world.environment({"LEASEHOLD_STORE": self.world.url}))

    def hold(self, *words, verb="run", **more):
        count = len(self.world.lines("tokens"))
        process = self.start(verb, *words, "--", *HOLD, **more)
        wait_for(lambda: len(self.world.lines("tokens")) > count, 5, words)
        return process

    def finish(self, process, code=0):
        err = process.communicate("\n", timeout=60)[1]
        self.assertEqual(process.returncode, code, err)

    def token_of_run(self, *flags):
        return int(self.call("run", "w", *flags, "--", *TOKEN).out)


# contract 509
class Clocks(ClusterTest):
    def test_a_healthy_holder_stays_whatever_the_date_says(self):
        for skews in [60], [-60], [60, -60, 0], [None]:
            self.relay.skew = itertools.cycle(skews).__next__
            holder = self.hold("w", "--ttl", "3s")
            self.call("run", "w", "--wait", "4s", "--", "true", code=75)
            for _ in range(6):
                self.call("run", "w", "--", "true", code=75)
            self.finish(holder)

    def test_a_healthy_holder_stays_if_one_client_has_a_wrong_clock(self):
        for of_holder, of_rival in ("-1h", "+0"), ("+0", "+1h"):
            holder = self.hold("w", "--ttl", "3s", prefix=clock(of_holder))
            self.call("run", "w", "--", "true", code=75,
                      prefix=clock(of_rival))
            self.finish(holder)

    def test_a_waiter_takes_over_after_one_ttl_whatever_the_date_says(self):
        for skew in 60, -60, None:
            self.relay.skew = lambda skew=skew: skew
            self.hold("w", "--ttl", "3s").kill()
            got = self.call("run", "w", "--wait", "20s", "--", "true")
            self.assertLess(got.took, 15)

    def test_a_run_that_does_not_wait_takes_over_from_a_crash(self):
        self.hold("w", "--ttl", "3s").kill()
        time.sleep(3 + 3 + 1)
        self.call("run", "w", "--", "true")

    def test_the_check_of_the_schema_tells_of_the_clocks(self):
        self.assertNotIn("clock", self.call("schema", "check").err)
        for skew, text in (-600, "not affected"), (None, "no header Date"):
            self.relay.skew = lambda skew=skew: skew
            got = self.call("schema", "check")
            self.assertIn(text, got.out + got.err)


# contract 510
class Tokens(ClusterTest):
    def annotate(self):
        kubectl("annotate", "--overwrite", "lease", self.lease,
                f"by=hand-{time.time()}")

    def test_kubectl_shows_the_holder_and_its_edits_change_no_token(self):
        holder = self.hold("w", "--holder", "ann", "--ttl", "3s")
        self.assertRegex(kubectl("get", "leases"), rf"{self.lease} +ann ")
        self.annotate()
        kubectl("label", "lease", self.lease, "team=blue")
        kubectl("patch", "lease", self.lease, "-p",
                '{"spec": {"holderIdentity": "bob"}}')
        self.assertEqual([str(self.world.show()["token"])],
                         self.world.lines("tokens"))
        self.finish(holder)
        found = json.loads(kubectl("get", "lease", self.lease, "-o", "json"))
        self.assertIn("by", found["metadata"]["annotations"])
        self.assertEqual(found["metadata"]["labels"]["team"], "blue")
        self.assertNotIn("holderIdentity", found.get("spec", {}))

    def test_an_edit_in_the_middle_of_a_grant_gives_no_token_twice(self):
        def after_an_edit(request, forward):
            self.annotate()
            return forward(request)

        self.relay.once("PUT", after_an_edit)
        first = self.token_of_run()
        self.assertEqual(self.world.show()["token"], first)
        self.assertGreater(self.token_of_run(), first)

    def test_a_deleted_lease_stays_deleted_and_its_holder_is_stopped(self):
        holder = self.hold("w", "--ttl", "3s")
        kubectl("delete", "lease", self.lease)
        self.assertEqual(holder.wait(60), 79)
        self.assertNotIn(self.lease, kubectl("get", "leases"))
        self.assertGreater(self.token_of_run(),
                           int(self.world.lines("tokens")[0]))

    def test_after_a_restore_a_low_token_is_refused_until_the_offset(self):
        # The records of a cluster whose versions were a billion higher.
        old = self.token_of_run("-s", self.world.url
                                + "&token-offset=1000000000")
        got = self.call("run", "w", "--", "true", code=78)
        self.assertIn("token-offset", got.err)
        self.assertGreater(self.token_of_run(
            "-s", f"{self.world.url}&token-offset={int(time.time())}000000"),
            old)

    def test_a_lease_that_waits_for_its_deletion_is_not_granted(self):
        self.call("run", "w", "--", "true")
        kubectl("patch", "lease", self.lease, "-p",
                '{"metadata": {"finalizers": ["leasehold.test/stay"]}}')
        kubectl("delete", "lease", self.lease, "--wait=false")
        self.assertIn("finalizer",
                      self.world.run("run", "w", "--", "true").err)

    def test_a_damaged_record_fails_alone_and_is_not_overwritten(self):
        for work in "v", "w":
            self.call("run", work, "--", "true")
        kubectl("annotate", "--overwrite", "lease", self.lease,
                "leasehold/record=oops")
        got = self.world.run("run", "w", "--", "true")
        self.assertNotEqual(got.code, 0)
        self.assertIn(f'"{self.lease}"', got.err)
        got = self.call("list", "-o", "name")
        self.assertEqual(got.out, "v\n")
        self.assertIn(self.lease, got.err)


# contract 511
class GoodGuest(ClusterTest):
    def test_a_request_waits_for_as_long_as_its_429_asks(self):
        self.relay.once("POST", lambda *_: relay.status(429, Retry_After=2))
        self.call("run", "w", "--", "true")
        first, second = [x.at for x in self.relay.seen if x.method == "POST"]
        self.assertGreaterEqual(second - first, 2)

    def test_a_new_token_is_read_after_a_401(self):
        holder = self.hold("w")
        old = self.world.read("token").decode().strip()
        self.world.write("token", kubectl("create", "token", "leasehold"))
        self.relay.answer = lambda x, forward: (
            relay.status(401) if old in x.headers["Authorization"]
            else forward(x))
        self.finish(holder)

    def test_a_pod_follows_its_token_before_the_old_one_is_refused(self):
        self.world.url = self.direct
        holder = self.hold("w", prefix=[
            "env", f"KUBERNETES_SERVICE_PORT={self.relay.port}"])
        new = kubectl("create", "token", "leasehold", "--duration=24h").strip()
        (ACCOUNT / "new").write_text(new)
        (ACCOUNT / "new").rename(ACCOUNT / "token")
        self.finish(holder)
        self.assertIn(new, self.relay.seen[-1].headers["Authorization"])

    def test_the_token_of_the_pod_goes_to_no_named_host(self):
        url = self.world.url.partition("&password-file")[0]
        for words in ["list"], ["schema", "check"]:
            self.assertIn("password-file",
                          self.call(*words, "-s", url, code=78).err)
        self.assertEqual({"Authorization" in x.headers
                          for x in self.relay.seen}, {False})

    def test_a_list_selects_its_records_by_labels(self):
        self.call("lock", "--places", "2", "w", "--", "true")
        self.call("lock", "--shared", "v", "--", "true")
        lists = [x.path for x in self.relay.seen
                 if x.method == "GET" and "/leases?" in x.path]
        self.assertTrue(lists)
        self.assertEqual([x for x in lists if "group" not in x], [])
        self.assertEqual([x for x in self.relay.seen if "timeout=" not in
                          x.path or "resourceVersion" in x.path], [])

    def test_a_list_starts_again_after_its_page_has_expired(self):
        self.call("run", "w", "--", "true")

        def expiring(request, forward):
            if "continue=" in request.path:
                self.relay.answer = lambda x, send: send(x)
                return relay.status(410)
            reply = forward(request)
            reply.body = reply.body.replace(b'"metadata":{', (
                b'"metadata":{"continue":"x",'), 1)
            return reply

        self.relay.answer = expiring
        self.assertEqual(self.call("list", "-o", "name").out, "w\n")

    def test_a_reply_that_never_comes_in_time_costs_no_other_lease(self):
        def stall_one(request, forward):
            if request.method == "PUT" and ".u0?" in request.path:
                time.sleep(4)
            return forward(request)

        pool = self.world.pool(self.world.config(
            command=["sleep", "600"], work=[f"u{x}" for x in range(40)],
            ttl="16s", timeout="2s"))
        pool.await_event("acquired", count=40)
        self.relay.answer = stall_one
        time.sleep(20)
        self.assertEqual([x["work"] for x in pool.having("lost")], ["u0"])

    def test_a_list_that_is_refused_as_expired_is_not_sent_again(self):
        self.relay.answer = lambda x, forward: (
            relay.status(410) if "/leases?" in x.path else forward(x))
        self.assertNotEqual(self.world.run("list").code, 0)
        self.assertLess(len(self.relay.seen), 5)

    def test_a_lost_reply_or_a_write_that_is_sent_twice_costs_no_run(self):
        def lose(request, forward):
            forward(request)

        def fail(request, forward):
            forward(request)
            return relay.status(504)

        def double(request, forward):
            forward(request)
            return forward(request)

        cases = itertools.product((lose, fail, double), (
            ("POST", 0), ("PUT", 0), ("PUT", 1), ("PUT", 2)))
        for number, (fault, (method, skip)) in enumerate(cases):
            self.relay.once(method, fault, skip)
            self.call("run", f"w{number}", "--", "sh", "-c",
                      "echo 7 | leasehold checkpoint put")
            found = self.world.show(f"w{number}")
            self.assertEqual(
                (found["exit"], found["previous_exit"], found["state_bytes"]),
                ("finished", "none", 2), (fault, method, skip))

    def test_a_standby_outlasts_the_refusals_of_a_server_that_starts(self):
        leader = self.hold("w", verb="lead")
        standby = self.start("lead", "w", "--", *HOLD)
        standby.stderr.readline()
        for code in 401, 403, 503:
            self.relay.answer = lambda *_, code=code: relay.status(code)
            time.sleep(1.5)
        self.relay.answer = lambda x, forward: forward(x)
        leader.terminate()
        wait_for(lambda: len(self.world.lines("tokens")) == 2, 5, "a takeover")

    def test_a_break_gets_past_a_holder_that_never_rests(self):
        holder = self.start("run", "w", "--", "sh", "-c", (
            'echo >"$OUT/in"; while echo x | leasehold checkpoint put; '
            "do :; done"))
        wait_for(lambda: self.world.read("in"), 5, "the work")
        self.world.break_lease()
        self.assertEqual(holder.wait(60), 79)


# contract 512
class Refusals(ClusterTest):
    def test_the_check_names_each_missing_right_and_writes_nothing(self):
        rights = ["get", "list", "create", "update", "delete"]
        name = self.lease[:-2]
        kubectl("create", "serviceaccount", name)
        kubectl("create", "rolebinding", name, f"--role={name}",
                f"--serviceaccount=leases:{name}")
        self.world.write("token", kubectl("create", "token", name))
        for missing in rights, *([x] for x in rights), ["list", "delete"], []:
            given = [x for x in rights if x not in missing] or ["watch"]
            kubectl("apply", "-f", "-", text=kubectl(
                "create", "role", name, "--resource=leases", "-o", "json",
                "--dry-run=client", f"--verb={','.join(given)}"))
            # The API server applies a new Role a moment later.
            wait_for(lambda: re.findall(
                r"lacks the rights? (.*) on leases",
                self.world.run("schema", "check").err)
                == [", ".join(missing)] * bool(missing), 2, missing)
        self.assertNotIn(name, kubectl("get", "leases"))

    def test_what_it_cannot_do_is_refused_with_the_way_out(self):
        put = "run", "w", "--no-afresh", "--", "leasehold", "checkpoint", "put"
        self.call(*put, stdin=b"x" * 16384)
        self.assertRegex(self.call(*put, stdin=b"x" * 16385, code=65).err,
                         "limit of 16384 .* use a database")
        for words in ["export"], ["import"], ["after-restore", "--yes"]:
            self.assertIn("token-offset", self.call(*words, code=64).err)
        new = f"sqlite://{self.world.folder}/new.db"
        self.call("run", "v", "--", *put[4:], stdin=b"7")
        self.call("run", "v", "-s", new, "--", *put[4:],
                  stdin=self.call("checkpoint", "get", "v").out.encode())
        self.assertEqual(self.call("checkpoint", "get", "v", "-s", new).out,
                         "7")

    def test_a_wrong_address_or_login_is_explained(self):
        admin = self.world.url.replace(self.token, f"{relay.FOLDER}/admin")
        wrong = self.world.write("wrong", "not-the-token")
        for url, text in (
                (admin.replace("/leases?", "/nowhere?"), "nowhere.*not found"),
                ("kubernetes:default", "schema check"),
                (self.world.url.replace(self.token, wrong), "check the token"),
                (self.world.url.replace(f"&ssl-ca={relay.CA}", ""), "ssl-ca")):
            got = self.call("run", "w", "-s", url, "--", "true", code=78)
            self.assertRegex(got.err, text)
            self.assertNotIn("not-the-token", got.err)
        self.assertIn("in no pod", self.call(
            "list", "-s", self.direct, code=78,
            env={"KUBERNETES_SERVICE_HOST": ""}).err)
        self.relay.answer = lambda *_: relay.Reply(404, b"<h1>Not here</h1>")
        self.assertIn("check the URL", self.call("show", "w", code=78).err)

    def test_a_quota_is_no_outage(self):
        full = relay.status(403, "is forbidden: exceeded quota: leases")
        self.relay.once("POST", lambda *_: full, skip=1)
        self.call("lock", "--shared", "w", "--", "true", code=78)

    def test_a_rule_that_quotes_a_record_reveals_no_checkpoint(self):
        def quote(request, _):
            record = json.loads(request.body)["metadata"]["annotations"]
            self.quoted = record["leasehold/record"].split()[-1]
            return relay.Reply(422, json.dumps(
                {"kind": "Status", "message": f"no: {record}"}).encode())

        self.relay.once("PUT", quote, skip=1)
        got = self.world.run("run", "w", "--", "leasehold", "checkpoint",
                             "put", stdin=b"secret")
        self.assertIn("422", got.err)
        self.assertNotIn(self.quoted[:24], got.err)


class Guide(worlds.ProgramTest):
    """Follows the guide, and does the work of the kubelet."""

    def setUp(self):
        super().setUp()
        self.addCleanup(kubectl, "delete", "--ignore-not-found", "-f",
                        "packaging/kubernetes/lease-policy.yaml")
        saved = [ACCOUNT / "token", ACCOUNT / "namespace",
                 Path(os.environ["KUBECONFIG"])]
        for x in saved:
            self.addCleanup(x.write_text, x.read_text())
        guide = Path(worlds.ROOT, "docs/guides/kubernetes.md").read_text()
        self.blocks = re.findall(r"```sh\n(.*?)```", guide, re.S)

    def follow(self):
        got = subprocess.run(["sh", "-ec", self.blocks.pop(0)], text=True,
                             cwd=worlds.ROOT, capture_output=True)
        self.assertEqual((got.returncode, got.stderr), (0, ""))
        return got.stdout

    def start_pod(self, kind, name):
        spec = json.loads(kubectl("get", kind, name, "-o", "json"))[
            "spec"]["template"]["spec"]
        kubectl("create", "--dry-run=server", "-f", "-", text=json.dumps({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
            "spec": spec}))
        (ACCOUNT / "namespace").write_text(
            kubectl("config", "view", "--minify", "-o",
                    "jsonpath={..namespace}"))
        (ACCOUNT / "token").write_text(
            kubectl("create", "token", spec["serviceAccountName"]))
        container, = spec["containers"]
        return self.world.spawn(
            [worlds.PROGRAM, *container["args"]], text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env=self.world.environment(
                {x["name"]: x["value"] for x in container["env"]}))

    def test_it_leads_to_a_standby_and_a_job_that_resumes(self):
        self.follow()
        self.follow()
        leader = self.start_pod("deployment", "scheduler")
        self.assertEqual(leader.stdout.readline(), "leading\n")
        standby = self.start_pod("deployment", "scheduler")
        self.assertIn("waiting", standby.stdout.readline())
        self.assertRegex(self.follow(), rf"\.scheduler +\S+:{leader.pid}:")
        leader.terminate()
        self.assertIn("leading\n", iter(standby.stdout.readline, ""))
        self.follow()
        first = self.start_pod("job", "export-now")
        self.assertIn("step 3\n", iter(first.stdout.readline, ""))
        first.send_signal(signal.SIGKILL)
        second = self.start_pod("job", "export-now")
        self.assertRegex(next(x for x in iter(second.stdout.readline, "")
                              if x.startswith("step")), "step [3-9]")
        self.assertEqual(self.blocks, [])


if __name__ == "__main__":
    worlds.PROGRAM = os.path.abspath(sys.argv.pop(1))
    worlds.STORE = "kubernetes"
    unittest.main(verbosity=2, warnings="ignore")
