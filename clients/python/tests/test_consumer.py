import asyncio
import sys
import threading
from collections.abc import Callable
from typing import Any
from unittest import TestCase, mock

from support import COMMITTED, TRACE, Answer, Mock, Request, connect, error, run_async, unique

import quorate


def record(offset: int) -> Any:
    return {
        "receipt": f"r{offset}",
        "acknowledge": {"if": [{"offset": offset}], "then": [["commit", offset + 1]]},
        "key": None,
        "value": "v",
        "headers": {"traceparent": TRACE},
        "topic": "t",
        "partition": 0,
        "offset": offset,
        "timestamp": 0,
    }


class AgainstMock(TestCase):
    def consume(self, batches: list[list[int]], outcomes: list[Answer], work: Callable[[], object] = list) -> list[str]:
        """Returns the consumer's requests. The mock stops the consumer when it has no further batch."""
        stop = threading.Event()
        self.calls: list[str] = []

        def answer(request: Request) -> Answer:
            route = request.path.split("/")[-1]
            if request.body.get("waitMs") == 0:  # It is a heartbeat.
                return 200, {"messages": []}
            if route == "transactions":
                self.calls.append(
                    f"commit {request.body['parts'][0]['if'][0]['offset']} {request.traceparent == TRACE}"
                )
                return outcomes.pop(0)
            self.calls.append(route)
            if route == "receive" and not batches:
                stop.set()
            messages = [record(offset) for offset in batches.pop(0)] if route == "receive" and batches else []
            return 200, {"cursor": "c", "messages": messages, "deadLetters": "dead"}

        connect(self, Mock(self, answer).url).consume_topic(
            "t", lambda *_: work(), group="g", stop=stop, max_attempts=2
        )
        return self.calls

    def test_a_stale_record_or_an_unknown_outcome_drops_the_batch(self) -> None:
        stale = {"error": {"code": "condition-failed", "message": ""}, "failed": [{"part": 0, "condition": 0}]}
        with self.assertLogs("quorate"):
            calls = self.consume([[0, 1], [2, 3]], [(409, stale), error(422, "outcome-lost")])
        self.assertEqual(["receive", "commit 0 True", "receive", "commit 2 True", "receive", "leave"], calls)

    def test_only_the_faults_of_a_record_count(self) -> None:
        full, invalid = error(507, "no-space"), error(400, "invalid")
        with self.assertLogs("quorate"):
            calls = self.consume([[0], [0], [0], [0]], [full, invalid, full, *[COMMITTED] * 4])
            self.assertNotIn("reject", calls)
            self.assertIn("reject", self.consume([[0], [0]], [invalid, invalid, COMMITTED]))

    def test_a_missing_right_ends_the_consumer(self) -> None:
        self.assertRaises(quorate.RefusedError, self.consume, [[0]], [error(403, "permission-denied")])
        self.assertEqual(["receive", "commit 0 True", "leave"], self.calls)

    def test_a_missing_table_ends_the_consumer(self) -> None:
        missing = (400, {"error": {"code": "invalid", "message": "", "missing": "table"}})
        with self.assertRaises(quorate.RefusedError) as refusal:
            self.consume([[0]], [missing])
        self.assertEqual(("table", ["receive", "commit 0 True", "leave"]), (refusal.exception.missing, self.calls))

    def test_a_hanging_handler_is_logged(self) -> None:
        logged = threading.Event()
        with mock.patch("quorate._consumer.SLOW_HANDLER", 0.01), mock.patch("quorate._consumer.log") as log:
            log.warning.side_effect = lambda *_: logged.set()
            self.consume([[4]], [COMMITTED], lambda: logged.wait(120))
        self.assertIn("offset 4 of partition 0 of the topic t", log.warning.call_args.args)

    def test_an_attempt_is_counted_before_the_handler_runs(self) -> None:
        message = {**record(7), "attempt": {"if": [], "then": [["attempt"]]}}
        member = Mock(self, [(200, {"committed": True, "messages": [message]})])
        self.assertRaises(SystemExit, connect(self, member.url).consume_topic, "t", lambda *_: sys.exit(), group="g")
        routes = [request.path.split("/")[-1] for request in member.requests if request.body.get("waitMs") != 0]
        self.assertEqual(["receive", "transactions", "leave", "transactions"], routes)


