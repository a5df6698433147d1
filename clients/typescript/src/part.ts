import { limitArguments, type Limits } from "./arguments.js";
import { UnavailableError } from "./errors.js";
import type { Access } from "./history.js";
import { stringify } from "./json.js";
import type { Run } from "./run.js";
import { markHandled } from "./turns.js";

export type Origin = "read" | "callback" | "consumer";

export interface Operation {
  json: unknown[];
  origin: Origin;
  result?: unknown;
}

interface Read<T> {
  json: unknown[];
  accesses: Access[];
  /** Returns the result if the transaction's writes determine it, or undefined if they do not affect it. */
  written: () => T | undefined;
  conditionOf: (result: T) => object;
}

/** The conditions and operations that one run has collected for one keyspace. */
export class Draft {
  readonly conditions: { json: unknown; origin: Origin }[] = [];
  readonly operations: Operation[] = [];
  login?: { user: string; password: string };
  readonly #requests = new Map<string, Promise<unknown>>();
  readonly #required = new Set<string>();

  constructor(
    readonly run: Run,
    readonly keyspace: string,
  ) {}

  toJson(conditions: { json: unknown }[], operations: { json: unknown }[]): object {
    const json = (one: { json: unknown }) => one.json;
    return { keyspace: this.keyspace, ...this.login, if: conditions.map(json), then: operations.map(json) };
  }

  access(kind: Access["kind"], key: string, details: Pick<Access, "field" | "value"> = {}): Access {
    return { kind, keyspace: this.keyspace, key, ...details };
  }

  require(json: object, origin: Origin = "callback"): void {
    this.run.checkOpen();
    const name = stringify([json, origin]);
    if (!this.#required.has(name)) {
      this.#required.add(name);
      this.conditions.push({ json, origin });
    }
  }

  write(json: unknown[], accesses: Access[] = [], replaces?: Operation): Operation {
    this.run.noteWrite(accesses);
    if (replaces) {
      replaces.json = json;
      return replaces;
    }
    const operation: Operation = { json, origin: "callback" };
    this.operations.push(operation);
    return operation;
  }

  /** Runs an operation now, and makes the commit depend on its result, unless a write has replaced that by then. */
  read<T>({ json, accesses, written, conditionOf }: Read<T>): Promise<T> {
    let stored: () => T;
    const request = () => {
      if (written() !== undefined) {
        return undefined;
      }
      return this.#request(json).then(
        (result) => (stored = () => result as T),
        (error: unknown) => (stored = () => { throw error; }),
      );
    };
    return this.run.read(accesses, request, () => {
      const own = written();
      if (own !== undefined) {
        return own;
      }
      this.require(conditionOf(stored()), "read");
      return stored();
    });
  }

  #request(json: unknown[]): Promise<unknown> {
    const name = stringify(json);
    let request = this.#requests.get(name);
    if (!request) {
      request = this.run.post([this.toJson([], [{ json }])]).then(({ body }) => {
        const result = body.parts?.[0]?.results[0];
        if (result === undefined) {
          throw new UnavailableError("The server omitted the result of a read, because it was too large.");
        }
        return result;
      });
      this.#requests.set(name, request);
      request.catch(() => this.#requests.delete(name));
    }
    return request;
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

/** Makes a part's methods refuse surplus arguments. A read that fails before it is awaited does not end the process. */
export function guard<P extends Part>(prototype: P, limits: Omit<Limits<P>, "logIn">): void {
  limitArguments(prototype, { ...limits, logIn: 2 } as Limits<P>, markHandled);
}
