# SPDX-License-Identifier: Apache-2.0
"""`top`, `list` on a terminal, and the load that viewers put on the store."""

import concurrent.futures
import re
import subprocess
import urllib.request

import troubles
import worlds
from proxies import Proxy
from worlds import now, wait_for


def fetch(url):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(url, timeout=10 * worlds.PATIENCE) as answer:
        return answer.read().decode()


class Terminal:
    """A shell in a tmux of its own."""

    def __init__(self, test, url=None):
        self.command = ["tmux", "-u", "-f", "/dev/null", "-S",
                        test.world.path("tmux")]
        self.environment = test.world.environment({
            "LEASEHOLD_STORE": url or test.world.url, "LANG": "C.UTF-8",
            "LC_ALL": "C.UTF-8", "PS1": "ready$ ", "ENV": ""})
        self.environment.pop("COLUMNS", None)
        self.tmux("new-session", "-d", "-x", "80", "-y", "24", "/bin/sh", "-i")
        test.addCleanup(self.tmux, "kill-server")
        self.expect(r"ready\$")

    def tmux(self, *words):
        return subprocess.run([*self.command, *words], env=self.environment,
                              check=True, stdout=subprocess.PIPE,
                              stdin=subprocess.DEVNULL, text=True).stdout

    def press(self, *keys):
        self.tmux("send-keys", *keys)

    def screen(self):
        return self.tmux("capture-pane", "-p")

    def expect(self, pattern):
        return wait_for(lambda: re.search(pattern, self.screen(), re.M), 6,
                        lambda: f"{pattern}\n{self.screen()}").string

    def stty(self, word):
        device = self.tmux("display", "-p", "#{pane_tty}").strip()
        return subprocess.check_output(["stty", "-F", device, word], text=True)

    def resize(self, columns, rows):
        self.tmux("resize-window", "-x", str(columns), "-y", str(rows))
        wait_for(lambda: self.stty("size") == f"{rows} {columns}\n", 5, "size")

    def modes(self):
        return self.stty("-g"), self.tmux(
            "display", "-p", "#{alternate_on} #{cursor_flag} #{wrap_flag}")


