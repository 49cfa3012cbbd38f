# SPDX-License-Identifier: Apache-2.0
"""export, import, unseal and after-restore.

    run.py PROGRAM OLD-PROGRAM [TEST...]

It needs all servers of tests/support.
"""

import base64
import contextlib
import gzip
import json
import os
import random
import subprocess
import sys
import time
import unittest
from pathlib import Path

from stores import (FOLDER, KINDS, call, finish, move, new_url, records_in,
                    start)

OLD = sys.argv[2]
RELEASED = Path(__file__).resolve().parents[1] / "released"
REFUSED = 77


def export_of(records, last_token=1):
    lines = [{"leasehold_export": 1, "moved": True}, *records,
             {"records": len(records), "last_token": last_token}]
    return b"".join(json.dumps(x).encode() + b"\n" for x in lines)


def record(work_id, state=b"x", **more):
    return {"work_id": work_id, "holder_id": "ann", "token": 1,
            "state": base64.b64encode(state).decode(), **more}


def random_record(rng, number):
    def text():
        return "".join(rng.choices("a'\"\\;%:?{} \t\x01ü名", k=9))

    times = "acquired", "updated", "success_began", "success_ended"
    return record(
        f"{number:04}\n{text()}", rng.randbytes(rng.choice(
            [1, 100] * 20 + [8192, 8193, 70000])),
        holder_id=text(), token=rng.randrange(1, 2**40),
        schedule=str(rng.randrange(-2**63, 2**63)),
        runs=f"\n{text()}\n{text()}", failed_run=f"\n{text()}",
        previous_holder_id=text(), previous_exit="expired",
        previous_reason="stop",
        **{f"{x}_us": rng.randrange(1, 17 * 10**14) for x in times},
        **rng.choice([{"in_runs": True}, {"note": text()},
                      {"exit": "abandoned"},
                      {"exit": "retired", "reason": "unused"}]))


def token_of(url, work="new"):
    return int(call(url, "run", work, "--", "printenv", "LEASEHOLD_TOKEN"))


def eventually(holds):
    end = time.monotonic() + 120
    while not holds():
        assert time.monotonic() < end
        time.sleep(0.05)


