"""Checks the features of KIP-848 with librdkafka 2.14 or later, and prints "ok". Argument: brokers."""
import sys
import time
from confluent_kafka import Consumer, ConsumerGroupState, ConsumerGroupType, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic

common = {"bootstrap.servers": sys.argv[1]}
admin = AdminClient(common)
records = []


def result(futures):
    return [future.result() for future in futures.values()][0]


def member(group, topic, settings=None):
    consumer = Consumer({
        **common, "group.id": group, "group.protocol": "consumer", "auto.offset.reset": "earliest",
        "enable.auto.commit": False, **(settings or {})})
    consumer.subscribe([topic])
    return consumer


def poll_until(consumers, is_done):
    deadline = time.monotonic() + 60
    while not is_done():
        assert time.monotonic() < deadline, [each.assignment() for each in consumers]
        for consumer in consumers:
            if (record := consumer.poll(0.02)) is not None:
                assert not record.error(), record.error()
                records.append(record)
        owned = [partition for consumer in consumers for partition in consumer.assignment()]
        assert len(owned) == len(set(owned)), owned


def share(count, *consumers):
    poll_until(consumers, lambda: all(len(each.assignment()) == count for each in consumers))


def describe(group):
    return result(admin.describe_consumer_groups([group]))


def listed(**filters):
    return [group.group_id for group in admin.list_consumer_groups(**filters).result().valid]


interval = ConfigEntry("consumer.heartbeat.interval.ms", "200", incremental_operation=AlterConfigOpType.SET)
for name in "rolling", "g":
    result(admin.incremental_alter_configs([ConfigResource("group", name, incremental_configs=[interval])]))
assert result(admin.describe_configs([ConfigResource("group", "g")]))[interval.name].value == "200"
result(admin.create_topics([NewTopic("in-a", 6), NewTopic("out", 1)]))

# A rolling change of the protocol, and back.
classic = {"group.protocol": "classic", "partition.assignment.strategy": "cooperative-sticky"}
old = member("rolling", "in-a", {**classic, "heartbeat.interval.ms": 200})
share(6, old)
new = member("rolling", "in-a")
share(3, old, new)
assert describe("rolling").type == ConsumerGroupType.CONSUMER
new.close()
poll_until([old], lambda: describe("rolling").type == ConsumerGroupType.CLASSIC)
share(6, old)
old.close()

# A static member gets its partitions back.
static = {"group.instance.id": "seat", "group.remote.assignor": "range"}
first, second = member("g", "^in-.*"), member("g", "^in-.*", static)
share(3, first, second)
before = second.assignment()
second.close()
assert len(describe("g").members) == 2
second = member("g", "^in-.*", static)
share(3, first, second)
assert second.assignment() == before

# A pattern finds new topics and partitions.
result(admin.create_topics([NewTopic("in-b", 2)]))
share(4, first, second)
result(admin.create_partitions([NewPartitions("in-b", 4)]))
share(5, first, second)
group = describe("g")
assert (group.state, group.partition_assignor) == (ConsumerGroupState.STABLE, "range")
assert [len(each.target_assignment.topic_partitions) for each in group.members] == [5, 5]
assert listed(types={ConsumerGroupType.CONSUMER}) == listed(states={ConsumerGroupState.STABLE}) == ["g"]

# A transaction commits an offset with the member epoch.
reader = member("reader", "out")
share(1, reader)
producer = Producer({**common, "transactional.id": "copy"})
producer.init_transactions()
producer.begin_transaction()
producer.produce("out", b"x")
producer.send_offsets_to_transaction([TopicPartition("in-a", 0, 7)], reader.consumer_group_metadata())
producer.commit_transaction()
poll_until([reader], lambda: records)
assert reader.committed([TopicPartition("in-a", 0)])[0].offset == 7
for each in first, second, reader:
    each.close()
print("ok")
