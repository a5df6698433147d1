"""Sends a request to any member, until its outcome is known or the time is up."""

import http.client
import json
import os
import random
import re
import selectors
import ssl
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from urllib.parse import urlsplit

from ._errors import CertificateError, OutcomeUnknownError, QuorateError, RefusedError, UnavailableError
from ._values import Json

RETRY_WINDOW = 9 * 60.0  # The cluster forgets an id after ten minutes, so a later attempt could commit again.
CONNECT_TIMEOUT = 3.0
ANSWER_TIMEOUT = 10.0  # A member answers within 7 s, even without a leader.
MAX_IDLE_TIME = 30.0  # Firewalls forget idle connections without closing them.
TRACEPARENT = re.compile(r"[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}")


class Stopwatch:
    """Reads two clocks, because the monotonic one stops while the machine is suspended."""

    def __init__(self) -> None:
        self._monotonic, self._wall = time.monotonic(), time.time()

    def elapsed(self) -> float:
        return max(time.monotonic() - self._monotonic, time.time() - self._wall)


def back_off(failures: int, first: float = 0.01) -> None:
    time.sleep(min(1.0, first * 2.0 ** min(failures - 1, 10)) * random.uniform(0.5, 1))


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
        return Endpoint(secure, url.hostname, port, url.path.rstrip("/"))


class Transport:
    def __init__(
        self, endpoints: str | Sequence[str], authorization: str | None, tls: ssl.SSLContext | None, timeout: float
    ) -> None:
        texts = (endpoints if isinstance(endpoints, str) else ",".join(endpoints)).split(",")
        self._endpoints = [Endpoint.parse(text.strip(), tls is not None) for text in texts if text.strip()]
        if not self._endpoints:
            raise ValueError("The client needs at least one endpoint, such as http://127.0.0.1:2379.")
        if not timeout > 0:
            raise ValueError("The timeout must be a positive number of seconds.")
        self.timeout = timeout
        self._tls = tls or (ssl.create_default_context() if any(one.secure for one in self._endpoints) else None)
        self._headers = {"Content-Type": "application/json"}
        if authorization is not None:
            self._headers["Authorization"] = authorization
        self._preferred = 0
        self._lock = threading.Lock()
        self._idle: list[tuple[tuple[int, Endpoint], http.client.HTTPConnection, Stopwatch]] = []

    def close(self) -> None:
        with self._lock:
            while self._idle:
                self._idle.pop()[1].close()

    def post(
        self,
        path: str,
        request: Json,
        *,
        expects: str | None,
        writes: bool = False,
        traceparent: str | None = None,
        timeout: float | None = None,
        gives_up: Callable[[], bool] = lambda: False,
    ) -> tuple[int, Json]:
        """Returns the status 200 or 409, and the answer. `expects` is a field that each answer with 200 has."""
        body = json.dumps(request, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()
        headers = dict(self._headers)
        if traceparent is not None and TRACEPARENT.fullmatch(traceparent):
            headers["traceparent"] = traceparent
        limit = min(timeout or self.timeout, RETRY_WINDOW)
        watch = Stopwatch()
        count, first = len(self._endpoints), self._preferred
        untrusted: set[int] = set()
        uncertain = False
        attempts = 0
        error: QuorateError = UnavailableError("The timeout passed before the request was sent.")
        while (left := limit - watch.elapsed()) > 0:
            index = (first + attempts) % count
            endpoint = self._endpoints[index]
            place = f"{endpoint.host}:{endpoint.port}"
            was_sent = False
            try:
                connection = self._connect(endpoint, min(left, CONNECT_TIMEOUT))
                was_sent = True
                status, answer = self._exchange(connection, endpoint, path, body, headers, min(left, ANSWER_TIMEOUT))
            except ssl.SSLCertVerificationError as failure:
                untrusted.add(index)
                if len(untrusted) == count:
                    error = CertificateError(f"The certificate of {place} is not trusted: {failure.verify_message}")
                    break
            except (OSError, http.client.HTTPException) as failure:
                uncertain |= was_sent
                error = UnavailableError(f"{place} did not answer: {failure!r}")
            else:
                code, message = _error_of(status, answer, place)
                is_done = status == 200 and answer is not None and (expects is None or expects in answer)
                if is_done or (status == 409 and code == "condition-failed"):
                    self._preferred = index
                    return status, answer
                if (300 <= status < 500 and status != 429) or status == 507:
                    uncertain |= code == "outcome-lost"
                    error = RefusedError(status, code, message)
                    break
                uncertain |= status != 429
                error = UnavailableError(message)
            attempts += 1
            self._preferred = (index + 1) % count
            if gives_up():
                break
            if attempts % count == 0:
                back_off(attempts // count, first=0.05)

        # A refusal says nothing about an earlier attempt, which may still commit.
        if writes and uncertain:
            message = f"The transaction may have committed, or may still commit. Last error: {error}"
            raise OutcomeUnknownError(message) from error
        raise error

    def _connect(self, endpoint: Endpoint, timeout: float) -> http.client.HTTPConnection:
        with self._lock:
            for place in reversed(range(len(self._idle))):
                owner, connection, idle = self._idle[place]
                if owner == (os.getpid(), endpoint):  # A forked process must not use its parent's connections.
                    del self._idle[place]
                    if idle.elapsed() < MAX_IDLE_TIME and _is_open(connection):
                        return connection
                    connection.close()
        if endpoint.secure:
            connection = http.client.HTTPSConnection(endpoint.host, endpoint.port, timeout=timeout, context=self._tls)
        else:
            connection = http.client.HTTPConnection(endpoint.host, endpoint.port, timeout=timeout)
        try:
            connection.connect()
        except BaseException:
            connection.close()
            raise
        return connection

    def _exchange(
        self,
        connection: http.client.HTTPConnection,
        endpoint: Endpoint,
        path: str,
        body: bytes,
        headers: dict[str, str],
        timeout: float,
    ) -> tuple[int, Json]:
        try:
            connection.sock.settimeout(timeout)
            connection.request("POST", endpoint.prefix + path, body, headers)
            response = connection.getresponse()
            data = response.read()
        except BaseException:
            connection.close()
            raise
        if not response.will_close:
            with self._lock:
                self._idle.append(((os.getpid(), endpoint), connection, Stopwatch()))
        try:
            answer = json.loads(data)
        except ValueError:
            answer = None  # A proxy or another program has answered.
        return response.status, answer if isinstance(answer, dict) else None


def _is_open(connection: http.client.HTTPConnection) -> bool:
    with selectors.DefaultSelector() as selector:
        selector.register(connection.sock, selectors.EVENT_READ)
        return not selector.select(0)


def _error_of(status: int, answer: Json, place: str) -> tuple[str, str]:
    error = (answer or {}).get("error")
    if isinstance(error, dict) and "message" in error:
        return str(error.get("code")), str(error["message"])
    return "unexpected", f"{place} answered with the status {status}. Check that it is a client port of Quorate."
