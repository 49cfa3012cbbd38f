# SPDX-License-Identifier: Apache-2.0
"""A summary of a set of keys in 1 KiB, which names the keys in which two sets
differ, if those are few: an invertible Bloom lookup table.

Sketches are stored, so no number and no hash in this file may change.
"""

import binascii
import struct
from hashlib import blake2b
from typing import Iterable

ROWS, WIDTH = 4, 32
CELLS = struct.Struct(f"<{ROWS * WIDTH}Q")


def mix(number: int) -> int:
    return number * 0x9E3779B97F4A7C15 >> 28 & (1 << 36) - 1


def digest_of(text: bytes) -> int:
    """48 bits of hash, and 16 that tell one digest from a sum of several."""
    number = int.from_bytes(blake2b(text, digest_size=6).digest(), "little")
    return number << 16 | mix(number) >> 20


def cells_of(digest: int) -> tuple[int, ...]:
    """One cell in each row."""
    bits = mix(digest >> 16)
    return (bits % WIDTH, WIDTH + (bits >> 5) % WIDTH,
            2 * WIDTH + (bits >> 10) % WIDTH, 3 * WIDTH + (bits >> 15) % WIDTH)


def toggle(cells: list[int], digest: int) -> None:
    for i in cells_of(digest):
        cells[i] ^= digest


class Sketch:
    """Never changes once it is made."""

    def __init__(self, cells: Iterable[int] = (0,) * ROWS * WIDTH) -> None:
        self._cells = list(cells)

    @staticmethod
    def decode(text: str) -> "Sketch":
        """Raises ValueError if the text is no sketch."""
        data = binascii.a2b_base64(text, strict_mode=True)
        if len(data) != CELLS.size:
            raise ValueError("a sketch has another size")
        return Sketch(CELLS.unpack(data))

    def encode(self) -> str:
        data = CELLS.pack(*self._cells)
        return binascii.b2a_base64(data, newline=False).decode()

    def plus(self, digests: Iterable[int]) -> "Sketch":
        result = Sketch(self._cells)
        for digest in digests:
            toggle(result._cells, digest)
        return result

    def difference(self, other: "Sketch") -> set[int] | None:
        """The digests that only one of both has; None if they are too many."""
        cells = [a ^ b for a, b in zip(self._cells, other._cells)]
        found: set[int] = set()
        # Each digest empties a cell for good, unless the sketch is damaged.
        for _ in cells:
            digest = next((x for i, x in enumerate(cells) if x
                           and mix(x >> 16) >> 20 == x & 0xFFFF
                           and i in cells_of(x)), 0)
            if not digest:
                break
            found ^= {digest}
            toggle(cells, digest)
        return None if any(cells) else found
