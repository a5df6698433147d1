import { isDate } from "node:util/types";
import { checkOptions, checkSurplus, limitArguments } from "./arguments.js";
import { Consumer, type ConsumerOptions, type Handler } from "./consumer.js";
import { NestedTransactionError } from "./errors.js";
import { type QueueMessage, queueMessageOf, recordOf, type TopicRecord } from "./messages.js";
import { checkId, checkOwnId, Outcomes } from "./outcomes.js";
import { Run } from "./run.js";
import { Transaction } from "./transaction.js";
import { Transport } from "./transport.js";

const CONSUMER_OPTIONS = ["keyspace", "signal", "maxAttempts", "maxConsecutiveDeadLetters", "onWarning", "independent"];
const DEFAULT_BATCH_SIZE = 100;

export interface ClientOptions {
  /** The user to log in as, with `password`. */
  user?: string | undefined;
  password?: string | undefined;
  /** A bearer token, in place of a user. */
  token?: string | undefined;
  /** The CAs to trust in place of Node's own, as the contents of a PEM file. */
  ca?: string | Uint8Array | undefined;
  /** The client certificate, as the contents of a PEM file. It needs `key`. */
  cert?: string | Uint8Array | undefined;
  key?: string | Uint8Array | undefined;
  /**
   * The time for all attempts of a request, and for all runs of a callback that has conflicts. A request ends after
   * 9 minutes at the latest. Default: 30,000.
   */
  timeoutMs?: number | undefined;
}

export interface TransactionOptions {
  /**
   * A name for this work, such as an order number, of at most 256 bytes. Within 10 minutes, only one call with this id
   * commits, and the others fail with an `AlreadyCommittedError`.
   */
  id?: string | undefined;
  /** A W3C trace context, which continues into the transaction's records and messages. */
  traceparent?: string | undefined;
  /** Cancels the call. It then fails with the signal's reason, or with an `OutcomeUnknownError` during the commit. */
  signal?: AbortSignal | undefined;
  /** Allows the call inside another callback. It commits in each run of that callback, even if that one aborts. */
  independent?: boolean | undefined;
}

export interface ResolveOptions {
  /** When the first call with the id began. A client that has not made that call needs this to answer false. */
  sentAt?: Date | undefined;
  signal?: AbortSignal | undefined;
}

export interface TopicOptions extends ConsumerOptions {
  topic: string;
  /** The consumer group. Its consumers share the partitions. */
  group: string;
  /** Default: `kafka`. */
  keyspace?: string;
}

export interface QueueOptions extends ConsumerOptions {
  queue: string;
  /** Default: `amqp`. */
  keyspace?: string;
  vhost?: string;
  /**
   * A message that is not applied within this time is delivered again. The consumer extends it if the handler turns out
   * to need more. Default: the queue's own visibility timeout, or 30.
   */
  visibilitySeconds?: number;
}

export interface BatchOptions {
  /** The maximum number of messages in one transaction, from 1 to 1,000. Default: 100. */
  maxBatchSize?: number | undefined;
}

/** A client of one cluster. It reuses its connections, and an idle client does not keep the process alive. */
export class Client {
  readonly #transport: Transport;
  readonly #outcomes: Outcomes;

