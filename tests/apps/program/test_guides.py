# SPDX-License-Identifier: Apache-2.0
"""The guides to the program work as printed, twice in one folder."""

import os
import re
import time
import urllib.parse

import worlds
from readers import Reader, blocks_in, can_follow, text_of

#: For each block that is tested elsewhere: how it begins, and the test that
#: runs it.
RUN_ELSEWHERE = {
    "export LEASEHOLD_STORE=sqlite:invoices.db":
        "tests/apps/program/test_readme.py",
    "import leasehold, sys, time": "tests/consumer/wheel_cases.py",
    "import leasehold\n\nleases": "tests/bindings/python/test_locks.py",
    "export PATH=\"$PWD/build": "tests/consumer/test_readme.py",
    "cmake --build build/release": "tests/consumer/test_readme.py",
    "rm -f invoices.db": "tests/consumer/test_readme.py",
    "0 2 * * *": "tests/bindings/python/test_nights.py",
    "# standby.yaml": "tests/apps/program/test_standby.py",
    "# serve.sh": "tests/apps/program/test_standby.py",
    "WEIGHT=100": "tests/apps/program/test_standby.py",
    "defaults\n  mode tcp": "tests/apps/program/test_standby.py",
    "FROM debian": "tests/container/run",
    "kubectl create": "tests/container/test_api_server.py",
}
#: For each guide that has a test of its own: that test.
GUIDES_RUN_ELSEWHERE = {"recipes": "tests/apps/program/test_recipes.py",
                        "kubernetes": "tests/kubernetes/cases.py"}
#: For each block that no test runs: how it begins, and why.
NOT_RUN = {
    "examples/word-count/run": "would build and test the project again",
    "packaging/install-packages build": "installs on this machine",
    "cd build/release && cpack": "needs that build; consumer.packages packs",
    "sudo apt update": "needs root; consumer.packages installs them",
    "sudo install -D": "needs systemd; consumer.packages starts the service",
    "podman build": "pulls an image; tests/container/run has its own base",
}
#: The tested examples from which a page takes its C++.
EXAMPLES = {
    "README.md": ["examples/quickstart/quickstart.cpp",
                  "examples/frozen-holder/frozen_holder.cpp"],
    "docs/guides/exactly-once.md": ["examples/exactly-once/exactly_once.cpp"],
    "docs/guides/locks.md": ["examples/lock/lock.cpp"],
}
#: `Production` follows operations.md up to this heading, and `Repairs` the
#: rest.
REPAIRS = "Put a night right"
REPORTS = ("eu", "us", "asia", "africa")


class Tour:
    """Follows `guides` in order. `follow` adds the waits and the checks."""

    def addresses(self):
        return {"127.0.0.1:9470": "127.0.0.1:0"}

    def test_it_works_twice_in_one_folder(self):
        for self.round in 1, 2:
            reader = Reader(self.world, self.addresses())
            self.follow(reader)
            reader.close()
            self.assertEqual(reader.guides, self.guides)


class PoolPath(Tour, worlds.ProgramTest):
    guides = ["pool", "fleet", "failures"]

    def follow(self, reader):
        self.survive_a_kill(reader)
        # Raise the ttl, so that a busy machine loses no lease in the remaining
        # guides.
        reader.save("leasehold.yaml", "changed", "\ndefaults: {ttl: 1m}")
        self.survive_a_deploy(reader)
        self.repair_a_failure(reader)

    def pages(self, holders, work):
        logs = b"".join(self.world.read(f"{x}.log") for x in holders).decode()
        return [int(x) for x in re.findall(rf"page (\d+) for {work}", logs)]

    def await_pages(self, reader, holders, count):
        reader.until(lambda: all(len(self.pages(holders, x)) >= count
                                 for x in REPORTS), f"pages of {holders}")

    def await_shares(self, reader, holders):
        reader.until_succeeds(" && ".join(
            f"[ $(leasehold list --state held --holder {x} -o name | wc -l)"
            " = 2 ]" for x in holders))

    def survive_a_kill(self, reader):
        # Remove the old logs, so that `await_pages` does not count the lines
        # of earlier processes.
        reader.type("rm -f ?.log")
        reader.open("pool")
        reader.through("--holder a")
        self.await_pages(reader, "a", 2)
        reader.through("kill -KILL")
        self.await_pages(reader, "b", 1)
        for work in REPORTS:
            last = self.pages("a", work)[-1]
            # The kill may also have kept the last line out of the log.
            self.assertLessEqual((self.pages("b", work)[0] - last) % 60, 2)
        self.assertIn("crashed", reader.through("history"))
        reader.finish()

    def survive_a_deploy(self, reader):
        reader.type("rm ?.log")
        reader.open("fleet")
        reader.through("--holder b")
        self.await_shares(reader, "ab")
        self.await_pages(reader, "ab", 1)
        reader.through("--holder c")
        self.await_shares(reader, "bc")
        self.assertIn("paused", reader.through("leasehold pause"))
        reader.finish()
        for work in REPORTS:
            pages = self.pages("abc", work)
            self.assertEqual(len(set(pages)), min(len(pages), 60), pages)

    def repair_a_failure(self, reader):
        reader.open("failures")
        reader.through("--holder a")
        reader.until_succeeds("leasehold members | grep nightly")
        self.assertRegex(reader.through("history"),
                         "(?s)orders.csv.*CRITICAL")
        reader.finish()
        self.assertEqual(self.world.read("orders.bak"), b"4711\n")
        self.assertIn(b"gave up backup", self.world.read("a.log"))

    def test_a_complete_report_is_followed_by_a_new_one(self):
        reader = Reader(self.world, {})
        reader.open("pool")
        reader.through("version: 1")
        reader.type("chmod +x make-report")
        self.world.run("run", "eu", "--", "sh", "-c",
                       "echo 59 | leasehold checkpoint put; false")
        # The pool starts in another directory than that of its files.
        pool = self.world.pool(self.world.path("leasehold.yaml"),
                               prefix=["env", "-C", "/"])
        self.assertLess(pool.await_line("page 60 for eu"),
                        pool.await_line("page 1 for eu"))


