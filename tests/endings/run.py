#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plays the table of docs/reference/endings.md: run.py BUILD [WAY...]"""

# contract 515

import contextlib
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.append(str(HERE.parent / "apps/program"))

import worlds  # noqa: E402

#: The rows of the table, in its order.
ENDINGS = ("done", "completes", "outlasts", "read", "unread", "fails",
           "throws", "exits", "silent", "child", "lost", "late", "unstored",
           "uncommitted")
#: A command is killed after its grace period, and always has an exit code.
NO_COMMAND = {"outlasts", "throws", "exits", "silent", "uncommitted"}
#: For each way: the column with what its caller gets, if one has that, and the
#: endings that it cannot have. The stop of an actor does not wait for work
#: that outlasts it; stuck_work_test.cpp follows such work to its end.
WAYS = {
    "run": ("run", NO_COMMAND),
    "lock": ("run", NO_COMMAND | {"completes", "late", "unstored"}),
    "lead": (None, NO_COMMAND | {"late"}),
    "pool": (None, NO_COMMAND),
    "current-job": ("run", {"outlasts", "silent"}),
    "hold": ("hold", {"silent", "child"}),
    "async": ("hold", {"silent", "child"}),
    "c": ("code", {"read", "fails", "throws", "exits", "silent", "child",
                   "uncommitted"}),
    "function": ("code", {"exits", "silent", "child"}),
    "function-pool": (None, {"exits", "silent", "child"}),
    "actor": ("code", {"outlasts", "exits"}),
    "election": (None, {"outlasts", "exits", "late"})}
#: The words of the table that stand for a value.
MEANINGS = {"the signal": str(-signal.SIGTERM), "a success": "none",
            "the store's error": "state_too_large"}
COLUMNS = "history", "prior", "checkpoint", "run", "hold", "code"

TAKE_AWAY = """
token=$(leasehold show w -s {url} -o json |
  sed -n 's/^  "token": \\([0-9]*\\).*/\\1/p')
leasehold break w -s {url} --expect-token "$token" --reason test --yes >&2
"""
#: A step that lasts until `check` names its stop, and then finds that nobody
#: else can begin it.
OUTLAST = """
until leasehold check w -s {url} | grep -q 'stop is overdue'; do
  kill -0 "$PPID" || exit 1
  sleep 0.2
done
leasehold run w -s {url} --no-afresh -- true
[ $? = 75 ]
"""


def read_table():
    page = Path(worlds.ROOT, "docs/reference/endings.md").read_text()
    rows = page.split("## The table")[1].split("\n## ")[0].split("\n| ")[3:]
    cells = ([x.strip(" `") for x in row.split("|")[1:7]] for row in rows)
    return {ending: dict(zip(COLUMNS, (MEANINGS.get(x, x) for x in row)))
            for ending, row in zip(ENDINGS, cells, strict=True)}


class Scene(worlds.World):
    """One cell, with a store of its own."""

    def __init__(self, build, way, ending):
        super().__init__()
        self.build, self.way, self.ending = build, way, ending

    def command(self):
        way, ending = self.way, self.ending
        script = [sys.executable, str(HERE / "work.py"), way, ending]
        shell = [str(HERE / "work.sh"), ending]
        grace = "1s" if ending == "child" else "10m"
        is_late = ending == "late"
        if way in ("hold", "async"):
            return script
        if way == "c":
            return [self.build / "tests/endings/ending_job", ending]
        if way == "pool":
            return [worlds.PROGRAM, "pool", "-c", self.config(
                command=shell, ttl="30s", stop={"grace": grace},
                run={"exit-codes": {"completed": [7]}},
                pool={"afresh": True} | (
                    {"timeout": "1s"} if is_late else {}))]
        if way not in ("run", "lock", "lead", "current-job"):
            return [self.build / "tests/endings/ending_holder", way, ending]
        options = {"lock": [], "lead": ["--completed-exit=7"]}.get(
            way, ["--completed-exit=7", "--afresh",
                  *["--time-limit=1s"] * is_late])
        return [worlds.PROGRAM, way.replace("current-job", "run"), "w",
                f"--grace={grace}", *options, "--",
                *(script if way == "current-job" else shell)]

    def play(self):
        """Returns the cell as it has turned out."""
        self.script(TAKE_AWAY.format(url=self.url), "take-away")
        self.script(OUTLAST.format(url=self.url), "outlast")
        self.run("run", "w", "--afresh", "--", "sh", "-c",
                 'printf 1 | leasehold checkpoint put; kill "$PPID"; sleep 60')
        env = self.environment({
            "LEASEHOLD_STORE": self.url, "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONPATH": str(Path(worlds.ROOT, "apps/python")),
            "LEASEHOLD_LIBRARY": str(self.build / "apps/c/libleasehold_c.so")})
        with (open(self.path("out"), "w") as out,
              open(self.path("log"), "w") as log):
            holder = self.spawn(
                self.command(), cwd=self.folder, env=env,
                stdin=subprocess.DEVNULL, stdout=out, stderr=log)
        worlds.wait_for(lambda: holder.poll() is not None
                        or self.lines("found"), 10, "the end of the run")
        holder.terminate()
        code = holder.wait(60)
        found = self.lines("found") or [self.run(
            "run", "w", "--wait=1m", "--no-afresh", "--", "sh", "-c",
            'echo $LEASEHOLD_PRIOR_EXIT $(cat ${LEASEHOLD_STATE:-/dev/null})'
            ).out]
        prior, *state = found[0].split()
        runs = self.run("history", "w", "-o", "json").json()["runs"]
        # CAF prints the exception of an actor, before or after the answer.
        said = "".join(x for x in self.lines("out") if not x.startswith("***"))
        if self.way in ("lead", "pool") and code != 0:
            raise AssertionError(f"it has exited with {code}")
        shown = "not 0" if self.ending == "unstored" and code > 0 else code
        kept = "".join(state)
        if self.ending == "exits" and "first" in kept:
            kept = "1"
        return {"history": runs[-2]["ending"], "prior": prior,
                "checkpoint": {"1": "kept", "": "cleared"}[kept],
                "run": str(shown), "hold": said, "code": said}


def columns_of(way, row):
    """A lock is no run, and only `afresh` clears a checkpoint."""
    own = [WAYS[way][0]] if WAYS[way][0] else []
    if way == "lock":
        return own
    has_afresh = way not in ("lead", "election")
    return ["history", "prior", *own,
            *["checkpoint"] * (has_afresh or row["checkpoint"] == "kept")]


def judge(build, way, ending, row):
    """Returns what is wrong with a cell; nothing if it holds."""
    wanted = {x: row[x] for x in columns_of(way, row)}
    with contextlib.closing(Scene(build, way, ending)) as scene:
        try:
            got = scene.play()
            if wanted.items() <= got.items():
                return ""
        except (AssertionError, subprocess.TimeoutExpired) as error:
            got = error
        return (f"FAILED {way}, {ending}: {got}\nnot {wanted}\n"
                + scene.run("history", "w").out + scene.read("log").decode())


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    build = Path(sys.argv[1]).resolve()
    worlds.PROGRAM = str(build / "apps/leasehold")
    cells = [(way, *row) for way in sys.argv[2:] or WAYS
             for row in read_table().items() if row[0] not in WAYS[way][1]]
    with ThreadPoolExecutor(6) as pool:
        wrong = [x for x in pool.map(lambda x: judge(build, *x), cells) if x]
    print(*wrong, f"{len(cells) - len(wrong)} of {len(cells)} cells hold",
          sep="\n")
    return bool(wrong)


if __name__ == "__main__":
    sys.exit(main())
