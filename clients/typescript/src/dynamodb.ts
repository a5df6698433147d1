import { isUint8Array } from "node:util/types";
import { checkOptions } from "./arguments.js";
import { ReadAfterWriteError } from "./errors.js";
import type { Access } from "./history.js";
import { stringify } from "./json.js";
import { guard, type Operation, Part } from "./part.js";
import { decode, entriesOf, mapValues } from "./values.js";

/** An attribute as the low-level client of the AWS SDK has it. Items can pass between both clients. */
export type AttributeValue = { [T in keyof Contents]: Pick<Contents, T> & Absent<T> }[keyof Contents];

type Absent<T> = { [Other in Exclude<keyof Contents, T>]?: never };

interface Contents {
  S: string;
  N: string;
  B: Uint8Array;
  BOOL: boolean;
  NULL: boolean;
  SS: string[];
  NS: string[];
  BS: Uint8Array[];
  L: AttributeValue[];
  M: Item;
  /** The SDK's type has this member. The server refuses it. */
  $unknown: [string, unknown];
}

/** An item or a key, such as `{ id: { S: "17" } }`. */
export type Item = Record<string, AttributeValue>;

/** The placeholders of an expression, such as `:sold` and `#status`. */
export interface Placeholders {
  values?: Item;
  names?: Readonly<Record<string, string>>;
  /** The AWS SDK's name for `values`. */
  ExpressionAttributeValues?: Item;
  /** The AWS SDK's name for `names`. */
  ExpressionAttributeNames?: Readonly<Record<string, string>>;
}

export interface WriteOptions extends Placeholders {
  /** An expression that must hold for the item before the transaction, as with `require`. */
  condition?: string;
  /** The AWS SDK's name for `condition`. */
  ConditionExpression?: string;
}

export interface PutOptions extends WriteOptions {
  /** The item's primary key. A condition needs it, unless the transaction has read from the table before. */
  key?: Item;
}

const PLACEHOLDERS = ["values", "names", "ExpressionAttributeValues", "ExpressionAttributeNames"];
const WRITE_OPTIONS = ["condition", "ConditionExpression", ...PLACEHOLDERS];

type RawItem = Record<string, Record<string, unknown>>;

interface Request {
  TableName: string;
  Key?: RawItem;
  Item?: RawItem;
}

/** The part of a DynamoDB keyspace. It changes an item once, but a put or delete can replace one that was read. */
export class DynamoDbPart extends Part {
  readonly #keyNames = new Map<string, string[]>();

