# SPDX-License-Identifier: Apache-2.0
"""Does with a manifest what the kubelet, a Deployment and DNS would do."""

import contextlib
import http.client
import itertools
import json
import os
import shutil
import tempfile
from pathlib import Path

from bare_root import until
from building import run
from containers import Container

SUBNET = "192.0.2"
GATEWAY = f"{SUBNET}.1"
# The variables that Kubernetes would add for Services with these names, if
# service links were enabled.
SERVICE_LINKS = [f"--env={name}_{rest}"
                 for name in ("LEASEHOLD", "LEASEHOLD_NODE", "LEASEHOLD_STORE")
                 for rest in (f"PORT=tcp://{GATEWAY}:1", "SERVICE_PORT=1",
                              f"SERVICE_HOST={GATEWAY}")]
numbers = itertools.count(2)


def make_bridge():
    run("sh", "-ec", f"""ip link add pods address 02:00:00:00:00:01 type bridge
        ip address add {GATEWAY}/24 dev pods
        ip link set pods up""")


def join_bridge(name, number):
    """Makes a network namespace, and returns its address."""
    run("sh", "-ec", f"""ip netns add {name}
        ip link add pod{number} type veth peer name eth0 netns {name}
        ip link set pod{number} master pods up
        ip -n {name} address add {SUBNET}.{number}/24 dev eth0
        ip -n {name} link set eth0 up
        ip -n {name} link set lo up""")
    return f"{SUBNET}.{number}"


def project(folder, files, mode):
    """Replaces all files at once, by way of the link `..data`."""
    old = list(folder.glob("..version*"))
    new = Path(tempfile.mkdtemp(prefix="..version", dir=folder))
    new.chmod(0o2755)
    for name, text in files.items():
        (new / name).write_text(text)
        (new / name).chmod(mode)
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")
    (folder / "..data_tmp").symlink_to(new.name)
    (folder / "..data_tmp").rename(folder / "..data")
    for each in old:
        shutil.rmtree(each)


class Pod:
    """A pod, which starts with its init container. No container is ever
    restarted."""

    def __init__(self, cluster, deployment):
        number = next(numbers)
        template = deployment["spec"]["template"]
        self.cluster = cluster
        self.name = f"{deployment['metadata']['name']}-{number}"
        self.labels = template["metadata"]["labels"]
        self.spec = template["spec"]
        self.main, = self.spec["containers"]
        self.group = self.spec["securityContext"]["fsGroup"]
        self.folder = cluster.folder / self.name
        self.address = join_bridge(self.name, number)
        self.write_volumes()
        self.start(*self.spec["initContainers"])

    def write_volumes(self):
        for volume in self.spec["volumes"]:
            folder = self.folder / volume["name"]
            folder.mkdir(parents=True, exist_ok=True)
            os.chown(folder, 0, self.group)
            folder.chmod(0o2777)
            if source := volume.get("secret") or volume.get("configMap"):
                name = source.get("secretName") or source["name"]
                if name in self.cluster.files or not source.get("optional"):
                    project(folder, self.cluster.files[name],
                            source.get("defaultMode", 0o644))

    def options(self, container):
        fields = {"metadata.name": self.name}
        for x in container["env"]:
            value = (x.get("value")
                     or fields[x["valueFrom"]["fieldRef"]["fieldPath"]])
            yield f"--env={x['name']}={value}"
        for x in container["volumeMounts"]:
            mode = "ro" if x.get("readOnly") else "rw"
            yield f"--volume={self.folder / x['name']}:{x['mountPath']}:{mode}"
        if "command" in container:
            yield "--entrypoint=" + json.dumps(container["command"])

    def start(self, container):
        self.container = Container(
            f"--network=ns:/run/netns/{self.name}", f"--hostname={self.name}",
            f"--volume={self.cluster.hosts}:/etc/hosts:ro", "--dns=127.0.0.1",
            f"--group-add={self.group}", *SERVICE_LINKS,
            *self.options(container), container["image"],
            *container.get("args", []))
        self.cluster.callback(self.container.remove)

    def passes(self, probe):
        target = self.main[probe]["httpGet"]
        ports = {x["name"]: x["containerPort"] for x in self.main["ports"]}
        link = http.client.HTTPConnection(self.address, ports[target["port"]],
                                          self.main[probe]["timeoutSeconds"])
        with contextlib.closing(link), contextlib.suppress(OSError):
            link.request("GET", target["path"])
            return link.getresponse().status == 200
        return False

    def until(self, condition, what):
        try:
            return until(condition, f"{what} of {self.name}")
        except AssertionError as error:
            error.add_note(self.container.log()[-3000:])
            raise

    def await_probe(self, probe, result=True):
        self.until(lambda: self.passes(probe) == result, f"the {probe}")

    def get_ready(self):
        self.until(lambda: self.container.exit_code() == 0, "the init")
        self.start(self.main)
        self.await_probe("startupProbe")
        self.await_probe("readinessProbe")
        return self


class Cluster(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.hosts = self.folder / "hosts"
        self.hosts.touch()
        self.hosts.chmod(0o644)
        self.files = {}
        self.pods = []

    def set_files(self, name, files):
        """Creates or changes a Secret or a ConfigMap."""
        self.files[name] = files
        for pod in self.pods:
            pod.write_volumes()

    def create_pod(self, objects):
        settings = objects["ConfigMap"]
        self.files[settings["metadata"]["name"]] = settings["data"]
        pod = Pod(self, objects["Deployment"])
        self.pods.append(pod)
        # Addresses are never removed, as in a cache that is out of date.
        if service := objects.get("Service"):
            assert service["spec"]["selector"].items() <= pod.labels.items()
            with self.hosts.open("a") as hosts:
                print(pod.address, service["metadata"]["name"], file=hosts)
        return pod

    def delete_pod(self, pod):
        """Stops and removes a pod, and returns its container's exit code."""
        self.pods.remove(pod)
        code = pod.container.stop(pod.spec["terminationGracePeriodSeconds"])
        # The pod's address stops answering, instead of refusing connections.
        run("ip", "-n", pod.name, "address", "flush", "eth0")
        return code

    def deploy(self, objects):
        count = objects["Deployment"]["spec"]["replicas"]
        pods = [self.create_pod(objects) for _ in range(count)]
        return [x.get_ready() for x in pods]

    def roll(self, objects, old):
        """Replaces the pods `old` one by one, and returns the new ones."""
        how = objects["Deployment"]["spec"]["strategy"]["rollingUpdate"]
        assert how == {"maxSurge": 1, "maxUnavailable": 0}
        new = []
        for pod in old:
            new.append(self.create_pod(objects).get_ready())
            assert self.delete_pod(pod) == 0, pod.container.log()
        return new
