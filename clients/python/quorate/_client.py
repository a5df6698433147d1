import asyncio
import base64
import contextlib
import os
import ssl
import threading
import weakref
from collections.abc import Awaitable, Callable, Iterator, Sequence
from datetime import datetime
from typing import Any, TypeVar, overload

from ._consumer import Consumer, Options
from ._errors import OutcomeUnknownError
from ._io import AsyncIo, BlockingIo, Io, finish
from ._messages import QueueMessage, TopicRecord
from ._outcomes import Commits, Outcomes
from ._run import check_not_nested
from ._sources import Queue, Source, Topic
from ._transaction import AsyncTransaction, BaseTransaction, Transaction, run_transaction
from ._transport import Transport

T = TypeVar("T")

# The tasks whose cancellation has become an unknown outcome, with their number of requests to cancel at that time.
_cancelled: weakref.WeakKeyDictionary[asyncio.Task[Any], int] = weakref.WeakKeyDictionary()


class _BaseClient:
    _IO: Io
    _TRANSACTION: type[BaseTransaction]

    def __init__(
        self,
        endpoints: str | Sequence[str],
        *,
        user: str | None = None,
        password: str | None = None,
        token: str | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        cert_file: str | os.PathLike[str] | None = None,
        key_file: str | os.PathLike[str] | None = None,
        timeout: float = 30,
    ) -> None:
        """Creates a client without connecting.

        Args:
            endpoints: The client URLs of the members, in a list or separated by commas.
            user: The user to log in as, with `password`.
            token: A bearer token, in place of a user.
            ca_file: The PEM file of the CAs to trust, in place of the system's.
            cert_file: The PEM file of the client certificate. Its key is in this file or in `key_file`.
            timeout: The seconds for all attempts of a request, and for all runs of a callback that has conflicts.
                A request ends after 9 minutes at the latest.
        """
        if (user is None) != (password is None) or (user is not None and token is not None):
            raise ValueError("Pass either a user and a password, or a token.")
        if (user is not None and ":" in user) or (token is not None and not (token.isascii() and token.isprintable())):
            raise ValueError("A user name cannot have a colon, and a token must be one line of ASCII text.")
        if key_file is not None and cert_file is None:
            raise ValueError("key_file needs cert_file.")
        authorization = None if token is None else f"Bearer {token}"
        if user is not None:
            authorization = "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()
        tls = None
        if ca_file is not None or cert_file is not None:
            tls = ssl.create_default_context(cafile=ca_file)
            if cert_file is not None:
                tls.load_cert_chain(cert_file, key_file)
        self._transport = Transport(self._IO, endpoints, authorization, tls, timeout)
        self._outcomes = Outcomes(self._transport)

    async def _transact(
        self, callback: Callable[[Any], Any], id: str | None, traceparent: str | None, independent: bool
    ) -> Any:
        check_not_nested(independent)
        commits = Commits(self._outcomes, id)
        return await commits.conclude(
            run_transaction(self._transport, self._TRANSACTION, callback, traceparent, commits)
        )

    async def _consume(
        self, source: Source, handler: Callable[[Any, Any], object], options: Options, independent: bool
    ) -> None:
        check_not_nested(independent)
        await Consumer(self._transport, self._TRANSACTION, source, handler, options).run()


