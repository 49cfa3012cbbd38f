# SPDX-License-Identifier: Apache-2.0
"""A replicated store, as a wrapper in tests/support has started it.

The wrapper exports:

    LEASEHOLD_TEST_GROUP         the URL
    LEASEHOLD_TEST_GROUP_SERVER  a script that takes one verb
    LEASEHOLD_TEST_GROUP_FAULTS  the verbs that hurt; by default "kill freeze"

`kill` and `freeze` hurt the present primary or leader, and return at once.
`mend` returns when the group is whole and in sync again.
"""

import functools
import os
import subprocess
import time
from typing import Callable


class Group:
    def __init__(self) -> None:
        self.direct = self.url = os.environ["LEASEHOLD_TEST_GROUP"]
        self.script = os.environ["LEASEHOLD_TEST_GROUP_SERVER"]
        self.verbs = os.environ.get("LEASEHOLD_TEST_GROUP_FAULTS",
                                    "kill freeze").split()

    def control(self, verb: str) -> None:
        subprocess.run([self.script, verb], check=True,
                       stdout=subprocess.DEVNULL)

    def hurt(self, verb: str, duration: float) -> None:
        self.control(verb)
        time.sleep(duration)
        self.control("mend")

    def faults(self) -> dict[str, Callable[[float], None]]:
        return {x: functools.partial(self.hurt, x) for x in self.verbs}

    def end(self) -> None:
        pass