class AnyStore:
    def setUp(self):
        self.url = new_url(self.kind)

    def start(self, *words):
        process = start(self.url, *words)
        self.addCleanup(process.kill)
        return process

    def names(self):
        return self.start("list", "-o", "name").communicate()[0].split()

    def assert_sealed(self, known, advice):
        for work in known, "new":
            call(self.url, "run", work, "--", "true", code=REFUSED,
                 says="sealed")
            if self.kind != "firebird":
                start(self.url, "schema", "apply", program=OLD).communicate()
                old = start(self.url, "run", work, "--", "echo", program=OLD)
                self.assertEqual(old.communicate()[0], b"")
        call(self.url, "schema", "check", code=REFUSED, says=advice)
        self.assertIn(advice, call(self.url, "check", code=3).decode())

    def test_every_field_arrives_and_tokens_grow(self):
        rng = random.Random(self.kind)
        export = export_of([random_record(rng, x) for x in range(300)],
                           3 * 10**15)
        call(self.url, "import", given=export)
        for x, y in zip(records_in(call(self.url, "export")),
                        records_in(export), strict=True):
            self.assertEqual(x, y)
        self.assertGreater(last := token_of(self.url), 3 * 10**15)
        call(self.url, "forget", "new", "--yes", f"--expect-token={last}")
        self.assertGreater(token_of(move(self.url, "sqlite")), last)

    def test_a_move_lets_holders_finish_and_has_a_way_back(self):
        call(self.url, "import", given=export_of([record("lapsed")]))
        holder = self.start("run", "job", "--", "sh", "-c",
                            "echo; leasehold checkpoint put")
        holder.stdout.readline()
        self.assertEqual(call(self.url, "export", "--move", code=75,
                              says='holds "job"'), b"")
        self.assert_sealed("lapsed", "unseal")
        finish(holder, b"late")
        target = move(self.url, "sqlite")
        self.assertEqual(call(target, "checkpoint", "get", "job"), b"late")
        self.assert_sealed("lapsed", "unseal")
        again = call(self.url, "export", "--move")
        call(self.url, "import", "--overwrite", given=again, code=REFUSED)
        call(self.url, "unseal", code=64, says="--yes")
        call(self.url, "unseal", "--yes")
        self.assertEqual(records_in(call(self.url, "export")),
                         records_in(again))
        self.assertGreater(token_of(self.url, "lapsed"),
                           records_in(again)[0]["token"])

    def test_a_mistyped_table_is_not_moved(self):
        call(self.url, "export", "--move", code=65, says="check the URL")

    def begin_import(self):
        """Starts an import and feeds it half of an export. Returns the process
        and the rest of its input."""
        export = export_of([record(f"u{x:02}", b"x" * 50000)
                            for x in range(20)])
        process = self.start("import")
        process.stdin.write(export[:-100])
        process.stdin.flush()
        eventually(lambda: len(self.names()) == 16)
        return process, export[-100:]

    def test_an_interrupted_import_grants_nothing_and_is_repeated(self):
        first, rest = self.begin_import()
        self.assert_sealed("u00", "repeat")
        call(self.url, "export", code=REFUSED)
        call(self.url, "import", given=export_of([record("other")]))
        finish(first, rest, code=REFUSED, says="taken it over")
        self.assertEqual(self.names(), [b"other"])
        token_of(self.url)

    def test_unseal_deletes_a_half_import(self):
        finish(self.begin_import()[0], code=65, says="line 21")
        call(self.url, "unseal", "--yes")
        token_of(self.url)
        self.assertEqual(self.names(), [b"new"])

    def test_only_overwrite_replaces_records(self):
        call(self.url, "import", given=export_of([record("a"), record("b")]))
        newer = export_of([record("b", b"new"), record("c")])
        call(self.url, "import", given=newer, code=REFUSED, says="--overwrite")
        last = token_of(self.url, "b")
        call(self.url, "import", "--overwrite", given=newer,
             says='stays in force, which is 1 record: "a"')
        self.assertEqual(records_in(call(self.url, "export"))[1:],
                         records_in(newer))
        self.assertGreater(token_of(self.url, "b"), last)
        call(self.url, "import", "--overwrite", given=newer,
             says='newer versions of 1 record: "b"')
        token_of(self.url)
        call(self.url, "import", "--replace", given=newer, code=64,
             says='4 records, of which "new" was changed last')
        call(self.url, "import", "--replace", "--yes", given=newer,
             says="the export is older")
        self.assertEqual(self.names(), [b"b", b"c"])

    def test_a_rehearsal_leaves_nothing(self):  # contract 452
        export = export_of([record("a"), record("b")])
        copy = export.replace(b'"moved": true', b'"moved": false')
        call(self.url, "import", "--rehearse", given=copy, says="empty again")
        self.assertEqual(self.names(), [])
        call(self.url, "import", given=export)
        call(self.url, "import", "--rehearse", given=copy, code=REFUSED)
        if self.kind == "sqlite":
            self.assertLess(token_of(self.url + "?tokens=counter"), 10**6)

    def test_tokens_jump_after_a_copy_and_on_demand(self):  # contract 446
        call(self.url, "import", says="tokens jump", given=export_of(
            [record("a")]).replace(b'"moved": true', b'"moved": false'))
        self.assertGreater(last := token_of(self.url), 10**15)
        said = json.loads(call(self.url, "after-restore", "-o", "json",
                               "--by", str(10**12)))
        self.assertEqual(said["jumped_by"], 10**12)
        self.assertGreater(token_of(self.url), last + 10**12)
        # The tokens are now ahead of the clock.
        call(self.url, "after-restore", says="tokens jump by")
        self.assertGreater(token_of(self.url), last + 2 * 10**12)
        call(self.url, "export", "--move")
        call(self.url, "after-restore", code=REFUSED, says="sealed")


for name in KINDS:
    globals()[name] = type(name, (AnyStore, unittest.TestCase), {"kind": name})


