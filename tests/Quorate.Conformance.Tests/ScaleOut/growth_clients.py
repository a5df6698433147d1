"""The clients of GrowthDrillTests. They keep their libraries' default timeouts and retries, and add none.

usage: growth_clients.py fill|load|check HOST LEDGERS

"fill" writes the old data. "load" writes and consumes until SIGTERM. Both then record in the directory LEDGERS how many
writes were acknowledged, and "check" reads all those back. Each failure is a line that begins with FAILED.
"""

import base64
import hashlib
import json
import os
import pathlib
import signal
import sys
import threading
import time
import traceback

import boto3
import confluent_kafka
import confluent_kafka.admin
import etcd3
import pika
import redis

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "clients" / "python"))
import quorate

MODE, HOST, LEDGERS = sys.argv[1], sys.argv[2], pathlib.Path(sys.argv[3])
OLD = "old"
PAUSE_SECONDS = 0.25
MAX_WRITES = 10_000
PATIENCE_SECONDS = 90
os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
for variable in [name for name in os.environ if name.lower().endswith("_proxy")]:
    del os.environ[variable]
stop = threading.Event()
failures = []


def aws(service, port):
    session = boto3.Session("drill", "drill", region_name="us-east-1")
    return session.client(service, endpoint_url=f"http://{HOST}:{port}")


class Protocol:
    """One series of numbered writes. "read" yields all its values, and "follow" each new one, after a first None."""

    old_count, old_bytes, new_bytes = 2000, 8000, 100
    follow = None

    def __init__(self, series):
        self.series = series
        self.connect()

    def create(self):
        pass

    def key(self, number):
        return f"{self.series}/{number}"

    def value(self, number):
        size = self.old_bytes if self.series == OLD else self.new_bytes
        noise = hashlib.shake_128(self.key(number).encode()).digest(size)
        return f"{number} {base64.b64encode(noise).decode()[:size]}"

    def compare(self, values, count):
        found = {value if isinstance(value, str) else value.decode() for value in values if value}
        lost = [number for number in range(count) if self.value(number) not in found]
        assert not lost, f"{len(lost)} of {count} acknowledged writes are missing or changed: {lost[:20]}"


class Etcd(Protocol):
    old_count, old_bytes = 200, 500

    def connect(self):
        self.client = etcd3.client(HOST)

    def write(self, key, value):
        self.client.put(key, value)
        assert self.client.get(key)[0] == value.encode(), f"{key} cannot be read back"

    def read(self):
        return (value for value, _ in self.client.get_prefix(self.key("")))

    def follow(self):
        events, _ = self.client.watch_prefix(self.key(""))
        yield
        yield from (event.value for event in events)


class Redis(Protocol):
    def connect(self):
        self.client = redis.Redis(HOST)

    def create(self):
        self.script = self.client.script_load("return redis.call('GET', KEYS[1])")

    def write(self, key, value):
        _, count = self.client.pipeline().set(key, value).incr(self.series).execute()
        assert key == self.key(count - 1), f"the counter is {count} after {key}"
        assert self.client.evalsha(self.script, 1, key) == value.encode(), f"{key} cannot be read back"
        if self.series != OLD:
            self.client.publish(self.series, value)

    def read(self):
        return self.client.mget(list(self.client.scan_iter(self.key("*"), 1000)))

    def follow(self):
        subscriber = self.client.pubsub()
        subscriber.subscribe(self.series)
        return (message["data"] if message["type"] == "message" else None for message in subscriber.listen())


class Kafka(Protocol):
    partitions = 48

    def connect(self):
        self.settings = {"bootstrap.servers": HOST}
        self.partitions = self.partitions if self.series == OLD else 4

    def create(self):
        admin = confluent_kafka.admin.AdminClient(self.settings)
        admin.create_topics([confluent_kafka.admin.NewTopic(self.series, self.partitions, 1)])[self.series].result()
        self.producer = confluent_kafka.Producer(self.settings)

    def write(self, key, value):
        errors = []
        self.producer.produce(self.series, value, key, on_delivery=lambda error, _: errors.append(error))
        self.producer.flush()
        assert errors == [None], f"{key}: {errors}"

    def read(self):
        consumer = confluent_kafka.Consumer({**self.settings, "group.id": "check", "enable.partition.eof": True})
        unread = set(range(self.partitions))
        consumer.assign([confluent_kafka.TopicPartition(self.series, partition, 0) for partition in unread])
        while unread:
            record = consumer.poll()
            if record.error() and record.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                unread.discard(record.partition())
            else:
                assert not record.error(), record.error()
                yield record.value()

    def follow(self):
        consumer = confluent_kafka.Consumer({**self.settings, "group.id": self.series, "auto.offset.reset": "earliest"})
        consumer.subscribe([self.series])
        yield
        while True:
            record = consumer.poll()
            assert not record.error(), record.error()
            yield record.value()


class DynamoDb(Protocol):
    old_count, old_bytes = 500, 32_000

    def connect(self):
        self.client = aws("dynamodb", 8000)

    def create(self):
        self.client.create_table(
            TableName=self.series, BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "k", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "k", "AttributeType": "S"}])

    def write(self, key, value):
        self.client.put_item(TableName=self.series, Item={"k": {"S": key}, "v": {"S": value}})

    def read(self):
        pages = self.client.get_paginator("scan").paginate(TableName=self.series, ConsistentRead=True)
        return pages.search("Items[].v.S")


