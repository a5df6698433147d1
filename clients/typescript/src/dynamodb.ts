import { ReadAfterWriteError } from "./errors.js";
import { stringify } from "./json.js";
import { type Operation, Part } from "./part.js";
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
}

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
    if (keyName === undefined || typeof attributes === "string") {
      throw new TypeError("Pass the item's primary key, and an array with the names of the attributes to read.");
    }
    const target = { TableName: table, Key: encodeItem(key) };
    const written = this.#findWrite(table, target.Key, keyNames);
    let item: RawItem | null;
    if (!written) {
      item = await this.draft.read(["get", target], (found: RawItem | null) => ({
        ...target,
        ...(found && !attributes ? { Item: found } : unchanged(keyName, attributes ?? [], found)),
      }));
    } else if (written.json[0] === "update") {
      throw new ReadAfterWriteError(
        `The read cannot see an earlier update of this transaction in the table ${table}. Read the item first.`,
      );
    } else {
      // This condition is always true. It makes the server refuse a key that does not match the table's schema.
      this.require(table, key, "attribute_exists(#k) OR attribute_not_exists(#k)", { names: { "#k": keyName } });
      item = (written.json[1] as Request).Item ?? null;
    }
    this.#keyNames.set(table, keyNames);
    const wanted = Object.entries(item ?? {}).filter(([name]) => attributes?.includes(name) ?? true);
    return item && decodeItem(Object.fromEntries(wanted));
  }

  /** Creates an item, or replaces it with all its attributes. */
  put(table: string, item: Item): void {
    this.#replace("put", table, "Item", encodeItem(item));
  }

  delete(table: string, key: Item): void {
    this.#replace("delete", table, "Key", encodeItem(key));
  }

  /** Updates or creates an item, with an expression such as `SET stock = stock - :sold`. */
  update(table: string, key: Item, expression: string, placeholders: Placeholders = {}): void {
    this.draft.write(["update", { ...requestOf(table, key, placeholders), UpdateExpression: expression }]);
  }

  /** Requires that an expression such as `stock >= :sold` holds before the transaction. */
  require(table: string, key: Item, expression: string, placeholders: Placeholders = {}): void {
    this.draft.require({ ...requestOf(table, key, placeholders), ConditionExpression: expression });
  }

  #replace(action: string, table: string, field: "Key" | "Item", attributes: RawItem): void {
    const keyNames = this.#keyNames.get(table);
    const earlier = keyNames && this.#findWrite(table, attributes, keyNames);
    const operation = [action, { TableName: table, [field]: attributes }];
    this.draft.write(operation, earlier?.json[0] === "update" ? undefined : earlier);
  }

  #findWrite(table: string, attributes: RawItem, keyNames: string[]): Operation | undefined {
    return this.draft.operations.findLast(({ json }) => {
      const { TableName, Key, Item = Key } = json[1] as Request;
      const isTable = TableName.split("/").at(-1) === table.split("/").at(-1); // An ARN ends with the name.
      return isTable && keyNames.every((name) => isSame(attributes[name], Item?.[name]));
    });
  }
}

function isSame(left: RawItem[string] | undefined, right: RawItem[string] | undefined): boolean {
  const form = (value: RawItem[string]) => (typeof value.N === "string" ? normalize(value.N) : stringify(value));
  return left !== undefined && right !== undefined && form(left) === form(right);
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
  for (const [i, name] of item ? attributes.entries() : []) {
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

function requestOf(table: string, key: Item, { values = {}, names = {} }: Placeholders): object {
  return {
    TableName: table,
    Key: encodeItem(key),
    ExpressionAttributeNames: unlessEmpty({ ...names }),
    ExpressionAttributeValues: unlessEmpty(encodeItem(values)),
  };
}

function unlessEmpty(fields: object): object | undefined {
  return Object.keys(fields).length > 0 ? fields : undefined;
}

function encodeItem(item: Item): RawItem {
  return mapItem(item as RawItem, (data) => {
    if (!(data instanceof Uint8Array)) {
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
