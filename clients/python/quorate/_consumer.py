"""Applies each message of a topic or a queue in a transaction that also acknowledges it."""

import contextlib
import logging
import math
import threading
import uuid
from collections.abc import Callable
from typing import Generic, TypeVar

from ._errors import (
    CertificateError,
    OutcomeUnknownError,
    QuorateError,
    RefusedError,
    TooManyDeadLettersError,
    UnavailableError,
)
from ._messages import Message
from ._transaction import CallbackTypeError, StaleMessageError, Transaction, run_transaction
from ._transport import Stopwatch, Transport, back_off
from ._values import Json

M = TypeVar("M", bound=Message)

HEARTBEAT = 5.0  # A consumer keeps its partitions only while it receives.
LEAVE_TIMEOUT = 5.0
MIN_DELIVERY_LIMIT = 10  # Restarts and outages also deliver a message again.
MAX_REASON = 1000
MAX_VISIBILITY = 12 * 60 * 60

log = logging.getLogger("quorate")


class Consumer(Generic[M]):
    def __init__(
        self,
        transport: Transport,
        source: dict[str, Json],
        parse: Callable[[Json], M],
        handler: Callable[[M, Transaction], object],
        stop: threading.Event | None,
        max_attempts: int,
        max_consecutive_dead_letters: int,
    ) -> None:
        if max_attempts < 1 or max_consecutive_dead_letters < 1:
            raise ValueError("max_attempts and max_consecutive_dead_letters must be at least 1.")
        self._max_dead_letters, self._consecutive_dead_letters = max_consecutive_dead_letters, 0
        self._transport, self._parse, self._handler, self._max_attempts = transport, parse, handler, max_attempts
        self._source = source | {"consumer": str(uuid.uuid4()), "waitMs": 1000}
        self._stop = stop or threading.Event()
        self._unfinished: str | None = None
        self._begun_partitions: set[int] = set()
        self._since_receive = Stopwatch()
        # A record can arrive again between its attempts, so each partition keeps an offset and its failures.
        self._failures: dict[int | None, tuple[Json, int]] = {}

    def run(self) -> None:
        outages = 0
        try:
            while not self._is_stopped():
                try:
                    _, answer = self._transport.post(
                        "/v1/messages/receive", self._source, expects="messages", gives_up=self._is_stopped
                    )
                    self._since_receive = Stopwatch()
                    if answer.get("cursor") is not None:
                        self._source["cursor"] = answer["cursor"]
                    for received in answer["messages"]:
                        if self._is_stopped() or not self._settle(received) or self._must_receive():
                            break
                    outages = 0
                except QuorateError as error:
                    if not _is_outage(error):
                        raise
                    outages += 1
                    self._wait_for_cluster(error, outages)
            self._check_finished()
        finally:
            with contextlib.suppress(QuorateError):  # The partitions then move after a timeout.
                self._transport.post(
                    "/v1/messages/leave", self._source, expects=None, timeout=LEAVE_TIMEOUT, gives_up=lambda: True
                )

    def _is_stopped(self) -> bool:
        return self._unfinished is not None or self._stop.is_set()

    def _note_late_use(self, received: Json) -> None:
        self._unfinished = self._unfinished or (
            f"offset {received['offset']} of partition {received['partition']}"
            if "topic" in received
            else f"the id {received.get('messageId')}"
        )

    def _check_finished(self) -> None:
        if self._unfinished is not None:
            raise CallbackTypeError(
                "The handler used its transaction after it had returned. It must wait for all of its work. Check the "
                f"writes of the messages since {self._unfinished}."
            )

    def _must_receive(self) -> bool:
        return "topic" in self._source and self._since_receive.elapsed() >= HEARTBEAT

    def _gives_up(self) -> bool:
        return self._is_stopped() or self._must_receive()

    def _settle(self, received: Json) -> bool:
        """Applies or rejects a message. Returns False if the consumer must receive again."""
        if (earlier := received.get("deliveries", 1) - 1) >= max(MIN_DELIVERY_LIMIT, self._max_attempts):
            reason = f"No consumer finished the message in {earlier} deliveries. It may make them crash."
            return self._reject(received, QuorateError(reason))
        if not self._count_attempt(received):
            return False
        message = self._parse(received)
        partition, identity = received.get("partition"), received.get("offset", received["receipt"])
        outages = 0
        while True:
            try:
                run_transaction(
                    self._transport,
                    lambda transaction: self._handle(message, transaction),
                    message.traceparent,
                    (self._source["keyspace"], received["acknowledge"]),
                    self._gives_up,
                    lambda: self._note_late_use(received),
                )
                self._consecutive_dead_letters = 0
                return True
            except StaleMessageError:
                self._extend_visibility(received)
                return False
            except Exception as error:
                if isinstance(error, OutcomeUnknownError) or _is_fatal(error):
                    raise
                if _is_outage(error):
                    outages += 1
                    self._wait_for_cluster(error, outages)
                else:
                    last, failures = self._failures.get(partition, (None, 0))
                    failures = failures + 1 if last == identity else received.get("deliveries", 1)
                    self._failures[partition] = identity, failures
                    log.warning("A message failed in attempt %d of %d.", failures, self._max_attempts, exc_info=error)
                    if failures >= self._max_attempts:
                        return self._reject(received, error)
                    back_off(failures, first=0.2)
            if self._gives_up():
                return False

    def _handle(self, message: M, transaction: Transaction) -> object:
        result = self._handler(message, transaction)
        self._check_finished()
        return result

    def _count_attempt(self, received: Json) -> bool:
        """Counts only the first record of a partition, because one that has killed a consumer comes first."""
        if "attempt" in received and received["partition"] not in self._begun_partitions:
            try:
                run_transaction(self._transport, lambda _: None, None, (self._source["keyspace"], received["attempt"]))
            except StaleMessageError:
                return False
            self._begun_partitions.add(received["partition"])
        return True

    def _extend_visibility(self, stale: Json) -> None:
        """Keeps slow consumers from taking a message from each other forever."""
        held = self._since_receive.elapsed()
        hidden = stale.get("visibilitySeconds", self._source.get("visibilitySeconds", 1))
        if "queue" in self._source and 2 * held > hidden:  # A purge also makes it stale, and must not shorten the time.
            seconds = self._source["visibilitySeconds"] = min(math.ceil(2 * held), MAX_VISIBILITY)
            log.warning("The consumer lost a message after %.1f s, and now hides messages for %d s.", held, seconds)

    def _reject(self, received: Json, error: Exception) -> bool:
        reason = f"{type(error).__name__}: {error}"[:MAX_REASON].encode(errors="replace").decode()
        request = {"keyspace": self._source["keyspace"], "receipt": received["receipt"], "reason": reason}
        status, answer = self._transport.post("/v1/messages/reject", request, expects="deadLetters")
        if status != 200:
            self._extend_visibility(received)
            return False
        log.error("The message was moved to %s: %s", answer["deadLetters"], reason)
        self._consecutive_dead_letters += 1
        if self._consecutive_dead_letters >= self._max_dead_letters:
            raise TooManyDeadLettersError(
                f"The consumer has stopped, because it moved {self._consecutive_dead_letters} messages in a row to the "
                f"dead letters. Check the handler and what it writes to. The last reason was: {reason}"
            ) from error
        return True

    def _wait_for_cluster(self, error: Exception, outages: int) -> None:
        if not self._is_stopped():
            log.warning("The consumer will try again: %s", error)
            back_off(outages, first=0.2)


def _is_outage(error: Exception) -> bool:
    return isinstance(error, UnavailableError | OutcomeUnknownError) or (
        isinstance(error, RefusedError) and error.status == 507
    )


def _is_fatal(error: Exception) -> bool:
    """True if every message would fail in the same way."""
    if isinstance(error, RefusedError):
        return error.status != 507 and error.code not in ("invalid", "too-large")
    return isinstance(error, CertificateError | CallbackTypeError)