class Install(Tour, worlds.ProgramTest):
    guides = ["install"]

    def follow(self, reader):
        # A small archive stands in for the real tarball, which the test
        # consumer.tarball covers.
        name = f"leasehold-0.{8 + self.round}"
        reader.type(f"""mkdir -p {name}/bin
            ln -s "$(command -v leasehold)" {name}/bin
            tar czf {name}.tar.gz --remove-files {name}""")
        reader.open("install")
        reader.finish()
        self.assertIn("leasehold-current", reader.type("command -v leasehold"))
        self.assertEqual(os.readlink(self.world.path("leasehold-current")),
                         name)


class Run(Tour, worlds.ProgramTest):
    guides = ["run"]

    def follow(self, reader):
        reader.open("run")
        reader.type(f"export TZ={worlds.NOON}")
        self.assertEqual("backing up" in reader.through("nightly"),
                         self.round == 1)
        self.assertEqual(
            sorted(re.findall(r"billing (\w+)", reader.through("each"))),
            ["ann", "bob", "eve"] if self.round == 1 else [])
        self.assertIn(f"run number {self.round}", reader.through("counter"))
        reader.through("lead api")
        reader.until_succeeds("leasehold where api")
        self.assertIn("node-a:8080", reader.through("where"))


class Locks(Tour, worlds.ProgramTest):
    guides = ["locks"]

    def follow(self, reader):
        reader.open("locks")
        self.assertIn("nightly runs alone", reader.through("nightly"))
        self.assertIn("one of at most three", reader.through("--places"))
        self.assertIn("backups\nthe prune", reader.through("prune"))
        self.assertIn("both are held", reader.through("index"))


class Repairs(Tour, worlds.ProgramTest):
    guides = ["operations"]

    def addresses(self):
        """Moves the schedule, so that no due time comes during the test."""
        return {"0 2 * * *": f"0 {(time.gmtime().tm_hour + 12) % 24} * * *"}

    def follow(self, reader):
        reader.open("operations", start=REPAIRS)
        reader.through("pool=$!")
        reader.until_succeeds("[ $(leasehold members -o json | grep -c "
                              "holder_id) = 2 ]")
        self.assertIn("row 3 has no address", reader.through("history"))
        self.assertIn("succeeded", reader.through("--again"))
        reader.finish()
        log = self.world.read("nights.log").decode()
        rows = re.findall(r"invoice (\d) for", log)
        self.assertEqual("".join(rows), "1245" + "12345" * 2)


class Observe(Tour, worlds.ProgramTest):
    guides = ["observe"]

    def follow(self, reader):
        reader.open("observe")
        self.assertIn("failing", reader.through("top"))
        reader.through("--http")
        reader.until_succeeds("grep http_listening terminal")
        reader.finish()
        reader.type("kill $!; wait $!")


class Move(Tour, worlds.ProgramTest):
    guides = ["move"]

    def follow(self, reader):
        reader.type(f"""echo sqlite:new-{self.round}.db >store-url
            leasehold schema apply -s "$(cat store-url)"
            echo 7 | leasehold run w --no-afresh -s sqlite:leases.db -- \\
              leasehold checkpoint put""")
        reader.open("move")
        reader.finish()
        self.assertEqual(
            reader.type('leasehold checkpoint get w -s "$(cat store-url)"'),
            "7\n")


