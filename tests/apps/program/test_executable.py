# SPDX-License-Identifier: Apache-2.0
"""The program as a file, and what its shortest commands cost."""

import glob
import os
import shutil
import subprocess

import worlds

#: Prints what each form of `checkpoint` says and exits with.
FORMS = """
try() { leasehold checkpoint "$@" 2>&1; echo "$*: $?"; }
try put --empty </dev/null; try get; try put </dev/null; try put <&-
echo 1 | try put; try get; try get >&-; try stop-reason; try window | wc -l
leasehold checkpoint get 2>&1 >/dev/full; echo $?
for options in '--progress 1/2' --progress=3 '--progress x' --progress= \\
    --progress '--progress 1 --progress 2' '--empty --empty' --emptyy w; do
  echo "$options" | try put $options; try get
done
head -c 17000000 /dev/zero | try put; echo 2 | try put
unset LEASEHOLD_SOCKET; try get
"""

#: Reports each file that SQLite opens, and each statement that it prepares.
SQLITE_CALLS = r"""
#include <dlfcn.h>
#include <sqlite3.h>
#include <stdio.h>
#define REAL(f) ((decltype(&f)) dlsym(dlopen("libsqlite3.so.0", RTLD_NOW), #f))
int sqlite3_open_v2(const char* name, sqlite3** db, int how, const char* vfs) {
  fputs("<open>", stderr);
  return REAL(sqlite3_open_v2)(name, db, how, vfs);
}
int sqlite3_prepare_v2(sqlite3* db, const char* sql, int size,
                       sqlite3_stmt** stmt, const char** rest) {
  fprintf(stderr, "<%.6s>", sql);
  return REAL(sqlite3_prepare_v2)(db, sql, size, stmt, rest);
}
"""


class Executable(worlds.ProgramTest):
    stores = ("sqlite",)

    def in_run(self, script, **env):
        got = self.world.run("run", "w", "--no-afresh", "--", "sh", "-c",
                             script, env=env)
        self.assertEqual(got.code, 0, got.err)
        return got

    def test_plain_checkpoints_answer_as_the_full_parser_does(self):
        self.assertEqual(self.in_run(FORMS).out, self.in_run(
            "export LEASEHOLD_TIMEOUT=30s" + FORMS).out)

    def test_an_exported_timeout_is_heeded(self):
        got = self.world.run("checkpoint", "get",
                             env={"LEASEHOLD_TIMEOUT": "soon"})
        self.assertIn("soon", got.err)

    def test_plain_checkpoints_ignore_variables_that_they_do_not_use(self):
        got = self.in_run("""export LEASEHOLD_OUTPUT=/srv/reports
            echo x | leasehold checkpoint put && leasehold checkpoint get""")
        self.assertEqual(got.out, "x\n")

    def test_a_program_that_was_copied_alone_loads_no_copy_of_itself(self):
        copy = shutil.copy(worlds.PROGRAM, self.world.folder)
        maps = self.in_run(f"exec {copy} lock x -s memory: -- "
                           "cat /proc/$$/maps").out
        code = {x.split()[5] for x in maps.splitlines() if " r-xp " in x}
        self.assertEqual({x for x in code if x[0] == "/" and ".so." not in x},
                         {os.path.realpath(copy)})

    def test_cp_over_a_running_program_is_refused_and_harmless(self):
        copy = shutil.copy(worlds.PROGRAM, self.world.folder)
        got = self.in_run(f"""{copy} run inner -s memory: -- sh -c '
            ! cp {worlds.PROGRAM} {copy} && echo x | {copy} checkpoint put'""")
        self.assertIn("busy", got.err)

    def test_a_broken_library_is_named(self):
        self.world.write("libsqlite3.so.0", "")
        got = self.world.run("-V", env={"LD_LIBRARY_PATH": self.world.folder})
        self.assertEqual(got.code, 127)
        self.assertIn("libsqlite3.so.0", got.err)

    def test_a_lock_opens_its_file_once_and_prepares_what_it_uses(self):
        shim = self.world.path("calls.so")
        subprocess.run(["c++", "-shared", "-fPIC", "-xc++", "-", "-o", shim],
                       input=SQLITE_CALLS.encode(), check=True)
        self.in_run("true")
        got = self.world.run("lock", "x", "--ttl", "1h", "--", "true",
                             env={"LD_PRELOAD": shim})
        self.assertEqual(got.err.count("<open>"), 1, got.err)
        # The update is for the token, since the release is a deletion.
        self.assertEqual(got.err.count("<update>"), 1, got.err)
        self.assertEqual(glob.glob(self.world.path("*-wal")), [])
