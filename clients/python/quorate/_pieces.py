"""Checks that the threads and tasks of one callback, its pieces, act as they would in some serial order."""

import asyncio
from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from typing import Literal, TypeAlias

from ._lineage import Job, Piece, stamp_call

Mode: TypeAlias = Literal["read", "replace", "append", "add"]
"""How a call uses a key. `append` builds on the present value. So does `add`, and the order of two adds is free."""


class Call:
    """One call of the present piece to the transaction."""

    def __init__(self) -> None:
        position, self.stamp = stamp_call()
        self.piece, self._known = position.piece, position.known

    def follows(self, earlier: "Call") -> bool:
        """True if the earlier call is one of this piece, or of an ancestor before it started this branch."""
        return earlier.piece is self.piece or earlier.stamp <= self._known.get(earlier.piece, 0)

    def is_sequential_after(self, earlier: "Call") -> bool:
        """Also True if the branch of the earlier call had ended before this call or its branch began."""
        before, after = _sides(earlier.piece, self.piece)
        return self.follows(earlier) or before.ended < (self.stamp if after is before.parent else after.started)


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
    """A piece answers for all that its descendants do, because they may be helpers that read or write for it."""

    def __init__(self) -> None:
        self._history: dict[Hashable, list[tuple[Call, Access]]] = {}
        self._predecessors: dict[Piece, set[Piece]] = {}
        self._users: set[Piece] = set()
        self._writers: set[Piece] = set()

    def has_running_piece(self, callback: Piece, jobs: list[Job]) -> bool:
        """True if a task has used the transaction and has not ended, or if a pool that has used it has further jobs."""
        pools = {job.pool for job in jobs if job.piece in self._users}
        if any(job.pool in pools and not job.future.done() for job in jobs):
            return True
        runners = (piece.runner for piece in self._users if piece.runner is not callback.runner)
        return any(isinstance(runner, asyncio.Task) and not runner.done() for runner in runners)

    def admit(self, call: Call, access: Access) -> bool:
        """Records an access. Returns False if no serial order explains it."""
        self._users.add(call.piece)
        if access.mode != "read":
            self._writers.update(call.piece.path)
        history = self._history.setdefault(access.key, [])
        earlier = [one for one in history if one[1].overlaps(access)] if len(self._users) > 1 else []
        history.append((call, access))
        orders = {
            _sides(other.piece, call.piece)
            for other, used in earlier
            if not used.commutes(access) and not call.follows(other)
        }
        for before, after in orders:
            self._predecessors.setdefault(after, set()).add(before)
        if any(after in self._all_before(after) for after in {after for _, after in orders}):
            return False
        children = [before for before, _ in orders if before.parent is call.piece]
        return access.mode == "read" or not (
            _may_lose_update(call, access, earlier) or any(map(self._has_overtaken_reader, children))
        )

    def _all_before(self, piece: Piece) -> set[Piece]:
        seen: set[Piece] = set()
        due = [piece]
        while due:
            found = self._predecessors.get(due.pop(), set()) - seen
            seen |= found
            due += found
        return seen

    def _has_overtaken_reader(self, piece: Piece) -> bool:
        """True if the piece has outdated a value that a concurrent sibling may have read for their parent."""
        return any(
            one.parent is piece.parent and one not in self._writers and one.ended > piece.started
            for one in self._all_before(piece)
        )


def _sides(first: Piece, second: Piece) -> tuple[Piece, Piece]:
    """Returns what must have an order for two pieces: two siblings, or a parent and its child."""
    for one, other in zip(first.path, second.path, strict=False):
        if one is not other:
            return one, other
    shared = min(len(first.path), len(second.path))
    return first.path[: shared + 1][-1], second.path[: shared + 1][-1]


def _may_lose_update(call: Call, access: Access, earlier: list[tuple[Call, Access]]) -> bool:
    """A piece that reads a key and does not write it may hand the value to any other piece.

    So once such a value is outdated, a piece may write the key only if it has read the concurrent write.
    """
    unseen: list[Call] = []
    is_current = False
    writers = set()
    for other, used in reversed(earlier):
        if used.mode != "read":
            writers.add(other.piece)
            if not is_current and not call.follows(other):
                unseen.append(other)
        elif unseen and other.piece not in writers and (access.mode == "replace" or not call.follows(other)):
            if not all(write.is_sequential_after(other) and call.is_sequential_after(write) for write in unseen):
                return True
        elif call.piece in other.piece.path:
            is_current = True
    return False
