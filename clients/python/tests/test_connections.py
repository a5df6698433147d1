"""HTTP, wrong ports, timeouts and cancellation, against mocks."""

import asyncio
import contextlib
import socketserver
import sys
import threading
from collections.abc import Callable
from typing import Any
from unittest import TestCase, mock, skipIf

from support import COMMITTED, Answer, Mock, Request, connect, run_async

import quorate


def write(tx: quorate.Transaction | quorate.AsyncTransaction) -> None:
    tx.redis().set("k", "v")


class Answers(TestCase):
    def port(self, answer: Callable[[bytes], bytes]) -> str:
        """Returns a port that answers the first bytes of each connection, and then ends it."""

        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                self.request.sendall(answer(self.request.recv(65536)))

        server = socketserver.TCPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return f"127.0.0.1:{server.server_address[1]}"

    def test_each_framing_of_an_answer(self) -> None:
        answers = [
            b'HTTP/1.0 200 OK\r\n\r\n{"committed":true}',
            b'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\ncontent-length: 18\r\n\r\n{"committed":true}',
            b'HTTP/1.1 200\r\nTransfer-Encoding: chunked\r\n\r\nd;x\r\n{"committed":\r\n5\r\ntrue}\r\n0\r\nA:\r\n\r\n',
        ]
        url = self.port(lambda _: answers.pop())
        for _ in range(3):
            connect(self, url).transaction(write)

    def test_a_port_of_another_protocol_is_no_unknown_outcome(self) -> None:
        ports = [
            self.port(lambda _: b"AMQP\0\0\x09\x01"),
            self.port(lambda request: b"-NOAUTH Authentication required.\r\n" if request.startswith(b"PING") else b""),
            self.port(lambda request: b"\0\0\0\x0a" + request[8:12] if request[4:6] == b"\0\x12" else b""),
        ]
        url = ",".join(ports)
        self.assertRaises(quorate.EndpointError, connect(self, url).transaction, write)
        self.assertRaises(quorate.EndpointError, run_async, lambda client: client.transaction(write), url)
        connect(self, f"{url},{Mock(self, [COMMITTED]).url}").transaction(write)
        with self.assertRaises(quorate.OutcomeUnknownError):
            connect(self, f"{Mock(self, [None, (400, b'')]).url},{url}").transaction(write)


class Cancellation(TestCase):
    def setUp(self) -> None:
        self.asked, self.ended = threading.Event(), threading.Event()
        self.member = Mock(self, self.hang)
        self.addCleanup(self.ended.set)

    def hang(self, request: Request) -> Answer:
        if request.path.endswith("receive"):
            message = {"receipt": "r", "value": "", "headers": {}, "queue": "q", "deliveries": 1}
            return 200, {"messages": [message | {"acknowledge": {"then": [["ack", "r"]]}}]}
        if request.path.endswith("transactions"):
            self.asked.set()
            self.ended.wait()
        return COMMITTED

    def cancel(self, start: Callable[[quorate.AsyncClient], "asyncio.Task[object]"]) -> None:
        async def work(client: quorate.AsyncClient) -> None:
            task = start(client)
            await asyncio.to_thread(self.asked.wait, 120)
            task.cancel()
            await task

        run_async(work, self.member.url)

    def test_a_cancelled_commit_is_an_unknown_outcome(self) -> None:
        with self.assertRaises(quorate.OutcomeUnknownError):
            self.cancel(lambda client: asyncio.create_task(client.transaction(write)))
        self.assertEqual(1, len(self.member.requests))

    @skipIf(sys.version_info < (3, 11), "Python 3.10 does not count the requests to cancel a task.")
    def test_a_loop_that_catches_the_unknown_outcome_ends_unless_the_cancellation_was_withdrawn(self) -> None:
        async def keep_going(client: quorate.AsyncClient, withdraws: bool) -> None:
            with contextlib.suppress(quorate.OutcomeUnknownError):
                await client.transaction(write)
            if withdraws:  # asyncio.timeout does this.
                task: Any = asyncio.current_task()
                task.uncancel()
            await client.transaction(lambda _: None)

        with self.assertRaises(asyncio.CancelledError):
            self.cancel(lambda client: asyncio.create_task(keep_going(client, False)))
        self.asked.clear()
        self.cancel(lambda client: asyncio.create_task(keep_going(client, True)))

    def test_a_cancelled_read_is_a_cancellation(self) -> None:
        with self.assertRaises(asyncio.CancelledError):
            self.cancel(lambda client: asyncio.create_task(client.transaction(lambda tx: tx.redis().get("k"))))

    def test_a_cancelled_consumer_ends_and_leaves(self) -> None:
        with self.assertRaises(asyncio.CancelledError):
            self.cancel(lambda client: asyncio.create_task(client.consume_queue("q", lambda *_: None)))
        self.assertEqual("/v1/messages/leave", self.member.requests[-1].path)

    def test_a_silent_member_is_given_up(self) -> None:
        other = Mock(self, [COMMITTED])
        url = f"{self.member.url},{other.url}"
        with mock.patch("quorate._transport.ANSWER_TIMEOUT", 0.1):
            connect(self, url).transaction(write)
            run_async(lambda client: client.transaction(write), url)

    def test_an_interrupted_commit_keeps_the_type_of_the_interruption(self) -> None:
        interrupt = mock.patch("quorate._io._Socket.receive", side_effect=KeyboardInterrupt)
        with interrupt, self.assertRaises(KeyboardInterrupt) as caught:
            connect(self, self.member.url).transaction(write)
        self.assertIsInstance(caught.exception.__cause__, quorate.OutcomeUnknownError)

    def test_a_read_is_not_repeated_after_its_transaction_has_ended(self) -> None:
        def answer(_: Request) -> Answer:
            self.asked.set()
            self.ended.wait()
            return 429, b""

        async def work(client: quorate.AsyncClient) -> None:
            async def callback(tx: quorate.AsyncTransaction) -> None:
                reads.append(asyncio.create_task(tx.redis().get("k")))
                await asyncio.to_thread(self.asked.wait, 120)
                tx.abort("no")

            reads: list[asyncio.Task[str | None]] = []
            with contextlib.suppress(quorate.AbortedError):
                await client.transaction(callback)
            self.ended.set()
            await reads[0]

        member = Mock(self, answer)
        self.assertRaises(quorate.UnavailableError, run_async, work, member.url)
        self.assertEqual(1, len(member.requests))
