// Reaches the real server, which ClientLibraryTests.cs starts, and runs mock members on loopback.
import assert from "node:assert/strict";
import { createHash, randomInt } from "node:crypto";
import { once } from "node:events";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { Client, type ClientOptions } from "quorate";

/** A status and a body. Null breaks the connection. */
export type Answer = [number, string] | null;

export interface Request {
  path: string;
  text: string;
  id: string | undefined;
  traceparent: unknown;
  clientPort: number | undefined;
}

export const COMMITTED: Answer = [200, '{"committed":true,"resultsOmitted":true}'];
export const CONFLICT: Answer = [409, '{"error":{"code":"condition-failed"},"failed":[{"part":0,"condition":0}]}'];
export const TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

export const error = (status: number, code: string): Answer => [status, JSON.stringify({ error: { code } })];

/** Returns a generator of integers below a limit, which always gives the same ones for a seed. */
export function seeded(seed: number): (limit: number) => number {
  let count = 0;
  return (limit) => createHash("sha256").update(`${seed} ${count++}`).digest().readUInt32BE() % limit;
}

export const unique = () => String(randomInt(1e11, 1e12));

export const setting = (name: string) => process.env[`TEST_${name}`] ?? assert.fail(`TEST_${name} is not set.`);

export const connect = (endpoints = setting("ENDPOINT"), options: ClientOptions = {}) =>
  new Client(endpoints, { timeoutMs: 120_000, ...options });

/** Sends a transaction to the real server without the client. */
export async function post(body: string, path = "/v1/transactions"): Promise<[number, string]> {
  const request = http.request(setting("ENDPOINT") + path, { method: "POST" }).end(body);
  const [response] = (await once(request, "response")) as [http.IncomingMessage];
  return [response.statusCode ?? 0, await text(response)];
}

/** Starts a member that answers with a function, or with a list of answers that repeats. */
export async function mock(
  t: TestContext,
  answers: Answer[] | ((request: Request) => Answer | Promise<Answer>),
  answerHeaders: Record<string, string> = {},
) {
  const requests: Request[] = [];
  const serve = async (incoming: http.IncomingMessage, response: http.ServerResponse) => {
    const body = await text(incoming);
    const { id } = JSON.parse(body) as { id?: string };
    const { url: path = "", headers, socket } = incoming;
    const request = { path, text: body, id, traceparent: headers.traceparent, clientPort: socket.remotePort };
    const count = requests.push(request);
    const answer = Array.isArray(answers) ? answers[(count - 1) % answers.length] : await answers(request);
    return answer ? response.writeHead(answer[0], answerHeaders).end(answer[1]) : socket.destroy();
  };
  const server = http.createServer({ keepAliveTimeout: 0 }, (incoming, response) => void serve(incoming, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { port, url: `http://127.0.0.1:${port}`, requests };
}
