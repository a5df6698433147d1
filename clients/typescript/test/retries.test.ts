// Retries and failover, against mock members.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test, type TestContext } from "node:test";
import * as quorate from "quorate";
import { type Answer, COMMITTED, CONFLICT, connect, error, mock, TRACE } from "./support.js";

const write = (tx: quorate.Transaction) => tx.redis().incrBy("n", 1);

/** Returns the local address of a connection, which refuses other connections. */
async function closedPort(t: TestContext): Promise<string> {
  const socket = net.connect({ port: (await mock(t, [null])).port, host: "127.0.0.1", localAddress: "127.0.0.1" });
  await once(socket, "connect");
  socket.on("error", () => undefined);
  return `127.0.0.1:${socket.localPort}`;
}

/** Each request moves the wall clock forward, as a suspended machine does. */
function slowMock(t: TestContext, seconds: number, ...answers: Answer[]) {
  const start = Date.now();
  let count = 0;
  t.mock.method(Date, "now", () => start + 1000 * seconds * count);
  return mock(t, () => answers[count++ % answers.length] ?? null);
}

test("a refused request waits for the time that the member names", async (t) => {
  const { url } = await mock(t, [error(429, "unavailable"), COMMITTED], { "retry-after": "1" });
  const start = performance.now();
  await connect(url).transaction(write);
  assert.ok(performance.now() - start > 900);
});

test("the same request goes to each member until one answers", async (t) => {
  const answers: Answer[] = [error(429, "conflict"), error(503, "outcome-unknown"), null, [200, "<p>"], COMMITTED];
  const members = await Promise.all(answers.map((answer) => mock(t, [answer])));
  const client = connect([await closedPort(t), ...members.map(({ url }) => url)].join(", "));
  assert.equal((await client.transaction(write, { traceparent: TRACE })).hasValue, false);
  const first = members[0]!.requests[0]!;
  for (const { requests } of members) {
    assert.deepEqual(requests.map(({ text, traceparent }) => [text, traceparent]), [[first.text, TRACE]]);
  }

  await client.transaction(write, { traceparent: "not\na trace" });
  const [before, after] = members.at(-1)!.requests;
  assert.notEqual(after!.id, first.id);
  assert.deepEqual([after!.clientPort, after!.traceparent], [before!.clientPort, undefined]);
  assert.equal(members[0]!.requests.length, 1);
});

test("a refusal is final only if no attempt can have committed", async (t) => {
  const refusals: Answer[] = [error(400, "invalid"), error(401, "unauthenticated"), error(507, "no-space"), [404, ""]];
  for (const refusal of refusals) {
    const { url } = await mock(t, [error(429, "conflict"), refusal]);
    await assert.rejects(connect(`${await closedPort(t)},${url},${url}`).transaction(write), quorate.RefusedError);
    for (const unknown of [null, error(503, "outcome-unknown"), [502, ""]] satisfies Answer[]) {
      const { url } = await mock(t, [unknown, error(429, "conflict"), refusal]);
      await assert.rejects(connect(`${url},${url},${url}`).transaction(write), quorate.OutcomeUnknownError);
    }
  }
});

test("a lost outcome is unknown", async (t) => {
  const { url } = await mock(t, [error(422, "outcome-lost")]);
  await assert.rejects(connect(url).transaction(write), quorate.OutcomeUnknownError);
});

test("no attempt begins after nine minutes", async (t) => {
  const { url, requests } = await slowMock(t, 280, null);
  await assert.rejects(connect(url, { timeoutMs: 3_600_000 }).transaction(write), quorate.OutcomeUnknownError);
  assert.equal(requests.length, 2);
});

test("a timeout without a possible commit is no unknown outcome", async (t) => {
  const client = connect((await slowMock(t, 200, error(429, "conflict"), null)).url);
  await assert.rejects(client.transaction(write), quorate.UnavailableError);
  await assert.rejects(client.transaction((tx) => tx.redis().get("n")), quorate.UnavailableError);
});

