from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from ._part import Draft, Part, awaitable, blocking
from ._pending import Pending
from ._values import Json, Value, encode, to_bytes, without_none


@dataclass(frozen=True)
class RecordPosition:
    """Where a record was appended."""

    topic: str
    partition: int
    offset: int


class _Kafka(Part):
    def __init__(self, draft: Draft) -> None:
        super().__init__(draft)
        self._commits: dict[tuple[str, str, int], int] = {}

    def produce(
        self,
        topic: str,
        *,
        key: Value | None = None,
        value: Value | None,
        headers: Mapping[str, Value] | None = None,
        partition: int | None = None,
        partitioner: Literal["murmur2", "crc32"] | None = None,
    ) -> Pending[RecordPosition]:
        """Appends a record. The value None is a tombstone. By default the topic's hash chooses the partition."""
        options = without_none(
            headers={name: encode(header) for name, header in headers.items()} if headers else None,
            partition=partition,
            partitioner=partitioner,
        )
        record = [None if data is None else encode(data) for data in (key, value)]
        with self._draft.run.use():
            operation = self._draft.write(["produce", topic, *record, options])
            if key is not None:  # Only the records of one key have an order.
                self._draft.touch("append", (topic, to_bytes(key)))
        return Pending(operation, lambda result: RecordPosition(result["topic"], result["partition"], result["offset"]))

    def _get_offset(self, group: str, topic: str, partition: int) -> int | None:
        """Returns the committed offset of a consumer group, or None if it has none."""
        self._draft.touch("read", (group, topic, partition))
        if (group, topic, partition) in self._commits:
            return self._commits[group, topic, partition]
        offset: int | None = self._draft.read(
            ["offset", group, topic, partition], lambda found: _condition(group, topic, partition, found)
        )
        return offset

    def commit_offset(self, group: str, topic: str, partition: int, *, next_offset: int) -> None:
        """Sets the committed offset, which is the offset of the last consumed record plus 1."""
        with self._draft.run.use():
            self._draft.write(["commit", group, topic, partition, next_offset])
            self._draft.touch("replace", (group, topic, partition))
            self._commits[group, topic, partition] = next_offset

    def require_offset(self, group: str, topic: str, partition: int, offset: int | None) -> None:
        """Requires that the group has this committed offset before the transaction, or none."""
        self._draft.require(_condition(group, topic, partition, offset))


class KafkaPart(_Kafka):
    """The part of a Kafka keyspace."""

    get_offset = blocking(_Kafka._get_offset)


class AsyncKafkaPart(_Kafka):
    """A `KafkaPart` whose reads are awaited."""

    get_offset = awaitable(_Kafka._get_offset)


def _condition(group: str, topic: str, partition: int, offset: int | None) -> Json:
    return {"group": group, "topic": topic, "partition": partition, "offset": offset}
