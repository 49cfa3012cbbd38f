#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""mixed.py OLD NEW: two programs share the empty store LEASEHOLD_STORE.

They take turns at counting, before and after NEW upgrades the schema, and each
holds another lease throughout.
"""

import subprocess
import sys

COUNT = """n=$(cat "${LEASEHOLD_STATE:-/dev/null}")
echo $((n + 1)) | leasehold checkpoint put; echo $((n + 1))"""
HOLD = "echo; cat; echo end | leasehold checkpoint put"


def call(*words):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE).stdout


def count(program):
    return int(call(program, "run", "count", "--", "sh", "-ec", COUNT))


def main():
    old, new = sys.argv[1:]
    call(old, "schema", "apply")
    holders = []
    for program in old, new:
        holders.append(subprocess.Popen(
            [program, "run", program, "--renew=100ms", "--", "sh", "-c", HOLD],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        holders[-1].stdout.readline()
    assert [count(x) for x in (old, new, old)] == [1, 2, 3]
    call(new, "schema", "apply")
    call(old, "schema", "apply")
    # The success of the old program counts.
    assert not call(new, "run", "count", "--at-most-every=1h", "--", "echo")
    assert [count(x) for x in (new, old, new)] == [4, 5, 6]
    # That of the new one outlives a failure of the old one.
    subprocess.run([old, "run", "count", "--", "false"])
    assert not call(new, "run", "count", "--at-most-every=1h", "--", "echo")
    for holder in holders:
        holder.communicate()
        assert holder.returncode == 0
    print("both versions share the store")


if __name__ == "__main__":
    main()
