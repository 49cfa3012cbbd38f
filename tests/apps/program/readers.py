# SPDX-License-Identifier: Apache-2.0
"""Does with the code blocks of a guide what its reader would do.

A block that begins with a comment `# NAME` is saved as that file. With
`# NAME, continued` it is appended, and with `# NAME, changed` it replaces the
line of the same key. SQL goes to psql. Other blocks are typed into one shell,
where each command must succeed, unless its comment says `exits with N`.
"""

import collections
import pathlib
import re
import subprocess
import textwrap

import worlds

Block = collections.namedtuple("Block", "language text")

FENCED_OR_INDENTED = re.compile(
    r"^ *```(\S*)\n((?s:.*?))^ *```$|(?<=\n\n)((?: {4}.*\n)+)", re.M)
FILE_NAME = re.compile(r"(?:#!.*\n)?# ([\w.-]+)(?:, (continued|changed))?\n")


def text_of(path):
    return pathlib.Path(worlds.ROOT, path).read_text("utf-8")


def blocks_in(text):
    """Returns the code blocks of a page. Indented blocks have no language."""
    return [Block(language, textwrap.dedent(fenced or indented))
            for language, fenced, indented in FENCED_OR_INDENTED.findall(text)]


def can_follow(block):
    return block.language in ("sh", "sql") or (
        block.language == "yaml" and bool(FILE_NAME.match(block.text)))


class Reader:
    """Follows guides. `addresses` maps the addresses in the guides to those of
    the test."""

    def __init__(self, world, addresses):
        self.world = world
        self.addresses = addresses
        self.blocks = []
        self.guides = []
        with open(world.path("terminal"), "w") as terminal:
            self.shell = world.spawn(
                ["bash", "-o", "pipefail"], cwd=world.folder, bufsize=0,
                env=world.environment({}), stdin=subprocess.PIPE,
                stdout=terminal, stderr=terminal)
        # A trap is used instead of -e, with which a failure would orphan the
        # shell's background jobs.
        self.shell.stdin.write(b"""set -E
            trap 'echo "exit code $? of $BASH_COMMAND" >>errors' ERR\n""")

    def open(self, guide, start=None, end=None):
        """Runs the remaining blocks of the previous guide, and then loads the
        blocks of `guide`, from the heading `start` to the heading `end`."""
        self.finish()
        self.guides.append(guide)
        text = text_of(f"docs/guides/{guide}.md")
        first, last = (x and text.index(f"\n## {x}\n") for x in (start, end))
        blocks = blocks_in(text[first:last])
        self.blocks = [x for x in blocks if can_follow(x)]

    def through(self, words):
        """Runs all blocks up to the one with these words, and returns its
        output."""
        assert any(words in x.text for x in self.blocks), f"no {words!r}"
        while True:
            block = self.blocks.pop(0)
            output = self.follow(block)
            if words in block.text:
                return output

    def finish(self):
        while self.blocks:
            self.follow(self.blocks.pop(0))

    def close(self):
        self.finish()
        self.shell.stdin.close()
        self.shell.wait()

    def follow(self, block):
        text = block.text
        for shown, ours in self.addresses.items():
            text = text.replace(shown, ours)
        if named := FILE_NAME.match(text):
            return self.save(*named.groups(), text)
        if block.language == "sql":
            self.world.write("typed.sql", text)
            text = 'psql -v ON_ERROR_STOP=1 -f typed.sql "${superuser:?}"'
        return self.type(text)

    def save(self, name, how, text):
        path = pathlib.Path(self.world.path(name))
        if how == "continued":
            text = path.read_text() + text
        elif how == "changed":
            _, line = text.splitlines()
            text, count = re.subn(rf"(?m)^{line.split()[0]} .*", line,
                                  path.read_text())
            assert count == 1, f"{name} has no line to replace by {line}"
        self.world.write(name, text,
                         path.stat().st_mode if path.exists() else 0o644)

    def type(self, commands):
        self.world.write("typed", re.sub(
            r"# exits with (\d+)", r"&& true; [ $? = \1 ]", commands))
        self.world.write("prompt", "")
        start = len(self.world.read("terminal"))
        self.shell.stdin.write(b". ./typed </dev/null; echo >prompt\n")
        self.until(lambda: self.world.read("prompt"), commands)
        errors = self.world.read("errors").decode()
        assert not errors, errors + self.screen()
        return self.world.read("terminal")[start:].decode()

    def until(self, condition, what):
        return worlds.wait_for(condition, 20,
                               lambda: f"{what}\n{self.screen()}")

    def until_succeeds(self, command):
        self.type(f"until {command}; do sleep 0.3; done >/dev/null 2>&1")

    def screen(self):
        return self.world.read("terminal").decode()[-3000:]
