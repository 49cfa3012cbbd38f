# SPDX-License-Identifier: Apache-2.0
"""The C interface from an install, and the Python package from pip."""

import sys

from building import (BUILD, C_EXAMPLE, C_OUTPUT, ROOT, USE_PYTHON, VERSION,
                      BuildTest, attempt, commit_sources, files_below,
                      pkg_config, run)

MODULES = [x for x in files_below(ROOT / "apps/python/leasehold")
           if x.endswith((".py", "py.typed"))]


class Bindings(BuildTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.install()
        cls.clone = cls.work / "clone"
        commit_sources(cls.clone)
        cls.venv = cls.work / "venv"
        run(sys.executable, "-m", "venv", cls.venv)
        cls.python = cls.venv / "bin/python"

    def pip(self, *arguments):
        return run(self.python, "-m", "pip", "--isolated", "--no-cache-dir",
                   "--disable-pip-version-check", *arguments, cwd=self.clone)

    def use(self, **variables):
        """Runs a script that uses the Python package. The package must find
        the C library by way of the `leasehold` program in PATH."""
        return attempt("env", f"PATH={self.prefix}/bin",
                       *(f"{key}={x}" for key, x in variables.items()),
                       self.python, "-B", "-c", USE_PYTHON,
                       cwd=self.empty_folder())

    def check_pip(self, *source, modules=MODULES):
        before = files_below(self.clone), files_below(self.venv)
        output = self.pip("install", "--no-index", "--no-compile", *source)
        try:
            self.assertIn(f"installed leasehold-{VERSION}\n", output)
            self.assertNotIn("WARNING", output)
            site, = self.venv.glob("lib/*/site-packages")
            self.assertEqual(files_below(site / "leasehold"), modules)
            self.assertEqual(self.use(), (0, "kept\n"))
        finally:
            self.pip("uninstall", "-y", "leasehold")
        self.assertEqual((files_below(self.clone), files_below(self.venv)),
                         before)

    def test_pip_installs_from_a_checkout(self):
        self.check_pip(".")

    def test_pip_installs_from_a_git_url(self):
        self.check_pip(f"git+file://{self.clone}")

    def test_pip_installs_a_link_to_the_checkout(self):
        self.check_pip("--editable", ".", modules=[])

    def test_pip_installs_from_a_source_archive(self):
        name = run(self.python, "-c", "import build_backend, sys; "
                   "print(build_backend.build_sdist(sys.argv[1]), end='')",
                   self.work, cwd=self.clone / "packaging/python")
        self.check_pip(self.work / name)

    def test_an_install_has_the_python_package(self):
        site = self.prefix / "lib/python3/dist-packages"
        self.assertEqual(files_below(site / "leasehold"), MODULES)
        self.assertEqual(self.use(PYTHONPATH=site), (0, "kept\n"))

    def test_debians_python_finds_an_install_in_a_prefix_that_it_knows(self):
        stage = self.work / "stage"
        for prefix, files in ("/usr/local", 1), ("/usr", 0):
            run("env", f"DESTDIR={stage}", "cmake", "--install", BUILD,
                "--prefix", prefix, "--component", "python")
            found = list(stage.glob(f"{prefix[1:]}/lib/*/*/leasehold.pth"))
            self.assertEqual(len(found), files, prefix)
        # Python treats the user's own prefix as it treats /usr/local.
        user = ["env", f"PYTHONUSERBASE={stage}/user"]
        run(*user, "cmake", "--install", BUILD, "--prefix", stage / "user")
        self.assertEqual(run(*user, "/usr/bin/python3", "-B", "-c", USE_PYTHON,
                             cwd=self.empty_folder()), "kept\n")

    def test_the_library_in_the_build_loads_none_from_the_current_folder(self):
        folder = self.empty_folder()
        run("touch", "libcctz.so.2", "libstdc++.so.6", cwd=folder)
        run("env", f"LEASEHOLD_LIBRARY={BUILD}/apps/c/libleasehold_c.so",
            f"PYTHONPATH={ROOT}/apps/python", self.python, "-B", "-c",
            USE_PYTHON, cwd=folder)

    def test_strict_c23_builds_with_pkg_config(self):
        flags = pkg_config(self.prefix, "--cflags", "--libs", "leasehold-c")
        program = self.work / "invoices"
        for compiler in "gcc", "clang-22":
            run(compiler, "-std=c23", "-Wall", "-Wextra", "-Wpedantic",
                "-Werror", C_EXAMPLE / "invoices.c", *flags, "-o", program)
            self.assertEqual(run(program, cwd=self.empty_folder()), C_OUTPUT)

    def test_a_c_project_looks_for_no_other_library(self):
        cache = self.build("c", C_EXAMPLE) / "CMakeCache.txt"
        self.assertNotRegex(cache.read_text(), "CAF_|SOCI_|CXX_COMPILER")
