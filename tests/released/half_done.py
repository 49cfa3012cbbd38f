# SPDX-License-Identifier: Apache-2.0
"""The jobs of `job.each` and `job.step` that versions from 0.7 on have left
half done. Stored data depends on them, so their names and items must stay.

Each is a function of the job and of `do`, which it calls with the label of
each piece of work. `rest` has the labels that are left, in their order.
"""

import enum
import os
import sqlite3
from contextlib import closing
from datetime import date, datetime, timedelta, timezone
from functools import partial
from pathlib import PurePosixPath
from typing import Callable, NamedTuple
from urllib.parse import urlsplit
from uuid import UUID

NIGHT = date(2026, 3, 1)


class Case(NamedTuple):
    function: Callable
    rest: list
    terms: dict


CASES = {}


def case(name, rest, **terms):
    def add(function):
        CASES[name] = Case(function, list(rest), terms or {"once": True})
    return add


#: Keys of each type, in their order. The label is the position.
KEYS = {
    "int": [-2**70, -1, 0, 9, 10, 2**53 + 1, 2**70],
    "str": ["", "\0", '"a\\b"', "10", "9", "größe/名\udcff", "\U0001f600"],
    "uuid": [UUID(int=n << 124 | 0xabc) for n in (0, 1, 9, 10, 11, 14, 15)],
    "path": [PurePosixPath(x)
             for x in ("/a", "/a b", "/a/b", "/c", "a", "größe", "名")],
    "date": [date(999, 1, 1),
             *(date(2026, 2, 26) + timedelta(n) for n in range(6))],
    "datetime": [datetime(2026, 3, 1, 2) + n * timedelta(milliseconds=500)
                 for n in range(7)],
    # The same instants were stored in another zone.
    "zoned": [datetime(2026, 3, 28, 17, tzinfo=timezone(timedelta(hours=-5)))
              + timedelta(hours=n) for n in range(7)],
    "tuple": [(1,), (1, "a"), (1, "a", (NIGHT, UUID(int=1))),
              (1, "a", (NIGHT, UUID(int=2))), (1, "b"), (2, ""), (10, "a")],
    "int-enum": list(enum.IntEnum("Number", list("gfedcba"))),
    "str-enum": list(enum.StrEnum("Letter", list("ABCDEFG"))),
}


def in_reverse(keys, job, do):
    job.each(keys[::-1], lambda x: do(keys.index(x)))


for kind, keys in KEYS.items():
    case(f"key-{kind}", [2, 5, 6])(partial(in_reverse, keys))


@case("key-function", "ce")
def with_key_function(job, do):
    job.each([{"id": x, "seen": True} for x in "edcba"],
             lambda x: do(x["id"]), key=lambda x: x["id"])


@case("workers", range(0, 60, 7))
def after_several_workers(job, do):
    job.each(range(60), do, workers=1)


@case("batch", [[3, 4, 5], [9]])
def in_batches(job, do):
    job.each(range(10), do, batch=3)


@case("other-batch", [[3, 4], [5, 9]])
def in_smaller_batches(job, do):
    job.each(range(10), do, batch=2)


@case("named", ["b1", "c0", "c1"])
def with_names(job, do):
    for letter, name in zip("abc", ("", 'größe "2"/', "third")):
        job.each(range(2), lambda n: do(f"{letter}{n}"), name=name)


@case("night", [2], due=NIGHT, afresh=True)
def for_a_night(job, do):
    job.each(range(3), do)


@case("steps", ["last"])
def with_results(job, do):
    for n, result in enumerate([None, 0, "", False, [], 2**70, 0.1,
                                "größe\0\U0001f600",
                                {"b": [1, None], "a": {}}]):
        got = job.step(f"step {n} ü", lambda: do(n))
        assert repr(got) == repr(result), f"step {n} returns {got!r}"
    job.step("last", lambda: do("last"))


@case("nested", ["eu1", "us", "us0", "us1", "us2", "ü0", "ü1", "ü2"])
def nested(job, do):
    def count(name):
        do(name)
        return 3

    def region(name):
        total = job.step("count", lambda: count(name))
        job.each(range(total), lambda n: do(f"{name}{n}"))

    job.each(["asia", "eu", "us", "ü"], region)


@case("deep", ["23b", "4a"])
def deeply_nested(job, do):
    def days(part):
        label = "".join(str(x.day - 1) for _, x in part)
        job.step("inner", lambda: job.each("ab", lambda x: do(label + x)))

    items = [("eu", NIGHT + timedelta(n)) for n in range(5)]
    job.step("outer", lambda: job.each(items, days, batch=2, name="days"))


@case("asyncio", ["b0", "c0", "c1"])
async def with_asyncio(job, do):
    async def letter(x):
        await job.each(range(2), lambda n: do(f"{x}{n}"))

    await job.each(await job.step("list", lambda: do("list")), letter)


#: The list of the next four jobs. The items below 400 are done.
TENS = range(0, 500, 10)


@case("changed", [-5, *range(15, 300, 10), *range(400, 500, 10), 777])
def with_changed_list(job, do):
    kept = [n for n in TENS if n not in (0, 50, 60, 390)]
    job.each([-5, *range(15, 300, 10), 777, *kept], do)


@case("shrunk", range(400, 500, 10))
def without_done_items(job, do):
    job.each(range(400, 500, 10), do)


@case("changed-skip", range(391, 400))
def skipping_changes(job, do):
    job.each(range(400), do, changed="skip")


@case("changed-repeat", [list(range(400))])
def repeating_changes(job, do):
    job.each(range(400), do, changed="repeat", batch=400)


def connect():
    """The store's own database, with the table `numbers`."""
    store = os.environ["LEASEHOLD_STORE"]
    url = urlsplit(store)
    if url.scheme == "sqlite":
        db = sqlite3.connect(url.path, timeout=60)
    elif url.scheme == "postgresql":
        import psycopg2
        db = psycopg2.connect(store)
    else:
        import pymysql
        db = pymysql.connect(host=url.hostname, port=url.port,
                             user=url.username, password=url.password,
                             database=url.path[1:])
    db.cursor().execute("create table if not exists numbers (n int)")
    db.commit()
    return db


def in_transactions(job, do):
    def insert(part):
        for n in part:
            db.cursor().execute(f"insert into numbers values ({n})")
        do(part)

    with closing(connect()) as db:
        job.each(range(7), insert, batch=2, transaction=db)


if os.environ["LEASEHOLD_STORE"].startswith(("sqlite", "postgresql", "mysql")):
    case("transaction", [[2, 3], [6]])(in_transactions)


# Its process has crashed at item 4.
@case("crashed", [4, 5])
def after_a_crash(job, do):
    job.each(range(6), do)


#: Two blocks under `leasehold run`, of which the second has failed at item 2.
UNDER_RUN = """
import leasehold
with leasehold.current_job() as job:
    job.step("first", lambda: print("first"))
with leasehold.current_job() as job:
    job.each(range(4), print)
"""
