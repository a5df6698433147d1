// Runs the cases that all clients share. clients/cases.md describes them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import * as quorate from "quorate";
import { connect, mock, post, setting, unique } from "./support.js";

interface Step {
  do: [string, ...unknown[]];
  returns?: unknown;
  result?: unknown;
  throws?: true;
  catch?: true;
}

interface Case {
  name: string;
  setup?: unknown[];
  loseAnswer?: true;
  runs: Step[][];
  outcome: string;
  state?: unknown[];
}

class OwnError extends Error {}

// A large integer passes through JSON.parse as a string such as "123n".
const source = readFileSync(setting("CASES"), "utf8").replace(/(?<=[ [])-?\d{16,}(?=[,\]}])/g, '"$&n"');
const bytes = (base64: unknown) => new Uint8Array(Buffer.from(base64 as string, "base64"));

/** Replaces each form of base64 with bytes. Expected integers are all bigints. */
function native(value: unknown, isExpected = false): unknown {
  return JSON.parse(JSON.stringify(value), (name, field: unknown) => {
    if (typeof field === "string" && /^-?\d+n$/.test(field)) {
      return BigInt(field.slice(0, -1));
    }
    if (typeof field === "object" && field !== null && "base64" in field) {
      return bytes(field.base64);
    }
    const plain = isExpected && typeof field === "number" ? BigInt(field) : field;
    return name === "B" ? bytes(field) : name === "BS" ? (field as string[]).map(bytes) : plain;
  });
}

async function commit(parts: unknown[]): Promise<void> {
  const [status, answer] = await post(JSON.stringify({ parts }).replace(/"(-?\d+)n"/g, "$1"));
  assert.equal(status, 200, answer);
}

type Seen = [Step, unknown][];

async function performAll(tx: quorate.Transaction, steps: Step[], seen: Seen, meet?: () => unknown): Promise<void> {
  for (const step of steps) {
    let value: unknown;
    try {
      value = step.do[0] === "meet" ? meet?.() : perform(tx, step, seen);
      value = value instanceof Promise ? await value : value;
    } catch (error) {
      if (!step.throws && !step.catch) {
        throw error;
      }
      value = error;
    }
    seen.push([step, value]);
  }
}

function together(tx: quorate.Transaction, pieces: Step[][], seen: Seen): Promise<unknown> {
  const waiting: (() => void)[] = [];
  const meet = () =>
    new Promise<void>((resolve) => waiting.push(resolve) === pieces.length && waiting.forEach((one) => one()));
  return Promise.all(pieces.map((steps) => performAll(tx, steps, seen, meet)));
}

