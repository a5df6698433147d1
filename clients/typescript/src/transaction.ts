import { setImmediate } from "node:timers/promises";
import { isGeneratorObject, isPromise } from "node:util/types";
import { limitArguments } from "./arguments.js";
import { DynamoDbPart } from "./dynamodb.js";
import {
  AbortedError,
  AlreadyCommittedError,
  ConditionFailedError,
  ConflictError,
  NestedTransactionError,
  OutcomeUnknownError,
  PendingResultError,
  QuorateError,
  RefusedError,
  UnavailableError,
} from "./errors.js";
import { EtcdPart } from "./etcd.js";
import { KafkaPart } from "./kafka.js";
import type { Call, Outcomes } from "./outcomes.js";
import { Draft, type Part } from "./part.js";
import { QueuePart } from "./queues.js";
import { RedisPart } from "./redis.js";
import { Run } from "./run.js";
import { backOff, stopwatch } from "./transport.js";

/** The message that a consumer wanted to acknowledge has been applied or delivered again. */
export class StaleMessageError extends Error {}

/** The callback returned before it had done its work. */
export class UnfinishedCallbackError extends QuorateError {}

const UNFINISHED = "The callback returned before it had done its work. Await all of it.";

/** True for the mistakes of a callback that do not depend on the data. */
export function isProgramFault(error: unknown): boolean {
  return [UnfinishedCallbackError, NestedTransactionError, PendingResultError].some((type) => error instanceof type);
}

function mayDependOnData(error: unknown): boolean {
  return error instanceof RefusedError
    ? error.code === "invalid"
    : ![AlreadyCommittedError, OutcomeUnknownError, UnavailableError].some((type) => error instanceof type);
}

export interface Acknowledgement {
  keyspace: string;
  if?: unknown[];
  then?: unknown[][];
}

interface RunOptions {
  id?: string | undefined;
  traceparent?: string | undefined;
  signal?: AbortSignal | undefined;
  acknowledge?: Acknowledgement;
  givesUp?: () => boolean;
  /** Is called if the callback leaves work behind that uses the transaction during or after the commit. */
  onLateUse?: () => void;
  beforeCommit?: () => void;
}

function membersOf(value: unknown): unknown[] {
  const isPlain = value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;
  // The getter of a write's result throws before the commit.
  return Array.isArray(value) || isPlain
    ? Object.values(Object.getOwnPropertyDescriptors(value)).map((one): unknown => one.value)
    : [];
}

/**
 * One run of a transaction's callback. A read goes to the cluster at once and becomes a condition of the commit. Writes
 * are sent with the commit. Await all reads before the callback returns.
 */
export class Transaction {
  readonly #run: Run;
  readonly #drafts = new Map<string, Draft>();
  readonly #parts = new Map<string, Part>();
  readonly #signal: AbortSignal | undefined;

  private constructor(run: Run, signal: AbortSignal | undefined) {
    this.#run = run;
    this.#signal = signal;
  }

