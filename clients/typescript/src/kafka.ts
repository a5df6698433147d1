import { stringify } from "./json.js";
import { Part, pending, type Pending } from "./part.js";
import { encode, type Integer, mapValues, type Value } from "./values.js";

export interface NewRecord {
  key: Value | null;
  /** Null for a tombstone. */
  value: Value | null;
  headers?: Readonly<Record<string, Value>>;
  /** By default the topic's hash of the key chooses the partition. */
  partition?: number;
  partitioner?: "murmur2" | "crc32";
}

/** Where a record was appended. */
export interface RecordPosition {
  topic: string;
  partition: number;
  offset: bigint;
}

/** The part of a Kafka keyspace. */
export class KafkaPart extends Part {
  readonly #commits = new Map<string, Integer>();

  produce(topic: string, { key, value, headers, ...options }: NewRecord): Pending<RecordPosition> {
    const record = [key, value].map((data) => (data === null ? null : encode(data)));
    return pending(
      this.draft.write(["produce", topic, ...record, { ...options, headers: headers && mapValues(headers, encode) }]),
      (result: RecordPosition) => ({ ...result, offset: BigInt(result.offset) }),
    );
  }

  /** Returns the committed offset of a consumer group, or null if it has none. */
  async getOffset(group: string, topic: string, partition: number): Promise<bigint | null> {
    this.draft.run.checkOpen();
    const conditionOf = (offset: Integer | null) => ({ group, topic, partition, offset });
    const offset =
      this.#commits.get(stringify([group, topic, partition])) ??
      (await this.draft.read(["offset", group, topic, partition], conditionOf));
    return offset === null ? null : BigInt(offset);
  }

  /** Sets the committed offset, which is the offset of the last consumed record plus 1. */
  commitOffset(group: string, topic: string, partition: number, { nextOffset }: { nextOffset: Integer }): void {
    this.draft.write(["commit", group, topic, partition, nextOffset]);
    this.#commits.set(stringify([group, topic, partition]), nextOffset);
  }

  /** Requires that the group has this committed offset before the transaction, or none. */
  requireOffset(group: string, topic: string, partition: number, offset: Integer | null): void {
    this.draft.require({ group, topic, partition, offset });
  }
}
