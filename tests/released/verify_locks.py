#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What versions from 0.6 on store about locks and their readers.

verify_locks.py PROGRAM: checks the store LEASEHOLD_STORE, in which a reader
holds a lock for a hundred years. verify.py checks the locks that have lapsed.
"""

import json
import sys

from verify_jobs import Store, same

#: Below fleet/locks/. All but "kept" are locks whose holders have crashed.
LAPSED = "kept", "left", "plain", "read"
NAMES = {f"fleet/locks/{x}" for x in LAPSED}


class Locks(Store):
    def show(self, name):
        return json.loads(
            self.call("show", f"fleet/locks/{name}", "-o", "json"))

    def lock(self, name, *flags, code=0):
        """Returns the token under which the command has run, or 0."""
        return int(self.call("lock", *flags, f"fleet/locks/{name}", "--",
                             "printenv", "LEASEHOLD_TOKEN", code=code) or 0)

    def check_lapsed(self, are_units):
        tokens = {x: self.show(x)["token"] for x in LAPSED}
        for name in "left", "plain", "read":
            got = self.call("check", f"fleet/locks/{name}",
                            code=0 if are_units else 2)
            assert are_units or "has never run" in got, got
        self.call("check", "--prefix", "fleet/locks/")
        for name, *flags in (("read", "--shared"), ("read",), ("left",),
                             ("left", "--shared"), ("plain",)):
            token = self.lock(name, "-w", "30", *flags)
            assert token > tokens[name], (name, flags, token, tokens)
        same(self.call("run", "-q", "fleet/locks/kept", "--wait", "30s",
                       "--no-afresh", "--",
                       self.program, "checkpoint", "get"), "row 7\n")

    def check_held(self):
        found = self.show("held")
        same(found["readers"], ["node-a"])
        self.lock("held", "-n", code=75)
        same(self.lock("held", "--shared", "-w", "30"), found["token"])
        self.lock("held", "-n", code=75)
        self.call("break", "fleet/locks/held", "--reason", "test", "--yes",
                  "--expect-token", str(found["token"]))
        assert self.lock("held", "-w", "30") > found["token"]


def verify(program, are_units):
    """A lock of 0.6 whose holder has crashed reads as an idle unit. A later
    one counts as no record, like a lock that was released."""
    Locks(program, None).check_lapsed(are_units)


if __name__ == "__main__":
    locks = Locks(sys.argv[1], None)
    locks.call("schema", "apply", "-q")
    locks.check_held()
    print("the reader's lock is whole")
