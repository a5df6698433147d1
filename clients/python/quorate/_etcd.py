from ._part import Draft, Operation, Part, awaitable, blocking
from ._pending import Pending
from ._values import Json, Value, decode, encode, to_bytes, to_text, without_none


class _Etcd(Part):
    def __init__(self, draft: Draft) -> None:
        super().__init__(draft)
        self._writes: dict[bytes, Operation] = {}

    def _get(self, key: Value) -> str | None:
        """Returns the value as text, or None if the key does not exist. It raises if the value is not UTF-8."""
        return to_text(self._get_bytes(key))

    def _get_bytes(self, key: Value) -> bytes | None:
        """Returns the value, or None if the key does not exist."""
        self._draft.touch("read", to_bytes(key))
        if written := self._writes.get(to_bytes(key)):
            return decode(written.json[2]) if written.json[0] == "put" else None
        found = self._draft.read(
            ["get", encode(key)],
            lambda found: {"key": encode(key), "modRevision": found["modRevision"] if found else 0},
        )
        return decode(found["value"]) if found else None

    def put(self, key: Value, value: Value, *, lease: int | None = None) -> None:
        """Writes a key. As in etcd, the key then has the given lease or none."""
        self._write(key, ["put", encode(key), encode(value), *([] if lease is None else [{"lease": lease}])])

    def delete(self, key: Value) -> Pending[None]:
        """Deletes a key. To learn whether the key exists, read it first."""
        return Pending(self._write(key, ["delete", encode(key)]), lambda _: None)

    def require_missing(self, key: Value) -> None:
        """Requires that the key does not exist before the transaction."""
        self.require(key, mod_revision=0)

    def require(
        self,
        key: Value,
        *,
        value: Value | None = None,
        mod_revision: int | None = None,
        create_revision: int | None = None,
        version: int | None = None,
        lease: int | None = None,
    ) -> None:
        """Requires that the key has each of the given properties before the transaction."""
        wanted = without_none(
            value=None if value is None else encode(value),
            modRevision=mod_revision,
            createRevision=create_revision,
            version=version,
            lease=lease,
        )
        if not wanted:
            raise ValueError("Name a property that the key must have, or call require_missing.")
        for name, expected in wanted.items():
            self._draft.require({"key": encode(key), name: expected})

    def _write(self, key: Value, operation: Json) -> Operation:
        name = to_bytes(key)
        with self._draft.run.use():
            self._writes[name] = self._draft.write(operation, replaces=self._writes.get(name))
            self._draft.touch("replace", name)
            return self._writes[name]


class EtcdPart(_Etcd):
    """The part of an etcd keyspace. A later write of a key replaces an earlier one."""

    get = blocking(_Etcd._get)
    get_bytes = blocking(_Etcd._get_bytes)


class AsyncEtcdPart(_Etcd):
    """An `EtcdPart` whose reads are awaited."""

    get = awaitable(_Etcd._get)
    get_bytes = awaitable(_Etcd._get_bytes)
