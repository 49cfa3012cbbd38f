# SPDX-License-Identifier: Apache-2.0
"""Scripts that a child of multiprocessing imports anew."""

import subprocess

import worlds
from holders import LONG, HolderTest

SCRIPT = """
import multiprocessing
leases = leasehold.open(lazy=True)
def in_child(target=int):
    print("began")
    child = multiprocessing.get_context(os.environ["METHOD"]).Process(
        target=target)
    child.start()
    child.join()
    sys.exit(child.exitcode)
"""

SHORT_WAITS = """
leasehold._holding.request.IMPORT_LOCK_SECONDS = 0.2
leasehold._holding.request.IMPORT_JOB_SECONDS = 0.2
"""

GUARD = 'work under `if __name__ == "__main__":`'


# contract 569
class Children(HolderTest):
    def assert_is_refused(self, code, method="spawn"):
        process = self.start(SHORT_WAITS + SCRIPT + code, METHOD=method)
        text = process.communicate(timeout=LONG)[0]
        self.assertIn(GUARD, text)
        self.assertEqual((process.returncode, text.count("began\n")), (1, 1))

    def test_a_child_does_not_wait_for_the_lease_of_its_parent(self):
        job = 'leases.run("w", lambda _: in_child(), once=True)'
        self.assert_is_refused(job, "forkserver")
        self.assert_is_refused(job)
        self.assert_is_refused("asyncio.run(%s)" % job.replace(
            "run", "run_async"))
        for block in ('lock("v")', 'hold("v")',
                      'hold("p", places=1, wait=True)'):
            self.assert_is_refused(f"with leases.{block}: in_child()")

    def test_a_child_does_not_repeat_a_job_of_its_parent(self):
        self.assert_is_refused('leases.run("w", id)\nin_child()')
        runs = self.command("history", "w", "-o", "json").json()["runs"]
        self.assertEqual([x["ending"] for x in runs], ["succeeded"])

    def test_a_child_does_not_enter_the_job_of_a_command(self):
        script = self.python(
            SCRIPT + "with leasehold.current_job(): in_child()")
        got = subprocess.run(
            [worlds.PROGRAM, "run", "w", "--", *script], text=True,
            env=self.environment(METHOD="spawn"), capture_output=True,
            timeout=LONG)
        self.assertIn(GUARD, got.stderr)
        self.assertEqual((got.returncode, got.stdout), (1, "began\n"))

    def test_a_guarded_script_may_set_up_and_its_child_may_hold(self):
        for method in "spawn", "forkserver":
            self.assertEqual(self.output_of(SCRIPT + """
with leases.lock("tables"):
    leases.run("migration", id, once=True)
def work():
    leases.run("child", lambda _: print("worked"), afresh=True)
if __name__ == "__main__":
    with leases.lock("parent"):
        in_child(work)
""", METHOD=method), "began\nworked\n")
