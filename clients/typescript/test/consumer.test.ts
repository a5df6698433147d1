import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import * as quorate from "quorate";
import { type Answer, COMMITTED, CONFLICT, connect, error, mock, TRACE, unique } from "./support.js";

const record = (offset: number) => ({
  receipt: `r${offset}`,
  acknowledge: { if: [{ offset }], then: [["commit", offset + 1]] },
  ...{ key: null, value: "v", headers: { traceparent: TRACE }, topic: "t", partition: 0, offset, timestamp: 0 },
});

/** Returns the consumer's requests. The mock stops the consumer when it has no further batch. */
async function consume(t: TestContext, batches: number[][], outcomes: Answer[], calls: string[] = []) {
  const stop = new AbortController();
  const { url } = await mock(t, ({ path, text, traceparent }) => {
    const route = path.split("/").at(-1)!;
    if (route === "transactions") {
      calls.push(`commit ${/"offset":(\d+)/.exec(text)?.[1]} ${traceparent === TRACE}`);
      return outcomes.shift() ?? COMMITTED;
    }
    calls.push(route);
    if (route === "receive" && batches.length === 0) {
      stop.abort();
    }
    const messages = route === "receive" ? (batches.shift() ?? []).map(record) : [];
    return [200, JSON.stringify({ cursor: "c", messages, deadLetters: "dead" })];
  });
  const options = { topic: "t", group: "g", signal: stop.signal, maxAttempts: 2, onWarning: () => undefined };
  await connect(url).consumeTopic(options, () => undefined);
  return calls;
}

test("a stale record or an unknown outcome drops the batch", async (t) => {
  const calls = await consume(t, [[0, 1], [2, 3]], [CONFLICT, error(422, "outcome-lost")]);
  assert.deepEqual(calls, ["receive", "commit 0 true", "receive", "commit 2 true", "receive", "leave"]);
});

test("only the faults of a record count", async (t) => {
  const [full, invalid] = [error(507, "no-space"), error(400, "invalid")];
  assert.ok(!(await consume(t, [[0], [0], [0], [0]], [full, invalid, full])).includes("reject"));
  assert.ok((await consume(t, [[0], [0]], [invalid, invalid])).includes("reject"));
});

test("a slow handler does not delay the heartbeat", async (t) => {
  const calls: string[] = [];
  t.mock.method(Date, "now", () => 10_000 * calls.length);
  assert.deepEqual(await consume(t, [[0, 1]], [], calls), ["receive", "commit 0 true", "receive", "leave"]);
});

test("a missing right ends the consumer", async (t) => {
  const calls: string[] = [];
  await assert.rejects(consume(t, [[0]], [error(403, "permission-denied")], calls), quorate.RefusedError);
  assert.deepEqual(calls, ["receive", "commit 0 true", "leave"]);
});

for (const source of ["topic", "queue"]) {
  test(`a ${source} of the real server`, async () => {
    const [client, key, stop] = [connect(), unique(), new AbortController()];
    const send = (tx: quorate.Transaction, value: quorate.Value) =>
      source === "topic"
        ? tx.kafka().produce("typescript", { key: "k", value, headers: { h: "x" } })
        : tx.queues().publish("", "typescript", value, { headers: { h: "x", n: 1 }, expirationMs: 1e7 });
    const values = ["1", "poison", Uint8Array.of(255)];
    await client.transaction((tx) => values.map((value) => send(tx, value)), { traceparent: TRACE });

    const [messages, warnings]: [quorate.Message[], string[]] = [[], []];
    const handle = (message: quorate.Message, tx: quorate.Transaction) => {
      messages.push(message);
      tx.redis().rPush(key, message.value ?? "");
      return message.value?.[0] === 255 ? stop.abort() : BigInt(message.text());
    };
    const options = { signal: stop.signal, maxAttempts: 2, onWarning: (text: string) => warnings.push(text) };
    if (source === "topic") {
      await client.consumeTopic({ topic: "typescript", group: key, ...options }, handle);
      assert.equal(await client.transaction((tx) => tx.kafka().getOffset(key, "typescript", 0)), 3n);
    } else {
      await client.consumeQueue({ queue: "typescript", ...options }, handle);
    }
    const applied = await client.transaction((tx) => tx.redis().read("LRANGE", key, 0, -1));
    assert.deepEqual(applied, [values[0], values[2]]);
    assert.match(warnings.join(), /was moved to/);
    assert.deepEqual(messages[0]?.headers.h, new TextEncoder().encode("x"));
    assert.equal(messages[0].traceparent?.slice(0, 36), TRACE.slice(0, 36));
  });
}
