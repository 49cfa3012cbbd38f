#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Whether a store that a released version has filled is whole.

verify.py PROGRAM COMMIT [imported]: looks at the store LEASEHOLD_STORE with
that leasehold, and goes on with each record: its state and its exit are there,
and the next token is higher. A store that was imported has another identity,
and lacks the tables of the jobs.
"""

import json
import os
import subprocess
import sys

import verify_jobs
import verify_locks
import verify_nights
import verify_repairs
import verify_steps

#: Work ID: last exit, state.
RECORDS = {
    "done": ("finished", b"line 80\n"),
    "gave-up": ("abandoned", b"\0\1\xff half"),
    "over": ("retired", b"all"),
    "stateless": ("finished", b""),
    "größe/名 1": ("finished", "ü".encode()),
    "large": ("finished",
              b"x" * (16000 if verify_jobs.IS_KUBERNETES else 70000)),
    "crashed": ("expired", b"step 7"),
}

#: Later versions also left a history, a period and a pause.
WITHOUT_FLEET = ("c1ef09b", "5a1b991")
FLEET = {"fleet/nightly", "fleet/paused"}
WITHOUT_JOBS = (*WITHOUT_FLEET, "bc6e999")
WITHOUT_REPAIRS = (*WITHOUT_JOBS, "93212f4", "7ce0ba6")
WITHOUT_LOCKS = (*WITHOUT_REPAIRS, "fb1c203", "b3dbb2c")
WITHOUT_NIGHTS = (*WITHOUT_LOCKS, "d0deb3f")

ENDINGS = {"finished": "succeeded", "abandoned": "failed",
           "retired": "retired", "expired": "crashed"}

GO_ON = """
echo "$LEASEHOLD_PRIOR_EXIT $LEASEHOLD_TOKEN"
[ -z "${LEASEHOLD_STATE:-}" ] || cat "$LEASEHOLD_STATE"
"""


def verify_fleet(program, call):
    runs = json.loads(call("history", "fleet/nightly", "-o", "json"))["runs"]
    assert [(x["ending"], x["holder_id"], x["exit_code"]) for x in runs] == [
        ("succeeded", "node-b", 0), ("failed", "node-a", 4)], runs
    assert runs[0]["progress"] == {"done": 40, "total": 50}
    assert not call("run", "-q", "fleet/nightly", "--at-most-every", "36500d",
                    "--", "echo", "ran")
    got = subprocess.run([program, "run", "fleet/paused", "--", "true"],
                         capture_output=True)
    assert got.returncode == 80 and "größe <b>".encode() in got.stderr, got
    call("resume", "-q", "fleet/paused")
    assert call("run", "-q", "fleet/paused", "--no-afresh", "--",
                program, "checkpoint", "get") == b"kept\n"


def main():
    program, commit = sys.argv[1:3]
    is_imported = sys.argv[3:] == ["imported"]
    is_etcd = os.environ["LEASEHOLD_STORE"].startswith("etcd")
    names = set(RECORDS) | (set() if commit in WITHOUT_FLEET else FLEET)
    if commit not in WITHOUT_JOBS:
        names |= verify_jobs.NAMES
    if commit not in WITHOUT_REPAIRS:
        names |= verify_repairs.NAMES
    if commit not in WITHOUT_LOCKS:
        names |= verify_locks.NAMES
    # Before 0.7, a place of a semaphore had a checkpoint of its own.
    seated = "fleet/places#1"
    if commit not in WITHOUT_NIGHTS:
        seated = "fleet/seated"
        names |= {seated, *verify_nights.NAMES, *verify_steps.NAMES}

    def call(*arguments):
        return subprocess.run([program, *arguments], check=True,
                              stdout=subprocess.PIPE).stdout

    # An older SQL table gives one error, which names the step.
    before = subprocess.run([program, "list"], capture_output=True)
    assert before.returncode == 0 or (
        before.returncode == 65 and b"schema apply" in before.stderr), before
    call("schema", "apply", "-q")
    said = subprocess.run([program, "schema", "check"], check=True,
                          capture_output=True).stderr
    assert b"format version" not in said, said
    listed = {x["work_id"]: x["token"]
              for x in json.loads(call("list", "-o", "json"))["leases"]}
    assert set(listed) == names, sorted(listed)
    if commit not in WITHOUT_NIGHTS:
        verify_steps.verify(program, is_imported)
        verify_nights.verify(program, is_imported)
    if commit not in WITHOUT_LOCKS:
        verify_locks.verify(program, are_units=commit in WITHOUT_NIGHTS)
    if commit not in WITHOUT_REPAIRS:
        verify_repairs.verify(program)
    if FLEET <= names:
        verify_fleet(program, call)
    for work, (wanted_exit, wanted_state) in RECORDS.items():
        command = "run", "-q", work, "--no-afresh", "--", "sh", "-c", GO_ON
        if wanted_exit == "retired":
            assert not call(*command)
            call("reset", "-q", work, "--retired")
            assert call(*command).endswith(b"\n" + wanted_state)
            continue
        answer = call(*command)
        head, state = answer.split(b"\n", 1)
        exit_mode, token = head.decode().split()
        assert exit_mode == wanted_exit, (work, exit_mode)
        assert state == wanted_state, (work, len(state), state[:80])
        assert int(token) > listed[work], (work, token, listed[work])
        # The run that it found is in the history, and an earlier one if the
        # version that stored it kept any.
        runs = json.loads(call("history", work, "-o", "json"))["runs"]
        if work == "done" and FLEET <= names:
            assert runs.pop()["ending"] == "succeeded"
        if (commit, work) == ("7ce0ba6", "crashed") and is_etcd:
            assert runs.pop()["ending"] == "crashed"
        # In some stores, the holder of "crashed" lived to note the signal.
        ending = "failed" if runs[-1]["signal"] else ENDINGS[wanted_exit]
        assert [(x["token"], x["ending"]) for x in runs] == [
            (int(token), "succeeded"), (listed[work], ending)], runs
    if commit not in WITHOUT_JOBS:
        verify_jobs.verify(program, seated)
    print(f"{len(names)} records are whole")


if __name__ == "__main__":
    main()
