// Applies each message of a topic or a queue in a transaction that also acknowledges it.
import { randomUUID } from "node:crypto";
import {
  CertificateError,
  OutcomeUnknownError,
  RefusedError,
  TooManyDeadLettersError,
  UnavailableError,
} from "./errors.js";
import type { Message, Received } from "./messages.js";
import { StaleMessageError, Transaction, UnfinishedCallbackError } from "./transaction.js";
import { backOff, stopwatch, type Transport } from "./transport.js";

const HEARTBEAT_MS = 5_000; // A consumer keeps its partitions only while it receives.
const LEAVE_TIMEOUT_MS = 5_000;
const MIN_DELIVERY_LIMIT = 10; // Restarts and outages also deliver a message again.
const MAX_REASON = 1000;
const MAX_VISIBILITY_SECONDS = 12 * 60 * 60;

/** Applies one message. It can run more than once, so it must have no effects outside the transaction. */
export type Handler<M> = (message: M, transaction: Transaction) => unknown;

export interface ConsumerOptions {
  /** Stops the consumer after its current message. The call then resolves. */
  signal?: AbortSignal;
  /** A message that fails this often moves to the dead letters. Earlier deliveries count. Default: 5. */
  maxAttempts?: number;
  /** The call fails with a `TooManyDeadLettersError` after this many dead letters in a row. Default: 10. */
  maxConsecutiveDeadLetters?: number;
  /** Gets the failures after which the consumer continues. Default: `console.warn`. */
  onWarning?: (text: string, error: unknown) => void;
}

