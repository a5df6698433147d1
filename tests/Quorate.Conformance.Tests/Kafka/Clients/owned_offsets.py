"""Commits the offsets of a group whose offset belongs to transactions, and prints the outcome of each commit.

Arguments: the brokers, the name of the topic and the group, and subscribe, assign or reset.
"""
import sys

from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient

brokers, name, mode = sys.argv[1:]
if mode == "reset":
    from confluent_kafka import ConsumerGroupTopicPartitions  # Old versions lack it.

    admin = AdminClient({"bootstrap.servers": brokers})
    wanted = ConsumerGroupTopicPartitions(name, [TopicPartition(name, 0, 2)])
    print(admin.alter_consumer_group_offsets([wanted])[name].result().topic_partitions[0].error)
    sys.exit()

consumer = Consumer({"bootstrap.servers": brokers, "group.id": name})
if mode == "subscribe":
    consumer.subscribe([name])
else:
    consumer.assign([TopicPartition(name, 0)])
print(consumer.poll(120).value().decode())
try:
    print(consumer.commit(asynchronous=False)[0].error)  # It sends what an automatic commit sends.
except KafkaException as e:
    print(e.args[0].name())
consumer.close()  # This commits automatically.
