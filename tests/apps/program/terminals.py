# SPDX-License-Identifier: Apache-2.0
"""Runs the program on a terminal. A terminal hands over even a single write in
pieces, so a test reads until some text has come, or to the end."""

import codecs
import fcntl
import os
import pty
import select
import struct
import termios

import worlds


class Terminal:
    """A command whose standard streams are a terminal."""

    def __init__(self, world, *args, columns=80, env=None):
        master, slave = pty.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ,
                    struct.pack("HHHH", 24, columns, 0, 0))
        environment = {"LEASEHOLD_STORE": world.url, "TERM": "xterm",
                       "LC_ALL": "C.UTF-8", "COLUMNS": "", "NO_COLOR": "",
                       **(env or {})}
        self.process = world.spawn(
            [worlds.PROGRAM, *args], env=world.environment(environment),
            stdin=slave, stdout=slave, stderr=slave, start_new_session=True)
        os.close(slave)
        self.master = master
        self.text = ""
        # A read may end within a character.
        self.decoder = codecs.getincrementaldecoder("utf-8")()

    def read(self, until=None, limit=10):
        end = worlds.now() + limit * worlds.PATIENCE
        while until is None or until not in self.text:
            ready, _, _ = select.select([self.master], [], [],
                                        max(end - worlds.now(), 0))
            if not ready:
                raise AssertionError(f"no {until!r} in {self.text!r}")
            try:
                got = os.read(self.master, 65536)
            except OSError:
                got = b""
            if not got:
                break
            self.text += self.decoder.decode(got)
        return self.text.replace("\r\n", "\n")

    def write(self, text):
        os.write(self.master, text.encode())

    def end(self):
        text = self.read()
        os.close(self.master)
        return self.process.wait(10 * worlds.PATIENCE), text
