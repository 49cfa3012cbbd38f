# SPDX-License-Identifier: Apache-2.0
"""Processes that fork while they hold leases."""

import socket
import subprocess

import worlds
from holders import HolderTest

BUSY_PARENT = """
    import threading
    leases = leasehold.open()
    def churn():
        with leases.hold("busy") as job:
            while not job.stop_requested:
                job.checkpoint(1)
                time.sleep(0.002)
    thread = threading.Thread(target=churn)
    thread.start()
    with leases.hold("w") as job:
        for n in range(25):
            if os.fork() == 0:
                for call in job.check, lambda: job.checkpoint(0):
                    try:
                        call()
                        print("an inherited handle works")
                    except leasehold.Error as why:
                        assert "fork" in str(why)
                mine = leases if n % 3 else leasehold.open()
                with mine.hold("child", afresh=False) as own:
                    assert own.holder != job.holder
                    own.checkpoint((own.state or 0) + 1)
                if n % 2:
                    sys.exit()
                break  # Each way out of the parent's block.
            assert os.wait()[1] == 0
            job.checkpoint(n + 1)
        else:
            job.complete()
            leases.stop()
    """


class Forks(HolderTest):
    def assert_both_have_counted(self, **variables):
        self.assertEqual(self.output_of(BUSY_PARENT, **variables), "")
        for work in "w", "child":
            job = self.successor(work)
            self.assertEqual((job.state, job.prior.completed), (25, True))

    def test_children_open_their_own_and_the_parent_is_unharmed(self):
        self.assert_both_have_counted()

    def test_a_child_in_another_directory_uses_the_same_file(self):
        self.assertEqual(self.output_of("""
            os.makedirs("100% ü?/other")
            os.chdir("100% ü?")
            leases = leasehold.open("sqlite:near.db?history=3", holder="a")
            with leases.hold("w"):
                if os.fork() == 0:
                    os.chdir("other")
                    print(leases.holder("w").id, os.listdir())
                    leases.shutdown()
                    os._exit(0)
                os.wait()
        """), "a []\n")

    def test_a_child_is_refused_the_memory_of_its_parent(self):
        self.assertIn("that processes can share", self.output_of("""
            leases = leasehold.open("\\tMemory:")
            if os.fork() == 0:
                leases.holder("w")
            os.wait()
        """))

    def test_only_current_job_brings_the_fork_hooks(self):
        self.assertEqual(self.output_of("""
            import sys
            assert "current_job" in dir(leasehold)
            assert "leasehold._pool" not in sys.modules
            from leasehold import current_job
            assert "leasehold._pool" in sys.modules
        """), "")

    def test_the_same_holds_through_a_node(self):
        with socket.create_server(("127.0.0.1", 0)) as free:
            port = free.getsockname()[1]
        self.world.spawn(
            [worlds.PROGRAM, "node", "--listen", f"127.0.0.1:{port}"],
            env=self.environment(), stderr=subprocess.DEVNULL)
        url = f"leasehold://127.0.0.1:{port}"
        worlds.wait_for(lambda: self.world.run("list", "-s", url).code == 0,
                        10, "the node")
        self.assert_both_have_counted(LEASEHOLD_STORE=url)

    def test_the_writes_of_a_child_count_after_its_parent_has_closed(self):
        # The last process to close a SQLite file deletes its write-ahead log.
        self.leases.close()
        process = self.start("""
            import socket
            leases = leasehold.open()
            leases.holder("w")
            parent, child = socket.socketpair()
            if os.fork():
                parent.recv(1)
                leases.close()
                parent.send(b"x")
                sys.exit(os.wait()[1])
            with leasehold.open().hold("w") as job:
                child.send(b"x")
                child.recv(1)
                job.checkpoint(12345)
                print("stored")
                sys.stdin.read()
            """)
        self.assertEqual(process.stdout.readline(), "stored\n")
        self.assertEqual(self.world.show()["state_bytes"], 5)