test("a port that does not speak HTTP has committed nothing", async (t) => {
  for (const answer of ["", "-ERR unknown command\r\n"]) {
    let now = Date.now();
    t.mock.method(Date, "now", () => now);
    const server = net.createServer((socket) => {
      now += 200_000;
      socket.on("error", () => undefined).once("data", () => socket.end(answer));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close());
    const client = connect(`127.0.0.1:${(server.address() as net.AddressInfo).port}`);
    await assert.rejects(client.transaction(write), { name: "UnavailableError", message: /client port of Quorate/ });
  }
});

test("a proxy may refuse the header Expect", async (t) => {
  const { url } = await mock(t, [[417, ""], COMMITTED]);
  await connect(url).transaction(write);
});

test("a cancelled call sends nothing more, and is unknown only after its commit was sent", async (t) => {
  let stop = new AbortController();
  const { url, requests } = await mock(t, () => new Promise(() => stop.abort()));
  const callbacks: [(tx: quorate.Transaction) => unknown, string, number][] = [
    [(tx) => [write(tx), stop.abort()], "AbortError", 0],
    [() => new Promise(() => stop.abort()), "AbortError", 0],
    [(tx) => tx.redis().get("n").catch(() => tx.redis().get("m")), "AbortError", 1],
    [write, "OutcomeUnknownError", 2],
  ];
  for (const [callback, name, count] of callbacks) {
    stop = new AbortController();
    await assert.rejects(connect(url).transaction(callback, { signal: stop.signal }), { name });
    assert.equal(requests.length, count);
  }
  await assert.rejects(connect(url).transaction(() => assert.fail(), { signal: stop.signal }), { name: "AbortError" });
});

test("conflicts end at the timeout", async (t) => {
  const { url, requests } = await slowMock(t, 25, [200, '{"committed":true,"parts":[{"results":["1"]}]}'], CONFLICT);
  const callback = async (tx: quorate.Transaction) => [await tx.redis().get("n"), write(tx)];
  await assert.rejects(connect(url).transaction(callback), quorate.ConflictError);
  assert.equal(new Set(requests.flatMap(({ id }) => id ?? [])).size, 3);
});

test("digits in a string stay a string beside a large integer", async (t) => {
  const reply = String.raw`["\\", "\" 12345678901234567890", -9223372036854775808]`;
  const { url } = await mock(t, [[200, `{"committed":true,"parts":[{"results":[${reply}]}]}`]]);
  const result = await connect(url).transaction((tx) => tx.redis().execute("EVAL", "", 0));
  assert.deepEqual(result.value, ["\\", '" 12345678901234567890', -(2n ** 63n)]);
});

test("mistakes throw before anything is committed", async (t) => {
  const { url, requests } = await mock(t, [[200, '{"committed":true,"parts":[{"results":[null]}]}']]);
  const client = connect(url);
  const addOne = async (tx: quorate.Transaction) => tx.etcd().put("k", Number(await tx.etcd().get("k")) + 1);
  function* generator(tx: quorate.Transaction) {
    yield write(tx);
  }
  const mistakes: [(tx: quorate.Transaction) => unknown, new (...args: never[]) => Error][] = [
    [(tx) => tx.etcd().put("k", undefined as never), TypeError],
    [(tx) => tx.etcd().put("k", {} as never), TypeError],
    [(tx) => tx.etcd().put("k", "\ud800"), TypeError],
    [(tx) => tx.etcd().put("k", 2 ** 53), RangeError],
    [(tx) => tx.etcd().put("k", "v", { lease: 2 ** 60 }), RangeError],
    [(tx) => tx.kafka().produce("t", { key: "k" } as never), TypeError],
    [(tx) => tx.kafka().produce("t", { key: "k", value: "v", headers: new Map() as never }), TypeError],
    [(tx) => tx.dynamodb().put("t", { b: { B: "text" as never } }), TypeError],
    [(tx) => [write(tx), tx.etcd().get("k").catch(() => undefined)], quorate.QuorateError],
    [(tx) => [tx.etcd().put("k", 1), addOne(tx).catch(() => undefined)], quorate.QuorateError],
    [generator, quorate.QuorateError],
    [(tx) => [write(tx), generator(tx)], quorate.QuorateError],
    [(tx) => [write(tx), new Promise(() => undefined)], quorate.QuorateError],
    [(tx) => ({ written: write(tx), failed: Promise.reject(new Error()) }), quorate.QuorateError],
    [(tx) => tx.redis().set("k", "v", 60 as never), TypeError],
    [(tx) => tx.redis().set("k", "v", { EX: 60 } as never), TypeError],
    [(tx) => tx.etcd().put("k", "v", 1n as never), TypeError],
    [(tx) => tx.etcd().put("k", String(write(tx))), quorate.QuorateError],
    [(tx) => [write(tx), assert.throws(() => tx.abort("no"))], quorate.AbortedError],
  ];
  for (const [callback, expected] of mistakes) {
    await assert.rejects(client.transaction(callback), expected);
  }
  const ended = await client.transaction((tx) => tx);
  assert.throws(() => write(ended), quorate.QuorateError);
  await client.transaction((tx) => tx.etcd().get("k"));
  assert.deepEqual(requests.filter(({ id }) => id !== undefined), []);
  for (const endpoints of ["", url.replace("http", "ftp"), url.replace("//", "//alice:secret@")]) {
    assert.throws(() => new quorate.Client(endpoints), TypeError);
  }
});
