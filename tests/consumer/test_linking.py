# SPDX-License-Identifier: Apache-2.0
"""Each way to link leasehold works, and brings only the chosen components."""

from pathlib import Path

from building import (BUILD, C_EXAMPLE, PROJECT, QUICKSTART_LINES, ROOT,
                      SOVERSION, VERSION, WITH_CLANG, BuildTest, attempt,
                      cached, commit_sources, files_below, lines_of,
                      pkg_config, run)

QUICKSTART = ROOT / "examples/quickstart/quickstart.cpp"
SOURCES = PROJECT / "main.cpp", PROJECT / "try_store.cpp"
FOR_SQLITE = "backends", "sqlite", "stores"
SERVER = "postgresql:///none?host=/nonexistent"


class Linking(BuildTest):
    def check(self, program, shared, servers=False):
        folder = self.empty_folder()
        self.assertEqual(run(program, cwd=folder), "granted\n")
        loaded = run("ldd", program)
        self.assertEqual(f"libleasehold_sqlite.so.{SOVERSION} " in loaded,
                         shared)
        for client in "libpq", "libmariadb", "libhiredis":
            self.assertEqual(client in loaded, servers, loaded)
        self.assertIn("/nonexistent" if servers else "leasehold::postgresql",
                      attempt(program, SERVER, cwd=folder)[1])

    def check_project(self, folder, **expected):
        for name in "direct", "through_plugin":
            self.check(folder / name, **expected)

    def check_quickstart(self, program):
        got = run(program, "sqlite:leases.db", "a", cwd=self.empty_folder())
        self.assertEqual(lines_of(got), QUICKSTART_LINES)


class Installed(Linking):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.install()

    def test_find_package_with_each_compiler_and_kind_of_library(self):
        for compiler, shared, store in (
                ("g++", False, "sqlite"), ("g++", True, "sql"),
                ("clang", True, "sqlite"), ("clang", False, "sql")):
            with self.subTest(compiler=compiler, shared=shared):
                folder = self.build(
                    f"{compiler}-{shared}", leasehold_SHARED_LIBS=shared,
                    STORE=store, **WITH_CLANG if compiler == "clang" else {})
                self.check_project(folder, shared=shared,
                                   servers=store == "sql")

    def test_actors_with_clang(self):
        folder = self.build("actors", **WITH_CLANG,
                            QUICKSTART=QUICKSTART, targets=["quickstart"])
        self.check_quickstart(folder / "quickstart")

    def test_a_pool_brings_no_entities_and_no_blocking_calls(self):
        folder = self.build("actors", **WITH_CLANG,
                            QUICKSTART=QUICKSTART, targets=["quickstart"])
        library = run("nm", "-C", self.prefix / "lib/libleasehold_actors.a")
        programs = run("nm", "-C", folder / "quickstart",
                       self.prefix / "bin/leasehold")
        for name in "blocking::client::read(", "peers::make_directory(":
            self.assertTrue(name in library and name not in programs, name)

    def link(self, sources, flags):
        run("g++", *sources, *flags, "-o", self.work / "linked")
        return self.work / "linked"

    def test_pkg_config(self):
        def flags(name):
            return pkg_config(self.prefix, "--cflags", "--libs", name)

        self.assertIn("-pthread",
                      pkg_config(self.prefix, "--cflags", "leasehold-sqlite"))
        self.check(self.link(SOURCES, flags("leasehold-sqlite")), shared=False)
        self.check_quickstart(self.link([QUICKSTART], flags("leasehold")))

    def test_requests_for_earlier_versions_are_met(self):
        for wanted, is_met in (
                ("0.1", True), ("0.1.0", True), ("0.1...<1", True),
                ("0.2", True), ("0.7", True),
                (f"0.1...{VERSION}", True), (f"{VERSION};EXACT", True),
                ("0.1...<0.2", False), ("0.99", False), ("1", False)):
            with self.subTest(wanted):
                code, output = self.configure("versions", WANTED=wanted)
                self.assertEqual(code == 0, is_met, output)
                self.assertEqual("requested version" in " ".join(
                    output.split()), not is_met, output)
        self.assertEqual(
            pkg_config(self.prefix, "--modversion", "leasehold >= 0.1"),
            [VERSION])

    def test_a_missing_library_is_named_only_if_it_is_needed(self):
        hidden = {"CMAKE_DISABLE_FIND_PACKAGE_PostgreSQL": True,
                  "CMAKE_DISABLE_FIND_PACKAGE_CAF": True}
        self.assertEqual(self.configure("enough", **hidden)[0], 0)
        code, output = self.configure("lacking", STORE="sql", **hidden)
        self.assertNotEqual(code, 0)
        self.assertIn("apt install libpq-dev", output)
        self.assertIn("use one of", self.configure("typo", STORE="sqlit")[1])

    def test_no_file_names_the_sources_or_the_build(self):
        for name in files_below(self.prefix):
            content = (self.prefix / name).read_bytes()
            if content.startswith(b"\x7fELF"):
                content = run("readelf", "-d", self.prefix / name).encode()
            elif name.endswith(".a"):
                continue  # Debug information names the sources.
            # Another CAF and the runtime that it needs may be in the clone.
            if prefix := cached("CMAKE_PREFIX_PATH"):
                for path in Path(prefix), ROOT / "build/tools":
                    content = content.replace(bytes(path), b"")
            for path in ROOT, BUILD:
                self.assertNotIn(bytes(path) + b"/", content, name)

    def test_the_units_name_the_program_where_it_was_installed(self):
        for name in "leasehold.service", "leasehold@.service":
            unit = (self.prefix / "lib/systemd/system" / name).read_text()
            self.assertIn(
                f"ExecStart={self.work}/first/bin/leasehold pool", unit)
            self.assertNotIn("=/bin/kill", unit)
        if not cached("CMAKE_PREFIX_PATH"):
            run(self.prefix / "bin/leasehold", "--version")


