import { Consumer, type ConsumerOptions, type Handler } from "./consumer.js";
import { type QueueMessage, queueMessageOf, recordOf, type TopicRecord } from "./messages.js";
import { Transaction } from "./transaction.js";
import { Transport } from "./transport.js";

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
  /** A W3C trace context, which continues into the transaction's records and messages. */
  traceparent?: string | undefined;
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

/** A client of one cluster. It reuses its connections, and an idle client does not keep the process alive. */
export class Client {
  readonly #transport: Transport;

  /** Creates a client without connecting. The endpoints are the members' client URLs, also separated by commas. */
  constructor(endpoints: string | readonly string[], options: ClientOptions = {}) {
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
  }

  /** Closes the connections. Call it after all transactions and consumers have ended. */
  close(): void {
    this.#transport.close();
  }

  /**
   * Runs the callback, commits all its writes or none, and returns its result. The callback runs again if another
   * client changes what it has read, so it must have no other effects.
   */
  transaction<T>(callback: (transaction: Transaction) => T, options: TransactionOptions = {}): Promise<Awaited<T>> {
    return Transaction.run(this.#transport, callback, { traceparent: options.traceparent });
  }

  /**
   * Applies each record exactly once, until the signal aborts. The handler's writes and the record's offset commit
   * together. The call fails if a login, a right, the topic or a keyspace is missing.
   */
  async consumeTopic(options: TopicOptions, handler: Handler<TopicRecord>): Promise<void> {
    const { keyspace = "kafka", topic, group } = options;
    await new Consumer(this.#transport, { keyspace, topic, group, max: 100 }, recordOf, handler, options).run();
  }

  /** Applies each message exactly once, as `consumeTopic` does for records. */
  async consumeQueue(options: QueueOptions, handler: Handler<QueueMessage>): Promise<void> {
    const { keyspace = "amqp", queue, vhost, visibilitySeconds } = options;
    const source = { keyspace, queue, vhost, visibilitySeconds, max: 1 };
    await new Consumer(this.#transport, source, queueMessageOf, handler, options).run();
  }
}
