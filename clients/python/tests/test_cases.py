"""Runs the cases that all clients share. clients/cases.md describes them."""

import asyncio
import base64
import contextlib
import inspect
import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from unittest import TestCase

from support import Answer, Mock, Request, connect, post, run_async, unique

import quorate
from quorate._io import finish


class OwnError(Exception):
    pass


def native(value: Any) -> Any:
    """Replaces each form of base64 with bytes."""
    match value:
        case {"base64": text}:
            return base64.b64decode(text)
        case {"B": text}:
            return {"B": base64.b64decode(text)}
        case {"BS": texts}:
            return {"BS": [base64.b64decode(text) for text in texts]}
        case dict():
            return {name: native(field) for name, field in value.items()}
        case list():
            return [native(element) for element in value]
    return value


def commit(parts: Any) -> None:
    status, answer = post({"parts": parts})
    assert status == 200, answer


def perform(tx: Any, step: Any) -> Any:
    match native(step["do"]):
        case ["etcd.get", key]:
            return tx.etcd().get_bytes(key) if isinstance(step.get("returns"), dict) else tx.etcd().get(key)
        case ["etcd.put", key, value]:
            tx.etcd().put(key, value)
        case ["etcd.delete", key]:
            tx.etcd().delete(key)
        case ["etcd.require", key, None]:
            tx.etcd().require_missing(key)
        case ["etcd.require", key, value]:
            tx.etcd().require(key, value=value)
        case ["kafka.produce", topic, key, value]:
            return tx.kafka().produce(topic, key=key, value=value)
        case ["kafka.offset", *arguments]:
            return tx.kafka().get_offset(*arguments)
        case ["kafka.commit", group, topic, partition, offset]:
            tx.kafka().commit_offset(group, topic, partition, next_offset=offset)
        case ["kafka.require", *arguments]:
            tx.kafka().require_offset(*arguments)
        case ["queues.publish", exchange, routing_key, body, *rest]:
            options = {name.replace("Id", "_id"): value for one in rest for name, value in one.items()}
            return tx.queues().publish(exchange, routing_key, body, **options)
        case ["queues.topic", topic, message, number, item]:
            return tx.queues().publish_to_topic(topic, message, attributes={"n": number, "to": [item]})
        case ["dynamodb.putIf", table, key, item, condition, values]:
            tx.dynamodb().put(table, item, condition=condition, values=values, key=key)
        case ["dynamodb.updateIf", table, key, expression, condition, values]:
            tx.dynamodb().update(table, key, expression, values, condition=condition)
        case ["dynamodb.deleteIf", table, key, condition, values]:
            tx.dynamodb().delete(table, key, condition=condition, values=values)
        case ["useResult", key]:
            tx.etcd().put(key, f"{tx.redis().incrby(key, 1)}")
        case ["other", *_]:
            commit(step["do"][1:])
        case ["abort", reason]:
            tx.abort(reason)
        case ["throw"]:
            raise OwnError
        case [action, *arguments]:
            kind, method = action.split(".")
            return getattr(getattr(tx, kind)(), method)(*arguments)
    return None


class Script:
    """Performs the steps of one run. With the blocking client, its coroutines never suspend."""

    def __init__(self, test: TestCase, tx: quorate.Transaction | quorate.AsyncTransaction) -> None:
        self.test, self.tx, self.is_async = test, tx, isinstance(tx, quorate.AsyncTransaction)
        self.values: list[tuple[Any, Any]] = []

    async def run(self, steps: Any) -> str:
        for step in steps:
            try:
                with contextlib.suppress(*([quorate.QuorateError] if "catch" in step else [])):
                    self.values.append((step, await self.step(step)))
            except (quorate.ReadAfterWriteError, ValueError):
                if "throws" not in step:
                    raise
                self.values.append((step, "thrown"))
        return "committed"

    async def step(self, step: Any) -> Any:
        match step["do"]:
            case ["etcd.add" | "redis.add" as action, key, amount]:
                kind, write = ("etcd", "put") if action == "etcd.add" else ("redis", "set")
                number = int(await self.step({"do": [f"{kind}.get", key]}))
                return await self.step({"do": [f"{kind}.{write}", key, number + amount]})
            case ["together", *pieces]:
                self.barrier, self.all_met = threading.Barrier(len(pieces)), asyncio.Event()
                self.absent = len(pieces)
                if self.is_async:
                    return await asyncio.gather(*map(self.run, pieces))
                with ThreadPoolExecutor(len(pieces)) as pool:
                    return list(pool.map(lambda piece: finish(self.run(piece)), pieces))
            case ["meet"] if self.is_async:
                self.absent -= 1
                return await self.all_met.wait() if self.absent else self.all_met.set()
            case ["meet"]:
                return self.barrier.wait(120)
            case ["nested" | "independent" as action, steps]:
                return connect(self.test).transaction(
                    lambda tx: finish(Script(self.test, tx).run(steps)), independent=action == "independent"
                )
        value = perform(self.tx, step)
        return await value if inspect.isawaitable(value) else value


class SharedCases(TestCase):
    def test_with_the_blocking_client(self) -> None:
        self.check_all(is_async=False)

    def test_with_the_asyncio_client(self) -> None:
        self.check_all(is_async=True)

    def check_all(self, is_async: bool) -> None:
        cases = json.loads(Path(os.environ["TEST_CASES"]).read_bytes())
        self.assertTrue(cases)
        for case in cases:
            with self.subTest(case["name"]):
                self.check(json.loads(json.dumps(case).replace("$", unique())), is_async)

    def check(self, case: Any, is_async: bool) -> None:
        runs: list[Script] = []
        ids: list[str] = []

        def lose_first_answer(request: Request) -> Answer:
            answer = post(request.body)
            if "id" not in request.body:
                return answer
            ids.append(request.body["id"])
            return None if len(ids) == 1 else answer

        async def callback(tx: quorate.Transaction | quorate.AsyncTransaction) -> str:
            runs.append(Script(self, tx))
            return await runs[-1].run(case["runs"][len(runs) - 1])

        if "setup" in case:
            commit(case["setup"])
        url = Mock(self, lose_first_answer).url if case.get("loseAnswer") else None
        try:
            if is_async:
                outcome = run_async(lambda client: client.transaction(callback), url)
            else:
                outcome = connect(self, url).transaction(lambda tx: finish(callback(tx)))
        except quorate.AbortedError as aborted:
            outcome = f"aborted: {aborted.reason}"
        except quorate.RefusedError as refused:
            outcome = "refused" if case["outcome"] == "refused" and refused.status == 400 else str(refused)
        except quorate.ConditionFailedError:
            outcome = "condition-failed"
        except quorate.OutcomeUnknownError:
            outcome = "unknown"
        except quorate.ConcurrentUseError:
            if case.get("mayRefuseConcurrentUse") and not is_async:  # Only tasks take turns.
                return
            outcome = "concurrent-use"
        except quorate.NestedTransactionError:
            outcome = "nested"
        except quorate.QuorateError as error:
            outcome = "misuse" if isinstance(error, quorate.PendingResultError) else str(error)
        except OwnError:
            outcome = "thrown"

        self.assertEqual((case["outcome"], len(case["runs"])), (outcome, len(runs)))
        if case.get("loseAnswer"):
            self.assertEqual(ids[0], ids[1])
        for step, value in (one for run in runs for one in run.values):
            if "throws" in step:
                self.assertEqual("thrown", value, step)
            if "returns" in step:
                self.assertEqual(native(step["returns"]), value, step)
            if "result" in step:
                self.assertEqual(native(step["result"]), value.value, step)
        if "state" in case:
            commit(case["state"])
