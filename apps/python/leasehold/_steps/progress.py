# SPDX-License-Identifier: Apache-2.0
"""Which items of an `each` are done, even if the items have changed since.

Each key that is done lies in one of a few ranges, and is in the sketch. If the
listed keys in those ranges do not give that sketch, the difference names the
keys that have come or gone.
"""

from array import array
from bisect import bisect_left, bisect_right
from itertools import compress
from operator import attrgetter
from typing import Iterable, NamedTuple, Sequence

from .keys import Key, plain, text_of, to_json
from .sketch import Sketch, digest_of


class Stored(NamedTuple):
    """What a checkpoint has of one `each`."""

    ranges: list[tuple[Key, Key]]
    sketch: Sketch

    @staticmethod
    def decode(entry: object) -> "Stored":
        """Raises ValueError or TypeError if the entry is damaged."""
        match entry:
            case {"ranges": list(pairs), "sketch": str(sketch)} if all(
                    isinstance(x, list) for x in pairs):
                ranges = [(plain(low), plain(high)) for low, high in pairs]
                if all(low <= high for low, high in ranges):
                    return Stored(ranges, Sketch.decode(sketch))
        raise ValueError("an entry has another form")


NOTHING = Stored([], Sketch())


class Span(NamedTuple):
    """A range of keys, and the positions of the listed keys in it."""

    start: int
    end: int
    low: Key
    high: Key


def add_span(spans: list[Span], new: Span) -> None:
    """Joins ranges between which no key is listed, so they stay few."""
    first = bisect_left(spans, new.start, key=attrgetter("end"))
    last = bisect_right(spans, new.end, key=attrgetter("start"))
    starts, ends, lows, highs = zip(new, *spans[first:last])
    spans[first:last] = [Span(min(starts), max(ends), min(lows), max(highs))]


def digests_at(keys: list[Key], positions: Iterable[int]) -> Iterable[int]:
    return (digest_of(text_of(keys[i])) for i in positions)


class Progress(NamedTuple):
    """Never changes, so that no interrupt or rollback leaves half of it."""

    keys: list[Key]  #: of all items, sorted
    spans: list[Span]
    sketch: Sketch
    done: int

    def plus(self, positions: Sequence[int]) -> "Progress":
        """The progress once these further items are done."""
        keys, spans, order = self.keys, self.spans.copy(), sorted(positions)
        first = 0
        for n, i in enumerate(order, 1):
            if n == len(order) or order[n] != i + 1:
                start, first = order[first], n
                add_span(spans, Span(start, i + 1, keys[start], keys[i]))
        return Progress(keys, spans, self.sketch.plus(digests_at(keys, order)),
                        self.done + len(order))

    def encode(self) -> str:
        ranges = to_json([x[2:] for x in self.spans])
        return f'{{"ranges":{ranges},"sketch":"{self.sketch.encode()}"}}'


class Changed(Exception):
    """Nobody can tell which of the listed keys are done."""


def resume(keys: list[Key], stored: Stored, changed: str | None
           ) -> tuple[Progress, Sequence[int]]:
    """Returns the progress, and the positions of the keys that are left."""
    if not stored.ranges or not keys:
        return Progress(keys, [], Sketch(), 0), range(len(keys))
    spans: list[Span] = []
    try:
        for low, high in stored.ranges:
            add_span(spans, Span(bisect_left(keys, low),
                                 bisect_right(keys, high), low, high))
    except TypeError:  # The keys had another type.
        if not changed:
            raise Changed from None
        return resume(keys, NOTHING, None)
    inside = array("q", (i for x in spans for i in range(x.start, x.end)))
    digests = array("Q", digests_at(keys, inside))
    sketch, seen = stored.sketch, Sketch().plus(digests)
    strangers = sketch.difference(seen)
    if strangers is None and inside:
        if not changed:
            raise Changed
        if changed == "repeat":
            return resume(keys, NOTHING, None)
        sketch = seen
    is_left = bytearray(b"\1") * len(keys)
    for i, digest in zip(inside, digests):
        is_left[i] = digest in (strangers or ())
    left = array("q", compress(range(len(keys)), is_left))
    return Progress(keys, spans, sketch, len(keys) - len(left)), left
