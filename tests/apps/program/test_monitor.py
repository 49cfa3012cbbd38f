# SPDX-License-Identifier: Apache-2.0
"""Metrics, health checks, status page, and what the service manager is told."""

import concurrent.futures
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess

import worlds
from terminals import Terminal
from worlds import descendants, now, wait_for

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(worlds.HERE)))
NASTY = "<img src=x onerror=alert(1)>&\"'\u202e"


class Endpoint:
    def __init__(self, pool):
        self.pool = pool
        self.address = pool.await_event("http_listening")["address"]
        self.url = "http://" + self.address

    def ask(self, path, method="GET"):
        host, port = self.address.rsplit(":", 1)
        link = http.client.HTTPConnection(
            host, int(port), timeout=10 * worlds.PATIENCE)
        try:
            link.request(method, path)
            answer = link.getresponse()
            return answer, answer.read().decode()
        finally:
            link.close()

    def code(self, path, method="GET"):
        return self.ask(path, method)[0].status

    def text(self, path):
        answer, body = self.ask(path)
        if answer.status != 200:
            raise AssertionError(f"{path}: {answer.status} {body}")
        return body

    def status(self):
        return json.loads(self.text("/status.json"))

    def await_status(self, condition, limit=10):
        def look():
            got = self.status()
            # Pools are there a moment after this is served.
            try:
                return got if condition(got) else None
            except IndexError:
                return None
        return wait_for(look, limit, self.pool.told)

    def metrics(self):
        """(name, labels) -> value"""
        result = {}
        for line in self.text("/metrics").splitlines():
            if line.startswith("#"):
                continue
            name, labels, value = re.fullmatch(
                r"(\w+)(?:\{(.*)\})? (\S+)", line).groups()
            labels = dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"',
                                     labels or ""))
            result[name, tuple(sorted(labels.items()))] = float(value)
        return result

    def metric(self, name, **labels):
        return self.metrics().get((name, tuple(sorted(labels.items()))))


class MonitorTest(worlds.ProgramTest):
    def start(self, command, *, http=None, holder="a", env=None, args=(),
              elections=(), **more):
        path = self.world.config(command=command, **more)
        with open(path, encoding="utf-8") as f:
            settings = json.load(f)
        settings["http"] = {"listen": "127.0.0.1:0", **(http or {})}
        settings["elections"] = list(elections)
        with open(path, "w", encoding="utf-8") as f:
            json.dump(settings, f, ensure_ascii=False)
        pool = self.world.pool(path, holder=holder, env=env, args=args)
        return pool, Endpoint(pool)


