# SPDX-License-Identifier: Apache-2.0
"""leasehold.current_job(), in scripts that the program starts."""

import os
import socket
import subprocess
import time

from holders import LONG, HolderTest


class Scripts(HolderTest):
    def pool(self, code, **settings):
        return self.world.pool(self.world.config(
            command=self.python(code), ttl="30s", rerun="1h",
            **{"stop": {"grace": "20s"}, **settings}))

    def test_a_handler_that_a_block_has_set_ends_with_the_block(self):
        self.pool("""
            with leasehold.current_job():
                signal.signal(signal.SIGTERM, print)
            print("default", signal.getsignal(15) == signal.SIG_DFL)
            """).await_line("p/w | default True")

    def test_another_thread_is_told_to_take_no_signals(self):
        pool = self.pool("""
            import threading
            def work():
                try:
                    leasehold.current_job().__enter__()
                except ValueError as why:
                    print(str(why).rpartition("; ")[2])
                with leasehold.current_job(signals=[]) as job:
                    print("holding", job.work_id)
            threading.Thread(target=work).start()
            """)
        pool.await_line("p/w | outside the main thread, write "
                        "current_job(signals=[])")
        pool.await_line("p/w | holding w")

    def test_a_stopped_script_stores_its_last_step_and_resumes(self):
        code = """
            signal.signal(signal.SIGTERM, lambda *_: print("own handler"))
            with leasehold.current_job(retired_exit=10) as job:
                print(job.work_id, job.state, job.prior.completed)
                if job.state:
                    job.retire()
                else:
                    job.checkpoint([job.sleep(), job.stop_reason])
            """
        codes = {"exit-codes": {"retired": [10]}}
        first = self.pool(code, run=codes)
        first.await_line("p/w | w None False")
        self.assertEqual(first.stop(), 0)
        first.await_line("p/w | own handler")
        second = self.pool(code, run=codes)
        second.await_line("p/w | w [False, 'stop'] False")
        self.assertEqual(second.await_end(), 0)
        self.assertEqual(self.world.show()["state"], "retired")

    def test_a_loss_cancels_the_task_of_a_script(self):
        pool = self.pool("""
            async def main():
                async with leasehold.current_job() as job:
                    await job.checkpoint(1)
                    print("holding")
                    await asyncio.sleep(1000)
            try:
                asyncio.run(main())
            except leasehold.LeaseLost:
                print("lost")
            """)
        pool.await_line("p/w | holding")
        self.world.steal()
        pool.await_line("p/w | lost")

    def test_a_checkpoint_outlasts_an_outage_and_a_removed_socket(self):
        pool = self.pool("""
            with leasehold.current_job() as job:
                print("holding")
                while not os.path.exists(os.environ["OUT"] + "/down"):
                    time.sleep(0.01)
                job.checkpoint(1)
                os.remove(os.environ["LEASEHOLD_SOCKET"])
                job.checkpoint(2)
                print("stored after", job.prior.exit)
            """, timeout="500ms")
        pool.await_line("p/w | holding")
        with self.outage():
            self.world.write("down", "")
            time.sleep(2)
        pool.await_line("p/w | stored after none")

    def test_a_cancelled_checkpoint_is_not_sent_again(self):
        pool = self.pool("""
            async def file(name):
                while not os.path.exists(os.environ["OUT"] + name):
                    await asyncio.sleep(0.01)
            async def main():
                async with leasehold.current_job() as job:
                    await job.checkpoint(1)
                    print("holding")
                    await file("/down")
                    try:
                        await asyncio.wait_for(job.checkpoint(2), 1)
                    except TimeoutError:
                        print("cancelled")
                    await file("/up")
                with leasehold.current_job() as job:
                    print("state", job.state)
            asyncio.run(main())
            """, timeout="500ms")
        pool.await_line("p/w | holding")
        with self.outage():
            self.world.write("down", "")
            pool.await_line("p/w | cancelled")
            time.sleep(3)  # Let the attempt in flight fail.
        time.sleep(1)  # Give a wrong retry time to arrive.
        self.world.write("up", "")
        pool.await_line("p/w | state 1")

    def test_a_dry_run_is_no_success(self):
        pool = self.pool("""
            with leasehold.current_job(dry_run=True):
                pass
            """, backoff="1h")
        pool.await_event("released", LONG)
        self.assertIn("dry run", str(self.last_run()))
        self.assertEqual(self.last_run()["ending"], "failed")

    def test_the_job_has_the_calls_of_any_other(self):
        self.command("run", "w", "--", "sh", "-c",
                     "echo 40 | leasehold checkpoint put")
        got = self.command("run", "w", "--no-afresh", "--", *self.python("""
            import sqlite3
            db = sqlite3.connect(os.environ["OUT"] + "/leases.db")
            with leasehold.current_job() as job:
                with db:
                    job.checkpoint_in(db, job.state + 1)
                try:
                    job.checkpoint(bytes(40_000_000))
                except leasehold.Error as why:
                    print(why.code, job.state, 0 < job.window_left < 30)
                job.checkpoint(42)
            print(signal.getsignal(signal.SIGTERM).name)
            """))
        self.assertEqual(got.out, "state_too_large 41 True\nSIG_DFL\n")

    def test_nobody_in_a_user_namespace_trusts_no_strangers_socket(self):
        inside = ["unshare", "--user", "--map-user=65534", "--map-group=65534"]
        if os.geteuid() != 0 or subprocess.run([*inside, "true"]).returncode:
            self.skipTest("needs root and user namespaces")
        door = self.enterContext(socket.socket(socket.AF_UNIX))
        door.bind(path := self.world.path("socket"))
        # A socket belongs to the process that has called `listen`.
        subprocess.run(["/bin/true"], user=4002, preexec_fn=door.listen)
        got = self.world.run("run", "w", "--", *self.python(f"""
            with leasehold.current_job() as job:
                job.checkpoint(1)
                os.replace({path!r}, os.environ["LEASEHOLD_SOCKET"])
                job.checkpoint(2)
            """), prefix=inside, limit=3)
        self.assertIn("job.checkpoint(2)", got.err)
        self.assertIn("belongs to another user", got.err)

    def test_a_forked_child_can_be_terminated_at_once(self):
        got = self.command("run", "w", "--", *self.python("""
            with leasehold.current_job() as job:
                for _ in range(20):
                    if (child := os.fork()) == 0:
                        time.sleep(60)
                        os._exit(0)
                    os.kill(child, signal.SIGTERM)
                    assert os.wait()[1] == signal.SIGTERM
                print(job.sleep(0))
            """))
        self.assertEqual(got.out, "True\n")

    def test_a_script_that_somebody_else_has_stopped_is_no_success(self):
        got = self.world.run("run", "w", "--", *self.python("""
            with leasehold.current_job() as job:
                signal.raise_signal(signal.SIGTERM)
                job.sleep()
            """))
        self.assertEqual(got.code, 143)