  /** Creates a client without connecting. The endpoints are the members' client URLs, also separated by commas. */
  constructor(endpoints: string | readonly string[], options: ClientOptions = {}, ...surplus: never[]) {
    checkSurplus("Client", 2, [endpoints, options, ...surplus]);
    checkOptions(options, "user", "password", "token", "ca", "cert", "key", "timeoutMs");
    const { user, password, token, cert, key } = options;
    if ((user === undefined) !== (password === undefined) || (user !== undefined && token !== undefined)) {
      throw new TypeError("Pass either a user and a password, or a token.");
    }
    if (user?.includes(":")) {
      throw new TypeError("A user name cannot have a colon.");
    }
    if ((cert === undefined) !== (key === undefined)) {
      throw new TypeError("Pass both cert and key, or neither.");
    }
    const basic = user === undefined ? undefined : `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
    const authorization = token === undefined ? basic : `Bearer ${token}`;
    this.#transport = new Transport(endpoints, authorization, options, options.timeoutMs ?? 30_000);
    this.#outcomes = new Outcomes(this.#transport);
  }

  /** Closes the connections. Call it after all transactions and consumers have ended. */
  close(): void {
    this.#transport.close();
  }

  /**
   * Runs the callback, commits all its writes or none, and returns its result. The callback runs again if another
   * client changes what it has read, so it must have no other effects.
   */
  async transaction<T>(
    callback: (transaction: Transaction) => T,
    options: TransactionOptions = {},
  ): Promise<Awaited<T>> {
    checkOptions(options, "id", "traceparent", "signal", "independent");
    checkNesting(options);
    const { id, traceparent, signal } = options;
    if (id !== undefined) {
      checkOwnId(id);
    }
    return await Transaction.run(this.#outcomes, callback, { id, traceparent, signal });
  }

  /**
   * Returns whether the transaction with this id has committed, or fails with an `OutcomeUnknownError` again. After
   * false, it can no longer commit. For a generated id, the client sends the request again, which may commit it.
   */
  async resolve(id: string, options: ResolveOptions = {}): Promise<boolean> {
    checkId(id);
    checkOptions(options, "sentAt", "signal");
    const { sentAt, signal } = options;
    if (sentAt !== undefined && (!isDate(sentAt) || Number.isNaN(sentAt.getTime()))) {
      throw new TypeError("The option sentAt must be a valid Date.");
    }
    return await this.#outcomes.resolve(id, sentAt, signal);
  }

  /**
   * Applies each record exactly once, until the signal aborts. The handler's writes and the record's offset commit
   * together. The call fails if a login, a right, a keyspace, a topic, a table or a queue is missing.
   */
  async consumeTopic(options: TopicOptions, handler: Handler<TopicRecord>): Promise<void> {
    await this.#consumeTopic(options, 1, singly(handler));
  }

  /**
   * Like `consumeTopic`, but applies several records in each transaction. If a batch fails, the consumer halves it
   * until the failing record is alone.
   */
  async consumeTopicBatch(options: TopicOptions & BatchOptions, handler: Handler<TopicRecord[]>): Promise<void> {
    const { maxBatchSize = DEFAULT_BATCH_SIZE, ...others } = options;
    await this.#consumeTopic(others, maxBatchSize, handler);
  }

  /** Applies each message exactly once, as `consumeTopic` does for records. */
  async consumeQueue(options: QueueOptions, handler: Handler<QueueMessage>): Promise<void> {
    await this.#consumeQueue(options, 1, singly(handler));
  }

  /** Applies several messages in each transaction, as `consumeTopicBatch` does for records. */
  async consumeQueueBatch(options: QueueOptions & BatchOptions, handler: Handler<QueueMessage[]>): Promise<void> {
    const { maxBatchSize = DEFAULT_BATCH_SIZE, ...others } = options;
    await this.#consumeQueue(others, maxBatchSize, handler);
  }

  #consumeTopic(options: TopicOptions, size: number, handler: Handler<TopicRecord[]>): Promise<void> {
    checkOptions(options, "topic", "group", ...CONSUMER_OPTIONS);
    checkNesting(options);
    const { keyspace = "kafka", topic, group } = options;
    return new Consumer(this.#transport, { keyspace, topic, group }, size, recordOf, handler, options).run();
  }

  #consumeQueue(options: QueueOptions, size: number, handler: Handler<QueueMessage[]>): Promise<void> {
    checkOptions(options, "queue", "vhost", "visibilitySeconds", ...CONSUMER_OPTIONS);
    checkNesting(options);
    const { keyspace = "amqp", queue, vhost, visibilitySeconds } = options;
    const source = { keyspace, queue, vhost, visibilitySeconds };
    return new Consumer(this.#transport, source, size, queueMessageOf, handler, options).run();
  }
}

// A program may pass close as the listener of an event, whose arguments ask for nothing.
limitArguments(Client.prototype, {
  close: Infinity, transaction: 2, resolve: 2,
  consumeTopic: 2, consumeTopicBatch: 2, consumeQueue: 2, consumeQueueBatch: 2,
});

function checkNesting({ independent }: TransactionOptions): void {
  const run = Run.enclosing;
  if (run && independent !== true) {
    const error = new NestedTransactionError(
      "A transaction or a consumer cannot start inside a callback, because it would commit in each run and survive " +
        "an abort. Use the callback's own transaction, or pass { independent: true }.",
    );
    run.fail(error);
    throw error;
  }
}

function singly<M>(handler: Handler<M>): Handler<M[]> {
  if (typeof handler !== "function") {
    throw new TypeError("The handler must be a function.");
  }
  return ([message], transaction) => handler(message!, transaction);
}