class Metrics(MonitorTest):
    stores = ("sqlite", "postgres")

    def test_count_what_happens(self):
        pool, at = self.start(
            [self.world.script("""
            case $1 in
              bad) exit 3;;
              dead) exit 11;;
              done) exit 10;;
            esac
            echo progress | leasehold checkpoint put
            exec sleep 60"""), "{work}"],
            work=["busy", "bad", "dead", "done"], ttl="20s", renew="300ms",
            run={"exit-codes": {"retired": [10], "permanent": [11]}})
        pool.await_event("dead")
        pool.await_event("retired")
        pool.await_event("backoff", count=2)
        at.await_status(lambda x: x["ready"])
        wait_for(lambda: at.metric("leasehold_renewals_total", pool="p",
                                   outcome="ok"), 10, pool.told)
        got = at.metric
        self.assertEqual(got("leasehold_leases_wanted", pool="p"), 3)
        for state in "running", "dead", "retired":
            # While `bad` is tried again there are two that run.
            wait_for(lambda: got("leasehold_slots", pool="p", state=state) == 1,
                     10, pool.told)
        wait_for(lambda: got("leasehold_checkpoints_total", pool="p",
                             outcome="ok") == 1, 10, pool.told)
        self.assertEqual(got("leasehold_checkpoint_size_bytes_sum", pool="p"),
                         9)
        self.assertGreaterEqual(got("leasehold_acquisitions_total", pool="p",
                                    outcome="granted"), 4)
        self.assertGreaterEqual(got("leasehold_process_exits_total", pool="p",
                                    ending="error"), 3)
        self.assertEqual(got("leasehold_releases_total", pool="p",
                             exit="retired"), 1)
        self.assertEqual(got("leasehold_store_up"), 1)
        # Of one moment.
        scrape = at.metrics()
        sessions = [scrape["leasehold_store_sessions", (("state", state),)]
                    for state in ("idle", "busy", "down")]
        self.assertGreaterEqual(sum(sessions), 1)
        self.assertEqual(sessions[2], 0)
        self.assertLess(abs(got("leasehold_clock_offset_seconds")), 10)
        # Within the buckets that the ttl gives.
        scrape = at.metrics()
        self.assertEqual(
            scrape["leasehold_renewal_margin_seconds_bucket",
                   (("le", "20"), ("pool", "p"))],
            scrape["leasehold_renewal_margin_seconds_count", (("pool", "p"),)])
        self.world.steal("busy")
        pool.await_event("stopped", work="busy")
        # LEASE and slot tell of it in any order.
        wait_for(lambda: got("leasehold_losses_total", pool="p",
                             reason="fenced") == 1, 5, pool.told)
        self.assertEqual(got("leasehold_stop_seconds_count", pool="p",
                             cause="loss"), 1)
        self.assertEqual(pool.stop(), 0)

    def assert_gap(self, at, handoff):
        """One was measured, and none of the other kind."""
        gaps = {key: at.metric("leasehold_handoff_gap_seconds_" + key,
                               pool="p", handoff=handoff)
                for key in ("count", "sum")}
        self.assertEqual(gaps["count"], 1)
        self.assertGreater(gaps["sum"], 0)
        self.assertLess(gaps["sum"], 6 * worlds.PATIENCE)

    def test_tell_a_crash_from_a_clean_hand_over(self):
        sleep = ["sleep", "60"]
        first, _ = self.start(sleep, work=["w"], ttl="30s")
        first.await_event("acquired")
        first.kill()
        self.world.break_lease()
        second, at = self.start(sleep, holder="b", work=["w"], ttl="30s")
        second.await_event("takeover")
        self.assertEqual(at.metric("leasehold_takeovers_total", pool="p",
                                   handoff="crash"), 1)
        self.assert_gap(at, "crash")
        third, at = self.start(sleep, holder="c", work=["w"], ttl="30s")
        third.await_event("http_listening")
        self.assertEqual(second.stop(), 0)
        third.await_event("acquired")
        self.assertEqual(at.metric("leasehold_takeovers_total", pool="p",
                                   handoff="clean"), 1)
        self.assert_gap(at, "clean")
        self.assertEqual(third.stop(), 0)


class MetricsPage(MonitorTest):
    def names_in(self, text):
        """Of the metrics in a scrape."""
        return set(re.findall(r"^# TYPE (\w+) ", text, re.M))

    def test_the_reference_and_a_scrape_name_the_same_metrics(self):
        pool, at = self.start(["sleep", "60"], elections=[
            {"name": "boss", "run": {"command": ["sleep", "60"]}}])
        pool.await_event("acquired")
        pool.await_event("elected")
        # Only then is the store's clock known.
        at.await_status(lambda x: x["ready"])
        scrape = at.text("/metrics")
        types = dict(re.findall(r"^# TYPE (\w+) (\w+)", scrape, re.M))
        with open(f"{ROOT}/docs/reference/metrics.md", encoding="utf-8") as f:
            page = dict(re.findall(r"^\| `(\w+)` \| (\w+) \|", f.read(), re.M))
        # These need TLS; see tests/network/test_certificates.py.
        types |= {x: "gauge" for x in page if "_certificate_" in x}
        # These need a node; see tests/network/test_load.py.
        types |= {x: page[x] for x in page if x.startswith("leasehold_node_")}
        # These need etcd; see tests/backends/strangers.py.
        types |= {f"leasehold_store_{x}_bytes": "gauge"
                  for x in ("used", "quota")}
        self.assertEqual(page, types)
        got = subprocess.run(["promtool", "check", "metrics"],
                             input=scrape.encode(), capture_output=True)
        self.assertEqual((got.returncode, got.stdout, got.stderr),
                         (0, b"", b""))
        # Alerts and dashboard ask for nothing else.
        parts = {name + suffix for name, kind in types.items()
                 if kind == "histogram"
                 for suffix in ("_bucket", "_sum", "_count")}
        with open(f"{ROOT}/packaging/grafana/leasehold.json",
                  encoding="utf-8") as f:
            dashboard = json.load(f)
        asked = [target["expr"] for panel in dashboard["panels"]
                 for target in panel.get("targets", ())]
        asked += [x["query"] for x in dashboard["templating"]["list"]]
        self.assertGreater(len(asked), 10)
        with open(f"{ROOT}/packaging/prometheus/leasehold.rules.yml",
                  encoding="utf-8") as f:
            asked.append(f.read().replace("leasehold_*", ""))
        for expression in asked:
            for name in re.findall(r"\bleasehold_\w+", expression):
                self.assertIn(name, set(types) | parts, expression)
        self.assertEqual(pool.stop(), 0)

    def test_the_alerts_are_right(self):
        folder = f"{ROOT}/packaging/prometheus"
        for words in (["check", "rules", "leasehold.rules.yml"],
                      ["test", "rules", "leasehold.test.yml"]):
            got = subprocess.run(["promtool", *words], cwd=folder,
                                 capture_output=True, text=True)
            self.assertEqual(got.returncode, 0, got.stdout + got.stderr)


