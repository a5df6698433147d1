"""Sends a request to any member, until its outcome is known or the time is up."""

import asyncio
import contextlib
import copy
import json
import logging
import random
import re
import ssl
import time
from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from functools import partial
from urllib.parse import quote, urlsplit

from ._errors import (
    CertificateError,
    EndpointError,
    OutcomeUnknownError,
    QuorateError,
    RefusedError,
    UnavailableError,
)
from ._http import Exchange, NotHttpError
from ._io import BlockingIo, Connection, Io
from ._ports import speaks_other_protocol
from ._values import Json

RETRY_WINDOW = 9 * 60.0  # The cluster forgets an id after ten minutes, so a later attempt could commit again.
CONNECT_TIMEOUT = 3.0
ANSWER_TIMEOUT = 10.0  # A member answers within 7 s, even without a leader.
MAX_RETRY_AFTER = 5.0
MAX_IDLE_TIME = 30.0  # Firewalls forget idle connections without closing them.
TRACEPARENT = re.compile(r"[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}")
MAY_HAVE_COMMITTED = "The transaction may have committed, or may still commit."
# After these answers, no earlier attempt can still commit.
VERDICTS = ((409, "condition-failed"), (422, "already-committed"), (422, "stale-epoch"))
PROXY_TIMEOUTS = (408, 499)  # A proxy may have forwarded the request, or may just be closing an idle connection.
CHECK_PORT = "Check that it is a client port of Quorate, such as 2379, and not a port for Redis, Kafka or AMQP."

log = logging.getLogger("quorate")


class Stopwatch:
    """Reads two clocks, because the monotonic one stops while the machine is suspended."""

    def __init__(self) -> None:
        self._monotonic, self._wall = time.monotonic(), time.time()

    def elapsed(self) -> float:
        return max(time.monotonic() - self._monotonic, time.time() - self._wall)


async def back_off(io: Io, failures: int, first: float = 0.01) -> None:
    await io.sleep(min(1.0, first * 2.0 ** min(failures - 1, 10)) * random.uniform(0.5, 1))


@dataclass(frozen=True)
class Endpoint:
    secure: bool
    host: str
    port: int
    prefix: str

    @staticmethod
    def parse(text: str, wants_tls: bool) -> "Endpoint":
        has_scheme = "://" in text
        url = urlsplit(text if has_scheme else f"{'https' if wants_tls else 'http'}://{text}")
        if url.scheme not in ("http", "https") or not url.hostname or "@" in text or url.query or url.fragment:
            raise ValueError("Write each endpoint as http://HOST:PORT or https://HOST:PORT, without a user.")
        secure = url.scheme == "https"
        if wants_tls and not secure:
            raise ValueError(f"The endpoint {text} would ignore the TLS options. Use https://.")
        port = url.port or (2379 if not has_scheme else 443 if secure else 80)
        return Endpoint(secure, url.hostname, port, quote(url.path.rstrip("/"), safe="/%:"))

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host.encode('idna').decode()}:{self.port}"


@dataclass
class _Call:
    """What all attempts of one request share."""

    path: str
    headers: dict[str, str]
    body: bytes
    expects: str | None
    time_left: Callable[[], float]
    may_have_run: bool = False
    retry_after: int = 0


