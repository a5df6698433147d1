"""Transactions across the keyspaces of a Quorate cluster, and exactly-once consumers. Start with `Client`."""

from ._client import AsyncClient, Client
from ._dynamodb import AsyncDynamoDbPart, DynamoDbPart, Item
from ._errors import (
    AbortedError,
    AlreadyCommittedError,
    CertificateError,
    ConcurrentUseError,
    ConditionFailedError,
    ConflictError,
    EndpointError,
    NestedTransactionError,
    OutcomeUnknownError,
    PendingResultError,
    QuorateError,
    ReadAfterWriteError,
    RefusedError,
    TooManyDeadLettersError,
    UnavailableError,
)
from ._etcd import AsyncEtcdPart, EtcdPart
from ._kafka import AsyncKafkaPart, KafkaPart, RecordPosition
from ._messages import Message, QueueMessage, TopicRecord
from ._pending import Pending
from ._queues import QueuePart
from ._redis import AsyncRedisPart, RedisPart, Reply
from ._transaction import AsyncTransaction, Transaction
from ._values import Value

__all__ = [
    "AbortedError",
    "AlreadyCommittedError",
    "AsyncClient",
    "AsyncDynamoDbPart",
    "AsyncEtcdPart",
    "AsyncKafkaPart",
    "AsyncRedisPart",
    "AsyncTransaction",
    "CertificateError",
    "Client",
    "ConcurrentUseError",
    "ConditionFailedError",
    "ConflictError",
    "DynamoDbPart",
    "EndpointError",
    "EtcdPart",
    "Item",
    "KafkaPart",
    "Message",
    "NestedTransactionError",
    "OutcomeUnknownError",
    "Pending",
    "PendingResultError",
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