class Health(MonitorTest):
    stores = ("sqlite", "postgres")

    def rename(self, old, new):
        self.world.sql(f"alter table {old} rename to {new}")

    def test_readiness_follows_the_table(self):
        pool, at = self.start(["sleep", "60"], work=["w"])
        wait_for(lambda: at.code("/readyz") == 200, 10, pool.told)
        table = self.world.table
        self.rename(table, table + "_away")
        wait_for(lambda: at.code("/readyz") == 503, 15, pool.told)
        answer, text = at.ask("/readyz")
        self.assertRegex(text, "(?m)^(schema|store): ")
        # A restart would not help.
        self.assertEqual(at.code("/livez"), 200)
        self.assertEqual(
            self.world.run("status", "--via", at.url, "--check", "live").code,
            0)
        failed = self.world.run("status", "--via", at.url, "--check", "ready")
        self.assertEqual(failed.code, 1)
        self.assertIn("not ready", failed.err)
        self.assertEqual(at.metric("leasehold_store_up"), 0)
        self.rename(table + "_away", table)
        wait_for(lambda: at.code("/readyz") == 200, 15, pool.told)
        self.assertRegex(at.text("/readyz?verbose"), r"(?m)^\[\+\] store: ")
        self.assertEqual(
            self.world.run("status", "--via", at.url, "--check", "ready").code,
            0)
        pool.send(signal.SIGKILL)
        pool.await_end()

    def test_a_process_that_drains_says_so(self):
        pool, at = self.start(
            [self.world.script("trap '' TERM\n: >$OUT/ready\n"
                               "while [ ! -e $OUT/end ]; do sleep 0.1; done")],
            work=["w"], stop={"grace": "60s"}, ttl="90s")
        wait_for(lambda: os.path.exists(self.world.path("ready")), 10,
                 pool.told)
        wait_for(lambda: at.code("/readyz") == 200, 10, pool.told)
        pool.send(signal.SIGTERM)
        pool.await_event("stopping")
        wait_for(lambda: at.code("/readyz") == 503, 2, pool.told)
        self.assertIn("draining", at.ask("/readyz")[1])
        self.assertTrue(at.status()["draining"])
        self.assertEqual(at.metric("leasehold_draining"), 1)
        self.world.write("end", "")
        self.assertEqual(pool.await_end(), 0)


