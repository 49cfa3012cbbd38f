# SPDX-License-Identifier: Apache-2.0
"""Starts the commands of a run, in the foreground or in the background."""

import os
import shlex
import subprocess
import sys
import threading
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CORES = len(os.sched_getaffinity(0))


class Failure(Exception):
    """A step failed that tests depend on."""


def say(text):
    sys.stdout.write(text + "\n")
    sys.stdout.flush()


def is_background():
    """Whether this is a background thread, whose commands get only the
    processor time that tests leave."""
    return threading.current_thread() is not threading.main_thread()


def start(*command):
    idle = [ROOT / "tests/support/when_idle"] if is_background() else []
    return subprocess.Popen(
        [*idle, *command], cwd=ROOT, stdin=subprocess.DEVNULL, text=True,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")


def call(*command, quietly=False):
    """Returns the output. A quiet command shows it only if it fails."""
    quietly = quietly or is_background()
    lines = []
    with start(*command) as process:
        for line in process.stdout:
            lines.append(line)
            if not quietly:
                say(line.rstrip("\n"))
    if process.returncode != 0:
        if quietly:
            say("".join(lines))
        raise Failure(shlex.join(map(str, command[:3])))
    return "".join(lines)


def install(*sections):
    call("packaging/with-progress", "installing packages",
         "packaging/install-packages", *sections)
