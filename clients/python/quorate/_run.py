"""One run of a callback: how long it is open, and how its concurrent reads and writes take turns."""

import asyncio
import contextlib
import os
import threading
from collections.abc import Callable, Coroutine, Iterator
from typing import Any, TypeVar

from ._errors import ConcurrentUseError, NestedTransactionError, QuorateError
from ._io import finish
from ._lineage import Job, enter, open_scopes
from ._pieces import Access, Call, Pieces
from ._transport import Transport
from ._values import Json

T = TypeVar("T")

HANDOVER_STEPS = 4  # A result reaches the next outer task within this many iterations of the event loop.


def check_not_nested(independent: bool) -> None:
    if not independent and (scopes := open_scopes()):
        error = scopes[-1].misuse = NestedTransactionError(
            "A transaction or a consumer was started inside a callback. It would commit again in each run of the "
            "callback, and even if that aborts. Use the callback's own transaction, or pass independent=True."
        )
        raise error


class NotLoadedError(Exception):
    """A read needs an answer of the server. It is evaluated again after `load`, against the writes up to then."""

    def __init__(self, load: Callable[[], Coroutine[Any, Any, None]]) -> None:
        self.load = load


class Run:
    def __init__(self, transport: Transport, traceparent: str | None) -> None:
        self.transport = transport
        self.on_late_use: Callable[[], None] | None = None
        self.misuse: QuorateError | None = None
        self.has_unfinished_work = False
        self.jobs: list[Job] = []
        self._traceparent = traceparent
        self._process = os.getpid()
        self._lock = threading.RLock()
        self._pieces = Pieces()
        self._is_closed = False
        self._open_reads: set[Call] = set()
        self._read_accesses: list[Access] = []
        self._turns: list[asyncio.Event] = []

    @property
    def is_open(self) -> bool:
        return not self._is_closed and self._process == os.getpid()

    @contextlib.contextmanager
    def scope(self) -> Iterator[None]:
        """Surrounds the callback."""
        with enter(self) as callback:
            try:
                yield
            finally:
                if self.is_open:
                    with self._lock:
                        self._is_closed = True
                        is_running = self._pieces.has_running_piece(callback, self.jobs)
                        self.has_unfinished_work = is_running or bool(self._open_reads)
        self._check_process()

    @contextlib.contextmanager
    def use(self) -> Iterator[None]:
        """Surrounds each step that reads or changes what the run has collected."""
        self._check_process()  # The lock may never be released in a forked process.
        with self._lock:
            if self._is_closed:
                self.has_unfinished_work = True
                if self.on_late_use is not None:
                    self.on_late_use()
                raise QuorateError("A transaction cannot be used after its callback has returned.")
            yield

    def touch(self, access: Access) -> None:
        """Notes a write now, or a read when its result is handed out."""
        if access.mode == "read":
            self._read_accesses.append(access)
        else:
            self._admit(Call(), access)

    def read_blocking(self, evaluate: Callable[[], T]) -> T:
        call = self._begin_read()
        try:
            while isinstance(result := self._evaluate(evaluate, call), NotLoadedError):
                finish(result.load())
            return result
        finally:
            self._open_reads.discard(call)

    def read_awaitable(self, evaluate: Callable[[], T]) -> Coroutine[Any, Any, T]:
        """The read belongs to the calling task, even if `gather` runs it. It stays open if nothing awaits it."""
        return self._read_in_turn(evaluate, self._begin_read())

    async def post(self, request: Json, is_abandoned: Callable[[], bool] = lambda: False) -> tuple[int, Json]:
        return await self.transport.post(
            "/v1/transactions",
            request,
            expects="committed",
            writes="id" in request,
            traceparent=self._traceparent,
            is_abandoned=is_abandoned,
        )

    async def _read_in_turn(self, evaluate: Callable[[], T], call: Call) -> T:
        """Reads load in parallel, but the newest one returns first. A task therefore continues until it ends."""
        turn = asyncio.Event()
        self._turns.append(turn)
        try:
            await asyncio.sleep(0)  # The other new tasks line up.
            while True:
                is_next = self._turns[-1] is turn
                result = self._evaluate(evaluate, call if is_next else None)
                if isinstance(result, NotLoadedError):
                    await result.load()
                elif is_next:
                    return result
                else:
                    turn.clear()
                    await turn.wait()
        finally:
            self._open_reads.discard(call)
            self._end_turn(turn, HANDOVER_STEPS * len(call.piece.path))

    def _end_turn(self, turn: asyncio.Event, steps: int) -> None:
        """The next answer waits until the result has passed through any `gather` or `wait_for`, and has been used."""
        if steps > 0 and len(self._turns) > 1 and self.is_open:
            asyncio.get_running_loop().call_soon(self._end_turn, turn, steps - 1)
            return
        self._turns.remove(turn)
        if self._turns:
            self._turns[-1].set()

    def _begin_read(self) -> Call:
        with self.use():
            call = Call()
            self._open_reads.add(call)
            return call

    def _evaluate(self, evaluate: Callable[[], T], call: Call | None) -> T | NotLoadedError:
        """Without a call, it only finds out what to load."""
        with self.use():
            self._read_accesses = []
            try:
                result = evaluate()
            except NotLoadedError as missing:
                return missing
            if call is not None:
                for access in self._read_accesses:
                    self._admit(call, access)
            return result

    def _admit(self, call: Call, access: Access) -> None:
        if not self._pieces.admit(call, access):
            self.misuse = ConcurrentUseError(
                f"Threads or tasks of one callback used {access.key!r} at the same time, which could lose a write. "
                "Nothing was committed. Run the work that shares a key one piece after the other."
            )
            raise self.misuse

    def _check_process(self) -> None:
        if self._process != os.getpid():
            raise QuorateError("A forked process cannot use a transaction of its parent.")
