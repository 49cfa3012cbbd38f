# SPDX-License-Identifier: Apache-2.0
"""What other users of the machine, and cleaners of /tmp, can do to a pool and
its commands, and what is kept from them."""

import contextlib
import http.server
import json
import os
import pwd
import re
import signal
import socket
import subprocess
import threading
import unittest

import worlds
from worlds import wait_for

IS_ROOT = os.geteuid() == 0

# A shell function for the start of a script, which waits until a file exists.
AWAIT = 'await() { until [ -e "$1" ]; do sleep 0.05; done; }\n'

# The empty file that marks a runtime folder.
MARKER = "made-by-leasehold"


class RuntimeFolder(worlds.ProgramTest):
    def make(self, name, files, mode=0o700):
        path = self.world.path(name)
        os.mkdir(path)
        for file, text in files.items():
            self.world.write(f"{name}/{file}", text, 0o600)
        os.chmod(path, mode)
        return path

    def exists(self, name):
        return os.path.exists(self.world.path(name))

    def test_folders_of_others_stay(self):
        # The suffixes have six letters, as in the names that mkdtemp makes.
        mine = {"leasehold-backup": {MARKER: "", "notes": "dear"},
                "leasehold-deploy": {"lock": "", "1.state": "s"},
                "leasehold-AbCd12": {MARKER: "", "1.state": "s", "notes": ""},
                "leasehold-FgHi34": {MARKER: "mine", "1.state": "s"},
                "leasehold-backups": {MARKER: "", "1.state": "s"}}
        for name, files in mine.items():
            self.make(name, files)
        self.make("leasehold-JkLm56", {MARKER: "", "1.state": "s"}, 0o755)
        self.assertEqual(self.world.run("run", "w", "--", "true").code, 0)
        for name, files in mine.items():
            self.assertEqual(set(os.listdir(self.world.path(name))),
                             set(files), name)
        self.assertTrue(self.exists("leasehold-JkLm56/1.state"))

    def test_folders_that_killed_processes_left_go(self):
        self.make("leasehold-AbCd12", {MARKER: "", "1.state": "old"})
        pool = self.world.pool(self.world.config(command=[self.world.script(
            'echo "$LEASEHOLD_SOCKET" >$OUT/path.new\n'
            "mv $OUT/path.new $OUT/path; exec sleep 1000")]))
        path = wait_for(lambda: self.world.read("path"), 10, pool.told)
        folder = os.path.dirname(path.decode())
        self.assertEqual(self.world.run("run", "a", "--", "true").code, 0)
        self.assertFalse(self.exists("leasehold-AbCd12"))
        self.assertTrue(os.path.exists(folder), "its owner lives")
        pool.kill()
        pool.await_end()
        # The last process of the pool may take a moment to go.
        wait_for(lambda: self.world.run("run", "b", "--", "true").code == 0
                 and not os.path.exists(folder), 10, folder)

    @unittest.skipUnless(IS_ROOT, "needs root")
    def test_nobody_in_a_user_namespace_trusts_no_strangers_socket(self):
        inside = ["unshare", "--user", "--map-user=65534", "--map-group=65534"]
        if subprocess.run([*inside, "true"]).returncode != 0:
            self.skipTest("needs user namespaces")
        with socket.socket(socket.AF_UNIX) as door:
            door.bind(path := self.world.path("socket"))
            # A socket belongs to the process that has called `listen`.
            subprocess.run(["/bin/true"], user=4002, preexec_fn=door.listen)
            got = self.world.run("checkpoint", "put", stdin=b"private",
                                 prefix=inside, env={"LEASEHOLD_SOCKET": path})
        self.assertIn("belongs to another user", got.err)
        got = self.world.run("run", "w", "--", "sh", "-c",
                             "echo 1 | leasehold checkpoint put",
                             prefix=inside)
        self.assertEqual(got.code, 0, got.err)

    def test_what_a_cleaner_removes_is_made_again(self):
        self.world.run("run", "w", "--", "sh", "-c",
                       "echo first | leasehold checkpoint put; exit 1")
        got = self.world.run("run", "w", "--", "sh", "-c", AWAIT + """
            rm "$LEASEHOLD_SOCKET"
            echo second | leasehold checkpoint put || exit
            rm -r "$(dirname "$LEASEHOLD_SOCKET")"
            await "$LEASEHOLD_SOCKET"; await "$LEASEHOLD_STATE"
            cat "$LEASEHOLD_STATE"; leasehold checkpoint get
            stat -c %a "$LEASEHOLD_SOCKET" "$LEASEHOLD_STATE"
            """)
        self.assertEqual((got.code, got.err), (0, ""))
        self.assertEqual(got.out.split(), ["first", "second", "600", "600"])
        self.assertEqual([x for x in os.listdir(self.world.folder)
                          if x.startswith("leasehold-")], [])

    def test_a_run_is_not_over_because_its_folder_is_gone(self):
        # The folder stands in for $XDG_RUNTIME_DIR, which is removed when a
        # user's session ends.
        os.mkdir(self.world.path("session"))
        pool = self.world.pool(self.world.config(command=[self.world.script(
            'rm -rf "$OUT/session"; echo x | leasehold checkpoint put\n'
            "echo $? >>$OUT/codes")]), env={
                "TMPDIR": self.world.path("session")})
        wait_for(lambda: len(self.world.lines("codes")) > 1, 20, pool.told)
        # The first run was told to try again, the second one has a new folder.
        self.assertEqual(self.world.lines("codes")[:2], ["69", "0"])
        self.assertEqual(pool.stop(), 0)

    @unittest.skipUnless(IS_ROOT, "needs root to be two users")
    def test_a_name_that_somebody_else_has_taken_is_not_used(self):
        pool = self.world.pool(self.world.config(
            command=[self.world.script(
                'echo "$LEASEHOLD_SOCKET" >>$OUT/paths\n'
                "[ ! -e $OUT/go ] || exit 0\n" + AWAIT + "await $OUT/go")]))
        wait_for(lambda: self.world.lines("paths"), 10, pool.told)
        first = os.path.dirname(self.world.lines("paths")[0])
        # Swap the folder by renaming, because the pool would recreate a
        # missing one within a second.
        stranger = self.make("stranger", {}, 0o777)
        os.chown(stranger, 65534, 65534)
        os.rename(first, first + ".old")
        os.rename(stranger, first)
        self.world.write("go", "")
        wait_for(lambda: len(self.world.lines("paths")) > 1, 10, pool.told)
        self.assertNotEqual(
            os.path.dirname(self.world.lines("paths")[1]), first)
        self.assertEqual(os.listdir(first), [])
        self.assertEqual(pool.stop(), 0)
        self.assertTrue(os.path.exists(first))


