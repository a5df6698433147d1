// Concurrent work in one callback, against a mock member and a model of serial orders.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import * as quorate from "quorate";
import { COMMITTED, connect, mock, seeded } from "./support.js";

const SEEDS = Number(process.env.TEST_SEEDS ?? 60);
const KEYS = ["a", "b", "c"];

/** A write stores its piece's name and all that the piece has read, so each order has its own result. */
interface Step {
  do: "read" | "load" | "write" | "save" | "wait" | "abort";
  key: string;
  turns: number;
}

type State = Record<string, string>;
type Callback = (tx: quorate.Transaction) => unknown;

async function wait(turns: number): Promise<void> {
  for (let i = 0; i < turns; i++) {
    await setImmediate();
  }
}

/** Each key has the value 10. Returns a function that runs a callback, and returns its writes or its error. */
async function store(t: TestContext) {
  let written: State = {};
  const { url } = await mock(t, async ({ id, text }) => {
    const operations = (JSON.parse(text) as { parts: { then: string[][] }[] }).parts.flatMap((part) => part.then);
    if (id !== undefined || operations.length === 0) {
      operations.forEach(([, key, value]) => (written[key!] = value!));
      return COMMITTED;
    }
    await wait(operations[0]?.[1] === "a" ? 3 : 0); // The answers arrive in another order than their requests.
    return [200, '{"committed":true,"parts":[{"results":["10"]}]}'];
  });
  const client = connect(url);
  return async (callback: Callback): Promise<unknown> => {
    written = {};
    try {
      await client.transaction(callback);
      return written;
    } catch (error) {
      assert.deepEqual(written, {});
      return error;
    }
  };
}

/** Reads in a function of its own, which may wait before and after that, and may read beside other work. */
async function load(tx: quorate.Transaction, { key, turns }: Step): Promise<unknown> {
  await wait(turns % 3);
  const read = tx.redis().get(key);
  const value = turns % 2 === 0 ? await read : (await Promise.all([read, null, tx.redis().get("other")]))[0];
  await wait(turns % 5);
  return value;
}

async function save(tx: quorate.Transaction, { key, turns }: Step, value: string): Promise<void> {
  await wait(turns % 3);
  tx.redis().set(key, value);
  await wait(turns % 5);
}

async function perform(tx: quorate.Transaction, steps: Step[], name: number): Promise<void> {
  const seen: unknown[] = [];
  for (const step of steps) {
    if (step.do === "read") {
      seen.push(await tx.redis().get(step.key));
    } else if (step.do === "write") {
      tx.redis().set(step.key, `${name}(${seen.join()})`);
    } else if (step.do === "load") {
      seen.push(await load(tx, step));
    } else if (step.do === "save") {
      await save(tx, step, `${name}(${seen.join()})`);
    } else if (step.do === "wait") {
      await wait(step.turns);
    } else {
      tx.abort("no");
    }
  }
}

function serialResult(pieces: Step[][], order: number[]): State {
  const state: State = {};
  for (const name of order) {
    const seen: string[] = [];
    for (const step of pieces[name]!) {
      if (step.do === "read" || step.do === "load") {
        seen.push(state[step.key] ?? "10");
      } else if (step.do === "write" || step.do === "save") {
        state[step.key] = `${name}(${seen.join()})`;
      }
    }
  }
  return state;
}

function orders(names: number[]): number[][] {
  const beginWith = (first: number) => orders(names.filter((name) => name !== first)).map((rest) => [first, ...rest]);
  return names.length === 0 ? [[]] : names.flatMap(beginWith);
}

function piecesOf(seed: number, shape: (random: (limit: number) => number) => Step["do"][]): Step[][] {
  const random = seeded(seed);
  const stepOf = (action: Step["do"]) => ({ do: action, key: KEYS[random(KEYS.length)]!, turns: 1 + random(12) });
  return Array.from({ length: 2 + random(2) }, () => shape(random).map(stepOf));
}

const some = (random: (limit: number) => number, ...actions: Step["do"][]) =>
  Array.from({ length: 1 + random(3) }, () => actions[random(actions.length)]!);

const together = (pieces: Step[][]): Callback => (tx) => Promise.all(pieces.map((one, i) => perform(tx, one, i)));

test("pieces that read first, and wait only for the transaction, run in the order of the program", async (t) => {
  const run = await store(t);
  for (let seed = 0; seed < SEEDS; seed++) {
    const pieces = piecesOf(seed, (random) => ["read", ...some(random, "read", "write"), "write"]);
    assert.deepEqual(await run(together(pieces)), serialResult(pieces, [...pieces.keys()]), `seed ${seed}`);
  }
});

const shapes: Record<string, Parameters<typeof piecesOf>[1]> = {
  "use the transaction first": (random) => [
    ...some(random, "read", "write"),
    ...some(random, "read", "write", "wait"),
    random(12) === 0 ? "abort" : "write",
  ],
  "wait first": (random) => ["wait", ...some(random, "read", "write", "wait"), "wait", "write"],
  "may wait before they read, and before they write": (random) =>
    (["wait", "read", "wait", "write"] as const).filter((action) => action !== "wait" || random(2) === 0),
  "read and write in other functions": (random) => [
    ...some(random, "load", "load", "read", "wait"),
    ...some(random, "load", "save", "write", "wait"),
    "save",
  ],
};
for (const [name, shape] of Object.entries(shapes)) {
  test(`pieces that ${name} have a serial result or fail`, async (t) => {
    const run = await store(t);
    const counts = { committed: 0, refused: 0 };
    for (let seed = 0; seed < SEEDS; seed++) {
      const pieces = piecesOf(seed, shape);
      const result = await run(together(pieces));
      const aborts = pieces.flat().some((step) => step.do === "abort");
      if (result instanceof quorate.ConcurrentUseError) {
        counts.refused++;
      } else if (aborts) {
        assert.ok(result instanceof quorate.AbortedError, `seed ${seed}`);
      } else {
        const isSerial = orders([...pieces.keys()]).some((one) => isDeepStrictEqual(result, serialResult(pieces, one)));
        assert.ok(isSerial, `seed ${seed}: ${JSON.stringify([pieces, result])}`);
        counts.committed++;
      }
    }
    assert.ok(counts.committed > 0 && counts.refused > 0, JSON.stringify(counts));
  });
}

