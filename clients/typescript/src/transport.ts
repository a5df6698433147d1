// Sends a request to any member, until its outcome is known or the time is up.
import http from "node:http";
import https from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { TLSSocket } from "node:tls";
import { CertificateError, OutcomeUnknownError, RefusedError, UnavailableError } from "./errors.js";
import { parse, stringify } from "./json.js";

/** The cluster forgets an id after ten minutes, and could then commit it again. */
export const RETRY_WINDOW_MS = 9 * 60_000;
const MAX_RETRY_AFTER_MS = 5000;
const CONNECT_TIMEOUT_MS = 3_000;
const ANSWER_TIMEOUT_MS = 10_000; // A member answers within 7 s, even without a leader.
const CONTINUE_TIMEOUT_MS = 2_000; // Some proxies never answer "Expect: 100-continue".
const MAX_IDLE_MS = 30_000; // Firewalls forget idle connections without closing them.
const WRONG_PORT = "Check that it is a client port of Quorate, which is 2379 by default.";
const DEFINITE = ["409 condition-failed", "422 already-committed", "422 stale-epoch"];
const TRACEPARENT = /^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$/;

/** Returns a function for the milliseconds since now. The monotonic clock alone stops while the machine sleeps. */
export function stopwatch(): () => number {
  const [monotonic, wall] = [performance.now(), Date.now()];
  return () => Math.max(performance.now() - monotonic, Date.now() - wall);
}

export function backOff(failures: number, firstMs: number): Promise<void> {
  return sleep(Math.min(1000, firstMs * 2 ** (failures - 1)) * (0.5 + Math.random() / 2));
}

export interface Tls {
  ca?: string | Uint8Array | undefined;
  cert?: string | Uint8Array | undefined;
  key?: string | Uint8Array | undefined;
}

export interface PostOptions {
  /** A field that each answer with the status 200 has. */
  expects?: string;
  /** For a request that writes: the id of an unknown outcome. */
  commits?: string;
  traceparent?: string | undefined;
  timeoutMs?: number;
  givesUp?: () => boolean;
  /** Ends the request at once. It then fails with the reason, unless it may have committed. */
  signal?: AbortSignal | undefined;
}

/** The answer with the status 200 (`ok`), or one that proves that no attempt of the request has committed. */
export interface Answer<T> {
  ok: boolean;
  body: T;
}

type Attempt =
  | { status: number; text: string; retryAfterMs: number }
  | { error: Error; wasSent: boolean; isUntrusted: boolean };

export class Transport {
  readonly #endpoints: URL[];
  readonly #headers: Record<string, string> = { "content-type": "application/json" };
  readonly #plain = new http.Agent({ keepAlive: true, timeout: MAX_IDLE_MS });
  readonly #secure: https.Agent;
  readonly #speaksHttp = new Set<URL>();
  #preferred = 0;

  constructor(
    endpoints: string | readonly string[],
    authorization: string | undefined,
    { ca, cert, key }: Tls,
    readonly timeoutMs: number,
  ) {
    const texts = [endpoints].flat().flatMap((text) => text.split(",")).map((text) => text.trim());
    this.#endpoints = texts.filter(Boolean).map((text) => endpointOf(text, (ca ?? cert) !== undefined));
    if (this.#endpoints.length === 0) {
      throw new TypeError("The client needs at least one endpoint, such as http://127.0.0.1:2379.");
    }
    if (!(timeoutMs > 0)) {
      throw new RangeError("The timeout must be a positive number of milliseconds.");
    }
    if (authorization !== undefined) {
      http.validateHeaderValue("authorization", authorization);
      this.#headers.authorization = authorization;
    }
    const pem = (data: Tls["ca"]) => (data === undefined ? undefined : Buffer.from(data));
    const tls = { ca: pem(ca), cert: pem(cert), key: pem(key) };
    if ([ca, cert].some((data) => data !== undefined && !Buffer.from(data).includes("-----BEGIN"))) {
      throw new TypeError("ca and cert must be the contents of PEM files.");
    }
    this.#secure = new https.Agent({ keepAlive: true, timeout: MAX_IDLE_MS, ...tls });
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }

