"""Retries and failover, against mock members."""

import socket
import time
from typing import Any
from unittest import TestCase, mock

from support import COMMITTED, TRACE, Answer, Mock, Request, connect, error

import quorate


def write(tx: quorate.Transaction) -> quorate.Pending[int]:
    return tx.redis().incrby("n", 1)


class Retries(TestCase):
    def closed_port(self) -> str:
        bound = socket.socket()
        self.addCleanup(bound.close)
        bound.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{bound.getsockname()[1]}"

    def slow_mock(self, seconds: float, *answers: Answer) -> Mock:
        """Each request moves the wall clock forward, as a suspended machine does. The answers repeat in turns."""
        clock = mock.patch("time.time", return_value=time.time())
        now = clock.start()
        self.addCleanup(clock.stop)

        def answer(_: Request) -> Answer:
            now.return_value += seconds
            return answers[(len(member.requests) - 1) % len(answers)]

        member = Mock(self, answer)
        return member

    def test_a_refused_request_waits_for_the_time_that_the_member_names(self) -> None:
        member = Mock(self, [error(429, "unavailable"), COMMITTED], retry_after=1)
        start = time.monotonic()
        connect(self, member.url).transaction(write)
        self.assertGreater(time.monotonic() - start, 0.9)

    def test_the_same_request_goes_to_each_member_until_one_answers(self) -> None:
        answers: list[Answer] = [error(429, "conflict"), error(503, "outcome-unknown"), None, (200, b"<p>"), COMMITTED]
        members = [Mock(self, [answer]) for answer in answers]
        client = connect(self, ", ".join([self.closed_port(), *(member.url for member in members)]))
        self.assertFalse(client.transaction(write, traceparent=TRACE).has_value)
        first = members[0].requests[0].body
        for member in members:
            self.assertEqual([(first, TRACE)], [(one.body, one.traceparent) for one in member.requests])

        with self.assertLogs("quorate", "WARNING"):
            client.transaction(write, traceparent="not\na trace")
        before, after = members[-1].requests
        self.assertNotEqual(first["id"], after.body["id"])
        self.assertEqual((before.client_port, None), (after.client_port, after.traceparent))
        self.assertEqual(1, len(members[0].requests))

    def test_a_refusal_is_final_only_if_no_attempt_can_have_committed(self) -> None:
        for refusal in (error(400, "invalid"), error(401, "unauthenticated"), error(507, "no-space"), (404, b"")):
            member = Mock(self, [error(429, "conflict"), refusal])
            with self.assertRaises(quorate.RefusedError):
                connect(self, f"{self.closed_port()},{member.url},{member.url}").transaction(write)
            for unknown in (None, error(503, "outcome-unknown"), (502, b""), (408, b"")):
                member = Mock(self, [unknown, error(429, "conflict"), refusal])
                with self.assertRaises(quorate.OutcomeUnknownError):
                    connect(self, ",".join([member.url] * 3)).transaction(write)

    def test_a_lost_outcome_is_unknown(self) -> None:
        with self.assertRaises(quorate.OutcomeUnknownError):
            connect(self, Mock(self, [error(422, "outcome-lost")]).url).transaction(write)

    def test_no_attempt_begins_after_nine_minutes(self) -> None:
        member = self.slow_mock(280, None)
        with self.assertRaises(quorate.OutcomeUnknownError):
            connect(self, member.url, timeout=3600).transaction(write)
        self.assertEqual(2, len(member.requests))

    def test_a_timeout_without_a_possible_commit_is_no_unknown_outcome(self) -> None:
        with self.assertRaises(quorate.UnavailableError):
            connect(self, self.slow_mock(200, error(429, "conflict")).url).transaction(write)
        with self.assertRaises(quorate.UnavailableError):
            connect(self, self.slow_mock(200, None).url).transaction(lambda tx: tx.redis().get("n"))

    def test_conflicts_end_at_the_timeout(self) -> None:
        conflict: Any = {"error": {"code": "condition-failed", "message": ""}, "failed": [{"part": 0, "condition": 0}]}
        member = self.slow_mock(25, (200, {"committed": True, "parts": [{"results": ["1"]}]}), (409, conflict))
        with self.assertRaises(quorate.ConflictError):
            connect(self, member.url).transaction(lambda tx: (tx.redis().get("n"), write(tx)))
        self.assertEqual(3, len({one.body["id"] for one in member.requests if "id" in one.body}))

    def test_mistakes_raise_before_anything_is_sent(self) -> None:
        member = Mock(self, [COMMITTED])
        client = connect(self, member.url)
        nothing: Any = None

        def generator(tx: quorate.Transaction) -> Any:
            yield write(tx)

        def catches_abort(tx: quorate.Transaction) -> None:
            write(tx)
            with self.assertRaises(quorate.AbortedError):
                tx.abort("no")

        self.assertRaises(TypeError, client.transaction, generator)
        self.assertRaises(TypeError, client.transaction, lambda tx: tx.etcd().put("k", nothing))
        self.assertRaises(TypeError, client.transaction, lambda tx: tx.etcd().put("k", True))
        self.assertRaises(TypeError, client.transaction, lambda tx: bool(write(tx)))
        self.assertRaises(quorate.QuorateError, client.transaction, lambda tx: f"order-{write(tx)}")
        self.assertRaises(TypeError, client.transaction, lambda tx: tx.dynamodb().put("t", {"b": {"B": "text"}}))
        self.assertRaises(UnicodeError, client.transaction, lambda tx: tx.etcd().put("k", "\ud800"))
        self.assertRaises(quorate.AbortedError, client.transaction, catches_abort)
        self.assertRaises(quorate.QuorateError, write, client.transaction(lambda tx: tx))
        self.assertEqual([], member.requests)
        for endpoints in ("", f"ftp{member.url[4:]}", f"http://alice:secret@{member.url[7:]}"):
            self.assertRaises(ValueError, quorate.Client, endpoints)
