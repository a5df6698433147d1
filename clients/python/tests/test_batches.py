"""Consumers of batches, against a model of a topic or queue that can survive their crashes, and the real server."""

import asyncio
import contextlib
import itertools
import threading
from collections.abc import Callable, Sequence
from typing import Any
from unittest import TestCase, mock

from support import COMMITTED, connect, run_async, unique

import quorate


class Crash(BaseException):
    pass


class Model:
    """One partition or queue, whose messages are the numbers from 0. A commit applies its Redis operations."""

    def __init__(self, test: TestCase, count: int, is_topic: bool) -> None:
        self.test, self.is_topic = test, is_topic
        self.repeats_alone = not is_topic
        self.deliveries = dict.fromkeys(range(count), 0)
        self.applied: list[int] = []
        self.dead: list[int] = []
        self.commits = self.refusals = 0
        self.stop = threading.Event()

    def consume(self, work: Callable[[int, quorate.Transaction], object]) -> None:
        def handle(batch: Sequence[quorate.Message], tx: quorate.Transaction) -> None:
            for message in batch:
                work(message.json(), tx)
                tx.redis().rpush("applied", message.text())

        client = connect(self.test, "127.0.0.1")
        with (
            mock.patch("quorate._transport.Transport.post", self.post),
            mock.patch("quorate._consumer.back_off"),
            mock.patch("quorate._consumer.log"),
        ):
            for _ in range(50):
                with contextlib.suppress(Crash):
                    if self.is_topic:
                        client.consume_topic_batch("t", handle, group="g", stop=self.stop)
                    else:
                        client.consume_queue_batch("q", handle, stop=self.stop)
                    return
        self.test.fail("The consumer keeps crashing.")

    async def post(self, path: str, request: Any, **_: Any) -> Any:
        if path.endswith("receive"):
            if not self.deliveries:
                self.stop.set()
            numbers = list(self.deliveries)[: request["max"]]
            if self.repeats_alone:
                numbers = list(itertools.takewhile(lambda number: self.deliveries[number] == 0, numbers)) or numbers[:1]
            return 200, {"messages": [self.deliver(number) for number in numbers]}
        if path.endswith("reject"):
            self.dead.append(request["receipt"])
            del self.deliveries[request["receipt"]]
            return 200, {"deadLetters": "dead"}
        if path.endswith("transactions"):
            self.commit(request["parts"])
        return COMMITTED

    def deliver(self, number: int) -> Any:
        message = {"receipt": number, "value": str(number), "headers": {}}
        if not self.is_topic:
            self.deliveries[number] += 1
            acknowledge = {"then": [["ack", number]]}
            return message | {"queue": "q", "deliveries": self.deliveries[number], "acknowledge": acknowledge}
        return message | {
            "topic": "t",
            "partition": 0,
            "offset": number,
            "timestamp": 0,
            "deliveries": self.deliveries[number] + 1,
            "acknowledge": {"if": [number], "then": [["commit", number + 1]]},
            "attempt": {"if": [number], "then": [["attempt", number]]},
        }

    def commit(self, parts: Any) -> None:
        operations = [operation for part in parts for operation in part["then"]]
        if len(operations) > 128:
            self.refusals += 1
            raise quorate.RefusedError(413, "too-large", "The transaction has too many operations.")
        assert all(offset == min(self.deliveries) for part in parts for offset in part["if"])
        self.commits += 1
        for operation in operations:
            match operation:
                case ["RPUSH", _, number]:
                    self.applied.append(int(number))
                case ["attempt", number]:
                    self.deliveries[number] += 1
                case ["ack", number]:
                    del self.deliveries[number]
                case ["commit", following]:
                    self.deliveries = {number: n for number, n in self.deliveries.items() if number >= following}


