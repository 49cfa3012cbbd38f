# SPDX-License-Identifier: Apache-2.0
"""The packages of cpack, from installation to purge on a bare Debian.

The cases share one root, and run in the order of their names.
"""

import json
import re
import shlex
import shutil

from bare_root import SYSTEM, BareRoot, require_root_on_debian, until
from building import (BUILD, C_OUTPUT, QUICKSTART_LINES, ROOT, SOVERSION,
                      USE_PYTHON, VERSION, BuildTest, commit_sources,
                      files_below, lines_of, python_takeover, run,
                      shell_takeover)

SERVICE = """\
version: 1
store: {url: "sqlite:///var/lib/leasehold/leases.db", schema: apply}
pools:
  - name: NAME
    work: {list: [NAME]}
    run: {command: [/bin/sh, /etc/leasehold/count]}
"""

COUNT = """\
n=$(leasehold checkpoint get)
echo "$LEASEHOLD_PRIOR_EXIT ${n:=0}" >>"starts-$LEASEHOLD_WORK_ID"
while echo $((n += 1)) | leasehold checkpoint put; do
  echo "$n" >>"steps-$LEASEHOLD_WORK_ID"; sleep 0.1
done
"""

#: SQLAlchemy loads the system's libstdc++.
AFTER_SQLALCHEMY = "import sqlalchemy\n" + USE_PYTHON

ROTATED = """\
version: 1
store: {url-file: "${CREDENTIALS_DIRECTORY}/store-url"}
defaults: {ttl: 30s, renew: 200ms, retry: {max: 200ms}}
pools: [{name: p, work: {list: [w]}, run: {command: [sleep, "999"]}}]
"""


