"""As tools see groups. "create BROKERS TOPIC PARTITIONS" makes a topic; "show BROKERS TOPIC GROUP..." prints for each group its state, how many members it has, and how many records it has yet to read."""
import sys
from kafka import KafkaAdminClient, KafkaConsumer, TopicPartition
from kafka.admin import ConfigResource, NewTopic

what, brokers, topic, rest = sys.argv[1], sys.argv[2].split(","), sys.argv[3], sys.argv[4:]
admin = KafkaAdminClient(bootstrap_servers=brokers, api_version_auto_timeout_ms=60000)
if what == "create":
    admin.create_topics([NewTopic(topic, int(rest[0]), 1)])
    admin.alter_configs([ConfigResource("broker", "", {"group.consumer.session.timeout.ms": "6000"})])
    sys.exit()
consumer = KafkaConsumer(bootstrap_servers=brokers, api_version_auto_timeout_ms=60000)
ends = consumer.end_offsets([TopicPartition(topic, part) for part in consumer.partitions_for_topic(topic)])
for group in admin.describe_consumer_groups(rest):
    offsets = admin.list_consumer_group_offsets(group.group)
    left = sum(end - (offsets[place].offset if place in offsets else 0) for place, end in ends.items())
    print(group.group, group.state, len(group.members), left)
