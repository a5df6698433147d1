"""Usage: rounds.py REGISTRIES BROKERS. Each round sends a record in each format, with new subjects and empty caches."""
import json
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.api.monitored_resource_pb2 import MonitoredResourceDescriptor as Resource  # Its file imports others.

urls, brokers = sys.argv[1:]
producer = Producer({"bootstrap.servers": brokers})
consumer = Consumer({"bootstrap.servers": brokers, "group.id": "python"})


def send(topic, value, serializer, deserializer):
    context = SerializationContext(topic, MessageField.VALUE)
    reports = []
    producer.produce(topic, serializer(value, context), partition=0, on_delivery=lambda error, _: reports.append(error))
    producer.flush()
    assert reports == [None], reports
    consumer.assign([TopicPartition(topic, 0, 0)])
    while (message := consumer.poll()).error():
        pass
    assert deserializer(message.value(), context) == value


for number in range(1, 1001):
    order = {"item": f"book {number}"}
    avro = {"type": "record", "name": f"Order{number}", "fields": [{"name": "item", "type": "string"}]}
    plain = {"title": f"Order{number}", "type": "object", "properties": {"item": {"type": "string"}}}
    with SchemaRegistryClient({"url": urls}) as writer, SchemaRegistryClient({"url": urls}) as reader:
        send(f"py-avro-{number}", order, AvroSerializer(writer, json.dumps(avro)), AvroDeserializer(reader))
        send(
            f"py-json-{number}", order, JSONSerializer(json.dumps(plain), writer),
            JSONDeserializer(None, schema_registry_client=reader))
        send(
            f"py-protobuf-{number}", Resource(name=order["item"], labels=[{"key": "k"}]),
            ProtobufSerializer(Resource, writer), ProtobufDeserializer(Resource, schema_registry_client=reader))
    print(number, flush=True)
