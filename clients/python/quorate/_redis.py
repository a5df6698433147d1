import hashlib
from collections.abc import Callable, Mapping
from typing import TypeAlias, TypeVar

from ._errors import QuorateError
from ._part import Draft, Part, awaitable, blocking
from ._pending import Pending
from ._pieces import Mode
from ._redis_changes import FIELD_READS, Changes
from ._values import Json, Value, decode, decode_optional, encode, to_bytes, to_text

T = TypeVar("T")

Reply: TypeAlias = "int | str | bytes | list[Reply] | QuorateError | None"
"""A Redis reply. A string is `str` if it is valid UTF-8. Only a script can return an error, inside a list."""

# A read is sent at once, so a write must not pass for one. The replies of these depend on the data alone.
READS = frozenset({
    "BITCOUNT", "EXISTS", "GET", "GETBIT", "GETRANGE", "HEXISTS", "HGET", "HGETALL", "HKEYS", "HLEN", "HMGET",
    "HSTRLEN", "HVALS", "JSON.GET", "LINDEX", "LLEN", "LPOS", "LRANGE", "MGET", "SCARD", "SISMEMBER", "SMEMBERS",
    "SMISMEMBER", "STRLEN", "TYPE", "XLEN", "XRANGE", "XREVRANGE", "ZCARD", "ZCOUNT", "ZMSCORE", "ZRANGE", "ZRANK",
    "ZREVRANK", "ZSCORE",
})  # fmt: skip

MODES: dict[str, Mode] = {
    **dict.fromkeys(("DECR", "DECRBY", "HINCRBY", "INCR", "INCRBY", "SADD"), "add"),
    **dict.fromkeys(("APPEND", "LPUSH", "RPUSH", "XADD"), "append"),
}

MAX_COMPARED_BYTES = 256 * 1024  # The condition of a longer reply has its hash, which keeps the commit small.


class _Redis(Part):
    def __init__(self, draft: Draft) -> None:
        super().__init__(draft)
        self._changes = Changes()

    def execute(self, command: str, *arguments: Value) -> Pending[Reply]:
        """Runs any command at the commit."""
        return self._write(_reply_of, command, *arguments)

    def require(self, command: str, key: Value, *arguments: Value, equals: Value | None) -> None:
        """Requires that a read command has this reply before the transaction."""
        words = [command, *map(encode, (key, *arguments))]
        self._draft.require({"read": words, "equals": None if equals is None else encode(equals)})

    def _read(self, command: str, key: Value, *arguments: Value) -> Reply:
        """Runs a read command now. The transaction commits only if the command still has the same reply then."""
        return _reply_of(self._ask(command, key, *arguments))

    def _get(self, key: Value) -> str | None:
        """Returns the value as text, or None if the key does not exist. It raises if the value is not UTF-8."""
        return to_text(self._get_bytes(key))

    def _get_bytes(self, key: Value) -> bytes | None:
        return decode_optional(self._ask("GET", key))

    def _exists(self, key: Value) -> bool:
        return bool(self._ask("EXISTS", key))

    def _hget(self, key: Value, field: Value) -> str | None:
        return to_text(self._hget_bytes(key, field))

    def _hget_bytes(self, key: Value, field: Value) -> bytes | None:
        return decode_optional(self._ask("HGET", key, field))

    def _hgetall(self, key: Value) -> dict[str, str]:
        words = _texts_of(self._ask("HGETALL", key))
        return dict(zip(words[::2], words[1::2], strict=True))

    def _lrange(self, key: Value, start: int, stop: int) -> list[str]:
        return _texts_of(self._ask("LRANGE", key, start, stop))

    def _sismember(self, key: Value, member: Value) -> bool:
        return bool(self._ask("SISMEMBER", key, member))

    def _smembers(self, key: Value) -> frozenset[str]:
        return frozenset(_texts_of(self._ask("SMEMBERS", key)))

    def _zscore(self, key: Value, member: Value) -> float | None:
        score = self._ask("ZSCORE", key, member)
        return None if score is None else float(score)

    def set(self, key: Value, value: Value, *, ttl_seconds: int | None = None) -> None:
        """Writes a string. As in Redis, the key then has the given TTL or none."""
        self.execute("SET", key, value, *(() if ttl_seconds is None else ("EX", ttl_seconds)))

    def delete(self, key: Value, *more_keys: Value) -> Pending[bool]:
        """Deletes keys, and results in True if any of them existed."""
        return self._write(bool, "DEL", key, *more_keys)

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

    def _ask(self, command: str, *arguments: Value) -> Json:
        name, words = command.upper(), [to_bytes(argument) for argument in arguments]
        if name in ("TTL", "PTTL"):
            raise ValueError(
                f"A transaction cannot read with {command}, because the reply changes with time. Use execute for the "
                "TTL at the commit, or store the deadline in a key."
            )
        if name not in READS:
            raise ValueError(f"A transaction cannot read with {command}. Use execute, or {', '.join(sorted(READS))}.")
        if name == "MGET":
            self._draft.load([["GET", encode(key)] for key in words if key not in self._changes])
            return [self._ask("GET", key) for key in words]
        if name == "EXISTS" and len(words) > 1 and any(key in self._changes for key in words):
            return sum(self._ask(name, key) for key in words)
        for key in words if name == "EXISTS" else words[:1]:
            self._draft.touch("read", key, {"field": words[1]} if name in FIELD_READS and words[1:] else None)
        operation = [name, *map(encode, words)]
        return self._changes.reply(name, words, lambda: self._draft.read(operation, lambda r: _unchanged(operation, r)))

    def _write(self, convert: Callable[[Json], T], command: str, *arguments: Value) -> Pending[T]:
        name, words = command.upper(), [to_bytes(argument) for argument in arguments]
        with self._draft.run.use():
            operation = self._draft.write([name, *map(encode, words)])
            if name not in READS and name not in ("TTL", "PTTL"):
                for key, field in self._changes.apply(name, words):
                    self._draft.touch(MODES.get(name, "replace"), key, None if field is None else {"field": field})
        return Pending(operation, convert)