  /**
   * Returns the item, or null if it does not exist. With `attributes`, it returns only those, and a change of the
   * others causes no conflict. Write such a part back with `update`, because `put` would remove the other attributes.
   */
  async get(table: string, key: Item, attributes?: readonly string[]): Promise<Item | null> {
    const keyNames = Object.keys(key);
    const [keyName] = keyNames;
    if (keyName === undefined || !Array.isArray(attributes ?? [])) {
      throw new TypeError("Pass the item's primary key, and an array with the names of the attributes to read.");
    }
    const names = attributes?.slice();
    const target = { TableName: table, Key: encodeItem(key) };
    const item = await this.draft.read<RawItem | null>({
      json: ["get", target],
      accesses: [this.#access("read", table, target.Key, keyNames)],
      written: () => {
        const json = this.#findWrite(table, target.Key, keyNames)?.json;
        if (json?.[0] === "update") {
          throw new ReadAfterWriteError(
            `The read cannot see an earlier update of this transaction in the table ${table}. Read the item first.`,
          );
        }
        if (json) {
          // This condition is always true. It makes the server refuse a key that does not match the table's schema.
          const ConditionExpression = "attribute_exists(#k) OR attribute_not_exists(#k)";
          this.draft.require({ ...target, ConditionExpression, ExpressionAttributeNames: { "#k": keyName } });
          this.#keyNames.set(nameOf(table), keyNames);
        }
        return json && ((json[1] as Request).Item ?? null);
      },
      conditionOf: (found) => {
        this.#keyNames.set(nameOf(table), keyNames);
        return { ...target, ...(found && !names ? { Item: found } : unchanged(keyName, names ?? [], found)) };
      },
    });
    return item && decodeItem(names ? pick(item, names) : item);
  }

  /** Creates an item, or replaces it with all its attributes. */
  put(table: string, item: Item, options: PutOptions = {}): void {
    checkOptions(options, "key", ...WRITE_OPTIONS);
    const attributes = encodeItem(item);
    const given = options.key && encodeItem(options.key);
    if (given && !Object.entries(given).every(([name, value]) => isSame(value, attributes[name]))) {
      throw new TypeError("The option key must have the same values as the item's own key attributes.");
    }
    this.#requireCondition(table, options, "", () => {
      // An item with one attribute consists of its key.
      const keyNames = this.#keyNames.get(nameOf(table));
      const key = given ?? (keyNames ? pick(attributes, keyNames) : Object.keys(attributes).length === 1 && attributes);
      if (!key) {
        throw new TypeError("A put with a condition needs the item's primary key. Pass it as the option key.");
      }
      return key;
    });
    this.#replace("put", table, "Item", attributes);
  }

  delete(table: string, key: Item, options: WriteOptions = {}): void {
    checkOptions(options, ...WRITE_OPTIONS);
    const Key = encodeItem(key);
    this.#requireCondition(table, options, "", () => Key);
    this.#replace("delete", table, "Key", Key);
  }

  /** Updates or creates an item, with an expression such as `SET stock = stock - :sold`. */
  update(table: string, key: Item, expression: string, options: WriteOptions = {}): void {
    checkOptions(options, ...WRITE_OPTIONS);
    const Key = encodeItem(key);
    const condition = this.#requireCondition(table, options, expression, () => Key);
    const request = { TableName: table, Key, ...placeholdersOf(options, expression, condition) };
    const access = this.#access("change", table, Key, Object.keys(Key));
    this.draft.write(["update", { ...request, UpdateExpression: expression }], [access]);
  }

  /** Requires that an expression such as `stock >= :sold` holds before the transaction. */
  require(table: string, key: Item, expression: string, placeholders: Placeholders = {}): void {
    checkOptions(placeholders, ...PLACEHOLDERS);
    const request = { TableName: table, Key: encodeItem(key), ...placeholdersOf(placeholders, expression, "") };
    this.draft.require({ ...request, ConditionExpression: expression });
  }

  /** Requires the condition of a write, and returns it, or "" if there is none. */
  #requireCondition(table: string, options: WriteOptions, update: string, keyOf: () => RawItem): string {
    const condition = either(options, "condition", "ConditionExpression");
    if (condition === undefined) {
      if (!update && Object.values(placeholdersOf(options, "", "")).some(Boolean)) {
        throw new TypeError("The write has names or values, but no condition that uses them.");
      }
      return "";
    }
    const Key = keyOf();
    if (this.#findWrite(table, Key, Object.keys(Key))) {
      throw new ReadAfterWriteError(
        `A condition cannot see an earlier write of this transaction to its item in the table ${table}. Read the ` +
          "item, and test it in the callback.",
      );
    }
    const placeholders = placeholdersOf(options, condition, update);
    this.draft.require({ TableName: table, Key, ...placeholders, ConditionExpression: condition });
    return condition;
  }

  #replace(action: string, table: string, field: "Key" | "Item", attributes: RawItem): void {
    const keyNames = this.#keyNames.get(nameOf(table));
    const earlier = keyNames && this.#findWrite(table, attributes, keyNames);
    const operation = [action, { TableName: table, [field]: attributes }];
    const access = this.#access("overwrite", table, attributes);
    this.draft.write(operation, [access], earlier?.json[0] === "update" ? undefined : earlier);
  }

  #findWrite(table: string, attributes: RawItem, keyNames: string[]): Operation | undefined {
    return this.draft.operations.findLast(({ json }) => {
      const { TableName, Key, Item = Key } = json[1] as Request;
      return nameOf(TableName) === nameOf(table) && keyNames.every((name) => isSame(attributes[name], Item?.[name]));
    });
  }

  #access(kind: Access["kind"], table: string, attributes: RawItem, keyNames?: string[]): Access {
    const known = this.#keyNames;
    let key: string | undefined;
    return {
      kind,
      keyspace: this.draft.keyspace,
      get key() {
        if (key === undefined) {
          const names = (keyNames ?? known.get(nameOf(table)))?.toSorted();
          key = names && `${nameOf(table)} ${names.map((name) => formOf(attributes[name] ?? {})).join(" ")}`;
        }
        return key;
      },
    };
  }
}

guard(DynamoDbPart.prototype, { get: 3, put: 3, delete: 3, update: 4, require: 4 });

/** Returns the name of a table, with which its ARN ends. */
function nameOf(table: string): string {
  return table.slice(table.lastIndexOf("/") + 1);
}

/** Returns the attributes with these names. A name may have a dot, but it must not be meant as a path. */
function pick(item: RawItem, names: readonly string[]): RawItem {
  const path = names.find((name) => !Object.hasOwn(item, name) && Object.hasOwn(item, rootOf(name)));
  if (path !== undefined) {
    throw new TypeError(`A transaction cannot read the nested path ${path}. Read the attribute ${rootOf(path)}.`);
  }
  return Object.fromEntries(Object.entries(item).filter(([name]) => names.includes(name)));
}

