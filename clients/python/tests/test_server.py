"""What the shared cases leave out, against the real server."""

import os
from pathlib import Path
from typing import Any
from unittest import TestCase

from support import connect, run_async, unique

import quorate


class Commands(TestCase):
    def test_redis_methods(self) -> None:
        client, k = connect(self), unique()

        def write(tx: quorate.Transaction) -> list[quorate.Pending[Any]]:
            r = tx.redis()
            r.set(k, b"\xff", ttl_seconds=3600)
            return [
                *(r.incrby(k + "n", 2**62), r.expire(k + "n", 3600), r.delete(k + "n")),
                *(r.hset(k + "h", {"a": 1, "b": 2.5, "c": ""}), r.hincrby(k + "h", "a", 2), r.hdel(k + "h", "c")),
                *(r.rpush(k + "l", "b", "c"), r.lpush(k + "l", "a"), r.sadd(k + "s", "a", "b"), r.srem(k + "s", "b")),
                *(r.zadd(k + "z", "a", score=1.5), r.zadd(k + "z", "b", score=2), r.zrem(k + "z", "b")),
            ]

        def read(tx: quorate.Transaction) -> list[Any]:
            r = tx.redis()
            r.require("HGET", k + "h", "a", equals=3)
            return [
                *(r.get_bytes(k), r.exists(k + "n"), r.hget(k + "h", "a"), r.hgetall(k + "h")),
                *(r.lrange(k + "l", 0, -1), r.smembers(k + "s"), r.sismember(k + "s", "b"), r.zscore(k + "z", "a")),
            ]

        results = [result.value for result in client.transaction(write)]
        self.assertEqual([2**62, True, True, 3, 3, 1, 2, 3, 2, 1, 1, 1, 1], results)
        self.assertEqual(
            [b"\xff", False, "3", {"a": "3", "b": "2.5"}, ["a", "b", "c"], {"a"}, False, 1.5], client.transaction(read)
        )
        self.assertRaises(UnicodeError, client.transaction, lambda tx: tx.redis().get(k))

    def test_a_json_document_can_be_read(self) -> None:
        client, key = connect(self), unique()
        client.transaction(lambda tx: tx.redis().execute("JSON.SET", key, "$", {"n": 1}))
        self.assertEqual("[1]", client.transaction(lambda tx: tx.redis().read("JSON.GET", key, "$.n")))

    def test_a_wrong_key_cannot_make_one_item_replace_another(self) -> None:
        def write(tx: quorate.Transaction) -> None:
            tx.dynamodb().put("items", {"id": {"S": unique()}, "color": {"S": "red"}})
            tx.dynamodb().get("items", {"color": {"S": "red"}})
            tx.dynamodb().put("items", {"id": {"S": unique()}, "color": {"S": "red"}})

        self.assertRaises(quorate.RefusedError, connect(self).transaction, write)


class Security(TestCase):
    def setUp(self) -> None:
        files = Path(os.environ["TEST_CERTIFICATES"])
        self.ca = files / "ca.crt"
        self.pair = {"cert_file": files / "root.crt", "key_file": files / "root.key"}

    def use_vault(self, client: quorate.Client) -> None:
        key = unique()
        client.transaction(lambda tx: tx.etcd("vault").put(key, "1"))
        self.assertEqual("1", client.transaction(lambda tx: tx.etcd("vault").get(key)))

    def test_logins(self) -> None:
        self.use_vault(connect(self, user="root", password="pä:ss"))
        self.use_vault(connect(self, token=os.environ["TEST_TOKEN"]))
        for client in (connect(self), connect(self, user="root", password="wrong")):
            with self.assertRaises(quorate.RefusedError) as refusal:
                self.use_vault(client)
            self.assertEqual((401, "unauthenticated"), (refusal.exception.status, refusal.exception.code))

        def with_own_login(tx: quorate.Transaction) -> str | None:
            tx.etcd("vault").log_in("root", "pä:ss")
            return tx.etcd("vault").get(unique())

        self.assertIsNone(connect(self).transaction(with_own_login))

    def test_tls(self) -> None:
        endpoint = os.environ["TEST_TLS_ENDPOINT"]
        self.use_vault(connect(self, endpoint, ca_file=self.ca, **self.pair))
        self.assertRaises(quorate.CertificateError, self.use_vault, connect(self, endpoint, **self.pair))

        async def read(client: quorate.AsyncClient) -> str | None:
            return await client.transaction(lambda tx: tx.etcd("vault").get(unique()))

        self.assertIsNone(run_async(read, endpoint, ca_file=self.ca, **self.pair))
        self.assertRaises(quorate.CertificateError, run_async, read, endpoint, **self.pair)
        self.assertRaises(ValueError, connect, self, ca_file=self.ca)
