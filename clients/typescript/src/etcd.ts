import { checkOptions } from "./arguments.js";
import { stringify } from "./json.js";
import { guard, type Operation, Part } from "./part.js";
import { bytesOf, encode, type Encoded, type Integer, textOf, type Value } from "./values.js";

export interface EtcdCondition {
  value?: Value;
  modRevision?: Integer;
  createRevision?: Integer;
  version?: Integer;
  lease?: Integer;
}

/** The part of an etcd keyspace. A later write of a key replaces an earlier one. */
export class EtcdPart extends Part {
  readonly #writes = new Map<string, Operation>();

  /** Returns the value as text, or null if the key does not exist. It throws if the value is not UTF-8. */
  async get(key: Value): Promise<string | null> {
    const value = await this.#read(encode(key));
    return value === null ? null : textOf(value);
  }

  /** Returns the value, or null if the key does not exist. */
  async getBytes(key: Value): Promise<Uint8Array | null> {
    return bytesOf(await this.#read(encode(key)));
  }

  /** Writes a key. As in etcd, the key then has the given lease or none. */
  put(key: Value, value: Value, options: { lease?: Integer } = {}): void {
    checkOptions(options, "lease");
    const { lease } = options;
    this.#write("put", encode(key), encode(value), ...(lease === undefined ? [] : [{ lease }]));
  }

  delete(key: Value): void {
    this.#write("delete", encode(key));
  }

  /** Requires that the key does not exist before the transaction. */
  requireMissing(key: Value): void {
    this.require(key, { modRevision: 0 });
  }

  /** Requires that the key has each of the given properties before the transaction. */
  require(key: Value, condition: EtcdCondition): void {
    checkOptions(condition, "value", "modRevision", "createRevision", "version", "lease");
    const wanted = Object.entries(condition) as [string, Value | undefined][];
    if (wanted.length === 0) {
      throw new TypeError("Name a property that the key must have, or call requireMissing.");
    }
    for (const [name, expected] of wanted) {
      this.draft.require({ key: encode(key), [name]: encode(expected!) });
    }
  }

  async #read(key: Encoded): Promise<Encoded | null> {
    const name = stringify(key);
    const found = await this.draft.read<{ value: Encoded; modRevision?: Integer } | null>({
      json: ["get", key],
      accesses: [this.draft.access("read", name)],
      written: () => {
        const json = this.#writes.get(name)?.json;
        return json && (json[0] === "put" ? { value: json[2] as Encoded } : null);
      },
      conditionOf: (stored) => ({ key, modRevision: stored?.modRevision ?? 0 }),
    });
    return found?.value ?? null;
  }

  #write(action: string, key: Encoded, ...rest: unknown[]): void {
    const name = stringify(key);
    const access = this.draft.access("overwrite", name, { value: stringify(rest) });
    this.#writes.set(name, this.draft.write([action, key, ...rest], [access], this.#writes.get(name)));
  }
}

guard(EtcdPart.prototype, { get: 1, getBytes: 1, put: 3, delete: 1, requireMissing: 1, require: 2 });