class Heartbeats(TestCase):
    """The mock has two records. Each answer has the number of its request as the cursor."""

    def setUp(self) -> None:
        self.stop, self.beats = threading.Event(), threading.Semaphore(0)
        self.member = Mock(self, self.answer)
        self.receives: list[Any] = []
        self.handled: list[int] = []
        self.knows_sessions = True
        for name, seconds in (("HEARTBEAT", 0.01), ("HEARTBEAT_TIMEOUT", 120)):
            patch = mock.patch(f"quorate._session.{name}", seconds)
            patch.start()
            self.addCleanup(patch.stop)

    def answer(self, request: Request) -> Answer:
        if not request.path.endswith("receive"):
            return COMMITTED
        if "sessionMs" in request.body and not self.knows_sessions:
            return error(400, "invalid")
        self.receives.append(request.body)
        if request.body["waitMs"] == 0:
            self.beats.release()
        elif self.handled:
            self.stop.set()
        return 200, {"cursor": str(len(self.receives)), "messages": [record(0), record(1)]}

    def wait_for_beats(self, message: quorate.TopicRecord, _: object) -> None:
        self.handled.append(message.offset)
        for _ in range(2):
            self.assertTrue(self.beats.acquire(timeout=60))

    def check(self, session: int | None) -> None:
        self.assertEqual([0, 1], self.handled)
        self.assertEqual([None, *map(str, range(1, len(self.receives)))], [one.get("cursor") for one in self.receives])
        kinds = {(one["max"], one["waitMs"], one.get("sessionMs")) for one in self.receives}
        self.assertEqual({(100, 1000, session), (1, 0, session)}, kinds)
        self.assertEqual("/v1/messages/leave", self.member.requests[-1].path)

    def test_a_slow_handler_keeps_its_partitions_and_its_records(self) -> None:
        connect(self, self.member.url).consume_topic("t", self.wait_for_beats, group="g", stop=self.stop)
        self.check(6000)

    def test_a_handler_may_block_the_event_loop(self) -> None:
        run_async(lambda one: one.consume_topic("t", self.wait_for_beats, group="g", stop=self.stop), self.member.url)
        self.check(6000)

    def test_a_server_of_release_5_gets_no_session_timeout(self) -> None:
        self.knows_sessions = False
        connect(self, self.member.url).consume_topic("t", self.wait_for_beats, group="g", stop=self.stop)
        self.check(None)

    def test_a_hanging_handler_gets_no_heartbeats(self) -> None:
        def hang(*_: object) -> None:
            self.stop.set()
            self.beats.acquire(timeout=0.1)

        with mock.patch("quorate._session.MAX_BUSY_TIME", 0):
            connect(self, self.member.url).consume_topic("t", hang, group="g", stop=self.stop)
        self.assertEqual([1000], [one["waitMs"] for one in self.receives])


class UnfinishedWork(TestCase):
    def test_a_late_write_ends_the_consumer(self) -> None:
        member, stop = Mock(self, [(200, {"committed": True, "messages": [record(7)]})]), threading.Event()
        runs: list[quorate.Transaction] = []

        def handle(_: quorate.Message, tx: quorate.Transaction) -> None:
            if runs:
                stop.set()
                self.assertRaises(quorate.QuorateError, lambda: runs[0].redis().set("k", "v"))
            runs.append(tx)

        with self.assertRaisesRegex(TypeError, "since offset 7 of partition 0"):
            connect(self, member.url).consume_topic("t", handle, group="g", stop=stop)
        self.assertEqual(1, sum(request.path == "/v1/transactions" for request in member.requests))

    def test_an_open_read_an_iterator_and_a_task_are_refused(self) -> None:
        asked, ended = threading.Event(), threading.Event()
        self.addCleanup(ended.set)

        def answer(_: Request) -> Answer:
            asked.set()
            ended.wait()
            return COMMITTED

        def read(tx: quorate.Transaction) -> None:
            threading.Thread(target=self.assertRaises, args=(quorate.QuorateError, tx.etcd().get, "k")).start()
            asked.wait()

        async def start_task() -> None:
            client.transaction(lambda _: asyncio.create_task(asyncio.sleep(0)).get_name())

        client = connect(self, Mock(self, answer).url)
        self.assertRaises(TypeError, client.transaction, read)
        self.assertRaises(TypeError, client.transaction, lambda tx: [map(tx.etcd().delete, "ab")])
        self.assertRaises(TypeError, asyncio.run, start_task())


