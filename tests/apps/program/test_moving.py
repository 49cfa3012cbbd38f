# SPDX-License-Identifier: Apache-2.0
"""The samples in docs/moving run as printed.

SQL on their tables stands in for the Go libraries, and a script for Consul.
"""

import fcntl
import os
import re
import shlex
import subprocess

import worlds
from test_readme import samples

PAGES = "worklease", "distributed-lock", "flock", "consul-lock", "shedlock"

#: Replaces a checkpoint that it finds, and exits with $CODE.
WORK = """echo ran >>"$OUT/runs"
if [ -n "$LEASEHOLD_STATE" ]; then
  state=$(cat "$LEASEHOLD_STATE")
  echo "$LEASEHOLD_PRIOR_HOLDER $LEASEHOLD_PRIOR_EXIT $state"
  printf new | leasehold checkpoint put || exit
fi
exit "${CODE:-0}"
"""

LOCK_TABLE = """
  create table distributed_locks (
    lock_key text primary key, owner_token text not null,
    expires_at bigint not null)"""

WORKLEASE_TABLE = """
  create sequence worklease_fencing_seq;
  create table worklease_leases (
    work_id text primary key, holder_id text not null,
    fencing_token bigint not null default nextval('worklease_fencing_seq'),
    expires_at timestamptz not null, checkpoint bytea, exit_mode text,
    prev_exit_mode text not null default 'none', prev_holder_id text,
    acquired_at timestamptz not null default now(),
    updated_at timestamptz not null default now())"""


def blocks(page, language="sh"):
    return samples(f"docs/moving/{page}.md", language)


def promised(line):
    """The exit codes that the comment of a line names."""
    comment = line.partition("# ")[2]
    return [int(x) for x in re.findall(r"with (\d+)", comment)]


