"""How the consumer of a topic differs from that of a queue."""

import math
import uuid
from abc import ABC, abstractmethod

from ._messages import Message, queue_message_of, record_of
from ._transport import log
from ._values import Json, without_none

SESSION_MS = 6000
MIN_RECORDS = 100
MAX_VISIBILITY = 12 * 60 * 60


class Source(ABC):
    """Its methods take messages as the server has sent them."""

    has_partitions = False

    def __init__(self, name: str, request: dict[str, Json]) -> None:
        self.name = name
        self.request = request | {"consumer": str(uuid.uuid4()), "waitMs": 1000}

    @abstractmethod
    def parse(self, received: Json) -> Message: ...

    @abstractmethod
    def describe(self, received: Json) -> str: ...

    @abstractmethod
    def receive_size(self, batch_size: int) -> int: ...

    @abstractmethod
    def acknowledgement(self, batch: list[Json]) -> Json: ...

    def is_suspect(self, received: Json) -> bool:
        """True if the message may have made a consumer crash, so that it must be handled alone."""
        return deliveries_of(received) > 1

    def note_received(self, messages: list[Json], max_batch_size: int) -> None:
        return None

    def note_stale(self, received: Json, seconds_since_receive: float) -> None:
        return None


class Topic(Source):
    has_partitions = True

    def __init__(self, keyspace: str, topic: str, group: str) -> None:
        request = {"keyspace": keyspace, "topic": topic, "group": group, "sessionMs": SESSION_MS}
        super().__init__(f"the topic {topic}", request)
        self._suspect_below: dict[int, int] = {}

    def parse(self, received: Json) -> Message:
        return record_of(received)

    def describe(self, received: Json) -> str:
        return f"offset {received['offset']} of partition {received['partition']} of {self.name}"

    def receive_size(self, batch_size: int) -> int:
        return max(batch_size, MIN_RECORDS)

    def note_received(self, messages: list[Json], max_batch_size: int) -> None:
        # The server counts a crash for the first record of a batch, but any record of that batch may have caused it.
        for received in messages:
            if deliveries_of(received) > 1:
                self._suspect_below[received["partition"]] = received["offset"] + max_batch_size

    def is_suspect(self, received: Json) -> bool:
        return bool(received["offset"] < self._suspect_below.get(received["partition"], 0))

    def acknowledgement(self, batch: list[Json]) -> Json:
        last = {received["partition"]: received for received in batch}
        return _combine(first_of_each_partition(batch), list(last.values()))


class Queue(Source):
    def __init__(self, keyspace: str, queue: str, vhost: str | None, visibility_seconds: int | None) -> None:
        request = without_none(keyspace=keyspace, queue=queue, vhost=vhost, visibilitySeconds=visibility_seconds)
        super().__init__(f"the queue {queue}", request)

    def parse(self, received: Json) -> Message:
        return queue_message_of(received)

    def describe(self, received: Json) -> str:
        identity = received.get("messageId")
        return f"a message without an id in {self.name}" if identity is None else f"the id {identity} in {self.name}"

    def receive_size(self, batch_size: int) -> int:
        return batch_size

    def acknowledgement(self, batch: list[Json]) -> Json:
        return _combine(batch, batch)

    def note_stale(self, received: Json, seconds_since_receive: float) -> None:
        """Keeps slow consumers from taking a message from each other forever."""
        hidden = received.get("visibilitySeconds", self.request.get("visibilitySeconds", 1))
        if 2 * seconds_since_receive > hidden:  # A purge also makes it stale, and must not shorten the time.
            seconds = self.request["visibilitySeconds"] = min(math.ceil(2 * seconds_since_receive), MAX_VISIBILITY)
            log.warning(
                "The consumer lost a message after %.1f s (%s), and now hides messages for %d s.",
                seconds_since_receive,
                self.describe(received),
                seconds,
            )


def deliveries_of(received: Json) -> int:
    return int(received.get("deliveries", 1))


def first_of_each_partition(batch: list[Json]) -> list[Json]:
    first: dict[int | None, Json] = {}
    for received in batch:
        first.setdefault(received.get("partition"), received)
    return list(first.values())


def _combine(checked: list[Json], acknowledged: list[Json]) -> Json:
    return {
        "if": [condition for one in checked for condition in one["acknowledge"].get("if", [])],
        "then": [operation for one in acknowledged for operation in one["acknowledge"].get("then", [])],
    }
