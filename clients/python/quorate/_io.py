"""The two ways to wait: by blocking the thread, or in asyncio.

All logic above this module is written once, as coroutines. With `BlockingIo` they never suspend, so `finish` runs them
without an event loop.
"""

import asyncio
import contextlib
import encodings.idna  # noqa: F401 - The first connection would import it, and a fork during an import can hang.
import os
import selectors
import socket
import ssl
import time
from collections.abc import Coroutine, Hashable, Iterator
from typing import Any, Protocol, TypeVar

T = TypeVar("T")

CHUNK = 256 * 1024


class Connection(Protocol):
    async def send(self, data: bytes, timeout: float) -> None: ...

    async def receive(self, timeout: float) -> bytes:
        """Returns some bytes, or none at the end of the connection."""

    def is_open(self) -> bool: ...

    def close(self) -> None: ...


class Io(Protocol):
    def owner(self) -> Hashable:
        """Identifies the process, or its event loop. A connection serves only the owner that has opened it."""

    def has_ended(self, owner: Hashable) -> bool:
        """True if the owner's connections can be dropped. A forked process must leave those of its parent alone."""

    async def connect(self, host: str, port: int, tls: ssl.SSLContext | None, timeout: float) -> Connection: ...

    async def sleep(self, seconds: float) -> None: ...


def finish(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that waits only through `BlockingIo`."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    except RuntimeError as error:
        if isinstance(error.__cause__, StopIteration) and error.args == ("coroutine raised StopIteration",):
            raise error.__cause__ from None  # The caller gets the callback's own exception.
        raise
    raise AssertionError("A coroutine of the blocking client has suspended.")


class BlockingIo:
    def owner(self) -> Hashable:
        return os.getpid()

    def has_ended(self, owner: Hashable) -> bool:
        return False

    async def connect(self, host: str, port: int, tls: ssl.SSLContext | None, timeout: float) -> Connection:
        with contextlib.ExitStack() as on_failure:
            plain = on_failure.enter_context(socket.create_connection((host, port), timeout))
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection = _Socket(plain if tls is None else tls.wrap_socket(plain, server_hostname=host))
            on_failure.pop_all()
        return connection

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)


class _Socket:
    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected

    async def send(self, data: bytes, timeout: float) -> None:
        self._socket.settimeout(timeout)
        self._socket.sendall(data)

    async def receive(self, timeout: float) -> bytes:
        self._socket.settimeout(timeout)
        return self._socket.recv(CHUNK)

    def is_open(self) -> bool:
        with selectors.DefaultSelector() as selector:
            selector.register(self._socket, selectors.EVENT_READ)
            return not selector.select(0)

    def close(self) -> None:
        self._socket.close()


class AsyncIo:
    """It avoids `asyncio.wait_for`, which can lose a cancellation before Python 3.12."""

    def owner(self) -> Hashable:
        return os.getpid(), asyncio.get_running_loop()

    def has_ended(self, owner: Hashable) -> bool:
        return isinstance(owner, tuple) and owner[0] == os.getpid() and owner[1].is_closed()

    async def connect(self, host: str, port: int, tls: ssl.SSLContext | None, timeout: float) -> Connection:
        opening = asyncio.ensure_future(asyncio.open_connection(host, port, ssl=tls))
        try:
            await asyncio.wait([opening], timeout=timeout)
            if not opening.done():
                raise TimeoutError("timed out")
        except BaseException:
            if not opening.cancel() and not opening.cancelled() and opening.exception() is None:
                opening.result()[1].transport.abort()
            raise
        return _Stream(*opening.result())

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)


class _Stream:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer

    async def send(self, data: bytes, timeout: float) -> None:
        with self._limit(timeout):
            self._writer.write(data)
            await self._writer.drain()

    async def receive(self, timeout: float) -> bytes:
        with self._limit(timeout):
            return await self._reader.read(CHUNK)

    def is_open(self) -> bool:
        return not self._reader.at_eof() and not self._writer.is_closing()

    def close(self) -> None:
        self._writer.transport.abort()  # Unlike close, it does not send the rest of a request later.

    @contextlib.contextmanager
    def _limit(self, timeout: float) -> Iterator[None]:
        def expire() -> None:
            self._reader.set_exception(TimeoutError("timed out"))
            self.close()

        timer = asyncio.get_running_loop().call_later(timeout, expire)
        try:
            yield
        finally:
            timer.cancel()