test("functions that are awaited one after the other are not refused", async (t) => {
  const run = await store(t);
  for (let seed = 0; seed < SEEDS; seed++) {
    const pieces = piecesOf(seed, (random) => [
      ...some(random, "read", "write", "load", "save", "wait"),
      ...some(random, "read", "write", "load", "save", "wait"),
    ]);
    const result = await run(async (tx) => {
      for (const [name, steps] of pieces.entries()) {
        await perform(tx, steps, name);
      }
    });
    assert.deepEqual(result, serialResult(pieces, [...pieces.keys()]), `seed ${seed}`);
  }
});

async function sell(tx: quorate.Transaction, count: number): Promise<void> {
  const stock = Number(await tx.redis().get("a"));
  if (stock < count) {
    tx.abort("sold out");
  }
  tx.redis().set("a", stock - count);
}

test("ordinary concurrent work commits", async (t) => {
  const run = await store(t);
  const prepared: Callback = async (tx) => {
    tx.redis().set("a", 20);
    await Promise.all([3, 4].map((count) => sell(tx, count)));
    tx.redis().set("a", `${await tx.redis().get("a")} left`);
  };
  assert.deepEqual(await run(prepared), { a: "13 left" });
  const awaitedInTurn: Callback = async (tx) => {
    for (const piece of [sell(tx, 3), sell(tx, 4)]) {
      await piece;
    }
    await sell(tx, 1);
  };
  assert.deepEqual(await run(awaitedInTurn), { a: "2" });
  const afterWaits: Callback = (tx) => Promise.all([3, 4].map((count) => wait(9 - count).then(() => sell(tx, count))));
  assert.deepEqual(await run(afterWaits), { a: "3" });
  const counting: Callback = (tx) =>
    Promise.all(KEYS.map(async (key) => {
      tx.redis().incrBy("n", 1);
      await tx.redis().get(key);
      tx.redis().incrBy("n", 1);
    }));
  assert.deepEqual(await run(counting), { n: "1" });
});

test("pieces that wait can change their own keys, and the callback can use all keys before and after", async (t) => {
  const run = await store(t);
  for (let seed = 0; seed < SEEDS; seed++) {
    const around = piecesOf(seed, (random) => some(random, "read", "write", "load", "save"));
    const own = piecesOf(seed, (random) => [...some(random, "read", "load", "wait"), ...some(random, "write", "save")])
      .map((steps, i) => steps.map((step) => ({ ...step, key: KEYS[i]! })));
    const result = await run(async (tx) => {
      for (const steps of around) {
        await perform(tx, steps, 0);
        await together(own)(tx);
      }
    });
    assert.ok(!(result instanceof Error), `seed ${seed}: ${result}`);
  }
});

test("a write of a key whose read is open is refused", async (t) => {
  const run = await store(t);
  const result = await run((tx) => Promise.all([tx.redis().get("a"), tx.redis().set("a", 1)]));
  assert.ok(result instanceof quorate.ConcurrentUseError);
});

test("a piece that begins with a wait cannot lose its write", async (t) => {
  const run = await store(t);
  const result = await run(async (tx) => {
    let sold: Promise<void> | undefined;
    const slow = tx.redis().get("a").then(async (stock) => {
      await sold;
      await wait(1);
      tx.redis().set("a", Number(stock) - 3);
    });
    await Promise.all([slow, (sold = wait(1).then(() => sell(tx, 4)))]);
  });
  assert.ok(result instanceof quorate.ConcurrentUseError);
});

test("a lock that begins after the read cannot hide a lost write", async (t) => {
  const run = await store(t);
  for (const waits of [[1, 30], [30, 1]]) {
    let lock = Promise.resolve();
    const result = await run((tx) => Promise.all(waits.map(async (turns) => {
      const [stock] = await Promise.all([tx.redis().get("a"), wait(turns + 20)]);
      await (lock = lock.then(() => tx.redis().set("a", Number(stock) - turns)));
    })));
    assert.ok(result instanceof quorate.ConcurrentUseError);
  }
});

// The test runner fails on an unhandled rejection.
test("a failure does not end the process through the other pieces", async (t) => {
  const run = await store(t);
  const awaitedInTurn: Callback = async (tx) => {
    for (const piece of [sell(tx, 11), sell(tx, 12), tx.redis().get("b"), wait(30).then(() => sell(tx, 1))]) {
      await piece;
    }
  };
  assert.ok((await run(awaitedInTurn)) instanceof quorate.AbortedError);
  const awaitedLater: Callback = async (tx) => {
    const piece = sell(tx, 11);
    await tx.redis().get("b").catch(() => wait(3));
    await piece;
  };
  assert.ok((await run(awaitedLater)) instanceof quorate.AbortedError);
  assert.match(String(await run((tx) => [3, 4].forEach((count) => void sell(tx, count)))), /Await all of it/);
  await wait(30);
});
