import json
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Generic, Literal, TypeVar

from ._errors import QuorateError, UnavailableError
from ._transport import Transport
from ._values import Json

T = TypeVar("T")
Origin = Literal["read", "callback", "consumer"]


@dataclass
class Operation:
    json: Json
    origin: Origin = "callback"
    has_result: bool = False
    result: Json = None


class Pending(Generic[T]):
    """The result of a write. It is available after the transaction has committed."""

    def __init__(self, operation: Operation, convert: Callable[[Json], T]) -> None:
        self._operation, self._convert = operation, convert

    def __bool__(self) -> bool:
        raise TypeError("A write has no result inside its transaction. Read the key, or use .value after the commit.")

    def __str__(self) -> str:
        return str(self.value)

    @property
    def has_value(self) -> bool:
        """True after the commit, unless the server omitted the results because they were too large."""
        return self._operation.has_result

    @property
    def value(self) -> T:
        if not self.has_value:
            raise QuorateError("The transaction has not committed, or the server omitted its results.")
        return self._convert(self._operation.result)


@dataclass
class Run:
    """What the parts of one run of a callback share."""

    transport: Transport
    traceparent: str | None
    is_closed: bool = False
    open_reads: list[str] = field(default_factory=list)
    on_late_use: Callable[[], None] | None = None

    def check_open(self) -> None:
        if self.is_closed:
            if self.on_late_use is not None:
                self.on_late_use()
            raise QuorateError("A transaction cannot be used after its callback has returned.")

    def post(self, request: Json) -> tuple[int, Json]:
        return self.transport.post(
            "/v1/transactions", request, expects="committed", writes="id" in request, traceparent=self.traceparent
        )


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

    def require(self, condition: Json, origin: Origin = "callback") -> None:
        self.run.check_open()
        if (condition, origin) not in self.conditions:
            self.conditions.append((condition, origin))
        self.run.check_open()  # The callback may have returned in another thread.

    def write(self, operation: Json, replaces: Operation | None = None) -> Operation:
        self.run.check_open()
        written = replaces or Operation(operation)
        written.json = operation
        if replaces is None:
            self.operations.append(written)
        self.run.check_open()  # The callback may have returned in another thread.
        return written

    def read(self, operation: Json, condition_of: Callable[[Json], Json]) -> Json:
        """Runs an operation now, and makes the commit depend on its result."""
        self.run.check_open()
        name = json.dumps(operation, sort_keys=True)
        if name not in self._reads:
            self.run.open_reads.append(name)
            try:
                _, answer = self.run.post({"parts": [self.to_json([], [operation])]})
            finally:
                self.run.open_reads.remove(name)
            if "parts" not in answer:
                raise UnavailableError("The server omitted the result of a read, because it was too large.")
            self._reads[name] = answer["parts"][0]["results"][0]
        self.require(condition_of(self._reads[name]), "read")
        return self._reads[name]


class Part:
    """What a transaction reads, requires and writes in one keyspace."""

    def __init__(self, draft: Draft) -> None:
        self._draft = draft

    def log_in(self, user: str, password: str) -> None:
        """Uses a user of this keyspace in place of the client's user. Call it before the first read."""
        self._draft.run.check_open()
        self._draft.login = {"user": user, "password": password}
