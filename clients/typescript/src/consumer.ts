// Applies the messages of a topic or a queue in transactions that also acknowledge them.
import { BatchSize } from "./batch-size.js";
import {
  CertificateError,
  ConcurrentUseError,
  ConflictError,
  OutcomeUnknownError,
  RefusedError,
  TooManyDeadLettersError,
  UnavailableError,
} from "./errors.js";
import type { Message, Received } from "./messages.js";
import { Outcomes } from "./outcomes.js";
import { Receiver, type Source } from "./receiver.js";
import { isProgramFault, StaleMessageError, Transaction, UnfinishedCallbackError } from "./transaction.js";
import { backOff, stopwatch, type Transport } from "./transport.js";

const SLOW_HANDLER_MS = 30_000;
const MIN_RECORDS = 100; // A topic's consumer can receive ahead, because that counts no delivery.
const MAX_BATCH_SIZE = 1000;
const MIN_DELIVERY_LIMIT = 10; // Restarts and outages also deliver a message again.
const MAX_REASON = 1000;
const MAX_VISIBILITY_SECONDS = 12 * 60 * 60;

/** Applies a message or a batch. It can run more than once, so it must have no effects outside the transaction. */
export type Handler<M> = (message: M, transaction: Transaction) => unknown;

export interface ConsumerOptions {
  /** Stops the consumer after its current message or batch. The call then resolves. */
  signal?: AbortSignal;
  /** A message that fails this often moves to the dead letters. Earlier deliveries count. Default: 5. */
  maxAttempts?: number;
  /** The call fails with a `TooManyDeadLettersError` after this many dead letters in a row. Default: 10. */
  maxConsecutiveDeadLetters?: number;
  /** Gets the failures after which the consumer continues. Default: `console.warn`. */
  onWarning?: (text: string, error: unknown) => void;
  /** Allows the call inside a transaction's callback or another handler. */
  independent?: boolean;
}

/** What a consumer does after a batch: it takes the next one, divides this one, or receives again. */
type Outcome = "settled" | "divide" | "receive";

export class Consumer<M extends Message> {
  readonly #receiver: Receiver;
  readonly #outcomes: Outcomes;
  readonly #size: BatchSize;
  readonly #maxAttempts: number;
  readonly #maxDeadLetters: number;
  readonly #deliveryLimit: number;
  readonly #begunPartitions = new Set<number>();
  #sinceReceive = stopwatch();
  #consecutiveDeadLetters = 0;
  #suspects = 0; // The number of further records that may have been in the batch of a crashed consumer
  #unfinished?: Received[];

