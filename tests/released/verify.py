#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Whether a store that a released version has filled is whole.

verify.py PROGRAM: looks at the store LEASEHOLD_STORE with that leasehold, and
goes on with each record: its state and its exit are there, and the next token
is higher.
"""

import json
import subprocess
import sys

#: Work ID: last exit, state.
RECORDS = {
    "done": ("finished", b"line 80\n"),
    "gave-up": ("abandoned", b"\0\1\xff half"),
    "over": ("retired", b"all"),
    "stateless": ("finished", b""),
    "größe/名 1": ("finished", "ü".encode()),
    "large": ("finished", b"x" * 70000),
    "crashed": ("expired", b"step 7"),
}

ENDINGS = {"finished": "succeeded", "abandoned": "failed",
           "retired": "retired", "expired": "crashed"}

GO_ON = """
echo "$LEASEHOLD_PRIOR_EXIT $LEASEHOLD_TOKEN"
[ -z "${LEASEHOLD_STATE:-}" ] || cat "$LEASEHOLD_STATE"
"""


def main():
    program = sys.argv[1]

    def call(*arguments):
        return subprocess.run([program, *arguments], check=True,
                              stdout=subprocess.PIPE).stdout

    # It is usable before the upgrade, too.
    call("schema", "check", "-q")
    listed = json.loads(call("list", "-o", "json"))["leases"]
    assert len(listed) == len(RECORDS)
    call("schema", "apply", "-q")
    said = subprocess.run([program, "schema", "check"], check=True,
                          capture_output=True).stderr
    assert b"format version" not in said, said
    listed = {x["work_id"]: x["token"]
              for x in json.loads(call("list", "-o", "json"))["leases"]}
    assert set(listed) == set(RECORDS), sorted(listed)
    for work, (wanted_exit, wanted_state) in RECORDS.items():
        answer = call("run", "-q", work, "--", "sh", "-c", GO_ON)
        head, state = answer.split(b"\n", 1)
        exit_mode, token = head.decode().split()
        assert exit_mode == wanted_exit, (work, exit_mode)
        assert state == wanted_state, (work, len(state), state[:80])
        assert int(token) > listed[work], (work, token, listed[work])
        # The run that it found is the first in the history.
        runs = json.loads(call("history", work, "-o", "json"))["runs"]
        assert [(x["token"], x["ending"]) for x in runs] == [
            (int(token), "succeeded"), (listed[work], ENDINGS[wanted_exit])]
    print(f"{len(RECORDS)} records are whole")


if __name__ == "__main__":
    main()
