"""Recognizes the ports of Redis and Kafka, which close the connection of an HTTP request without an answer."""

import contextlib
import re
import struct
from collections.abc import Awaitable, Callable

from ._io import Connection

PROBE_TIMEOUT = 1.0

# Each protocol has a harmless request and the beginning of its answer. An HTTP server refuses both requests.
_API_VERSIONS = struct.pack(">hh4sh4s", 18, 0, b"port", 4, b"\r\n\r\n")
_PROBES = (
    (b"PING\r\n\r\n", re.compile(rb"\+PONG|-[A-Z]+ ")),
    (struct.pack(">i", len(_API_VERSIONS)) + _API_VERSIONS, re.compile(rb"....port", re.DOTALL)),
)


async def speaks_other_protocol(
    connect: Callable[[float], Awaitable[Connection]], time_left: Callable[[], float]
) -> bool:
    """Returns True only if the port has answered as Redis or Kafka does."""
    for request, answer in _PROBES:
        if (timeout := min(time_left(), PROBE_TIMEOUT)) > 0:
            with contextlib.suppress(OSError), contextlib.closing(await connect(timeout)) as connection:
                await connection.send(request, timeout)
                if answer.match(await connection.receive(timeout)):
                    return True
    return False
