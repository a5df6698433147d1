// Knows which keys a Redis command uses, and what a read returns after the writes of its transaction.
import { ReadAfterWriteError } from "./errors.js";
import type { Access } from "./history.js";
import { stringify } from "./json.js";
import type { Encoded, Integer } from "./values.js";

export type RawReply = null | Integer | Encoded | { error: string } | RawReply[];

// A read is sent at once, so a write must not pass for one. The replies of these depend on the data alone.
export const READS = new Set([
  "BITCOUNT", "EXISTS", "EXPIRETIME", "GET", "GETBIT", "GETRANGE", "HEXISTS", "HGET", "HGETALL", "HKEYS", "HLEN",
  "HMGET", "HSTRLEN", "HVALS", "JSON.GET", "LINDEX", "LLEN", "LPOS", "LRANGE", "MGET", "PEXPIRETIME", "SCARD",
  "SISMEMBER", "SMEMBERS", "SMISMEMBER", "STRLEN", "TYPE", "XLEN", "XRANGE", "XREVRANGE", "ZCARD", "ZCOUNT", "ZMSCORE",
  "ZRANGE", "ZRANK", "ZREVRANK", "ZSCORE",
]);

// These change only the key in their first argument. Any argument of another command may be a key that it changes.
const ONE_KEY_WRITES = new Set([
  "APPEND", "DECR", "DECRBY", "EXPIRE", "HDEL", "HINCRBY", "HSET", "INCR", "INCRBY", "JSON.SET", "LPUSH", "PEXPIRE",
  "RPUSH", "SADD", "SET", "SREM", "XADD", "ZADD", "ZINCRBY", "ZREM",
]);

const OVERWRITES = new Set(["DEL", "HDEL", "HSET", "JSON.SET", "LSET", "MSET", "PSETEX", "SET", "SETEX", "UNLINK"]);

/** A key or a field that a command uses. A write has the value that it leaves there, if the client knows it. */
interface Target {
  key: string;
  field?: string;
  value?: Encoded | null;
}

/** The writes of one run, as far as they concern its later reads. */
export class RedisWrites {
  // The last write of each whole key, and the writes of its fields since then.
  readonly #keys = new Map<string, { whole?: Target; fields: Map<string, Target> }>();

  add(name: string, words: Encoded[]): void {
    for (const target of targetsOfWrite(name, words)) {
      if (target.field === undefined) {
        this.#keys.set(target.key, { whole: target, fields: new Map() });
      } else {
        const written = this.#keys.get(target.key) ?? { fields: new Map<string, Target>() };
        this.#keys.set(target.key, written);
        written.fields.set(target.field, target);
      }
    }
  }

  /** Returns the reply to a read, or undefined if no write affects it. It throws if only the server can compute it. */
  replyTo(name: string, words: Encoded[]): RawReply | undefined {
    const targets = targetsOfRead(name, words);
    const changed = targets.find((target) => this.#lastWrite(target));
    if (!changed) {
      return undefined;
    }
    const { field, value } = this.#lastWrite(changed)!;
    if (targets.length === 1 && value !== undefined) {
      const isOfField = field === changed.field || value === null;
      if (name === "EXISTS" || (name === "HEXISTS" && isOfField)) {
        return Number(value !== null);
      }
      if (isOfField && ["GET", "HGET", "MGET", "HMGET"].includes(name)) {
        return name.endsWith("MGET") ? [value] : value;
      }
    }
    throw new ReadAfterWriteError(
      `${name} cannot see an earlier write of this transaction to ${changed.key}. Read the key before you change it, ` +
        "or use the result of the write after the commit.",
    );
  }

  #lastWrite({ key, field }: Target): Target | undefined {
    const { whole, fields } = this.#keys.get(key) ?? {};
    return (field === undefined ? fields?.values().next().value : fields?.get(field)) ?? whole;
  }
}

export function accessesOfRead(keyspace: string, name: string, words: Encoded[]): Access[] {
  return targetsOfRead(name, words).map((target) => ({ kind: "read", keyspace, ...target }));
}

export function accessesOfWrite(keyspace: string, name: string, words: Encoded[]): Access[] {
  const kind = OVERWRITES.has(name) ? "overwrite" : "change";
  return targetsOfWrite(name, words).map((target) => ({ kind, keyspace, ...target }));
}

function targetsOfRead(name: string, words: Encoded[]): Target[] {
  const [key = "", ...others] = words.map(stringify);
  if (["HEXISTS", "HGET", "HMGET"].includes(name) && others.length > 0) {
    return others.map((field) => ({ key, field }));
  }
  return name === "EXISTS" ? [key, ...others].map((one) => ({ key: one })) : [{ key }];
}

function targetsOfWrite(name: string, words: Encoded[]): Target[] {
  const [first = "", ...others] = words;
  const key = stringify(first);
  if (name === "SET" && (others.length === 1 || (others.length === 3 && /^"[EP]X"$/i.test(stringify(others[1]))))) {
    return [{ key, value: others[0] }];
  }
  if (name === "HSET") {
    return others.flatMap((field, i) => (i % 2 === 0 ? [{ key, field: stringify(field), value: others[i + 1] }] : []));
  }
  if (name === "HDEL" || name === "HINCRBY") {
    return (name === "HDEL" ? others : others.slice(0, 1)).map((field) => ({ key, field: stringify(field) }));
  }
  if (READS.has(name)) {
    return [];
  }
  const value = name === "DEL" ? null : undefined;
  return ONE_KEY_WRITES.has(name) ? [{ key }] : words.map((word) => ({ key: stringify(word), value }));
}
