export { Client } from "./client.js";
export type {
  BatchOptions,
  ClientOptions,
  QueueOptions,
  ResolveOptions,
  TopicOptions,
  TransactionOptions,
} from "./client.js";
export type { ConsumerOptions, Handler } from "./consumer.js";
export type { AttributeValue, DynamoDbPart, Item, Placeholders, PutOptions, WriteOptions } from "./dynamodb.js";
export * from "./errors.js";
export type { EtcdCondition, EtcdPart } from "./etcd.js";
export type { KafkaPart, NewRecord, RecordPosition } from "./kafka.js";
export type { Message, QueueMessage, TopicRecord } from "./messages.js";
export type { Pending, Write } from "./pending.js";
export type { PublishOptions, QueuePart, TopicMessageOptions } from "./queues.js";
export type { RedisPart, Reply } from "./redis.js";
export type { Transaction } from "./transaction.js";
export type { Integer, Value } from "./values.js";
