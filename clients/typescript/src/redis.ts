import { QuorateError, ReadAfterWriteError } from "./errors.js";
import { stringify } from "./json.js";
import { checkOptions, Part, pending, type Pending } from "./part.js";
import { bytesOf, decode, encode, type Encoded, entriesOf, type Integer, textOf, type Value } from "./values.js";

/** A Redis reply. Bytes are a string if they are valid UTF-8. Only a script can return an error, inside an array. */
export type Reply = null | bigint | string | Uint8Array | QuorateError | Reply[];

type RawReply = null | Integer | Encoded | { error: string } | RawReply[];

// A read is sent at once, so a write must not pass for one. The replies of these depend on the data alone.
const READS = new Set([
  "BITCOUNT", "EXISTS", "GET", "GETBIT", "GETRANGE", "HEXISTS", "HGET", "HGETALL", "HKEYS", "HLEN", "HMGET",
  "HSTRLEN", "HVALS", "LINDEX", "LLEN", "LPOS", "LRANGE", "SCARD", "SISMEMBER", "SMEMBERS", "SMISMEMBER", "STRLEN",
  "TYPE", "XLEN", "XRANGE", "XREVRANGE", "ZCARD", "ZCOUNT", "ZMSCORE", "ZRANGE", "ZRANK", "ZREVRANK", "ZSCORE",
]);

// These change only the key in their first argument. Any argument of another command may be a key that it changes.
const ONE_KEY_WRITES = new Set([
  "APPEND", "DECR", "DECRBY", "EXPIRE", "HDEL", "HINCRBY", "HSET", "INCR", "INCRBY", "LPUSH", "PEXPIRE", "RPUSH",
  "SADD", "SET", "SREM", "XADD", "ZADD", "ZINCRBY", "ZREM",
]);

/** The part of a Redis keyspace. Unlike in MULTI, an error such as WRONGTYPE refuses the whole transaction. */
export class RedisPart extends Part {
  // For each key that may have changed: the reads whose replies are known nevertheless.
  readonly #changed = new Map<string, Map<string, RawReply>>();

  /** Runs a read command now. The transaction commits only if the command still has the same reply then. */
  async read(command: string, key: Value, ...args: Value[]): Promise<Reply> {
    return replyOf(await this.#read(command, key, ...args));
  }

  /** Runs any command at the commit. */
  execute(command: string, ...args: Value[]): Pending<Reply> {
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

  del(key: Value): Pending<boolean> {
    return this.#write(Boolean, "DEL", key);
  }

  expire(key: Value, seconds: Integer): Pending<boolean> {
    return this.#write(Boolean, "EXPIRE", key, seconds);
  }

  incrBy(key: Value, amount: Integer): Pending<bigint> {
    return this.#write(BigInt, "INCRBY", key, amount);
  }

  hSet(key: Value, fields: Readonly<Record<string, Value>>): Pending<number> {
    return this.#write(Number, "HSET", key, ...entriesOf(fields).flat());
  }

  hDel(key: Value, ...fields: Value[]): Pending<number> {
    return this.#write(Number, "HDEL", key, ...fields);
  }

  hIncrBy(key: Value, field: Value, amount: Integer): Pending<bigint> {
    return this.#write(BigInt, "HINCRBY", key, field, amount);
  }

  lPush(key: Value, ...values: Value[]): Pending<number> {
    return this.#write(Number, "LPUSH", key, ...values);
  }

  rPush(key: Value, ...values: Value[]): Pending<number> {
    return this.#write(Number, "RPUSH", key, ...values);
  }

  sAdd(key: Value, ...members: Value[]): Pending<number> {
    return this.#write(Number, "SADD", key, ...members);
  }

  sRem(key: Value, ...members: Value[]): Pending<number> {
    return this.#write(Number, "SREM", key, ...members);
  }

  zAdd(key: Value, { score, member }: { score: number; member: Value }): Pending<number> {
    return this.#write(Number, "ZADD", key, String(score), member);
  }

  zRem(key: Value, ...members: Value[]): Pending<number> {
    return this.#write(Number, "ZREM", key, ...members);
  }

  async #read<T extends RawReply = RawReply>(command: string, ...args: Value[]): Promise<T> {
    this.draft.run.checkOpen();
    const [name, words] = [command.toUpperCase(), args.map(encode)];
    if (!READS.has(name)) {
      throw new TypeError(`A transaction cannot read with ${command}. Use execute, or ${[...READS].join(", ")}.`);
    }
    const read = [name, ...words];
    for (const key of (name === "EXISTS" ? words : words.slice(0, 1)).map(stringify)) {
      const known = this.#changed.get(key);
      if (known?.has(stringify(read))) {
        return known.get(stringify(read)) as T;
      }
      if (known) {
        throw new ReadAfterWriteError(
          `${name} cannot see an earlier write of this transaction to ${key}. Read the key before you change it, ` +
            "or use the result of the write after the commit.",
        );
      }
    }
    return this.draft.read(read, (equals: T) => ({ read, equals }));
  }

  #write<T>(convert: (reply: never) => T, command: string, ...args: Value[]): Pending<T> {
    const [name, words] = [command.toUpperCase(), args.map(encode)];
    const operation = this.draft.write([name, ...words]);
    const [first = "", second = ""] = words;
    if (name === "SET" && words.length === 2) {
      this.#changed.set(stringify(first), new Map([[stringify(["GET", first]), second]]));
    } else if (name === "HSET" && words.length % 2 === 1) {
      const known = this.#changed.get(stringify(first)) ?? new Map<string, RawReply>();
      known.delete(stringify(["GET", first]));
      for (let i = 1; i < words.length; i += 2) {
        known.set(stringify(["HGET", first, words[i]]), words[i + 1]!);
      }
      this.#changed.set(stringify(first), known);
    } else if (!READS.has(name)) {
      for (const key of ONE_KEY_WRITES.has(name) ? [first] : words) {
        this.#changed.set(stringify(key), new Map(name === "DEL" ? [[stringify(["GET", key]), null]] : []));
      }
    }
    return pending(operation, convert);
  }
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
