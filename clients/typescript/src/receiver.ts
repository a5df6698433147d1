// Receives the messages of a consumer, and keeps a topic's consumer in its group while it handles them.
import { randomUUID } from "node:crypto";
import { RefusedError } from "./errors.js";
import type { Received } from "./messages.js";
import { type PostOptions, stopwatch, type Transport } from "./transport.js";

const SESSION_MS = 6_000; // After this silence, the partitions of a consumer move to another one.
const HEARTBEAT_MS = 2_000;
const MAX_BUSY_MS = 5 * 60_000; // A handler that hangs for longer loses its partitions.
const WAIT_MS = 1_000;
const LEAVE_TIMEOUT_MS = 5_000;

export interface Source {
  readonly keyspace: string;
  readonly topic?: string;
  readonly group?: string;
  readonly queue?: string;
  readonly vhost?: string | undefined;
  visibilitySeconds?: number | undefined;
}

export class Receiver {
  readonly #consumer = randomUUID();
  #cursor: string | undefined;
  #sessionMs: number | undefined;

  constructor(
    private readonly transport: Transport,
    private readonly source: Source,
  ) {
    this.#sessionMs = "topic" in source ? SESSION_MS : undefined;
  }

  async receive(max: number, givesUp: () => boolean): Promise<Received[]> {
    try {
      return await this.#post(max, WAIT_MS, { givesUp });
    } catch (error) {
      if (!(error instanceof RefusedError && error.status === 400 && this.#sessionMs)) {
        throw error;
      }
      this.#sessionMs = undefined; // Release 5 does not know the field.
      return this.receive(max, givesUp);
    }
  }

  /** Sends heartbeats while the work runs. The work calls `progress` whenever it has finished a batch. */
  async whileBusy(work: (progress: () => void) => Promise<void>): Promise<void> {
    let busy = stopwatch();
    let beat: Promise<unknown> | undefined;
    const timer = setInterval(() => {
      if ("topic" in this.source && busy() < MAX_BUSY_MS) {
        beat ??= this.#post(1, 0, { timeoutMs: SESSION_MS / 2, givesUp: () => true })
          .catch(() => undefined) // The next receive meets a lasting error.
          .finally(() => (beat = undefined));
      }
    }, HEARTBEAT_MS).unref();
    try {
      await work(() => (busy = stopwatch()));
    } finally {
      clearInterval(timer);
      await beat;
    }
  }

  async leave(): Promise<void> {
    const request = { ...this.source, consumer: this.#consumer, cursor: this.#cursor };
    await this.transport
      .post("/v1/messages/leave", request, { timeoutMs: LEAVE_TIMEOUT_MS, givesUp: () => true })
      .catch(() => undefined); // The partitions then move after a timeout.
  }

  async #post(max: number, waitMs: number, options: PostOptions): Promise<Received[]> {
    const { body } = await this.transport.post<{ cursor?: string | null; messages: Received[] }>(
      "/v1/messages/receive",
      { ...this.source, consumer: this.#consumer, cursor: this.#cursor, sessionMs: this.#sessionMs, max, waitMs },
      { ...options, expects: "messages" },
    );
    this.#cursor = body.cursor ?? this.#cursor;
    return body.messages;
  }
}
