// Sends commits, and finds out later whether those with an unknown outcome have committed.
import { randomUUID } from "node:crypto";
import { AlreadyCommittedError, OutcomeUnknownError, RefusedError, UnavailableError } from "./errors.js";
import { stringify } from "./json.js";
import type { Outcome } from "./run.js";
import { type Answer, RETRY_WINDOW_MS, stopwatch, type Transport } from "./transport.js";
import { encode } from "./values.js";

const GENERATED = "quorate-";
const MAX_ID_BYTES = 256;
const MAX_REMEMBERED = 1000;
const MAX_REMEMBERED_BYTES = 32 * 1024 * 1024;

/** One call of `Client.transaction`, with all its runs. */
export interface Call {
  /** The caller's id, which the server knows as the idempotency key. */
  readonly id?: string | undefined;
  readonly traceparent?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly elapsed: () => number;
  epoch?: unknown;
  hasCommitted?: boolean;
}

interface Unknown {
  age: () => number;
  /** The request of a generated id. */
  request?: object;
  bytes: number;
}

export function checkId(id: string): void {
  if (typeof id !== "string" || !id || Buffer.byteLength(encode(id) as string) > MAX_ID_BYTES) {
    throw new TypeError(`An id must be a string of 1 to ${MAX_ID_BYTES} bytes.`);
  }
}

export function checkOwnId(id: string): void {
  checkId(id);
  if (id.startsWith(GENERATED)) {
    throw new TypeError(`An id cannot begin with ${GENERATED}, as generated ids do. Pass such an id to resolve.`);
  }
}

export class Outcomes {
  readonly #unknown = new Map<string, Unknown>();

  constructor(readonly transport: Transport) {}

  /** Sends parts that write. The server also keeps a false condition under a request's id, so each has its own. */
  async commit(parts: object[], call: Call): Promise<Answer<Outcome>> {
    const { id: key, traceparent, signal } = call;
    const elapsed = stopwatch();
    do {
      const request = { id: GENERATED + randomUUID(), idempotencyKey: key, epoch: call.epoch, parts };
      const options = { expects: "committed", commits: key ?? request.id, traceparent, signal };
      const answer = await this.transport.post<Outcome>("/v1/transactions", request, options).catch((error) => {
        if (error instanceof OutcomeUnknownError) {
          const bytes = key === undefined ? Buffer.byteLength(stringify(request)) : 0;
          this.#remember(error.id, key === undefined ? { age: elapsed, request, bytes } : { age: call.elapsed, bytes });
        }
        throw error;
      });
      const { code, epoch } = answer.body.error ?? {};
      if (code === "already-committed") {
        throw new AlreadyCommittedError(options.commits);
      }
      if (code !== "stale-epoch") {
        call.hasCommitted = answer.ok;
        return answer;
      }
      call.epoch = epoch;
    } while (elapsed() < this.transport.timeoutMs);
    throw new UnavailableError(`Other calls kept asking for the outcome of ${key}, so this one could not commit.`);
  }

  /** Throws if an earlier call with the same id has committed. */
  async checkUnused(id: string, signal: AbortSignal | undefined): Promise<void> {
    if (await this.#ask(id, 0, signal)) {
      throw new AlreadyCommittedError(id);
    }
  }

  async resolve(id: string, sentAt: Date | undefined, signal: AbortSignal | undefined): Promise<boolean> {
    this.#forgetOld();
    const known = this.#unknown.get(id);
    const unknown = (text: string, cause?: unknown) =>
      new OutcomeUnknownError(`The outcome of ${id} is still unknown. ${text}`, { id, cause });
    if (id.startsWith(GENERATED) && !known) {
      throw unknown("Only the client that generated an id can resolve it, for 9 minutes. Read the transaction's keys.");
    }
    try {
      if (known?.request) {
        const options = { expects: "committed", timeoutMs: this.#timeoutAt(known.age()), signal };
        return (await this.transport.post("/v1/transactions", known.request, options)).ok;
      }
      const ages = [known?.age(), sentAt && Date.now() - sentAt.getTime()].filter((age) => age !== undefined);
      const asked = stopwatch();
      const committed = await this.#ask(id, ages.length > 0 ? Math.ceil(Math.max(0, ...ages)) : undefined, signal);
      if (known && !committed) {
        known.age = asked; // No earlier request can commit any more.
      }
      return committed;
    } catch (error) {
      const isLost = error instanceof RefusedError && error.code === "outcome-lost" && !known?.request;
      const advice = "Pass sentAt, the time of its first call. If that is over 9 minutes ago, read its keys instead.";
      throw unknown(isLost ? advice : `Last error: ${String(error)}`, error);
    }
  }

  async #ask(idempotencyKey: string, ageMs: number | undefined, signal: AbortSignal | undefined): Promise<boolean> {
    const timeoutMs = this.#timeoutAt(ageMs !== undefined && ageMs < RETRY_WINDOW_MS ? ageMs : 0);
    const { body } = await this.transport.post<{ committed: boolean }>(
      "/v1/transactions/outcome",
      { idempotencyKey, ageMs },
      { expects: "committed", timeoutMs, signal },
    );
    return body.committed;
  }

  /** No attempt may begin when the cluster could have forgotten the outcome. */
  #timeoutAt(ageMs: number): number {
    return Math.min(this.transport.timeoutMs, RETRY_WINDOW_MS - ageMs);
  }

  #remember(id: string, unknown: Unknown): void {
    this.#forgetOld();
    if (unknown.age() > (this.#unknown.get(id)?.age() ?? -1)) {
      this.#unknown.set(id, unknown);
    }
    let bytes = [...this.#unknown.values()].reduce((sum, one) => sum + one.bytes, 0);
    for (const [oldest, one] of this.#unknown) {
      if (this.#unknown.size > MAX_REMEMBERED || bytes > MAX_REMEMBERED_BYTES) {
        this.#unknown.delete(oldest);
        bytes -= one.bytes;
      }
    }
  }

  #forgetOld(): void {
    this.#unknown.forEach(({ age }, id) => age() >= RETRY_WINDOW_MS && this.#unknown.delete(id));
  }
}
