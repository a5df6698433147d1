/** The base of this package's errors. The transaction changed nothing, unless it is an `OutcomeUnknownError`. */
export class QuorateError extends Error {
  override name = this.constructor.name;
}

/** The transaction may have committed, or may still commit. Pass `id` to `Client.resolve` to find out. */
export class OutcomeUnknownError extends QuorateError {
  /** The caller's id, or else a generated one. */
  readonly id: string;

  constructor(message?: string, options?: { cause?: unknown; id?: string }) {
    super(message, options);
    this.id = options?.id ?? "";
  }
}

/** Another call with the same id has committed, so this one changed nothing. */
export class AlreadyCommittedError extends QuorateError {
  constructor(readonly id: string) {
    super(`A transaction with the id ${id} has already committed.`);
  }
}

/** No member could serve the request before the timeout. */
export class UnavailableError extends QuorateError {}

/** Other clients changed what the transaction had read in each run, until the timeout. */
export class ConflictError extends UnavailableError {}

/** The client trusts the certificate of no endpoint. */
export class CertificateError extends QuorateError {}

/** A condition that the callback required was false, or a receipt that it acknowledged was stale. */
export class ConditionFailedError extends QuorateError {}

/** The callback read a key that it had changed, and only the commit can compute the new value. */
export class ReadAfterWriteError extends QuorateError {}

/** Concurrent work in one callback used a key in a way that could lose a write. */
export class ConcurrentUseError extends QuorateError {}

/** A callback started a transaction or a consumer without the option `independent`. */
export class NestedTransactionError extends QuorateError {}

/** The result of a write was awaited or used before the commit, or the server omitted it. */
export class PendingResultError extends QuorateError {}

/** The callback called `Transaction.abort`. */
export class AbortedError extends QuorateError {
  constructor(readonly reason: string) {
    super(reason);
  }
}

/** A consumer has ended, because it moved too many messages in a row to the dead letters. */
export class TooManyDeadLettersError extends QuorateError {}

/** The server refused the request. `status` is the HTTP status, and `code` is a name such as `invalid`. */
export class RefusedError extends QuorateError {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
    /** `table`, `topic`, `queue` or `exchange`, if the request named one that does not exist. */
    readonly missing?: string | undefined,
  ) {
    super(message);
  }
}
