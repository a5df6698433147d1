// Ordinary code that must get the right result or an error, against a mock member.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import * as quorate from "quorate";
import { connect, mock } from "./support.js";

type Callback = (tx: quorate.Transaction) => unknown;

/** Calls a method as JavaScript can, without regard to its types. */
const call = (target: object, name: string, ...args: unknown[]): unknown =>
  Reflect.apply(Reflect.get(target, name), target, args);

async function member(t: TestContext) {
  const { url, requests } = await mock(t, [[200, '{"committed":true,"parts":[{"results":[1]}]}']]);
  return { url, client: connect(url), requests };
}

test("the result of a write cannot pass for a value", async (t) => {
  const { client, requests } = await member(t);
  const uses: ((result: quorate.Pending<number>, tx: quorate.Transaction) => unknown)[] = [
    async (result, tx) => (await result) && tx.redis().incrBy("n", 1),
    async (result, tx) => ((await result) as unknown) === 0 && tx.abort("seen"),
    async (result) => await result,
    (result) => Promise.all([result]),
    (result) => Number(result),
    (result) => `${result}`,
    (result) => JSON.stringify(result),
    (result) => ({ ...result }),
    (result) => Reflect.get(result, "length"),
    (result, tx) => tx.dynamodb().put("t", { n: { N: result as never } }),
    (result, tx) => tx.etcd().put("k", "v", { lease: result as never }),
    async (_, tx) => Reflect.get(await tx.kafka().produce("t", { value: "v" }), "offset"),
  ];
  for (const use of uses) {
    await assert.rejects(client.transaction((tx) => use(tx.redis().sAdd("s", "m"), tx)), quorate.PendingResultError);
  }
  assert.deepEqual(requests, []);
});

test("TypeScript refuses the test of a write's result", async (t) => {
  const { client } = await member(t);
  const result: quorate.Pending<number> = await client.transaction(async (tx) => {
    const added = tx.redis().sAdd("s", "m");
    // @ts-expect-error The condition is always true.
    if (tx.redis().sAdd("s", "n")) {
      // @ts-expect-error The types have no overlap.
      assert.ok(added !== 0);
    }
    return added;
  });
  assert.equal(result.value, 1);
});

test("a callback can return the result of a write, and await a write that has no number", async (t) => {
  const { client } = await member(t);
  assert.equal((await client.transaction((tx) => tx.redis().incrBy("n", 1))).value, 1n);
  const result = await client.transaction(async (tx) => {
    const count = tx.redis().incrBy("n", 1);
    await tx.redis().set("k", "v");
    await tx.kafka().produce("t", { value: "v" });
    return count;
  });
  assert.deepEqual([result.value, `${await result}`], [1n, "1"]);
});

test("no argument or option is dropped", async (t) => {
  const { url, client, requests } = await member(t);
  const key = { id: { S: "1" } };
  const mistakes: Callback[] = [
    (tx) => call(tx, "redis", "redis", 1),
    (tx) => call(tx.redis(), "set", "k", "v", {}, "NX"),
    (tx) => call(tx.redis(), "expire", "k", 1, "NX"),
    (tx) => call(tx.redis(), "exists", "a", "b"),
    (tx) => call(tx.redis(), "zAdd", "k", { score: 1, member: "m", NX: true }),
    (tx) => call(tx.etcd(), "delete", "k", { prefix: true }),
    (tx) => call(tx.kafka(), "produce", "t", { value: "v", timestamp: 1 }),
    (tx) => call(tx.kafka(), "commitOffset", "g", "t", 0, { nextOffset: 1, metadata: "m" }),
    (tx) => call(tx.queues(), "publish", "", "q", "v", { persistent: true }),
    (tx) => call(tx.dynamodb(), "get", "t", key, { ProjectionExpression: "n" }),
    (tx) => call(tx.dynamodb(), "update", "t", key, "REMOVE n", { ReturnValues: "ALL_NEW" }),
    (tx) => call(tx.dynamodb(), "require", "t", key, "n = n", { condition: "m = m" }),
    (tx) => tx.dynamodb().delete("t", key, { values: { ":n": { N: "1" } } }),
    (tx) => tx.dynamodb().delete("t", key, { condition: "a = a", ConditionExpression: "b = b" }),
    (tx) => tx.dynamodb().put("t", key, { key: { id: { S: "2" } }, condition: "a = a" }),
  ];
  for (const mistake of mistakes) {
    await assert.rejects(client.transaction(mistake), TypeError, String(mistake));
  }
  const signal = AbortSignal.abort();
  const calls: [string, ...unknown[]][] = [
    ["transaction", () => undefined, { id: 4711 }],
    ["transaction", () => undefined, { timeoutMs: 1 }],
    ["transaction", () => undefined, {}, 1],
    ["consumeTopic", { topic: "t", group: "g", signal, fromBeginning: true }, () => undefined],
    ["consumeQueue", { queue: "q", signal: new AbortController() }, () => undefined],
    ["consumeQueue", { queue: "q", signal, maxBatchSize: 2 }, () => undefined],
  ];
  for (const [name, ...args] of calls) {
    await assert.rejects(call(client, name, ...args) as Promise<unknown>, TypeError);
  }
  assert.throws(() => new quorate.Client(url, { timeout: 1 } as never), TypeError);
  assert.deepEqual(requests, []);
});

test("a change of an argument after a write does not reach the commit", async (t) => {
  const { client, requests } = await member(t);
  await client.transaction((tx) => {
    const [bytes, list] = [Buffer.from("old"), ["old"]];
    tx.redis().set("k", bytes);
    tx.dynamodb().put("t", { list: { SS: list } });
    tx.queues().publishToTopic("t", "m", { attributes: { list } });
    bytes.write("new");
    list.fill("new");
  });
  assert.doesNotMatch(requests[0]!.text, /new/);
});

test("only work that runs during a callback is nested", async (t) => {
  const { client, requests } = await member(t);
  const write: Callback = (tx) => tx.redis().set("k", "v");
  const consume = () => client.consumeQueue({ queue: "q", signal: AbortSignal.abort() }, () => undefined);
  await assert.rejects(client.transaction(() => setImmediate().then(consume)), quorate.NestedTransactionError);
  assert.deepEqual(requests, []);

  let later: Promise<unknown> | undefined;
  const first = client.transaction(async () => {
    await setImmediate();
    later = setImmediate().then(() => client.transaction(write));
  });
  await Promise.all([first, client.transaction(write)]);
  await later;
  assert.equal(requests.length, 2);
});

test("a callback can replace its abort with an error of its own", async (t) => {
  const { client } = await member(t);
  const replace: Callback = async (tx) => Promise.resolve().then(() => tx.abort("no")).catch(() => BigInt("x"));
  await assert.rejects(client.transaction(replace), SyntaxError);
});
