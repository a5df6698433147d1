"""What a run knows about the Redis keys that its own writes change."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal

from ._errors import ReadAfterWriteError
from ._values import Json, encode

FIELD_READS = ("HEXISTS", "HGET")

# These change only the key in their first argument. Any argument of another command may be a key that it changes.
ONE_KEY_WRITES = frozenset({
    "APPEND", "DECR", "DECRBY", "EXPIRE", "HDEL", "HINCRBY", "HSET", "INCR", "INCRBY", "JSON.SET", "LPUSH", "PEXPIRE",
    "RPUSH", "SADD", "SET", "SREM", "XADD", "ZADD", "ZINCRBY", "ZREM",
})  # fmt: skip


@dataclass
class _Change:
    replies: dict[str, Json] = field(default_factory=dict)
    """The known replies of commands whose only argument is the key."""
    fields: dict[bytes, bytes | None] = field(default_factory=dict)
    """The changed fields of a hash. None stands for a value that only the commit can compute."""
    other_fields: Literal["stored", "missing", "unknown"] = "unknown"


class Changes:
    def __init__(self) -> None:
        self._keys: dict[bytes, _Change] = {}

    def __contains__(self, key: bytes) -> bool:
        return key in self._keys

    def apply(self, command: str, words: list[bytes]) -> list[tuple[bytes, bytes | None]]:
        """Notes a write. Returns the keys that it may change, each with a field if it changes only that."""
        if fields := _fields_of(command, words[1:]):
            change = self._keys.setdefault(words[0], _Change(other_fields="stored"))
            change.replies = {} if command == "HDEL" else {"EXISTS": 1}
            change.fields |= fields
            return [(words[0], name) for name in fields]
        keys = words[:1] if command in ONE_KEY_WRITES else words
        for key in keys:
            if command == "SET" and _always_sets(words):
                self._keys[key] = _Change({"GET": encode(words[1]), "EXISTS": 1})
            elif command in ("DEL", "UNLINK"):
                self._keys[key] = _Change({"GET": None, "EXISTS": 0}, other_fields="missing")
            else:
                self._keys[key] = _Change()
        return [(key, None) for key in keys]

    def reply(self, command: str, words: list[bytes], read_stored: Callable[[], Json]) -> Json:
        """Returns the reply of a read after the writes so far."""
        if (change := self._keys.get(words[0])) is None:
            return read_stored()
        if len(words) == 1 and command in change.replies:
            return change.replies[command]
        if len(words) == 2 and command in FIELD_READS:
            if words[1] in change.fields:
                if (value := change.fields[words[1]]) is not None:
                    return encode(value) if command == "HGET" else 1
            elif change.other_fields == "stored":
                return read_stored()
            elif change.other_fields == "missing":
                return None if command == "HGET" else 0
        raise ReadAfterWriteError(
            f"{command} cannot see an earlier write of this transaction to {words[0]!r}. Read the key before you "
            "change it, or use the result of the write after the commit."
        )


def _fields_of(command: str, arguments: list[bytes]) -> dict[bytes, bytes | None]:
    if command == "HSET" and len(arguments) % 2 == 0:
        return dict(zip(arguments[::2], arguments[1::2], strict=True))
    return dict.fromkeys(arguments if command == "HDEL" else arguments[:1] if command == "HINCRBY" else ())


def _always_sets(words: list[bytes]) -> bool:
    return len(words) == 2 or (len(words) == 4 and words[2].upper() in (b"EX", b"PX"))