class Sources(Linking):
    def test_fetch_content_builds_and_installs_only_what_is_asked_for(self):
        clone = self.work / "clone"
        commit_sources(clone)
        folder = self.build("fetch", GIT_URL=f"file://{clone}",
                            **WITH_CLANG,
                            BUILD_SHARED_LIBS=True)
        self.check_project(folder, shared=True)
        self.assertEqual(
            sorted(x.name for x in folder.rglob("libleasehold_*.so")),
            [f"libleasehold_{x}.so" for x in FOR_SQLITE])
        self.assertFalse((folder / "compile_commands.json").exists())
        run("cmake", "--install", folder, "--prefix", self.work / "theirs")
        self.assertEqual(files_below(self.work / "theirs"), ["bin/direct"])

    def test_a_store_without_its_client_names_the_package(self):
        hidden = {"CMAKE_DISABLE_FIND_PACKAGE_PostgreSQL": True}
        code, output = self.configure("top", ROOT, **hidden)
        self.assertNotEqual(code, 0)
        self.assertIn("apt install libpq-dev", output)
        self.assertIn("LEASEHOLD_WITH_POSTGRESQL=OFF", output)
        self.configure("sub", SUBDIRECTORY=ROOT, STORE="postgresql", **hidden)
        code, output = attempt("ninja", "-C", self.work / "sub")
        self.assertNotEqual(code, 0)
        self.assertIn("install the Debian package libpq-dev", output)

    def test_an_install_has_just_what_was_built(self):
        folder = self.build("part", ROOT, ["-n"], CMAKE_BUILD_TYPE="None",
                            LEASEHOLD_WITH_REDIS=False,
                            CMAKE_INSTALL_RPATH="/opt/theirs")
        # The program gets the RPATH. The guard is linked statically, and
        # setting one there would fail the install.
        script = (folder / "packaging/cmake_install.cmake").read_text()
        self.assertIn("/leasehold:/opt/theirs",
                      (folder / "build.ninja").read_text())
        self.assertNotRegex(script, r'lease-guard"\s+OLD_RPATH')
        run("cmake", "--install", folder, "--prefix", self.prefix)
        self.assertEqual(files_below(self.prefix), [])
        run("ninja", "-j2", "-C", folder, "leasehold_sqlite")
        run("cmake", "--install", folder, "--prefix", self.prefix)
        installed = files_below(self.prefix)
        self.assertEqual(
            [x for x in installed if "libleasehold" in x],
            [f"lib/libleasehold_{x}.a" for x in FOR_SQLITE])
        self.assertNotIn("include/leasehold/pool.hpp", installed)
        self.assertFalse([x for x in installed if x.startswith("share/")])
        self.check_project(self.build("user"), shared=False)
        self.assertIn("actors is not installed",
                      self.configure("more", QUICKSTART=QUICKSTART)[1])
        self.assertIn("::c is not installed",
                      self.configure("c", C_EXAMPLE)[1])
        self.assertIn("LEASEHOLD_WITH_REDIS=ON",
                      self.configure("redis", STORE="redis")[1])
