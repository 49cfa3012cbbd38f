# SPDX-License-Identifier: Apache-2.0
"""Work that misbehaves: work.py command|hold|current-job HOLDER

The variable FAULT says how. service.cpp does the same for a C++ service.
"""

import os
import signal
import subprocess
import sys
import time

WAY, HOLDER = sys.argv[1:]
FAULT = os.environ["FAULT"]


def note(what):
    with open("journal", "a") as journal:
        print(HOLDER, what, time.monotonic(), file=journal)


def work(sleep):
    """`sleep` waits for some seconds, and returns false at a stop."""
    if FAULT == "ignores-stop" and WAY == "command":
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    note("begins")
    while not os.path.exists("go"):
        time.sleep(0.02)
    if FAULT in ("fails", "fails-later"):
        time.sleep(2 * (FAULT == "fails-later"))
        note("ends")
        raise OSError("as ordered")
    if FAULT == "loses-child":
        subprocess.run(["sh", "-c", "kill -KILL $$"], check=False)
        note("ends")
    elif FAULT == "ignores-stop":
        note("is deaf")
        time.sleep(3600)
    else:
        sleep(3600)


def main():
    if WAY == "command":
        return work(time.sleep)
    import leasehold
    if WAY == "hold":
        leases = leasehold.open(holder=HOLDER, ttl=8)
        leases.stop_on_signal()
        block = leases.hold(
            "w", wait=True, time_limit=4 if FAULT == "hangs-limited" else None)
        with open(f"{HOLDER}.up", "w") as mark:
            print(file=mark)
    else:
        block = leasehold.current_job()
    with block as job:
        return work(job.sleep)


main()