function perform(tx: quorate.Transaction, step: Step, seen: Seen): unknown {
  const [action, ...args] = native(step.do) as [string, never, never, never, never];
  const [a, b, c, d, e] = args as never[] as [never, never, never, never, never];
  const inner = (other: quorate.Transaction) => performAll(other, step.do[1] as Step[], seen);
  const actions: Record<string, () => unknown> = {
    "etcd.get": () => (typeof step.returns === "object" ? tx.etcd().getBytes(a) : tx.etcd().get(a)),
    "etcd.put": () => tx.etcd().put(a, b),
    "etcd.delete": () => tx.etcd().delete(a),
    "etcd.require": () => (b === null ? tx.etcd().requireMissing(a) : tx.etcd().require(a, { value: b })),
    "redis.read": () => tx.redis().read(...args),
    "redis.execute": () => tx.redis().execute(...args),
    "dynamodb.get": () => tx.dynamodb().get(a, b, c),
    "dynamodb.put": () => tx.dynamodb().put(a, b),
    "dynamodb.delete": () => tx.dynamodb().delete(a, b),
    "dynamodb.update": () => tx.dynamodb().update(a, b, c, { values: d }),
    "dynamodb.require": () => tx.dynamodb().require(a, b, c, { values: d }),
    "kafka.produce": () => tx.kafka().produce(a, { key: b, value: c }),
    "kafka.offset": () => tx.kafka().getOffset(a, b, c),
    "kafka.commit": () => tx.kafka().commitOffset(a, b, c, { nextOffset: d }),
    "kafka.require": () => tx.kafka().requireOffset(a, b, c, d),
    "queues.publish": () => tx.queues().publish(a, b, c, d),
    "queues.topic": () => tx.queues().publishToTopic(a, b, { attributes: { n: c, to: [d] } }),
    "etcd.add": async () => tx.etcd().put(a, Number(await tx.etcd().get(a)) + b),
    "redis.add": async () => tx.redis().set(a, Number(await tx.redis().get(a)) + b),
    "redis.delete": () => tx.redis().del(...args),
    "dynamodb.putIf": () => tx.dynamodb().put(a, c, { key: b, condition: d, values: e ?? undefined }),
    "dynamodb.updateIf": () => tx.dynamodb().update(a, b, c, { ConditionExpression: d, ExpressionAttributeValues: e }),
    "dynamodb.deleteIf": () => tx.dynamodb().delete(a, b, { condition: c, values: d }),
    together: () => together(tx, step.do.slice(1) as Step[][], seen),
    nested: () => connect().transaction(inner),
    independent: () => connect().transaction(inner, { independent: true }),
    useResult: () => tx.etcd().put(a, `${tx.redis().incrBy(a, 1)}`),
    other: () => commit(step.do.slice(1)),
    abort: () => tx.abort(a),
    throw: () => Promise.reject(new OwnError()),
  };
  return actions[action]!();
}

function outcomeOf(error: unknown, expected: string): string {
  const outcomes: [boolean, string][] = [
    [error instanceof quorate.AbortedError, `aborted: ${(error as quorate.AbortedError).reason}`],
    [error instanceof quorate.RefusedError && error.status === 400 && expected === "refused", "refused"],
    [error instanceof quorate.ConditionFailedError, "condition-failed"],
    [error instanceof quorate.OutcomeUnknownError, "unknown"],
    [error instanceof quorate.ConcurrentUseError, "concurrent-use"],
    [error instanceof quorate.NestedTransactionError, "nested"],
    [error instanceof quorate.PendingResultError, "misuse"],
    [error instanceof OwnError, "thrown"],
  ];
  return outcomes.find(([matches]) => matches)?.[1] ?? String(error);
}

for (const template of JSON.parse(source) as Case[]) {
  const one = JSON.parse(JSON.stringify(template).replaceAll("$", unique())) as Case;
  test(one.name, async (t) => {
    const ids: string[] = [];
    const proxy =
      one.loseAnswer &&
      (await mock(t, async ({ id, text }) => {
        const answer = await post(text);
        return id !== undefined && ids.push(id) === 1 ? null : answer;
      }));
    if (one.setup) {
      await commit(one.setup);
    }
    const seen: Seen = [];
    let runs = 0;
    const outcome = await connect(proxy?.url)
      .transaction(async (tx) => {
        await performAll(tx, one.runs[runs++]!, seen);
        return "committed";
      })
      .catch((error) => outcomeOf(error, one.outcome));

    assert.deepEqual([outcome, runs], [one.outcome, one.runs.length]);
    assert.ok(!one.loseAnswer || (ids.length > 1 && ids[0] === ids[1]));
    for (const [step, value] of seen) {
      assert.equal(value instanceof quorate.ReadAfterWriteError || value instanceof TypeError, "throws" in step);
      if ("returns" in step) {
        assert.deepEqual(value, native(step.returns, true));
      }
      if ("result" in step) {
        const expected = native(step.result, step.do[0] === "redis.execute");
        assert.deepEqual((value as quorate.Pending<unknown>).value, expected);
      }
    }
    if (one.state) {
      await commit(one.state);
    }
  });
}
