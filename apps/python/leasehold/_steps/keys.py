# SPDX-License-Identifier: Apache-2.0
"""The keys of the items of `each`, in a form that can be stored."""

import json
import operator
from datetime import date, datetime, timezone
from itertools import pairwise
from pathlib import PurePath
from typing import Any, Callable
from uuid import UUID

#: An int, a str, or a tuple of keys.
Key = Any

to_json = json.JSONEncoder(separators=(",", ":"), allow_nan=False).encode


def plain(key: object) -> Key:
    """Returns a form that JSON keeps, and that sorts alike everywhere."""
    if type(key) is int or type(key) is str:
        return key
    if isinstance(key, (tuple, list)):
        return tuple(map(plain, key))
    if isinstance(key, str):
        return str.__str__(key)
    if isinstance(key, datetime):
        if key.utcoffset() is not None:
            key = key.astimezone(timezone.utc)
        return datetime.isoformat(key, timespec="microseconds")
    if isinstance(key, (UUID, PurePath, date)):
        return str(key)
    if hasattr(key, "__index__") and not isinstance(key, bool):
        return operator.index(key)
    raise TypeError(f"a {type(key).__name__} is no key for job.each; pass as "
                    "key= a function that returns an item's integer, string, "
                    "UUID, path or date, or a tuple of those")


def text_of(key: Key) -> bytes:
    return b"%d" % key if type(key) is int else to_json(key).encode()


def in_order(items: list[Any], key: Callable[[Any], object] | None
             ) -> tuple[list[Key], list[Any]]:
    """Returns the keys and their items, sorted by key."""
    keys = list(map(plain, items if key is None else map(key, items)))
    try:
        order = sorted(range(len(keys)), key=keys.__getitem__)
    except TypeError as why:
        raise TypeError(f"the keys of job.each have no order: {why}; let key= "
                        "return the same type for all items") from None
    for one, other in pairwise(order):
        if keys[one] == keys[other]:
            raise ValueError(
                f"the items of job.each at the indexes {one} and {other} have "
                "the same key, so a checkpoint cannot tell them apart; remove "
                "one, or pass a key= that differs for all items")
    return [keys[i] for i in order], [items[i] for i in order]
