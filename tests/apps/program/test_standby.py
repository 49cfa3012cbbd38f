# SPDX-License-Identifier: Apache-2.0
"""docs/guides/standby.md works: /holds, haproxy and a preferred member."""

import datetime
import http.client
import os
import shlex
import shutil
import signal
import socket
import sys
import threading
import time

import worlds
from readers import blocks_in, text_of
from test_monitor import Endpoint
from test_reload import ReloadedFile
from worlds import wait_for

WEIGHTS = {"a": 100, "b": 10, "c": 1}
#: With this variable, the tour has that many events, and keeps to the times of
#: an idle machine.
EVENTS = int(os.environ.get("LEASEHOLD_TEST_STANDBY_EVENTS", "0"))
#: In place of the guide's server: one that tells its member.
SERVER = """
import http.server, os, sys, threading, time
class Name(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if FAULT == "hang":
            time.sleep(3600)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(os.environ["LEASEHOLD_HOLDER_ID"].encode())
    def log_message(self, *words):
        pass
FAULT = os.environ["FAULT"]
if FAULT not in ("", "hang"):
    threading.Timer(float(FAULT), os._exit, [3]).start()
while os.path.exists(os.environ["OUT"] + "/slow-start"):
    time.sleep(0.01)
http.server.HTTPServer((sys.argv[1], int(sys.argv[2])), Name).serve_forever()
"""


def get(address, path, limit):
    """Returns the status and the body, or two Nones without an answer."""
    link = http.client.HTTPConnection(*address, timeout=limit)
    try:
        link.request("GET", path)
        answer = link.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException):
        return None, None
    finally:
        link.close()


class Holds(ReloadedFile):
    def await_code(self, web, name, code):
        wait_for(lambda: web.code(f"/holds?id={name}") == code, 10,
                 web.pool.told)

    # contract 478
    def test_only_the_holder_of_a_unit_or_an_election_answers_200(self):
        boss = {"name": "boss", "run": {"command": self.worker("heartbeat")}}
        path = self.configure([self.a_pool("p", ["a+b/c"])], [boss])
        first = Endpoint(self.world.pool(path, holder="a"))
        for name in "a%2Bb/c", "boss":
            self.await_code(first, name, 200)
        second = Endpoint(self.world.pool(path, holder="b"))
        self.await_code(second, "", 400)
        wait_for(lambda: second.code("/readyz") == 200, 10, second.pool.told)
        for name in "a%2Bb/c", "boss", "unknown":
            self.assertEqual(second.code(f"/holds?id={name}", "HEAD"), 503)
        self.assertEqual(first.code("/holds?id=p"), 503)
        self.assertEqual(first.pool.stop(), 0)
        for name in "a%2Bb/c", "boss":
            self.await_code(second, name, 200)

    # contract 478
    def test_a_holder_that_was_frozen_answers_503_at_once(self):
        path = self.configure([self.a_pool("p", ["w"])])
        first = Endpoint(self.world.pool(path, holder="a"))
        self.await_code(first, "w", 200)
        second = Endpoint(self.world.pool(path, holder="b"))
        self.world.freeze(first.pool.process)
        second.pool.await_event("takeover", limit=20)
        # The request is there before any thread can notice the loss.
        host, port = first.address.split(":")
        link = http.client.HTTPConnection(host, int(port), timeout=100)
        self.addCleanup(link.close)
        link.request("GET", "/holds?id=w")
        first.pool.send(signal.SIGCONT)
        self.assertEqual(link.getresponse().status, 503)