class RedisPart(_Redis):
    """The part of a Redis keyspace. Unlike in MULTI, an error such as WRONGTYPE refuses the whole transaction."""

    read = blocking(_Redis._read)
    get = blocking(_Redis._get)
    get_bytes = blocking(_Redis._get_bytes)
    exists = blocking(_Redis._exists)
    hget = blocking(_Redis._hget)
    hget_bytes = blocking(_Redis._hget_bytes)
    hgetall = blocking(_Redis._hgetall)
    lrange = blocking(_Redis._lrange)
    sismember = blocking(_Redis._sismember)
    smembers = blocking(_Redis._smembers)
    zscore = blocking(_Redis._zscore)


class AsyncRedisPart(_Redis):
    """A `RedisPart` whose reads are awaited."""

    read = awaitable(_Redis._read)
    get = awaitable(_Redis._get)
    get_bytes = awaitable(_Redis._get_bytes)
    exists = awaitable(_Redis._exists)
    hget = awaitable(_Redis._hget)
    hget_bytes = awaitable(_Redis._hget_bytes)
    hgetall = awaitable(_Redis._hgetall)
    lrange = awaitable(_Redis._lrange)
    sismember = awaitable(_Redis._sismember)
    smembers = awaitable(_Redis._smembers)
    zscore = awaitable(_Redis._zscore)


def _unchanged(operation: Json, reply: Json) -> Json:
    if isinstance(reply, str | dict) and len(data := decode(reply)) > MAX_COMPARED_BYTES:
        return {"read": operation, "sha256": hashlib.sha256(data).hexdigest()}
    return {"read": operation, "equals": reply}


def _reply_of(reply: Json) -> Reply:
    if isinstance(reply, list):
        return [_reply_of(item) for item in reply]
    if isinstance(reply, dict):
        return QuorateError(reply["error"]) if "error" in reply else decode(reply)
    scalar: int | str | None = reply
    return scalar


def _texts_of(reply: Json) -> list[str]:
    return [decode(item).decode() for item in reply]
