from collections.abc import Callable, Mapping
from typing import TypeAlias, TypeVar

from ._errors import QuorateError, ReadAfterWriteError
from ._part import Draft, Part, Pending
from ._values import Json, Value, decode, decode_optional, encode, to_bytes, to_text

T = TypeVar("T")

Reply: TypeAlias = "int | str | bytes | list[Reply] | QuorateError | None"
"""A Redis reply. A string is `str` if it is valid UTF-8. Only a script can return an error, inside a list."""

# A read is sent at once, so a write must not pass for one. The replies of these depend on the data alone.
READS = frozenset({
    "BITCOUNT", "EXISTS", "GET", "GETBIT", "GETRANGE", "HEXISTS", "HGET", "HGETALL", "HKEYS", "HLEN", "HMGET",
    "HSTRLEN", "HVALS", "LINDEX", "LLEN", "LPOS", "LRANGE", "SCARD", "SISMEMBER", "SMEMBERS", "SMISMEMBER", "STRLEN",
    "TYPE", "XLEN", "XRANGE", "XREVRANGE", "ZCARD", "ZCOUNT", "ZMSCORE", "ZRANGE", "ZRANK", "ZREVRANK", "ZSCORE",
})  # fmt: skip

# These change only the key in their first argument. Any argument of another command may be a key that it changes.
ONE_KEY_WRITES = frozenset({
    "APPEND", "DECR", "DECRBY", "EXPIRE", "HDEL", "HINCRBY", "HSET", "INCR", "INCRBY", "LPUSH", "PEXPIRE", "RPUSH",
    "SADD", "SET", "SREM", "XADD", "ZADD", "ZINCRBY", "ZREM",
})  # fmt: skip


