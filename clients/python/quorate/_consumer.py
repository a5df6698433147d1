"""Applies each batch of a topic or a queue in a transaction that also acknowledges it. A batch may be one message."""

import asyncio
import contextlib
import itertools
import os
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from ._errors import (
    CallbackTypeError,
    CertificateError,
    ConcurrentUseError,
    ConflictError,
    EndpointError,
    NestedTransactionError,
    OutcomeUnknownError,
    PendingResultError,
    QuorateError,
    RefusedError,
    StaleMessageError,
    TooManyDeadLettersError,
    UnavailableError,
)
from ._outcomes import Commits
from ._session import Session
from ._sources import Source, deliveries_of, first_of_each_partition
from ._transaction import BaseTransaction, run_transaction
from ._transport import Stopwatch, Transport, back_off, log
from ._values import Json

MIN_DELIVERY_LIMIT = 10  # Restarts and outages also deliver a message again.
MAX_REASON = 1000
MAX_BATCH_SIZE = 1000  # A receive returns no more.
GROWTH_INTERVAL = 8  # A batch size that has been halved doubles after this many full batches.
SLOW_HANDLER = 30.0


@dataclass(frozen=True)
class Options:
    stop: threading.Event | asyncio.Event | None
    max_batch_size: int
    max_attempts: int
    max_consecutive_dead_letters: int

    def __post_init__(self) -> None:
        if self.max_attempts < 1 or self.max_consecutive_dead_letters < 1:
            raise ValueError("max_attempts and max_consecutive_dead_letters must be at least 1.")
        if not 1 <= self.max_batch_size <= MAX_BATCH_SIZE:
            raise ValueError(f"max_batch_size must be between 1 and {MAX_BATCH_SIZE}.")


