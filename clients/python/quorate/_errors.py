class QuorateError(Exception):
    """The base of this package's errors.

    The transaction changed nothing, unless the error is an `OutcomeUnknownError` or an `AlreadyCommittedError`.
    """


class OutcomeUnknownError(QuorateError):
    """The transaction may have committed, or may still commit. Pass its `id` to the client's `resolve`."""

    def __init__(self, *args: object, id: str = "") -> None:
        super().__init__(*args)
        self.id = id


class AlreadyCommittedError(QuorateError):
    """A transaction with this `id` has committed, in this call or in an earlier one. Its results are not available."""

    def __init__(self, id: str) -> None:
        super().__init__(id)
        self.id = id

    def __str__(self) -> str:
        return f"A transaction with the id {self.id} has already committed."


class UnavailableError(QuorateError):
    """No member could serve the request before the timeout."""


class ConflictError(UnavailableError):
    """Other clients changed what the transaction had read in each run, until the timeout."""


class CertificateError(QuorateError):
    """The client trusts the certificate of no endpoint."""


class EndpointError(QuorateError):
    """No endpoint speaks HTTP. The port may be that of another protocol."""


class ConcurrentUseError(QuorateError):
    """Threads or tasks of one callback used a key in a way that no serial order of them explains."""


class NestedTransactionError(QuorateError):
    """A callback or a handler started another transaction or a consumer without `independent=True`."""


class ConditionFailedError(QuorateError):
    """A condition that the callback required was false, or a receipt that it acknowledged was stale."""


class ReadAfterWriteError(QuorateError):
    """The callback read a key that it had changed, and only the commit can compute the new value."""


class AbortedError(QuorateError):
    """The callback called `Transaction.abort`."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason


class TooManyDeadLettersError(QuorateError):
    """A consumer has ended, because it moved too many messages in a row to the dead letters."""


class RefusedError(QuorateError):
    """The server refused the request. `status` is the HTTP status, and `code` is a name such as `invalid`.

    `missing` is `table`, `topic`, `queue` or `exchange` if the request named one that does not exist.
    """

    def __init__(self, status: int, code: str, message: str, missing: str | None = None) -> None:
        super().__init__(status, code, message)
        self.status = status
        self.code = code
        self.missing = missing

    def __str__(self) -> str:
        return str(self.args[2])


class PendingResultError(QuorateError, TypeError):
    """The callback used the result of a write as a value."""


class CallbackTypeError(TypeError):
    """The callback returned before it had done its work."""


class StaleMessageError(Exception):
    """The message that a consumer wanted to acknowledge has been applied or delivered again."""
