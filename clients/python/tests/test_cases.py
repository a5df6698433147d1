"""Runs the cases that all clients share. clients/cases.md describes them."""

import base64
import json
import os
from pathlib import Path
from typing import Any
from unittest import TestCase

from support import Answer, Mock, Request, connect, post, unique

import quorate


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


def perform(tx: quorate.Transaction, step: Any) -> Any:
    match native(step["do"]):
        case ["etcd.get", key]:
            return tx.etcd().get_bytes(key) if isinstance(step["returns"], dict) else tx.etcd().get(key)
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


class SharedCases(TestCase):
    def test_cases(self) -> None:
        cases = json.loads(Path(os.environ["TEST_CASES"]).read_bytes())
        self.assertTrue(cases)
        for case in cases:
            with self.subTest(case["name"]):
                self.check(json.loads(json.dumps(case).replace("$", unique())))

    def check(self, case: Any) -> None:
        runs: list[list[tuple[Any, Any]]] = []
        ids: list[str] = []

        def lose_first_answer(request: Request) -> Answer:
            answer = post(request.body)
            if "id" not in request.body:
                return answer
            ids.append(request.body["id"])
            return None if len(ids) == 1 else answer

        def callback(tx: quorate.Transaction) -> str:
            runs.append([])
            for step in case["runs"][len(runs) - 1]:
                if "throws" in step:
                    try:
                        runs[-1].append((step, perform(tx, step)))
                    except (quorate.ReadAfterWriteError, ValueError):
                        runs[-1].append((step, "thrown"))
                else:
                    runs[-1].append((step, perform(tx, step)))
            return "committed"

        if "setup" in case:
            commit(case["setup"])
        client = connect(self, Mock(self, lose_first_answer).url if case.get("loseAnswer") else None)
        try:
            outcome = client.transaction(callback)
        except quorate.AbortedError as aborted:
            outcome = f"aborted: {aborted.reason}"
        except quorate.RefusedError as refused:
            outcome = "refused" if case["outcome"] == "refused" and refused.status == 400 else str(refused)
        except quorate.ConditionFailedError:
            outcome = "condition-failed"
        except quorate.OutcomeUnknownError:
            outcome = "unknown"
        except OwnError:
            outcome = "thrown"

        self.assertEqual((case["outcome"], len(case["runs"])), (outcome, len(runs)))
        if case.get("loseAnswer"):
            self.assertEqual(ids[0], ids[1])
        for step, value in (one for run in runs for one in run):
            if "throws" in step:
                self.assertEqual("thrown", value, step)
            if "returns" in step:
                self.assertEqual(native(step["returns"]), value, step)
            if "result" in step:
                self.assertEqual(native(step["result"]), value.value, step)
        if "state" in case:
            commit(case["state"])