export class Consumer<M extends Message> {
  readonly #request: {
    keyspace: string;
    consumer: string;
    waitMs: number;
    cursor?: string;
    visibilitySeconds?: number;
  };
  readonly #maxAttempts: number;
  readonly #maxDeadLetters: number;
  // A record can arrive again between its attempts, so each partition keeps an offset and its failures.
  readonly #failures = new Map<number | undefined, { identity: unknown; count: number }>();
  readonly #begunPartitions = new Set<number>();
  #sinceReceive = stopwatch();
  #consecutiveDeadLetters = 0;
  #unfinished?: Received;

  constructor(
    private readonly transport: Transport,
    source: { keyspace: string } & Record<string, unknown>,
    private readonly parse: (received: Received) => M,
    private readonly handler: Handler<M>,
    private readonly options: ConsumerOptions,
  ) {
    this.#request = { ...source, consumer: randomUUID(), waitMs: 1000 };
    this.#maxAttempts = options.maxAttempts ?? 5;
    this.#maxDeadLetters = options.maxConsecutiveDeadLetters ?? 10;
    if (!(this.#maxAttempts >= 1 && this.#maxDeadLetters >= 1) || typeof handler !== "function") {
      throw new TypeError("The handler must be a function, and maxAttempts and maxConsecutiveDeadLetters at least 1.");
    }
  }

  async run(): Promise<void> {
    try {
      for (let outages = 0; !this.#isStopped(); ) {
        try {
          await this.#applyBatch();
          outages = 0;
        } catch (error) {
          if (!isOutage(error)) {
            throw error;
          }
          await this.#waitForCluster(error, ++outages);
        }
      }
      this.#checkFinished();
    } finally {
      await this.transport
        .post("/v1/messages/leave", this.#request, { timeoutMs: LEAVE_TIMEOUT_MS, givesUp: () => true })
        .catch(() => undefined); // The partitions then move after a timeout.
    }
  }

  #checkFinished = (): void => {
    if (this.#unfinished) {
      const { offset, partition, messageId } = this.#unfinished;
      const name = "topic" in this.#request ? `offset ${offset} of partition ${partition}` : `the id ${messageId}`;
      throw new UnfinishedCallbackError(
        "The handler used its transaction after it had returned. Await all of its work. Check the writes of the " +
          `messages since ${name}.`,
      );
    }
  };

  #isStopped = (): boolean => this.#unfinished !== undefined || (this.options.signal?.aborted ?? false);

  #mustReceive = (): boolean => "topic" in this.#request && this.#sinceReceive() >= HEARTBEAT_MS;

  #givesUp = (): boolean => this.#isStopped() || this.#mustReceive();

  async #applyBatch(): Promise<void> {
    const { body } = await this.transport.post<{ cursor?: string | null; messages: Received[] }>(
      "/v1/messages/receive",
      this.#request,
      { expects: "messages", givesUp: this.#isStopped },
    );
    this.#sinceReceive = stopwatch();
    this.#request.cursor = body.cursor ?? this.#request.cursor;
    for (const received of body.messages) {
      if (this.#isStopped() || !(await this.#settle(received)) || this.#mustReceive()) {
        return;
      }
    }
  }

  /** Applies or rejects a message. Returns false if the consumer must receive again. */
  async #settle(received: Received): Promise<boolean> {
    if (received.deliveries > Math.max(MIN_DELIVERY_LIMIT, this.#maxAttempts)) {
      const text = `No consumer finished the message in ${received.deliveries - 1} deliveries. It may make them crash.`;
      return this.#reject(received, new Error(text));
    }
    if (!(await this.#countAttempt(received))) {
      return false;
    }
    const options = {
      traceparent: this.parse(received).traceparent,
      acknowledge: { ...received.acknowledge, keyspace: this.#request.keyspace },
      givesUp: this.#givesUp,
      onLateUse: () => (this.#unfinished ??= received),
      beforeCommit: this.#checkFinished,
    };
    let outages = 0;
    do {
      try {
        // Each run gets its own copy, because a handler can change the bytes.
        await Transaction.run(this.transport, (one) => this.handler(this.parse(received), one), options);
        this.#consecutiveDeadLetters = 0;
        return true;
      } catch (error) {
        if (error instanceof StaleMessageError) {
          this.#extendVisibility(received, error);
          return false;
        }
        if (error instanceof OutcomeUnknownError || isFatal(error)) {
          throw error;
        }
        if (isOutage(error)) {
          await this.#waitForCluster(error, ++outages);
          continue;
        }
        const identity = "topic" in this.#request ? received.offset : received.receipt;
        const last = this.#failures.get(received.partition);
        const count = last?.identity === identity ? last.count + 1 : received.deliveries;
        this.#failures.set(received.partition, { identity, count });
        this.#warn(`A message failed in attempt ${count} of ${this.#maxAttempts}.`, error);
        if (count >= this.#maxAttempts) {
          return this.#reject(received, error);
        }
        await backOff(count, 200);
      }
    } while (!this.#givesUp());
    return false;
  }

  /** Counts only the first record of a partition, because one that has killed a consumer comes first. */
  async #countAttempt({ attempt, partition }: Received): Promise<boolean> {
    if (attempt && !this.#begunPartitions.has(partition)) {
      try {
        const acknowledge = { ...attempt, keyspace: this.#request.keyspace };
        await Transaction.run(this.transport, () => undefined, { acknowledge });
      } catch (error) {
        if (error instanceof StaleMessageError) {
          return false;
        }
        throw error;
      }
      this.#begunPartitions.add(partition);
    }
    return true;
  }

  /** Keeps slow consumers from taking a message from each other forever. */
  #extendVisibility(stale: Received, error: unknown): void {
    const held = this.#sinceReceive() / 1000;
    // A purge also makes a message stale, and must not shorten the time.
    if ("queue" in this.#request && 2 * held > (stale.visibilitySeconds ?? this.#request.visibilitySeconds ?? 1)) {
      const seconds = Math.min(Math.ceil(2 * held), MAX_VISIBILITY_SECONDS);
      this.#request.visibilitySeconds = seconds;
      const text = `The consumer lost a message after ${held.toFixed(1)} s, and now hides messages for ${seconds} s.`;
      this.#warn(text, error);
    }
  }

  async #reject(received: Received, error: unknown): Promise<boolean> {
    const reason = Buffer.from(String(error).slice(0, MAX_REASON)).toString(); // Replaces half of a surrogate pair.
    const { ok, body } = await this.transport.post<{ deadLetters: string }>(
      "/v1/messages/reject",
      { keyspace: this.#request.keyspace, receipt: received.receipt, reason },
      { expects: "deadLetters" },
    );
    if (!ok) {
      this.#extendVisibility(received, error);
      return false;
    }
    this.#warn(`The message was moved to ${body.deadLetters}.`, error);
    if (++this.#consecutiveDeadLetters >= this.#maxDeadLetters) {
      throw new TooManyDeadLettersError(
        `The consumer has stopped, because it moved ${this.#consecutiveDeadLetters} messages in a row to the dead ` +
          `letters. Check the handler and what it writes to. The last reason was: ${reason}`,
        { cause: error },
      );
    }
    return true;
  }

  async #waitForCluster(error: unknown, outages: number): Promise<void> {
    if (!this.#isStopped()) {
      this.#warn("The consumer will try again.", error);
      await backOff(outages, 200);
    }
  }

  #warn(text: string, error: unknown): void {
    (this.options.onWarning ?? console.warn)(text, error);
  }
}

function isOutage(error: unknown): boolean {
  return error instanceof RefusedError
    ? error.status === 507
    : error instanceof UnavailableError || error instanceof OutcomeUnknownError;
}

/** True if every message would fail in the same way. */
function isFatal(error: unknown): boolean {
  return error instanceof RefusedError
    ? error.status !== 507 && error.code !== "invalid" && error.code !== "too-large"
    : error instanceof CertificateError || error instanceof UnfinishedCallbackError;
}