class Transport:
    def __init__(
        self,
        io: Io,
        endpoints: str | Sequence[str],
        authorization: str | None,
        tls: ssl.SSLContext | None,
        timeout: float,
    ) -> None:
        texts = (endpoints if isinstance(endpoints, str) else ",".join(endpoints)).split(",")
        self._endpoints = [Endpoint.parse(text.strip(), tls is not None) for text in texts if text.strip()]
        if not self._endpoints:
            raise ValueError("The client needs at least one endpoint, such as http://127.0.0.1:2379.")
        if not timeout > 0:
            raise ValueError("The timeout must be a positive number of seconds.")
        self.io, self.timeout = io, timeout
        self._tls = tls or (ssl.create_default_context() if any(one.secure for one in self._endpoints) else None)
        self._headers = {"Content-Type": "application/json"}
        if authorization is not None:
            self._headers["Authorization"] = authorization
        self._preferred = 0
        self._has_reported_trace = False
        # Each change of these collections is atomic. A lock could stay locked forever in a forked process.
        self._idle: dict[tuple[Hashable, Endpoint], list[tuple[Connection, Stopwatch]]] = {}
        self._speak_http: set[Endpoint] = set()

    def blocking_copy(self) -> "Transport":
        """Returns a transport with its own connections, for another thread."""
        other = copy.copy(self)
        other.io, other._idle = BlockingIo(), {}
        return other

    def close(self) -> None:
        for endpoint in self._endpoints:
            idle = self._idle_of(endpoint)
            with contextlib.suppress(IndexError):
                while True:
                    idle.pop()[0].close()

    async def post(
        self,
        path: str,
        request: Json,
        *,
        expects: str | None,
        writes: bool = False,
        traceparent: str | None = None,
        timeout: float | None = None,
        gives_up: Callable[[], bool] = lambda: False,
        is_abandoned: Callable[[], bool] = lambda: False,
    ) -> tuple[int, Json]:
        """Returns the status, which is 200 or one of the `VERDICTS`, and the answer.

        `expects` is a field that each answer with 200 has. `gives_up` prevents another attempt, and `is_abandoned` ends
        the request as its timeout does.
        """
        body = json.dumps(request, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()
        headers = dict(self._headers)
        if traceparent and (match := TRACEPARENT.fullmatch(traceparent.strip())):
            headers["traceparent"] = match[0]
        elif traceparent and not self._has_reported_trace:  # It is often a foreign header, so it causes no error.
            self._has_reported_trace = True
            log.warning("The client ignores the malformed traceparent %.100r, and will not report others.", traceparent)
        limit, watch = min(self.timeout if timeout is None else timeout, RETRY_WINDOW), Stopwatch()
        call = _Call(path, headers, body, expects, lambda: 0 if is_abandoned() else limit - watch.elapsed())
        try:
            return await self._repeat(call, gives_up)
        except BaseException as error:
            # A refusal says nothing about an earlier attempt, which may still commit.
            if not (writes and call.may_have_run) or isinstance(error, GeneratorExit):
                raise
            if isinstance(error, QuorateError):
                raise OutcomeUnknownError(f"{MAY_HAVE_COMMITTED} Last error: {error}") from error
            if isinstance(error, asyncio.CancelledError):
                raise OutcomeUnknownError(f"{MAY_HAVE_COMMITTED} It was cancelled after it was sent.") from error
            # A signal handler has raised this, and the program depends on its type.
            raise error from OutcomeUnknownError(f"{MAY_HAVE_COMMITTED} It was interrupted after it was sent.")

    async def _repeat(self, call: _Call, gives_up: Callable[[], bool]) -> tuple[int, Json]:
        count, first = len(self._endpoints), self._preferred
        unusable: set[int] = set()
        attempts = 0
        error = UnavailableError("The timeout passed before the request was sent.")
        while (left := call.time_left()) > 0:
            index = (first + attempts) % count
            try:
                answer = await self._attempt(call, self._endpoints[index], min(left, CONNECT_TIMEOUT))
            except (CertificateError, EndpointError):
                unusable.add(index)
                if len(unusable) == count:
                    raise
            except UnavailableError as failure:
                error = failure
            else:
                self._preferred = index
                return answer
            attempts += 1
            self._preferred = (index + 1) % count
            if gives_up():
                break
            if call.retry_after > 0:
                await self.io.sleep(max(0, min(call.retry_after, MAX_RETRY_AFTER, call.time_left())))
                call.retry_after = 0
            if attempts % count == 0:
                await back_off(self.io, attempts // count, first=0.05)
        raise error

    async def _attempt(self, call: _Call, endpoint: Endpoint, connect_timeout: float) -> tuple[int, Json]:
        earlier = call.may_have_run
        try:
            connection = await self._connect(endpoint, connect_timeout)
            status, answer = await self._exchange(call, connection, endpoint)
        except ssl.SSLCertVerificationError as failure:
            raise CertificateError(f"The certificate of {endpoint} is not trusted: {failure.verify_message}") from None
        except NotHttpError:
            call.may_have_run = earlier
            raise EndpointError(f"{endpoint} does not speak HTTP. {CHECK_PORT}") from None
        except OSError as failure:
            raise UnavailableError(f"{endpoint} did not answer: {failure!r}") from None

        error = _error_of(status, answer, endpoint)
        is_done = status == 200 and answer is not None and (call.expects is None or call.expects in answer)
        if is_done or (status, error.code) in VERDICTS:
            return status, answer
        if (300 <= status < 500 and status not in PROXY_TIMEOUTS) or status == 507:
            if error.code != "outcome-lost":
                call.may_have_run = earlier
            if status != 429:
                raise error
        raise UnavailableError(str(error))

    def _idle_of(self, endpoint: Endpoint) -> list[tuple[Connection, Stopwatch]]:
        return self._idle.setdefault((self.io.owner(), endpoint), [])

    async def _connect(self, endpoint: Endpoint, timeout: float) -> Connection:
        with contextlib.suppress(IndexError):
            while True:
                connection, idle = self._idle_of(endpoint).pop()
                if idle.elapsed() < MAX_IDLE_TIME and connection.is_open():
                    return connection
                connection.close()
        for key in self._idle.copy():
            if self.io.has_ended(key[0]):
                self._idle.pop(key, None)
        return await self._open(endpoint, timeout)

    async def _open(self, endpoint: Endpoint, timeout: float) -> Connection:
        return await self.io.connect(endpoint.host, endpoint.port, self._tls if endpoint.secure else None, timeout)

    async def _exchange(self, call: _Call, connection: Connection, endpoint: Endpoint) -> tuple[int, Json]:
        try:
            if (left := call.time_left()) <= 0:
                raise TimeoutError("timed out")
            call.may_have_run = True
            response = await Exchange(connection, min(left, ANSWER_TIMEOUT)).post(
                endpoint.prefix + call.path, {"Host": str(endpoint), **call.headers}, call.body
            )
        except BaseException as failure:
            connection.close()
            may_be_wrong_port = isinstance(failure, ConnectionError) and endpoint not in self._speak_http
            if may_be_wrong_port and await speaks_other_protocol(partial(self._open, endpoint), call.time_left):
                raise NotHttpError from None
            raise
        self._speak_http.add(endpoint)
        call.retry_after = response.retry_after
        if response.keeps_connection:
            self._idle_of(endpoint).append((connection, Stopwatch()))
        else:
            connection.close()
        try:
            answer = json.loads(response.body)
        except ValueError:
            answer = None  # A proxy or another program has answered.
        return response.status, answer if isinstance(answer, dict) else None


def _error_of(status: int, answer: Json, endpoint: Endpoint) -> RefusedError:
    error = (answer or {}).get("error")
    if isinstance(error, dict) and "message" in error:
        return RefusedError(status, str(error.get("code")), str(error["message"]), error.get("missing"))
    return RefusedError(status, "unexpected", f"{endpoint} answered with the status {status}. {CHECK_PORT}")
