# SPDX-License-Identifier: Apache-2.0
"""Large stores, and what a start costs."""

import json
import os
import re
import sqlite3
import subprocess
import unittest

import worlds
from test_overview import fetch

#: The libraries that only some commands need.
OPTIONAL = {"libpq", "libmariadb", "libhiredis", "libssl", "libmicrohttpd",
            "libnghttp2"}

#: A wrapper that runs a command as if the kernel lacked close_range. It kills
#: the command if that calls fcntl(F_SETFD) on the unused descriptor 999.
NO_CLOSE_RANGE = """
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#define IF(offset, value, skip) BPF_STMT(BPF_LD | BPF_ABS, offset), \\
  BPF_JUMP(BPF_JMP | BPF_JEQ, value, 0, skip)
int main(int argc, char** argv) {
  struct sock_filter rules[] = {
    IF(0, SYS_close_range, 1), BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | ENOSYS),
    IF(0, SYS_fcntl, 5), IF(16, 999, 3), IF(24, F_SETFD, 1),
    BPF_STMT(BPF_RET, SECCOMP_RET_KILL_PROCESS),
    BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW)};
  struct sock_fprog all = {sizeof rules / sizeof *rules, rules};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &all)
    || execv(argv[1], argv + 1);
}
"""


class LargeStore(worlds.ProgramTest):
    stores = ("sqlite", "postgres")

    def setUp(self):
        super().setUp()
        self.assertEqual(self.world.run("schema", "apply").code, 0)

    def start(self, *args, **more):
        return self.world.spawn(
            [worlds.PROGRAM, *args, "-s", self.world.url], **more,
            env=self.world.environment({"LEASEHOLD_TIMEOUT": "1m"}))

    def peak_mib(self, process):
        with open(f"/proc/{process.pid}/status") as f:
            return int(re.search(r"VmHWM:\s+(\d+)", f.read())[1]) / 1024

    def test_list_prints_records_as_it_reads_them(self):
        self.world.insert_held(70_000)
        for output, most_mib in ("json", 60), ("yaml", 60), ("table", 90):
            process = self.start("list", "-q", "-o", output,
                                 stdout=subprocess.PIPE)
            with process.stdout as lines:
                # The program is still running at this line, because so much of
                # its output is unread.
                next(x for x in lines if b"shard-66000" in x)
                self.assertLess(self.peak_mib(process), most_mib, output)
                rest = lines.read()
            self.assertIn(b"shard-70000", rest)
            self.assertEqual(process.wait(), 0)

    def test_list_keeps_no_long_histories(self):
        if worlds.STORE != "sqlite":
            self.skipTest("it writes histories as SQLite keeps them")
        self.world.insert_held(600, holder="h" * 300)
        runs = f"\n999\tfinished\t\t\t1\t2\t\t\t{'h' * 300}" * 300
        self.world.sql(f"update {self.world.table} set past_runs = '{runs}'")
        process = self.start("list", "-q", stdout=subprocess.PIPE)
        with process.stdout as lines:
            lines.readline()
            self.assertLess(self.peak_mib(process), 70)
            self.assertEqual(lines.read().count(b"succeeded"), 600)
        self.assertEqual(process.wait(), 0)

    def test_a_list_that_fails_halfway_is_no_whole_document(self):
        self.world.insert_held(20_000)
        process = self.start("list", "-o", "json", stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT)
        with process.stdout as output:
            start = output.read(100)
            self.world.sql(f"drop table {self.world.table}")
            text, _, error = (start + output.read()).partition(b"\nleasehold:")
        self.assertEqual(process.wait(), 65, error)
        self.assertTrue(text.endswith(b"\n    }"))

    def test_a_long_table_has_one_header_and_all_columns(self):
        self.world.insert_held(20_001)
        got = self.world.run("list")
        header, *lines = got.out.splitlines()
        self.assertEqual(header.split()[-2:], ["PROGRESS", "NOTE"])
        self.assertEqual([x.split()[0] for x in lines],
                         [f"shard-{i:05}" for i in range(1, 20_002)])
        self.assertEqual({len(x.split()) for x in lines},
                         {len(lines[0].split())})
        self.assertIn("20001 leases: 20001 held", got.err)

    def test_documents_are_laid_out_as_json_writers_do(self):
        for work in 'a "\\ \u00e9\n\u200b', "plain":
            self.world.run("run", work, "--", "sh", "-c",
                           "leasehold checkpoint put --progress 1/2; exit 3")
        self.world.run("pause", "plain", "--reason", "why\tnot")
        text = self.world.run("list", "-o", "json").out
        document = json.loads(text)
        worlds.validate("list", document)
        self.assertEqual(document["leases"][1]["pause"]["kind"], "pause")
        self.assertEqual(
            text, json.dumps(document, indent=2, ensure_ascii=False)
            .replace("\u200b", "\\u200b") + "\n")

    def test_watch_finds_few_changes_among_many_records(self):
        self.world.insert_held(70_000)
        process = self.start("watch", "--interval", "50ms", "-o", "ndjson",
                             stdout=subprocess.PIPE)
        self.addCleanup(process.stdout.close)
        next(x for x in process.stdout if b"shard-70000" in x)
        table = self.world.table
        for event, work, sql in (
            ("released", 20000, f"update {table} set exit_mode = 'finished'"),
            ("deleted", 40000, f"delete from {table}"),
            ("deleted", 70000, f"delete from {table}"),
        ):
            self.world.sql(f"{sql} where work_id = 'shard-{work}'")
            got = json.loads(process.stdout.readline())
            self.assertEqual((got["event"], got["work_id"], got["token"]),
                             (event, f"shard-{work}", work))
        self.assertLess(self.peak_mib(process), 50)

    def test_other_records_do_not_hide_the_units_of_a_pool(self):
        self.world.insert_held(30_000)
        config = self.world.config(command=["sleep", "600"],
                                   work=["shard-25000x", "z\u00c0"])
        settings = json.loads(self.world.read(config))
        settings["http"] = {"listen": "127.0.0.1:0"}
        pool = self.world.pool(self.world.write(config, json.dumps(settings)))
        url = "http://" + pool.await_event("http_listening")["address"]
        pool.await_event("acquired", count=2)
        wanted = 'leasehold_fleet_units{condition="running",pool="p"} 2\n'
        worlds.wait_for(lambda: wanted in fetch(url + "/metrics"), 20, wanted)
        self.assertIn("leasehold_fleet_complete 1", fetch(url + "/metrics"))
        # The metrics have only counted, so the page needs a read of its own.
        worlds.wait_for(lambda: "Last runs" in fetch(
            url + "/unit?id=shard-25000x"), 20, "the page of the unit")