class Variables(worlds.ProgramTest):
    def seen(self, run=(), store=None, **more):
        path = self.world.config(command=[self.world.script(
            "env -0 >$OUT/env.new; mv $OUT/env.new $OUT/env")], rerun="1h",
            run={"environment": {"OUT": self.world.folder}, **dict(run)},
            **more)
        with open(path, encoding="utf-8") as f:
            settings = json.load(f)
        # The test needs a store setting that refers to a variable. Which
        # setting it is does not matter.
        settings["store"]["table"] = "${DB_PASSWORD}"
        with open(path, "w", encoding="utf-8") as f:
            json.dump(settings, f)
        pool = self.world.pool(path, env={
            "DB_PASSWORD": "leasehold_leases", "OTHER": "yes", "LC_TIME": "C",
            "MINE_A": "a"})
        got = wait_for(lambda: self.world.read("env"), 10, pool.told)
        os.remove(self.world.path("env"))
        pool.await_event("released")
        self.assertEqual(pool.stop(), 0)
        self.world.make_due()
        return dict(x.split("=", 1) for x in got.decode().split("\0") if x)

    def test_those_of_the_store_are_not_for_commands(self):
        found = self.seen()
        self.assertNotIn("DB_PASSWORD", found)
        self.assertEqual(found["OTHER"], "yes")
        self.assertIn("DB_PASSWORD",
                      self.seen(run={"pass-environment": ["DB_*"]}))

    @unittest.skipUnless(IS_ROOT, "needs root to run as somebody else")
    def test_somebody_else_gets_only_what_everybody_needs(self):
        os.chmod(self.world.folder, 0o777)
        found = self.seen(
            run={"user": "nobody", "pass-environment": ["MINE_*"]})
        entry = pwd.getpwnam("nobody")
        for name, value in {"USER": "nobody", "LOGNAME": "nobody",
                            "HOME": entry.pw_dir, "SHELL": entry.pw_shell,
                            "LC_TIME": "C", "MINE_A": "a"}.items():
            self.assertEqual(found.get(name), value, name)
        self.assertEqual(
            {x for x in found if not re.match("LEASEHOLD_|LC_", x)}
            - {"PATH", "USER", "LOGNAME", "HOME", "SHELL", "LANG", "TZ",
               "TERM", "MINE_A", "OUT", "PWD", "OLDPWD", "SHLVL", "_"}, set())

    def test_a_list_of_work_is_private(self):
        path = self.world.config(command=["true"], rerun="1h")
        with open(path, encoding="utf-8") as f:
            settings = json.load(f)
        settings["pools"][0]["work"] = {
            "command": ["stat", "-Lc", "mode %a", "/proc/self/fd/1"]}
        with open(path, "w", encoding="utf-8") as f:
            json.dump(settings, f)
        pool = self.world.pool(path)
        pool.await_event("acquired", work="mode 600")
        self.assertEqual(pool.stop(), 0)


