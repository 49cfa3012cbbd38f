#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""What a guard does with deletes, and with changes of a row's work ID.

    guarded_deletes.py BUILD-FOLDER [ARGUMENT OF UNITTEST...]

Uses the server of the wrapper in tests/support that runs it, or else SQLite.
"""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import database

PROGRAM = Path(sys.argv[1], "apps/leasehold").resolve()
OLD_GUARDS = Path(__file__).resolve().parent / "guard-0.6"
SERVER = (os.getenv("LEASEHOLD_TEST_POSTGRES")
          or os.getenv("LEASEHOLD_TEST_MYSQL") or "")
IS_POSTGRES, IS_MYSQL = (SERVER.startswith(x) for x in ("postgres", "mysql"))
FENCED = "superseded or released"
UNSHOWN = ("first show its token" if SERVER else
           "minus the lease token|delete the row and insert it again")
WRITE = "insert into imported (n, shard, fencing_token) values (?, ?, ?)"
DELETE = "delete from imported where n = ?"
MOVE = "update imported set shard = ?, fencing_token = ? where n = ?"
#: How a client of SQLite deletes.
NEGATE = "update imported set fencing_token = -? where n = ?"
#: The statement that version 0.6 has printed.
OLD_SHOW = "insert into imported_fence " + (
    "values (?, ?) on duplicate key update token = values(token)" if IS_MYSQL
    else "as f values (?, ?) on conflict (work_id)"
    " do update set token = excluded.token where f.token <> excluded.token")
#: Makes a session fail instead of waiting for a lock.
NO_WAIT = ("set lock_timeout = 1000" if IS_POSTGRES else
           "set innodb_lock_wait_timeout = 1")

on_servers = unittest.skipUnless(SERVER, "SQLite's deletes carry their token")
on_postgres = unittest.skipUnless(IS_POSTGRES, "only PostgreSQL can")
on_sqlite = unittest.skipIf(SERVER, "only SQLite needs it")


class Deletes(unittest.TestCase):
    """Rows 1 and 2 belong to unit a with token 8, and row 3 to unit b with the
    same token. Rows 4 and 5 are older than the guard, and 5 has no work ID."""

    options: tuple[str, ...] = ()

    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.url = SERVER or f"sqlite:{folder}/data.db"
        self.sql = self.connect()
        self.make_table()

    def make_table(self, more="", *statements):
        self.drop()
        self.addCleanup(self.drop)
        self.sql("create table imported (n int primary key, shard varchar(9))"
                 + (more if SERVER else " without rowid"))
        for statement in statements:
            self.sql(statement)
        self.sql("insert into imported values (4, 'c'), (5, null)")
        self.apply()
        for row in (1, "a", 8), (2, "a", 8), (3, "b", 8):
            self.sql(WRITE, *row)

    def roll_back(self):
        if SERVER or self.sql.connection.in_transaction:
            self.sql("rollback")

    def drop(self):
        self.roll_back()
        for table in "imported", "imported_fence", "parents":
            self.sql(f"drop table if exists {table}")

    def connect(self):
        session = database.Session(self.url)
        self.addCleanup(session.connection.close)
        return session

    def pipe(self, text, is_admin=IS_MYSQL):
        """On MySQL, the triggers' definer must read the performance schema."""
        client = [x for x in database.client(self.url) if x != "-bail"]
        got = subprocess.run(client + ["-uadmin", "-padmin"] * is_admin,
                             input=text, text=True, capture_output=True)
        if SERVER or "duplicate column name" not in got.stderr:
            self.assertEqual(got.returncode, 0, got.stderr)

    def apply(self, is_admin=IS_MYSQL):
        text = subprocess.check_output(
            [PROGRAM, "schema", "guard", "imported", "--work=shard",
             "--dialect", self.sql.kind, *self.options], text=True)
        self.pipe(text, is_admin)
        self.show = text.split("deletes:")[1].replace("--", "").replace(
            ":work_id, :token", "?, ?")

    def begin(self, *units):
        self.sql("begin")
        for unit in units:
            self.sql(self.show, unit, 8)

    def delete(self, n, unit, token=8):
        """Deletes a row as the manual says."""
        if not SERVER:
            self.sql(NEGATE, token, n)
            return
        self.sql("begin")
        self.sql(self.show, unit, token)
        self.sql(DELETE, n)
        self.sql("commit")

    def refused(self, *statement, text=UNSHOWN, sql=None):
        sql = sql or self.sql
        self.assertRaisesRegex(sql.Error, text, sql, *statement)
        if SERVER:
            sql("rollback")

    def rows(self):
        cursor = self.sql.connection.cursor()
        cursor.execute("select n, shard from imported order by n")
        return " ".join(f"{n}{shard or ''}" for n, shard in cursor.fetchall())

    # contract 555
    def test_a_delete_needs_the_highest_token(self):
        for text in "delete from imported", "delete from imported where n = 1":
            self.refused(text)
        if IS_MYSQL:
            self.refused("delete ignore from imported")
        with self.assertRaisesRegex(self.sql.Error, FENCED):
            self.delete(1, "a", 7)
        self.roll_back()
        self.refused(DELETE, 1)
        self.delete(2, "a", 9)
        self.refused(WRITE, 6, "a", 8, text=FENCED)
        self.assertEqual(self.rows(), "1a 3b 4c 5")

    def test_a_change_of_the_work_id_needs_both_tokens(self):
        self.refused(MOVE, "b", 8, 1)
        self.refused(MOVE, "A", 8, 1)
        if SERVER:
            self.begin("b")
            self.refused(MOVE, "b", 8, 1)
            self.begin("a")
            self.refused(MOVE, "b", 7, 1, text=FENCED)
            self.begin("a")
            self.sql(MOVE, "b", 8, 1)
            self.sql("commit")
        self.sql(MOVE, "a", 8, 2)
        self.assertEqual(self.rows(), f"1{'b' if SERVER else 'a'} 2a 3b 4c 5")

    def test_an_older_row_is_guarded_if_it_has_a_work_id(self):
        self.refused(DELETE, 4)
        self.delete(4, "c")
        self.sql(DELETE, 5)
        self.assertEqual(self.rows(), "1a 2a 3b")

    def test_any_unit_may_take_a_row_without_a_work_id(self):
        self.sql(MOVE, "a", 8, 5)
        self.refused(DELETE, 5)

    def test_an_upsert_takes_no_row_of_another_unit(self):
        upsert = WRITE + (
            " on duplicate key update shard = values(shard),"
            " fencing_token = values(fencing_token)" if IS_MYSQL else
            " on conflict (n) do update set shard = excluded.shard,"
            " fencing_token = excluded.fencing_token")
        self.sql(upsert, 1, "a", 8)
        self.refused(upsert, 1, "b", 8)

    @unittest.skipIf(IS_POSTGRES, "it has no REPLACE")
    def test_replace_takes_no_row_of_another_unit(self):
        replace = WRITE.replace("insert", "replace")
        self.sql(replace, 1, "a", 8)
        self.refused(DELETE, 1)
        if not SERVER:
            self.sql("pragma recursive_triggers = on")
            self.delete(2, "a")
        self.refused(replace, 1, "b", 8)

    def test_a_write_shows_no_token(self):
        self.begin()
        self.sql(WRITE, 6, "a", 9)
        self.sql(MOVE, "a", 9, 1)
        self.refused(DELETE, 1)

    def test_a_shown_token_ends_with_its_transaction(self):
        for end in "commit", "rollback":
            for is_explicit in False, True:
                self.begin("a")
                self.sql(end)
                if is_explicit:
                    self.begin()
                self.refused(DELETE, 1)
        self.sql(self.show, "a", 8)
        self.refused(DELETE, 1)
        self.begin()
        self.sql("savepoint earlier")
        self.sql(self.show, "a", 8)
        self.sql("rollback to savepoint earlier")
        self.refused(DELETE, 1)

    @unittest.skipUnless(IS_MYSQL, "only its sessions turn autocommit off")
    def test_a_shown_token_ends_also_without_begin(self):
        self.sql("set autocommit = 0")
        self.sql(self.show, "a", 8)
        self.sql(DELETE, 1)
        self.sql("commit")
        self.refused(DELETE, 2)

    @unittest.skipUnless(IS_MYSQL, "only it counts transactions")
    def test_a_shown_token_ends_when_a_pool_resets_the_session(self):
        def reset():  # PyMySQL has no call for COM_RESET_CONNECTION.
            self.sql.connection._execute_command(0x1f, "")
            self.sql.connection._read_ok_packet()

        reset()
        self.delete(1, "a")
        reset()
        self.begin()
        self.refused(DELETE, 2)

    @on_servers
    def test_a_shown_token_serves_no_other_session(self):
        first, second = self.connect(), self.connect()
        first("begin")
        first(self.show, "a", 8)
        if IS_POSTGRES:
            self.refused(DELETE, 1, sql=second)
        first("commit")
        second("begin")
        self.refused(DELETE, 1, sql=second)

    @on_servers
    def test_a_transaction_deletes_from_the_units_that_it_has_shown(self):
        self.begin("a")
        self.refused(DELETE, 3)
        self.begin("a", "b", *map(str, range(300)))
        self.sql("delete from imported where n < 4")
        self.sql("commit")
        self.assertEqual(self.rows(), "4c 5")

    @on_servers
    def test_a_successor_cannot_write_between_showing_and_deleting(self):
        successor = self.connect()
        successor(NO_WAIT)
        self.begin("a")
        self.refused(WRITE, 6, "a", 9, text="timeout", sql=successor)
        self.sql("commit")
        successor(WRITE, 6, "a", 9)
        self.refused(DELETE, 6)

    @on_servers
    def test_a_repeated_write_locks_its_unit_and_is_checked_again(self):
        successor = self.connect()
        successor(NO_WAIT)
        self.begin()
        self.sql(WRITE, 6, "b", 8)
        self.refused(WRITE, 7, "b", 9, text="timeout", sql=successor)
        self.sql("commit")
        self.begin()
        self.rows()  # takes a snapshot under repeatable read
        successor(WRITE, 7, "b", 9)
        self.refused(WRITE, 8, "b", 8, text=FENCED)

    @on_postgres
    def test_serializable_first_writes_of_two_units_both_commit(self):
        sessions = self.connect(), self.connect()
        for n, sql in enumerate(sessions, 6):
            sql("begin isolation level serializable")
            sql(WRITE, n, str(n), 8)
        for sql in sessions:
            sql("commit")

    @unittest.skipUnless(IS_MYSQL, "only its triggers need a further right")
    def test_without_the_performance_schema_a_successor_ends_a_token(self):
        # If it is off, the administrator's triggers cannot read it either.
        self.apply(is_admin=not self.sql("select @@performance_schema")[0])
        self.refused(DELETE, 1)
        self.delete(1, "a")
        self.refused(DELETE, 2, sql=self.connect())
        self.connect()(WRITE, 6, "a", 9)
        self.refused(DELETE, 6)
        # The two holders share a connection, and the old one ignores an error.
        self.delete(6, "a", 9)
        self.begin()
        self.assertRaisesRegex(self.sql.Error, FENCED,
                               self.sql, self.show, "a", 8)
        self.refused(DELETE, 2)

    @unittest.skipIf(IS_MYSQL, "its cascades fire no triggers")
    def test_a_cascade_is_a_delete(self):
        self.drop()
        self.sql("create table parents (n int primary key)")
        self.sql("create table imported (n int references parents"
                 " on delete cascade, shard text)")
        self.apply()
        self.sql("insert into parents values (1)")
        self.sql(WRITE, 1, "a", 8)
        if not SERVER:
            self.sql("pragma foreign_keys = on")
        self.refused("delete from parents")
        if SERVER:
            self.begin("a")
            self.sql("delete from parents")
            self.assertEqual(self.rows(), "")

    @on_postgres
    def test_merge_and_truncate_are_checked(self):
        merge = ("merge into imported using (values (1)) v (n)"
                 " on imported.n = v.n when matched then ")
        self.refused(merge + "delete")
        self.refused(merge + "update set shard = 'b', fencing_token = 8")
        self.refused("truncate imported", text="use DELETE")
        self.begin("a")
        self.sql(merge + "delete")

    @on_postgres
    def test_partitions_are_guarded_and_a_row_moves_between_them(self):
        self.make_table(
            " partition by range (n)",
            "create table low partition of imported"
            " for values from (0) to (9)",
            "create table high partition of imported default")
        self.sql("update imported set n = n + 10, fencing_token = 8"
                 " where shard = 'a'")
        self.refused("update imported set n = 1, shard = 'b',"
                     " fencing_token = 8 where n = 11")
        self.refused("delete from high")
        self.refused("truncate high", text="use DELETE")
        self.delete(11, "a")
        self.assertEqual(self.rows(), "3b 4c 5 12a")

    @on_postgres
    def test_a_token_serves_no_table_of_the_same_name(self):
        self.sql("create schema tenant create table imported (shard text)")
        self.addCleanup(self.sql, "drop schema tenant cascade")
        self.pipe("set search_path = tenant;" + subprocess.check_output(
            [PROGRAM, "schema", "guard", "imported", "--work=shard",
             "--dialect=postgresql"], text=True))
        self.sql("insert into tenant.imported values ('a', 8)")
        self.begin("a")
        self.refused("delete from tenant.imported")

    @on_sqlite
    def test_one_update_deletes_the_rows_of_several_units(self):
        self.sql("update imported set fencing_token = -8 where n < 4")
        self.assertEqual(self.rows(), "4c 5")

    @on_sqlite
    def test_the_work_of_a_delete_is_linear(self):
        def steps(rows):
            for n in range(10, 10 + rows):
                self.sql(WRITE, n, "a", 8)
            calls = []
            self.sql.connection.set_progress_handler(
                lambda: calls.append(1), 100)
            self.sql("update imported set fencing_token = -8 where n >= 10")
            return len(calls)

        self.sql("begin")
        self.assertLess(steps(1000), 11 * steps(100))

    def test_a_guard_of_the_last_release_is_upgraded(self):
        self.drop()
        self.sql("create table imported (n int, shard varchar(9))")
        self.pipe((OLD_GUARDS / f"{self.sql.kind}.sql").read_text())
        for n in 1, 2:
            self.sql(WRITE, n, "a", 8)
        self.apply()
        self.refused(DELETE, 1)
        self.refused(OLD_SHOW, "a", 7, text=FENCED)
        self.show = OLD_SHOW
        self.delete(1, "a")
        self.assertEqual(self.rows(), "2a")

    def test_a_restored_guard_works_as_before(self):
        self.delete(1, "a")
        client = database.client(self.url)
        tables = "imported", "imported_fence"
        if IS_POSTGRES:
            command = [os.environ["LEASEHOLD_TEST_POSTGRES_SERVER"], "tool",
                       "pg_dump", *(f"-t{x}" for x in tables), self.url]
        elif IS_MYSQL:
            command = ["mariadb-dump", *client[1:-3], "-uadmin", "-padmin",
                       "lease", *tables]
        else:
            command = [*client, ".dump"]
        dump = subprocess.check_output(command, text=True)
        self.drop()
        self.pipe(dump)
        self.refused(DELETE, 2)
        self.refused(WRITE, 6, "a", 7, text=FENCED)
        self.delete(2, "a")
        self.assertEqual(self.rows(), "3b 4c 5")


class DeletesWithKeptTokens(Deletes):
    options = ("--keep-token",)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], warnings="ignore")