  async post<T>(path: string, request: object, options: PostOptions): Promise<Answer<T>> {
    const body = Buffer.from(stringify(request));
    const { traceparent = "", expects, signal } = options;
    const headers = TRACEPARENT.test(traceparent) ? { ...this.#headers, traceparent } : this.#headers;
    const limit = Math.min(options.timeoutMs ?? this.timeoutMs, RETRY_WINDOW_MS);
    const elapsed = stopwatch();
    const [count, first] = [this.#endpoints.length, this.#preferred];
    const untrusted = new Set<number>();
    let uncertain = false;
    let error = new UnavailableError("The timeout passed before the request was sent.");
    for (let attempts = 0; elapsed() < limit && !signal?.aborted; ) {
      const index = (first + attempts) % count;
      const endpoint = this.#endpoints[index]!;

      // The Redis and Kafka ports close the connection without an answer, as a member does that crashes in a commit.
      // A write therefore keeps its body until the endpoint has shown that it speaks HTTP.
      const isNew = !this.#speaksHttp.has(endpoint);
      const all = isNew && options.commits ? { ...headers, expect: "100-continue" } : headers;
      const attempt = await this.#exchange(endpoint, path, body, all, limit - elapsed(), signal);
      if ("error" in attempt) {
        const cause = attempt.error;
        if (attempt.isUntrusted && untrusted.add(index).size === count) {
          error = new CertificateError(`The certificate of ${endpoint.host} is not trusted: ${cause.message}`);
          break;
        }
        uncertain ||= attempt.wasSent;
        const hint = this.#speaksHttp.has(endpoint) ? "" : ` (${WRONG_PORT})`;
        error = new UnavailableError(`${endpoint.host} did not answer: ${cause.message}${hint}`, { cause });
      } else if (attempt.status === 417 && all !== headers) {
        continue; // A proxy has refused the header "Expect".
      } else {
        const { status } = attempt;
        const answer = answerOf(attempt.text);
        const {
          code = "unexpected",
          message = `${endpoint.host} answered with the status ${status}. ${WRONG_PORT}`,
          missing,
        } = answer?.error ?? {};
        const ok = status === 200 && answer !== undefined && (expects === undefined || expects in answer);
        if (ok || DEFINITE.includes(`${status} ${code}`)) {
          this.#preferred = index;
          return { ok, body: answer as T };
        }
        if ((status >= 300 && status < 500 && status !== 429) || status === 507) {
          uncertain ||= code === "outcome-lost";
          error = new RefusedError(status, code, message, missing);
          break;
        }
        uncertain ||= status !== 429;
        error = new UnavailableError(message);
      }
      this.#preferred = (index + 1) % count;
      if (options.givesUp?.() || signal?.aborted) {
        break;
      }
      if ("status" in attempt && attempt.status === 429 && attempt.retryAfterMs > 0) {
        const pauseMs = Math.max(0, Math.min(attempt.retryAfterMs, limit - elapsed()));
        await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
      }
      if (++attempts % count === 0) {
        await backOff(attempts / count, 50);
      }
    }

    // A refusal says nothing about an earlier attempt, which may still commit.
    if (options.commits && uncertain) {
      const reason = signal?.aborted ? "The call was cancelled." : `Last error: ${error.message}`;
      throw new OutcomeUnknownError(`The transaction may have committed, or may still commit. ${reason}`, {
        id: options.commits,
        cause: signal?.aborted ? signal.reason : error,
      });
    }
    signal?.throwIfAborted();
    throw error;
  }

  #exchange(
    endpoint: URL,
    path: string,
    body: Buffer,
    headers: Record<string, string>,
    leftMs: number,
    signal: AbortSignal | undefined,
  ): Promise<Attempt> {
    return new Promise<Attempt>((resolve) => {
      const isSecure = endpoint.protocol === "https:";
      const request = (isSecure ? https : http).request(endpoint, {
        method: "POST",
        path: endpoint.pathname.replace(/\/+$/, "") + path,
        headers: { ...headers, "content-length": body.length },
        agent: isSecure ? this.#secure : this.#plain,
      });
      const expire = () => request.destroy(new Error("The time is up."));
      let timer = setTimeout(expire, Math.min(leftMs, CONNECT_TIMEOUT_MS));
      let continueTimer: NodeJS.Timeout | undefined;
      let wasSent = false;
      const send = () => {
        if (!wasSent && !request.destroyed) {
          wasSent = true;
          request.end(body);
        }
      };
      const connected = () => {
        clearTimeout(timer);
        timer = setTimeout(expire, Math.min(leftMs, ANSWER_TIMEOUT_MS));
        continueTimer = headers.expect ? setTimeout(send, CONTINUE_TIMEOUT_MS) : void send();
      };
      const finish = () => {
        clearTimeout(timer);
        clearTimeout(continueTimer);
        signal?.removeEventListener("abort", expire);
      };
      const fail = (error: Error) => {
        finish();
        const { socket } = request;
        resolve({ error, wasSent, isUntrusted: socket instanceof TLSSocket && Boolean(socket.authorizationError) });
      };
      request.on("socket", (socket) => {
        if (socket.connecting) {
          socket.once(isSecure ? "secureConnect" : "connect", connected);
        } else {
          connected();
        }
      });
      request.on("error", fail);
      request.on("continue", () => {
        this.#speaksHttp.add(endpoint);
        send();
      });
      request.on("response", (response) => {
        this.#speaksHttp.add(endpoint);
        clearTimeout(continueTimer);
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => {
          chunks.push(chunk);
          timer.refresh();
        });
        response.on("error", fail);
        response.on("end", () => {
          finish();
          if (!wasSent) {
            request.destroy(); // The server still waits for the body.
          }
          const retryAfterMs = Math.min(1000 * Number(response.headers["retry-after"]), MAX_RETRY_AFTER_MS);
          resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString(), retryAfterMs });
        });
      });
      signal?.addEventListener("abort", expire);
    });
  }
}

function endpointOf(text: string, wantsTls: boolean): URL {
  const withPort = /:\d+(\/|$)/.test(text) ? text : text.replace(/\/|$/, ":2379$&");
  const full = text.includes("://") ? text : `${wantsTls ? "https" : "http"}://${withPort}`;
  if (!/^https?:\/\/[^@?#]+$/i.test(full) || !URL.canParse(full)) {
    throw new TypeError("Write each endpoint as http://HOST:PORT or https://HOST:PORT, without a user.");
  }
  const url = new URL(full);
  if (wantsTls && url.protocol !== "https:") {
    throw new TypeError(`The endpoint ${text} would ignore the TLS options. Use https://.`);
  }
  return url;
}

function answerOf(text: string): { error?: { code?: string; message?: string; missing?: string } } | undefined {
  try {
    const answer = parse(text);
    return typeof answer === "object" && answer !== null ? answer : undefined;
  } catch {
    return undefined; // A proxy or another program has answered.
  }
}