class S3(Protocol):
    old_count, old_bytes = 10, 50_000

    def connect(self):
        self.client = aws("s3", 9000)

    def create(self):
        self.client.create_bucket(Bucket=self.series)

    def value(self, number):
        """Some new objects are so large that they go to a volume."""
        return super().value(number) * (400 if self.series != OLD and number % 40 == 0 else 1)

    def write(self, key, value):
        self.client.put_object(Bucket=self.series, Key=key, Body=value)

    def read(self):
        for key in self.client.get_paginator("list_objects_v2").paginate(Bucket=self.series).search("Contents[].Key"):
            yield self.client.get_object(Bucket=self.series, Key=key)["Body"].read()


class Amqp(Protocol):
    """Each message goes to a queue that keeps it, and to the consumer's exclusive queue."""

    old_count, old_bytes = 100, 500

    def connect(self):
        self.channel = pika.BlockingConnection(pika.ConnectionParameters(HOST)).channel()

    def create(self):
        self.channel.queue_declare(self.series, durable=True)
        self.channel.queue_bind(self.series, "amq.direct", self.series)
        self.channel.confirm_delivery()

    def write(self, key, value):
        self.channel.basic_publish("amq.direct", self.series, value, mandatory=True)

    def read(self):
        count = self.channel.queue_declare(self.series, passive=True).method.message_count
        return (body for _, (_, _, body) in zip(range(count), self.channel.consume(self.series)))

    def follow(self):
        queue = self.channel.queue_declare("", exclusive=True).method.queue
        self.channel.queue_bind(queue, "amq.direct", self.series)
        yield
        for delivery, _, body in self.channel.consume(queue):
            self.channel.basic_ack(delivery.delivery_tag)
            yield body


class Sqs(Protocol):
    old_count, old_bytes = 100, 500

    def connect(self):
        self.client = aws("sqs", 5672)
        self.queue = self.client.create_queue(QueueName=f"sqs-{self.series}")["QueueUrl"]

    def write(self, key, value):
        self.client.send_message(QueueUrl=self.queue, MessageBody=value)

    def read(self):
        while messages := self.client.receive_message(
                QueueUrl=self.queue, MaxNumberOfMessages=10, VisibilityTimeout=600).get("Messages"):
            yield from (message["Body"] for message in messages)


class Transactions(Protocol):
    """Each transaction writes one value to etcd and to Redis."""

    old_count = 0

    def connect(self):
        self.series += "-transactions"
        self.client = quorate.Client(f"http://{HOST}:2379")

    def write(self, key, value):
        self.client.transaction(lambda parts: (parts.etcd().put(key, value), parts.redis().set(key, value)))

    def read(self):
        return set(Etcd(self.series).read()) & set(Redis(self.series).read())


def say(line):
    os.write(1, f"{line}\n".encode())


def start(work, protocol, *arguments):
    def run():
        try:
            work(protocol, *arguments)
        except Exception as error:
            fail(thread, f"{error!r}\n{traceback.format_exc(limit=3)}")

    thread = threading.Thread(target=run, name=f"{work.__name__} of {protocol.__name__}", daemon=True)
    thread.start()
    return thread


def fail(thread, reason):
    failures.append(thread)
    say(f"FAILED at {time.strftime('%T', time.gmtime())}, {thread.name} through {HOST}: {reason}")


def record(protocol, series, count):
    (LEDGERS / f"{protocol.__name__}.{series}").write_text(json.dumps(count))


def fill(protocol):
    client = protocol(OLD)
    client.create()
    for number in range(client.old_count):
        client.write(client.key(number), client.value(number))
    record(protocol, OLD, client.old_count)


def follow(_, values, seen):
    for value in values:
        seen.add(value)


def load(protocol):
    series = "new-" + HOST.replace(".", "-")
    client, seen, count, slowest = protocol(series), set(), 0, (0, "")
    client.create()
    if client.follow:
        values = protocol(series).follow()
        next(values)
        start(follow, protocol, values, seen)
    while count < MAX_WRITES and not stop.wait(PAUSE_SECONDS):
        began = time.monotonic()
        client.write(client.key(count), client.value(count))
        count, slowest = count + 1, max(slowest, (time.monotonic() - began, time.strftime("%T", time.gmtime())))
        if count == 1:
            say(f"{protocol.__name__} has begun")
    record(protocol, series, count)
    say(f"{protocol.__name__}: {count} writes through {HOST}; the slowest took {slowest[0]:.1f} s, until {slowest[1]}")
    deadline = time.monotonic() + PATIENCE_SECONDS / 2
    while client.follow and len(seen) < count and time.monotonic() < deadline:
        time.sleep(PAUSE_SECONDS)
    if client.follow:
        client.compare(seen.copy(), count)


def check(protocol):
    counts = {path.suffix[1:]: json.loads(path.read_text()) for path in LEDGERS.glob(f"{protocol.__name__}.*")}
    assert OLD in counts and len(counts) > 1, f"the ledgers are incomplete: {counts}"
    for series, count in counts.items():
        if count:
            client = protocol(series)
            client.compare(client.read(), count)


signal.signal(signal.SIGTERM, lambda *_: stop.set())
threads = [start({"fill": fill, "load": load, "check": check}[MODE], one) for one in Protocol.__subclasses__()]
while MODE == "load" and not stop.is_set() and any(thread.is_alive() for thread in threads):
    time.sleep(PAUSE_SECONDS)
end = time.monotonic() + PATIENCE_SECONDS
for thread in threads:
    thread.join(max(0, end - time.monotonic()))
    if thread.is_alive():
        fail(thread, "it hangs in\n" + "".join(traceback.format_stack(sys._current_frames()[thread.ident])))
os._exit(1 if failures else 0)  # Consumers are still waiting in native code.
