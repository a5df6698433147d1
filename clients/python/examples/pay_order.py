"""Marks an order as paid in Redis and publishes the event to Kafka, in one transaction.

Create the topic first: quorate stream create orders -e 127.0.0.1:9092
Then run: python pay_order.py http://127.0.0.1:2379
"""

import sys

from quorate import Client, Transaction


def pay(tx: Transaction) -> None:
    tx.redis().set("order:17", "paid")
    tx.kafka().produce("orders", key="17", value="order 17 is paid")


with Client(sys.argv[1]) as client:
    client.transaction(pay)
    print("order 17 is", client.transaction(lambda tx: tx.redis().get("order:17")))
