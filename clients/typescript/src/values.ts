// Converts between JavaScript's values and the JSON of the HTTP API.
import { isUtf8 } from "node:buffer";
import { isUint8Array } from "node:util/types";
import { numberText } from "./json.js";

/** A key, a value or an argument. A string is stored as UTF-8, and a number as its decimal text. */
export type Value = string | Uint8Array | number | bigint;

/** A 64-bit integer. A number beyond `Number.MAX_SAFE_INTEGER` is refused. */
export type Integer = number | bigint;

/** Bytes in JSON. Equal bytes have the same form. */
export type Encoded = string | { base64: string };

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function encode(value: Value): Encoded {
  if (typeof value === "string") {
    if (/\p{Surrogate}/u.test(value)) {
      throw new TypeError("A string has half of a surrogate pair, which UTF-8 cannot store.");
    }
    return value;
  }
  if (typeof value === "number" || typeof value === "bigint") {
    return numberText(value);
  }
  if (isUint8Array(value)) {
    return isUtf8(value) ? utf8.decode(value) : { base64: Buffer.from(value).toString("base64") };
  }
  const type = value === null ? "null" : typeof value;
  throw new TypeError(`A key or a value must be a string, a Uint8Array or a number, but this is ${type}.`);
}

export function decode(value: Encoded): Uint8Array {
  return new Uint8Array(typeof value === "string" ? Buffer.from(value) : Buffer.from(value.base64, "base64"));
}

export function bytesOf(value: Encoded | null): Uint8Array | null {
  return value === null ? null : decode(value);
}

export function textOf(value: Encoded): string {
  if (typeof value !== "string") {
    throw new TypeError("The value is not UTF-8 text. Read it as bytes.");
  }
  return value;
}

/** Returns the entries of a plain object. A Map or an array would silently give none or the wrong ones. */
export function entriesOf<T>(fields: Readonly<Record<string, T>>): [string, T][] {
  if (Object.prototype.toString.call(fields) !== "[object Object]") {
    throw new TypeError("Fields, headers and items must be plain objects.");
  }
  return Object.entries(fields);
}

export function mapValues<T, U>(fields: Readonly<Record<string, T>>, convert: (value: T) => U): Record<string, U> {
  return Object.fromEntries(entriesOf(fields).map(([name, value]) => [name, convert(value)]));
}
