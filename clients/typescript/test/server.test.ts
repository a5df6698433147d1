// What the shared cases leave out, against the real server.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import * as quorate from "quorate";
import { connect, setting, unique } from "./support.js";

async function useVault(client: quorate.Client): Promise<void> {
  const key = unique();
  await client.transaction((tx) => tx.etcd("vault").put(key, "1"));
  assert.equal(await client.transaction((tx) => tx.etcd("vault").get(key)), "1");
}

test("Redis methods", async () => {
  const [client, k] = [connect(), unique()];
  const results = await client.transaction((tx) => {
    const r = tx.redis();
    r.set(k, Uint8Array.of(255), { ttlSeconds: 3600 });
    return [
      ...[r.incrBy(`${k}n`, 2n ** 62n), r.expire(`${k}n`, 3600), r.del(`${k}n`)],
      ...[r.hSet(`${k}h`, { a: 1, b: 2.5, c: "" }), r.hIncrBy(`${k}h`, "a", 2), r.hDel(`${k}h`, "c")],
      ...[r.rPush(`${k}l`, "b", "c"), r.lPush(`${k}l`, "a"), r.sAdd(`${k}s`, "a", "b"), r.sRem(`${k}s`, "b")],
      ...[r.zAdd(`${k}z`, { score: Infinity, member: "a" }), r.zRem(`${k}z`, "b")],
    ];
  });
  assert.deepEqual(results.map(({ value }) => value), [2n ** 62n, true, true, 3, 3n, 1, 2, 3, 2, 1, 1, 0]);
  const values = await client.transaction((tx) => {
    const r = tx.redis();
    r.require(["HGET", `${k}h`, "a"], 3);
    return Promise.all([
      ...[r.getBytes(k), r.exists(`${k}n`), r.hGet(`${k}h`, "a"), r.hGetAll(`${k}h`)],
      ...[r.lRange(`${k}l`, 0, -1), r.sMembers(`${k}s`), r.sIsMember(`${k}s`, "b"), r.zScore(`${k}z`, "a")],
    ]);
  });
  const hash = { a: "3", b: "2.5" };
  assert.deepEqual(values, [Uint8Array.of(255), false, "3", hash, ["a", "b", "c"], ["a"], false, Infinity]);
  await assert.rejects(client.transaction((tx) => tx.redis().get(k)), TypeError);
});

test("a wrong key cannot make one item replace another", async () => {
  const write = async (tx: quorate.Transaction) => {
    tx.dynamodb().put("items", { id: { S: unique() }, color: { S: "red" } });
    await tx.dynamodb().get("items", { color: { S: "red" } });
    tx.dynamodb().put("items", { id: { S: unique() }, color: { S: "red" } });
  };
  await assert.rejects(connect().transaction(write), quorate.RefusedError);
});

test("Redis reads of JSON, of an expiry time and of a field beside a changed one", async () => {
  const [client, k] = [connect(), unique()];
  await client.transaction((tx) => [tx.redis().execute("JSON.SET", k, "$", "[1]"), tx.redis().hSet(`${k}h`, { b: 2 })]);
  const values = await client.transaction((tx) => {
    const r = tx.redis();
    r.hIncrBy(`${k}h`, "a", 1);
    return Promise.all([r.read("JSON.GET", k), r.read("EXPIRETIME", k), r.hGet(`${k}h`, "b")]);
  });
  assert.deepEqual(values, ["[1]", -1n, "2"]);
  await assert.rejects(client.transaction((tx) => tx.redis().read("TTL", k)), /Read EXPIRETIME/);
});

test("a Redis value of more than half the size limit can be changed", async () => {
  const [client, k] = [connect(), unique()];
  await client.transaction((tx) => tx.redis().set(k, "ä".repeat(1_150_000)));
  const length = await client.transaction(async (tx) => {
    tx.redis().set(k, `${await tx.redis().get(k)}!`);
    return tx.redis().execute("STRLEN", k);
  });
  assert.equal(length.value, 2_300_001n);
});

test("a name with a dot is read, and a nested path is refused", async () => {
  const [client, key] = [connect(), { id: { S: unique() } }];
  await client.transaction((tx) => tx.dynamodb().put("items", { ...key, "a.b": { N: "1" }, address: { M: {} } }));
  const read = (name: string) => client.transaction((tx) => tx.dynamodb().get("items", key, [name]));
  assert.deepEqual([await read("a.b"), await read("c.d")], [{ "a.b": { N: "1" } }, {}]);
  await assert.rejects(read("address.city"), /nested path/);
});

test("a put with a condition finds the key after a read of its table", async () => {
  const [client, item] = [connect(), { id: { S: unique() }, n: { N: "1" } }];
  const create = (tx: quorate.Transaction) =>
    tx.dynamodb().put("items", item, { ConditionExpression: "attribute_not_exists(#i)", names: { "#i": "id" } });
  await assert.rejects(client.transaction(create), /the option key/);
  const readAndCreate = (tx: quorate.Transaction) => tx.dynamodb().get("items", { id: item.id }).then(() => create(tx));
  await client.transaction(readAndCreate);
  await assert.rejects(client.transaction(readAndCreate), quorate.ConditionFailedError);
});

test("a refusal names the kind of thing that is missing", async () => {
  const produce = (tx: quorate.Transaction) => tx.kafka().produce("missing", { value: "v" });
  await assert.rejects(connect().transaction(produce), { status: 400, missing: "topic" });
});

test("logins", async () => {
  await useVault(connect(undefined, { user: "root", password: "pä:ss" }));
  await useVault(connect(undefined, { token: setting("TOKEN") }));
  for (const client of [connect(), connect(undefined, { user: "root", password: "wrong" })]) {
    await assert.rejects(useVault(client), { name: "RefusedError", status: 401, code: "unauthenticated" });
  }
  const withOwnLogin = (tx: quorate.Transaction) => {
    tx.etcd("vault").logIn("root", "pä:ss");
    return tx.etcd("vault").get(unique());
  };
  assert.equal(await connect().transaction(withOwnLogin), null);
});

test("TLS", async () => {
  const [ca, cert, key] = ["ca.crt", "root.crt", "root.key"].map((name) =>
    readFileSync(`${setting("CERTIFICATES")}/${name}`),
  );
  await useVault(connect(setting("TLS_ENDPOINT"), { ca, cert, key }));
  await assert.rejects(useVault(connect(setting("TLS_ENDPOINT"), { cert, key })), quorate.CertificateError);
  assert.throws(() => connect(undefined, { ca }), TypeError);
  assert.throws(() => connect(setting("TLS_ENDPOINT"), { ca: "ca.crt" }), TypeError);
});
