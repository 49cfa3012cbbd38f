# SPDX-License-Identifier: Apache-2.0
"""Tells the calls of `each` and `step` apart by the call that surrounds them.

An attempt skips the items and steps that are done, and so the calls in those.
By its name alone, a call would then get the entry of a skipped one.
"""

from contextvars import ContextVar, Token
from hashlib import blake2b
from typing import Callable

from .keys import to_json

current: ContextVar["Scope | None"] = ContextVar("scope", default=None)


class Scope:
    """Surrounds the function of a step, or that of `each` for one part.
    `describe` returns what identifies it in every attempt."""

    _entered: Token["Scope | None"]

    def __init__(self, owner: object, describe: Callable[[], object]) -> None:
        self._owner, self._describe = owner, describe
        self._outer = current.get()
        #: What the names of the calls inside begin with; empty if none came.
        self.prefix = ""

    def __enter__(self) -> None:
        self._entered = current.set(self)

    def __exit__(self, *_: object) -> None:
        current.reset(self._entered)

    @staticmethod
    def prefix_for(owner: object) -> str:
        """What the name of a call of `owner` begins with, if it comes now."""
        return Scope._prefix_in(current.get(), owner)

    @staticmethod
    def _prefix_in(scope: "Scope | None", owner: object) -> str:
        while scope and scope._owner is not owner:
            scope = scope._outer
        if scope and not scope.prefix:
            digest = blake2b(to_json(scope._describe()).encode(),
                             digest_size=8).hexdigest()
            scope.prefix = f"{Scope._prefix_in(scope._outer, owner)}{digest}/"
        return scope.prefix if scope else ""
