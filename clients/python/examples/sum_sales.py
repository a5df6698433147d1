"""Adds each record of the topic sales to its customer's total, exactly once. Ctrl+C stops it.

Create the topic first: quorate stream create sales -e 127.0.0.1:9092
Then run: python sum_sales.py http://127.0.0.1:2379
"""

import signal
import sys
import threading

from quorate import Client, TopicRecord, Transaction


def add(record: TopicRecord, tx: Transaction) -> None:
    customer = record.key_text() or "unknown"
    total = int(tx.redis().hget("totals", customer) or 0)
    tx.redis().hset("totals", {customer: total + int(record.text())})


stop = threading.Event()
for number in (signal.SIGINT, signal.SIGTERM):
    signal.signal(number, lambda *_: stop.set())

with Client(sys.argv[1]) as client:
    client.consume_topic("sales", add, group="billing", stop=stop)
