# SPDX-License-Identifier: Apache-2.0
"""The one checkpoint that all calls of `each` and `step` in a run share."""

import json
from typing import NamedTuple

from .._errors import error
from .keys import to_json
from .progress import Progress, Stored

FORMAT = 1


def members(texts: dict[str, str]) -> str:
    return ",".join(f"{to_json(name)}:{x}" for name, x in texts.items())


class Book(NamedTuple):
    """Its entries are JSON already, so a checkpoint encodes only its news."""

    done: int
    total: int
    each: dict[str, str]
    steps: dict[str, str]
    #: A run in which several blocks may follow each other, and its calls.
    token: int = 0
    calls: tuple[str, ...] = ()

    def with_each(self, name: str, progress: Progress) -> "Book":
        return Book(progress.done, len(progress.keys),
                    self.each | {name: progress.encode()}, *self[3:])

    def with_step(self, name: str, result: str) -> "Book":
        return self._replace(steps=self.steps | {name: result})

    def without(self, prefixes: tuple[str, ...]) -> "Book":
        """The book without the entries whose names begin like that."""
        if not prefixes:
            return self
        each, steps = ({name: x for name, x in part.items()
                        if not name.startswith(prefixes)}
                       for part in (self.each, self.steps))
        return self._replace(each=each, steps=steps)

    def stored(self, name: str) -> Stored | None:
        text = self.each.get(name)
        return None if text is None else Stored.decode(json.loads(text))

    def encode(self) -> bytes:
        counts = f'"done":{self.done},"total":{self.total},' * bool(self.each)
        calls = (f'"token":{self.token},"calls":{to_json(self.calls)},'
                 if self.calls else "")
        return (f'{{{counts}"leasehold":{FORMAT},{calls}'
                f'"each":{{{members(self.each)}}},'
                f'"steps":{{{members(self.steps)}}}}}').encode()


def read_book(work_id: str, state: bytes) -> Book:
    if not state:
        return Book(0, 0, {}, {})
    why = "is not one of job.each and job.step; let its code finish the run"
    try:
        match found := json.loads(state):
            case {"leasehold": int(number)} if number > FORMAT:
                why = "is of a later version of leasehold; upgrade"
            case {"leasehold": number}:
                why = "is damaged; restore it"
                each, steps = found["each"], found["steps"]
                done, total = found.get("done", 0), found.get("total", 0)
                for entry in each.values():
                    Stored.decode(entry)
                token, calls = found.get("token", 0), found.get("calls", ())
                each, steps = ({name: to_json(x) for name, x in part.items()}
                               for part in (each, steps))
                if number == FORMAT and type(done) is type(total) is int:
                    return Book(done, total, each, steps, token,
                                tuple(map(str, calls)))
    # These errors are not passed on, because they may quote the state.
    except (ValueError, TypeError, KeyError, AttributeError, RecursionError):
        pass
    raise error("state_unreadable",
                f"the checkpoint of {work_id!r} {why}, or delete it with "
                "`leasehold checkpoint put WORK --empty --expect-token N`")
