# SPDX-License-Identifier: Apache-2.0
"""The processes that hold all cells of one event."""

import collections
import fcntl
import json
import re
import signal
import sys
from pathlib import Path

from stage import HERE, TTL, Stage, await_none, worlds
from table import MOMENTS

Process = collections.namedtuple("Process", "holder name cells popen")

#: How many processes may be starting at once. More would overload the machine,
#: and so cause an outage of their own.
AT_ONCE = 3

#: All work must be over within this many seconds after an event. That is too
#: short to wait for the lapse of a lease that was granted as the outage began.
SETTLING = TTL * 2 // 3


def heeds_term(process):
    """Whether the process has set up its handling of TERM, so that the signal
    does not just kill it."""
    status = Path(f"/proc/{process.popen.pid}/status").read_text()
    return any(int(mask, 16) >> signal.SIGTERM - 1 & 1
               for mask in re.findall(r"Sig(?:Blk|Cgt):\s*(\w+)", status))


def mentions(request, text):
    """Whether a request contains `text`, also in the hexadecimal form that
    MySQL gets."""
    return text.encode() in request or text.encode().hex().encode() in request


class Scene(Stage):
    def __init__(self, build, event, cells, outage_seconds):
        self.event = event
        super().__init__(build)
        self.cells = cells
        self.outage_seconds = outage_seconds
        if event.outage == "user_rotated":
            self.issue_user()
        self.store_is_away = False
        self.started = []
        self.starting = []
        #: When the store was first and last asked about each waiting unit.
        self.asked = {}
        #: The problems noticed while the event is played, as (cell, text).
        self.remarks = []
        #: One locked file for each gate. A shell script waits for the gate to
        #: open by taking the file's lock, because polling would be costly.
        self.closed = {x: open(self.path(f"closed.{x}"), "w") for x in MOMENTS}
        for file in self.closed.values():
            fcntl.flock(file, fcntl.LOCK_EX)

    def open_gates(self, *names):
        super().open_gates(*names)
        for name in self.closed.keys() & names:
            self.closed[name].close()

    # -- processes ------------------------------------------------------------

    def environment(self, more):
        blocks = self.event.outage == "schedulers_blocked"
        return super().environment({"QUIET": "1", "BLOCKS": "1" * blocks,
                                    **more})

    def command_for(self, holder, cell):
        verb, work = cell.way.process, str(HERE / "work.sh")
        start = [worlds.PROGRAM, verb, "--holder", holder]
        if verb == "pool":
            pool = {"name": cell.moment, "work": {"list": [cell.unit]},
                    "quarantine": {"after": 1},
                    "run": {"command": [work],
                            "exit-codes": {"completed": [0]}}}
            store = {"store": {"url-file": "url"}} if self.account else {}
            return [*start, "--config", self.write(
                f"{cell.unit}.yaml",
                json.dumps({"version": 1, "defaults": {"rerun": "1h"},
                            "pools": [pool], **store}))]
        ending = ["--completed-exit", "0",
                  "--state-out", self.path(f"state.{cell.unit}")]
        options = {"run": ["--wait", "10m", "--no-afresh", *ending],
                   "lead": ["--once", *ending], "lock": []}
        return [*start, cell.unit, *options[verb], "--", work]

    def launch(self, holder, name, cells, argv):
        if not self.store_is_away:
            self.await_ready(but=AT_ONCE - 1)
        url = self.url_for(holder, cells)
        process = Process(holder, name, cells,
                          self.start(holder, name, argv, url))
        self.started.append(process)
        self.starting.append(process)

    def start_holder(self, holder, cells=None):
        """Starts a holder's processes: one for each way of holding a lease,
        except that a `leasehold` command needs one for each cell."""
        cells = self.cells if cells is None else cells
        for way in dict.fromkeys(x.way for x in cells):
            own = [x for x in cells if x.way == way]
            if way.is_command:
                for cell in own:
                    self.launch(holder, cell.unit, [cell],
                                self.command_for(holder, cell))
                continue
            program = ([self.holder_program] if way.process == "c++"
                       else [sys.executable, "-B", HERE / "holder.py"])
            self.launch(holder, way.name, own,
                        [*program, way.name, *(x.unit for x in own)])
        if not self.store_is_away:
            self.await_ready()

    def start_extra(self, role, cells, names):
        if cells:
            self.launch(role, role, cells, [self.holder_program, role, *names])

    def processes_of(self, *holders):
        return [x for x in self.started if x.holder in holders]

    def is_ready(self, process):
        if process.popen.poll() is not None:
            return True
        if process.name == process.cells[0].unit:
            return heeds_term(process)
        noted = {x.unit for x in self.journal() if x.holder == process.holder}
        return all(x.unit in noted for x in process.cells)

    def await_ready(self, but=0):
        def missing():
            self.starting = [x for x in self.starting if not self.is_ready(x)]
            return [x.name for x in self.starting[but:]]

        await_none(missing, "they have started")

    def terminate(self, *holders):
        for process in self.processes_of(*holders):
            process.popen.terminate()

    def await_exit(self, *holders):
        await_none(lambda: [x.name for x in self.processes_of(*holders)
                            if x.popen.poll() is None],
                   f"{holders} have exited")

    # -- moments --------------------------------------------------------------

    @property
    def has_relays(self):
        return not (self.holders_url.startswith("sqlite") or self.is_group
                    or self.account)

    def url_for(self, holder, cells):
        """Returns the store's URL, or that of a relay if these cells need
        one."""
        if (holder == "a" and self.has_relays
                and any(x.moment == "waiting" for x in cells)):
            return self.relayed_url(self.note_request)
        if (self.event.through_node
                or self.event.outage in ("connections_dropped",
                                         "link_narrowed")):
            return self.relayed_url(lambda request: None)
        return self.url

    def note_request(self, request):
        request = request.lower()
        if mentions(request, ".waiting"):
            for cell in self.waiting_cells():
                if mentions(request, cell.unit):
                    now = worlds.now()
                    self.asked.setdefault(cell, [now, now])[1] = now

    def waiting_cells(self):
        return [x for x in self.cells if x.moment == "waiting"]

    def is_waiting(self, cell):
        """Whether the holder is waiting for the rival's lease, which its
        repeated polls show. Without a relay the polls cannot be seen, so a
        fixed time is assumed."""
        if not self.has_relays:
            return worlds.now() > self.began + 5
        first, last = self.asked.get(cell, (0, 0))
        return last - first > 0.9

    def await_gates(self, cells, *holders):
        """Waits until each cell is done, or is at its gate with one of these
        holders."""
        def missing():
            there = {x.unit for x in self.journal() if x.what == "done"
                     or x.what == "at" and x.holder in holders}
            return [x.unit for x in cells if x.unit not in there]

        await_none(missing, "the cells are at their gates, or done")

    def set_up(self, later=()):
        """Lets the holder "a" work on each cell of the table of test cases,
        up to the moment at which the event is to hit that cell."""
        if self.event.through_node:
            self.start_node()
        waiting = self.waiting_cells()
        self.start_extra("rival", waiting, [x.lease for x in waiting])
        self.await_gates(waiting, "rival")
        self.began = worlds.now()
        cells = [x for x in self.cells if x not in later]
        self.start_holder("a", cells)
        served = [x for x in cells if x.way.serves]
        self.start_extra("caller", served, [x.unit for x in served])
        self.await_gates(cells, "a", "caller", "rival")
        await_none(lambda: [x.unit for x in waiting if not self.is_waiting(x)],
                   "the holders wait")

    def unfinished(self):
        done = {x.unit for x in self.journal() if x.what == "done"}
        if left := [x for x in self.cells if x.unit not in done]:
            return left
        # A command that was waiting for the lease finds the work done and
        # exits. Wait for that exit.
        if left := [x.cells[0] for x in self.started
                    if x.name == x.cells[0].unit and not x.cells[0].way.is_pool
                    and x.popen.poll() is None]:
            return left
        held = {x["work_id"] for x in self.records() if x["state"] == "held"}
        return [x for x in self.cells if x.lease in held and not x.way.serves]

    def finish(self):
        """Lets all work end, and then stops all processes."""
        self.open_gates("ask", *MOMENTS)
        try:
            await_none(self.unfinished, "all is done", SETTLING)
        except TimeoutError:
            self.remarks += [(x, f"not over {SETTLING} s after the event")
                             for x in self.unfinished()]
        holders = {x.holder for x in self.started}
        self.terminate(*holders)
        self.await_exit(*holders)
