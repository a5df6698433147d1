import { AsyncLocalStorage } from "node:async_hooks";
import { setMaxListeners } from "node:events";
import { setImmediate } from "node:timers/promises";
import { ConcurrentUseError, QuorateError } from "./errors.js";
import { type Access, History } from "./history.js";
import { Lineage, runAt, startFollowing, stopFollowing } from "./lineage.js";
import type { Answer, Transport } from "./transport.js";
import { handleRejections } from "./turns.js";

export interface Outcome {
  parts?: { results: unknown[] }[];
  failed?: { part: number; condition?: number; operation?: number }[];
  error?: { code?: string; epoch?: unknown };
}

interface OpenRead {
  arrived: Promise<unknown>;
  answer: () => void;
  reject: (error: unknown) => void;
}

const context = new AsyncLocalStorage<Run>();

/**
 * One run of a callback. It sends reads in parallel, but hands out one answer in each turn of the event loop. The reads
 * that follow from an answer come first, so pieces of work that wait only for the transaction run one after the other.
 */
export class Run {
  /** The first error that keeps this run from committing, even if the callback catches it. */
  failure: { error: unknown } | undefined;
  onLateUse: (() => void) | undefined;
  readonly #history = new History();
  readonly #reads: OpenRead[] = [];
  readonly #failed = new AbortController();
  #newReads = 0; // The reads since the last answer, which stand at the front
  #isAnswering = false;

  constructor(
    private readonly transport: Transport,
    private readonly traceparent: string | undefined,
  ) {
    setMaxListeners(0, this.#failed.signal);
  }

  /** The run of the callback that has started the present work, unless that callback has ended. */
  static get enclosing(): Run | undefined {
    const run = context.getStore();
    return run?.isClosed ? undefined : run;
  }

  /** True once the callback has ended. */
  get isClosed(): boolean {
    return this.#history.root.hasEnded;
  }

  get hasOpenReads(): boolean {
    return this.#reads.length > 0;
  }

  enter<T>(callback: () => T): T {
    startFollowing();
    return runAt(this.#history.root, () => context.run(this, callback));
  }

  close(): void {
    if (!this.isClosed) {
      stopFollowing(this.#history.root);
    }
  }

  /** Makes the run fail with this error, unless it has failed before. Its reads fail, and its writes have no effect. */
  fail(error: unknown): void {
    if (!this.failure) {
      this.failure = { error };
      this.#failed.abort(error);
      this.#reads.splice(0).forEach((read) => read.reject(error));
    }
    // The caller gets the failure. It must not also end the process through a piece of work that nothing awaits.
    handleRejections(() => context.getStore() === this);
  }

  checkOpen(): void {
    if (this.isClosed) {
      this.onLateUse?.();
      if (!this.failure) {
        throw new QuorateError("A transaction cannot be used after its callback has returned. Await all its reads.");
      }
    }
    if (this.failure) {
      this.fail(this.failure.error);
    }
  }

  /** Returns the result of `evaluate`, which runs when the request has ended and it is this read's turn. */
  read<T>(accesses: readonly Access[], request: () => Promise<unknown> | undefined, evaluate: () => T): Promise<T> {
    this.checkOpen();
    if (this.failure) {
      throw this.failure.error;
    }
    const arrived = Promise.allSettled([request()]);
    const endRead = this.#history.beginRead(accesses);
    const promise = new Promise<T>((resolve, reject) => {
      const answer = () => {
        try {
          resolve(evaluate());
        } catch (error) {
          reject(error);
        }
        this.#refuse(endRead(promise));
      };
      this.#reads.splice(this.#newReads++, 0, { arrived, answer, reject });
      if (!this.#isAnswering) {
        void runAt(new Lineage(), () => this.#answerReads()); // The loop belongs to no piece of the callback.
      }
    });
    return promise;
  }

  noteWrite(accesses: readonly Access[]): void {
    this.checkOpen();
    if (!this.failure) {
      this.#refuse(this.#history.write(accesses));
    }
  }

  /** Sends parts that write nothing. By default, the request ends when the run fails. */
  post(parts: object[], { signal }: { signal: AbortSignal | undefined } = this.#failed): Promise<Answer<Outcome>> {
    const options = { expects: "committed", traceparent: this.traceparent, signal };
    return this.transport.post("/v1/transactions", { parts }, options);
  }

  #refuse(access: Access | undefined): void {
    if (access) {
      this.fail(
        new ConcurrentUseError(
          `Concurrent work in one callback used ${access.key} in the keyspace ${access.keyspace}, and a write could ` +
            "be lost, so nothing changed. Run the pieces one after the other.",
        ),
      );
    }
  }

  async #answerReads(): Promise<void> {
    this.#isAnswering = true;
    for (let next = this.#reads[0]; next; next = this.#reads[0]) {
      await next.arrived;
      await setImmediate();
      if (next === this.#reads[0]) {
        this.#reads.shift();
        this.#newReads = 0;
        next.answer();
        await setImmediate();
      }
    }
    this.#isAnswering = false;
  }
}
