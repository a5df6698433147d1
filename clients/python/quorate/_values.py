"""Converts between Python's values and the JSON of the HTTP API."""

import base64
import json
import math
from decimal import Decimal
from typing import Any, TypeAlias
from uuid import UUID

Value: TypeAlias = str | bytes | int | float | Decimal | UUID | dict[str, Any]
"""A key, a value or an argument. A string is stored as UTF-8, a number or a UUID as its text, and a dict as JSON."""

Json: TypeAlias = Any

MAX_EXPONENT = 1000


def to_bytes(value: Value) -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value)
    if isinstance(value, int) and not isinstance(value, bool):
        return b"%d" % value
    if isinstance(value, float | Decimal) and math.isnan(value):
        raise TypeError("NaN cannot be a key or a value. Store it as a string if you need it.")
    if isinstance(value, float):
        return float.__repr__(value).encode()
    if isinstance(value, Decimal | UUID):
        return _text_of(value).encode()
    if isinstance(value, dict):
        return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_text_of).encode()
    raise TypeError(
        f"A key or a value must be a string, bytes, a number, a UUID or a dict, but this is {type(value).__name__}."
    )


def _text_of(value: object) -> str:
    if isinstance(value, Decimal):
        return format(value, "f" if abs(value.adjusted()) < MAX_EXPONENT else "e")
    if isinstance(value, UUID):
        return str(value)
    raise TypeError(f"A dict is stored as JSON, which cannot hold a {type(value).__name__}.")


def snapshot(value: Json) -> Json:
    """Returns a copy that later changes of the arguments cannot affect. It raises if the value is not JSON."""
    return json.loads(json.dumps(value, allow_nan=False))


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
