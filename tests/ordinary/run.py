#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plays the table of ordinary events with real processes; see README.md."""

import argparse
import contextlib
import shutil
import sys
from pathlib import Path

sys.dont_write_bytecode = True

import events  # noqa: E402
import judge  # noqa: E402
import stage  # noqa: E402
import table  # noqa: E402
from scene import Scene  # noqa: E402


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=lambda x: Path(x).resolve())
    parser.add_argument("--store", default="postgres",
                        choices=(*stage.STORES, *stage.GROUPS))
    for option, rows in ("--ways", table.WAYS), ("--events", table.EVENTS):
        names = [x.name for x in rows]
        parser.add_argument(option, nargs="*", choices=names, default=names,
                            metavar="NAME", help=", ".join(names))
    parser.add_argument("--without", nargs="*", default=(), metavar="NAME",
                        choices=[x.name for x in table.EVENTS],
                        help="events to leave out")
    parser.add_argument("--outage", type=float, default=8, metavar="SECONDS",
                        help="how long each outage lasts (default: 8)")
    parser.add_argument("--keep", type=Path, metavar="FOLDER",
                        help="copy the journals and logs there")
    return parser.parse_args()


def can_happen(event, store):
    """Whether an event is possible on a store. SQLite neither restarts nor has
    connections, and only a replicated store can switch its primary."""
    if store in stage.GROUPS or event.outage == "store_switched":
        return store in stage.GROUPS and event.outage == "store_switched"
    if event.outage == "server_filled":
        return store == "postgres"
    return store != "sqlite" or not (
        event.outage in ("store_stopped", "user_rotated")
        or event.outage in ("connections_dropped", "link_narrowed")
        and not event.through_node)


class Run:
    def __init__(self, how):
        self.how = how
        self.ways = [x for x in table.WAYS if x.name in how.ways]
        self.without_event = {}
        self.marks = {}
        self.has_failed = False

    def fail(self, what, lines):
        self.has_failed = True
        print(f"FAILED {what}", *lines, sep="\n    ", flush=True)

    def play(self, event):
        began = stage.worlds.now()
        cells = table.cells_of(event, self.ways)
        with contextlib.closing(Scene(self.how.build, event, cells,
                                      self.how.outage)) as scene:
            for act in getattr(events, event.play), Scene.finish:
                try:
                    act(scene)
                except (AssertionError, TimeoutError) as error:
                    self.fail(event.name, [error])
            self.judge(scene)
            if self.how.keep:
                shutil.copytree(scene.folder, self.how.keep / event.name,
                                ignore=shutil.ignore_patterns("leasehold-*"),
                                dirs_exist_ok=True)
        print(f"{event.name}: {len(cells)} cells, "
              f"{stage.worlds.now() - began:.0f} s", flush=True)

    def judge(self, scene):
        outcomes = judge.Outcomes(scene)
        for cell in scene.cells:
            got = outcomes.of(cell)
            if scene.event == table.NO_EVENT:
                self.without_event[cell] = got | judge.FLAWLESS
            found = judge.differences(got, self.without_event[cell])
            if found:
                self.fail(f"{scene.event.name} {cell.unit}",
                          found + outcomes.story(cell))
            self.marks[scene.event, cell] = (
                "F" if found else "L" if cell in outcomes.limited else ".")

    def print_table(self, played):
        for column, event in enumerate(played):
            print(" " * 16 + "|     " * column + event.name)
        for way in self.ways:
            print(f"{way.name:15}", *(
                "".join(self.marks.get((event, table.Cell(way, x)), "-")
                        for x in table.MOMENTS) for event in played))
        print(f"Each group is {', '.join(table.MOMENTS)}.\n"
              ". holds   L holds but for a limit   F fails   - does not exist")


def main():
    how = parse_arguments()
    stage.use(how.build, how.store)
    run = Run(how)
    played = [x for x in table.EVENTS if x.name in how.events
              and x.name not in how.without
              and can_happen(x, how.store) and table.cells_of(x, run.ways)]
    for event in table.NO_EVENT, *played:
        run.play(event)
        if event == table.NO_EVENT and run.has_failed:
            return True
    run.print_table(played)
    return run.has_failed


if __name__ == "__main__":
    sys.exit(main())
