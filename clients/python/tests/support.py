"""Reaches the real server, which ClientLibraryTests.cs starts, and runs mock members on loopback."""

import asyncio
import http.client
import json
import os
import random
import threading
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, TypeVar
from unittest import TestCase
from urllib.parse import urlsplit

import quorate

T = TypeVar("T")

Answer = tuple[int, Any] | None
"""A status and a body. None breaks the connection."""

COMMITTED = (200, {"committed": True, "resultsOmitted": True})
TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


def error(status: int, code: str) -> Answer:
    return status, {"error": {"code": code, "message": f"The message of {code}."}}


def unique() -> str:
    return str(random.randrange(10**11, 10**12))


def post(body: Any, path: str = "/v1/transactions") -> tuple[int, Any]:
    """Sends a request to the real server without the client."""
    connection = http.client.HTTPConnection(urlsplit(os.environ["TEST_ENDPOINT"]).netloc, timeout=120)
    try:
        connection.request("POST", path, json.dumps(body))
        response = connection.getresponse()
        return response.status, json.load(response)
    finally:
        connection.close()


def connect(test: TestCase, endpoints: str | None = None, **options: Any) -> quorate.Client:
    client = quorate.Client(endpoints or os.environ["TEST_ENDPOINT"], **{"timeout": 120, **options})
    test.addCleanup(client.close)
    return client


def run_async(work: Callable[[quorate.AsyncClient], Awaitable[T]], endpoints: str | None = None, **options: Any) -> T:
    async def main() -> T:
        url = endpoints or os.environ["TEST_ENDPOINT"]
        async with quorate.AsyncClient(url, **{"timeout": 120, **options}) as client:
            return await work(client)

    return asyncio.run(main())


@dataclass
class Request:
    path: str
    body: Any
    traceparent: str | None
    client_port: int


class Mock:
    """A member that answers with a function, or with a list of answers whose last one repeats."""

    def __init__(
        self, test: TestCase, answers: Callable[[Request], Answer] | list[Answer], retry_after: int = 0
    ) -> None:
        requests: list[Request] = []

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def log_message(self, *_: Any) -> None:
                pass

            def do_POST(self) -> None:
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                requests.append(Request(self.path, body, self.headers["traceparent"], self.client_address[1]))
                answer = answers(requests[-1]) if callable(answers) else answers[min(len(requests), len(answers)) - 1]
                if answer is None:
                    self.close_connection = True
                    return
                data = answer[1] if isinstance(answer[1], bytes) else json.dumps(answer[1]).encode()
                self.send_response_only(answer[0])
                self.send_header("Content-Length", str(len(data)))
                if retry_after:
                    self.send_header("Retry-After", str(retry_after))
                self.end_headers()
                self.wfile.write(data)

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.handle_error = lambda *_: None  # type: ignore[method-assign] # A client may leave at any time.
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        test.addCleanup(server.server_close)
        test.addCleanup(server.shutdown)
        self.requests = requests
        self.url = f"http://127.0.0.1:{server.server_port}"
