from collections.abc import Callable
from typing import Any, Generic, SupportsIndex, TypeVar

from ._errors import PendingResultError, QuorateError
from ._identity import caller_tests_identity
from ._part import Operation
from ._values import Json

T = TypeVar("T")

NO_VALUE = "A write has no result inside its transaction. Read the key, or use .value after the commit."


class Pending(Generic[T]):
    """The result of a write. It is available after the transaction has committed.

    Inside the callback, any comparison or conversion raises. So does `is`, if it follows the write at once.
    """

    def __init__(self, operation: Operation, convert: Callable[[Json], T]) -> None:
        if caller_tests_identity():
            raise PendingResultError(NO_VALUE)
        self._operation, self._convert = operation, convert

    @property
    def has_value(self) -> bool:
        """True after the commit, unless the server omitted the results because they were too large."""
        return self._operation.has_result

    @property
    def value(self) -> T:
        self._check_ended()
        if not self.has_value:
            raise QuorateError("The transaction has not committed, or the server omitted its results.")
        return self._convert(self._operation.result)

    def __bool__(self) -> bool:
        raise PendingResultError(NO_VALUE)

    def __eq__(self, other: object) -> bool:
        self._check_ended()
        # After the commit, a program may compare its callback's result with a marker such as "sold out".
        if not isinstance(other, Pending) and (not self.has_value or self.value == other):
            raise TypeError("Compare the .value of a write's result.")
        return self is other

    def __hash__(self) -> int:
        self._check_ended()
        return object.__hash__(self)

    def __str__(self) -> str:
        return str(self.value)

    def __repr__(self) -> str:
        self._check_ended()
        return f"Pending({self.value!r})" if self.has_value else "Pending()"

    def __reduce_ex__(self, protocol: SupportsIndex) -> str | tuple[Any, ...]:
        self._check_ended()
        return super().__reduce_ex__(protocol)

    def _check_ended(self) -> None:
        if self._operation.is_collecting:
            raise PendingResultError(NO_VALUE)
