"""Gives each commit its ids, and finds out later whether it has taken effect."""

import json
import time
import uuid
from collections.abc import Awaitable
from dataclasses import dataclass, field
from datetime import datetime
from typing import TypeVar

from ._errors import (
    AlreadyCommittedError,
    CertificateError,
    ConflictError,
    EndpointError,
    OutcomeUnknownError,
    QuorateError,
    RefusedError,
    UnavailableError,
)
from ._run import Run
from ._transport import MAY_HAVE_COMMITTED, RETRY_WINDOW, Stopwatch, Transport
from ._values import Json, without_none

T = TypeVar("T")

GENERATED_PREFIX = "quorate-"
MAX_ID_BYTES = 256
MAX_REMEMBERED = 1000
MAX_REMEMBERED_BYTES = 32 * 1024 * 1024
CLOCK_MARGIN = 30.0  # The cluster keeps an outcome for a minute longer than the client relies on it.


@dataclass
class _Unknown:
    age: Stopwatch
    request: str = ""
    """The JSON of a request without a caller's id, until its outcome is known."""
    committed: bool | None = None


class Outcomes:
    """The unknown outcomes of one client. It needs no lock, because each change of its dict is atomic."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._unknown: dict[str, _Unknown] = {}

    def remember(self, id: str, unknown: _Unknown) -> None:
        if (earlier := self._recall(id)) is not None and earlier.committed is None:
            unknown = max(earlier, unknown, key=lambda one: one.age.elapsed())
        self._unknown.pop(id, None)
        self._unknown[id] = unknown
        size = 0
        for count, (name, one) in enumerate(reversed(self._unknown.copy().items()), 1):
            size += len(one.request)
            if count > MAX_REMEMBERED or size > MAX_REMEMBERED_BYTES or one.age.elapsed() >= RETRY_WINDOW:
                self._unknown.pop(name, None)

    async def resolve(self, id: str, sent_at: datetime | float | None) -> bool:
        _check_form(id)
        ages = [] if sent_at is None else [_seconds_since(sent_at)]
        unknown = self._recall(id)
        try:
            if id.startswith(GENERATED_PREFIX):
                return await self._send_again(unknown)
            committed = await self.ask(id, max(ages + ([unknown.age.elapsed()] if unknown else []), default=None))
        except QuorateError as error:
            hint = ""
            if isinstance(error, RefusedError) and error.code == "outcome-lost" and not id.startswith(GENERATED_PREFIX):
                hint = " Within 9 minutes of the first call, pass its time as sent_at. After that, read its keys."
            raise OutcomeUnknownError(f"{MAY_HAVE_COMMITTED} {error}{hint}", id=id) from error
        if unknown is not None:
            unknown.committed = committed
        return committed

    async def ask(self, id: str, age: float | None) -> bool:
        """After the answer False, no earlier request with the id can commit."""
        # The age grows during the attempts, so they must end before the cluster can forget a commit.
        timeout = min(self._transport.timeout, max(RETRY_WINDOW - (age or 0), 0) + CLOCK_MARGIN)
        age_ms = None if age is None else round(1000 * min(age, 2 * RETRY_WINDOW))
        _, answer = await self._transport.post(
            "/v1/transactions/outcome",
            without_none(idempotencyKey=id, ageMs=age_ms),
            expects="committed",
            timeout=timeout,
        )
        return bool(answer["committed"])

    async def _send_again(self, unknown: _Unknown | None) -> bool:
        if unknown is None:
            raise QuorateError(
                "Only the client that generated this id can resolve it, within 9 minutes. Read the transaction's keys, "
                "and pass your own id to later transactions."
            )
        request = unknown.request  # Another thread may clear it.
        if unknown.committed is None:
            status, _ = await self._transport.post(
                "/v1/transactions",
                json.loads(request),
                expects="committed",
                timeout=min(self._transport.timeout, RETRY_WINDOW - unknown.age.elapsed()),
            )
            unknown.committed, unknown.request = status == 200, ""
        return unknown.committed

    def _recall(self, id: str) -> _Unknown | None:
        unknown = self._unknown.get(id)
        return unknown if unknown is not None and unknown.age.elapsed() < RETRY_WINDOW else None


@dataclass
class Commits:
    """Sends the commits of one call, whose callback may run several times. `id` is the caller's."""

    outcomes: Outcomes | None = None
    id: str | None = None
    _age: Stopwatch = field(default_factory=Stopwatch)
    _epoch: Json = None
    _may_have_written: bool = False

    def __post_init__(self) -> None:
        if self.id is not None:
            _check_form(self.id)
            if self.id.startswith(GENERATED_PREFIX):
                raise ValueError(f"Only the client's own ids begin with {GENERATED_PREFIX}. Choose another id.")

    async def send(self, run: Run, parts: list[Json]) -> tuple[int, Json]:
        """Sends parts that write, and returns the status 200 or 409 and the answer."""
        watch = Stopwatch()
        while True:
            # The server also keeps a false condition, so each request has its own id.
            request = without_none(
                parts=parts, id=f"{GENERATED_PREFIX}{uuid.uuid4()}", idempotencyKey=self.id, epoch=self._epoch
            )
            status, answer = await self._post(run, request)
            if status != 422:
                self._may_have_written = status == 200
                return status, answer
            if answer["error"]["code"] == "already-committed":
                self._may_have_written = True
                raise AlreadyCommittedError(str(self.id))
            if self._epoch is not None and watch.elapsed() >= run.transport.timeout:
                raise ConflictError(f"Other clients kept resolving the id {self.id} until the timeout.")
            self._epoch = answer["error"]["epoch"]

    async def conclude(self, call: Awaitable[T]) -> T:
        """Awaits the call. If it writes nothing, an earlier commit with its id may be the reason."""
        try:
            result = await call
        except Exception as error:
            is_cut_off = isinstance(error, UnavailableError | CertificateError | EndpointError)
            if not is_cut_off or isinstance(error, ConflictError):
                try:
                    await self._check_unused()
                except RefusedError:
                    # A fault such as a wrong password refuses both requests, and the first refusal explains more.
                    if not isinstance(error, RefusedError):
                        raise
            raise
        await self._check_unused()
        return result

    async def _check_unused(self) -> None:
        if self.outcomes is None or self.id is None or self._may_have_written:
            return
        try:
            committed = await self.outcomes.ask(self.id, 0)
        except UnavailableError as error:
            self.outcomes.remember(self.id, _Unknown(self._age))
            raise OutcomeUnknownError(
                f"This call changed nothing, but an earlier one with its id may have committed. Last error: {error}",
                id=self.id,
            ) from error
        if committed:
            raise AlreadyCommittedError(self.id)

    async def _post(self, run: Run, request: Json) -> tuple[int, Json]:
        sent = Stopwatch()
        try:
            return await run.post(request)
        except BaseException as error:
            # An interruption keeps its type, and has the unknown outcome as its cause.
            unknown = error if isinstance(error, OutcomeUnknownError) else error.__cause__
            if isinstance(unknown, OutcomeUnknownError):
                self._may_have_written = True
                unknown.id = self.id or request["id"]
                if self.outcomes is not None:
                    self.outcomes.remember(
                        unknown.id, _Unknown(self._age) if self.id else _Unknown(sent, json.dumps(request))
                    )
            raise


def _check_form(id: str) -> None:
    if not isinstance(id, str):
        raise TypeError(f"An id must be a string, but this is {type(id).__name__}.")
    if not 1 <= len(id.encode()) <= MAX_ID_BYTES:
        raise ValueError(f"An id must have between 1 and {MAX_ID_BYTES} bytes.")


def _seconds_since(sent_at: datetime | float) -> float:
    has_zone = not isinstance(sent_at, datetime) or sent_at.utcoffset() is not None
    seconds = time.time() - (sent_at.timestamp() if isinstance(sent_at, datetime) else sent_at)
    if not (has_zone and seconds > -CLOCK_MARGIN):
        raise ValueError("sent_at must be in the past, as a datetime with a time zone or as a result of time.time().")
    return max(seconds, 0)
