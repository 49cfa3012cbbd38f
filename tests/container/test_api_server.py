# SPDX-License-Identifier: Apache-2.0
"""A real API server takes the guide's commands and checks the manifests.

Runs under `private_network etcd_server run --open`.
"""

import json
import os
import re
import secrets
import subprocess
import tempfile
import unittest
from pathlib import Path

from bare_root import until
from building import ROOT, attempt, run
from manifests import FOLDER, GUIDE, manifest

SERVERS = Path(os.environ["LEASEHOLD_TEST_SERVERS"])
API_SERVER = SERVERS / "kubernetes/bin/kube-apiserver"
KUBECTL = SERVERS / "kubectl/bin/kubectl"


def start_server(token):
    run(ROOT / "tests/support/certificates", ".")
    Path("tokens").write_text(f"{token},admin,1,system:masters\n")
    etcd = os.environ["LEASEHOLD_TEST_ETCD"].replace("etcd:", "http:")
    return subprocess.Popen([
        API_SERVER, f"--etcd-servers={etcd.rstrip('/')}",
        "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
        "--endpoint-reconciler-type=none", "--token-auth-file=tokens",
        "--service-cluster-ip-range=192.0.2.0/24",
        "--tls-cert-file=server.pem", "--tls-private-key-file=server.key",
        "--service-account-issuer=https://localhost",
        "--service-account-key-file=server.pem",
        "--service-account-signing-key-file=server.key"])


def log_in(token):
    os.environ.update(HOME=os.getcwd(), KUBECONFIG="kubeconfig",
                      PATH=f"{KUBECTL.parent}:{os.environ['PATH']}")
    run("sh", "-ec", f"""
        kubectl config set-cluster test --server=https://127.0.0.1:6443 \\
          --certificate-authority=ca.pem
        kubectl config set-credentials test --token={token}
        kubectl config set-context test --cluster=test --user=test
        kubectl config use-context test""")


def is_ready(server):
    assert server.poll() is None, "the API server has ended, see above"
    return attempt(KUBECTL, "get", "--raw=/readyz")[0] == 0


def follow_guide():
    Path("packaging").symlink_to(FOLDER.parent)
    for name in "store-url", "node.pem", "node.key":
        Path(name).write_text("unread")
    for block in re.findall(r"```sh\n(kubectl.*?)```", GUIDE, re.S):
        run("sh", "-ec", block)
    # In a real cluster, a controller would create this account.
    run(KUBECTL, "create", "serviceaccount", "default")


def check(path):
    return attempt(KUBECTL, "apply", "--dry-run=server", "--validate=strict",
                   "--warnings-as-errors", "-f", path)


def pod_of(name):
    """Returns the pod of a manifest. Pod Security checks only pods, not the
    Deployments that make them."""
    spec = manifest(name)["Deployment"]["spec"]["template"]["spec"]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
            "spec": spec}


def check_pod(pod):
    Path("pod.json").write_text(json.dumps(pod))
    return check("pod.json")


def stored(kind, name):
    return json.loads(run(KUBECTL, "get", kind, name, "-o", "json"))


def create(thing):
    Path("thing.json").write_text(json.dumps(thing))
    run(KUBECTL, "create", "-f", "thing.json")


def try_drain(machine, pod):
    """Puts the pod on a new Kubernetes node, as the controllers would. Returns
    the exit code and output of a dry run of `kubectl drain`."""
    create({"apiVersion": "v1", "kind": "Node", "metadata": {"name": machine}})
    pod["metadata"] = {"name": machine, "ownerReferences": [{
        "apiVersion": "apps/v1", "kind": "ReplicaSet", "name": machine,
        "uid": machine, "controller": True}]}
    pod["spec"]["nodeName"] = machine
    create(pod)
    return attempt(KUBECTL, "drain", machine, "--dry-run=server")


class ApiServer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not all(x.parents[1].exists() for x in (API_SERVER, KUBECTL)):
            raise unittest.SkipTest("needs tests/support/fetch_servers")
        os.chdir(cls.enterClassContext(tempfile.TemporaryDirectory()))
        token = secrets.token_hex()
        server = cls.enterClassContext(start_server(token))
        cls.addClassCleanup(server.kill)
        log_in(token)
        until(lambda: is_ready(server), "the API server", patience=300)
        follow_guide()

    def test_the_manifests_and_their_pods_pass_without_a_warning(self):
        for code, output in (check(FOLDER), check_pod(pod_of("pool")),
                             check_pod(pod_of("node"))):
            self.assertEqual(code, 0, output)

    def test_a_misspelt_field_would_be_refused(self):
        pod = pod_of("pool")
        pod["spec"]["enableServiceLink"] = False
        self.assertRegex(check_pod(pod)[1], "Error.*unknown field")

    def test_a_pod_that_keeps_its_capabilities_would_be_refused(self):
        pod = pod_of("pool")
        del pod["spec"]["containers"][0]["securityContext"]["capabilities"]
        self.assertRegex(check_pod(pod)[1], 'Forbidden.*Security "restricted')

    def test_a_drain_needs_no_options(self):
        for name in "pool", "node":
            code, output = try_drain(f"{name}-1", pod_of(name))
            self.assertEqual(code, 0, output)
            self.assertIn(f"evicting pod leasehold/{name}", output)

    def test_an_empty_dir_would_block_a_drain(self):
        pod = pod_of("pool")
        pod["spec"]["volumes"].append({"name": "tmp", "emptyDir": {}})
        self.assertIn("--delete-emptydir-data", try_drain("blocked", pod)[1])

    def test_the_spread_ignores_the_old_pods_of_a_rollout(self):
        for name in "leasehold-pool", "leasehold-node":
            spec = stored("deployment", name)["spec"]["template"]["spec"]
            spread, = spec["topologySpreadConstraints"]
            self.assertEqual(spread["matchLabelKeys"], ["pod-template-hash"])

    def test_each_budget_covers_the_pods_of_its_deployment(self):
        for name in "leasehold-pool", "leasehold-node":
            self.assertEqual(stored("pdb", name)["spec"]["selector"],
                             stored("deployment", name)["spec"]["selector"])

    def test_only_monitoring_reaches_the_status_pages(self):
        for name in "pool", "node":
            rules = stored("networkpolicy", f"leasehold-{name}")["spec"]
            pods = manifest(name)["Deployment"]["spec"]["selector"]
            self.assertEqual(rules["podSelector"], pods)
            self.assertEqual(
                [port["port"] for x in rules["ingress"] if "from" not in x
                 for port in x["ports"]], [4800] * (name == "node"))

    def test_the_guide_makes_the_secrets_that_the_pods_mount(self):
        keys = {"store": {"url"}, "tls": {"ca.crt", "tls.crt", "tls.key"}}
        for name in "leasehold-pool", "leasehold-node":
            spec = stored("deployment", name)["spec"]["template"]["spec"]
            for volume in spec["volumes"]:
                if source := volume.get("secret"):
                    self.assertEqual(source["defaultMode"], 0o440)
                    data = stored("secret", source["secretName"])["data"]
                    self.assertEqual(set(data), keys[volume["name"]])