  constructor(
    private readonly transport: Transport,
    private readonly source: Source,
    maxBatchSize: number,
    private readonly parse: (received: Received) => M,
    private readonly handler: Handler<M[]>,
    private readonly options: ConsumerOptions,
  ) {
    this.#receiver = new Receiver(transport, source);
    this.#outcomes = new Outcomes(transport);
    this.#maxAttempts = options.maxAttempts ?? 5;
    this.#maxDeadLetters = options.maxConsecutiveDeadLetters ?? 10;
    this.#deliveryLimit = Math.max(MIN_DELIVERY_LIMIT, this.#maxAttempts);
    if (!(this.#maxAttempts >= 1 && this.#maxDeadLetters >= 1) || typeof handler !== "function") {
      throw new TypeError("The handler must be a function, and maxAttempts and maxConsecutiveDeadLetters at least 1.");
    }
    if (options.signal && typeof options.signal.aborted !== "boolean") {
      throw new TypeError("The option signal must be an AbortSignal, such as the signal of an AbortController.");
    }
    if (!Number.isInteger(maxBatchSize) || maxBatchSize < 1 || maxBatchSize > MAX_BATCH_SIZE) {
      throw new RangeError(`maxBatchSize must be an integer from 1 to ${MAX_BATCH_SIZE}.`);
    }
    this.#size = new BatchSize(maxBatchSize);
  }

  async run(): Promise<void> {
    try {
      for (let outages = 0; !this.#isStopped(); ) {
        try {
          await this.#receive();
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
      await this.#receiver.leave();
    }
  }

  #checkFinished = (): void => {
    if (this.#unfinished) {
      throw new UnfinishedCallbackError(
        "The handler used its transaction after it had returned. Await all of its work. Check the writes of the " +
          `messages since ${this.#nameOf(this.#unfinished.slice(0, 1))}.`,
      );
    }
  };

  #isStopped = (): boolean => this.#unfinished !== undefined || (this.options.signal?.aborted ?? false);

  async #receive(): Promise<void> {
    const max = "topic" in this.source ? Math.max(MIN_RECORDS, this.#size.max) : this.#size.current;
    const messages = await this.#receiver.receive(max, this.#isStopped);
    this.#sinceReceive = stopwatch();
    await this.#receiver.whileBusy((progress) => this.#settleAll(messages, progress));
  }

  async #settleAll(messages: Received[], progress: () => void): Promise<void> {
    for (let rest = messages; rest.length > 0 && !this.#isStopped(); progress()) {
      const first = rest[0]!;
      const batch = this.#nextBatch(rest);

      // A queue repeats a message alone. In release 5, those behind it share its deliveries.
      const isBlamed = first.deliveries > this.#deliveryLimit && ("topic" in this.source || rest === messages);
      const outcome = isBlamed ? await this.#reject(first, crashOf(first)) : await this.#settle(batch);
      if (outcome === "settled") {
        rest = rest.slice(batch.length);
        this.#suspects = Math.max(0, this.#suspects - batch.length);
      }
      if (outcome === "receive") {
        return;
      }
    }
  }

  /** A message that may have crashed a consumer is alone, so that another crash counts for no other message. */
  #nextBatch(messages: Received[]): Received[] {
    const { deliveries, partition, attempt } = messages[0]!;
    if (deliveries > 1 && attempt && !this.#begunPartitions.has(partition)) {
      this.#suspects = this.#size.max; // Only the first record of a partition has a count.
    }
    const batch = messages.slice(0, this.#suspects > 0 ? 1 : this.#size.current);
    const repeated = batch.findIndex((message) => message.deliveries > 1);
    return repeated < 0 ? batch : batch.slice(0, Math.max(1, repeated));
  }

  /** Applies a batch, or rejects a message that fails alone. */
  async #settle(batch: Received[]): Promise<Outcome> {
    for (const received of batch) {
      if (!(await this.#countAttempt(received))) {
        return "receive";
      }
    }
    const first = batch[0]!;
    let [outages, count] = [0, first.deliveries - 1];
    do {
      try {
        await this.#apply(batch);
        this.#size.succeeded(batch.length);
        this.#consecutiveDeadLetters = 0;
        return "settled";
      } catch (error) {
        if (error instanceof StaleMessageError) {
          this.#extendVisibility(first, error);
          return "receive";
        }
        if (error instanceof OutcomeUnknownError || isFatal(error)) {
          throw error;
        }
        const isDown = error instanceof UnavailableError && !(error instanceof ConflictError);
        if (batch.length > 1 && !isDown) {
          this.#size.failed(batch.length);
          this.#warn(`The consumer divides a batch that failed: ${this.#nameOf(batch)}.`, error);
          return "divide";
        }
        if (error instanceof ConcurrentUseError) {
          throw error;
        }
        if (isOutage(error)) {
          await this.#waitForCluster(error, ++outages);
          continue;
        }
        count++;
        this.#warn(`A message failed in attempt ${count} of ${this.#maxAttempts}: ${this.#nameOf(batch)}.`, error);
        if (count >= this.#maxAttempts) {
          return this.#reject(first, error);
        }
        await backOff(count, 200);
      }
    } while (!this.#isStopped());
    return "receive";
  }

  async #apply(batch: Received[]): Promise<void> {
    const elapsed = stopwatch();
    const watchdog = setInterval(() => {
      const text = `A handler's transaction has not ended after ${Math.round(elapsed() / 1000)} s`;
      this.#warn(`${text}: ${this.#nameOf(batch)}.`, new Error("The handler may hang."));
    }, SLOW_HANDLER_MS).unref();
    try {
      // Each run gets its own copies, because a handler can change them.
      await Transaction.run(this.#outcomes, (one) => this.handler(batch.map(this.parse), one), {
        traceparent: this.parse(batch[0]!).traceparent,
        acknowledge: { ...acknowledgementOf(batch), keyspace: this.source.keyspace },
        givesUp: this.#isStopped,
        onLateUse: () => (this.#unfinished ??= batch),
        beforeCommit: this.#checkFinished,
      });
    } finally {
      clearInterval(watchdog);
    }
  }

  /** Counts only the first record of a partition, because one that has killed a consumer comes first. */
  async #countAttempt({ attempt, partition }: Received): Promise<boolean> {
    if (attempt && !this.#begunPartitions.has(partition)) {
      try {
        const acknowledge = { ...attempt, keyspace: this.source.keyspace };
        await Transaction.run(this.#outcomes, () => undefined, { acknowledge });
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
    if ("queue" in this.source && 2 * held > (stale.visibilitySeconds ?? this.source.visibilitySeconds ?? 1)) {
      const seconds = Math.min(Math.ceil(2 * held), MAX_VISIBILITY_SECONDS);
      this.source.visibilitySeconds = seconds;
      const text = `The consumer lost a message after ${held.toFixed(1)} s, and now hides messages for ${seconds} s`;
      this.#warn(`${text}: ${this.#nameOf([stale])}.`, error);
    }
  }

  async #reject(received: Received, error: unknown): Promise<Outcome> {
    const reason = Buffer.from(String(error).slice(0, MAX_REASON)).toString(); // Replaces half of a surrogate pair.
    const { ok, body } = await this.transport.post<{ deadLetters: string }>(
      "/v1/messages/reject",
      { keyspace: this.source.keyspace, receipt: received.receipt, reason },
      { expects: "deadLetters" },
    );
    if (!ok) {
      this.#extendVisibility(received, error);
      return "receive";
    }
    this.#size.reset();
    this.#warn(`A message was moved to ${body.deadLetters}: ${this.#nameOf([received])}.`, error);
    if (++this.#consecutiveDeadLetters >= this.#maxDeadLetters) {
      throw new TooManyDeadLettersError(
        `The consumer has stopped, because it moved ${this.#consecutiveDeadLetters} messages in a row to the dead ` +
          `letters. Check the handler and what it writes to. The last reason was: ${reason}`,
        { cause: error },
      );
    }
    return "settled";
  }

  async #waitForCluster(error: unknown, outages: number): Promise<void> {
    if (!this.#isStopped()) {
      this.#warn(`The consumer of ${this.source.topic ?? this.source.queue} will try again.`, error);
      await backOff(outages, 200);
    }
  }

  #nameOf(batch: Received[]): string {
    const { topic, queue } = this.source;
    const { partition, offset, messageId } = batch[0]!;
    const name = topic === undefined
      ? `message ${messageId} of the queue ${queue}`
      : `offset ${offset} of partition ${partition} of the topic ${topic}`;
    return batch.length > 1 ? `${name}, and ${batch.length - 1} more` : name;
  }

