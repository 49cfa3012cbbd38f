# SPDX-License-Identifier: Apache-2.0
"""The table of test cases, and the failures that it tolerates.

A row is a "way": an API or a command with which a program holds a lease. A
column is an event, such as a restart of the store, at one "moment" of the
work. README.md shows the table.
"""

from dataclasses import dataclass

MOMENTS = ("waiting", "start", "work", "checkpoint", "end")


@dataclass(frozen=True)
class Way:
    name: str
    #: What runs the holder: "c++" for holder.cpp, "python" for holder.py, or
    #: else the name of a `leasehold` command.
    process: str = "c++"
    #: The work ID of the lease, in which {} stands for the name of the unit.
    lease: str = "{}"
    #: Whether the holder is a pool. A pool decides by itself when a unit runs,
    #: so it must not run a unit again that has succeeded.
    is_pool: bool = False
    #: Whether the holder answers the requests of another process. Such a
    #: holder keeps its lease after the work is done.
    serves: bool = False
    is_lock: bool = False
    obeys_handovers: bool = True

    @property
    def shares_scheduler(self):
        """Whether the holder runs in the application's own actor system."""
        return self.process == "c++" and not self.name.startswith(
            ("blocking", "named-lock", "c"))

    @property
    def is_command(self):
        return self.process not in ("c++", "python")


WAYS = (
    Way("pool-function", is_pool=True),
    Way("pool-actor", is_pool=True),
    Way("runner-function"),
    Way("runner-actor"),
    Way("leader-function"),
    Way("leader-actor"),
    Way("entity", lease="{}#0", serves=True),
    Way("singleton", serves=True),
    Way("named-lock", is_lock=True, obeys_handovers=False),
    Way("semaphore", lease="{}#1", is_lock=True, obeys_handovers=False),
    Way("blocking-run"),
    Way("blocking-pool", is_pool=True),
    Way("blocking-lease", obeys_handovers=False),
    Way("c"),
    Way("python", "python"),
    Way("python-asyncio", "python"),
    Way("program-pool", "pool", is_pool=True),
    Way("program-run", "run"),
    Way("program-lead", "lead"),
    Way("program-lock", "lock", is_lock=True),
)


@dataclass(frozen=True)
class Event:
    name: str
    #: The function of events.py that plays the event.
    play: str
    #: The name of the method of `Stage` that causes the outage; empty for an
    #: event without an outage.
    outage: str = ""
    through_node: bool = False
    #: Whether the outage is delayed until it overlaps a renewal.
    meets_renewal: bool = False

    @property
    def moves_work(self):
        return self.play not in ("nothing", "outage")


NO_EVENT = Event("none", "nothing")

EVENTS = (
    Event("store-restarts", "outage", "store_stopped", meets_renewal=True),
    Event("store-stalls", "outage", "store_frozen", meets_renewal=True),
    Event("store-drops", "outage", "connections_dropped"),
    Event("node-restarts", "outage", "node_stopped", through_node=True),
    Event("node-stalls", "outage", "node_frozen", through_node=True,
          meets_renewal=True),
    Event("node-drops", "outage", "connections_dropped", through_node=True),
    Event("restart-behind-node", "outage", "store_stopped", through_node=True),
    Event("store-switches", "outage", "store_switched", meets_renewal=True),
    Event("user-rotates", "outage", "user_rotated"),
    Event("narrow-link", "outage", "link_narrowed", meets_renewal=True),
    Event("node-full", "outage", "node_filled", through_node=True,
          meets_renewal=True),
    Event("server-full", "outage", "server_filled", meets_renewal=True),
    Event("crowd-starts", "outage", "crowd_started", meets_renewal=True),
    Event("busy-scheduler", "outage", "schedulers_blocked",
          meets_renewal=True),
    Event("stop", "stop"),
    Event("stop-in-restart", "stop", "store_stopped"),
    Event("handover", "handover"),
    Event("rolling-restart", "rolling_restart"),
)


@dataclass(frozen=True)
class Cell:
    way: Way
    moment: str

    @property
    def unit(self):
        return f"{self.way.name}.{self.moment}"

    @property
    def lease(self):
        return self.way.lease.format(self.unit)


def cells_of(event, ways):
    return [Cell(way, moment) for way in ways for moment in MOMENTS
            if not (way.is_lock and moment == "checkpoint")
            and (way.is_command or event.name != "user-rotates")
            and (way.shares_scheduler or event.name != "busy-scheduler")
            and (way.obeys_handovers or event.play != "handover")]


@dataclass(frozen=True)
class Limit:
    """An exception for some cells of the table: these calls may fail with an
    outage error. All other checks still apply to those cells."""

    ways: tuple
    moments: tuple
    calls: tuple
    reason: str


LIMITS = (
    Limit(("runner-function", "runner-actor", "leader-function",
           "leader-actor", "semaphore", "blocking-run"), ("end",), ("run",),
          "`cleanup`, 5 s by default, bounds the answer. The last state and "
          "the release follow when the store is back."),
    Limit(("named-lock",), ("end",), ("release",),
          "`release_timeout`, 5 s by default, bounds the answer. The release "
          "follows when the store is back."),
    Limit(("named-lock", "blocking-lease"), ("start",), ("acquire",),
          "The wait outlasts an outage only once it has seen the holder."),
    Limit(("blocking-lease",), MOMENTS, ("checkpoint", "release"),
          "A call with a bare token reports an outage at once, until its "
          "session has connected again. The release follows by itself."),
)


def limits_of(event, cell):
    if not event.outage:
        return []
    # A stop ends the work, at whichever moment it comes.
    moments = {"end" if event.moves_work else cell.moment}
    # A narrow link only slows the work down, so the work may reach the moment
    # "end" while the link is still narrow.
    if event.name == "narrow-link":
        moments.add("end")
    return [x for x in LIMITS
            if cell.way.name in x.ways and moments & set(x.moments)]
