// JSON with 64-bit integers, which JSON.parse would round and JSON.stringify refuses.
import { randomUUID } from "node:crypto";

/** Parses JSON. An integer that a number cannot hold becomes a bigint. */
export function parse(text: string): unknown {
  if (!/\d{16}/.test(text)) {
    return JSON.parse(text);
  }
  const mark = randomUUID();
  let inString = false;
  const marked = text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    inString = token === '"' ? !inString : inString;
    return !inString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${mark}${token}"` : token;
  });
  return JSON.parse(marked, (_, value: unknown) =>
    typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value,
  );
}

/** Writes JSON, and leaves out the fields that are undefined. */
export function stringify(value: unknown): string {
  if (typeof value === "bigint" || typeof value === "number") {
    return numberText(value);
  }
  if (Array.isArray(value)) {
    return `[${Array.from(value, stringify).join(",")}]`;
  }
  if (typeof value === "object" && value !== null) {
    const fields = Object.entries(value).filter(([, field]) => field !== undefined);
    return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${stringify(field)}`).join(",")}}`;
  }
  if (value === undefined) {
    throw new TypeError("An argument of the transaction is undefined.");
  }
  return JSON.stringify(value);
}

export function numberText(value: number | bigint): string {
  if (typeof value === "number" && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER)) {
    throw new RangeError(`The number ${value} may not be exact. Pass a bigint or a string.`);
  }
  return String(value);
}
