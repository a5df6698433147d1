// Ids and unknown outcomes, against the real server behind a proxy that loses a request or its answer.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import * as quorate from "quorate";
import { connect, error, mock, post, unique } from "./support.js";

const add = (key: string) => (tx: quorate.Transaction) => void tx.redis().incrBy(key, 1);
const stored = (key: string) => connect().transaction((tx) => tx.redis().get(key));

/** Cancels a call during its commit. Returns its client, the id of its error, and the request. */
async function interrupted(t: TestContext, key: string, arrives: boolean, id?: string) {
  const stop = new AbortController();
  const { url, requests } = await mock(t, async ({ path, text }) => {
    const answer = arrives || stop.signal.aborted ? await post(text, path) : null;
    stop.abort();
    return answer;
  });
  const client = connect(url);
  const thrown = await client.transaction(add(key), { id, signal: stop.signal }).catch((thrown: unknown) => thrown);
  assert.ok(thrown instanceof quorate.OutcomeUnknownError);
  return { client, id: thrown.id, request: requests[0]!.text, requests };
}

test("an id commits once, and hides what its own commit has caused", async () => {
  const [client, id] = [connect(), unique()];
  await assert.rejects(client.transaction((tx) => tx.abort("not yet"), { id }), quorate.AbortedError);
  await client.transaction(add(id), { id });
  const repeats: ((tx: quorate.Transaction) => unknown)[] = [
    add(id),
    (tx) => tx.abort("sold out"),
    (tx) => tx.redis().get(id),
    (tx) => tx.redis().require(["GET", id], null),
    (tx) => tx.redis().hSet(id, { wrong: "type" }),
  ];
  for (const repeat of repeats) {
    await assert.rejects(client.transaction(repeat, { id }), { name: "AlreadyCommittedError", id }, String(repeat));
  }
  assert.equal(await stored(id), "1");
});

test("any client can resolve the caller's id of a commit", async (t) => {
  const key = unique();
  const { client, id } = await interrupted(t, key, true, key);
  assert.deepEqual([id, await client.resolve(id), await connect().resolve(id)], [key, true, true]);
});

test("a request cannot commit after its id was resolved as false, but a new call can", async (t) => {
  const key = unique();
  const { client, id, request } = await interrupted(t, key, false, key);
  await assert.rejects(connect().resolve(id), { name: "OutcomeUnknownError", id, message: /Pass sentAt/ });
  await assert.rejects(connect().resolve(id, { sentAt: new Date(0) }), quorate.OutcomeUnknownError);
  assert.deepEqual([await client.resolve(id), await connect().resolve(id, { sentAt: new Date() })], [false, false]);
  assert.equal((await post(request))[0], 422);
  await client.transaction(add(key), { id });
  assert.equal(await stored(key), "1");
});

for (const arrives of [true, false]) {
  test(`only its client resolves a generated id whose request ${arrives ? "arrived" : "was lost"}`, async (t) => {
    const key = unique();
    const { client, id, request, requests } = await interrupted(t, key, arrives);
    assert.deepEqual(Object.keys(JSON.parse(request) as object), ["id", "parts"]);
    await assert.rejects(connect().resolve(id, { sentAt: new Date() }), quorate.OutcomeUnknownError);
    await assert.rejects(client.transaction(add(key), { id }), TypeError);
    assert.deepEqual([await client.resolve(id), await stored(key)], [true, "1"]);

    const later = Date.now() + 9 * 60_000;
    t.mock.method(Date, "now", () => later);
    await assert.rejects(client.resolve(id), quorate.OutcomeUnknownError);
    assert.equal(requests.length, 2);
  });
}

test("a used id is a definite answer after an attempt that may have committed", async (t) => {
  const { url } = await mock(t, [null, error(422, "already-committed")]);
  await assert.rejects(connect(url).transaction(add("n"), { id: "order" }), quorate.AlreadyCommittedError);
});