  /** @internal Runs the callback until its reads are current at the commit. */
  static async run<T>(
    outcomes: Outcomes,
    callback: (transaction: Transaction) => T,
    options: RunOptions,
  ): Promise<Awaited<T>> {
    const { id, traceparent, signal } = options;
    const call: Call = { id, traceparent, signal, elapsed: stopwatch() };

    // A callback that finds nothing to do, or reports "sold out", may see the effect of its own earlier commit.
    const checkUnused = () => id !== undefined && !call.hasCommitted && outcomes.checkUnused(id, signal);
    const result = await Transaction.#repeat(outcomes, call, callback, options).catch(async (error: unknown) => {
      if (mayDependOnData(error)) {
        await checkUnused();
      }
      throw error;
    });
    await checkUnused();
    return result;
  }

  static async #repeat<T>(
    outcomes: Outcomes,
    call: Call,
    callback: (transaction: Transaction) => T,
    options: RunOptions,
  ): Promise<Awaited<T>> {
    const { transport } = outcomes;
    for (let runs = 1; ; runs++) {
      options.signal?.throwIfAborted();
      const transaction = new Transaction(new Run(transport, options.traceparent), options.signal);
      const called = await transaction.#call(callback);
      transaction.#run.onLateUse = called && options.onLateUse;
      options.beforeCommit?.();
      if (called && (await transaction.#commit(outcomes, call, options.acknowledge))) {
        return called.result;
      }
      if (runs > 1) {
        if (call.elapsed() >= transport.timeoutMs || options.givesUp?.()) {
          throw new ConflictError(`Other clients changed what the transaction had read in all its ${runs} runs.`);
        }
        await backOff(runs - 1, 10);
      }
    }
  }

  etcd(keyspace = "default"): EtcdPart {
    return this.#part(keyspace, EtcdPart);
  }

  redis(keyspace = "redis"): RedisPart {
    return this.#part(keyspace, RedisPart);
  }

  kafka(keyspace = "kafka"): KafkaPart {
    return this.#part(keyspace, KafkaPart);
  }

  dynamodb(keyspace = "dynamodb"): DynamoDbPart {
    return this.#part(keyspace, DynamoDbPart);
  }

  queues(keyspace = "amqp"): QueuePart {
    return this.#part(keyspace, QueuePart);
  }

  /** Ends the transaction without a change. The caller gets an `AbortedError` with the reason. */
  abort(reason: string): never {
    this.#run.checkOpen();
    const error = new AbortedError(reason);
    this.#run.fail(error);
    throw error;
  }

  #draft(keyspace: string): Draft {
    const draft = this.#drafts.get(keyspace) ?? new Draft(this.#run, keyspace);
    this.#drafts.set(keyspace, draft);
    return draft;
  }

  #part<P extends Part>(keyspace: string, kind: new (draft: Draft) => P): P {
    this.#run.checkOpen();
    const part = this.#parts.get(keyspace) ?? new kind(this.#draft(keyspace));
    if (!(part instanceof kind)) {
      throw new TypeError(`The transaction uses the keyspace ${keyspace} with another protocol.`);
    }
    this.#parts.set(keyspace, part);
    return part;
  }

  /** Returns nothing if the callback failed after an outdated read. */
  async #call<T>(callback: (transaction: Transaction) => T): Promise<{ result: Awaited<T> } | undefined> {
    const run = this.#run;
    const called = await this.#untilCancelled(callback);
    const unfinished = (text: string) => run.fail(new UnfinishedCallbackError(text));
    const values: unknown[] = [called?.result, ...membersOf(called?.result)];
    if (values.some(isGeneratorObject)) {
      unfinished("The callback must not be a generator, or return one.");
    }

    // Such promises come from `items.map(async ...)` without `Promise.all`.
    const unfulfilled = new Set(values.filter(isPromise));
    unfulfilled.forEach((one) => void one.then(() => unfulfilled.delete(one)).catch(() => undefined));

    // Work that was not awaited shows itself within this turn of the event loop, unless it waits for something else.
    await setImmediate();
    if (unfulfilled.size > 0) {
      unfinished(UNFINISHED);
    }
    return run.failure ? this.#rethrow() : called;
  }

  /** Returns nothing if the callback throws, or if the signal aborts before it ends. */
  #untilCancelled<T>(callback: (transaction: Transaction) => T): Promise<{ result: Awaited<T> } | undefined> {
    const [run, signal] = [this.#run, this.#signal];
    return new Promise((resolve) => {
      const close = () => {
        signal?.removeEventListener("abort", cancel);
        run.close();
      };
      const fail = (error: unknown) => {
        close();
        if (run.failure?.error instanceof AbortedError) {
          run.failure = { error }; // The callback may have replaced the abort with an error of its own.
        }
        run.fail(error);
        resolve(undefined);
      };
      const cancel = () => fail(signal?.reason);
      const finish = (result: Awaited<T>) => {
        close();
        run.onLateUse = () => run.fail(new UnfinishedCallbackError(UNFINISHED));
        if (run.hasOpenReads) {
          run.onLateUse();
        }
        resolve({ result });
      };
      signal?.addEventListener("abort", cancel);
      try {
        Promise.resolve(run.enter(() => callback(this))).then(finish, fail);
      } catch (error) {
        fail(error);
      }
    });
  }

  /** Throws the run's failure, unless a read is outdated. Reads from different moments can show an impossible state. */
  async #rethrow(): Promise<undefined> {
    const error = this.#run.failure?.error;
    this.#signal?.throwIfAborted();
    if (error instanceof UnavailableError || isProgramFault(error) || (await this.#readsHold())) {
      throw error;
    }
  }

  async #readsHold(): Promise<boolean> {
    const parts = [...this.#drafts.values()].flatMap((draft) => {
      const reads = draft.conditions.filter(({ origin }) => origin === "read");
      return reads.length > 0 ? [draft.toJson(reads, [])] : [];
    });
    return parts.length === 0 || (await this.#run.post(parts, { signal: this.#signal })).ok;
  }

  /** Returns false if a read is outdated. */
  async #commit(outcomes: Outcomes, call: Call, acknowledge: Acknowledgement | undefined): Promise<boolean> {
    if (acknowledge) {
      const draft = this.#draft(acknowledge.keyspace);
      draft.conditions.push(...(acknowledge.if ?? []).map((json) => ({ json, origin: "consumer" as const })));
      draft.operations.push(...(acknowledge.then ?? []).map((json) => ({ json, origin: "consumer" as const })));
    }
    const drafts = [...this.#drafts.values()].filter((draft) => draft.conditions.length + draft.operations.length > 0);
    if (drafts.length === 0) {
      return true;
    }

    const writes = drafts.some((draft) => draft.operations.length > 0);
    const parts = drafts.map((draft) => draft.toJson(draft.conditions, draft.operations));
    const { signal } = call;
    const { ok, body } = await (writes ? outcomes.commit(parts, call) : this.#run.post(parts, { signal }));
    if (ok) {
      for (const [part, draft] of drafts.entries()) {
        draft.operations.forEach((operation, i) => (operation.result = body.parts?.[part]?.results[i]));
      }
      return true;
    }

    const failures = (body.failed ?? []).map(({ part, condition, operation = -1 }) => {
      const draft = drafts[part];
      const step = condition === undefined ? draft?.operations[operation] : draft?.conditions[condition];
      return { keyspace: draft?.keyspace, origin: step?.origin };
    });
    if (failures.some(({ origin }) => origin === "consumer")) {
      throw new StaleMessageError();
    }
    // The server does not list every false condition.
    if (failures.some(({ origin }) => origin === "read") || !(await this.#readsHold())) {
      return false;
    }
    const keyspace = failures[0]?.keyspace;
    throw new ConditionFailedError(`A required condition is false in the keyspace ${keyspace}, so nothing changed.`);
  }
}

limitArguments(Transaction.prototype, { etcd: 1, redis: 1, kafka: 1, dynamodb: 1, queues: 1, abort: 1 });
