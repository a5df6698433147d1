import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import * as quorate from "quorate";
import { type Answer, COMMITTED, CONFLICT, connect, error, mock, TRACE, unique } from "./support.js";

const record = (offset: number) => ({
  receipt: `r${offset}`,
  deliveries: 1,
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

test("a slow handler keeps its batch and its partitions, but not for ever", async (t) => {
  const stop = new AbortController();
  const { url, requests } = await mock(t, ({ text }) => {
    const messages = [0, 1].map(record);
    return [200, JSON.stringify({ committed: true, messages, cursor: text.includes('"max":1,') ? "beat" : "first" })];
  });
  let now = Date.now();
  t.mock.method(Date, "now", () => now);
  const intervals = t.mock.method(globalThis, "setInterval", () => ({ unref: () => undefined }));
  await connect(url).consumeTopic({ topic: "t", group: "g", signal: stop.signal }, ({ offset }, tx) => {
    now += offset === 0n ? 300_000 : 200_000;
    intervals.mock.calls.find(({ arguments: [, delay] }) => delay === 2000)?.arguments[0]?.();
    return offset === 1n ? stop.abort() : tx.redis().set("k", "v");
  });
  const sent = requests.filter(({ id }) => !id).map(({ text }) => JSON.parse(text) as Record<string, unknown>);
  assert.deepEqual(
    sent.map(({ max, cursor, sessionMs }) => [max, cursor, sessionMs]),
    [[100, undefined, 6000], [1, "first", 6000], [undefined, "beat", undefined]],
  );
});

test("a consumer works with a server that refuses sessionMs", async (t) => {
  const stop = new AbortController();
  const batch: Answer = [200, JSON.stringify({ committed: true, messages: [record(0)] })];
  const { url } = await mock(t, ({ text }) => (text.includes("sessionMs") ? error(400, "invalid") : batch));
  await connect(url).consumeTopic({ topic: "t", group: "g", signal: stop.signal }, () => stop.abort());
});

test("a missing table ends the consumer, and blames no record", async (t) => {
  const calls: string[] = [];
  const refusal: Answer = [400, '{"error":{"code":"invalid","missing":"table"}}'];
  await assert.rejects(consume(t, [[0]], [refusal], calls), { missing: "table" });
  assert.deepEqual(calls, ["receive", "commit 0 true", "leave"]);
});

test("a missing right ends the consumer", async (t) => {
  const calls: string[] = [];
  await assert.rejects(consume(t, [[0]], [error(403, "permission-denied")], calls), quorate.RefusedError);
  assert.deepEqual(calls, ["receive", "commit 0 true", "leave"]);
});

/** A queue that hides a message for 30 s. Each run of its handler takes `seconds`. */
async function mockQueue(t: TestContext, values: string[], deliveries: number, seconds = 0, isStale = false) {
  const stop = new AbortController();
  const seen = { visibilities: [] as unknown[], warnings: [] as string[], runs: 0, rejections: 0 };
  t.mock.method(Date, "now", () => 1000 * seconds * seen.runs);
  t.mock.method(performance, "now", () => 0);
  const { url } = await mock(t, ({ path, text }) => {
    if (path.endsWith("receive")) {
      seen.visibilities.push((JSON.parse(text) as quorate.QueueOptions).visibilitySeconds);
      if (values.length === 0) {
        stop.abort();
      }
      const fields = { deliveries, visibilitySeconds: 30, headers: {}, acknowledge: { then: [["ack", "r"]] } };
      const properties = { messageId: "m", replyTo: "back" };
      const messages = values.splice(0, 1).map((value) => ({ receipt: unique(), value, ...fields, ...properties }));
      return [200, JSON.stringify({ messages })];
    }
    seen.rejections += Number(path.endsWith("reject"));
    return isStale
      ? [409, '{"error":{"code":"condition-failed"},"failed":[{"part":0,"operation":0}]}']
      : [200, '{"committed":true,"deadLetters":"dead"}'];
  });
  const onWarning = (text: string) => seen.warnings.push(text);
  const handle: quorate.Handler<quorate.QueueMessage> = (message) => {
    seen.runs++;
    assert.notEqual(message.text(), "poison", "It is poison.");
  };
  const run = (handler = handle) =>
    connect(url).consumeQueue({ queue: "q", signal: stop.signal, maxAttempts: 3, onWarning }, handler);
  return { seen, run };
}

const stale = [["good", 1, undefined], ["good", 40, 80], ["poison", 40, 80], ["good", 30_000, 43_200]] as const;
for (const [value, seconds, expected] of stale) {
  test(`a ${value} message that is stale after ${seconds} s can only extend the visibility timeout`, async (t) => {
    const { seen, run } = await mockQueue(t, [value], 3, seconds, true);
    await run();
    assert.deepEqual(seen.visibilities, [undefined, expected]);
    assert.equal(seen.warnings.join().includes("lost a message"), expected !== undefined);
  });
}

for (const [value, deliveries, runs] of [["poison", 2, 2], ["poison", 9, 1], ["good", 9, 1]] as const) {
  test(`earlier deliveries count as failures: ${value}, ${deliveries}`, async (t) => {
    const { seen, run } = await mockQueue(t, [value], deliveries);
    await run();
    assert.deepEqual([seen.runs, seen.rejections], [runs, Number(value === "poison")]);
  });
}

test("a message that ten consumers did not finish is not handled again", async (t) => {
  const { seen, run } = await mockQueue(t, ["good"], 11);
  await run();
  assert.deepEqual([seen.runs, seen.rejections], [0, 1]);
});

test("a consumer counts its attempt at the first record of a partition before it handles it", async (t) => {
  const stop = new AbortController();
  const messages = [0, 1].map((offset) => ({ ...record(offset), attempt: { then: [["attempt"]] } }));
  const { url, requests } = await mock(t, [[200, JSON.stringify({ committed: true, messages })]]);
  const attempts: number[] = [];
  await connect(url).consumeTopic({ topic: "t", group: "g", signal: stop.signal }, () => {
    if (attempts.push(requests.filter(({ text }) => text.includes("attempt")).length) === 2) {
      stop.abort();
    }
  });
  assert.deepEqual(attempts, [1, 1]);
});

test("ten dead letters in a row end the consumer", async (t) => {
  const { seen, run } = await mockQueue(t, ["poison", "good", ...Array<string>(11).fill("poison")], 3);
  await assert.rejects(run(), { name: "TooManyDeadLettersError", message: /It is poison/ });
  assert.equal(seen.rejections, 11);
});

test("a mistake of the program ends the consumer, and blames no message", async (t) => {
  const mistakes: [quorate.Handler<unknown>, typeof quorate.QuorateError][] = [
    [() => connect().transaction(() => undefined), quorate.NestedTransactionError],
    [async (_, tx) => void (await tx.redis().del("k")), quorate.PendingResultError],
  ];
  for (const [handler, expected] of mistakes) {
    const { seen, run } = await mockQueue(t, ["good"], 3);
    await assert.rejects(run(handler), expected);
    assert.equal(seen.rejections, 0);
  }
});

test("each attempt gets the message as it was received", async (t) => {
  const { seen, run } = await mockQueue(t, ["good"], 2);
  const values: unknown[] = [];
  await run((message) => {
    values.push([message.value?.[0], message.replyTo]);
    message.value?.fill(0);
    assert.equal(values.length, 2);
  });
  assert.deepEqual(values, [[103, "back"], [103, "back"]]);
  assert.deepEqual(seen.warnings, ["A message failed in attempt 2 of 3: message m of the queue q."]);
});

test("a handler that hangs is reported", async (t) => {
  const { seen, run } = await mockQueue(t, ["good"], 1);
  const intervals = t.mock.method(globalThis, "setInterval");
  await run(() => intervals.mock.calls.at(-1)?.arguments[0]?.());
  assert.match(seen.warnings.join(), /has not ended after .*: message m of the queue q/);
});

test("a write after the handler has returned ends the consumer", async (t) => {
  const { seen, run } = await mockQueue(t, ["a", "b", "c"], 1);
  let first: quorate.Transaction | undefined;
  const handle = (_: unknown, tx: quorate.Transaction) => {
    if (first) {
      assert.throws(() => first?.redis().set("k", "v"));
    }
    first ??= tx;
  };
  await assert.rejects(run(handle), /used its transaction after it had returned/);
  assert.equal(seen.visibilities.length, 2);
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
