#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Checkpoints in a user's transaction, through the program.

Uses the server of the wrapper in tests/support that runs it, or else SQLite.
Further arguments go to unittest, such as -k NAME.
"""

import argparse
import json
import os
import shlex
import statistics
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import database
import importing

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("build", type=lambda x: Path(x).resolve())
parser.add_argument("--full", action="store_true",
                    help="100,000 rows, 200 faults, and the limits on time")
parser.add_argument("--worker", choices=["cpp", "python", "shell"],
                    help="by default each process has another")
OPTIONS, REST = parser.parse_known_args()
HERE = Path(__file__).resolve().parent
PROGRAM = OPTIONS.build / "apps/leasehold"
WORKERS = {"cpp": OPTIONS.build / "tests/backends/transactions/import_worker",
           "python": HERE / "import_worker.py",
           "shell": HERE / "import_worker.sh"}
SERVER = (os.getenv("LEASEHOLD_TEST_POSTGRES")
          or os.getenv("LEASEHOLD_TEST_MYSQL") or "")
FENCED = "superseded or released"
UNSET = "to the lease token"
ALONE = "turn autocommit off"


def leasehold(*words):
    return subprocess.run([PROGRAM, *words], check=True, timeout=120,
                          text=True,
                          stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE).stdout


def guard(column, *options):
    return leasehold("schema", "guard", "imported", "--work", column, "-q",
                     *options)


class Transactions(unittest.TestCase):
    def setUp(self):
        os.chdir(self.enterContext(tempfile.TemporaryDirectory()))
        self.url = SERVER or f"sqlite:{Path.cwd()}/leases.db"
        os.environ["LEASEHOLD_STORE"] = self.url
        self.sql = self.connect(self.url)
        self.drop("imported", "imported_fence", "leasehold_leases")
        self.pipe(leasehold("schema", "print"))
        self.sql("create table imported (n int)")
        self.sql("create index numbers on imported (n)")
        # A shell function that stores its argument in a transaction.
        call = database.CALLS[self.sql.kind].format("checkpoint")
        self.store = f"""store() {{
          echo "{call}('job', $LEASEHOLD_TOKEN, '$1');" |
            {shlex.join(database.client(self.url))} >/dev/null; }}; set -e; """

    def connect(self, url):
        session = database.Session(url)
        self.addCleanup(session.connection.close)
        return session

    def drop(self, *tables):
        for table in tables:
            self.sql(f"drop table if exists {table}")

    def pipe(self, text):
        got = subprocess.run(database.client(self.url), input=text, text=True,
                             capture_output=True)
        self.assertEqual(got.returncode, 0, got.stderr)
        return got.stdout + got.stderr

    def pipe_carelessly(self, text):
        careless = [x for x in database.client(self.url)
                    if x not in ("-bail", "-vON_ERROR_STOP=1")]
        return subprocess.run(careless, input=text, text=True,
                              capture_output=True).stderr

    def hold(self, work="job", ttl="60s", *options):
        """Starts a process that holds a lease until its input ends. Returns it
        and its token."""
        process = self.enterContext(subprocess.Popen(
            [PROGRAM, "run", "-q", work, "--ttl", ttl, "--wait=1m", *options,
             "--", "sh", "-c", "echo $LEASEHOLD_TOKEN; cat"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        return process, int(process.stdout.readline())

    def state(self):
        return bytes(self.sql("select checkpoint from leasehold_leases"
                              " where work_id = 'job'")[0]).decode()

    def pool(self, script, **settings):
        """Runs a pool until the script exits with 10."""
        Path("work").write_text(self.store + script)
        Path("pool.yaml").write_text(json.dumps({
            "version": 1, "store": {"url": self.url},
            "log": {"level": "error"},
            "pools": [{"name": "p", "work": {"list": ["job"]},
                       "backoff": "10ms", **settings,
                       "run": {"command": ["sh", "work"],
                               "exit-codes": {"retired": [10]}}}]}))
        leasehold("pool", "-c", "pool.yaml")

    def test_each_row_is_imported_once(self):
        rows, faults = (100000, 200) if OPTIONS.full else (1500, 4)
        workers = [x for name, x in WORKERS.items()
                   if OPTIONS.worker in (None, name)]
        self.assertEqual(importing.run(PROGRAM, self.sql, self.url, workers,
                                       rows, faults), (rows, rows))

    def test_the_control_has_duplicates(self):
        rows, faults = (100000, 200) if OPTIONS.full else (100, 0)
        found = importing.run(PROGRAM, self.sql, self.url, [WORKERS["shell"]],
                              rows, faults, is_control=True)
        self.assertGreater(found[0], rows)

    def test_the_printed_call_keeps_text_as_it_is(self):
        state = '{"path": "C:\\\\new", "name": "größe\'名"}'
        text = json.loads(leasehold("schema", "print", "--transaction", "-o",
                                    "json"))["statements"][0]
        self.sql(text.replace(":work_id, :token, :state", "?, ?, ?"),
                 "job", self.hold()[1], state)
        self.assertEqual(self.state(), state)

    @unittest.skipUnless(SERVER, "SQLite has no warnings")
    def test_a_call_outside_a_transaction_warns_and_counts(self):
        call = database.CALLS[self.sql.kind].format("checkpoint")
        call += f"('job', {self.hold()[1]}, 'x');"
        write = "insert into imported values (1);"
        inside = [f"begin; {write} {call}", f"begin; {call}"]
        if self.sql.kind == "mysql":
            call += "show warnings;"
            inside.append(f"set autocommit = 0; {call}")
            inside = [x + "show warnings;" for x in inside]
        self.assertIn(ALONE, self.pipe(write + call))
        self.assertEqual(self.state(), "x")
        for text in inside:
            self.assertNotIn(ALONE, self.pipe(text + "commit;"))

    @unittest.skipUnless(SERVER, "SQLite has one writer")
    def test_serializable_transactions_of_two_units_both_commit(self):
        units = [(self.connect(self.url), x, self.hold(x, "1h")[1])
                 for x in "ab"]
        is_mysql = self.sql.kind == "mysql"
        self.sql(f"analyze {'table' if is_mysql else ''} leasehold_leases")
        for sql, work, token in units:
            if is_mysql:
                sql("set transaction isolation level serializable")
            sql("begin" if is_mysql else "begin isolation level serializable")
            sql.call("checkpoint", work, token, "1")
        for sql, _, _ in units:
            sql("commit")

    @unittest.skipIf(SERVER, "only its state has no type")
    def test_a_whole_number_is_stored_without_a_fraction(self):
        token = self.hold()[1]
        for state, text in (3.0, "3"), (3.5, "3.5"), ("3.0", "3.0"):
            self.sql.call("checkpoint", "job", float(token), state)
            self.assertEqual(self.state(), text)

    def test_applying_the_schema_updates_the_routines(self):
        new, found = {
            "postgresql": (ALONE, "select min(prosrc) from pg_proc where"
                           " proname = 'leasehold_leases_verify'"),
            "mysql": (ALONE, "select routine_definition"
                      " from information_schema.routines"
                      " where routine_name = 'leasehold_leases_verify'"),
            "sqlite": ("a dry run has no checkpoint",
                       "select group_concat(sql) from sqlite_master"),
        }[self.sql.kind]
        if self.sql.kind == "mysql" and "Maria" not in self.sql(
                "select version()")[0]:
            self.skipTest("MySQL cannot replace a procedure")
        for name in "checkpoint", "verify":
            if self.sql.kind != "postgresql":
                self.sql(f"drop {'procedure' if SERVER else 'view'}"
                         f" leasehold_leases_{name}")
        self.pipe(leasehold("schema", "print").replace(new, "0"))
        self.assertNotIn(new, self.sql(found)[0])
        leasehold("schema", "apply", "-q")
        self.assertIn(new, self.sql(found)[0])

    def test_the_runner_keeps_the_latest_state(self):
        got = leasehold(
            "run", "-q", "job", "--state-out=out", "--", "sh", "-c",
            self.store + """printf a | leasehold checkpoint put
            store b; leasehold checkpoint get
            printf c | leasehold checkpoint put; leasehold checkpoint get
            echo older >out; store d""")
        self.assertEqual((got, self.state()), ("bc", "d"))

    def test_the_later_of_file_and_transaction_wins(self):
        for script, state in (
                ("store a; sleep 2; printf b >out", "b"),
                ("printf c >out; store b", "b"),
                ("store d; printf e >out; store b", "b")):
            leasehold("run", "-q", "job", "--no-afresh", "--state-out=out",
                      "--", "sh", "-c", self.store + script)
            self.assertEqual(self.state(), state, script)

    def test_the_runner_puts_no_file_over_a_late_commit(self):
        # The second delay is longer than the runner waits for the store.
        for seconds in 0.5, 6:
            process, token = self.hold("job", "60s", "--no-afresh",
                                       "--state-out=out")
            Path("out").write_text("older")
            self.sql("begin")
            self.sql.call("checkpoint", "job", token, str(token))
            process.stdin.close()
            time.sleep(seconds)
            self.sql("commit")
            self.assertIn(process.wait(), (0, 69))
            self.assertEqual(self.state(), str(token))

    @unittest.skipIf(SERVER, "the same on every store")
    def test_the_runner_quarantines_no_unit_that_progresses(self):
        self.pool("""n=$(leasehold checkpoint get || true); store "x$n"
                  [ "$n" = xxx ] || exit 1; exit 10""",
                  quarantine={"after": 2})

    @unittest.skipIf(SERVER, "the same on every store")
    def test_the_runner_stops_no_unit_that_progresses(self):
        self.pool("""mkdir started || exit 10
                  for n in $(seq 15); do store $n; sleep 0.2; done; exit 10""",
                  progress={"within": "2s"})
        self.assertEqual(self.state(), "15")

    @unittest.skipIf(SERVER, "the same on every store")
    def test_the_runner_drops_a_delayed_put_that_was_overtaken(self):
        self.pool("""echo a | leasehold checkpoint put
                  echo b | leasehold checkpoint put &
                  sleep 1.5; store c; wait; exit 10""",
                  checkpoint={"min-interval": "3s"})
        self.assertEqual(self.state(), "c")

    @unittest.skipIf(SERVER, "its locks are fair")
    def test_transactions_without_a_gap_cost_no_lease(self):
        process, token = self.hold(ttl="4s")
        self.sql.connection.create_function("work", 1, time.sleep)
        self.sql.connection.executescript(16 * f"""begin immediate;
            select work(0.4);
            insert into leasehold_leases_verify values ('job', {token});
            commit;""")
        process.communicate()
        self.assertEqual(process.returncode, 0)

    @unittest.skipUnless(SERVER, "SQLite has one writer")
    def test_a_long_transaction_costs_no_lease(self):
        ttl, seconds = ("10s", 60) if OPTIONS.full else ("2s", 2.5)
        (own, token), (other, _) = self.hold("job", ttl), self.hold("b", ttl)
        self.sql("begin")
        self.sql("insert into imported values (1)")
        time.sleep(seconds)
        self.sql.call("checkpoint", "job", token, "1")
        self.sql("commit")
        for process in own, other:
            process.communicate()
            self.assertEqual(process.returncode, 0)

    @unittest.skipUnless(SERVER, "SQLite has one writer")
    def test_a_holder_that_is_cut_off_delays_by_one_ttl(self):
        process, token = self.hold(ttl="2s")
        silent = database.Session(self.url)
        silent("begin")
        silent("insert into imported values (1)")
        silent.call("checkpoint", "job", token, "1")
        start = time.monotonic()
        process.kill()
        self.hold()
        if OPTIONS.full:
            print(f"taken over after {time.monotonic() - start:.2f} s")
            self.assertLess(time.monotonic() - start, 2.5)
        self.assertRaises(silent.Error, silent, "commit")
        self.assertEqual(self.sql("select count(*) from imported")[0], 0)

    @unittest.skipUnless(SERVER, "SQLite has no users")
    def test_the_documented_rights_are_enough(self):
        def url_of(user):
            return self.url.replace("lease:lease", f"{user}:{user}")

        admin = self.connect(url_of("admin"))
        if admin.kind == "mysql":
            admin("grant execute on lease.* to pool")
        else:
            admin("create user pool password 'pool'; grant select, insert,"
                  " update, delete on leasehold_leases to pool;"
                  " grant usage on leasehold_leases_seq to pool")
        token = self.hold()[1]
        worker = self.connect(url_of("pool"))
        worker.call("checkpoint", "job", token, "1")
        self.sql("alter table leasehold_leases drop column standing")
        got = subprocess.run([PROGRAM, "schema", "apply", "-s",
                              url_of("pool")], capture_output=True, text=True)
        self.assertEqual(got.returncode, 65)
        self.assertIn("keeps the format of an earlier version", got.stderr)

    @unittest.skipUnless("postgres" in SERVER, "only it renames schemas")
    def test_the_routines_follow_a_renamed_schema(self):
        self.sql("create schema before")
        leasehold("schema", "apply", "-qs", self.url + "?table=before.t")
        self.sql("alter schema before rename to after")
        leasehold("schema", "apply", "-qs", self.url + "?table=after.t")
        self.assertRaisesRegex(self.sql.Error, FENCED, self.sql,
                               "select after.t_verify('job', 1)")

    @unittest.skipUnless(OPTIONS.full and "postgres" in SERVER, "a benchmark")
    def test_a_checkpoint_is_cheap(self):
        token = self.hold()[1]
        times = [], []
        for i in range(4000):
            start = time.perf_counter()
            self.sql("begin")
            self.sql("insert into imported values (?)", i)
            if i % 2:
                self.sql.call("checkpoint", "job", token, str(i))
            self.sql("commit")
            times[i % 2].append(1000 * (time.perf_counter() - start))
        plain, ours = map(statistics.median, times)
        print(f"{plain:.3f} ms without a checkpoint, {ours:.3f} ms with one")
        self.assertLess(ours - plain, 0.2)

    def test_a_guard_refuses_late_writers(self):
        self.sql("alter table imported add column shard varchar(20)")
        text = guard("shard")
        self.pipe(text)
        announce = text.split("deletes:")[1].replace("--", "").replace(
            ":work_id, :token", "?, ?")
        write = "insert into imported (n, shard, fencing_token) values (1,?,?)"
        for values in ("a", 9), ("a", 10), ("a", 10), ("b", 1):
            self.sql(write, *values)
        self.sql(announce, "b", 2)
        for late in ((write, "a", 9), (write, "b", 1), (announce, "a", 9),
                     ("update imported set n = 2, fencing_token = 9",)):
            self.assertRaisesRegex(self.sql.Error, FENCED, self.sql, *late)
        self.assertRaisesRegex(self.sql.Error, UNSET, self.sql,
                               write, "a", None)
        # Each round uses a new store, as after the loss of the old one.
        for name in "first", "second":
            self.sql(write, "a", leasehold(
                "run", "a", "-s", f"sqlite:{name}.db", "--",
                "printenv", "LEASEHOLD_TOKEN").strip())
        self.assertEqual(self.sql("select sum(n) from imported")[0], 6)

    def test_a_guard_refuses_an_update_that_omits_the_token(self):
        self.drop("imported")
        self.sql("create table imported (n int primary key, shard varchar(9))"
                 + ("" if SERVER else " without rowid"))
        self.pipe(guard("shard", "--keep-token"))
        self.sql("insert into imported (n, shard, fencing_token)"
                 " values (1, 'a', 7)")
        omits = "update imported set shard = 'a'"
        self.sql(omits)
        self.assertEqual(self.sql("select fencing_token from imported")[0], 7)
        self.pipe_carelessly(guard("shard"))
        upsert = "insert into imported values (?, 'a', ?) on " + (
            "duplicate key update fencing_token = values(fencing_token)"
            if self.sql.kind == "mysql" else
            "conflict (n) do update set fencing_token = excluded.fencing_token"
        )
        for write in (("update imported set fencing_token = 8",),
                      (upsert, 1, 8), (upsert, 2, 8)):
            self.sql(*write)
            self.assertRaisesRegex(self.sql.Error, UNSET, self.sql, omits)
            self.assertEqual(
                self.sql("select max(fencing_token) from imported")[0], 0)
        self.assertRaisesRegex(self.sql.Error, FENCED, self.sql, upsert, 1, 7)

    @unittest.skipUnless("mysql" in SERVER, "only its triggers have a definer")
    def test_a_guard_whose_definer_is_gone_is_repaired(self):
        admin = self.connect(self.url.replace("lease:lease", "admin:admin"))
        admin("create user gone")
        admin("grant all on lease.* to gone")
        text = leasehold("schema", "guard", "imported", "--work=n", "-qojson")
        for statement in json.loads(text)["statements"]:
            admin(statement.replace("*/ trigger", "*/ definer = gone trigger"))
        admin("drop user gone")
        write = "insert into imported values (1, ?)"
        self.assertRaisesRegex(self.sql.Error, "definer", self.sql, write, 9)
        self.pipe(guard("n"))
        self.sql(write, 9)
        self.assertRaisesRegex(self.sql.Error, FENCED, self.sql, write, 8)

    def test_a_guard_with_a_wrong_column_changes_nothing(self):
        self.assertIn("typo", self.pipe_carelessly(guard("typo")))
        self.sql("insert into imported values (1)")
        self.pipe(guard("n"))
        write = "insert into imported (n, fencing_token) values (1, ?)"
        self.sql(write, 9)
        self.assertRaisesRegex(self.sql.Error, FENCED, self.sql, write, 8)

    @unittest.skipUnless(SERVER, "SQLite has neither")
    def test_a_guard_holds_with_any_search_path_or_character_set(self):
        is_mysql = self.sql.kind == "mysql"
        self.sql("alter table imported add column shard varchar(20)"
                 + (" character set latin1" if is_mysql else ""))
        self.pipe(guard("shard") * 2)
        self.sql("insert into imported_fence values ('ü', 9)")
        if not is_mysql:
            self.sql("create temporary table imported_fence"
                     " (like imported_fence including all)")
        self.assertRaisesRegex(self.sql.Error, FENCED, self.sql,
                               "insert into imported values (1, 'ü', 8)")

    @unittest.skipIf(SERVER, "needs no store")
    def test_bad_names_are_refused(self):
        for words in (["guard", "a;b", "--work=c"],
                      ["guard", "a", "--work=c'"],
                      ["guard", "a", "--work=c", "--dialect=redis"],
                      ["print", "--transaction", "-s", "memory:"]):
            got = subprocess.run([PROGRAM, "schema", *words],
                                 capture_output=True)
            self.assertEqual((got.returncode, got.stdout), (64, b""))


if __name__ == "__main__":
    unittest.main(argv=["run.py", *REST], warnings="ignore")
