# SPDX-License-Identifier: Apache-2.0
"""The pods of the manifests, on PostgreSQL."""

import copy
import json
import os
import re
import unittest
from pathlib import Path

import yaml

from building import ROOT, run
from cluster import GATEWAY, Cluster, make_bridge
from manifests import GUIDE, manifest

POOL, NODE = manifest("pool"), manifest("node")
UNITS = [f"shard-{x}" for x in range(6)]


def database(*words):
    return run(os.environ["LEASEHOLD_TEST_POSTGRES_SERVER"], *words)


def sql(text):
    database("tool", "psql", os.environ["LEASEHOLD_TEST_POSTGRES_ADMIN"],
             "-c", text)


def setUpModule():
    make_bridge()
    sql(f"alter system set listen_addresses = '127.0.0.1,{GATEWAY}'")
    with Path(os.environ["PGDATA"], "pg_hba.conf").open("a") as rules:
        print("host all all samenet scram-sha-256", file=rules)
    database("stop")


def held(pod):
    """The holder and token of each unit; nothing while the store is away."""
    lines = pod.container.exec(
        "sh", "-c", "leasehold list --state held -o ndjson 2>/dev/null || :")
    return {x["work_id"]: (x["holder_id"], x["token"])
            for x in map(json.loads, lines.splitlines())}


def steps(pods):
    """The numbers that the work of each unit has printed."""
    log = "".join(x.container.log() for x in pods)
    return {x: sorted(map(int, re.findall(rf"{x}\W+step (\d+)", log)))
            for x in UNITS}


def await_work(pods):
    """Waits until the shares are even, and each unit has stored a new
    checkpoint."""
    first = pods[0]
    even = sorted([x.name for x in pods] * (len(UNITS) // len(pods)))
    first.until(lambda: sorted(x for x, _ in held(first).values()) == even,
                "the share")
    goal = {x: max(done, default=0) + 2 for x, done in steps(pods).items()}
    first.until(lambda: all(max(done, default=0) >= goal[x]
                            for x, done in steps(pods).items()), "the work")
    return first.until(lambda: held(first), "the leases")


class Pods(unittest.TestCase):
    def setUp(self):
        database("start")
        sql("drop table if exists leasehold_leases cascade")
        self.cluster = self.enterContext(Cluster())

    def set_password(self, secret, password):
        url = os.environ["LEASEHOLD_TEST_POSTGRES"].replace(
            "lease@127.0.0.1", f"{password}@{GATEWAY}")
        self.cluster.set_files(secret, {"url": url + "\n"})
        sql(f"alter user lease password '{password}'")

    def set_certificates(self):
        """Issues all certificates from a new CA."""
        folder = self.cluster.folder / "certificates"
        run(ROOT / "tests/support/certificates", folder, "DNS:leasehold-node")
        for user, name in ("node", "server"), ("pool", "client"):
            self.cluster.set_files(f"leasehold-{user}-tls", {
                "ca.crt": (folder / "ca.pem").read_text(),
                "tls.crt": (folder / f"{name}.pem").read_text(),
                "tls.key": (folder / f"{name}.key").read_text()})

    def test_the_grace_period_covers_the_stop_of_the_pool(self):
        text = POOL["ConfigMap"]["data"]["leasehold.yaml"]
        pool, = yaml.safe_load(text)["pools"]
        times = [*pool["stop"].values(), pool["cleanup"], "10s"]
        spec = POOL["Deployment"]["spec"]["template"]["spec"]
        self.assertEqual(spec["terminationGracePeriodSeconds"],
                         sum(int(x.removesuffix("s")) for x in times))

    def test_one_pod_has_the_memory_for_all_units(self):
        text = POOL["ConfigMap"]["data"]["leasehold.yaml"]
        pool, = yaml.safe_load(text)["pools"]
        self.assertGreaterEqual(pool["max-held"], len(UNITS))
        each = int(pool["run"]["command"][1].removeprefix("--data=")) >> 20
        main, = POOL["Deployment"]["spec"]["template"]["spec"]["containers"]
        self.assertEqual(main["resources"]["limits"]["memory"],
                         f"{pool['max-held'] * each + 64 + 64}Mi")

    def test_a_command_that_wants_too_much_memory_fails_alone(self):
        self.set_password("leasehold-pool-store", "first")
        objects = copy.deepcopy(POOL)
        files = objects["ConfigMap"]["data"]
        files["count"] = ('[ "$LEASEHOLD_WORK_ID" != shard-0 ] || exec dd '
                          "if=/dev/zero of=/dev/null bs=100M count=1\n"
                          + files["count"])
        pod = self.cluster.create_pod(objects).get_ready()
        pod.until(lambda: "memory exhausted" in pod.container.log(),
                  "the failure")
        pod.until(lambda: all(2 in steps([pod])[x] for x in UNITS[1:]),
                  "the other work")

    def test_a_rollout_and_a_drain_repeat_no_step_and_let_no_lease_lapse(self):
        self.set_password("leasehold-pool-store", "first")
        old = self.cluster.deploy(POOL)
        await_work(old)
        new = self.cluster.roll(POOL, old)
        await_work(new)
        # Delete a pod without starting a replacement first, as the drain of a
        # Kubernetes node does.
        self.assertEqual(self.cluster.delete_pod(new[0]), 0)
        await_work(new[1:])
        for unit, done in steps(old + new).items():
            self.assertEqual(done, list(range(1, len(done) + 1)), unit)
        for pod in old + new:
            self.assertNotIn('"takeover"', pod.container.log())

    def test_an_outage_ends_no_pod_and_new_ones_wait_for_its_end(self):
        for secret in "leasehold-pool-store", "leasehold-node-store":
            self.set_password(secret, "first")
        self.set_certificates()
        running = [self.cluster.create_pod(x).get_ready()
                   for x in (POOL, NODE)]
        database("stop")
        late, unwanted = (self.cluster.create_pod(x) for x in (POOL, NODE))
        for pod in running:
            pod.await_probe("readinessProbe", False)
            pod.await_probe("livenessProbe")
        for pod in late, unwanted:
            pod.until(lambda: pod.container.log().count("leasehold:") > 1,
                      "a second attempt")
        self.assertNotEqual(self.cluster.delete_pod(unwanted), 137)
        database("start")
        for pod in running:
            pod.await_probe("readinessProbe")
        await_work([running[0], late.get_ready()])

    def test_new_secrets_and_new_nodes_cost_their_client_no_lease(self):
        self.set_password("leasehold-node-store", "first")
        self.set_certificates()
        url = re.search("leasehold://leasehold-node[^']+", GUIDE)[0]
        self.cluster.set_files("leasehold-pool-store", {"url": url})
        nodes = self.cluster.deploy(NODE)
        pool = [self.cluster.create_pod(POOL).get_ready()]
        leases = await_work(pool)

        self.set_certificates()
        self.set_password("leasehold-node-store", "second")
        sql("select pg_terminate_backend(pid) from pg_stat_activity "
            "where usename = 'lease'")
        self.assertEqual(await_work(pool), leases)

        self.cluster.roll(NODE, nodes)
        self.assertEqual(await_work(pool), leases)
