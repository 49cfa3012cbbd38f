# SPDX-License-Identifier: Apache-2.0
"""Notices a child of multiprocessing that repeats its parent's script.

With the start methods spawn and forkserver, a child first imports the script.
Unless that has a guard for `__main__`, the child asks for the lease that its
parent holds, while the parent waits for the child.
"""

import sys

from .._errors import Error, error


def is_repeating_script() -> bool:
    """Whether the caller is a part of that import. A daemon thread is not,
    since nothing waits for it."""
    process = sys.modules.get("multiprocessing.process")
    # Python refuses to start a process by the same attribute.
    if not (process and hasattr(process.current_process(), "_inheriting")):
        return False
    return not sys.modules["threading"].current_thread().daemon


def missing_guard(name: str, code: str = "invalid_argument") -> Error:
    return error(code,
                 f"a child of multiprocessing asks for {name!r} while it "
                 "imports the script of its parent, which may hold that and "
                 "wait for the child; put the script's work under "
                 '`if __name__ == "__main__":`')