  #warn(text: string, error: unknown): void {
    (this.options.onWarning ?? console.warn)(text, error);
  }
}

/** A partition needs only the condition of its first record and the operation of its last one. */
function acknowledgementOf(batch: Received[]): Received["acknowledge"] {
  const steps = new Map<unknown, Received["acknowledge"]>();
  for (const { partition, receipt, acknowledge } of batch) {
    const earlier = steps.get(partition ?? receipt) ?? acknowledge;
    steps.set(partition ?? receipt, { if: earlier.if, then: acknowledge.then });
  }
  const all = [...steps.values()];
  return { if: all.flatMap((step) => step.if ?? []), then: all.flatMap((step) => step.then ?? []) };
}

function crashOf({ deliveries }: Received): Error {
  return new Error(`No consumer finished the message in ${deliveries - 1} deliveries. It may make them crash.`);
}

function isOutage(error: unknown): boolean {
  return error instanceof RefusedError
    ? error.status === 507
    : error instanceof UnavailableError || error instanceof OutcomeUnknownError;
}

/** True if every message would fail in the same way. */
function isFatal(error: unknown): boolean {
  return error instanceof RefusedError
    ? error.missing !== undefined || (error.status !== 507 && error.code !== "invalid" && error.code !== "too-large")
    : error instanceof CertificateError || isProgramFault(error);
}
