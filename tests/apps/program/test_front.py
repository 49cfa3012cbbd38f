# SPDX-License-Identifier: Apache-2.0
"""The small front of the program, and the module that it loads."""

import glob
import os
import re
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
head -c 17000000 /dev/zero | try put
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


def loaded_by(got):
    """The files that LD_DEBUG=libs has named."""
    return re.findall(r"calling init: (.*)", got.err)


class Front(worlds.ProgramTest):
    stores = ("sqlite",)

    def setUp(self):
        super().setUp()
        linked = subprocess.check_output(["ldd", worlds.PROGRAM], text=True)
        if "libcaf" in linked or "libleasehold" in linked:
            self.skipTest("this build makes the program one piece")
        self.libraries = loaded_by(
            self.world.run("-V", env={"LD_DEBUG": "libs"}))
        self.module = self.libraries[-1]

    def in_run(self, script, **env):
        got = self.world.run("run", "w", "--", "sh", "-c", script, env=env)
        self.assertEqual(got.code, 0, got.err)
        return got

    def copy_front(self):
        """Returns the copy, and where it looks for its module."""
        folder = self.world.path("moved/bin")
        os.makedirs(folder)
        module = os.path.normpath(os.path.join(folder, os.path.relpath(
            self.module, os.path.dirname(os.path.realpath(worlds.PROGRAM)))))
        os.makedirs(os.path.dirname(module))
        return shutil.copy(worlds.PROGRAM, folder), module

    def maps_of(self, program):
        """The memory map of `program` while it runs a command."""
        search = ":".join(set(map(os.path.dirname, self.libraries)))
        got = self.in_run(
            f"exec {program} lock x -s memory: -- "
            "cat /proc/$$/comm /proc/$$/maps",
            LD_LIBRARY_PATH=search)
        self.assertEqual(got.out.split()[0], os.path.basename(program))
        return got.out

    def test_plain_checkpoints_load_only_the_c_library(self):
        got = self.in_run("""export LD_DEBUG=libs LEASEHOLD_LOG_FORMAT=json
            for form in put 'put --empty --progress 1/2' 'put --progress=3' \\
                stop-reason window get; do
              echo x | leasehold checkpoint $form
            done""")
        self.assertRegex(got.out, r"^[\d.]+\nx\n$")
        self.assertEqual({os.path.basename(x) for x in loaded_by(got)
                          if "/ld-" not in x} - {"libm.so.6"}, {"libc.so.6"})

    def test_the_front_answers_as_the_module_does(self):
        self.assertEqual(self.in_run(FORMS).out, self.in_run(
            "export LEASEHOLD_TIMEOUT=30s" + FORMS).out)

    def test_an_exported_timeout_is_heeded(self):
        got = self.world.run("checkpoint", "get",
                             env={"LEASEHOLD_TIMEOUT": "soon"})
        self.assertIn("soon", got.err)

    def test_a_link_to_a_moved_prefix_finds_the_module_there(self):
        program, module = self.copy_front()
        subprocess.run(["strip", "-o", module, self.module], check=True)
        os.symlink(program, self.world.path("lh"))
        self.assertIn(module, self.maps_of(self.world.path("lh")))

    def test_a_program_that_was_copied_alone_works(self):
        self.assertIn("/memfd:leasehold", self.maps_of(self.copy_front()[0]))

    def test_the_module_of_another_build_is_not_used(self):
        program, module = self.copy_front()
        shutil.copy(self.libraries[-2], module)
        self.assertNotIn(module, self.maps_of(program))

    def test_a_module_that_was_cut_short_is_not_used(self):
        program, module = self.copy_front()
        os.truncate(shutil.copy(self.module, module), 2_000_000)
        self.assertNotIn(module, self.maps_of(program))

    def test_a_lone_program_without_room_names_its_module(self):
        got = self.in_run(f"ulimit -f 1; {self.copy_front()[0]} -V; echo $?")
        self.assertEqual(got.out, "127\n")
        self.assertIn("program.so is missing", got.err)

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
        # The token and the release.
        self.assertEqual(got.err.count("<update>"), 2, got.err)
        self.assertEqual(glob.glob(self.world.path("*-wal")), [])
