"""Converts between Python's values and the JSON of the HTTP API."""

import base64
import math
from typing import Any, TypeAlias

Value: TypeAlias = str | bytes | int | float
"""A key, a value or an argument. A string is stored as UTF-8, and a number as its decimal text."""

Json: TypeAlias = Any


def to_bytes(value: Value) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value)
    if isinstance(value, int) and not isinstance(value, bool):
        return b"%d" % value
    if isinstance(value, float) and not math.isnan(value):
        return float.__repr__(value).encode()
    raise TypeError(f"A key or a value must be a string, bytes or a number, but this is {type(value).__name__}.")


def encode(value: Value) -> Json:
    data = to_bytes(value)
    try:
        return data.decode()
    except UnicodeDecodeError:
        return {"base64": base64.b64encode(data).decode()}


def decode(value: Json) -> bytes:
    return base64.b64decode(value["base64"]) if isinstance(value, dict) else to_bytes(value)


def decode_optional(value: Json) -> bytes | None:
    return None if value is None else decode(value)


def to_text(data: bytes | None) -> str | None:
    return None if data is None else data.decode()


def without_none(**fields: Json) -> dict[str, Json]:
    return {name: value for name, value in fields.items() if value is not None}
