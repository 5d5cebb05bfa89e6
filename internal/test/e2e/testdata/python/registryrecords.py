"""Writes and reads orders with confluent-kafka's serializers for Avro, JSON Schema and Protobuf.

Arguments: write or read, bootstrap servers, URL of the schema registry, topics.

The name of a topic says how its records are written: its last part is avro, json or protobuf, and "headers" before it means
that ids of schemas are in headers. What was read is printed as a line of JSON a record: [topic, value].
"""

import base64
import datetime
import decimal
import json
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer, prefix_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.confluent.type import decimal_pb2
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory, timestamp_pb2

PLACED = datetime.datetime(2026, 3, 29, 1, 30, 0, 123000, tzinfo=datetime.timezone.utc)

ORDERS = [
    {
        "id": 9007199254740993,
        "note": "two, please",
        "price": decimal.Decimal("-12.50"),
        "placed": PLACED,
        "customer": {"name": "Žofie", "age": 44},
        "tags": ["new", ""],
    },
    {
        "id": 2,
        "note": None,
        "price": decimal.Decimal("0.00"),
        "placed": PLACED,
        "customer": {"name": "", "age": None},
        "tags": [],
    },
]

AVRO = {
    "type": "record",
    "name": "Order",
    "namespace": "shop",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "note", "type": ["null", "string"], "default": None},
        {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2}},
        {"name": "placed", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        {
            "name": "customer",
            "type": {
                "type": "record",
                "name": "Customer",
                "fields": [{"name": "name", "type": "string"}, {"name": "age", "type": ["null", "int"], "default": None}],
            },
        },
        {"name": "tags", "type": {"type": "array", "items": "string"}},
    ],
}

# JSON Schema has no decimals and no timestamps.
JSON = {
    "$schema": "http://json-schema.org/draft-07/schema#",
    "title": "Order",
    "type": "object",
    "properties": {
        "id": {"type": "integer"},
        "note": {"oneOf": [{"type": "null"}, {"type": "string"}]},
        "price": {"type": "number"},
        "placed": {"type": "string", "format": "date-time"},
        "customer": {"$ref": "#/definitions/Customer"},
        "tags": {"type": "array", "items": {"type": "string"}},
    },
    "required": ["id", "price", "placed", "customer"],
    "definitions": {
        "Customer": {
            "type": "object",
            "properties": {"name": {"type": "string"}, "age": {"type": ["integer", "null"]}},
            "required": ["name"],
        }
    },
}

# This is what protoc makes of a .proto file. The order is the second message, so that its index is not 0.
PROTOBUF = {
    "name": "shop/order.proto",
    "package": "shop",
    "syntax": "proto3",
    "dependency": ["google/protobuf/timestamp.proto", "confluent/type/decimal.proto"],
    "messageType": [
        {"name": "Nothing"},
        {
            "name": "Order",
            "field": [
                {"name": "id", "number": 1, "type": "TYPE_INT64", "label": "LABEL_OPTIONAL"},
                {"name": "note", "number": 2, "type": "TYPE_STRING", "label": "LABEL_OPTIONAL", "proto3Optional": True, "oneofIndex": 0},
                {"name": "price", "number": 3, "type": "TYPE_MESSAGE", "typeName": ".confluent.type.Decimal", "label": "LABEL_OPTIONAL"},
                {"name": "placed", "number": 4, "type": "TYPE_MESSAGE", "typeName": ".google.protobuf.Timestamp", "label": "LABEL_OPTIONAL"},
                {"name": "customer", "number": 5, "type": "TYPE_MESSAGE", "typeName": ".shop.Order.Customer", "label": "LABEL_OPTIONAL"},
                {"name": "tags", "number": 6, "type": "TYPE_STRING", "label": "LABEL_REPEATED"},
            ],
            "oneofDecl": [{"name": "_note"}],
            "nestedType": [
                {
                    "name": "Customer",
                    "field": [
                        {"name": "name", "number": 1, "type": "TYPE_STRING", "label": "LABEL_OPTIONAL"},
                        {"name": "age", "number": 2, "type": "TYPE_INT32", "label": "LABEL_OPTIONAL", "proto3Optional": True, "oneofIndex": 0},
                    ],
                    "oneofDecl": [{"name": "_age"}],
                }
            ],
        },
    ],
}


def protobuf_class(file, message):
    """Returns the class that protoc would generate for a message of a file."""
    pool = descriptor_pool.Default()
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(message))


