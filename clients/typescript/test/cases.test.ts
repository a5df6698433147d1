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

function perform(tx: quorate.Transaction, step: Step): unknown {
  const [action, ...args] = native(step.do) as [string, never, never, never, never];
  const [a, b, c, d] = args;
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
    const seen: [Step, unknown][] = [];
    let runs = 0;
    const outcome = await connect(proxy?.url)
      .transaction(async (tx) => {
        for (const step of one.runs[runs++]!) {
          const done = Promise.resolve(perform(tx, step));
          seen.push([step, await (step.throws ? done.catch((error: unknown) => error) : done)]);
        }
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