@unittest.skipUnless(IS_ROOT, "needs root to run as somebody else")
class OutputFile(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        self.logs = self.world.path("logs")
        os.mkdir(self.logs)

    def run_it(self, text="echo said", user="nobody", output=None):
        """Runs a command in a pool, and returns how the run has ended."""
        pool = self.world.pool(self.world.config(
            command=["/bin/sh", "-c", text], rerun="1h", backoff="1h",
            run={"user": user,
                 "output": output or {"file": self.logs + "/{work}.log"}}))
        wait_for(lambda: pool.having("released") or pool.having("backoff")
                 or pool.having("dead"), 10, pool.told)
        self.assertEqual(pool.stop(), 0 if pool.having("released", exit=(
            "finished")) else pool.process.returncode)
        self.world.make_due()
        self.world.run("reset", "w")
        return pool

    def test_links_lead_nowhere_that_the_user_could_not_go(self):
        os.chown(self.logs, 65534, 65534)
        secret = self.world.write("root-only", "root's\n", 0o600)
        for link in os.symlink, os.link:
            with self.subTest(link=link.__name__):
                link(secret, self.logs + "/w.log")
                self.run_it()
                self.assertEqual(self.world.read("root-only"), b"root's\n")
                os.remove(self.logs + "/w.log")

    def test_the_log_is_the_users(self):
        for owner in 65534, 0:
            with self.subTest(owner=owner):
                os.chown(self.logs, owner, owner)
                self.run_it()
                path = self.logs + "/w.log"
                self.assertEqual(self.world.read("logs/w.log"), b"said\n")
                self.assertEqual(os.stat(path).st_uid, 65534)
                os.remove(path)

    def test_a_log_that_root_has_begun_goes_on(self):
        os.chown(self.logs, 65534, 65534)
        self.world.write("logs/w.log", "before\n", 0o640)
        self.run_it()
        self.assertEqual(self.world.read("logs/w.log"), b"before\nsaid\n")

    def test_a_running_command_follows_a_rotated_log(self):
        os.chown(self.logs, 65534, 65534)
        path = self.logs + "/w.log"
        pool = self.world.pool(self.world.config(
            command=[self.world.script(
                "while echo $((n += 1)) >/dev/stderr; do sleep 0.01; done")],
            ttl="60s", run={"user": "nobody", "output": {"file": path}}))
        wait_for(lambda: self.world.read("logs/w.log"), 10, pool.told)
        os.rename(path, path + ".1")
        # After SIGHUP the pool reopens the log as the user "nobody", so it
        # must fail to follow a link to a file that only root may write.
        os.symlink(self.world.write("root-only", "", 0o600), path)
        pool.send(signal.SIGHUP)
        self.assertIn("old file", pool.await_event("output_lost")["detail"])
        os.remove(path)
        pool.send(signal.SIGHUP)
        wait_for(lambda: self.world.read("logs/w.log"), 10, pool.told)
        lines = (self.world.lines("logs/w.log.1")
                 + self.world.lines("logs/w.log"))
        self.assertEqual(lines, [str(n + 1) for n in range(len(lines))])
        self.assertEqual(os.stat(path).st_uid, 65534)
        self.assertEqual(self.world.read("root-only"), b"")
        self.assertEqual(pool.stop(), 0)

    def test_standard_error_can_be_opened(self):
        pool = self.run_it("echo written >/dev/stderr", output="prefix")
        pool.await_line("| written")

    def test_a_number_is_a_user(self):
        pool = self.run_it("id -u; id -G", user="12345", output="prefix")
        pool.await_line("| 12345")


class Http(worlds.ProgramTest):
    def start(self, work=("w",), **http):
        path = self.world.config(command=["sleep", "1000"], work=work,
                                 pool={"max-held": 1} if len(work) > 1 else ())
        with open(path, encoding="utf-8") as f:
            settings = json.load(f)
        settings["http"] = {"listen": "127.0.0.1:0", **http}
        with open(path, "w", encoding="utf-8") as f:
            json.dump(settings, f)
        pool = self.world.pool(path)
        address = pool.await_event("http_listening")["address"]
        host, port = address.rsplit(":", 1)
        self.at = host, int(port)
        return pool

    def ask(self, text):
        """Sends an HTTP request, and returns the status and the rest of the
        response."""
        with socket.create_connection(self.at, 10 * worlds.PATIENCE) as link:
            link.sendall(text.encode())
            link.shutdown(socket.SHUT_WR)
            got = b"".join(iter(lambda: link.recv(65536), b""))
        return int(got.split()[1]), got

    def test_only_known_names_are_answered(self):
        pool = self.start(hosts=["Leases.example.com"])
        port = self.at[1]
        for host in (f"127.0.0.1:{port}", "localhost", "[::1]:80", "10.1.2.3",
                     socket.gethostname(), "node-a", "leases.example.com:80",
                     "pool.svc.cluster.local"):
            self.assertEqual(
                self.ask(f"GET /livez HTTP/1.1\r\nhost: {host}\r\n\r\n")[0],
                200, host)
        self.assertEqual(self.ask("GET /livez HTTP/1.0\r\n\r\n")[0], 200)
        for host in ("evil.example", "127.0.0.1.evil.example",
                     "x.localhost.com"):
            for path in "/livez", "/status.json":
                status, text = self.ask(
                    f"GET {path} HTTP/1.1\r\nHost: {host}:{port}\r\n\r\n")
                self.assertEqual(status, 421, host)
                self.assertIn(b"http.hosts", text)
        self.assertEqual(self.ask("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n"
                                  "\r\n")[0], 400)
        self.assertEqual(pool.stop(), 0)

    def test_what_is_no_request_is_refused(self):
        pool = self.start()
        for text, status in (("this is no request\r\n\r\n", 400),
                             ("GET /" + "x" * 100_000, 414),
                             ("GET / HTTP/1.1\r\nCookie: " + "x" * 100_000,
                              431)):
            self.assertEqual(self.ask(text)[0], status)
        # All of a long body is read, so that the answer arrives.
        self.assertEqual(
            self.ask("POST / HTTP/1.1\r\nHost: localhost\r\n"
                     "Content-Length: 3000000\r\n\r\n"
                     + "x" * 3_000_000)[0], 405)
        self.assertEqual(pool.stop(), 0)

    def test_ipv6(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError as problem:
            self.skipTest(f"no IPv6 here: {problem}")
        pool = self.start(listen="[::1]:0")
        got = self.world.run("status", "--check", "live", "--via",
                             pool.having("http_listening")[0]["address"])
        self.assertEqual((got.code, got.err), (0, ""))
        self.assertEqual(pool.stop(), 0)

    def test_silent_connections_keep_nobody_waiting(self):
        pool = self.start()
        idle = [socket.create_connection(self.at) for _ in range(600)]
        try:
            begin = worlds.now()
            for _ in range(20):
                self.assertEqual(
                    self.ask("GET /livez HTTP/1.0\r\n\r\n")[0], 200)
            took = worlds.now() - begin
            # The answers must come before the idle connections time out.
            self.assertLess(took, 4)
        finally:
            for link in idle:
                link.close()
        self.assertEqual(pool.stop(), 0)

    def start_with_a_long_page(self):
        """Returns the pool and the size of its /status.json."""
        pool = self.start([f"unit-{n:06}" for n in range(5000)])

        def size_of_page():
            size = len(self.ask("GET /status.json HTTP/1.0\r\n\r\n")[1])
            return size > 1_000_000 and size
        # The pools appear on the page a moment after it is first served.
        return pool, wait_for(size_of_page, 10, pool.told)

    def test_a_slow_reader_outlives_silent_connections(self):
        pool, _ = self.start_with_a_long_page()
        with contextlib.ExitStack() as all_of_them:
            reader = all_of_them.enter_context(socket.socket())
            reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            reader.connect(self.at)
            reader.sendall(b"GET /status.json HTTP/1.0\r\n\r\n")
            text = b""
            # Read more than the sockets can buffer, so that the server must
            # send some of it after the idle connections have arrived.
            for enough in 1, 600_000:
                while len(text) < enough:
                    text += reader.recv(65536)
                for _ in range(200):
                    all_of_them.enter_context(
                        socket.create_connection(self.at))
                # This request is accepted after all those connections.
                self.assertEqual(
                    self.ask("GET /livez HTTP/1.0\r\n\r\n")[0], 200)
            text += b"".join(iter(lambda: reader.recv(65536), b""))
        self.assertTrue(text.endswith(b"}\n"))
        self.assertEqual(pool.stop(), 0)

    def test_readers_that_stand_still_share_a_copy(self):
        pool, size = self.start_with_a_long_page()

        def memory():
            with open(f"/proc/{pool.pid}/status") as f:
                return int(re.search(r"VmRSS:\s+(\d+)", f.read())[1]) * 1024
        before = memory()
        deaf = []
        for _ in range(64):
            link = socket.socket()
            link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            link.connect(self.at)
            link.sendall(b"GET /status.json HTTP/1.0\r\n\r\n")
            deaf.append(link)
        self.assertEqual(self.ask("GET /livez HTTP/1.0\r\n\r\n")[0], 200)
        for link in deaf:
            self.assertTrue(link.recv(1))
        self.assertLess(memory() - before, 32 * size)
        self.assertEqual(self.ask("GET /livez HTTP/1.0\r\n\r\n")[0], 200)
        for link in deaf:
            link.close()
        self.assertEqual(pool.stop(), 0)


class Terminal(worlds.ProgramTest):
    def test_logs_hide_nothing(self):
        work = "a\u009b31mb\u202ec\u2066"
        config = self.world.config(
            command=["/bin/sh", "-c", "exit 10"], work=[work],
            run={"exit-codes": {"retired": [10]}})
        got = self.world.run("pool", "-c", config, "--log-format", "json")
        self.assertEqual(got.code, 0, got.err)
        self.assertIn(work, [json.loads(line).get("work")
                             for line in got.err.splitlines()])
        obeyed = "[\u0080-\u009f\u202e\u2066]"
        self.assertEqual(re.findall(obeyed, got.err), [])

    def test_what_a_server_says_is_no_command_for_the_terminal(self):
        evil = "\x1b]0;title\x07\u009b31m"
        document = {
            "version": evil, "holder_id": evil, "uptime_seconds": 1,
            "ready": False, "not_ready_because": [evil], "draining": False,
            "store": {"latency_seconds": None}, "elections": [], "pools": [{
                "name": evil, "units": 1, "held": 0, "states": {
                    x: 0 for x in ("elsewhere", "backoff", "dead",
                                   "quarantined")},
                "work": [{"work_id": evil, "state": evil, "token": None}]}]}

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                found = self.path == "/status.json"
                self.send_response(200 if found else 503)
                self.end_headers()
                self.wfile.write((json.dumps(document) if found else evil)
                                 .encode())

            def log_message(self, *_):
                pass

        with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
            thread = threading.Thread(target=server.serve_forever)
            thread.start()
            try:
                via = f"http://127.0.0.1:{server.server_port}"
                for args in [], ["-o", "json"], ["--check", "ready"]:
                    got = self.world.run("status", "--via", via, *args)
                    told = got.out + got.err
                    self.assertIn("title", told)
                    self.assertEqual(re.findall("[\x1b\x07\u009b]", told), [])
            finally:
                server.shutdown()
                thread.join()


class Flood(worlds.ProgramTest):
    def test_one_command_does_not_keep_others_from_storing(self):
        flood = ("import os, socket, time\n"
                 "junk = b'x' * (16 << 20)\n"
                 "all = []\n"
                 "for _ in range(60):\n"
                 "    s = socket.socket(socket.AF_UNIX)\n"
                 "    s.connect(os.environ['LEASEHOLD_SOCKET'])\n"
                 "    s.setblocking(False)\n"
                 "    all.append([s, 0])\n"
                 "open(os.environ['OUT'] + '/ready', 'w').close()\n"
                 "while True:\n"
                 "    for x in all:\n"
                 "        try:\n"
                 "            x[1] += x[0].send(junk[x[1]:] or b'\\n')\n"
                 "            if x[1] > len(junk): x[1] = 0\n"
                 "        except OSError:\n"
                 "            pass\n"
                 "        try:\n"
                 "            x[0].recv(1 << 16)\n"
                 "        except OSError:\n"
                 "            pass\n")
        self.world.write("flood.py", flood)
        good = self.world.script(AWAIT + """
            await "$OUT/ready"
            head -c 3000000 /dev/zero >"$OUT/state"
            for n in 1 2 3 4 5; do
              leasehold checkpoint put <"$OUT/state" || exit
            done
            touch "$OUT/done"; exec sleep 1000""")
        pool = self.world.pool(self.world.config(
            command=["/bin/sh", "-c", 'case $0 in good) exec "$1";; '
                     '*) exec python3 "$OUT/flood.py";; esac', "{work}", good],
            work=["good", "bad"], ttl="60s"))
        wait_for(lambda: os.path.exists(self.world.path("done")), 30,
                 pool.told)
        with open(f"/proc/{pool.pid}/status") as f:
            peak = int(re.search(r"VmHWM:\s+(\d+)", f.read())[1]) // 1024
        self.assertLess(peak, 700)
        self.figures.append(f"most memory: {peak} MiB")
        self.assertEqual(pool.stop(), 0)