class Client(_BaseClient):
    """A client of one cluster. It keeps its connections open. Threads and forked processes can share it."""

    _IO = BlockingIo()
    _TRANSACTION = Transaction

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the idle connections."""
        self._transport.close()

    def transaction(
        self,
        callback: Callable[[Transaction], T],
        *,
        id: str | None = None,
        traceparent: str | None = None,
        independent: bool = False,
    ) -> T:
        """Runs the callback, commits all its writes or none, and returns its result.

        The callback runs again if another client changes what it has read, so it must have no other effects.
        Within 10 minutes, at most one call with the same `id` commits, and the others raise `AlreadyCommittedError`.
        `traceparent` is a W3C trace context, which continues into the transaction's records and messages.
        Inside another callback, the call raises unless it is `independent`. It then commits by itself, in each run.
        """
        result: T = finish(self._transact(callback, id, traceparent, independent))
        return result

    def resolve(self, id: str, *, sent_at: datetime | float | None = None) -> bool:
        """Returns whether the transaction with this id has committed, or raises `OutcomeUnknownError` again.

        After False, no earlier request with the id can commit. For an id that the client has generated, it sends the
        request again, which may complete the commit. For the id of another client, pass the time of its first call as
        `sent_at`.
        """
        return finish(self._outcomes.resolve(id, sent_at))

    def consume_topic(
        self,
        topic: str,
        handler: Callable[[TopicRecord, Transaction], object],
        *,
        group: str,
        keyspace: str = "kafka",
        stop: threading.Event | None = None,
        max_attempts: int = 5,
        max_consecutive_dead_letters: int = 10,
        independent: bool = False,
    ) -> None:
        """Applies each record exactly once, until `stop` is set. The consumers of a group share the partitions.

        The handler's writes and the record's offset commit together. A record that fails `max_attempts` times moves to
        the dead letters. The call raises after `max_consecutive_dead_letters` such records in a row, or if a login, a
        right, a keyspace, a topic, a table or a queue is missing.
        """
        options = Options(stop, 1, max_attempts, max_consecutive_dead_letters)
        finish(self._consume(Topic(keyspace, topic, group), _singly(handler), options, independent))

    def consume_topic_batch(
        self,
        topic: str,
        handler: Callable[[list[TopicRecord], Transaction], object],
        *,
        group: str,
        keyspace: str = "kafka",
        max_batch_size: int = 100,
        stop: threading.Event | None = None,
        max_attempts: int = 5,
        max_consecutive_dead_letters: int = 10,
        independent: bool = False,
    ) -> None:
        """Works as `consume_topic`, but applies up to `max_batch_size` records in one transaction.

        A batch that fails or exceeds a limit is halved. Only a record that fails alone moves to the dead letters.
        """
        options = Options(stop, max_batch_size, max_attempts, max_consecutive_dead_letters)
        finish(self._consume(Topic(keyspace, topic, group), handler, options, independent))

    def consume_queue(
        self,
        queue: str,
        handler: Callable[[QueueMessage, Transaction], object],
        *,
        keyspace: str = "amqp",
        vhost: str | None = None,
        visibility_seconds: int | None = None,
        stop: threading.Event | None = None,
        max_attempts: int = 5,
        max_consecutive_dead_letters: int = 10,
        independent: bool = False,
    ) -> None:
        """Applies each message exactly once, as `consume_topic` does for records.

        A message that is not applied within `visibility_seconds` is delivered again. The default is the queue's own
        visibility timeout, or 30. The consumer extends this time if the handler turns out to need more.
        """
        options = Options(stop, 1, max_attempts, max_consecutive_dead_letters)
        finish(self._consume(Queue(keyspace, queue, vhost, visibility_seconds), _singly(handler), options, independent))

    def consume_queue_batch(
        self,
        queue: str,
        handler: Callable[[list[QueueMessage], Transaction], object],
        *,
        keyspace: str = "amqp",
        vhost: str | None = None,
        visibility_seconds: int | None = None,
        max_batch_size: int = 100,
        stop: threading.Event | None = None,
        max_attempts: int = 5,
        max_consecutive_dead_letters: int = 10,
        independent: bool = False,
    ) -> None:
        """Works as `consume_queue`, but applies up to `max_batch_size` messages in one transaction.

        A batch that fails or exceeds a limit is halved. Each acknowledgement counts toward the limit of operations.
        """
        options = Options(stop, max_batch_size, max_attempts, max_consecutive_dead_letters)
        finish(self._consume(Queue(keyspace, queue, vhost, visibility_seconds), handler, options, independent))


class AsyncClient(_BaseClient):
    """A `Client` for asyncio. Its callbacks and handlers can be async functions, and tasks can share it."""

    _IO = AsyncIo()
    _TRANSACTION = AsyncTransaction

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the idle connections of the running event loop."""
        self._transport.close()
        await asyncio.sleep(0)  # The loop closes the sockets in its next iteration.

    @overload
    async def transaction(
        self,
        callback: Callable[[AsyncTransaction], Awaitable[T]],
        *,
        id: str | None = None,
        traceparent: str | None = None,
        independent: bool = False,
    ) -> T: ...

    @overload
    async def transaction(
        self,
        callback: Callable[[AsyncTransaction], T],
        *,
        id: str | None = None,
        traceparent: str | None = None,
        independent: bool = False,
    ) -> T: ...

    async def transaction(
        self,
        callback: Callable[[AsyncTransaction], Any],
        *,
        id: str | None = None,
        traceparent: str | None = None,
        independent: bool = False,
    ) -> Any:
        """Works as `Client.transaction`.

        A cancellation after the commit was sent raises `OutcomeUnknownError`, whose cause is the `CancelledError`.
        """
        with _keeping_cancellation():
            return await self._transact(callback, id, traceparent, independent)

    async def resolve(self, id: str, *, sent_at: datetime | float | None = None) -> bool:
        """Works as `Client.resolve`."""
        return await self._outcomes.resolve(id, sent_at)

    async def consume_topic(
        self,
        topic: str,
        handler: Callable[[TopicRecord, AsyncTransaction], object],
        *,
        group: str,
        keyspace: str = "kafka",
        stop: asyncio.Event | threading.Event | None = None,
        max_attempts: int = 5,
        max_consecutive_dead_letters: int = 10,
        independent: bool = False,
    ) -> None:
        """Works as `Client.consume_topic`. A cancellation also ends it."""
        options = Options(stop, 1, max_attempts, max_consecutive_dead_letters)
        await self._consume(Topic(keyspace, topic, group), _singly(handler), options, independent)

    async def consume_topic_batch(
        self,
        topic: str,
        handler: Callable[[list[TopicRecord], AsyncTransaction], object],
        *,
        group: str,
        keyspace: str = "kafka",
        max_batch_size: int = 100,
        stop: asyncio.Event | threading.Event | None = None,
        max_attempts: int = 5,
        max_consecutive_dead_letters: int = 10,
        independent: bool = False,
    ) -> None:
        """Works as `Client.consume_topic_batch`. A cancellation also ends it."""
        options = Options(stop, max_batch_size, max_attempts, max_consecutive_dead_letters)
        await self._consume(Topic(keyspace, topic, group), handler, options, independent)

    async def consume_queue(
        self,
        queue: str,
        handler: Callable[[QueueMessage, AsyncTransaction], object],
        *,
        keyspace: str = "amqp",
        vhost: str | None = None,
        visibility_seconds: int | None = None,
        stop: asyncio.Event | threading.Event | None = None,
        max_attempts: int = 5,
        max_consecutive_dead_letters: int = 10,
        independent: bool = False,
    ) -> None:
        """Works as `Client.consume_queue`. A cancellation also ends it."""
        options = Options(stop, 1, max_attempts, max_consecutive_dead_letters)
        await self._consume(Queue(keyspace, queue, vhost, visibility_seconds), _singly(handler), options, independent)

    async def consume_queue_batch(
        self,
        queue: str,
        handler: Callable[[list[QueueMessage], AsyncTransaction], object],
        *,
        keyspace: str = "amqp",
        vhost: str | None = None,
        visibility_seconds: int | None = None,
        max_batch_size: int = 100,
        stop: asyncio.Event | threading.Event | None = None,
        max_attempts: int = 5,
        max_consecutive_dead_letters: int = 10,
        independent: bool = False,
    ) -> None:
        """Works as `Client.consume_queue_batch`. A cancellation also ends it."""
        options = Options(stop, max_batch_size, max_attempts, max_consecutive_dead_letters)
        await self._consume(Queue(keyspace, queue, vhost, visibility_seconds), handler, options, independent)


@contextlib.contextmanager
def _keeping_cancellation() -> Iterator[None]:
    """Ends a cancelled task at its next transaction, so that a loop with `except Exception` cannot outlive it."""
    task = asyncio.current_task()
    assert task is not None
    # `asyncio.timeout` withdraws its request. Python 3.10 does not count them.
    requests: Callable[[], int] = getattr(task, "cancelling", lambda: 0)
    if 0 < _cancelled.pop(task, 0) <= requests():
        raise asyncio.CancelledError
    try:
        yield
    except OutcomeUnknownError as error:
        if isinstance(error.__cause__, asyncio.CancelledError):
            _cancelled[task] = requests()
        raise


def _singly(handler: Callable[[Any, Any], object]) -> Callable[[Any, Any], object]:
    return lambda batch, transaction: handler(batch[0], transaction)
