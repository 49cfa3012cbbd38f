# SPDX-License-Identifier: Apache-2.0
"""How each kind of event is played. The caller then lets the work finish."""

import contextlib
import re

from stage import TTL, await_none, sleep_until, worlds
from table import MOMENTS


@contextlib.contextmanager
def store_away(scene):
    """Causes the event's outage, if it has one. The `with` block runs at the
    start of the outage, and the outage then lasts its full time."""
    if not scene.event.outage:
        yield
        return
    if scene.event.meets_renewal:
        sleep_until(scene.began + TTL / 2 - scene.outage_seconds * 2 / 3)
    end = worlds.now() + scene.outage_seconds
    with getattr(scene, scene.event.outage)():
        scene.store_is_away = True
        yield
        sleep_until(end)
    scene.store_is_away = False


def nothing(scene):
    scene.open_gates("ask")
    scene.set_up()


def outage(scene):
    # A command asks for its lease as soon as it starts. So the commands that
    # test the moment `start` are started only during the outage.
    later = [x for x in scene.cells
             if x.way.is_command and x.moment == "start"]
    scene.set_up(later)
    with store_away(scene):
        scene.open_gates("ask", "start", "checkpoint", "end")
        scene.start_holder("a", later)
    # Restart the commands that have given up, as a service manager would.
    scene.await_ready()
    scene.start_holder("b", [x.cells[0] for x in scene.started
                             if x.cells[0] in later and x.popen.poll()])
    # A restarted server is busy with all the clients that reconnect. Wait for
    # the pending checkpoints before the remaining work may continue.
    scene.await_gates([x for x in scene.cells if x.moment == "checkpoint"])


def await_stop(scene, holder):
    """Waits for a holder's processes to exit, and checks that they have
    released all leases."""
    scene.await_exit(holder)
    held = {x["work_id"] for x in scene.records() if x["holder_id"] == holder}
    scene.remarks += [(x, f"{holder} has exited without a release")
                      for x in scene.cells if x.lease in held]
    if not scene.event.outage:
        left = [x for x in scene.members() if x["holder_id"] == holder]
        assert not left, f"{holder} has exited, but is a member: {left}"


def stop(scene):
    nothing(scene)
    with store_away(scene):
        scene.terminate("a")
    await_stop(scene, "a")
    scene.start_holder("b")


def handover(scene):
    nothing(scene)
    scene.start_holder("b")
    command = scene.start("the", "handover", [
        worlds.PROGRAM, "handover", *(x.lease for x in scene.cells)])
    # Entities and singletons are left out here: before they move, they must
    # answer a request that is still waiting at a gate.
    scene.await_gates([x for x in scene.cells if not x.way.serves], "b")
    # A singleton that ended before it heard of the handover could stay with
    # "a".
    singletons = {x.unit for x in scene.cells
                  if x.way.name == "singleton" and x.moment != "waiting"}
    await_none(lambda: singletons - {x.unit for x in scene.journal()
                                     if x.what == "interrupted"},
               "the singletons have heard of the handover")
    scene.open_gates(*MOMENTS)
    code = command.wait(3 * TTL)
    said = scene.read("the.handover.log").decode()
    # A lock leaves no trace, so `handover` can miss a successor that is done
    # between two of its polls. The judge still requires that successor's
    # steps.
    problems = [x for x in said.splitlines() if x.startswith('leasehold: "')]
    assert code == 0 or (code == 1 and problems and all(
        '"program-lock.' in x and "no other holder took over" in x
        for x in problems)), said
    # If the run of a singleton succeeds first, `handover` reports that it has
    # ended. Either holder may then begin the next run.
    ended = singletons & set(re.findall(r"^(\S+) +ended ", said, re.M))
    served = {x.lease for x in scene.cells
              if x.way.serves and x.moment != "waiting"} - ended
    await_none(lambda: served - {x["work_id"] for x in scene.history()
                                 if x["holder_id"] == "b"}, "b serves")


def rolling_restart(scene):
    nothing(scene)
    for old, new in "ab", "bc":
        scene.start_holder(new)
        scene.terminate(old)
        await_stop(scene, old)
        scene.await_gates(scene.cells, new, "rival")