class BehindHaproxy(worlds.ProgramTest):
    def reserve_port(self):
        """Returns for each member an address that only a server with
        SO_REUSEADDR can take. All have the same port."""
        holder = self.enterContext(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("0.0.0.0", 0))
        return {name: (f"127.0.0.{number}", holder.getsockname()[1])
                for number, name in enumerate(WEIGHTS, 1)}

    def set_up_guide(self):
        settings, script, line, balancer = blocks_in(
            text_of("docs/guides/standby.md"))
        self.settings, self.script = settings.text, script.text
        self.variable = shlex.split(line.text)[0].partition("=")[0]
        self.servers, self.checks = self.reserve_port(), self.reserve_port()
        self.members, self.grants, self.claims = {}, {}, []
        self.start_haproxy(balancer.text)
        self.world.write("server.py", SERVER)
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    def start_haproxy(self, text):
        program = shutil.which("haproxy", path=os.defpath + ":/usr/sbin")
        if not program:
            self.skipTest("haproxy is not installed")
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        text = text.replace(":80\n", f"fd@{listener.fileno()}\n").replace(
            "9470", str(self.checks["a"][1]))
        for name in WEIGHTS:
            text = text.replace(f"host-{name}:8000",
                                "%s:%d" % self.servers[name])
        text = f"global\n  stats socket {self.world.path('lb.sock')}\n{text}"
        self.world.spawn(
            [program, "-db", "-q", "-f", self.world.write("lb.cfg", text)],
            pass_fds=[listener.fileno()])
        self.balancer = listener.getsockname()

    def start(self, name, fault=""):
        script = self.world.write(f"{name}.sh", self.script.replace(
            "localhost:8000", "%s:%d" % self.servers[name]).replace(
            "python3 -m http.server 8000", shlex.join([
                sys.executable, "-I", "-S", self.world.path("server.py"),
                *map(str, self.servers[name])])))
        text = self.settings.replace(
            "0.0.0.0:9470", "%s:%d" % self.checks[name]).replace(
            "serve.sh", script)
        self.members[name] = self.world.pool(
            self.world.write(f"{name}.yaml", text), holder=name,
            env={self.variable: str(WEIGHTS[name]), "FAULT": fault,
                 "LEASEHOLD_STORE": self.world.url})

    def ask_for_ever(self, name):
        while not self.is_over.wait(0.005 if EVENTS else 0.05):
            sent = time.time()
            if get(self.checks[name], "/holds?id=web", 600)[0] == 200:
                self.claims.append((name, sent, time.time()))

    def stop_asking(self, threads):
        self.is_over.set()
        for member in self.members.values():
            member.send(signal.SIGCONT)
        for thread in threads:
            thread.join()

    def await_server(self, name):
        """Returns the seconds until the balancer leads to this member."""
        began = time.monotonic()
        wait_for(lambda: get(self.balancer, "/", 1) == (200, name), 30,
                 lambda: "".join(x.told() for x in self.members.values()))
        took = time.monotonic() - began
        for x in self.world.run("history", "web", "-o", "json").json()["runs"]:
            self.grants[x["token"]] = x["holder_id"], (
                datetime.datetime.fromisoformat(x["began_at"]).timestamp())
        return took

    def take_away(self, name, how):
        member = self.members[name]
        if how == "stop":
            self.assertEqual(member.stop(), 0)
        elif how == "kill":
            member.kill()
            member.await_end()
        else:
            self.world.freeze(member.process)

    def bring_back(self, name, how):
        if how == "freeze":
            self.members[name].send(signal.SIGCONT)
        else:
            self.start(name)

    def expect_true_claims(self):
        self.assertTrue(self.claims)
        grants = [self.grants[x] for x in sorted(self.grants)]
        ends = [at for _, at in grants[1:]] + [float("inf")]
        for name, sent, answered in self.claims:
            # The history cuts its times to milliseconds.
            self.assertTrue(
                any(holder == name and at <= answered and sent < end + 0.001
                    for (holder, at), end in zip(grants, ends, strict=True)),
                f"{name} has answered 200 at {sent}; grants: {grants}")

    # contract 474, 478
    def test_traffic_follows_the_unit_and_returns_to_the_heaviest(self):
        self.set_up_guide()
        for name in reversed(WEIGHTS):
            self.start(name)
        self.await_server("a")
        self.is_over = threading.Event()
        threads = [threading.Thread(target=self.ask_for_ever, args=(x,))
                   for x in WEIGHTS]
        for thread in threads:
            thread.start()
        self.addCleanup(self.stop_asking, threads)
        takeovers, returns = [], []
        for number in range(EVENTS or 1):
            how = ("freeze", "stop", "kill")[number % 3]
            # Now and then the second member fails too.
            away = "ab" if number % 4 == 3 else "a"
            for name, successor in zip(away, "bc", strict=False):
                self.take_away(name, how)
                takeovers.append(self.await_server(successor))
            for name in away:
                self.bring_back(name, how)
            returns.append(self.await_server("a"))
        self.stop_asking(threads)
        self.await_server("a")
        self.expect_true_claims()
        self.figures.append(
            f"{len(self.claims)} answers of 200; longest takeover "
            f"{max(takeovers):.1f} s, longest return {max(returns):.1f} s")
        if EVENTS:
            self.assertLess(max(returns), 20)

    def time_takeover(self, fault):
        """Starts a broken preferred member. Returns the seconds from the end
        of its second run until a standby serves."""
        def failures():
            return [x for x in self.world.run(
                "history", "web", "-o", "json").json()["runs"]
                if x["token"] > before and x["ending"] == "failed"]

        self.world.run("reset", "web")
        before = self.world.show("web")["token"]
        self.start("a", fault)
        end = time.monotonic() + 60 * worlds.PATIENCE
        while len(failures()) < 2:
            self.assertLess(time.monotonic(), end, self.members["a"].told())
            time.sleep(0.2)
        wait_for(lambda: get(self.balancer, "/", 1)[1] in ("b", "c"), 10,
                 self.members["a"].told)
        served, runs = time.time(), failures()
        self.assertEqual([x["holder_id"] for x in runs], ["a", "a"])
        self.members["a"].stop()
        return served - datetime.datetime.fromisoformat(
            runs[0]["ended_at"]).timestamp()

    # contract 484
    def test_a_standby_replaces_a_server_that_fails_or_hangs(self):
        self.set_up_guide()
        for name in "bc":
            self.start(name)
        self.await_server("b")
        faults = ("hang", "0.1", "4", "12", "40")
        times = [self.time_takeover(faults[x % 5]) for x in range(EVENTS or 1)]
        self.figures.append(f"longest takeover {max(times):.1f} s")
        if EVENTS:
            self.assertLess(max(times), 5)

    def test_haproxy_sends_nothing_before_the_server_listens(self):
        self.world.write("slow-start", "")
        self.set_up_guide()
        self.start("a")
        wait_for(lambda: get(self.checks["a"], "/holds?id=web", 1)[0] == 200,
                 10, self.members["a"].told)
        wait_for(lambda: self.state_of("a") == "DOWN", 10, "the first check")
        for _ in range(10):
            time.sleep(0.2)
            self.assertEqual(self.state_of("a"), "DOWN")
        os.remove(self.world.path("slow-start"))
        self.await_server("a")

    def state_of(self, name):
        with socket.socket(socket.AF_UNIX) as link:
            link.connect(self.world.path("lb.sock"))
            link.sendall(b"show stat\n")
            rows = [x.split(",") for x in link.makefile()]
        return next(x[17] for x in rows if x[1:2] == [name])