class AgainstModel(TestCase):
    def check(self, failure: type[BaseException], poison: list[int]) -> None:
        def work(number: int, _: quorate.Transaction) -> None:
            if number in poison:
                raise failure

        for is_topic in (True, False):
            model = Model(self, 400, is_topic)
            model.consume(work)
            self.assertEqual(poison, model.dead)
            self.assertEqual([number for number in range(400) if number not in poison], model.applied)
            self.assertLess(model.commits, 40 if failure is ValueError else 300)

    def test_only_a_message_that_fails_alone_is_blamed(self) -> None:
        self.check(ValueError, [57, 58, 301])

    def test_only_a_message_that_causes_crashes_is_blamed_for_them(self) -> None:
        self.check(Crash, [57, 70])

    def test_messages_that_shared_the_deliveries_of_a_rejected_one_are_applied(self) -> None:
        model = Model(self, 3, is_topic=False)
        model.deliveries, model.repeats_alone = dict.fromkeys(range(3), 10), False  # As in release 5
        model.consume(lambda *_: None)
        self.assertEqual(([0], [1, 2]), (model.dead, model.applied))

    def test_the_size_adapts_to_a_limit_and_recovers(self) -> None:
        model = Model(self, 1500, is_topic=True)
        model.consume(lambda number, tx: [tx.redis().incrby(key, 1) for key in "abc" if number < 500])
        self.assertEqual((list(range(1500)), []), (model.applied, model.dead))
        self.assertLess(model.refusals, 6)
        self.assertLess(model.commits, 45)

    def test_a_fault_of_the_setup_or_the_program_blames_no_message(self) -> None:
        def meet_missing_table(*_: object) -> None:
            raise LookupError from quorate.RefusedError(400, "invalid", "The table does not exist.", "table")

        def nest(*_: object) -> None:
            connect(self, "127.0.0.1").transaction(lambda _: None)

        for work, error in (
            (meet_missing_table, LookupError),
            (nest, quorate.NestedTransactionError),
            (lambda _, tx: bool(tx.redis().sadd("s", "m")), quorate.PendingResultError),
        ):
            model = Model(self, 3, is_topic=True)
            self.assertRaises(error, model.consume, work)
            self.assertEqual([], model.dead)


class AgainstServer(TestCase):
    def setUp(self) -> None:
        self.client, self.key, self.stop = connect(self), unique(), threading.Event()
        self.batches = 0

    async def handle(self, batch: Sequence[quorate.Message], tx: quorate.AsyncTransaction) -> None:
        self.batches += 1
        total = int(await tx.redis().get(self.key) or 0)
        for message in batch:
            del message.headers["h"]  # The next run must have it again.
            if message.json() == 57:
                raise ValueError("It is poison.")
            total += 1
        tx.redis().set(self.key, total)
        if total == 119:
            self.stop.set()

    def check(self, consume: Callable[[quorate.AsyncClient], Any], place: str) -> None:
        with self.assertLogs("quorate", "WARNING") as logs:
            run_async(lambda client: asyncio.wait_for(consume(client), 120))
        self.assertEqual("119", self.client.transaction(lambda tx: tx.redis().get(self.key)))
        self.assertEqual([True, True], [place in line for line in logs.output])
        self.assertLess(self.batches, 20)

    def test_a_topic(self) -> None:
        first, *_ = self.client.transaction(
            lambda tx: [tx.kafka().produce("events", value=n, headers={"h": "x"}) for n in range(120)]
        )
        offset = first.value.offset
        self.client.transaction(lambda tx: tx.kafka().commit_offset(self.key, "events", 0, next_offset=offset))
        self.check(
            lambda one: one.consume_topic_batch("events", self.handle, group=self.key, stop=self.stop, max_attempts=1),
            f"offset {offset + 57} of partition 0 of the topic events",
        )

    def test_a_queue(self) -> None:
        self.client.transaction(
            lambda tx: [tx.queues().publish("", "python", n, headers={"h": "x"}, message_id=str(n)) for n in range(120)]
        )
        self.check(
            lambda one: one.consume_queue_batch("python", self.handle, stop=self.stop, max_attempts=1),
            "the id 57 in the queue python",
        )
