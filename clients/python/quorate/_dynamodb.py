import base64
import contextlib
import re
from collections.abc import Callable, Mapping, Sequence
from decimal import Decimal, InvalidOperation
from typing import Any, TypeAlias

from ._errors import ReadAfterWriteError
from ._part import Draft, Operation, Part, awaitable, blocking
from ._pieces import Mode
from ._values import Json, without_none

Item: TypeAlias = Mapping[str, Mapping[str, Any]]
"""Attributes as boto3's low-level client has them, such as `{"id": {"S": "17"}, "photo": {"B": b"..."}}`."""

PLACEHOLDER = re.compile(r"[#:]\w+")


class _DynamoDb(Part):
    def __init__(self, draft: Draft) -> None:
        super().__init__(draft)
        self._key_names: dict[str, list[str]] = {}

    def _get(self, table: str, key: Item, attributes: Sequence[str] | None = None) -> dict[str, dict[str, Any]] | None:
        """Returns the item, or None if it does not exist.

        With `attributes`, it returns only those, and a change of the others causes no conflict. Write such a part back
        with `update`, because `put` would remove the other attributes. The names are no paths.
        """
        if isinstance(attributes, str) or not key:
            raise ValueError("Pass the item's primary key, and a list with the names of the attributes to read.")
        target = {"TableName": table, "Key": _encode(key)}
        self._touch("read", table, target["Key"])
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
        for name in attributes or ():
            if name not in item and (outer := re.split(r"[.\[]", name)[0]) in item:
                raise ValueError(f"A transaction cannot read the path {name}. Read the whole attribute {outer}.")
        return _map({name: item[name] for name in item if attributes is None or name in attributes}, _from_base64)

    def put(
        self,
        table: str,
        item: Item,
        *,
        condition: str | None = None,
        values: Item | None = None,
        names: Mapping[str, str] | None = None,
        key: Item | None = None,
    ) -> None:
        """Creates an item, or replaces it with all its attributes.

        A false `condition` fails the transaction. A condition needs the item's primary `key`, unless the transaction
        has read from the table.
        """
        attributes = _encode(item)
        if key is not None and not _matches(attributes, _encode(key), list(key)):
            raise ValueError("The key differs from the item's own attributes.")
        with self._draft.run.use():
            if key is None and table in self._key_names:
                key = {name: item[name] for name in self._key_names[table] if name in item}
            self._guard(table, key, condition, values, names)
            self._replace("put", table, "Item", attributes)

    def delete(
        self,
        table: str,
        key: Item,
        *,
        condition: str | None = None,
        values: Item | None = None,
        names: Mapping[str, str] | None = None,
    ) -> None:
        """Deletes an item. A false `condition` fails the transaction."""
        with self._draft.run.use():
            self._guard(table, key, condition, values, names)
            self._replace("delete", table, "Key", _encode(key))

    def update(
        self,
        table: str,
        key: Item,
        expression: str,
        values: Item | None = None,
        names: Mapping[str, str] | None = None,
        *,
        condition: str | None = None,
    ) -> None:
        """Updates or creates an item, with an expression such as `SET stock = stock - :sold`.

        A false `condition` fails the transaction. Both expressions share the `values` and `names`.
        """
        # The server refuses a placeholder that its expression does not use.
        in_condition = set(PLACEHOLDER.findall(condition or ""))
        in_update = {*(values or ()), *(names or ())} - (in_condition - set(PLACEHOLDER.findall(expression)))
        update = _request(table, key, "UpdateExpression", expression, _only(values, in_update), _only(names, in_update))
        with self._draft.run.use():
            self._guard(table, key, condition, _only(values, in_condition), _only(names, in_condition))
            self._draft.write(["update", update])
            self._touch("append", table, update["Key"])

    def require(
        self, table: str, key: Item, expression: str, values: Item | None = None, names: Mapping[str, str] | None = None
    ) -> None:
        """Requires that an expression such as `stock >= :sold` holds before the transaction."""
        self._draft.require(_request(table, key, "ConditionExpression", expression, values, names))

    def _guard(
        self, table: str, key: Item | None, condition: str | None, values: Item | None, names: Mapping[str, str] | None
    ) -> None:
        """Requires the condition of a write."""
        if condition is None:
            if values or names:
                raise ValueError("The values and names of a put or delete need a condition that uses them.")
            return
        if not key:
            raise ValueError('A condition needs the primary key of its item. Pass key={"id": item["id"]} or the like.')
        if self._find_write(table, _encode(key), list(key)) is not None:
            raise ReadAfterWriteError(
                f"The condition cannot see an earlier write of this transaction to its item in the table {table}. "
                "Put the condition on the first write."
            )
        self.require(table, key, condition, values, names)
        self._key_names[table] = list(key)

    def _replace(self, action: str, table: str, field: str, attributes: Json) -> None:
        key_names = self._key_names.get(table)
        earlier = self._find_write(table, attributes, key_names) if key_names else None
        if earlier is not None and earlier.json[0] == "update":
            earlier = None
        self._draft.write([action, {"TableName": table, field: attributes}], replaces=earlier)
        self._touch("replace", table, {name: attributes.get(name) for name in key_names} if key_names else attributes)

    def _find_write(self, table: str, attributes: Json, key_names: list[str]) -> Operation | None:
        for operation in reversed(self._draft.operations):
            request = operation.json[1]
            other = request.get("Item", request.get("Key"))
            if _name_of(request["TableName"]) == _name_of(table) and _matches(attributes, other, key_names):
                return operation
        return None

    def _touch(self, mode: Mode, table: str, attributes: Json) -> None:
        self._draft.touch(mode, _name_of(table), {name: _comparable(value) for name, value in attributes.items()})


class DynamoDbPart(_DynamoDb):
    """The part of a DynamoDB keyspace. It changes an item once, but a put or delete can replace one that was read."""

    get = blocking(_DynamoDb._get)


class AsyncDynamoDbPart(_DynamoDb):
    """A `DynamoDbPart` whose reads are awaited."""

    get = awaitable(_DynamoDb._get)


def _name_of(table: str) -> str:
    return table.split("/")[-1]  # An ARN ends with the name.


def _matches(left: Json, right: Json, names: list[str]) -> bool:
    return all(name in left and _comparable(left[name]) == _comparable(right.get(name)) for name in names)


def _comparable(value: Json) -> object:
    """Makes all spellings of a number equal."""
    with contextlib.suppress(InvalidOperation):
        if value and "N" in value and (number := Decimal(value["N"])).is_finite():
            return number
    return value


def _only(placeholders: Mapping[str, Any] | None, wanted: set[str]) -> dict[str, Any]:
    return {name: value for name, value in (placeholders or {}).items() if name in wanted}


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
