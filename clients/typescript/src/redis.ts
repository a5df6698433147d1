import { createHash } from "node:crypto";
import { checkOptions } from "./arguments.js";
import { QuorateError } from "./errors.js";
import { guard, Part } from "./part.js";
import { pending, type Write } from "./pending.js";
import { accessesOfRead, accessesOfWrite, type RawReply, READS, RedisWrites } from "./redis-writes.js";
import { bytesOf, decode, encode, type Encoded, entriesOf, type Integer, textOf, type Value } from "./values.js";

/** A Redis reply. Bytes are a string if they are valid UTF-8. Only a script can return an error, inside an array. */
export type Reply = null | bigint | string | Uint8Array | QuorateError | Reply[];

const MAX_COMPARED_BYTES = 256 * 1024; // A condition has the hash of a larger reply, to stay within the size limit.

/** The part of a Redis keyspace. Unlike in MULTI, an error such as WRONGTYPE refuses the whole transaction. */
export class RedisPart extends Part {
  readonly #writes = new RedisWrites();

  /** Runs a read command now. The transaction commits only if the command still has the same reply then. */
  async read(command: string, key: Value, ...args: Value[]): Promise<Reply> {
    if (command.toUpperCase() === "MGET") {
      // Each key can have an earlier write, or another shard.
      const replies = await Promise.all([key, ...args].map((one) => this.#read<RawReply[]>("MGET", one)));
      return replyOf(replies.flat());
    }
    return replyOf(await this.#read(command, key, ...args));
  }

  /** Runs any command at the commit. */
  execute(command: string, ...args: Value[]): Write<Reply> {
    return this.#write(replyOf, command, ...args);
  }

  /** Requires that a read command, such as `["HGET", "cart:9", "state"]`, has this reply before the transaction. */
  require(command: readonly [string, ...Value[]], equals: Value | null): void {
    this.draft.require({ read: command.map(encode), equals: equals === null ? null : encode(equals) });
  }

  /** Returns the value as text, or null if the key does not exist. It throws if the value is not UTF-8. */
  async get(key: Value): Promise<string | null> {
    return optionalText(await this.#read("GET", key));
  }

  async getBytes(key: Value): Promise<Uint8Array | null> {
    return bytesOf(await this.#read<Encoded | null>("GET", key));
  }

  async exists(key: Value): Promise<boolean> {
    return (await this.#read("EXISTS", key)) === 1;
  }

  async hGet(key: Value, field: Value): Promise<string | null> {
    return optionalText(await this.#read("HGET", key, field));
  }

  async hGetBytes(key: Value, field: Value): Promise<Uint8Array | null> {
    return bytesOf(await this.#read<Encoded | null>("HGET", key, field));
  }

  async hGetAll(key: Value): Promise<Record<string, string>> {
    const words = (await this.#read<Encoded[]>("HGETALL", key)).map(textOf);
    return Object.fromEntries(words.flatMap((word, i) => (i % 2 === 0 ? [[word, words[i + 1]!]] : [])));
  }

  async lRange(key: Value, start: Integer, stop: Integer): Promise<string[]> {
    return (await this.#read<Encoded[]>("LRANGE", key, start, stop)).map(textOf);
  }

  async sIsMember(key: Value, member: Value): Promise<boolean> {
    return (await this.#read("SISMEMBER", key, member)) === 1;
  }

  async sMembers(key: Value): Promise<string[]> {
    return (await this.#read<Encoded[]>("SMEMBERS", key)).map(textOf);
  }

  async zScore(key: Value, member: Value): Promise<number | null> {
    const score = await this.#read<string | null>("ZSCORE", key, member);
    return score === null ? null : Number(score.replace("inf", "Infinity"));
  }

  /** Writes a string. As in Redis, the key then has the given TTL or none. */
  set(key: Value, value: Value, options: { ttlSeconds?: Integer } = {}): void {
    checkOptions(options, "ttlSeconds");
    const { ttlSeconds } = options;
    this.execute("SET", key, value, ...(ttlSeconds === undefined ? [] : ["EX", ttlSeconds]));
  }

  /** Deletes the keys, and results in true if any of them existed. */
  del(key: Value, ...others: Value[]): Write<boolean> {
    return this.#write(Boolean, "DEL", key, ...others);
  }

  expire(key: Value, seconds: Integer): Write<boolean> {
    return this.#write(Boolean, "EXPIRE", key, seconds);
  }

  incrBy(key: Value, amount: Integer): Write<bigint> {
    return this.#write(BigInt, "INCRBY", key, amount);
  }

  hSet(key: Value, fields: Readonly<Record<string, Value>>): Write<number> {
    return this.#write(Number, "HSET", key, ...entriesOf(fields).flat());
  }

  hDel(key: Value, ...fields: Value[]): Write<number> {
    return this.#write(Number, "HDEL", key, ...fields);
  }

  hIncrBy(key: Value, field: Value, amount: Integer): Write<bigint> {
    return this.#write(BigInt, "HINCRBY", key, field, amount);
  }

  lPush(key: Value, ...values: Value[]): Write<number> {
    return this.#write(Number, "LPUSH", key, ...values);
  }

  rPush(key: Value, ...values: Value[]): Write<number> {
    return this.#write(Number, "RPUSH", key, ...values);
  }

  sAdd(key: Value, ...members: Value[]): Write<number> {
    return this.#write(Number, "SADD", key, ...members);
  }

  sRem(key: Value, ...members: Value[]): Write<number> {
    return this.#write(Number, "SREM", key, ...members);
  }

  zAdd(key: Value, entry: { score: number; member: Value }): Write<number> {
    checkOptions(entry, "score", "member");
    return this.#write(Number, "ZADD", key, String(entry.score), entry.member);
  }

  zRem(key: Value, ...members: Value[]): Write<number> {
    return this.#write(Number, "ZREM", key, ...members);
  }

  #read<T extends RawReply = RawReply>(command: string, ...args: Value[]): Promise<T> {
    const [name, words] = [command.toUpperCase(), args.map(encode)];
    if (name === "TTL" || name === "PTTL") {
      throw new TypeError(
        `A transaction cannot depend on ${name}, because its reply changes with time. Read EXPIRETIME instead.`,
      );
    }
    if (!READS.has(name)) {
      throw new TypeError(`A transaction cannot read with ${command}. Use execute, or ${[...READS].join(", ")}.`);
    }
    const read = [name, ...words];
    return this.draft.read<T>({
      json: read,
      accesses: accessesOfRead(this.draft.keyspace, name, words),
      written: () => this.#writes.replyTo(name, words) as T | undefined,
      conditionOf: (reply) => ({ read, ...expectationOf(reply) }),
    });
  }

  #write<T>(convert: (reply: never) => T, command: string, ...args: Value[]): Write<T> {
    const [name, words] = [command.toUpperCase(), args.map(encode)];
    const operation = this.draft.write([name, ...words], accessesOfWrite(this.draft.keyspace, name, words));
    this.#writes.add(name, words);
    return pending(this.draft.run, operation, convert);
  }
}

guard(RedisPart.prototype, {
  read: Infinity, execute: Infinity, require: 2, get: 1, getBytes: 1, exists: 1, hGet: 2, hGetBytes: 2, hGetAll: 1,
  lRange: 3, sIsMember: 2, sMembers: 1, zScore: 2, set: 3, del: Infinity, expire: 2, incrBy: 2, hSet: 2,
  hDel: Infinity, hIncrBy: 3, lPush: Infinity, rPush: Infinity, sAdd: Infinity, sRem: Infinity, zAdd: 2, zRem: Infinity,
});

function expectationOf(reply: RawReply): object {
  const isString = typeof reply === "string" || (typeof reply === "object" && reply !== null && "base64" in reply);
  const bytes = isString ? decode(reply) : undefined;
  return bytes && bytes.length > MAX_COMPARED_BYTES
    ? { sha256: createHash("sha256").update(bytes).digest("hex") }
    : { equals: reply };
}

function replyOf(reply: RawReply): Reply {
  if (Array.isArray(reply)) {
    return reply.map(replyOf);
  }
  if (typeof reply === "object" && reply !== null) {
    return "error" in reply ? new QuorateError(reply.error) : decode(reply);
  }
  return typeof reply === "number" ? BigInt(reply) : reply;
}

function optionalText(reply: Encoded | null): string | null {
  return reply === null ? null : textOf(reply);
}