class Packages(BuildTest):
    @classmethod
    def setUpClass(cls):
        require_root_on_debian()
        super().setUpClass()
        cls.root = BareRoot(cls.work / "root")
        cls.packages = cls.root.path / "srv/packages"
        cls.packing = run("cpack", "-G", "DEB", "-B", cls.packages, cwd=BUILD,
                          umask=0o077)
        run("chmod", "-R", "a+rX", cls.packages)
        shutil.rmtree(cls.packages / "_CPack_Packages")
        commit_sources(cls.root.path / "srv/source")

    def test_1_lintian_finds_nothing(self):
        found = sorted(self.packages.glob("*.deb"))
        self.assertEqual([x.name.split("_")[0] for x in found],
                         ["leasehold", "libleasehold-c-dev", "libleasehold-c0",
                          "libleasehold-dev", f"libleasehold{SOVERSION}",
                          "python3-leasehold"])
        self.assertRegex(found[-1].name,
                         rf"\+debian{SYSTEM['VERSION_ID']}_all.deb$")
        self.assertNotIn("Warning", self.packing)
        run("lintian", "--fail-on", "error,warning", *found)

    def test_1_each_package_and_its_changelog_have_the_version(self):
        for file in self.packages.glob("*.deb"):
            name, version, _ = file.name.split("_")
            self.assertEqual(version.partition("+")[0], VERSION)
            run("dpkg-deb", "-x", file, folder := self.empty_folder())
            log = run("zcat", f"{folder}/usr/share/doc/{name}/changelog.gz")
            self.assertIn(f"leasehold ({version}) ", log)

    def test_2_the_image_builds_and_runs_the_manifests(self):
        run(ROOT / "tests/container/run", self.root.path, self.packages)

    def follow_the_readme_in_python(self):
        script, commands = python_takeover()
        (self.packages / "invoices.py").write_text(script)
        self.assert_takeover(self.root.run(
            "cd /srv/packages && apt-get update && apt-get install -y "
            "./libleasehold-c0_*.deb ./python3-leasehold_*.deb\n" + commands))

    def test_3_pip_leads_from_a_git_url_to_a_takeover(self):
        root = self.root
        script, commands = python_takeover()
        with root.restored():
            root.run("apt-get update -q")
            root.install("git python3-venv /srv/packages/libleasehold-c0_*")
            self.assert_takeover(root.run(f"""cd "$(mktemp -d)"
                python3 -m venv venv && . venv/bin/activate &&
                  pip install --no-index git+file:///srv/source || exit
                printf %s {shlex.quote(script)} >invoices.py
                {commands}"""))

    def test_3_python_leads_from_the_packages_to_a_takeover(self):
        root = self.root
        site = root.path / "usr/lib/python3/dist-packages"
        with root.restored():
            self.follow_the_readme_in_python()
            root.install("python3-sqlalchemy")
            self.assertEqual(root.run('cd "$(mktemp -d)" && python3 -c '
                                      + shlex.quote(AFTER_SQLALCHEMY)),
                             "kept\n")
            # The README's script imports only some modules, so bytecode for
            # all of them shows that the package's installation has compiled
            # them.
            self.assertEqual(len(list(site.glob("leasehold/**/*.pyc"))),
                             len(list(site.glob("leasehold/**/*.py"))))
            self.assertEqual(root.run(
                "python3 -c 'from importlib.metadata import version; "
                "print(version(\"leasehold\"))'"), f"{VERSION}\n")
            root.run("apt-mark manual python3 && "
                     "apt-get autopurge -q -y libleasehold-c0")
            self.assertEqual(root.run("find /usr -name '*leasehold*' "
                                      "-o -name 'libcaf_*'"), "")

    def test_3_the_readme_leads_from_the_package_to_a_takeover(self):
        sample = shell_takeover()
        self.root.run("apt-get update -q && cd /srv/packages && "
                      "apt-get install -q -y ./leasehold_*.deb")
        self.assert_shell_takeover(self.root.run(sample))
        # The package must also have pulled in the libraries that the program
        # loads on demand.
        self.root.run("leasehold version && dpkg -s libmicrohttpd12")
        self.root.run("mkdir /var/lib/leasehold && rm invoices.db* && "
                      "dpkg --purge leasehold && rmdir /var/lib/leasehold")

    def earlier_package(self):
        """Makes a package with a lower version number, which has the program
        of the last release."""
        files = self.work / "earlier"
        run("dpkg-deb", "-R", *self.packages.glob("leasehold_*.deb"), files)
        run("sed", "-i", "s/^Version: .*/&~earlier/", files / "DEBIAN/control")
        earlier = BUILD / "tests/released/546dd1e8"
        shutil.copy(earlier / "bin/leasehold", files / "usr/bin")
        shutil.copy(earlier / "bin/lease-guard", files / "usr/libexec")
        if (earlier / "lib").exists():
            shutil.copytree(earlier / "lib", files / "usr/lib",
                            dirs_exist_ok=True)
        run("dpkg-deb", "-Znone", "-b", files, self.root.path / "srv/old.deb")
        return "/srv/old.deb"

    def test_4_services_start_survive_an_upgrade_and_leave_nothing(self):
        root = self.root
        root.install("systemd")
        state = root.path / "var/lib/private/leasehold"
        units = {"leasehold": "leasehold", "second": "leasehold@second"}

        def lines(name):
            path = state / name
            return path.read_text().splitlines() if path.exists() else []

        with root.booted():
            root.run(f"dpkg -i {self.earlier_package()}")
            self.assertEqual(root.attempt("systemctl is-active leasehold")[1],
                             "inactive\n")
            config = root.path / "etc/leasehold"
            (config / "count").write_text(COUNT)
            for name, unit in units.items():
                (config / f"{name}.yaml").write_text(
                    SERVICE.replace("NAME", name))
                root.run(f"chmod -R a+rX /etc/leasehold; systemctl enable "
                         f"--now {unit} || ! journalctl -u {unit}")
                until(lambda: lines(f"steps-{name}"), "a checkpoint")

            root.run("dpkg -i /srv/packages/leasehold_*.deb")
            for name in units:
                until(lambda: len(lines(f"starts-{name}")) == 2, "a restart")
                self.assertRegex(lines(f"starts-{name}")[1], "abandoned [1-9]")

            root.run("systemctl stop leasehold && dpkg -i /srv/old.deb")
            self.assertEqual(root.attempt("systemctl is-active leasehold")[1],
                             "inactive\n")

            root.run("dpkg --remove leasehold")
            self.assertNotIn("lease", root.run("cat /proc/[0-9]*/comm || :"))
            self.assertTrue((state / "leases.db").exists())
            root.run("dpkg --purge leasehold")
        self.assertEqual(files_below(config),
                         ["count", "leasehold.yaml", "second.yaml"])
        self.assertEqual(root.run(
            "find /etc /usr /var/lib -name '*lease[-h]*' ! -name '*release*' "
            "! -path '/etc/leasehold*'"), "")

    def rotate(self, password, write):
        """Changes the store's password, and returns the new URL. `write` is a
        command that reads the URL."""
        url = f"redis://pool:{password}@127.0.0.1"
        self.root.run(f"""set -e; umask 077; cd /etc/credstore
            redis-cli -e acl setuser pool reset on '>{password}' '~*' '&*' \\
              +@all
            redis-cli -e client kill user pool
            echo {url} | {write}""")
        return url

    def renewed_token(self, url):
        def lease():
            return json.loads(
                self.root.run(f"leasehold show w -o json -s {url}"))

        before = lease()
        until(lambda: lease()["expires_at"] != before["expires_at"],
              "a renewal")
        return lease()["token"]

    def test_4_services_survive_the_rotation_of_their_credential(self):
        root = self.root
        root.install("systemd redis-server /srv/packages/leasehold_*.deb")
        self.addCleanup(root.run, "dpkg --purge leasehold redis-server")
        root.run("mkdir -p -m 700 /etc/credstore")
        (root.path / "etc/leasehold/rotated.yaml").write_text(ROTATED)
        in_place = "cat >leasehold.store-url"
        renamed = "cat >new; mv new leasehold.store-url"
        with root.booted():
            url = self.rotate("first", in_place)
            root.run("chmod -R a+rX /etc/leasehold && "
                     "redis-cli config set appendonly yes && "
                     "systemctl start leasehold@rotated")
            until(lambda: root.run(
                f"leasehold list -q --state held -o name -s {url}"), "a lease")
            token = self.renewed_token(url)
            for turn, write in enumerate([in_place, renamed, in_place]):
                url = self.rotate(f"next{turn}", write)
                self.assertEqual(self.renewed_token(url), token)
            root.run("systemctl stop leasehold-credentials.path")
            url = self.rotate("unseen", in_place)
            root.run("systemctl reload leasehold@rotated")
            self.assertEqual(self.renewed_token(url), token)

    def configure_in_root(self, name, settings):
        """Configures a user's project inside the bare Debian. Returns CMake's
        exit code and output."""
        return self.root.attempt(
            f"cmake -S /srv/source/tests/consumer/project -B /srv/{name} "
            f"-DQUICKSTART=/srv/source/examples/quickstart/quickstart.cpp "
            + settings)

    def install_as_advised(self, name, settings, wanted):
        code, output = self.configure_in_root(name, settings)
        self.assertNotEqual(code, 0)
        advised = {x for line in re.findall(r"apt install (.*)", output)
                   for x in line.split()}
        self.assertEqual(advised, wanted, output)
        self.root.install(" ".join(advised))

    def check(self, name):
        code, output = self.configure_in_root(name, "")
        self.assertEqual(code, 0, output)
        self.root.run(f"cd /srv/{name} && make -j2 && ./direct && "
                      "./through_plugin")
        got = self.root.run(f"cd /srv/{name} && ./quickstart sqlite:x.db a")
        self.assertEqual(lines_of(got), QUICKSTART_LINES)

    def test_5_c_needs_nothing_of_the_cpp_library(self):
        root = self.root
        root.add_tools()
        root.install("/srv/packages/libleasehold-c*.deb")
        self.assertFalse((root.path / "usr/include/caf").exists())
        source = "/usr/share/leasehold/examples/c"
        flags = "$(pkg-config --cflags --libs leasehold-c)"
        for build in f"cmake {source} && make", f"cc {source}/*.c {flags} -oc":
            got = root.run(f'cd "$(mktemp -d)" && {build} && ./c')
            self.assertTrue(got.endswith(C_OUTPUT), got)
        more = "cmake -S /srv/more -B /srv/more/build"
        self.assertIn("install libleasehold-dev", root.attempt(
            f"cp -r {source} /srv/more && sed -i 's/COMPONENTS c/& json/' "
            f"/srv/more/CMakeLists.txt && {more}")[1])
        root.install("/srv/packages/libleasehold*.deb")
        root.run(more)

    def test_5_each_way_to_link_works_or_names_its_packages(self):
        root = self.root
        root.add_tools()
        root.install("/srv/packages/lib*.deb")
        # Programs in C++ need the libstdc++ of their compiler.
        root.run("echo /tools/gcc/lib >/etc/ld.so.conf.d/00.conf; ldconfig")
        self.check("shared")
        got = root.run(
            "cd /tmp && g++ /usr/share/leasehold/examples/blocking/*.cpp "
            "$(pkg-config --cflags --libs leasehold) && ./a.out")
        self.assertEqual(lines_of(got), ["today's invoices are sent"])
        code, output = root.attempt(
            "cmake -S /usr/share/leasehold/examples/exactly-once -B /srv/once")
        self.assertNotEqual(code, 0)
        self.assertIn("install libboost-dev libsoci-dev libsqlite3", output)
        self.install_as_advised(
            "static", "-Dleasehold_SHARED_LIBS=OFF",
            {"libcctz-dev", "libsoci-dev", "libsqlite3-dev"})
        self.check("static")
        root.run(f"dpkg --purge libleasehold-dev libleasehold{SOVERSION} "
                 "libsoci-dev")
        root.install("git")
        self.install_as_advised("fetched", "-DGIT_URL=file:///srv/source",
                                {"libboost-dev", "libsoci-dev"})
        self.check("fetched")
