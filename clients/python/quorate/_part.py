import functools
import json
from collections.abc import Callable, Coroutine, Hashable, Mapping
from dataclasses import dataclass, field
from typing import Any, Concatenate, Literal, ParamSpec, TypeVar

from ._errors import UnavailableError
from ._pieces import Access, Mode
from ._run import NotLoadedError, Run
from ._values import Json, snapshot

T = TypeVar("T")
P = TypeVar("P", bound="Part")
Arguments = ParamSpec("Arguments")
Origin = Literal["read", "callback", "consumer"]


@dataclass
class Operation:
    json: Json
    origin: Origin = "callback"
    is_collecting: bool = True
    """True until the callback has ended."""
    has_result: bool = False
    result: Json = None


@dataclass
class Draft:
    """The conditions and operations that one run has collected for one keyspace."""

    run: Run
    keyspace: str
    login: dict[str, str] = field(default_factory=dict)
    conditions: list[tuple[Json, Origin]] = field(default_factory=list)
    operations: list[Operation] = field(default_factory=list)
    _reads: dict[str, Json] = field(default_factory=dict)

    def to_json(self, conditions: list[Json], operations: list[Json]) -> Json:
        return {"keyspace": self.keyspace, **self.login, "if": conditions, "then": operations}

    def touch(self, mode: Mode, key: Hashable, detail: Mapping[str, object] | None = None) -> None:
        self.run.touch(Access(mode, (self.keyspace, key), detail or {}))

    def require(self, condition: Json, origin: Origin = "callback") -> None:
        with self.run.use():
            if (condition, origin) not in self.conditions:
                self.conditions.append((snapshot(condition), origin))

    def write(self, operation: Json, replaces: Operation | None = None) -> Operation:
        with self.run.use():
            if replaces is not None:
                replaces.json = snapshot(operation)
                return replaces
            self.operations.append(Operation(snapshot(operation)))
            return self.operations[-1]

    def read(self, operation: Json, condition_of: Callable[[Json], Json]) -> Json:
        """Returns the stored result of an operation, and makes the commit depend on it."""
        self.load([operation])
        result = self._reads[_name_of(operation)]
        self.require(condition_of(result), "read")
        return result

    def load(self, operations: list[Json]) -> None:
        """Interrupts the read if the run does not have the results of these operations yet."""
        if missing := {name: one for one in operations if (name := _name_of(one)) not in self._reads}:
            raise NotLoadedError(lambda: self._fetch(missing))

    async def _fetch(self, operations: dict[str, Json]) -> None:
        request = {"parts": [self.to_json([], list(operations.values()))]}
        _, answer = await self.run.post(request, is_abandoned=lambda: not self.run.is_open)
        if "parts" not in answer:
            raise UnavailableError("The server omitted the result of a read, because it was too large.")
        for name, result in zip(operations, answer["parts"][0]["results"], strict=True):
            self._reads.setdefault(name, result)  # Concurrent reads of one key all get the first answer.


class Part:
    """What a transaction reads, requires and writes in one keyspace."""

    def __init__(self, draft: Draft) -> None:
        self._draft = draft

    def log_in(self, user: str, password: str) -> None:
        """Uses a user of this keyspace in place of the client's user. Call it before the first read."""
        with self._draft.run.use():
            self._draft.login = {"user": user, "password": password}


def blocking(read: Callable[Concatenate[P, Arguments], T]) -> Callable[Concatenate[P, Arguments], T]:
    """Turns the rule of a read, which never waits, into a method of the blocking client."""

    @functools.wraps(read)
    def method(part: P, /, *args: Arguments.args, **kwargs: Arguments.kwargs) -> T:
        return part._draft.run.read_blocking(lambda: read(part, *args, **kwargs))

    return method


def awaitable(
    read: Callable[Concatenate[P, Arguments], T],
) -> Callable[Concatenate[P, Arguments], Coroutine[Any, Any, T]]:
    """Turns the rule of a read into a method of the asyncio client."""

    @functools.wraps(read)
    def method(part: P, /, *args: Arguments.args, **kwargs: Arguments.kwargs) -> Coroutine[Any, Any, T]:
        return part._draft.run.read_awaitable(lambda: read(part, *args, **kwargs))

    return method


def _name_of(operation: Json) -> str:
    return json.dumps(operation, sort_keys=True)
