// Consumers of batches, against a model of a topic and of a queue that counts deliveries as the server does.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type * as quorate from "quorate";
import { type Answer, connect, error, mock, unique } from "./support.js";

type Kind = "topic" | "queue";
type Operation = [string, number];

interface Body {
  max: number;
  receipt: string;
  parts: { if: { offset: number }[]; then: Operation[] }[];
}

const range = (count: number) => Array.from({ length: count }, (_, i) => i);

/** The messages are the numbers from 0. A handler pushes them to a list, and crashes on the number `deadly`. */
async function source(t: TestContext, kind: Kind, count: number, { poison = -1, deadly = -1, writes = 1 } = {}) {
  const seen = { applied: [] as number[], dead: [] as number[], commits: 0, refusals: 0, crashes: 0 };
  const deliveries = new Map(range(count).map((number) => [number, 0]));
  const countDelivery = (number: number) => deliveries.set(number, deliveries.get(number)! + 1);
  let stop = new AbortController();

  const messageOf = (offset: number) => {
    const common = { receipt: `${offset}`, value: `${offset}`, headers: {}, deliveries: deliveries.get(offset)! + 1 };
    if (kind === "queue") {
      countDelivery(offset);
      return { ...common, acknowledge: { then: [["ack", offset]] } };
    }
    const step = (name: string) => ({ if: [{ offset }], then: [[name, offset]] });
    return { ...common, partition: 0, offset, timestamp: 0, acknowledge: step("commit"), attempt: step("attempt") };
  };
  const commit = ({ parts }: Body): Answer => {
    const operations = parts.flatMap((part) => part.then);
    if (operations.length > 128) {
      seen.refusals++;
      return error(400, "invalid");
    }
    parts.flatMap((part) => part.if).forEach(({ offset }) => assert.equal(offset, [...deliveries.keys()][0]));
    seen.commits++;
    const actions: Record<string, (number: number) => unknown> = {
      RPUSH: (number) => seen.applied.push(number),
      ack: (number) => deliveries.delete(number),
      commit: (last) => range(last + 1).forEach((number) => deliveries.delete(number)),
      attempt: countDelivery,
    };
    operations.forEach((operation) => actions[operation[0]]?.(Number(operation.at(-1))));
    return [200, '{"committed":true}'];
  };
  const { url } = await mock(t, ({ path, text }) => {
    const body = JSON.parse(text) as Body;
    if (path.endsWith("transactions")) {
      return stop.signal.aborted ? error(403, "crashed") : commit(body);
    }
    if (path.endsWith("reject")) {
      seen.dead.push(Number(body.receipt));
      deliveries.delete(Number(body.receipt));
    } else if (deliveries.size === 0) {
      stop.abort();
    }
    const repeated = kind === "queue" ? [...deliveries.values()].findIndex((count) => count > 0) : -1;
    const max = repeated < 0 ? body.max : Math.min(body.max, Math.max(1, repeated)); // A repeated message comes alone.
    const messages = path.endsWith("receive") ? [...deliveries.keys()].slice(0, max).map(messageOf) : [];
    return [200, JSON.stringify({ messages, deadLetters: "dead" })];
  });

  const handle = (messages: quorate.Message[], tx: quorate.Transaction) => {
    for (const number of messages.map((message) => Number(message.text()))) {
      assert.notEqual(number, poison);
      if (number === deadly) {
        stop.abort();
      }
      tx.redis().rPush("applied", number);
      range(writes - 1).forEach(() => tx.redis().incrBy("other", 1));
    }
  };
  while (deliveries.size > 0 && seen.crashes < 30) {
    stop = new AbortController();
    const options = { signal: stop.signal, maxAttempts: 1, onWarning: () => undefined };
    const consuming = kind === "topic"
      ? connect(url).consumeTopicBatch({ topic: "t", group: "g", ...options }, handle)
      : connect(url).consumeQueueBatch({ queue: "q", maxBatchSize: 60, ...options }, handle);
    await consuming.catch(({ code }: quorate.RefusedError) => assert.equal(code, "crashed", `crash ${++seen.crashes}`));
  }
  return seen;
}

for (const kind of ["topic", "queue"] as const) {
  test(`a ${kind} keeps its order and its batches beside a poison message`, async (t) => {
    const { applied, dead, commits } = await source(t, kind, 500, { poison: 137 });
    assert.deepEqual([applied, dead], [range(500).filter((number) => number !== 137), [137]]);
    assert.ok(commits < 25, `${commits} commits`);
  });

  test(`the batches of a ${kind} stay within a limit without failing each time`, async (t) => {
    const { applied, commits, refusals } = await source(t, kind, 1000, { writes: 4 });
    assert.deepEqual(applied, range(1000));
    assert.ok(commits < 100 && refusals < 10, `${commits} commits and ${refusals} refusals`);
  });

  test(`only the message that crashes the consumers of a ${kind} moves to the dead letters`, async (t) => {
    const { applied, dead, crashes } = await source(t, kind, 30, { deadly: 17 });
    assert.deepEqual([applied, dead], [range(30).filter((number) => number !== 17), [17]]);
    assert.ok(crashes <= 12, `${crashes} crashes`);
  });
}

test("a batch of the real server commits its offset once", async () => {
  const [client, group, stop] = [connect(), unique(), new AbortController()];
  const options = { topic: "events", group, signal: stop.signal, maxBatchSize: 7 };
  await client.consumeTopicBatch(options, (records, tx) => {
    tx.redis().incrBy(group, records.length);
    stop.abort();
  });
  const read = (tx: quorate.Transaction) =>
    Promise.all([tx.kafka().getOffset(group, "events", 0), tx.redis().get(group)]);
  assert.deepEqual(await client.transaction(read), [7n, "7"]);
});
