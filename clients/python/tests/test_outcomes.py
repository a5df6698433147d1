"""The ids of transactions, and how an unknown outcome is resolved."""

import pickle
import time
from collections.abc import Callable
from datetime import datetime, timezone
from functools import partial
from typing import Any
from unittest import TestCase, mock

from support import COMMITTED, Answer, Mock, Request, connect, error, post, run_async, unique

import quorate

LOST = error(422, "outcome-lost")


def write(tx: quorate.Transaction | quorate.AsyncTransaction) -> None:
    tx.redis().set("k", "v")


def unknown_id(test: TestCase, call: Callable[[], object]) -> str:
    with test.assertRaises(quorate.OutcomeUnknownError) as caught:
        call()
    return str(pickle.loads(pickle.dumps(caught.exception)).id)


class AgainstServer(TestCase):
    def setUp(self) -> None:
        self.key = unique()
        self.loses: str | None = None
        self.proxy = Mock(self, self.forward)
        self.client, self.other = connect(self, self.proxy.url), connect(self)

    def forward(self, request: Request) -> Answer:
        """Loses the request or the answer of the next commit."""
        loses, self.loses = (self.loses, None) if "id" in request.body else (None, self.loses)
        answer = None if loses == "request" else post(request.body, request.path)
        return answer if loses is None else LOST

    def add(self, tx: quorate.Transaction | quorate.AsyncTransaction) -> None:
        tx.redis().incrby(self.key, 1)

    def total(self) -> int:
        return int(self.other.transaction(lambda tx: tx.redis().get(self.key)) or 0)

    def test_each_later_call_with_the_id_learns_of_the_commit(self) -> None:
        callbacks: list[Callable[[quorate.Transaction], object]] = [
            self.add,
            lambda tx: tx.abort("sold out"),
            lambda tx: [][0],
            lambda tx: tx.redis().get(self.key),
            lambda tx: tx.redis().require("GET", self.key, equals=None),
            lambda tx: tx.redis().hincrby(self.key, "field", 1),
        ]
        self.assertRaises(quorate.AbortedError, self.client.transaction, callbacks[1], id=self.key)
        self.assertIsNone(self.client.transaction(callbacks[3], id=self.key))
        run_async(lambda client: client.transaction(self.add, id=self.key))
        for callback in callbacks:
            with self.assertRaises(quorate.AlreadyCommittedError) as caught:
                self.other.transaction(callback, id=self.key)
            self.assertEqual(self.key, caught.exception.id)
        self.assertEqual(1, self.total())

    def test_a_lost_answer_is_resolved_as_committed(self) -> None:
        for id in (None, self.key):
            self.loses = "answer"
            unknown = unknown_id(self, partial(self.client.transaction, self.add, id=id))
            self.assertEqual([True, True], [self.client.resolve(unknown) for _ in range(2)])
        self.assertTrue(run_async(lambda client: client.resolve(self.key)))
        self.assertEqual(2, self.total())

    def test_a_delayed_request_cannot_commit_after_the_answer_false(self) -> None:
        self.loses = "request"
        self.assertEqual(self.key, unknown_id(self, lambda: self.client.transaction(self.add, id=self.key)))
        delayed = self.proxy.requests[-1].body
        self.assertRaisesRegex(quorate.OutcomeUnknownError, "sent_at", self.other.resolve, self.key)
        self.assertRaises(quorate.OutcomeUnknownError, self.other.resolve, self.key, sent_at=0)
        self.assertFalse(self.client.resolve(self.key))
        self.assertFalse(self.other.resolve(self.key, sent_at=datetime.now(timezone.utc)))
        self.assertEqual((422, 0), (post(delayed)[0], self.total()))
        self.other.transaction(self.add, id=self.key)
        self.assertEqual((True, 1), (self.client.resolve(self.key), self.total()))

    def test_a_generated_id_is_resolved_by_its_request(self) -> None:
        def read_and_add(tx: quorate.Transaction) -> None:
            tx.redis().get(self.key)
            self.add(tx)

        ids = []
        for _ in range(2):
            self.loses = "request"
            ids.append(unknown_id(self, lambda: self.client.transaction(read_and_add)))
        self.assertRaises(quorate.OutcomeUnknownError, self.other.resolve, ids[0], sent_at=time.time())
        self.assertEqual(([True, False], 1), ([self.client.resolve(id) for id in ids], self.total()))