class OnATerminal(troubles.TroubledFleet):
    def test_top_and_list_show_the_trouble_at_80_by_24(self):
        self.plant()
        terminal = Terminal(self)
        terminal.press("leasehold top", "Enter")
        screen = terminal.expect("q quit")
        for line in (r"node-b +17 +█{16}", r"node-c +7 ",
                     r"> billing +✗ quarantined ",
                     r"import +✗ failing .* exited with 11",
                     "earlier: export failed 9h ago: .* exited with 28",
                     r"pause report\*: quarter close",
                     self.uncovered + " +✗ uncovered .* nobody works on it",
                     "backup +▲ late", "report +▲ paused",
                     r"shard-2 +● running +node-. .* 274/5000 \(5%\)"):
            if "shard-2 " not in line or self.uncovered != "shard-2":
                self.assertRegex(screen, line)
        terminal.press("End")
        terminal.expect(r"^> export +○ idle .* failed 9h ago")
        terminal.press("Enter")
        terminal.expect(r"^last failure +failed 9h ago (.|\n)*with\s+28")
        terminal.press("Left", "/", "NODE-A", "Enter")
        terminal.expect("^1/10 ")
        terminal.press("Escape")
        terminal.expect("^1/40 ")
        terminal.press("p")
        terminal.expect("^1/6 ")
        self.call("resume", "report")
        terminal.expect("^1/5 ")
        terminal.press("p")
        terminal.resize(140, 60)
        terminal.expect("^  export ")
        terminal.press("q")
        terminal.resize(80, 60)
        self.call("pause", "report")
        terminal.press("clear; leasehold list", "Enter")
        screen = terminal.expect(
            "39 leases: .*1 late, 1 paused, 1 quarantined")
        for line in (r"billing +✗ quarantined +.node-c", r"backup +▲ late ",
                     r"report +▲ paused ", r"export +○ free +\(cron-1\)"):
            self.assertRegex(screen, line)
        self.assertEqual(
            self.call("list", "--state", "late,quarantined", "-o", "name").out,
            "backup\nbilling\n")
        self.assertIn("billing", self.call("list", "--state", "free").out)
        metrics = fetch(self.serve() + "/metrics")
        for line in ('{condition="late",pool=""} 1',
                     '{condition="uncovered",pool="shards"} 1',
                     '{condition="failing",pool="jobs"} 1'):
            self.assertIn("leasehold_fleet_units" + line, metrics)

    def test_list_drops_columns_and_cuts_no_name(self):
        work, holder = "w" * 36, "h" * 28
        self.call("run", work, "--holder", holder, "--", "true")
        self.call("pause", "--prefix", "w", "--reason", "a long story " * 9)
        terminal = Terminal(self)
        terminal.press("leasehold list", "Enter")
        self.assertRegex(terminal.expect("1 lease"),
                         rf"\n{work} +▲ paused +\({holder}\)\n")
        self.call("run", "x" * 70, "--holder", holder, "--", "false", code=1)
        for command in "list", "history":
            terminal.press(f"clear; leasehold {command}; echo end", "Enter")
            screen = terminal.expect("^end$")
            self.assertRegex(screen, rf"(?m)^x{{70}}\n +\S.* \(?{holder}\)?$")
            terminal.press("clear", "Enter")
            terminal.expect(r"\Aready\$\s*\Z")
        self.assertIn("\n    the command exited with 1\n", screen)

    def test_top_leaves_the_terminal_as_it_was(self):
        terminal = Terminal(self)
        before = terminal.modes()
        start = "sh -c 'echo $$ >$OUT/pid; exec leasehold top'"
        for n, end in enumerate(("q", "F10", "C-c", "TERM", "C-z", "q")):
            terminal.press("fg" if n == 5 else f"echo mark-$(({n})); {start}",
                           "Enter")
            terminal.expect("no leases yet(.|\n)*q quit")
            self.assertNotEqual(terminal.modes(), before)
            if end == "TERM":
                subprocess.run(["kill", *self.world.lines("pid")], check=True)
            else:
                terminal.press(end)
            terminal.expect(rf"^mark-{min(n, 4)}\n(.|\n)*ready\$\s*\Z")
            self.assertEqual(terminal.modes(), before, end)


class CostOfLooking(troubles.TroubledFleet):
    stores = ("postgres", "mysql", "redis")

    def test_one_statement_in_two_seconds_however_many_look(self):
        # These are more records than an ordinary page of a list has.
        pool = self.pool("a", ["true"], rerun="1h", pool={
            "work": {"range": "u{1..300}"}, "max-held": 4})
        pool.await_event("released", limit=30, count=300)
        for_page, for_top = (Proxy(self.world.url) for _ in range(2))
        self.addCleanup(for_page.close)
        self.addCleanup(for_top.close)
        address = self.serve(for_page.url)
        terminal = Terminal(self, for_top.url)
        terminal.press("leasehold top", "Enter")
        terminal.expect("300 units")
        wait_for(lambda: "<b>300</b>" in fetch(address)
                 and "store_up 1" in fetch(address + "/metrics"), 10, "page")
        began = now()

        def look(n):
            while now() < began + 6:
                fetch(f"{address}/unit?id=u{n + 1}" if n % 2
                      else f"{address}/?page={n}")
                terminal.press("Down")
        with concurrent.futures.ThreadPoolExecutor(6) as visitors:
            list(visitors.map(look, range(6)))
        seen = [sum(x > began for x in proxy.requests)
                for proxy in (for_page, for_top)]
        took = now() - began
        self.figures.append(f"requests in {took:.1f} s: {seen}")
        # The node also probes its store every five seconds.
        self.assertLessEqual(seen[0], took // 2 + 1 + took // 5 + 1)
        self.assertLessEqual(seen[1], took // 2 + 1)
        self.assertGreater(min(seen), 0)
