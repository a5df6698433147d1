"""A consumer's requests for messages, and the heartbeats that keep its partitions while it is busy."""

import contextlib
import threading
from collections.abc import AsyncIterator, Callable

from ._errors import QuorateError, RefusedError
from ._io import finish
from ._sources import Source
from ._transport import Stopwatch, Transport
from ._values import Json

HEARTBEAT = 1.5  # The partitions move after 6 s without a receive.
HEARTBEAT_TIMEOUT = 2.0
MAX_BUSY_TIME = 5 * 60.0  # A handler that hangs for longer loses its partitions.
LEAVE_TIMEOUT = 5.0


class Session:
    """Heartbeats come from a thread in both clients, because a handler may block the event loop."""

    def __init__(self, transport: Transport, source: Source) -> None:
        self._transport, self._source = transport, source
        self._turn = threading.Lock()  # Each request needs the cursor of the one before it.
        self._ended = threading.Event()
        self._since_request = Stopwatch()
        self._busy: Stopwatch | None = None

    def start(self) -> None:
        if self._source.has_partitions:
            threading.Thread(target=self._beat, name="quorate-heartbeat", daemon=True).start()

    async def receive(self, size: int, gives_up: Callable[[], bool]) -> list[Json]:
        self._busy = None
        async with self._exclusive():
            return await self._receive(self._transport, {"max": size}, None, gives_up)

    def begin_work(self) -> None:
        """Keeps the partitions for one message or batch."""
        self._busy = Stopwatch()

    async def leave(self) -> None:
        self._ended.set()
        async with self._exclusive():  # A later heartbeat would join the group again.
            await self._transport.post(
                "/v1/messages/leave", self._source.request, expects=None, timeout=LEAVE_TIMEOUT, gives_up=lambda: True
            )

    @contextlib.asynccontextmanager
    async def _exclusive(self) -> AsyncIterator[None]:
        while not self._turn.acquire(blocking=False):
            await self._transport.io.sleep(0.005)
        try:
            yield
        finally:
            self._turn.release()

    def _beat(self) -> None:
        with contextlib.closing(self._transport.blocking_copy()) as transport:
            while not self._ended.wait(HEARTBEAT / 4):
                with self._turn, contextlib.suppress(QuorateError):  # The next receive reports a lasting failure.
                    if self._needs_heartbeat():
                        finish(self._receive(transport, {"max": 1, "waitMs": 0}, HEARTBEAT_TIMEOUT, self._ended.is_set))

    def _needs_heartbeat(self) -> bool:
        busy = self._busy
        is_working = busy is not None and busy.elapsed() < MAX_BUSY_TIME and not self._ended.is_set()
        return is_working and self._since_request.elapsed() >= HEARTBEAT

    async def _receive(
        self, transport: Transport, fields: Json, timeout: float | None, gives_up: Callable[[], bool]
    ) -> list[Json]:
        request, self._since_request = self._source.request, Stopwatch()
        try:
            _, answer = await transport.post(
                "/v1/messages/receive", request | fields, expects="messages", timeout=timeout, gives_up=gives_up
            )
        except RefusedError as refusal:
            if refusal.status != 400 or request.pop("sessionMs", None) is None:
                raise
            return await self._receive(transport, fields, timeout, gives_up)  # Release 5 does not know the field.
        if answer.get("cursor") is not None:
            request["cursor"] = answer["cursor"]
        messages: list[Json] = answer["messages"]
        return messages
