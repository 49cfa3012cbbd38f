# SPDX-License-Identifier: Apache-2.0
"""These benchmarks measure the plain lock of Python, against the Lock of
redis-py and under overload. They need Debian's python3-redis."""

import json
import subprocess
import time
from urllib.parse import urlsplit

from .harness import benchmark
from .turns import environment

PYTHON = "/usr/bin/python3"

#: Takes one lock again and again. Prints the turns and the longest wait.
LOOP = """
import os, sys, time, leasehold, redis
way, work, begin, end = sys.argv[1], *map(float, sys.argv[2:])
url = os.environ["LEASEHOLD_STORE"]
leases, server = leasehold.open(url), redis.Redis.from_url(url)
lock = (lambda: leases.lock("ours")) if way == "ours" else (
    lambda: server.lock("theirs", timeout=30))
with lock():
    pass
time.sleep(max(begin - time.time(), 0))
turns = worst = 0
while (asked := time.time()) < end:
    with lock():
        worst = max(worst, time.time() - asked)
        turns += time.time() < end
        if work:
            time.sleep(work)
print([turns, worst])
"""

#: Asks for one lock at `rate`, through a relay that delays each direction.
#: Prints the turns per second.
OVERLOAD = """
import asyncio, os, sys, time, leasehold
port, rate, timeout = int(sys.argv[1]), float(sys.argv[2]), eval(sys.argv[3])
async def pump(source, sink):
    while data := await source.read(65536):
        await asyncio.sleep(0.0015)
        sink.write(data)
async def relay(*near):
    far = await asyncio.open_connection("127.0.0.1", port)
    await asyncio.gather(pump(near[0], far[1]), pump(far[0], near[1]))
async def main():
    door = await asyncio.start_server(relay, "127.0.0.1", 0)
    leases = leasehold.open(os.environ["LEASEHOLD_STORE"].replace(
        f":{port}", f":{door.sockets[0].getsockname()[1]}"), lazy=True)
    name, served, tasks = f"busy-{os.getpid()}", [], []
    async def ask():
        try:
            async with leases.lock(name, timeout=timeout):
                await asyncio.sleep(0.02)
                served.append(time.monotonic())
        except leasehold.LeaseHeld:
            pass
    await ask()
    began = time.monotonic()
    while (now := time.monotonic()) < began + 7:
        tasks.append(asyncio.create_task(ask()))
        await asyncio.sleep(began + len(tasks) / rate - now)
    print(sum(x > began + 2 for x in served) / 5, flush=True)
    os._exit(0)
asyncio.run(main())
"""

CROWD = """
import asyncio, resource, sys, time, leasehold
resource.setrlimit(resource.RLIMIT_NOFILE, (1024, 1024))
leases, began = leasehold.open(), time.monotonic()
async def task():
    async with eval(sys.argv[1]):
        await asyncio.sleep(0)
async def main():
    await asyncio.gather(*(task() for _ in range(5000)))
asyncio.run(main())
print(time.monotonic() - began)
"""


def loops(b, way, processes, work, seconds):
    """Returns the turns per second, and the longest wait."""
    begin = time.time() + 0.5 * processes
    running = [subprocess.Popen(
        [PYTHON, "-c", LOOP, way, *map(str, (work, begin, begin + seconds))],
        env=environment(b, "redis"), stdout=subprocess.PIPE)
        for _ in range(processes)]
    turns, waits = zip(*(json.loads(x.communicate()[0]) for x in running))
    return sum(turns) / seconds, max(waits)


@benchmark("locks/alone", "redis", ">= 0.55")
def _(b):
    return tuple(loops(b, way, 1, 0, 3)[0] for way in ("ours", "theirs"))


for figure, name, target in (0, "turns", ">= 0.55"), (1, "worst-wait", "<= 1"):
    @benchmark(f"locks/four-processes-{name}", "redis", target)
    def _(b, index=figure):
        return tuple(loops(b, way, 4, 0.005, 5)[index]
                     for way in ("ours", "theirs"))


@benchmark("locks/overload-with-timeouts", "redis", ">= 0.8")
def _(b):
    def served(rate, timeout):
        return float(b.run(PYTHON, "-c", OVERLOAD,
                           urlsplit(b.urls["redis"]).port, rate, timeout,
                           env=environment(b, "redis")))
    most = served(100, None)
    return served(3 * most, 1), most


for name, block in (("lock", 'leases.lock("crowd")'),
                    ("places", 'leases.hold("crowd", wait=True, places=3)')):
    @benchmark(f"locks/5000-tasks-{name}", "redis", "<= 60 s")
    def _(b, block=block):
        return float(b.run(PYTHON, "-c", CROWD, block,
                           env=environment(b, "redis"))), None
