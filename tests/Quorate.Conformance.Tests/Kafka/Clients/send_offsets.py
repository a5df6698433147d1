"""Commits one offset in each transaction, with librdkafka's default settings, and prints it. Argument: the brokers."""
import itertools
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

group = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "offsets"}).consumer_group_metadata()
producer = Producer({"bootstrap.servers": sys.argv[1], "transactional.id": "offsets"})


def retry(call, *arguments):
    while True:
        try:
            return call(*arguments)
        except KafkaException as e:
            if not e.args[0].retriable():
                raise


retry(producer.init_transactions)
for offset in itertools.count():
    producer.begin_transaction()
    try:
        producer.produce("offsets", b"record")
        producer.flush()
        time.sleep(0.2)  # The client's connections settle. One that opens later would hide the fault.
        retry(producer.send_offsets_to_transaction, [TopicPartition("offsets", 0, offset)], group)
        retry(producer.commit_transaction)
        print(offset, flush=True)
    except KafkaException as e:
        if not e.args[0].txn_requires_abort():
            raise
        retry(producer.abort_transaction)
    time.sleep(1)
