import type { Acknowledgement } from "./transaction.js";
import { bytesOf, decode, type Encoded, type Integer, mapValues, textOf } from "./values.js";

/** What the records of a topic and the messages of a queue have in common. */
export interface Message {
  /** The record's key, or the message's routing key. */
  key: Uint8Array | null;
  /** Null for a tombstone. */
  value: Uint8Array | null;
  headers: Record<string, Uint8Array>;
  /** The W3C trace context of the producer. The consumer's transaction continues it. */
  traceparent: string | undefined;
  /** Returns the value as text. It throws if the value is a tombstone or is not UTF-8. */
  text(): string;
  /** Returns the key as text, or null if there is none. It throws if the key is not UTF-8. */
  keyText(): string | null;
}

export interface TopicRecord extends Message {
  topic: string;
  partition: number;
  offset: bigint;
  /** Milliseconds since 1970. */
  timestamp: number;
}

/** The AMQP properties that the publisher has set. */
interface Properties {
  replyTo?: string | undefined;
  correlationId?: string | undefined;
  contentType?: string | undefined;
  contentEncoding?: string | undefined;
  type?: string | undefined;
}

export interface QueueMessage extends Message, Properties {
  queue: string;
  messageId: string | null;
  group: string | null;
  deliveries: number;
}

/** A message in the answer of /v1/messages/receive. It has the fields of a topic, or those of a queue. */
export interface Received extends Properties {
  receipt: string;
  acknowledge: Omit<Acknowledgement, "keyspace">;
  attempt?: Omit<Acknowledgement, "keyspace">;
  key?: Encoded | null;
  value: Encoded | null;
  headers: Record<string, Encoded>;
  topic: string;
  partition: number;
  offset: Integer;
  timestamp: Integer;
  queue: string;
  messageId?: string | null;
  group?: string | null;
  deliveries: number;
  visibilitySeconds?: number;
}

export function recordOf(received: Received): TopicRecord {
  const { topic, partition, offset, timestamp } = received;
  return { ...contentsOf(received), topic, partition, offset: BigInt(offset), timestamp: Number(timestamp) };
}

export function queueMessageOf(received: Received): QueueMessage {
  const { queue, messageId = null, group = null, deliveries } = received;
  const { replyTo, correlationId, contentType, contentEncoding, type } = received;
  const properties = { replyTo, correlationId, contentType, contentEncoding, type };
  return { ...contentsOf(received), queue, messageId, group, deliveries, ...properties };
}

function contentsOf({ key = null, value, headers }: Received): Message {
  return {
    key: bytesOf(key),
    value: bytesOf(value),
    headers: mapValues(headers, decode),
    traceparent: typeof headers.traceparent === "string" ? headers.traceparent : undefined,
    text() {
      if (value === null) {
        throw new TypeError("The record is a tombstone, so it has no value.");
      }
      return textOf(value);
    },
    keyText: () => (key === null ? null : textOf(key)),
  };
}
