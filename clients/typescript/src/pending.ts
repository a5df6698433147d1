import { PendingResultError } from "./errors.js";
import type { Operation } from "./part.js";
import type { Run } from "./run.js";

/** The result of a write. It is available after the transaction has committed. Do not await it or test it before. */
export interface Pending<T> {
  /** True after the commit, unless the server omitted the results because they were too large. */
  readonly hasValue: boolean;
  readonly value: T;
  /** Returns the text of `value`. It throws before the commit, as that property does. */
  toString(): string;
}

/** What a write returns. Its `then` makes TypeScript refuse `if (write)`, as it refuses the test of a promise. */
export interface Write<T> extends Pending<T> {
  then(resolve: (result: Pending<T>) => unknown): void;
}

const TOO_EARLY = "A write has no result before the commit. To decide on a value, read it before you write.";

/**
 * JavaScript cannot intercept `if (result)` or `result === 0`, but it can intercept the await before them. A result
 * that is an object in every library cannot pass such a test wrongly, so it has the option `mayBeAwaited`.
 */
export function pending<T>(
  run: Run,
  operation: Operation,
  convert: (result: never) => T,
  { mayBeAwaited = false } = {},
): Write<T> {
  let isResolving = false;
  const result: Pending<T> = {
    get hasValue() {
      return operation.result !== undefined;
    },
    get value() {
      if (operation.result === undefined) {
        throw new PendingResultError(
          run.isClosed ? "The transaction has not committed, or the server omitted its results." : TOO_EARLY,
        );
      }
      return convert(operation.result as never);
    },
    toString() {
      return String(this.value);
    },
  };

  // JavaScript also calls `then` on what a callback returns. In that case, the callback has ended one microtask later.
  const then = (resolve: (value: unknown) => void) => {
    isResolving = true;
    resolve(guarded);
    isResolving = false;
    void Promise.resolve().then(() => {
      if (!run.isClosed) {
        run.fail(new PendingResultError(`Remove the await before ${String(operation.json[0])}. ${TOO_EARLY}`));
      }
    });
  };

  const guarded: Pending<T> = new Proxy(result, {
    get(target, name) {
      if (run.isClosed || typeof name === "symbol" || name in target) {
        return Reflect.get(target, name);
      }
      if (name === "then") {
        return mayBeAwaited || isResolving ? undefined : then;
      }
      throw new PendingResultError(TOO_EARLY);
    },
  });
  return guarded as Write<T>;
}
