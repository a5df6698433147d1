"""Fills a keyspace of message queues for eng/stored-data.sh, or prints what it holds without removing anything.

usage: stored-queues.py fill|read PORT
"""
import hashlib
import json
import sys
from typing import Any

import pika

ARGUMENTS: dict[str, dict[str, Any]] = {
    "plain": {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"},
    "dead": {},
    "ranked": {"x-max-priority": 5},
    "quorum": {"x-queue-type": "quorum"},
    "bound": {},
}

mode, port = sys.argv[1:]
connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", int(port), heartbeat=0))
channel = connection.channel()
channel.confirm_delivery()


def publish(exchange: str, key: str, size: int, **properties: Any) -> None:
    """Raises an error if no queue takes the message."""
    body = (b"%d " % size * size)[:size]
    channel.basic_publish(exchange, key, body, pika.BasicProperties(delivery_mode=2, **properties), mandatory=True)


def fill() -> None:
    for name, arguments in ARGUMENTS.items():
        channel.queue_declare(name, durable=True, arguments=arguments)
    channel.queue_declare("sink", durable=True)
    for kind in "topic", "headers":
        channel.exchange_declare(kind, kind, durable=True)
    channel.queue_bind("bound", "topic", "orders.*.größe")
    channel.queue_bind("bound", "headers", arguments={"x-match": "all", "kind": "a"})
    channel.queue_bind("sink", "topic", "sink.#")
    for size in [*range(0, 600, 30), 70_000, 9]:
        publish("", "plain", size, message_id=str(size))
    for priority in 1, 5, 3:
        publish("", "ranked", priority, priority=priority)
    publish("", "quorum", 40)
    publish("topic", "orders.17.größe", 80)
    publish("headers", "", 81, headers={"kind": "a", "nested": {"list": [1, "é"]}})
    for _ in range(3):
        channel.basic_ack(channel.basic_get("plain")[0].delivery_tag)
        channel.basic_reject(channel.basic_get("plain")[0].delivery_tag, requeue=False)


def read() -> None:
    publish("topic", "sink.any", 1)
    for name, arguments in ARGUMENTS.items():
        # The declaration fails unless the queue has kept its arguments.
        channel.queue_declare(name, durable=True, arguments=arguments)
        while (message := channel.basic_get(name))[0]:
            delivery, properties, body = message
            headers = {key: value for key, value in (properties.headers or {}).items() if key != "x-delivery-count"}
            facts = [name, delivery.routing_key, properties.message_id, headers, hashlib.sha256(body).hexdigest()]
            print(json.dumps(facts, sort_keys=True, default=str))
    channel.basic_nack(multiple=True)


{"fill": fill, "read": read}[mode]()
connection.close()