class Consumer:
    def __init__(
        self,
        transport: Transport,
        kind: type[BaseTransaction],
        source: Source,
        handler: Callable[[Any, Any], object],
        options: Options,
    ) -> None:
        self._transport, self._kind, self._source = transport, kind, source
        self._handler, self._options = handler, options
        self._session = Session(transport, source)
        self._batch_size, self._full_batches = options.max_batch_size, 0
        self._consecutive_dead_letters = 0
        self._unfinished: str | None = None
        self._begun_partitions: set[int] = set()
        self._since_receive = Stopwatch()
        self._in_handler: tuple[list[Json], Stopwatch] | None = None
        self._exited_on: list[Json] = []
        # A record can arrive again between its attempts, so each partition keeps an offset and its failures.
        self._failures: dict[int | None, tuple[Json, int]] = {}

    async def run(self) -> None:
        ended = threading.Event()
        threading.Thread(target=self._report_slow_handler, args=(ended,), name="quorate-watch", daemon=True).start()
        outages, process = 0, os.getpid()
        try:
            self._session.start()
            while not self._is_stopped():
                try:
                    await self._settle_all(await self._receive())
                    outages = 0
                except QuorateError as error:
                    if isinstance(error.__cause__, asyncio.CancelledError):
                        raise error.__cause__ from None  # The acknowledgement has the same outcome as the writes.
                    if not _is_outage(error):
                        raise
                    outages += 1
                    await self._wait_for_cluster(error, outages)
            self._check_finished()
        finally:
            ended.set()
            if os.getpid() == process:  # A process that the handler has forked is no member of the group.
                await self._leave()

    async def _receive(self) -> list[Json]:
        messages = await self._session.receive(self._source.receive_size(self._batch_size), self._is_stopped)
        self._since_receive = Stopwatch()
        self._source.note_received(messages, self._options.max_batch_size)
        return messages

    async def _leave(self) -> None:
        with contextlib.suppress(QuorateError, StaleMessageError):  # The partitions then move after a timeout.
            await self._session.leave()
            # Leaving clears the count of crashes, but a handler that exits the process is one.
            for received in first_of_each_partition(self._exited_on):
                if attempt := received.get("attempt"):
                    await self._commit(attempt | {"then": attempt["then"] * deliveries_of(received)})

    def _is_stopped(self) -> bool:
        return self._unfinished is not None or (self._options.stop is not None and self._options.stop.is_set())

    async def _settle_all(self, messages: list[Json]) -> None:
        count = len(messages)
        while messages and not self._is_stopped():
            trusted = itertools.takewhile(lambda one: not self._source.is_suspect(one), messages[: self._batch_size])
            batch = list(trusted) or messages[:1]
            self._session.begin_work()
            # A queue repeats a message alone. In release 5, those behind it share its deliveries.
            has_own_deliveries = self._source.has_partitions or len(messages) == count
            try:
                del messages[: await self._settle(batch, has_own_deliveries)]
            except StaleMessageError:
                self._source.note_stale(batch[0], self._since_receive.elapsed())
                return

    async def _settle(self, batch: list[Json], has_own_deliveries: bool) -> int:
        """Applies or rejects messages, and returns their number. After a failure, that is 0."""
        if has_own_deliveries and deliveries_of(batch[0]) > max(MIN_DELIVERY_LIMIT, self._options.max_attempts):
            reason = f"No consumer finished the message in {deliveries_of(batch[0]) - 1} deliveries."
            await self._reject(batch[0], QuorateError(f"{reason} It may make them crash."))
            return 1
        await self._count_attempts(batch)
        for outages in itertools.count(1):
            try:
                await self._apply(batch)
                self._note_success(batch)
                return len(batch)
            except Exception as error:
                causes = list(_causes(error))
                if isinstance(error, StaleMessageError | OutcomeUnknownError) or any(map(_is_fatal, causes)):
                    raise
                if not any(map(_is_outage, causes)) or (len(batch) > 1 and isinstance(error, ConflictError)):
                    return await self._note_failure(batch, error)
                await self._wait_for_cluster(error, outages)
            if self._is_stopped():
                break
        return 0

    async def _count_attempts(self, batch: list[Json]) -> None:
        """Counts only the first record of a partition, because one that has killed a consumer comes first."""
        for received in first_of_each_partition(batch):
            if "attempt" in received and received["partition"] not in self._begun_partitions:
                await self._commit(received["attempt"])
                self._begun_partitions.add(received["partition"])

    async def _commit(self, part: Json) -> None:
        await run_transaction(self._transport, self._kind, lambda _: None, None, Commits(), (self._keyspace, part))

    @property
    def _keyspace(self) -> str:
        return str(self._source.request["keyspace"])

    async def _apply(self, batch: list[Json]) -> None:
        def handle(transaction: BaseTransaction) -> object:
            # Each run gets its own messages, because a handler may change them.
            return self._handler([self._source.parse(received) for received in batch], transaction)

        @contextlib.contextmanager
        def watch() -> Iterator[None]:
            self._in_handler = batch, Stopwatch()
            try:
                yield
            except SystemExit:
                self._exited_on = batch
                raise
            finally:
                self._in_handler = None
            self._check_finished()

        def note_late_use() -> None:
            self._unfinished = self._unfinished or self._source.describe(batch[0])

        await run_transaction(
            self._transport,
            self._kind,
            handle,
            self._source.parse(batch[0]).traceparent if len(batch) == 1 else None,
            Commits(),
            (self._keyspace, self._source.acknowledgement(batch)),
            self._is_stopped,
            note_late_use,
            watch,
        )

    def _check_finished(self) -> None:
        if self._unfinished is not None:
            raise CallbackTypeError(
                "The handler used its transaction after it had returned. It must wait for all of its work. Check the "
                f"writes of the messages since {self._unfinished}."
            )

    def _report_slow_handler(self, ended: threading.Event) -> None:
        while not ended.wait(SLOW_HANDLER):
            if (running := self._in_handler) is not None and (seconds := running[1].elapsed()) >= SLOW_HANDLER:
                log.warning("The handler has been running for %d s (%s).", seconds, self._describe(running[0]))

    def _describe(self, batch: list[Json]) -> str:
        first = self._source.describe(batch[0])
        return first if len(batch) == 1 else f"{len(batch)} messages, beginning with {first}"

    def _note_success(self, batch: list[Json]) -> None:
        self._consecutive_dead_letters = 0
        self._full_batches += len(batch) == self._batch_size
        if self._full_batches == GROWTH_INTERVAL:
            self._resize(2 * self._batch_size)

    def _resize(self, size: int) -> None:
        self._batch_size, self._full_batches = min(size, self._options.max_batch_size), 0

    async def _note_failure(self, batch: list[Json], error: Exception) -> int:
        """Returns 1 if it has rejected the message."""
        if len(batch) > 1:
            log.info("A batch failed and will be halved (%s): %s", self._describe(batch), error)
            self._resize(len(batch) // 2)
            return 0
        [received], limit = batch, self._options.max_attempts
        partition, identity = received.get("partition"), received.get("offset", received["receipt"])
        last, failures = self._failures.get(partition, (None, 0))
        failures = failures + 1 if last == identity else deliveries_of(received)
        self._failures[partition] = identity, failures
        log.warning(
            "A message failed in attempt %d of %d (%s).", failures, limit, self._describe(batch), exc_info=error
        )
        if failures < limit:
            self._resize(1)
            await back_off(self._transport.io, failures, first=0.2)
            return 0
        await self._reject(received, error)
        self._resize(self._options.max_batch_size)
        return 1

    async def _reject(self, received: Json, error: Exception) -> None:
        reason = f"{type(error).__name__}: {error}"[:MAX_REASON].encode(errors="replace").decode()
        request = {"keyspace": self._keyspace, "receipt": received["receipt"], "reason": reason}
        status, answer = await self._transport.post("/v1/messages/reject", request, expects="deadLetters")
        if status != 200:
            raise StaleMessageError
        log.error("A message was moved to %s (%s): %s", answer["deadLetters"], self._source.describe(received), reason)
        self._consecutive_dead_letters += 1
        if self._consecutive_dead_letters >= self._options.max_consecutive_dead_letters:
            raise TooManyDeadLettersError(
                f"The consumer has stopped, because it moved {self._consecutive_dead_letters} messages in a row to the "
                f"dead letters. Check the handler and what it writes to. The last reason was: {reason}"
            ) from error

    async def _wait_for_cluster(self, error: Exception, outages: int) -> None:
        if not self._is_stopped():
            log.warning("The consumer of %s will try again: %s", self._source.name, error)
            await back_off(self._transport.io, outages, first=0.2)


def _causes(error: BaseException, depth: int = 10) -> Iterator[BaseException]:
    """Returns the error and those that a handler or a task group has wrapped in it."""
    yield error
    for inner in (error.__cause__, *(error.args[1] if type(error).__name__ == "ExceptionGroup" else ())):
        if inner is not None and depth > 0:
            yield from _causes(inner, depth - 1)


def _is_outage(error: BaseException) -> bool:
    return isinstance(error, UnavailableError | OutcomeUnknownError) or (
        isinstance(error, RefusedError) and error.status == 507
    )


def _is_fatal(error: BaseException) -> bool:
    """True for a fault of the setup or of the program, for which no message is to blame."""
    if isinstance(error, RefusedError):
        return error.missing is not None or (error.status != 507 and error.code not in ("invalid", "too-large"))
    misuse = CallbackTypeError | ConcurrentUseError | NestedTransactionError | PendingResultError
    return isinstance(error, misuse | CertificateError | EndpointError)
