"""Fills a cluster with what a migration must preserve, or prints a committed offset: BROKERS fill|committed."""
import sys

from confluent_kafka import Producer
from kafka import KafkaConsumer, OffsetAndMetadata, TopicPartition

brokers, action = sys.argv[1:]
partition = TopicPartition("orders", 0)
consumer = KafkaConsumer(bootstrap_servers=brokers, group_id="billing", enable_auto_commit=False, api_version=(2, 1))
if action == "committed":
    print(*consumer.committed(partition, metadata=True))
    sys.exit()

for codec in ["none", "gzip", "snappy", "lz4", "zstd"]:
    producer = Producer({"bootstrap.servers": brokers, "compression.type": codec})
    for i in range(30):
        producer.produce("orders", codec * 50, str(i), i % 3, timestamp=1000 + i, headers={"codec": codec})
    assert producer.flush(60) == 0

producer = Producer({"bootstrap.servers": brokers, "transactional.id": "fill"})
producer.init_transactions(60)
for turn in range(4):
    producer.begin_transaction()
    for i in range(3):
        producer.produce("orders", "aborted" if turn % 2 else "committed", partition=i)
    assert producer.flush(60) == 0
    (producer.abort_transaction if turn % 2 else producer.commit_transaction)(60)

consumer.commit({partition: OffsetAndMetadata(17, "note")})
