"""Checks that the threads and tasks of one callback, its pieces, act as they would in some serial order."""

import asyncio
import contextlib
import itertools
import threading
from collections.abc import Hashable, Iterator, Mapping
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Literal, TypeAlias

Mode: TypeAlias = Literal["read", "replace", "append", "add"]
"""How a call uses a key. `append` builds on the present value. So does `add`, and the order of two adds is free."""

_stamps = itertools.count(1)

# The stamp of each piece's last call. A new task inherits it, and so knows which calls came before its start.
_known: ContextVar[Mapping[object, int]] = ContextVar("quorate.known")


@dataclass(frozen=True, eq=False)
class Call:
    """One call of a piece to the transaction."""

    piece: object
    stamp: int
    known: Mapping[object, int]
    thread: threading.Thread
    live_threads: list[threading.Thread] | None
    """The threads that existed during a call of the callback itself. A thread inherits no context."""

    def follows(self, earlier: "Call") -> bool:
        """True if the earlier call cannot have been concurrent with this one."""
        return (
            earlier.piece is self.piece
            or earlier.stamp <= self.known.get(earlier.piece, 0)
            or (earlier.live_threads is not None and self.thread not in earlier.live_threads)
        )


@dataclass(frozen=True)
class Access:
    mode: Mode
    key: Hashable
    detail: Mapping[str, object]
    """Narrows the key to a field or an item. Two accesses overlap unless they differ in a name that both have."""

    def overlaps(self, other: "Access") -> bool:
        return all(other.detail.get(name, value) == value for name, value in self.detail.items())

    def commutes(self, other: "Access") -> bool:
        return self.mode == other.mode and self.mode in ("read", "add")


class Pieces:
    def __init__(self) -> None:
        self._callback = _current_piece()
        self._history: dict[Hashable, list[tuple[Call, Access]]] = {}
        self._predecessors: dict[object, set[object]] = {}

    @contextlib.contextmanager
    def scope(self) -> Iterator[None]:
        token = _known.set({})
        try:
            yield
        finally:
            _known.reset(token)

    def begin_call(self) -> Call:
        piece, stamp, known = _current_piece(), next(_stamps), _known.get({})
        _known.set({**known, piece: stamp})
        live_threads = threading.enumerate() if piece is self._callback else None
        return Call(piece, stamp, known, threading.current_thread(), live_threads)

    def has_running_task(self) -> bool:
        """True if a task has used the transaction and has not ended. A thread may be idle in a pool."""
        others = (piece for piece in self._predecessors if piece is not self._callback)
        return any(isinstance(piece, asyncio.Task) and not piece.done() for piece in others)

    def admit(self, call: Call, access: Access) -> bool:
        """Records an access. Returns False if no serial order explains it."""
        predecessors = self._predecessors.setdefault(call.piece, set())
        history = self._history.setdefault(access.key, [])
        earlier = [one for one in history if one[1].overlaps(access)] if len(self._predecessors) > 1 else []
        history.append((call, access))
        new = {other.piece for other, used in earlier if not used.commutes(access) and not call.follows(other)}
        new -= predecessors
        predecessors |= new
        return not self._reaches(new, call.piece) and not _may_lose_update(call, access, earlier)

    def _reaches(self, start: set[object], piece: object) -> bool:
        seen, due = set(start), list(start)
        while due:
            found = self._predecessors[due.pop()] - seen
            seen |= found
            due += found
        return piece in seen


def _may_lose_update(call: Call, access: Access, earlier: list[tuple[Call, Access]]) -> bool:
    """A piece that reads a key and does not write it may hand the value to any other piece.

    So once such a value is outdated, a piece may write the key only if it has read the concurrent write.
    """
    if access.mode == "read":
        return False
    has_unseen_write = is_current = False
    writers = set()
    for other, used in reversed(earlier):
        if used.mode != "read":
            writers.add(other.piece)
            has_unseen_write |= not is_current and not call.follows(other)
        elif has_unseen_write and other.piece not in writers and (access.mode == "replace" or not call.follows(other)):
            return True
        elif other.piece is call.piece:
            is_current = True
    return False


def _current_piece() -> object:
    try:
        return asyncio.current_task() or threading.current_thread()
    except RuntimeError:
        return threading.current_thread()
