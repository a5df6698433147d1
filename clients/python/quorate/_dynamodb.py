import base64
from collections.abc import Callable, Mapping, Sequence
from decimal import Decimal, InvalidOperation
from typing import Any, TypeAlias

from ._errors import ReadAfterWriteError
from ._part import Draft, Operation, Part
from ._values import Json, without_none

Item: TypeAlias = Mapping[str, Mapping[str, Any]]
"""Attributes as boto3's low-level client has them, such as `{"id": {"S": "17"}, "photo": {"B": b"..."}}`."""


class DynamoDbPart(Part):
    """The part of a DynamoDB keyspace. It changes an item once, but a put or delete can replace one that was read."""

    def __init__(self, draft: Draft) -> None:
        super().__init__(draft)
        self._key_names: dict[str, list[str]] = {}

    def get(self, table: str, key: Item, attributes: Sequence[str] | None = None) -> dict[str, dict[str, Any]] | None:
        """Returns the item, or None if it does not exist.

        With `attributes`, it returns only those, and a change of the others causes no conflict. Write such a part back
        with `update`, because `put` would remove the other attributes.
        """
        if isinstance(attributes, str) or not key:
            raise ValueError("Pass the item's primary key, and a list with the names of the attributes to read.")
        target = {"TableName": table, "Key": _encode(key)}
        written = self._find_write(table, target["Key"], list(key))
        if written is None:
            item = self._draft.read(["get", target], lambda found: _unchanged(target, attributes, found))
        elif written.json[0] == "update":
            raise ReadAfterWriteError(
                f"The read cannot see an earlier update of this transaction in the table {table}. Read the item first."
            )
        else:
            # This condition is always true. It makes the server refuse a key that does not match the table's schema.
            either = "attribute_exists(#k) OR attribute_not_exists(#k)"
            self._draft.require(_request(table, key, "ConditionExpression", either, None, {"#k": next(iter(key))}))
            item = written.json[1].get("Item")
        self._key_names[table] = list(key)
        if item is None:
            return None
        return _map({name: item[name] for name in item if attributes is None or name in attributes}, _from_base64)

    def put(self, table: str, item: Item) -> None:
        """Creates an item, or replaces it with all its attributes."""
        self._replace("put", table, "Item", _encode(item))

    def delete(self, table: str, key: Item) -> None:
        self._replace("delete", table, "Key", _encode(key))

    def update(
        self, table: str, key: Item, expression: str, values: Item | None = None, names: Mapping[str, str] | None = None
    ) -> None:
        """Updates or creates an item, with an expression such as `SET stock = stock - :sold`."""
        self._draft.write(["update", _request(table, key, "UpdateExpression", expression, values, names)])

    def require(
        self, table: str, key: Item, expression: str, values: Item | None = None, names: Mapping[str, str] | None = None
    ) -> None:
        """Requires that an expression such as `stock >= :sold` holds before the transaction."""
        self._draft.require(_request(table, key, "ConditionExpression", expression, values, names))

    def _replace(self, action: str, table: str, field: str, attributes: Json) -> None:
        earlier = self._find_write(table, attributes, self._key_names[table]) if table in self._key_names else None
        if earlier is not None and earlier.json[0] == "update":
            earlier = None
        self._draft.write([action, {"TableName": table, field: attributes}], replaces=earlier)

    def _find_write(self, table: str, attributes: Json, key_names: list[str]) -> Operation | None:
        for operation in reversed(self._draft.operations):
            request = operation.json[1]
            other = request.get("Item", request.get("Key"))
            is_table = request["TableName"].split("/")[-1] == table.split("/")[-1]  # An ARN ends with the name.
            if is_table and all(_same(attributes.get(n), other.get(n)) for n in key_names):
                return operation
        return None


def _same(left: Json, right: Json) -> bool:
    if left and right and "N" in left and "N" in right:
        try:
            return Decimal(left["N"]) == Decimal(right["N"])
        except InvalidOperation:
            return False
    return left is not None and bool(left == right)


def _unchanged(target: Json, attributes: Sequence[str] | None, item: Json) -> Json:
    if item is not None and attributes is None:
        return target | {"Item": item}
    terms = ["attribute_not_exists(#k)" if item is None else "attribute_exists(#k)"]
    names, values = {"#k": next(iter(target["Key"]))}, {}
    for number, name in enumerate(attributes if item and attributes else ()):
        names[f"#a{number}"] = name
        if name in item:
            values[f":a{number}"] = item[name]
        terms.append(f"#a{number} = :a{number}" if name in item else f"attribute_not_exists(#a{number})")
    return target | without_none(
        ConditionExpression=" AND ".join(terms),
        ExpressionAttributeNames=names,
        ExpressionAttributeValues=values or None,
    )


def _request(
    table: str, key: Item, field: str, expression: str, values: Item | None, names: Mapping[str, str] | None
) -> Json:
    return {"TableName": table, "Key": _encode(key), field: expression} | without_none(
        ExpressionAttributeNames=dict(names) if names else None,
        ExpressionAttributeValues=_encode(values) if values else None,
    )


def _encode(item: Item) -> Json:
    return _map(item, _to_base64)


def _map(item: Item, binary: Callable[[Any], Any]) -> dict[str, dict[str, Any]]:
    """Copies an item, and converts its binary values."""
    return {name: _map_value(value, binary) for name, value in item.items()}


def _map_value(value: Mapping[str, Any], binary: Callable[[Any], Any]) -> dict[str, Any]:
    if not isinstance(value, Mapping) or len(value) != 1:
        raise TypeError('An attribute must name its type, as in {"S": "text"} or {"N": "1"}.')
    [(kind, content)] = value.items()
    if kind in ("L", "SS", "NS", "BS") and isinstance(content, str | bytes):
        raise TypeError(f"An attribute of the type {kind} must be a list.")
    match kind:
        case "B":
            content = binary(content)
        case "BS":
            content = [binary(member) for member in content]
        case "SS" | "NS":
            content = list(content)
        case "L":
            content = [_map_value(element, binary) for element in content]
        case "M":
            content = _map(content, binary)
    return {kind: content}


def _to_base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def _from_base64(text: str) -> bytes:
    return base64.b64decode(text)
