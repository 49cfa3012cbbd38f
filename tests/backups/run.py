# SPDX-License-Identifier: Apache-2.0
"""run.py PROGRAM STORE [TEST...]: the commands of docs/guides/backups.md work.

Run it inside the STORE's server from tests/support.
"""

import glob
import json
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path
from urllib.parse import urlsplit

TESTS = Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS / "apps/program"))

import worlds  # noqa: E402
from readers import blocks_in, text_of  # noqa: E402
from scene import Scene, sections  # noqa: E402

NIGHT = "Keep a finished night from running again"


def setting(name):
    return os.environ[f"LEASEHOLD_TEST_{name}"]


def server(kind, verb):
    subprocess.run([setting(f"{kind}_SERVER"), verb], check=True)


def sql_in(page):
    """The page's first block of SQL."""
    return next(x.text for x in blocks_in(text_of(f"docs/{page}.md"))
                if x.language == "sql")


def output_of(*words, given="", env=None):
    return subprocess.run(words, input=given, env=env, text=True, check=True,
                          stdout=subprocess.PIPE).stdout.strip()


def psql(url, text):
    return output_of("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", url, given=text)


class Postgres(Scene):
    section = "PostgreSQL"
    tools = {"pg_dump": "postgresql-client-[0-9][0-9]"}
    stream = "leases.dump"
    has_routines = True

    def create(self, admin):
        """Creates an empty database, and the roles of the guides."""
        psql(admin, """set client_min_messages = warning;
            drop database if exists leases with (force);
            drop role if exists leasehold, pool;"""
             + sql_in("guides/production"))
        self.port = urlsplit(admin).port
        self.admin, self.owner, self.worker = (
            f"postgresql://{x}@127.0.0.1:{self.port}/leases"
            for x in ("admin:admin", "leasehold:secret", "pool:secret"))
        role, self.grants = sql_in("guides/stores").split("\n", 1)
        psql(admin, role)
        self.export(direct=self.owner)

    def set_up(self):
        self.create(setting("POSTGRES_ADMIN"))
        self.use(self.owner + "?wake=poll&history=10", self.worker)
        self.reader.type("leasehold schema apply")
        psql(self.admin, self.grants)

    def restore(self, is_lost):
        if is_lost:
            self.create(setting("POSTGRES_ADMIN"))
        super().restore(is_lost)

    def check_database(self):
        if self.has_routines:
            self.assertIn("leasehold_leases_checkpoint",
                          psql(self.worker, r"\df"))

    def test_a_backup_costs_no_lease_and_a_restore_repeats_no_token(self):
        self.set_up()
        self.play()

    def test_the_same_holds_through_soci(self):
        self.create(setting("POSTGRES_ADMIN"))
        self.has_routines = False
        self.use(f"soci:postgresql://host=127.0.0.1 "
                 f"port={self.port} dbname=leases user=leasehold "
                 "password=secret")
        self.call("schema", "apply")
        self.play()

    def test_twenty_backups_leave_a_fleet_behind_a_pooler_alone(self):
        pooled = self.serve("POSTGRES", TESTS / "support/transaction_pooler")
        self.use(pooled + "?history=5")
        self.export(direct=setting("POSTGRES"))
        self.call("schema", "apply")
        self.start_fleet()
        for _ in range(20):
            self.reader.follow(sections()[self.section][0])
            self.draw_tokens()
        self.expect_no_loss()
        self.stop_fleet()
        for member in self.fleet:
            self.assertEqual(member.having("checkpoint_refused"), [])

    def test_an_empty_search_path_behind_a_pooler_is_named(self):
        pooled = self.serve("POSTGRES", TESTS / "support/transaction_pooler")
        self.use(pooled + "?table=hidden")
        psql(pooled, "set search_path = ''")
        for words in "schema check", "list", "after-restore", "run w -- true":
            self.assertIn("search_path", self.world.run(*words.split()).err)

    def serve(self, name, *wrapper):
        """Starts a server, which ends with its input. Returns its URL from the
        setting `name`."""
        process = self.enterContext(subprocess.Popen(
            [*wrapper, "sh", "-c", f'echo "$LEASEHOLD_TEST_{name}"; cat'],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        url = process.stdout.readline().strip()
        self.assertTrue(url, "The test's server did not start.")
        return url

    def test_a_restart_and_logical_replication_repeat_no_token(self):
        new_server = self.serve("POSTGRES_ADMIN", setting("POSTGRES_SERVER"),
                                "run")
        self.set_up()
        self.fill()
        self.start_fleet()
        psql(self.admin, "alter system set wal_level = logical")
        server("POSTGRES", "stop")
        server("POSTGRES", "start")
        self.await_work()
        self.draw_tokens()
        self.export(old=self.admin)
        self.create(new_server)
        self.export(new=self.admin, LEASEHOLD_STORE=self.owner)
        start, switch = sections()["Upgrade the server"]
        self.reader.follow(start)
        self.await_work()
        self.draw_tokens()
        self.stop_fleet()
        self.reader.follow(switch)
        psql(self.admin, self.grants)
        self.use(self.owner, self.worker)
        self.check_database()
        self.resume(self.progress(), self.progress())
        self.stop_fleet()


class Mariadb(Scene):
    section = "MariaDB and MySQL"
    tools = {"mariadb": "mariadb-client-core",
             "mariadb-dump": "mariadb-client"}
    stream = "leases.sql"
    routines = 0

    def sql(self, text):
        return output_of("mariadb", "--no-defaults", "-N", "-h", "127.0.0.1",
                         f"-P{self.port}", "-uadmin", "-padmin", given=text)

    def create(self):
        self.sql("""drop database if exists leases;
            drop user if exists leasehold_owner, pool;"""
                 + sql_in("reference/stores").replace("...", "secret"))

    def setUp(self):
        super().setUp()
        self.port = urlsplit(setting("MYSQL")).port
        self.reader.addresses["db.internal"] = f"127.0.0.1 -P {self.port}"
        self.world.write(".my.cnf", "[client]\npassword=secret\n", 0o600)
        self.export(HOME=self.world.folder)
        self.create()

    def restore(self, is_lost):
        if is_lost:
            self.create()
        super().restore(is_lost)

    def count_routines(self):
        return int(self.sql("select count(*) from information_schema.routines"
                            " where routine_schema = 'leases'"))

    def check_database(self):
        self.assertEqual(self.count_routines(), self.routines)

    def test_a_backup_costs_no_lease_and_a_restore_repeats_no_token(self):
        self.use(*(f"mysql://{x}:secret@127.0.0.1:{self.port}/leases"
                   for x in ("leasehold_owner", "pool")))
        self.reader.type("leasehold schema apply")
        self.routines = self.count_routines()
        self.assertGreater(self.routines, 0)
        self.play()

    def test_the_same_holds_through_soci(self):
        self.use(f"soci:mysql://host=127.0.0.1 port={self.port} db=leases "
                 "user=leasehold_owner password=secret")
        self.call("schema", "apply")
        self.play()


class Sqlite(Scene):
    section = "SQLite"
    tools = {"sqlite3": "sqlite3"}

    def restore(self, is_lost):
        if is_lost:
            self.world.write("leases.db", "damaged", 0o600)
        else:
            # A crash leaves a write-ahead log.
            self.reader.type("""
                sqlite3 leases.db 'pragma journal_mode = wal' \\
                  'delete from leasehold_leases' \\
                  '.system kill -KILL $PPID'    # exits with 137
                test -s leases.db-wal""")
        super().restore(is_lost)

    def play_on(self, url):
        self.use(url + self.world.path("leases.db"))
        self.call("schema", "apply")
        self.play()
        self.assertEqual(os.stat(self.world.path("backup.db")).st_mode & 0o77,
                         0)

    def test_a_backup_costs_no_lease_and_a_restore_repeats_no_token(self):
        self.play_on("sqlite://")

    def test_the_same_holds_through_soci(self):
        self.play_on("soci:sqlite3://db=")

    def test_a_night_that_is_marked_does_not_run_again(self):
        self.use(self.world.url)
        library, = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        job = self.world.script('echo "$LEASEHOLD_WORK_ID" >>"$OUT/runs"')
        config = self.world.config(
            command=[job], work=["invoices", "unmarked"],
            pool={"schedule": "0 2 * * *", "afresh": True})

        def clock(hour):
            return {"LD_PRELOAD": library, "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                    "FAKETIME": f"@2027-03-01 {hour}:00:00", "TZ": "UTC"}

        def run_pool(hour):
            def waits(unit):
                told = self.world.run("check", unit, env=clock(hour)).out
                records = self.world.run("export", env=clock(hour)).out
                return "due in" in told and re.search(
                    f'"work_id":"{unit}".*standing=', records)
            self.fleet = [self.world.pool(config, env=clock(hour))]
            self.until(lambda: waits("invoices") and waits("unmarked"))
            self.stop_fleet()
        run_pool(1)
        self.back_up()
        run_pool(3)
        super().restore(False)
        self.export(**clock(4))
        for section in "Restore a backup", NIGHT:
            self.reader.follow(*sections()[section])
        run_pool(5)
        self.assertEqual(sorted(self.world.lines("runs")),
                         ["invoices", "unmarked", "unmarked"])

    def test_the_guide_has_no_block_that_these_tests_leave_out(self):
        expected = {x.section: 2 for x in STORES.values()}
        expected |= {"Restore a backup": 1, "Upgrade the server": 2, NIGHT: 1}
        self.assertEqual({x: len(y) for x, y in sections().items() if y},
                         expected)


class Redis(Scene):
    section = "Redis"
    tools = {"redis-cli": "redis-tools"}

    def restore(self, is_lost):
        server("REDIS", "stop")
        if is_lost:
            shutil.rmtree(Path(setting("REDIS_FOLDER"), "appendonlydir"))
        super().restore(is_lost)
        server("REDIS", "start")

    def test_a_backup_costs_no_lease_and_a_restore_repeats_no_token(self):
        url = urlsplit(setting("REDIS"))
        self.reader.addresses |= {"db.internal": f"127.0.0.1 -p {url.port}",
                                  "/var/lib/redis": setting("REDIS_FOLDER")}
        self.export(REDISCLI_AUTH=url.password)
        # Without this, the backup first waits five seconds for other replicas.
        self.reader.type(f"redis-cli -h 127.0.0.1 -p {url.port} "
                         "config set repl-diskless-sync-delay 0")
        self.use(setting("REDIS"))
        self.play()


class Etcd(Scene):
    section = "etcd"

    def restore(self, is_lost):
        server("ETCD", "stop")
        shutil.rmtree(self.data)
        super().restore(is_lost)
        server("ETCD", "start")

    def test_a_backup_costs_no_lease_and_a_restore_repeats_no_token(self):
        folder = Path(setting("ETCD_FOLDER"))
        _, (member,) = json.loads((folder / "plan").read_text())
        name, peer = member["name"], f"http://127.0.0.1:{member['called']}"
        self.data = folder / f"{name}.etcd"
        self.reader.addresses["db.internal:2379"] = (
            f"127.0.0.1:{member['client']}")
        self.export(ETCDCTL_USER="root:root", ETCDCTL_DIAL_TIMEOUT="1m",
                    ETCD_DATA_DIR=self.data, ETCD_NAME=name,
                    ETCD_INITIAL_CLUSTER=f"{name}={peer}",
                    ETCD_INITIAL_ADVERTISE_PEER_URLS=peer)
        self.use(setting("ETCD"))
        self.play()


class Firebird(Scene):
    section = "Firebird and other SOCI stores"
    tools = {"gbak": "firebird[0-9].0-utils"}
    stream = "leases.fbk"

    def restore(self, is_lost):
        if is_lost:
            os.remove(self.file)
        super().restore(is_lost)

    def test_a_backup_costs_no_lease_and_a_restore_repeats_no_token(self):
        # Use a second database. The server's own one holds its user accounts,
        # so a restore cannot replace it.
        folder = setting("FIREBIRD_FOLDER")
        self.file = f"{folder}/leases.fdb"
        service = f"127.0.0.1/{urlsplit(setting('FIREBIRD')).port}:{self.file}"
        files = {"FIREBIRD": folder, "FIREBIRD_LOCK": f"{folder}/lock"}
        server("FIREBIRD", "stop")
        output_of("isql-fb", "-b", "-q", "-user", "sysdba", "lease",
                  given="grant create database to user lease; commit;",
                  env=os.environ | files)
        server("FIREBIRD", "start")
        self.export(ISC_USER="lease", ISC_PASSWORD="lease")
        self.reader.type(
            f"echo \"create database '{service}';\" | isql-fb -b -q")
        self.reader.addresses["db.internal:leases"] = service
        self.use(f"soci:firebird://service={service} user=lease "
                 "password=lease")
        self.call("schema", "apply")
        self.play()


STORES = {x.__name__.lower(): x
          for x in (Postgres, Mariadb, Sqlite, Redis, Etcd, Firebird)}


def main(program, store, *tests):
    worlds.PROGRAM = os.path.realpath(program)
    case = STORES[store]
    for tool, package in case.tools.items():
        if not shutil.which(tool):
            return subprocess.call(
                [TESTS / "support/missing_server", tool, package])
    names = [f"{case.__name__}.{x}" for x in tests] or [case.__name__]
    return unittest.main(argv=[sys.argv[0], "-v", *names])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
