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