class Files(unittest.TestCase):
    def setUp(self):
        self.url = new_url("sqlite")
        call(self.url, "import", given=export_of([record("a"), record("b")]))
        self.whole = call(self.url, "export")

    def test_damage_is_refused_with_its_line(self):
        head, a, b, end = self.whole.splitlines(keepends=True)
        for line, text in [
                (1, b""), (1, a), (1, gzip.compress(head)), (1, b"x" * 9999),
                (1, head.decode().encode("utf-16")), (2, head + head),
                (4, head + a + b), (3, head + a + b[:20]), (3, head + a + end),
                (3, head + a + a), (2, head + a.replace(b"ann", b"bob")),
                (2, head + a.replace(b"check", b"chock")), (5, self.whole + a),
                (2, export_of([record("a", token=-1)]))]:
            call(new_url("sqlite"), "import", given=text, code=65,
                 says=f"line {line}:")

    def test_the_marks_of_editors_do_no_harm(self):
        text = b"\xef\xbb\xbf" + self.whole.replace(b"\n", b" \r\n\r\n")
        call(new_url("sqlite"), "import", given=text.rstrip(), says="2 rec")
        call(new_url("sqlite"), "import", says="2 rec",
             given=self.whole.replace(b"\n", b"\r"))

    def test_a_damaged_file_overwrites_nothing(self):
        Path(FOLDER.name, "cut").write_bytes(self.whole[:-9])
        call(self.url, "import", "cut", "--overwrite", code=65)
        self.assertEqual(call(self.url, "export"), self.whole)

    def test_a_store_that_replaces_itself_loses_nothing(self):
        call(self.url, "import", "--overwrite", given=export_of(
            [record(f"u{x:04}", b"x" * 2000) for x in range(3000)]))
        export = start(self.url, "export")
        subprocess.run([sys.argv[1], "import", "--replace", "--yes", "-q",
                        "-s", self.url], stdin=export.stdout, check=True)
        finish(export)
        self.assertEqual(len(records_in(call(self.url, "export"))), 3002)

    def test_a_jump_is_a_decimal_number(self):
        call(self.url, "after-restore", "--by", "010", says="jump by 10;")
        for wrong in "0", "-1", "0x10", "1e6":
            call(self.url, "after-restore", "--by", wrong, code=64)

    def test_a_pause_that_is_left_over_is_named(self):  # contract 452
        call(self.url, "pause", "payroll")
        call(self.url, "import", "--overwrite", given=self.whole,
             says='the pause of "payroll"')

    def test_a_terminal_shows_progress(self):
        outer, inner = os.openpty()
        subprocess.run([sys.argv[1], "import", "-s", new_url("sqlite")],
                       input=self.whole, stderr=inner, check=True)
        os.close(inner)
        shown = b""
        with contextlib.suppress(OSError):
            while True:
                shown += os.read(outer, 999)
        self.assertIn(b"2 records imported so far", shown)


class Counters(unittest.TestCase):
    """Token counters on Redis and etcd. sql_faults_test.cpp covers the SQL
    servers."""

    def check(self, kind, set_back):  # contract 447
        url = new_url(kind)
        high = 25 * 10**14
        call(url, "import", given=export_of([record("a", token=high)], high))
        subprocess.run(set_back(url.split("?")[0], url.split("=")[-1]),
                       check=True, stdout=subprocess.DEVNULL)
        self.assertGreater(last := token_of(url), high + 1000)
        self.assertGreater(token_of(url, "a"), last)

    def test_restores_of_tokens_from_redis_go_further_each_time(self):
        url = new_url("sqlite")
        file = Path(url.removeprefix("sqlite://"))
        url += "?tokens=counter"
        ahead = int(time.time() + 86400) * 10**6
        call(url, "import", given=export_of([record("a")], ahead))
        backups, last = [file.read_bytes()], token_of(url)
        self.assertGreater(last, ahead + 10**13)
        for index in 0, 1, 0:
            file.write_bytes(backups[index])
            call(url, "after-restore")
            self.assertGreater(token := token_of(url), last)
            backups.append(file.read_bytes())
            last = token

    def test_sqlite_jumps(self):
        self.check("sqlite", lambda url, _: [
            "sqlite3", url.removeprefix("sqlite://"),
            "update leasehold_leases_seq set last_number = 0"])

    def test_redis_jumps(self):
        self.check("redis", lambda url, table: [
            "redis-cli", "-u", url, "del", f"{table}:number"])

    def test_etcd_jumps(self):
        self.check("etcd", lambda url, table: [
            "etcdctl", "--endpoints", url.split("/")[2], "del",
            f"{table}/token-offset"])


class Renamed(unittest.TestCase):
    def test_a_sealed_table_of_mariadb_is_unsealed_under_its_new_name(self):
        old, new = new_url("mysql"), new_url("mysql")
        call(old, "import", given=export_of([record("a")]))
        call(old, "export", "--move")
        x, y = (url.split("=")[-1] for url in (old, new))
        subprocess.run(
            ["mariadb", "--no-defaults", "-uadmin", "-padmin", "-S",
             os.environ["LEASEHOLD_TEST_MYSQL_SOCKET"], "lease", "-e",
             f"rename table {x} to {y}, {x}_seq to {y}_seq"], check=True)
        call(new, "unseal", "--yes")
        self.assertEqual(token_of(new + "&tokens=counter", "a"), 2)


class Released(unittest.TestCase):
    def test_their_stores_are_whole_after_a_ring_of_moves(self):
        for commit, kind in [("c1ef09b", "sqlite"), ("546dd1e8", "sqlite"), *(
                ("93212f4", x) for x in KINDS if x != "firebird")]:
            got = subprocess.run(
                [RELEASED / "check_data", commit, kind, sys.argv[1], "moved"],
                capture_output=True, text=True)
            self.assertEqual(got.returncode, 0, kind + got.stderr[-2000:])


if __name__ == "__main__":
    if not os.path.exists(OLD):
        sys.exit(f"there is no {OLD}; tests/released/build_program makes it")
    unittest.main(argv=["run.py", *sys.argv[3:]], warnings="ignore")