class SilentStore(MonitorTest):
    def test_no_answer_waits_for_it(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            # A call to the store outlasts the patience of each request here.
            pool, at = self.start(
                ["true"], schema="off", ttl="1h", timeout="10m", cleanup="1ms",
                url=f"postgresql://u@127.0.0.1:{silent.getsockname()[1]}/x")
            at.await_status(lambda x: x["pools"][0])
            wait_for(lambda: at.code("/livez") == 200, 10, pool.told)
            for path in "/metrics", "/status.json", "/":
                self.assertEqual(at.code(path), 200, path)


class Outage(MonitorTest):
    stores = ("postgres",)
    alone = True

    def server(self, command):
        subprocess.run([os.environ["LEASEHOLD_TEST_POSTGRES_SERVER"], command],
                       check=True, timeout=200, stdout=subprocess.DEVNULL)

    def test_readiness_follows_the_server_and_liveness_does_not(self):
        pool, at = self.start(["sleep", "60"], work=["w"], ttl="20s")
        wait_for(lambda: at.code("/readyz") == 200, 10, pool.told)
        self.server("stop")
        try:
            wait_for(lambda: at.code("/readyz") == 503, 15, pool.told)
            self.assertEqual(at.code("/livez"), 200)
            for path in "/metrics", "/status.json", "/":
                self.assertNotIn("lease:lease", at.text(path))
            self.assertFalse(at.status()["store"]["up"])
        finally:
            self.server("start")
        wait_for(lambda: at.code("/readyz") == 200, 15, pool.told)
        self.assertEqual(pool.stop(), 0)


class Page(MonitorTest):
    def test_what_it_shows_and_what_not(self):
        secret_state = "state-that-is-nobodys-business"
        pool, at = self.start(
            [self.world.script(f"printf {secret_state} | leasehold checkpoint "
                               "put\nexec sleep 60")],
            work=[NASTY], holder=NASTY, args=["-v"])
        at.await_status(lambda x: x["pools"][0]["work"][0]["state_bytes"])
        answer, page = at.ask("/")
        self.assertEqual(answer.status, 200)
        policy = answer.getheader("Content-Security-Policy")
        self.assertIn("default-src 'none'", policy)
        self.assertNotIn("<img", page)
        self.assertNotIn("\u202e", page)
        self.assertIn("&lt;img src=x onerror=alert(1)&gt;&amp;&quot;&#39;",
                      page)
        for outside in ("<script", "http://", "https://", "//", "<link",
                        "@import", "url("):
            self.assertNotIn(outside, page.replace("sqlite://", ""))
        self.assertIn('http-equiv=refresh content=5', page)
        self.assertIn("prefers-color-scheme:dark", page)
        for path in "/", "/status.json", "/metrics", "/readyz?verbose":
            self.assertNotIn(secret_state, at.text(path))
        self.assertEqual(pool.stop(), 0)

    def test_only_reading_is_answered(self):
        pool, at = self.start(["sleep", "60"])
        for method in "POST", "PUT", "DELETE", "OPTIONS", "PATCH":
            answer, _ = at.ask("/livez", method)
            self.assertEqual(answer.status, 405, method)
            self.assertEqual(answer.getheader("Allow"), "GET, HEAD")
        answer, body = at.ask("/status.json", "HEAD")
        self.assertEqual((answer.status, body), (200, ""))
        self.assertGreater(int(answer.getheader("Content-Length")), 100)
        for path in "/nothing", "/../etc/passwd", "/status.json/x":
            self.assertEqual(at.code(path), 404)
        self.assertEqual(pool.stop(), 0)

    def test_the_page_can_be_left_out(self):
        pool, at = self.start(["sleep", "60"], http={"page": False})
        self.assertEqual(at.code("/"), 404)
        self.assertEqual(at.code("/metrics"), 200)
        self.assertEqual(pool.stop(), 0)

    def test_many_ask_at_once(self):
        pool, at = self.start(["sleep", "60"],
                              work=[f"w{n}" for n in range(20)])
        with concurrent.futures.ThreadPoolExecutor(16) as threads:
            codes = list(threads.map(at.code, ["/", "/metrics",
                                               "/status.json"] * 33))
        self.assertEqual(set(codes), {200})
        self.assertEqual(pool.stop(), 0)

    def test_idle_connections_do_not_delay_a_probe(self):
        pool, at = self.start(["sleep", "60"])
        host, port = at.address.rsplit(":", 1)
        idle = [socket.create_connection((host, int(port))) for _ in range(60)]
        for link in idle:
            self.addCleanup(link.close)
        start = now()
        self.assertEqual(at.code("/livez"), 200)
        # Not after they have timed out, one handful after the other.
        self.assertLess(now() - start, 10)
        self.assertEqual(pool.stop(), 0)

    def test_an_address_that_is_taken(self):
        with socket.create_server(("127.0.0.1", 0)) as taken:
            address = f"127.0.0.1:{taken.getsockname()[1]}"
            path = self.world.config(command=["sleep", "60"])
            with open(path) as f:
                settings = json.load(f)
            settings["http"] = {"listen": address}
            with open(path, "w") as f:
                json.dump(settings, f)
            pool = self.world.pool(path)
            self.assertEqual(pool.await_end(), 78)
        detail = pool.having("http_failed")[0]["detail"]
        self.assertIn(address, detail)
        self.assertIn("in use", detail)
        self.assertEqual(pool.having("acquired"), [])


class StatusInTheLog(MonitorTest):
    def test_usr1_writes_it_down(self):
        pool, _ = self.start(
            [self.world.script("[ $1 = bad ] && exit 3; exec sleep 60"),
             "{work}"], work=["good", "bad"], backoff="1h")
        pool.await_event("backoff", work="bad")
        pool.await_event("acquired", work="good")
        pool.send(signal.SIGUSR1)
        told = pool.await_event("status", work="good", state="running")
        self.assertRegex(told["left"], r"^\d")
        pool.await_event("status", pool="p", units="2", held="1", backoff="1")
        told = pool.await_event("status", work="bad", state="backoff")
        self.assertIn("exited with 3", told["detail"])
        self.assertEqual(pool.stop(), 0)


class Status(MonitorTest):
    def test_the_command_asks_the_pool(self):
        pool, at = self.start(["sleep", "60"], work=["eu", "us"])
        at.await_status(lambda x: x["pools"][0]["held"] == 2)
        table = self.world.run("status", "--via", at.url)
        self.assertEqual(table.code, 0, table.err)
        self.assertRegex(table.out, r"(?m)^eu +running +\d+ ")
        self.assertIn("2 held", table.out)
        got = self.world.run("status", "--via", at.url, "-o", "json").json()
        self.assertEqual([x["work_id"] for x in got["pools"][0]["work"]],
                         ["eu", "us"])
        self.assertEqual(got["holder_id"], "a")
        worlds.validate("status", got)
        self.assertIn("\nholder_id: \"a\"\n", self.world.run(
            "status", "--via", at.url, "-o", "yaml").out)
        follower = self.world.spawn(
            [worlds.PROGRAM, "status", "--via", at.url, "--follow", "-o",
             "ndjson"], stdout=subprocess.PIPE,
            env=self.world.environment({}))
        for _ in range(2):
            self.assertEqual(json.loads(follower.stdout.readline())["pid"],
                             pool.pid)
        follower.kill()
        follower.stdout.close()
        self.assertEqual(pool.stop(), 0)
        gone = self.world.run("status", "--via", at.url)
        self.assertEqual(gone.code, 69)
        self.assertIn("is the pool running?", gone.err)

    def test_mistakes(self):
        plain = self.world.config(command=["true"])
        got = self.world.run("status", "-c", plain)
        self.assertEqual(got.code, 78)
        self.assertIn("http.listen", got.err)
        self.assertEqual(self.world.run("status").code, 64)
        for url in "nonsense", "http://a:b@c:1/x", "https://h:1", "http://h:0":
            self.assertEqual(self.world.run("status", "--via", url).code, 64,
                             url)


class ServiceManager(MonitorTest):
    def listen(self, name):
        receiver = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(receiver.close)
        receiver.bind(name)
        receiver.settimeout(10 * worlds.PATIENCE)
        return receiver

    def heard(self, receiver, wanted):
        """Everything up to the first datagram that starts so."""
        got = []
        while True:
            got.append(receiver.recv(4096).decode())
            if got[-1].startswith(wanted):
                return got

    def run_under(self, name, address):
        receiver = self.listen(name)
        path = self.world.config(command=[self.world.script(
            "env >$OUT/environment; exec sleep 60")])
        pool = self.world.pool(path, holder="a", env={
            "NOTIFY_SOCKET": address, "WATCHDOG_USEC": "600000"})
        self.heard(receiver, "READY=1")
        self.heard(receiver, "STATUS=1 of 1 units held")
        # The watchdog is fed again and again.
        for _ in range(3):
            self.heard(receiver, "WATCHDOG=1")
        pool.send(signal.SIGHUP)
        told = self.heard(receiver, "RELOADING=1")
        self.assertRegex(told[-1], r"RELOADING=1\nMONOTONIC_USEC=\d+$")
        self.heard(receiver, "READY=1")
        self.assertEqual(pool.stop(), 0)
        self.heard(receiver, "STOPPING=1")
        wait_for(lambda: self.world.read("environment"), 5, pool.told)
        # They are not for the commands.
        self.assertNotIn(b"NOTIFY_SOCKET", self.world.read("environment"))
        self.assertNotIn(b"WATCHDOG", self.world.read("environment"))

    def test_hears_of_each_step(self):
        self.run_under(self.world.path("notify"), self.world.path("notify"))

    def test_may_have_a_socket_without_a_file(self):
        name = f"leasehold-test-{os.getpid()}-{id(self)}"
        self.run_under("\0" + name, "@" + name)

    def test_is_asked_for_as_long_as_the_grace_lasts(self):
        receiver = self.listen(self.world.path("notify"))
        pool = self.world.pool(
            self.world.config(command=["sleep", "60"], stop={"grace": "1h"},
                              pool={"stop": {"finish": "1h"}}),
            env={"NOTIFY_SOCKET": self.world.path("notify")})
        self.heard(receiver, "READY=1")
        pool.send(signal.SIGTERM)
        asked = self.heard(receiver, "EXTEND_TIMEOUT_USEC=")[-1]
        self.assertGreater(int(asked.split("=")[1]), 7230e6)

    def test_the_units_are_good(self):
        if not shutil.which("systemd-analyze"):
            self.skipTest("there is no systemd-analyze")
        build = os.path.dirname(os.path.dirname(worlds.PROGRAM))
        if not os.path.isdir(os.path.join(build, "packaging")):
            self.skipTest("not in a build folder")
        subprocess.run(["cmake", "--install", build, "--component", "program",
                        "--prefix", self.world.path("usr")],
                       check=True, capture_output=True)
        for name in "leasehold.service", "leasehold@.service":
            text = self.world.read(f"usr/lib/systemd/system/{name}").decode()
            # All units share a folder; a store may come late; one command that
            # takes all memory is not all of them.
            for line in ("User=leasehold", "StartLimitIntervalSec=0",
                         "OOMPolicy=continue"):
                self.assertIn(f"\n{line}\n", text)
            path = self.world.write(name, text)
            got = subprocess.run(["systemd-analyze", "verify", "--man=no",
                                  path], capture_output=True, text=True)
            self.assertEqual((got.returncode, got.stderr), (0, ""), name)


class Logs(MonitorTest):
    def run_with_log(self, stderr, env):
        process = self.world.spawn(
            [worlds.PROGRAM, "pool", "-c", self.world.config(
                command=["sleep", "60"]), "--log-format", "text"],
            stderr=stderr, stdout=subprocess.DEVNULL,
            env=self.world.environment(env))
        return process

    def test_priorities_are_for_the_journal_alone(self):
        ours, theirs = os.pipe()
        info = os.fstat(theirs)
        for stream, expected in (
                (f"{info.st_dev}:{info.st_ino}", rb"<6>starting "),
                (f"{info.st_dev}:{info.st_ino + 1}",
                 rb"\d\d:\d\d:\d\d info  starting ")):
            process = self.run_with_log(theirs, {"JOURNAL_STREAM": stream})
            line = b""
            while not line.endswith(b"\n"):
                line += os.read(ours, 1)
            self.assertRegex(line, b"^" + expected)
            process.kill()
            process.wait()
            os.set_blocking(ours, False)
            while True:
                try:
                    os.read(ours, 65536)
                except BlockingIOError:
                    break
            os.set_blocking(ours, True)
        os.close(ours)
        os.close(theirs)

    def test_prefixes_are_coloured_on_a_terminal_only(self):
        command = [self.world.script("echo hello; exec sleep 60")]
        path = self.world.config(command=command)
        for env, expected in (({"TERM": "xterm"}, rb"\x1b\[3[1-6]mp/w \| \x1b\[0mhello"),
                              ({"TERM": "xterm", "NO_COLOR": "1"}, rb"^p/w \| hello"),
                              ({"TERM": "dumb"}, rb"^p/w \| hello")):
            terminal = Terminal(self.world, "pool", "-q", "-c", path, env=env)
            self.assertRegex(terminal.read(until="hello").encode(), expected)
            terminal.process.send_signal(signal.SIGTERM)
            terminal.end()


class Secrets(MonitorTest):
    stores = ("postgres",)

    def test_the_password_of_the_store_is_shown_nowhere(self):
        secret = "lease:lease"
        self.assertIn(secret, self.world.url)
        pool, at = self.start(["sleep", "60"], args=["-v"])
        at.await_status(lambda x: x["ready"])
        for path in ("/", "/status.json", "/metrics", "/readyz?verbose",
                     "/livez", "/nothing"):
            self.assertNotIn(secret, at.ask(path)[1], path)
        for output in "table", "json", "ndjson":
            got = self.world.run("status", "--via", at.url, "-o", output)
            self.assertEqual(got.code, 0)
            self.assertNotIn(secret, got.out + got.err)
        for pid in {pool.pid} | descendants(pool.pid):
            with open(f"/proc/{pid}/cmdline") as f:
                self.assertNotIn(secret, f.read())
        self.assertEqual(pool.stop(), 0)
        self.assertNotIn(secret, pool.told())
