import { checkOptions } from "./arguments.js";
import { stringify } from "./json.js";
import { guard, Part } from "./part.js";
import { pending, type Pending } from "./pending.js";
import { encode, type Integer, mapValues, type Value } from "./values.js";

export interface NewRecord {
  key?: Value | null | undefined;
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

  produce(topic: string, record: NewRecord): Pending<RecordPosition> {
    checkOptions(record, "key", "value", "headers", "partition", "partitioner");
    const { key = null, value, headers, partition, partitioner } = record;
    const contents = [key, value].map((data) => (data === null ? null : encode(data)));
    const options = { partition, partitioner, headers: headers && mapValues(headers, encode) };
    const operation = this.draft.write(["produce", topic, ...contents, options]);
    const positionOf = (result: RecordPosition) => ({ ...result, offset: BigInt(result.offset) });
    return pending(this.draft.run, operation, positionOf, { mayBeAwaited: true });
  }

  /** Returns the committed offset of a consumer group, or null if it has none. */
  async getOffset(group: string, topic: string, partition: number): Promise<bigint | null> {
    const name = stringify([group, topic, partition]);
    const offset = await this.draft.read<Integer | null>({
      json: ["offset", group, topic, partition],
      accesses: [this.draft.access("read", name)],
      written: () => this.#commits.get(name),
      conditionOf: (offset) => ({ group, topic, partition, offset }),
    });
    return offset === null ? null : BigInt(offset);
  }

  /** Sets the committed offset, which is the offset of the last consumed record plus 1. */
  commitOffset(group: string, topic: string, partition: number, options: { nextOffset: Integer }): void {
    checkOptions(options, "nextOffset");
    const name = stringify([group, topic, partition]);
    this.draft.write(["commit", group, topic, partition, options.nextOffset], [this.draft.access("overwrite", name)]);
    this.#commits.set(name, options.nextOffset);
  }

  /** Requires that the group has this committed offset before the transaction, or none. */
  requireOffset(group: string, topic: string, partition: number, offset: Integer | null): void {
    this.draft.require({ group, topic, partition, offset });
  }
}

guard(KafkaPart.prototype, { produce: 2, getOffset: 3, commitOffset: 4, requireOffset: 4 });
