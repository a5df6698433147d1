import { isUint8Array } from "node:util/types";
import { checkOptions } from "./arguments.js";
import { guard, Part } from "./part.js";
import { pending, type Write } from "./pending.js";
import { encode, mapValues, type Value } from "./values.js";

export interface PublishOptions {
  /** With false, a message that reaches no queue is dropped. By default it refuses the transaction. */
  mandatory?: boolean;
  /** The message group of SQS. A FIFO queue requires it. */
  group?: string;
  deduplicationId?: string;
  delaySeconds?: number;
  vhost?: string;
  headers?: Readonly<Record<string, Value | boolean>>;
  contentType?: string;
  contentEncoding?: string;
  messageId?: string;
  correlationId?: string;
  replyTo?: string;
  type?: string;
  priority?: number;
  expirationMs?: number;
}

export interface TopicMessageOptions {
  subject?: string;
  attributes?: Readonly<Record<string, Value | readonly string[]>>;
  /** The message group. A FIFO topic requires it. */
  group?: string;
  deduplicationId?: string;
}

const PUBLISH_OPTIONS = [
  "mandatory", "group", "deduplicationId", "delaySeconds", "vhost", "headers", "contentType", "contentEncoding",
  "messageId", "correlationId", "replyTo", "type", "priority", "expirationMs", "expiration",
];

/** The part of a queue keyspace, for AMQP and SQS. A transaction can have only one. */
export class QueuePart extends Part {
  /**
   * Publishes a message, and results in the number of queues that got it. The exchange "" routes to the queue that the
   * routing key names.
   */
  publish(exchange: string, routingKey: string, body: Value, options: PublishOptions = {}): Write<number> {
    checkOptions(options, ...PUBLISH_OPTIONS);
    const { headers, expirationMs, ...others } = options;
    const all = {
      ...others,
      headers: headers && mapValues(headers, headerOf),
      ...(expirationMs !== undefined && { expiration: encode(expirationMs) }),
    };
    const operation = this.draft.write(["publish", exchange, routingKey, encode(body), all]);
    return pending(this.draft.run, operation, (result: { queues: number }) => result.queues);
  }

  /** Publishes to the SNS topic with this name or ARN, and results in the number of queues that got the message. */
  publishToTopic(topic: string, message: string, options: TopicMessageOptions = {}): Write<number> {
    checkOptions(options, "subject", "attributes", "group", "deduplicationId");
    const all = { ...options, attributes: options.attributes && mapValues(options.attributes, attributeOf) };
    const operation = this.draft.write(["publishToTopic", topic, encode(message), all]);
    return pending(this.draft.run, operation, (result: { queues: number }) => result.queues);
  }

  /** Removes a message that an AMQP or SQS client has received. A stale receipt is a false condition. */
  acknowledge(receipt: string | Uint8Array): void {
    this.draft.write(["ack", encode(receipt)]);
  }
}

guard(QueuePart.prototype, { publish: 4, publishToTopic: 3, acknowledge: 1 });

function attributeOf(value: Value | readonly string[]): unknown {
  if (isUint8Array(value)) {
    return { base64: Buffer.from(value).toString("base64") };
  }
  return Array.isArray(value) ? value.slice() : value;
}

function headerOf(value: Value | boolean): unknown {
  return typeof value === "boolean" || typeof value === "number" || typeof value === "bigint" ? value : encode(value);
}
