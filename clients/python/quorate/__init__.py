"""Transactions across the keyspaces of a Quorate cluster, and exactly-once consumers. Start with `Client`."""

from ._client import Client
from ._dynamodb import DynamoDbPart, Item
from ._errors import (
    AbortedError,
    CertificateError,
    ConditionFailedError,
    ConflictError,
    OutcomeUnknownError,
    QuorateError,
    ReadAfterWriteError,
    RefusedError,
    TooManyDeadLettersError,
    UnavailableError,
)
from ._etcd import EtcdPart
from ._kafka import KafkaPart, RecordPosition
from ._messages import Message, QueueMessage, TopicRecord
from ._part import Pending
from ._queues import QueuePart
from ._redis import RedisPart, Reply
from ._transaction import Transaction
from ._values import Value

__all__ = [
    "AbortedError",
    "CertificateError",
    "Client",
    "ConditionFailedError",
    "ConflictError",
    "DynamoDbPart",
    "EtcdPart",
    "Item",
    "KafkaPart",
    "Message",
    "OutcomeUnknownError",
    "Pending",
    "QueueMessage",
    "QueuePart",
    "QuorateError",
    "ReadAfterWriteError",
    "RecordPosition",
    "RedisPart",
    "RefusedError",
    "Reply",
    "TooManyDeadLettersError",
    "TopicRecord",
    "Transaction",
    "UnavailableError",
    "Value",
]