class Page(worlds.ProgramTest):
    def setUp(self):
        super().setUp()
        for name in "export.sh", "report.sh", "send-invoices":
            self.world.script(WORK, name)
        self.env = self.world.environment({
            "LEASEHOLD_STORE": self.world.url,
            "DATABASE_URL": self.world.url.partition("?")[0]})
        self.env["PATH"] = self.world.folder + ":" + self.env["PATH"]

    def start(self, text, **env):
        return self.world.spawn(
            ["sh", "-ec", text], cwd=self.world.folder, text=True,
            env={**self.env, **env}, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def end(self, process, code=0):
        out, err = process.communicate(timeout=20 * worlds.PATIENCE)
        self.assertEqual(process.returncode, code, f"{process.args}\n{err}")
        return out

    def shell(self, text, code=0, **env):
        return self.end(self.start(text, **env), code)

    def hold(self, name):
        """Holds a lock until `end` closes the standard input of the returned
        process."""
        holder = self.start(f"leasehold lock --ttl 1h {name} -- "
                            "sh -c 'echo held; cat'")
        self.assertEqual(holder.stdout.readline(), "held\n")
        return holder

    def hold_file(self):
        """Holds a file lock until the returned file is closed or unlocked."""
        file = open(self.world.path("nightly.lock"), "w")
        self.addCleanup(file.close)
        fcntl.flock(file, fcntl.LOCK_EX)
        return file

    def runs(self):
        return len(self.world.lines("runs"))

    def await_waiting(self, process):
        self.assertIn("waiting", process.stderr.readline(), process.args)

    def compare(self, page, name):
        """Runs the lines under "Side by side", first with the lock free and
        then with it held."""
        lines = [x for x in blocks(page)[0].splitlines()
                 if x and not x.startswith("consul ")]
        for line in lines:
            self.shell(line, 7, CODE="7")
        self.assertEqual(self.runs(), len(lines))
        holder, file = self.hold(name), self.hold_file()
        started = [(x, self.start(x)) for x in lines]
        for line, process in started:
            if promised(line):
                self.end(process, *promised(line))
            elif line.startswith("leasehold "):
                self.await_waiting(process)
        self.assertEqual(self.runs(), len(lines))
        self.end(holder)
        fcntl.flock(file, fcntl.LOCK_UN)
        waiters = [x for line, x in started if not promised(line)]
        for process in waiters:
            self.end(process)
        self.assertEqual(self.runs(), len(lines) + len(waiters))


class Flock(Page):
    def test_old_and_new_lines_end_as_their_comments_say(self):
        self.compare("flock", "nightly")

    def test_the_nested_line_yields_to_either_lock(self):
        _, nested = blocks("flock")
        file = self.hold_file()
        self.shell(nested, 1)
        fcntl.flock(file, fcntl.LOCK_UN)
        holder = self.hold("nightly")
        self.shell(nested, 75)
        self.end(holder)
        self.shell(nested)
        self.assertEqual(self.runs(), 1)
        os.remove(self.world.path("export.sh"))
        self.shell(nested, 127)


class Consul(Page):
    def test_the_new_lines_end_as_their_comments_say(self):
        self.compare("consul-lock", "jobs/nightly")

    def test_the_nested_line_waits_for_the_new_lock(self):
        _, nested = blocks("consul-lock")
        self.world.script('shift 4; exec "$@"\n', "consul")
        holder = self.hold("jobs/nightly")
        waiter = self.start(nested)
        self.await_waiting(waiter)
        self.assertEqual(self.runs(), 0)
        self.end(holder)
        self.end(waiter)
        self.assertEqual(self.runs(), 1)


class ShedLock(Page):
    def test_java_and_cron_share_one_success_per_period(self):
        cron, = blocks("shedlock")
        call = blocks("shedlock", "java")[1].partition(".inheritIO")[0]
        java = shlex.join(re.findall(r'"(.*?)"', call))
        holder = self.hold("report")
        self.shell(cron)
        self.shell(java)
        self.assertEqual(self.runs(), 0)
        self.end(holder)
        self.shell(cron, 7, CODE="7")
        self.shell(java)
        self.assertEqual(self.runs(), 2)
        self.assertIn("succeeded", self.shell("leasehold history report"))
        self.shell(cron)
        self.shell(java)
        self.assertEqual(self.runs(), 2)


class DistributedLock(Page):
    def test_a_row_of_the_library_keeps_both_forms_out(self):
        sample, nested = blocks("distributed-lock")
        export, check, lock = sample.splitlines()
        fits, missing = promised(check)
        self.world.sql("create table invoices (number integer)")
        self.shell(f"{export}\n{check}", missing)
        self.world.sql(LOCK_TABLE)
        self.shell(f"{export}\n{check}", fits)
        self.world.sql("insert into distributed_locks "
                       f"values ('nightly', 'gopher', {2 ** 52})")
        self.shell(sample, *promised(lock))
        self.assertIn("gopher", self.shell(f"{export}\nleasehold list"))
        waiter = self.start(nested.replace("\n", " >/dev/null 2>&1\n", 1))
        self.await_waiting(waiter)
        self.assertEqual(self.runs(), 0)
        self.world.sql("delete from distributed_locks")
        self.end(waiter)
        self.shell(sample)
        self.assertEqual(self.runs(), 2)


class Worklease(Page):
    stores = ("postgres",)

    def test_a_checkpoint_passes_through_the_table_and_its_upgrade(self):
        [sample], [upgrade] = blocks("worklease"), blocks("worklease", "sql")
        export, check, run = sample.splitlines()
        fits, too_old = promised(check)
        periodic = (f"{export}\nleasehold run invoices --at-most-every 1ms "
                    "--no-afresh -- ./send-invoices")
        self.world.sql(WORKLEASE_TABLE)
        self.addCleanup(self.world.sql, "drop table worklease_leases; "
                        "drop sequence worklease_fencing_seq cascade")
        self.world.sql("alter table worklease_leases drop exit_mode")
        self.shell(f"{export}\n{check}", too_old)
        self.world.sql("alter table worklease_leases add exit_mode text")
        self.shell(f"{export}\n{check}", fits)
        self.world.sql("insert into worklease_leases (work_id, holder_id, "
                       "expires_at, checkpoint) values "
                       "('invoices', 'gopher', now() + interval '1h', 'old')")
        self.shell(sample, *promised(run))
        self.world.sql("update worklease_leases set exit_mode = 'finished', "
                       "expires_at = now() - interval '1ms'")
        self.assertIn("gopher finished old\n", self.shell(sample))
        self.shell(periodic, 65)
        self.world.sql(upgrade)
        self.shell(f"{export}\nleasehold schema apply")
        self.assertIn(" finished new\n", self.shell(periodic))


class Cpp(worlds.ProgramTest):
    def test_the_samples_compile(self):
        files = [self.world.write(f"{page}-{n}.cpp", code) for page in PAGES
                 for n, code in enumerate(blocks(page, "cpp"))]
        self.assertEqual(len(files), 3)
        got = subprocess.run(
            ["c++", "-std=c++23", "-fsyntax-only", "-Wall", "-Werror",
             "-Iactors", "-Ibackends", *files],
            cwd=worlds.ROOT, capture_output=True, text=True)
        self.assertEqual(got.returncode, 0, got.stderr)
