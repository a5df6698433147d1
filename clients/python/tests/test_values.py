"""Arguments and pending results, against a mock."""

import copy
import hashlib
import json
import pickle
from collections.abc import Callable
from decimal import Decimal
from typing import Any
from unittest import TestCase
from uuid import UUID

from support import COMMITTED, Mock, connect

import quorate


class Values(TestCase):
    def sent(self, callback: Callable[[quorate.Transaction], object], stored: Any = None) -> Any:
        """Returns the first part of the commit. Each read finds `stored`."""
        member = Mock(self, [(200, {"committed": True, "parts": [{"results": [stored]}]})])
        connect(self, member.url).transaction(callback)
        return member.requests[-1].body["parts"][0]

    def test_a_pending_result_cannot_pass_for_a_value(self) -> None:
        def misuse(tx: quorate.Transaction) -> quorate.Pending[int]:
            pending: Any = tx.redis().sadd("seen", "payment")
            uses: list[Callable[[Any], object]] = [
                *(bool, int, float, str, repr, bytes, hash, format, list, json.dumps, pickle.dumps, copy.deepcopy),
                *(lambda p: p == 0, lambda p: p != 0, lambda p: p > 0, lambda p: p + 1, lambda p: f"{[p]}"),
                *(lambda p: p in (0, 1), lambda p: p in {0, 1}, lambda p: json.dumps(p, default=vars)),
                lambda p: tx.etcd().put("k", p),
                lambda p: tx.etcd().put("k", {"n": p}),
                lambda p: tx.etcd().put("k", "v", lease=p),
                lambda p: tx.dynamodb().put("t", {"id": {"N": p}}),
            ]
            for use in uses:
                self.assertRaises((TypeError, quorate.QuorateError), use, pending)
            self.assertRaises(TypeError, bool, tx.etcd().delete("k"))
            return tx.redis().incrby("n", 1)

        member = Mock(self, [(200, {"committed": True, "parts": [{"results": [1, 7]}]})])
        pending = connect(self, member.url).transaction(misuse)
        self.assertEqual((7, "7", "Pending(7)", {pending}), (pending.value, str(pending), repr(pending), {pending}))
        self.assertNotIn(pending, ["sold out", None])
        self.assertRaises(TypeError, lambda: pending == 7)

    def test_a_pending_result_cannot_be_tested_for_none(self) -> None:
        def directly(tx: Any) -> None:
            if tx.redis().execute("SET", "k", "v", "NX") is None:
                tx.abort("seen")

        def in_variable(tx: Any) -> None:
            item = tx.redis().execute("LPOP", "k")
            if item is not None:
                tx.redis().incrby("n", 1)

        def in_assignment(tx: Any) -> None:
            if (item := tx.redis().execute("LPOP", "k")) is None:
                tx.abort(item)

        def optional(tx: Any, is_due: bool = True) -> None:
            added = tx.redis().sadd("s", "m") if is_due else None
            if added is not None:
                added = tx.redis().sadd("s", "n")
            if added is None:
                tx.abort("nothing")

        def wrapped(write: Callable[..., object], *args: object) -> None:
            if write(*args) is None:
                self.fail("The write has returned nothing.")

        for callback in (directly, in_variable, in_assignment, lambda tx: tx.redis().sadd("s", "m") is False):
            self.assertRaises(quorate.PendingResultError, self.sent, callback)
        self.assertEqual(2, len(self.sent(optional)["then"]))
        self.assertEqual(1, len(self.sent(lambda tx: wrapped(tx.redis().sadd, "s", "m"))["then"]))

    def test_the_text_of_values(self) -> None:
        values: list[quorate.Value] = [Decimal("1E+2"), Decimal("0.10"), UUID(int=1), {"ä": [Decimal("1.5"), None]}]
        self.assertEqual(
            [["RPUSH", "k", "100", "0.10", "00000000-0000-0000-0000-000000000001", '{"ä":["1.5",null]}']],
            self.sent(lambda tx: tx.redis().rpush("k", *values))["then"],
        )
        self.assertRaisesRegex(TypeError, "NaN", self.sent, lambda tx: tx.redis().set("k", float("nan")))

    def test_a_later_change_of_an_argument_or_a_read_value_has_no_effect(self) -> None:
        def publish(tx: quorate.Transaction) -> None:
            to = ["a"]
            tx.queues().publish_to_topic("news", "text", attributes={"to": to})
            to.append("b")

        def read(tx: quorate.Transaction) -> None:
            (tx.dynamodb().get("t", {"id": {"S": "1"}}) or {})["tags"]["SS"].append("b")
            self.assertEqual(item, tx.dynamodb().get("t", {"id": {"S": "1"}}))

        item = {"tags": {"SS": ["a"]}}
        self.assertEqual({"attributes": {"to": ["a"]}}, self.sent(publish)["then"][0][3])
        self.assertEqual([item], [condition["Item"] for condition in self.sent(read, item)["if"]])

    def test_the_condition_of_a_large_reply_has_its_hash(self) -> None:
        stored = "ä" * 140_000
        self.assertEqual(
            [{"read": ["GET", "k"], "sha256": hashlib.sha256(stored.encode()).hexdigest()}],
            self.sent(lambda tx: tx.redis().get("k"), stored)["if"],
        )

    def test_what_cannot_be_honored_raises(self) -> None:
        key = {"id": {"S": "1"}}
        calls: dict[str, Callable[[quorate.Transaction], object]] = {
            "changes with time": lambda tx: tx.redis().read("TTL", "k"),
            "whole attribute address": lambda tx: tx.dynamodb().get("t", key, ["address.city"]),
            "needs the primary key": lambda tx: tx.dynamodb().put("t", key, condition="attribute_exists(id)"),
            "key differs": lambda tx: tx.dynamodb().put("t", key, condition="a = b", key={"id": {"S": "2"}}),
            "need a condition": lambda tx: tx.dynamodb().delete("t", key, names={"#a": "a"}),
        }
        for message, call in calls.items():
            self.assertRaisesRegex(ValueError, message, self.sent, call, {"address": {"M": {}}})

    def test_the_caller_gets_the_exception_of_the_callback(self) -> None:
        client = connect(self, Mock(self, [COMMITTED]).url)
        self.assertRaises(StopIteration, client.transaction, lambda _: next(iter(())))