def to_protobuf(order_class, order):
    message = order_class(id=order["id"], tags=order["tags"])
    if order["note"] is not None:
        message.note = order["note"]
    unscaled = int(order["price"].scaleb(2))
    message.price.CopyFrom(decimal_pb2.Decimal(value=unscaled.to_bytes(4, "big", signed=True), precision=10, scale=2))
    message.placed.FromDatetime(order["placed"])
    message.customer.name = order["customer"]["name"]
    if order["customer"]["age"] is not None:
        message.customer.age = order["customer"]["age"]
    return message


def to_json(order, _):
    return order | {"price": float(order["price"]), "placed": order["placed"].isoformat()}


def serializer(registry, topic):
    kind = topic.split("_")[-1]
    place = header_schema_id_serializer if "headers" in topic else prefix_schema_id_serializer
    conf = {"schema.id.serializer": place}
    if kind == "avro":
        return AvroSerializer(registry, json.dumps(AVRO), conf=conf)
    if kind == "json":
        return JSONSerializer(json.dumps(JSON), registry, to_json, conf=conf)
    order_class = protobuf_class(json_format.ParseDict(PROTOBUF, descriptor_pb2.FileDescriptorProto()), "shop.Order")
    serialize = ProtobufSerializer(order_class, registry, conf=conf)
    return lambda order, ctx: serialize(to_protobuf(order_class, order), ctx)


def write(bootstrap, registry, topics):
    errors = []
    producer = Producer({"bootstrap.servers": bootstrap})
    for topic in topics:
        serialize = serializer(registry, topic)
        for order in ORDERS:
            headers = []
            value = serialize(order, SerializationContext(topic, MessageField.VALUE, headers))
            producer.produce(topic, value, headers=headers, partition=0, on_delivery=lambda e, _: e and errors.append(e))
    if producer.flush(30) or errors:
        raise SystemExit(f"producing: {errors}")


def deserializer(registry, topic):
    kind = topic.split("_")[-1]
    if kind == "avro":
        return AvroDeserializer(registry)
    if kind == "json":
        return JSONDeserializer(None, schema_registry_client=registry)

    # A user has the schema from the registry, and the class from protoc.
    text = registry.get_latest_version(f"{topic}-value", fmt="serialized").schema.schema_str
    file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(text))
    file.name = topic + ".proto"
    file.package = file.package or topic
    deserialize = ProtobufDeserializer(protobuf_class(file, f"{file.package}.{file.message_type[0].name}"), {}, registry)
    return lambda data, ctx: from_protobuf(deserialize(data, ctx))


def from_protobuf(message):
    """Returns a message as a dictionary, with None for fields that are missing."""
    if isinstance(message, timestamp_pb2.Timestamp):
        return message.ToDatetime(datetime.timezone.utc)
    if message.DESCRIPTOR.full_name == "confluent.type.Decimal":
        return decimal.Decimal(int.from_bytes(message.value, "big", signed=True)).scaleb(-message.scale)
    if message.DESCRIPTOR.full_name == "google.type.Date":
        return datetime.date(message.year, message.month, message.day)
    fields = {}
    for field in message.DESCRIPTOR.fields:
        value = getattr(message, field.name)
        if field.has_presence and not message.HasField(field.name):
            value = None
        elif field.message_type and not field.is_repeated:
            value = from_protobuf(value)
        fields[field.name] = value
    return fields


def as_text(value):
    """Returns a value that JSON does not know as text."""
    return value.hex() if isinstance(value, bytes) else str(value)


def read(bootstrap, registry, topics):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "registryrecords", "enable.auto.commit": False})
    deserializers = {topic: deserializer(registry, topic) for topic in topics}
    count = sum(consumer.get_watermark_offsets(TopicPartition(topic, 0), timeout=30)[1] for topic in topics)
    consumer.assign([TopicPartition(topic, 0, 0) for topic in topics])
    for _ in range(count):
        message = consumer.poll(30)
        if message is None or message.error():
            raise SystemExit(f"reading {topics}: {message and message.error()}")
        topic = message.topic()
        value = deserializers[topic](message.value(), SerializationContext(topic, MessageField.VALUE, message.headers()))
        print(json.dumps([topic, value], default=as_text, ensure_ascii=False, separators=(",", ":")))
    consumer.close()


def main():
    what, bootstrap, url, *topics = sys.argv[1:]
    registry = SchemaRegistryClient({"url": url})
    {"read": read, "write": write}[what](bootstrap, registry, topics)


main()
