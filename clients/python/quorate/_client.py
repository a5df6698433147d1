import base64
import os
import ssl
import threading
from collections.abc import Callable, Sequence
from typing import TypeVar

from ._consumer import Consumer
from ._messages import QueueMessage, TopicRecord, queue_message_of, record_of
from ._transaction import Transaction, run_transaction
from ._transport import Transport
from ._values import without_none

T = TypeVar("T")


class Client:
    """A client of one cluster. It keeps its connections open, and threads can share it."""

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
        self._transport = Transport(endpoints, authorization, tls, timeout)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the idle connections."""
        self._transport.close()

    def transaction(self, callback: Callable[[Transaction], T], *, traceparent: str | None = None) -> T:
        """Runs the callback, commits all its writes or none, and returns its result.

        The callback runs again if another client changes what it has read, so it must have no other effects.
        `traceparent` is a W3C trace context, which continues into the transaction's records and messages.
        """
        return run_transaction(self._transport, callback, traceparent)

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
    ) -> None:
        """Applies each record exactly once, until `stop` is set. The consumers of a group share the partitions.

        The handler's writes and the record's offset commit together. A record that fails `max_attempts` times moves to
        the dead letters. The call raises after `max_consecutive_dead_letters` such records in a row, or if a login, a
        right, the topic or a keyspace is missing.
        """
        source = {"keyspace": keyspace, "topic": topic, "group": group, "max": 100}
        Consumer(self._transport, source, record_of, handler, stop, max_attempts, max_consecutive_dead_letters).run()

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
    ) -> None:
        """Applies each message exactly once, as `consume_topic` does for records.

        A message that is not applied within `visibility_seconds` is delivered again. The default is the queue's own
        visibility timeout, or 30. The consumer extends this time if the handler turns out to need more.
        """
        source = without_none(keyspace=keyspace, queue=queue, vhost=vhost, visibilitySeconds=visibility_seconds, max=1)
        Consumer(
            self._transport, source, queue_message_of, handler, stop, max_attempts, max_consecutive_dead_letters
        ).run()