class Production(Tour, worlds.ProgramTest):
    stores = ("postgres",)
    guides = ["production", "stores", "exactly-once", "operations"]

    def addresses(self):
        url = urllib.parse.urlsplit(os.environ["LEASEHOLD_TEST_POSTGRES"])
        return dict.fromkeys(("db.internal:5432", "db.internal"),
                             f"{url.hostname}:{url.port}")

    def follow(self, reader):
        admin = os.environ["LEASEHOLD_TEST_POSTGRES_ADMIN"]
        reader.type(f"superuser={admin}")
        self.go_to_production(reader)
        reader.type("superuser=${superuser%/*}/leases")
        self.open_with_roles(reader, "stores")
        self.import_once(reader)
        self.repair(reader)

    def open_with_roles(self, reader, guide):
        """Opens a guide. The second round skips the block that creates the
        roles, since they exist."""
        reader.open(guide)
        if self.round == 2:
            self.assertIn("create role", reader.blocks.pop(0).text)

    def go_to_production(self, reader):
        for block in blocks_in(text_of("docs/guides/pool.md"))[:2]:
            reader.follow(block)
        self.open_with_roles(reader, "production")
        reader.through("ttl: 30s")
        # These commands stand in for systemd.
        reader.type("""chmod +x make-report
            env -u LEASEHOLD_STORE CREDENTIALS_DIRECTORY="$PWD" \\
              leasehold pool --config leasehold.yaml >service.log 2>&1 &""")
        reader.until_succeeds(
            "[ $(leasehold list --state held -o name | wc -l) = 4 ]")
        self.assertIn("LEASEHOLD OK", reader.through("leasehold check"))
        reader.type("kill $!; wait $!")

    def import_once(self, reader):
        reader.open("exactly-once")
        reader.type("export HOME=$PWD")
        reader.through("leasehold run import")
        reader.type("""shop=$DB
            psql "$shop" -c 'create table if not exists orders (shard text)'
            """)
        self.assertIn("superseded", reader.through("('eu', 7)"))
        self.assertEqual(
            reader.type('psql "$shop" -Atc "select sum(n) from numbers"'),
            "55\n")
        self.assertNotIn("secret", reader.type('echo "$DB"'))
        self.assertNotIn("store-url", text_of("docs/guides/exactly-once.md"))

    def repair(self, reader):
        reader.type("""rm -f token
            leasehold run shard-7 --ttl 1h -- sh -c '
              echo 1 | leasehold checkpoint put
              echo $LEASEHOLD_TOKEN >token; sleep 1d' &""")
        reader.until_succeeds("read -r token <token")
        reader.type("kill -KILL $!")
        reader.open("operations", end=REPAIRS)
        reader.through("leasehold break")
        reader.type("token=$(leasehold show shard-7 | sed -n 's/^token *//p')")
        reader.through("leasehold forget")
        reader.type("leasehold show shard-7    # exits with 1")


def is_excerpt(text, path):
    def unindented(lines):
        return re.sub(r"\n +", "\n", "\n" + lines)
    return unindented(text) in unindented(text_of(path))


class Coverage(worlds.ProgramTest):
    followed = [f"docs/guides/{x}.md"
                for tour in Tour.__subclasses__() for x in tour.guides]
    pages = [*followed, "README.md", "docs/README.md", "docs/concepts.md",
             "docs/guides/containers.md", "docs/guides/standby.md"]

    def is_covered(self, page, block):
        if block.language == "cpp":
            return any(is_excerpt(block.text, x)
                       for x in EXAMPLES.get(page, []))
        is_diagram = block.language == "text" and "--->" in block.text
        return (is_diagram or page in self.followed and can_follow(block)
                or block.text.startswith((*RUN_ELSEWHERE, *NOT_RUN)))

    def untested(self, page, text):
        return [x for x in blocks_in(text) if not self.is_covered(page, x)]

    def test_each_block_is_run_or_an_excerpt_or_has_a_reason(self):
        for page in self.pages:
            self.assertEqual(self.untested(page, text_of(page)), [], page)

    def test_each_guide_that_is_run_elsewhere_is_named_by_its_test(self):
        for guide, test in GUIDES_RUN_ELSEWHERE.items():
            self.assertIn(guide, text_of(test))

    def test_any_other_block_is_found(self):
        for text in ("Run:\n\n    leasehold list\n", "```yaml\nttl: 1\n```",
                     "```cpp\nmade_up();\n```", "```text\nls\n```"):
            self.assertTrue(self.untested("docs/guides/exactly-once.md", text))
        self.assertTrue(self.untested("README.md", "```sh\nls\n```"))

    def test_each_exception_is_still_needed(self):
        texts = [x.text for y in self.pages for x in blocks_in(text_of(y))]
        for start in *RUN_ELSEWHERE, *NOT_RUN:
            self.assertTrue(any(x.startswith(start) for x in texts), start)
