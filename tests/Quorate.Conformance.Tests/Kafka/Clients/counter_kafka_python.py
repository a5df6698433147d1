"""
Does what counter.py does, with kafka-python 2.2 or later. After any error, another producer takes over and asks the
group where to go on. Arguments: brokers, topic.
"""
import signal
import sys
import time
from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.errors import KafkaError, KafkaTimeoutError

brokers, topic = sys.argv[1].split(","), sys.argv[2]
is_over = []
signal.signal(signal.SIGINT, lambda *_: is_over.append(True))
quick = {"bootstrap_servers": brokers, "reconnect_backoff_max_ms": 500, "retry_backoff_ms": 50}
first = TopicPartition(topic, 0)


def committed():
    group = KafkaConsumer(**quick, group_id=topic, enable_auto_commit=False)
    try:
        return group.committed(first, timeout_ms=30000) or 0
    finally:
        group.close()


def write(number, commits):
    producer.begin_transaction()
    for partition in range(3):
        producer.send(topic, b"%d" % number, partition=partition)
    producer.send_offsets_to_transaction({first: OffsetAndMetadata(number + 1, "", -1)}, topic)
    producer.flush(30)
    if commits:
        producer.commit_transaction()
    else:
        producer.abort_transaction()


def give_up(*_):
    raise KafkaTimeoutError("no progress")


# kafka-python 2.3 drops a transactional request if it cannot connect to the coordinator, and then waits for ever.
signal.signal(signal.SIGALRM, give_up)
producer = None
while not is_over:
    try:
        signal.alarm(10)
        if producer is None:
            producer = KafkaProducer(**quick, transactional_id=topic)
            producer.init_transactions()
            number = committed()
        if number % 5 == 4:
            write(number, commits=False)
        write(number, commits=True)
        signal.alarm(0)
        print(number, flush=True)
        number += 1
    except KafkaError as e:
        signal.alarm(0)
        print(repr(e), file=sys.stderr, flush=True)
        if producer is not None:
            producer.close(0)
        producer = None
        time.sleep(0.1)