class AgainstMockQueue(TestCase):
    def consume(self, values: list[str], deliveries: int, seconds: int = 0, is_stale: bool = False) -> None:
        """Each run of the handler takes `seconds`, and the queue hides a message for 30 s."""
        stop = threading.Event()
        self.visibilities: list[int | None] = []
        self.runs = self.rejections = 0
        now = [0]

        def answer(request: Request) -> Answer:
            if request.path.endswith("receive"):
                self.visibilities.append(request.body.get("visibilitySeconds"))
                if not values:
                    stop.set()
                    return 200, {"messages": []}
                message = {"receipt": unique(), "value": values.pop(0), "headers": {}, "queue": "q", "replyTo": "a"}
                fields = {"deliveries": deliveries, "visibilitySeconds": 30, "acknowledge": {"then": [["ack", "r"]]}}
                return 200, {"messages": [message | fields]}
            if is_stale:
                failed = [{"part": 0, "operation": 0}]
                return 409, {"error": {"code": "condition-failed", "message": ""}, "failed": failed}
            self.rejections += request.path.endswith("reject")
            return 200, {"committed": True, "deadLetters": "dead"}

        def handle(message: quorate.QueueMessage, _: quorate.Transaction) -> None:
            self.runs += message.reply_to == "a"
            now[0] += seconds
            if message.text() == "poison":
                raise ValueError("It is poison.")

        with (
            mock.patch("quorate._consumer.Stopwatch", return_value=mock.Mock(elapsed=lambda: now[0])),
            mock.patch("quorate._consumer.back_off"),
            mock.patch("quorate._consumer.log"),
            mock.patch("quorate._sources.log") as self.log,
        ):
            connect(self, Mock(self, answer).url).consume_queue("q", handle, stop=stop, max_attempts=3)

    def test_a_stale_message_extends_the_visibility_timeout_and_never_shortens_it(self) -> None:
        cases = [("good", 1, None), ("good", 40, 80), ("poison", 40, 80), ("good", 30000, 43200)]
        for value, seconds, expected in cases:
            self.consume([value], 3, seconds, is_stale=True)
            self.assertEqual([None, expected], self.visibilities)
            self.assertEqual(expected is not None, "lost a message" in str(self.log.warning.call_args))

    def test_earlier_deliveries_count_as_failures(self) -> None:
        for value, deliveries, runs in [("poison", 1, 3), ("poison", 2, 2), ("poison", 9, 1), ("good", 9, 1)]:
            self.consume([value], deliveries)
            self.assertEqual((runs, int(value == "poison")), (self.runs, self.rejections))

    def test_a_message_that_ten_consumers_did_not_finish_is_not_handled_again(self) -> None:
        for deliveries, expected in [(10, (1, 0)), (11, (0, 1))]:
            self.consume(["good"], deliveries)
            self.assertEqual(expected, (self.runs, self.rejections))

    def test_ten_dead_letters_in_a_row_end_the_consumer(self) -> None:
        with self.assertRaisesRegex(quorate.TooManyDeadLettersError, "It is poison"):
            self.consume(["poison", "good", *["poison"] * 11], 3)
        self.assertEqual(11, self.rejections)


class AgainstServer(TestCase):
    def setUp(self) -> None:
        self.client, self.key, self.stop = connect(self), unique(), threading.Event()
        self.messages: list[quorate.Message] = []

    def handle(self, message: quorate.Message, tx: quorate.Transaction) -> None:
        self.messages.append(message)
        tx.redis().rpush(self.key, message.value or "")
        if message.value == b"poison":
            raise ValueError("It is poison.")
        if message.value == b"\xff":
            self.stop.set()

    def check(self) -> None:
        self.assertEqual(["1", b"\xff"], self.client.transaction(lambda tx: tx.redis().read("LRANGE", self.key, 0, -1)))
        first = self.messages[0]
        self.assertEqual((1, b"x"), (first.json(), first.headers["h"]))
        self.assertEqual(TRACE[:36], (first.traceparent or "")[:36])

    def test_a_topic(self) -> None:
        def produce(tx: quorate.Transaction) -> None:
            for value in (b"1", b"poison", b"\xff"):
                tx.kafka().produce("python", key="k", value=value, headers={"h": "x"})

        self.client.transaction(produce, traceparent=TRACE)
        with self.assertLogs("quorate", "ERROR"):
            self.client.consume_topic("python", self.handle, group=self.key, stop=self.stop, max_attempts=2)
        self.check()
        self.assertEqual(3, self.client.transaction(lambda tx: tx.kafka().get_offset(self.key, "python", 0)))

        group, handled = unique(), len(self.messages)
        for _ in range(11):  # A fault of the setup is no crash.
            with self.assertRaises(quorate.RefusedError):
                self.client.consume_topic("python", lambda _, tx: tx.etcd("missing").get("k"), group=group)
        for _ in range(10):
            self.assertRaises(SystemExit, self.client.consume_topic, "python", lambda *_: sys.exit(), group=group)
        self.stop.clear()
        with self.assertLogs("quorate", "ERROR") as logs:
            self.client.consume_topic("python", self.handle, group=group, stop=self.stop, max_attempts=1)
        self.assertIn("in 10 deliveries", logs.output[0])
        self.assertEqual(b"poison", self.messages[handled].value)

    def test_a_queue(self) -> None:
        def publish(tx: quorate.Transaction) -> None:
            for value in (b"1", b"poison", b"\xff"):
                tx.queues().publish(
                    "", "python", value, headers={"h": "x", "n": 1}, message_id="m", expiration_ms=10**7
                )

        self.client.transaction(publish, traceparent=TRACE)
        with self.assertLogs("quorate", "ERROR"):
            self.client.consume_queue("python", self.handle, stop=self.stop, max_attempts=2)
        self.check()