class AgainstMock(TestCase):
    def test_the_verdict_on_an_id_ends_the_doubt_about_an_earlier_attempt(self) -> None:
        stale = (422, {"error": {"code": "stale-epoch", "message": "", "epoch": 3}})
        member = Mock(self, [(502, b""), stale, (502, b""), error(422, "already-committed")])
        self.assertRaises(quorate.AlreadyCommittedError, connect(self, member.url).transaction, write, id="a")
        self.assertEqual([None, None, 3, 3], [one.body.get("epoch") for one in member.requests])
        self.assertEqual(2, len({one.body["id"] for one in member.requests}))

    def test_a_call_without_an_id_sends_nothing_that_release_5_lacks(self) -> None:
        member = Mock(self, [COMMITTED])
        client = connect(self, member.url)
        client.transaction(write)
        self.assertRaises(quorate.AbortedError, client.transaction, lambda tx: tx.abort("no"))
        self.assertEqual([{"id", "parts"}], [set(one.body) for one in member.requests])

    def test_an_abort_is_not_reported_if_an_earlier_commit_may_have_caused_it(self) -> None:
        client = connect(self, Mock(self, [error(429, "unavailable")]).url, timeout=0.01)
        self.assertEqual("a", unknown_id(self, lambda: client.transaction(lambda tx: tx.abort("no"), id="a")))

    def test_the_age_is_that_of_the_earliest_unresolved_call(self) -> None:
        member = Mock(self, lambda request: (200, {"committed": False}) if request.path.endswith("outcome") else LOST)
        client = connect(self, member.url)
        with mock.patch("time.time", return_value=time.time()) as now:
            for pauses in ([150, 150], [200, 200], [300]):
                for seconds in pauses:
                    unknown_id(self, lambda: client.transaction(write, id="a"))
                    now.return_value += seconds
                self.assertFalse(client.resolve("a"))
                self.assertAlmostEqual(1000 * sum(pauses), member.requests[-1].body["ageMs"], delta=1)

    def test_a_request_that_is_refused_or_forgotten_stays_unknown(self) -> None:
        member = Mock(self, [LOST, error(507, "no-space"), LOST])
        client = connect(self, member.url)
        id = unknown_id(self, lambda: client.transaction(write))
        self.assertEqual(id, unknown_id(self, lambda: client.resolve(id)))
        with mock.patch("time.time", return_value=time.time() + 540):
            self.assertRaisesRegex(quorate.OutcomeUnknownError, "Only the client", client.resolve, id)
        for limit, value in (("MAX_REMEMBERED", 1), ("MAX_REMEMBERED_BYTES", 200)):
            with mock.patch(f"quorate._outcomes.{limit}", value):
                older, newer = (unknown_id(self, lambda: client.transaction(write)) for _ in range(2))
            self.assertRaisesRegex(quorate.OutcomeUnknownError, "Only the client", client.resolve, older)
            self.assertRaisesRegex(quorate.OutcomeUnknownError, "message of outcome-lost", client.resolve, newer)

    def test_an_interrupted_commit_can_be_resolved(self) -> None:
        client = connect(self, Mock(self, [COMMITTED]).url)
        interrupt = mock.patch("quorate._io._Socket.receive", side_effect=KeyboardInterrupt)
        with interrupt, self.assertRaises(KeyboardInterrupt) as caught:
            client.transaction(write)
        assert isinstance(caught.exception.__cause__, quorate.OutcomeUnknownError)
        self.assertTrue(client.resolve(caught.exception.__cause__.id))

    def test_wrong_arguments_send_nothing(self) -> None:
        member = Mock(self, [COMMITTED])
        client = connect(self, member.url)
        ids: list[Any] = ["", "x" * 257, "quorate-1", 17]
        for id in ids:
            self.assertRaises((TypeError, ValueError), client.transaction, write, id=id)
        for sent_at in (datetime.now(), 1000 * time.time(), float("nan")):
            self.assertRaises(ValueError, client.resolve, "a", sent_at=sent_at)
        self.assertEqual([], member.requests)
