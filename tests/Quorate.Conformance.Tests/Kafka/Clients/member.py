"""Member of a group: prints each record that it was given, and commits, until SIGINT; to stderr, a line whenever partitions are given to it. Arguments: library, brokers, topic, group and, for librdkafka, the name that keeps its place."""
import signal
import sys
import threading

library, brokers, topic, group = sys.argv[1:5]
stop = threading.Event()
signal.signal(signal.SIGINT, lambda *_: stop.set())


def given(parts):
    print("given", len(parts), file=sys.stderr, flush=True)


def try_commit(commit, failure):
    """Returns False if the commit must be repeated. A member that keeps its partitions does not read them again."""
    try:
        commit()
        return True
    except failure as error:
        if "_NO_OFFSET" in str(error):  # The partitions belong to another member now.
            return True
        print("the commit failed:", error, file=sys.stderr, flush=True)
        return False


def with_kafka_python():
    from kafka import ConsumerRebalanceListener, KafkaConsumer
    from kafka.errors import KafkaError

    class Listener(ConsumerRebalanceListener):
        def on_partitions_revoked(self, revoked):
            pass

        def on_partitions_assigned(self, assigned):
            given(assigned)

    consumer = KafkaConsumer(
        group_id=group, bootstrap_servers=brokers.split(","), auto_offset_reset="earliest", enable_auto_commit=False, session_timeout_ms=6000,
        heartbeat_interval_ms=1000, metadata_max_age_ms=5000, reconnect_backoff_max_ms=500, api_version_auto_timeout_ms=60000)
    consumer.subscribe([topic], listener=Listener())
    is_committed = True
    while not stop.is_set():
        records = [record for part in consumer.poll(timeout_ms=200).values() for record in part]
        for record in records:
            print(record.value.decode(), flush=True)
        if records or not is_committed:
            is_committed = try_commit(consumer.commit, KafkaError)
    consumer.close(autocommit=False)


def with_librdkafka():
    from confluent_kafka import Consumer, KafkaException
    settings = {
        "bootstrap.servers": brokers, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False,
        "reconnect.backoff.max.ms": 500}
    if library == "librdkafka-consumer":
        settings["group.protocol"] = "consumer"
    elif len(sys.argv) > 5:
        settings |= {"group.instance.id": sys.argv[5], "session.timeout.ms": 60000, "heartbeat.interval.ms": 1000}
    else:
        settings |= {"session.timeout.ms": 6000, "heartbeat.interval.ms": 1000}
        settings["partition.assignment.strategy"] = "cooperative-sticky"
    consumer = Consumer(settings)
    consumer.subscribe([topic], on_assign=lambda _, parts: given(parts))
    is_committed = True
    while not stop.is_set():
        # consume() of librdkafka before 2.1 skips records during a cooperative rebalance.
        records = [record for record in iter(lambda: consumer.poll(0.2), None) if record.error() is None]
        for record in records:
            print(record.value().decode(), flush=True)
        if records or not is_committed:
            is_committed = try_commit(lambda: consumer.commit(asynchronous=False), KafkaException)
    consumer.close()


with_kafka_python() if library == "kafka-python" else with_librdkafka()
