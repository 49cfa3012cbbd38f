#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Entities in three real processes, under a steady stream of requests.

moves   A rolling restart, a handover and a drain. No request may fail.
faults  Kills, freezes and partitions, with each process in a network
        namespace. Needs root, and starts its own PostgreSQL.

The sender checks its history with the rules of the simulator.
"""

import argparse
import collections
import contextlib
import json
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

POSTGRES = Path(__file__).resolve().parents[1] / "support/postgres_server"
NAMES = "abc"
SHARDS = 64
#: The address prefix of each network. A network is a bridge in this script's
#: namespace, and the script's own address on it ends in 1.
NETWORKS = {"store": "192.0.2.", "peers": "198.51.100."}


def run(*command):
    return subprocess.run(command, check=True, text=True, timeout=120,
                          stdout=subprocess.PIPE).stdout


def wait_until(what, is_true):
    end = time.monotonic() + 120
    while not is_true():
        if time.monotonic() > end:
            sys.exit(f"FAILED: waited in vain until {what}")
        time.sleep(0.2)


class Fleet(contextlib.ExitStack):
    def __init__(self, how):
        super().__init__()
        self.how = how
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.servers = {}
        #: For each server, the start of its command line.
        self.commands = {
            x: [how.process, "--leasehold.listen=127.0.0.1:0"] for x in NAMES}

    def start(self, *command, **options):
        process = self.enter_context(
            subprocess.Popen(command, text=True, **options))
        self.callback(process.kill)
        return process

    def leasehold(self, *arguments):
        return run(self.how.leasehold, *arguments)

    def use_store(self, url):
        os.environ["LEASEHOLD_STORE"] = url
        self.leasehold("schema", "apply")

    def use_node(self):
        log = self.folder / "node.log"
        self.start(self.how.leasehold, "node", "--listen", "127.0.0.1:0",
                   stderr=self.enter_context(log.open("w")))
        address = re.compile(r"127\.0\.0\.1:\d+")
        wait_until("the node listens", lambda: address.search(log.read_text()))
        os.environ["LEASEHOLD_STORE"] = (
            "leasehold://" + address.search(log.read_text())[0])

    def serve(self, name):
        self.servers[name] = self.start(
            *self.commands[name], f"--leasehold.holder={name}", "serve")

    def holders(self):
        rows = json.loads(self.leasehold("list", "list#", "-o", "json"))
        return {x["work_id"]: x["holder_id"] for x in rows["leases"]
                if x["state"] == "held"}

    def await_shares(self, names):
        def are_even():
            held = collections.Counter(self.holders().values())
            return (sum(held[x] for x in names) == SHARDS
                    and all(held[x] >= SHARDS // len(names) for x in names))

        wait_until(f"{names} share the shards", are_even)

    def begin(self, rate, entities):
        for name in NAMES:
            self.serve(name)
        self.await_shares(NAMES)
        self.sender = self.start(
            self.how.process, "send", str(rate), str(entities), self.how.scene,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.sent()

    def sent(self):
        print(file=self.sender.stdin, flush=True)
        return int(self.sender.stdout.readline())

    def stop(self, name):
        self.servers[name].terminate()
        if self.servers[name].wait(120) != 0:
            sys.exit(f"FAILED: {name} did not end well")

    def finish(self):
        figures = self.sender.communicate(timeout=300)[0]
        print(self.how.scene, self.how.store, figures, end="")
        if self.sender.returncode != 0:
            sys.exit("FAILED: the sender saw a broken promise")
        for name in NAMES:
            self.stop(name)
        return json.loads(figures)


def moves(fleet, how):
    if how.store in ("sqlite", "node"):
        fleet.use_store(f"sqlite://{fleet.folder}/leases.db")
    else:
        fleet.use_store(os.environ["LEASEHOLD_TEST_" + how.store.upper()])
    if how.store == "node":
        fleet.use_node()
    fleet.begin(*(5000, 3000) if how.full else (200, 100))
    for name in NAMES if how.full else "a":
        fleet.stop(name)
        fleet.serve(name)
        fleet.await_shares(NAMES)
    # `handover` refuses an entity, and names its shard instead.
    hint = subprocess.run([how.leasehold, "handover", "list:17"], text=True,
                          capture_output=True).stderr
    if "list#52" not in hint:
        sys.exit(f"FAILED: {hint}")
    shard = next(x for x, name in fleet.holders().items() if name == "a")
    fleet.leasehold("handover", shard, "--to", "b")
    fleet.leasehold("handover", "--from", "c")
    fleet.await_shares("ab")
    got = fleet.finish()
    if got["replies"] == 0 or how.full and got["longest_ms"] > 1000:
        sys.exit("FAILED: expected replies, each within a second")


def lay_cables(fleet):
    def ip(words):
        run("ip", *words.split())

    for bridge, net in NETWORKS.items():
        ip(f"link add {bridge} up type bridge")
        ip(f"addr add {net}1/24 dev {bridge}")
    for number, name in enumerate(NAMES, 2):
        host = f"leasehold-{os.getpid()}-{name}"
        ip(f"netns add {host}")
        fleet.callback(ip, f"netns del {host}")
        for bridge, net in NETWORKS.items():
            ip(f"link add {bridge}-{name} up master {bridge} "
               f"type veth peer name {bridge} netns {host}")
            ip(f"-n {host} addr add {net}{number}/24 dev {bridge}")
            ip(f"-n {host} link set {bridge} up")
        fleet.commands[name] = [
            "ip", "netns", "exec", host, fleet.how.process,
            "--leasehold.ttl=2s", "--leasehold.trusted-network=true",
            f"--leasehold.listen={NETWORKS['peers']}{number}"]
    address = NETWORKS["store"] + "1"
    for file, line in (
            ("postgresql.conf", f"listen_addresses = '{address}'"),
            ("pg_hba.conf", "host all all samenet scram-sha-256")):
        with open(Path(os.environ["PGDATA"], file), "a") as settings:
            print(line, file=settings)
    run(POSTGRES, "stop")
    run(POSTGRES, "start")
    fleet.use_store(
        os.environ["LEASEHOLD_TEST_POSTGRES"].replace("127.0.0.1", address))


def strike(fleet, kind, name, seconds):
    server = fleet.servers[name]
    if server.poll() is not None:
        sys.exit(f"FAILED: {name} ended by itself with {server.returncode}")
    with contextlib.ExitStack() as repair:
        if kind == "kill":
            server.kill()
            server.wait()
            repair.callback(fleet.serve, name)
        elif kind == "freeze":
            server.send_signal(signal.SIGSTOP)
            repair.callback(server.send_signal, signal.SIGCONT)
        else:
            for bridge in kind.split("+"):
                port = "ip", "link", "set", f"{bridge}-{name}"
                run(*port, "nomaster")
                repair.callback(run, *port, "master", bridge)
        time.sleep(seconds)


def faults(fleet, how):
    lay_cables(fleet)
    fleet.begin(*(3000, 3000) if how.full else (300, 100))
    dice = random.Random(how.seed)
    kinds = ["kill", "freeze", "store", "peers", "store+peers"]
    for kind in kinds * (20 if how.full else 1):
        wait_until("a shard is held", fleet.holders)
        victim = dice.choice(sorted(fleet.holders().values()) or NAMES)
        # Some faults last shorter, and some longer, than the ttl and TCP's
        # timeouts.
        strike(fleet, kind, victim,
               dice.choice([0.5, 1, 2.5, 3, 6]) if how.full else 2.5)
        time.sleep(dice.random())
    fleet.await_shares(NAMES)
    wait_until("all are sent", lambda: not how.full or fleet.sent() >= 10**6)
    got = fleet.finish()
    if got["replies"] < got["not_delivered"] + got["unknown_outcome"]:
        sys.exit("FAILED: most requests failed")


def isolate():
    """Runs this script again, in a network namespace with a database."""
    if subprocess.run(["unshare", "--net", "ip", "link", "add", "type",
                       "bridge"]).returncode != 0:
        print("skipped: needs root, network namespaces and bridges")
        sys.exit(77)
    os.execlp("unshare", "unshare", "--net", "sh", "-c",
              'ip link set lo up && exec "$@"', "sh", POSTGRES, "run",
              sys.executable, *sys.argv, "--isolated")


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("scene", choices=["moves", "faults"])
    parser.add_argument(
        "store", nargs="?", default="postgres", help="for moves",
        choices=["postgres", "mysql", "redis", "etcd", "sqlite", "node"])
    parser.add_argument("--full", action="store_true", help="as a benchmark")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--isolated", action="store_true",
                        help=argparse.SUPPRESS)
    how = parser.parse_args()
    how.process = how.build / "tests/chaos/entity_process"
    how.leasehold = how.build / "apps/leasehold"
    if how.scene == "faults" and not how.isolated:
        isolate()
    with Fleet(how) as fleet:
        (moves if how.scene == "moves" else faults)(fleet, how)


if __name__ == "__main__":
    main()
