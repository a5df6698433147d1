import json
from dataclasses import dataclass
from typing import Any

from ._values import Json, decode, decode_optional, to_text


@dataclass(frozen=True)
class Message:
    """What the records of a topic and the messages of a queue have in common."""

    key: bytes | None
    """The key of a record, or the routing key of a message."""
    value: bytes | None
    """None for a tombstone."""
    headers: dict[str, bytes]

    def text(self) -> str:
        """Returns the value as text. It raises if the value is a tombstone or is not UTF-8."""
        if self.value is None:
            raise ValueError("The record is a tombstone, so it has no value.")
        return self.value.decode()

    def key_text(self) -> str | None:
        """Returns the key as text, or None if there is none. It raises if the key is not UTF-8."""
        return to_text(self.key)

    def json(self) -> Any:
        return json.loads(self.text())

    @property
    def traceparent(self) -> str | None:
        """The W3C trace context of the producer. The consumer's transaction continues it."""
        header = self.headers.get("traceparent")
        return None if header is None else header.decode(errors="replace")


@dataclass(frozen=True)
class TopicRecord(Message):
    topic: str
    partition: int
    offset: int
    timestamp: int
    """Milliseconds since 1970."""


@dataclass(frozen=True)
class QueueMessage(Message):
    queue: str
    message_id: str | None
    group: str | None
    deliveries: int
    reply_to: str | None = None
    correlation_id: str | None = None
    content_type: str | None = None
    content_encoding: str | None = None
    type: str | None = None


def record_of(one: Json) -> TopicRecord:
    return TopicRecord(*_contents(one), one["topic"], one["partition"], one["offset"], one["timestamp"])


def queue_message_of(one: Json) -> QueueMessage:
    return QueueMessage(
        *_contents(one),
        one["queue"],
        one.get("messageId"),
        one.get("group"),
        one["deliveries"],
        reply_to=one.get("replyTo"),
        correlation_id=one.get("correlationId"),
        content_type=one.get("contentType"),
        content_encoding=one.get("contentEncoding"),
        type=one.get("type"),
    )


def _contents(one: Json) -> tuple[bytes | None, bytes | None, dict[str, bytes]]:
    headers = {name: decode(value) for name, value in one["headers"].items()}
    return decode_optional(one.get("key")), decode_optional(one["value"]), headers
