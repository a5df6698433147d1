import { QuorateError, UnavailableError } from "./errors.js";
import { stringify } from "./json.js";
import type { Answer, Transport } from "./transport.js";

export type Origin = "read" | "callback" | "consumer";

export interface Operation {
  json: unknown[];
  origin: Origin;
  result?: unknown;
}

export interface Outcome {
  parts?: { results: unknown[] }[];
  failed?: { part: number; condition?: number; operation?: number }[];
}

/** The result of a write. It is available after the transaction has committed. */
export interface Pending<T> {
  /** True after the commit, unless the server omitted the results because they were too large. */
  readonly hasValue: boolean;
  readonly value: T;
  /** Returns the text of `value`. It throws before the commit, as that property does. */
  toString(): string;
}

export function pending<T>(operation: Operation, convert: (result: never) => T): Pending<T> {
  return {
    get hasValue() {
      return operation.result !== undefined;
    },
    get value() {
      if (operation.result === undefined) {
        throw new QuorateError("The transaction has not committed, or the server omitted its results.");
      }
      return convert(operation.result as never);
    },
    toString() {
      return String(this.value);
    },
  };
}

/** Refuses the options of other libraries, such as `{ EX: 60 }`, which would otherwise be ignored. */
export function checkOptions(options: object, ...names: string[]): void {
  if (typeof options !== "object" || Object.keys(options).some((name) => !names.includes(name))) {
    throw new TypeError(`The options must be an object that has only these properties: ${names.join(", ")}.`);
  }
}

/** What the parts of one run of a callback share. */
export class Run {
  isClosed = false;
  openReads = 0;
  onLateUse?: (() => void) | undefined;

  constructor(
    readonly transport: Transport,
    readonly traceparent: string | undefined,
  ) {}

  checkOpen(): void {
    if (this.isClosed) {
      this.onLateUse?.();
      throw new QuorateError("A transaction cannot be used after its callback has returned. Await all its reads.");
    }
  }

  post(parts: object[], id?: string): Promise<Answer<Outcome>> {
    const options = { expects: "committed", writes: id !== undefined, traceparent: this.traceparent };
    return this.transport.post("/v1/transactions", { id, parts }, options);
  }
}

/** The conditions and operations that one run has collected for one keyspace. */
export class Draft {
  readonly conditions: { json: unknown; origin: Origin }[] = [];
  readonly operations: Operation[] = [];
  login?: { user: string; password: string };
  readonly #reads = new Map<string, unknown>();
  readonly #required = new Set<string>();

  constructor(
    readonly run: Run,
    readonly keyspace: string,
  ) {}

  toJson(conditions: { json: unknown }[], operations: { json: unknown }[]): object {
    const json = (one: { json: unknown }) => one.json;
    return { keyspace: this.keyspace, ...this.login, if: conditions.map(json), then: operations.map(json) };
  }

  require(json: object, origin: Origin = "callback"): void {
    this.run.checkOpen();
    const name = stringify([json, origin]);
    if (!this.#required.has(name)) {
      this.#required.add(name);
      this.conditions.push({ json, origin });
    }
  }

  write(json: unknown[], replaces?: Operation): Operation {
    this.run.checkOpen();
    if (replaces) {
      replaces.json = json;
      return replaces;
    }
    const operation: Operation = { json, origin: "callback" };
    this.operations.push(operation);
    return operation;
  }

  /** Runs an operation now, and makes the commit depend on its result. */
  async read<T>(json: unknown[], conditionOf: (result: T) => object): Promise<T> {
    this.run.checkOpen();
    const name = stringify(json);
    let result = this.#reads.get(name);
    this.run.openReads++;
    try {
      if (result === undefined) {
        const { body } = await this.run.post([this.toJson([], [{ json }])]);
        result = body.parts?.[0]?.results[0];
        if (result === undefined) {
          throw new UnavailableError("The server omitted the result of a read, because it was too large.");
        }
        this.#reads.set(name, result);
      }
    } finally {
      this.run.openReads--;
    }
    this.require(conditionOf(result as T), "read");
    return result as T;
  }
}

/** What a transaction reads, requires and writes in one keyspace. */
export abstract class Part {
  /** @internal */
  protected readonly draft: Draft;

  /** @internal */
  constructor(draft: Draft) {
    this.draft = draft;
  }

  /** Uses a user of this keyspace in place of the client's user. Call it before the first read. */
  logIn(user: string, password: string): void {
    this.draft.run.checkOpen();
    this.draft.login = { user, password };
  }
}