class LargePage(worlds.ProgramTest):
    def page(self, path):
        node = self.world.pool(self.world.write("node.yaml", json.dumps({
            "version": 1, "store": {"url": self.world.url},
            "http": {"listen": "127.0.0.1:0"},
            "network": {"listen": "127.0.0.1:0"}})))
        url = "http://" + node.await_event("http_listening")["address"] + path
        worlds.wait_for(lambda: "Last runs" in fetch(url), 20, "the page")
        return fetch(url)

    def test_a_long_history_is_cut_but_keeps_its_last_failure(self):
        for script in "exit 3", "true":
            self.world.run("run", "w", "--shell", "--", script)
        lines = "".join(f"\n{i}\tfinished\t\t\t1\t2\t\t0\tann"
                        for i in range(1000, 100, -1))
        self.world.sql(f"update {self.world.table} "
                       f"set past_runs = '{lines}' || past_runs")
        page = self.page("/unit?id=w")
        self.assertEqual(page.count("row past small"), 101)
        self.assertIn("exited with 3", page)

    def test_a_long_range_is_not_shown_in_full(self):
        pool = self.world.pool(self.world.config(
            command=["sleep", "600"], work=["u1", "u2"], ttl="10m"))
        pool.await_event("acquired", count=2)
        db = sqlite3.connect(self.world.path("leases.db"), timeout=60)
        self.addCleanup(db.close)
        worlds.wait_for(lambda: db.execute(
            f"select 1 from {self.world.table} "
            "where instr(checkpoint, x'1f321e')").fetchall(), 5, "its roster")
        pool.kill()
        self.world.sql(
            f"update {self.world.table} set checkpoint = cast(replace("
            "checkpoint, x'1f32', x'1f' || '20500') as blob)")
        self.assertIn("18 more units that have never run",
                      self.page("/unit?id=u1"))


class Start(worlds.ProgramTest):
    stores = ("sqlite", "postgres", "mysql", "redis", "etcd")

    def setUp(self):
        super().setUp()
        linked = subprocess.check_output(["ldd", worlds.PROGRAM], text=True)
        if "libleasehold" in linked:
            raise unittest.SkipTest("shared libraries bring all clients")

    def test_only_the_client_of_the_store_is_loaded(self):
        got = self.world.run("list", env={
            "LD_DEBUG": "libs", "LD_DEBUG_OUTPUT": self.world.path("ld")})
        self.assertEqual(got.code, 0, got.err)
        loaded = {name for file in os.listdir(self.world.folder)
                  if file.startswith("ld.") for name in re.findall(
                      r"calling init: .*/(\w+)[.]so",
                      self.world.read(file).decode())}
        self.assertEqual(loaded & OPTIONAL, {
            "sqlite": set(), "postgres": {"libpq", "libssl"},
            "mysql": {"libmariadb", "libssl"},
            "etcd": {"libnghttp2"}, "kubernetes": {"libssl"},
            "redis": {"libhiredis"}}[worlds.STORE])

    def test_a_broken_client_is_named_and_stops_no_other_store(self):
        self.world.write("libpq.so.5", "")
        env = {"LD_LIBRARY_PATH": self.world.folder}
        got = self.world.run("list", env=env)
        if worlds.STORE == "postgres":
            self.assertEqual(got.code, 78)
            self.assertIn("install the package that has libpq.so.5", got.err)
        else:
            self.assertEqual(got.code, 0, got.err)
        got = self.world.run("check", "-s", "postgresql:///x?host="
                             + self.world.folder, env=env)
        self.assertEqual(got.code, 3)
        self.assertRegex(got.out, r"\ALEASEHOLD UNKNOWN - .*libpq.*\n\Z")
        got = self.world.run("version", "-o", "json", env=env)
        self.assertEqual((got.code, got.json()["libpq"]), (0, "unavailable"))


class OldSystem(worlds.ProgramTest):
    def compile(self, name, text, *flags):
        subprocess.run(["cc", "-xc", "-", "-o", self.world.path(name), *flags],
                       input=text, text=True, check=True)
        return self.world.path(name)

    def test_a_library_that_is_too_old_is_refused_at_the_start(self):
        self.compile("libmicrohttpd.so.12",
                     "long MHD_start_daemon_va(void) { return 0; }", "-shared")
        got = self.world.run("node", "--http", "127.0.0.1:0",
                             env={"LD_LIBRARY_PATH": self.world.folder})
        self.assertEqual(got.code, 78)
        self.assertIn("libmicrohttpd.so.12 is too old", got.err)

    def test_without_close_range_only_open_descriptors_are_touched(self):
        got = self.world.run("run", "w", "--", "ls", "/proc/self/fd",
                             prefix=[self.compile("old", NO_CLOSE_RANGE)])
        self.assertEqual((got.code, got.out), (0, "0\n1\n2\n3\n"), got.err)