class RedisPart(Part):
    """The part of a Redis keyspace. Unlike in MULTI, an error such as WRONGTYPE refuses the whole transaction."""

    def __init__(self, draft: Draft) -> None:
        super().__init__(draft)
        # For each key that may have changed: the reads whose replies are known nevertheless.
        self._changed: dict[bytes, dict[tuple[str | bytes, ...], Json]] = {}

    def read(self, command: str, key: Value, *arguments: Value) -> Reply:
        """Runs a read command now. The transaction commits only if the command still has the same reply then."""
        return _reply_of(self._read(command, key, *arguments))

    def execute(self, command: str, *arguments: Value) -> Pending[Reply]:
        """Runs any command at the commit."""
        return self._write(_reply_of, command, *arguments)

    def require(self, command: str, key: Value, *arguments: Value, equals: Value | None) -> None:
        """Requires that a read command has this reply before the transaction."""
        words = [command, *map(encode, (key, *arguments))]
        self._draft.require({"read": words, "equals": None if equals is None else encode(equals)})

    def get(self, key: Value) -> str | None:
        """Returns the value as text, or None if the key does not exist. It raises if the value is not UTF-8."""
        return to_text(self.get_bytes(key))

    def get_bytes(self, key: Value) -> bytes | None:
        return decode_optional(self._read("GET", key))

    def exists(self, key: Value) -> bool:
        return bool(self._read("EXISTS", key))

    def hget(self, key: Value, field: Value) -> str | None:
        return to_text(self.hget_bytes(key, field))

    def hget_bytes(self, key: Value, field: Value) -> bytes | None:
        return decode_optional(self._read("HGET", key, field))

    def hgetall(self, key: Value) -> dict[str, str]:
        words = _texts_of(self._read("HGETALL", key))
        return dict(zip(words[::2], words[1::2], strict=True))

    def lrange(self, key: Value, start: int, stop: int) -> list[str]:
        return _texts_of(self._read("LRANGE", key, start, stop))

    def sismember(self, key: Value, member: Value) -> bool:
        return bool(self._read("SISMEMBER", key, member))

    def smembers(self, key: Value) -> frozenset[str]:
        return frozenset(_texts_of(self._read("SMEMBERS", key)))

    def zscore(self, key: Value, member: Value) -> float | None:
        score = self._read("ZSCORE", key, member)
        return None if score is None else float(score)

    def set(self, key: Value, value: Value, *, ttl_seconds: int | None = None) -> None:
        """Writes a string. As in Redis, the key then has the given TTL or none."""
        self.execute("SET", key, value, *(() if ttl_seconds is None else ("EX", ttl_seconds)))

    def delete(self, key: Value) -> Pending[bool]:
        return self._write(bool, "DEL", key)

    def expire(self, key: Value, seconds: int) -> Pending[bool]:
        return self._write(bool, "EXPIRE", key, seconds)

    def incrby(self, key: Value, amount: int) -> Pending[int]:
        return self._write(int, "INCRBY", key, amount)

    def hset(self, key: Value, fields: Mapping[str, Value]) -> Pending[int]:
        return self._write(int, "HSET", key, *(word for pair in fields.items() for word in pair))

    def hdel(self, key: Value, *fields: Value) -> Pending[int]:
        return self._write(int, "HDEL", key, *fields)

    def hincrby(self, key: Value, field: Value, amount: int) -> Pending[int]:
        return self._write(int, "HINCRBY", key, field, amount)

    def lpush(self, key: Value, *values: Value) -> Pending[int]:
        return self._write(int, "LPUSH", key, *values)

    def rpush(self, key: Value, *values: Value) -> Pending[int]:
        return self._write(int, "RPUSH", key, *values)

    def sadd(self, key: Value, *members: Value) -> Pending[int]:
        return self._write(int, "SADD", key, *members)

    def srem(self, key: Value, *members: Value) -> Pending[int]:
        return self._write(int, "SREM", key, *members)

    def zadd(self, key: Value, member: Value, *, score: float) -> Pending[int]:
        return self._write(int, "ZADD", key, score, member)

    def zrem(self, key: Value, *members: Value) -> Pending[int]:
        return self._write(int, "ZREM", key, *members)

    def _read(self, command: str, *arguments: Value) -> Json:
        self._draft.run.check_open()
        name, words = command.upper(), [to_bytes(argument) for argument in arguments]
        if name not in READS:
            raise ValueError(f"A transaction cannot read with {command}. Use execute, or {', '.join(sorted(READS))}.")
        for key in words if name == "EXISTS" else words[:1]:
            if key in self._changed:
                if (name, *words) in self._changed[key]:
                    return self._changed[key][(name, *words)]
                raise ReadAfterWriteError(
                    f"{name} cannot see an earlier write of this transaction to {key!r}. Read the key before you "
                    "change it, or use the result of the write after the commit."
                )
        operation = [name, *map(encode, words)]
        return self._draft.read(operation, lambda reply: {"read": operation, "equals": reply})

    def _write(self, convert: Callable[[Json], T], command: str, *arguments: Value) -> Pending[T]:
        name, words = command.upper(), [to_bytes(argument) for argument in arguments]
        operation = self._draft.write([name, *map(encode, words)])
        if name == "SET" and len(words) == 2:
            self._changed[words[0]] = {("GET", words[0]): encode(words[1])}
        elif name == "HSET" and len(words) % 2 == 1:
            known = self._changed.setdefault(words[0], {})
            known.pop(("GET", words[0]), None)
            for field, value in zip(words[1::2], words[2::2], strict=True):
                known["HGET", words[0], field] = encode(value)
        elif name not in READS:
            for key in words[:1] if name in ONE_KEY_WRITES else words:
                self._changed[key] = {("GET", key): None} if name == "DEL" else {}
        return Pending(operation, convert)


def _reply_of(reply: Json) -> Reply:
    if isinstance(reply, list):
        return [_reply_of(item) for item in reply]
    if isinstance(reply, dict):
        return QuorateError(reply["error"]) if "error" in reply else decode(reply)
    scalar: int | str | None = reply
    return scalar


def _texts_of(reply: Json) -> list[str]:
    return [decode(item).decode() for item in reply]