function rootOf(path: string): string {
  return path.replace(/(?<=.)[.[].*/s, "");
}

function formOf(value: RawItem[string]): string {
  return typeof value.N === "string" ? normalize(value.N) : stringify(value);
}

function isSame(left: RawItem[string] | undefined, right: RawItem[string] | undefined): boolean {
  return left !== undefined && right !== undefined && formOf(left) === formOf(right);
}

/** Gives all spellings of a number one form, without rounding. */
function normalize(number: string): string {
  const [, sign, whole = "", fraction = "", exponent = "0"] = /^([+-]?)(\d*)\.?(\d*)(?:e(.+))?$/i.exec(number) ?? [];
  const digits = (whole + fraction).replace(/^0+/, "");
  const power = Number(exponent) + digits.length - fraction.length;
  return sign === undefined ? number : digits && `${sign === "-" ? "-" : ""}.${digits.replace(/0+$/, "")}e${power}`;
}

function unchanged(keyName: string, attributes: readonly string[], item: RawItem | null): object {
  const terms = [item ? "attribute_exists(#k)" : "attribute_not_exists(#k)"];
  const names: Record<string, string> = { "#k": keyName };
  const values: Record<string, unknown> = {};
  const roots = attributes.filter((name) => item && !Object.hasOwn(item, name)).map(rootOf);
  for (const [i, name] of item ? [...new Set([...attributes, ...roots])].entries() : []) {
    names[`#a${i}`] = name;
    if (item && Object.hasOwn(item, name)) {
      values[`:a${i}`] = item[name];
      terms.push(`#a${i} = :a${i}`);
    } else {
      terms.push(`attribute_not_exists(#a${i})`);
    }
  }
  return {
    ConditionExpression: terms.join(" AND "),
    ExpressionAttributeNames: names,
    ExpressionAttributeValues: unlessEmpty(values),
  };
}

/** Returns an option that has two names. */
function either<T, Name extends keyof T & string>(options: T, name: Name, alias: Name): T[Name] {
  if (options[name] !== undefined && options[alias] !== undefined) {
    throw new TypeError(`Pass either ${name} or ${alias}.`);
  }
  return options[name] === undefined ? options[alias] : options[name];
}

/** Leaves out what only the other expression uses, because the server refuses an unused placeholder. */
function placeholdersOf(options: Placeholders, expression: string, other: string): object {
  const [own, foreign] = [expression, other].map((text) => new Set(text.match(/[:#]\w+/g)));
  const share = (fields: Readonly<Record<string, unknown>>) =>
    unlessEmpty(Object.fromEntries(entriesOf(fields).filter(([name]) => own?.has(name) || !foreign?.has(name))));
  return {
    ExpressionAttributeNames: share(either(options, "names", "ExpressionAttributeNames") ?? {}),
    ExpressionAttributeValues: share(encodeItem(either(options, "values", "ExpressionAttributeValues") ?? {})),
  };
}

function unlessEmpty(fields: object): object | undefined {
  return Object.keys(fields).length > 0 ? fields : undefined;
}

function encodeItem(item: Item): RawItem {
  return mapItem(item as RawItem, (data) => {
    if (!isUint8Array(data)) {
      throw new TypeError("An attribute of the type B must be a Uint8Array.");
    }
    return Buffer.from(data).toString("base64");
  });
}

function decodeItem(item: RawItem): Item {
  return mapItem(item, (base64) => decode({ base64: base64 as string })) as Item;
}

/** Copies an item, and converts its binary values. */
function mapItem(item: RawItem, binary: (data: unknown) => unknown): RawItem {
  const mapValue = (value: RawItem[string]): RawItem[string] => {
    const [field, ...others] = typeof value === "object" ? entriesOf(value).filter(([, v]) => v !== undefined) : [];
    if (!field || others.length > 0) {
      throw new TypeError('An attribute must name its type, as in { S: "text" } or { N: "1" }.');
    }
    const [type, content] = field;
    switch (type) {
      case "B":
        return { B: binary(content) };
      case "BS":
        return { BS: (content as unknown[]).map(binary) };
      case "L":
        return { L: (content as RawItem[string][]).map(mapValue) };
      case "M":
        return { M: mapItem(content as RawItem, binary) };
      default:
        return { [type]: Array.isArray(content) ? content.slice() : content };
    }
  };
  return mapValues(item, mapValue);
}
