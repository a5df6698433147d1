"""One HTTP/1.1 request and its answer, on a connection of either kind."""

import contextlib
import re
from collections.abc import Mapping
from dataclasses import dataclass

from ._io import Connection

MAX_LINE = 64 * 1024
STATUS_LINE = re.compile(rb"HTTP/1\.([01]) (\d{3})\b")


class NotHttpError(Exception):
    """The port speaks another protocol, so it has not run the request."""


@dataclass(frozen=True)
class Response:
    status: int
    body: bytes
    keeps_connection: bool
    retry_after: int


class Exchange:
    def __init__(self, connection: Connection, timeout: float) -> None:
        self._connection, self._timeout = connection, timeout
        self._buffer = bytearray()

    async def post(self, path: str, headers: Mapping[str, str], body: bytes) -> Response:
        """Raises an `OSError` if the answer is late, incomplete or malformed."""
        fields = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        head = f"POST {path} HTTP/1.1\r\n{fields}Content-Length: {len(body)}\r\n\r\n"
        with contextlib.suppress(ConnectionError):  # A server may answer and close before it has read everything.
            await self._connection.send(head.encode() + body, self._timeout)
        await self._demand_more()
        if not b"HTTP/".startswith(self._buffer[:5]):
            raise NotHttpError
        while (response := await self._response()).status < 200:
            pass
        return response

    async def _response(self) -> Response:
        if (start := STATUS_LINE.match(await self._line())) is None:
            raise ConnectionError("The answer has a malformed status line.")
        status, headers = int(start[2]), {}
        while line := await self._line():
            name, _, value = line.lower().partition(b":")
            headers[name] = value.strip()
        keeps_connection = start[1] == b"1" and b"close" not in headers.get(b"connection", b"")
        if status < 200 or status in (204, 304):
            body = b""
        elif b"chunked" in headers.get(b"transfer-encoding", b""):
            body = await self._chunks()
        elif b"content-length" in headers:
            body = await self._take(_length(headers[b"content-length"], 10))
        else:
            while await self._more():
                pass
            body, keeps_connection = bytes(self._buffer), False
        seconds = headers.get(b"retry-after", b"")
        retry_after = int(seconds) if status == 429 and seconds.isdigit() and len(seconds) < 10 else 0
        return Response(status, body, keeps_connection and not self._buffer, retry_after)

    async def _chunks(self) -> bytes:
        chunks = []
        while length := _length((await self._line()).partition(b";")[0], 16):
            chunks.append(await self._take(length))
            await self._line()
        while await self._line():  # Trailers may follow the last chunk.
            pass
        return b"".join(chunks)

    async def _line(self) -> bytes:
        while (end := self._buffer.find(b"\n")) < 0:
            if len(self._buffer) > MAX_LINE:
                raise ConnectionError("A line of the answer is too long.")
            await self._demand_more()
        return (await self._take(end + 1)).rstrip(b"\r\n")

    async def _take(self, length: int) -> bytes:
        while len(self._buffer) < length:
            await self._demand_more()
        data = bytes(self._buffer[:length])
        del self._buffer[:length]
        return data

    async def _demand_more(self) -> None:
        if not await self._more():
            raise ConnectionError("The connection was closed before the end of the answer.")

    async def _more(self) -> bool:
        data = await self._connection.receive(self._timeout)
        self._buffer += data
        return bool(data)


def _length(text: bytes, base: int) -> int:
    with contextlib.suppress(ValueError):
        if (length := int(text, base)) >= 0:
            return length
    raise ConnectionError("The answer has a malformed length.")
