"""Makes the calls of confluent-kafka's client for schema registries, and checks the answers.

Argument: URL of a registry without schemas. Each wrong answer is printed, and then the exit code is 1.
"""

import json
import sys

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, ServerConfig
from confluent_kafka.schema_registry import record_subject_name_strategy
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.common.schema_registry_client import ConfigCompatibilityLevel
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

wrong = []


def check(call, got, want):
    if got != want:
        wrong.append(f"{call}: got {got!r}, want {want!r}")


def check_refused(call, code, function, *args, **kwargs):
    """Checks that a call fails with an error code of Confluent's registry."""
    try:
        check(call, function(*args, **kwargs), f"error {code}")
    except SchemaRegistryError as error:
        check(call, (error.http_status_code, error.error_code), (code if code < 1000 else code // 100, code))


def avro(name, *fields, **more):
    return Schema(json.dumps({"type": "record", "name": name, "fields": list(fields)} | more), "AVRO")


def json_schema(properties, **more):
    return Schema(json.dumps({"type": "object", "properties": properties} | more), "JSON")


ID = {"name": "id", "type": "long"}
NOTE = {"name": "note", "type": ["null", "string"], "default": None}
TOTAL = {"name": "total", "type": "double"}


def check_versions(registry):
    first, second, incompatible = avro("Order", ID), avro("Order", ID, NOTE), avro("Order", ID, TOTAL)
    check("get_subjects", registry.get_subjects(), [])
    check("get_schema_types", sorted(registry.get_schema_types()), ["AVRO", "JSON", "PROTOBUF"])
    check("register_schema", registry.register_schema("a/b c", first), 1)
    check("register_schema", registry.register_schema("a/b c", second), 2)
    check("register_schema", registry.register_schema("other", first), 1)
    check_refused("register what is incompatible", 409, registry.register_schema, "a/b c", incompatible)
    check_refused("register nonsense", 42201, registry.register_schema, "a/b c", Schema("{", "AVRO"))

    found = registry.lookup_schema("a/b c", second)
    check("lookup_schema", (found.subject, found.version, found.schema_id), ("a/b c", 2, 2))
    check_refused("look up an unknown schema", 40403, registry.lookup_schema, "a/b c", incompatible)
    check_refused("look up in an unknown subject", 40401, registry.lookup_schema, "none", first)
    latest = registry.get_latest_version("a/b c")
    check("get_latest_version", (latest.version, json.loads(latest.schema.schema_str)), (2, json.loads(second.schema_str)))
    check("get_version", registry.get_version("a/b c", 1).schema_id, 1)
    check_refused("get an unknown version", 40402, registry.get_version, "a/b c", 9)
    check_refused("get the latest version of nothing", 40401, registry.get_latest_version, "none")
    registry.clear_caches()
    check("get_schema", registry.get_schema(2), latest.schema)
    check("get_schema_by_guid", registry.get_schema_by_guid(latest.guid), latest.schema)
    check_refused("get an unknown id", 40403, registry.get_schema, 99)

    check("get_versions", registry.get_versions("a/b c"), [1, 2])
    check("get_subjects", registry.get_subjects(subject_prefix="a/"), ["a/b c"])
    check("get_subjects", registry.get_subjects(offset=1, limit=1), ["other"])
    check("get_subjects_by_schema_id", registry.get_subjects_by_schema_id(1), ["a/b c", "other"])
    check("get_schema_versions", [(v.subject, v.version) for v in registry.get_schema_versions(2)], [("a/b c", 2)])
    check("test_compatibility", registry.test_compatibility("a/b c", second), True)
    check("test_compatibility", registry.test_compatibility("a/b c", incompatible, verbose=True), False)
    check("test_compatibility_all_versions", registry.test_compatibility_all_versions("a/b c", incompatible), False)


def check_settings(registry):
    check("get_compatibility", registry.get_compatibility(), "BACKWARD")
    check_refused("level of a subject without one", 40408, registry.get_compatibility, "other")
    registry.set_compatibility("other", "full")
    check("set_compatibility", registry.get_compatibility("other"), "FULL")
    registry.set_config("other", ServerConfig(compatibility=ConfigCompatibilityLevel.NONE))
    check("set_config", registry.get_config("other").compatibility_level, ConfigCompatibilityLevel.NONE)
    check("delete_config", registry.delete_config("other").compatibility_level, ConfigCompatibilityLevel.NONE)
    check_refused("set a wrong level", 42203, registry.set_compatibility, "other", "some")

    check("get_global_mode", registry.get_global_mode(), "READWRITE")
    check_refused("mode of a subject without one", 40409, registry.get_mode, "other")
    check("update_mode", registry.update_mode("other", "READONLY"), "READONLY")
    check_refused("register in a read-only subject", 42205, registry.register_schema, "other", avro("Order", ID, NOTE))
    check("delete_mode", registry.delete_mode("other"), "READONLY")
    check_refused("import where there are schemas", 42205, registry.update_global_mode, "IMPORT")
    check("update_global_mode", registry.update_global_mode("READONLY"), "READONLY")
    check("update_global_mode", registry.update_global_mode("READWRITE"), "READWRITE")


def check_deletion(registry):
    check_refused("delete a living version for good", 40407, registry.delete_version, "a/b c", 1, permanent=True)
    check("delete_version", registry.delete_version("a/b c", 1), 1)
    check("delete_version for good", registry.delete_version("a/b c", 1, permanent=True), 1)
    check("get_versions", registry.get_versions("a/b c"), [2])
    check_refused("delete a living subject for good", 40405, registry.delete_subject, "a/b c", permanent=True)
    check("delete_subject", registry.delete_subject("a/b c"), [2])
    check("get_subjects", registry.get_subjects(), ["other"])
    check("get_subjects with deleted ones", registry.get_subjects(deleted=True), ["a/b c", "other"])
    check_refused("delete a subject again", 40404, registry.delete_subject, "a/b c")
    check("delete_subject for good", registry.delete_subject("a/b c", permanent=True), [2])
    check_refused("delete an unknown subject", 40401, registry.delete_subject, "a/b c")


def check_normalization(registry):
    """Checks that schemas with the same meaning have the same id if the client asks for that."""
    pairs = {
        "avro": (avro("N", ID, a="1", b="2"), avro("N", ID, b="2", a="1")),
        "json": (json_schema({"a": {}, "b": {}}), json_schema({"b": {}, "a": {}})),
        "protobuf": (
            Schema('syntax = "proto3"; package p; message M { int32 a = 1; M b = 2; }', "PROTOBUF"),
            Schema('syntax = "proto3"; package p; message M { .p.M b = 2; int32 a = 1; }', "PROTOBUF"),
        ),
    }
    for name, (one, other) in pairs.items():
        subject = f"normalized-{name}"
        schema_id = registry.register_schema(subject, one, normalize_schemas=True)
        check(f"{subject}: register", registry.register_schema(subject, other, normalize_schemas=True), schema_id)
        check(f"{subject}: look up", registry.lookup_schema(subject, other, normalize_schemas=True).schema_id, schema_id)


def check_references(registry, url):
    """Lets serializers use schemas that refer to others, and deserializers find them again."""
    context = SerializationContext("references", MessageField.VALUE)
    order = {"address": {"city": "Łódź"}}

    registry.register_schema("address-avro", avro("Address", {"name": "city", "type": "string"}))
    schema = avro("Order", {"name": "address", "type": "Address"})
    schema = Schema(schema.schema_str, "AVRO", [SchemaReference("Address", "address-avro", 1)])
    data = AvroSerializer(registry, schema, conf={"subject.name.strategy": record_subject_name_strategy})(order, context)
    check("Avro with a reference", AvroDeserializer(SchemaRegistryClient({"url": url}))(data, context), order)
    check("get_referenced_by", registry.get_referenced_by("address-avro", 1), [registry.get_latest_version("Order").schema_id])
    check_refused("delete what is used", 42206, registry.delete_subject, "address-avro")

    registry.register_schema("address-json", json_schema({"city": {"type": "string"}}, required=["city"]))
    schema = json_schema({"address": {"$ref": "address.json"}}, title="JSONOrder")
    schema = Schema(schema.schema_str, "JSON", [SchemaReference("address.json", "address-json", 1)])
    data = JSONSerializer(schema, registry, conf={"subject.name.strategy": record_subject_name_strategy})(order, context)
    read = JSONDeserializer(None, schema_registry_client=SchemaRegistryClient({"url": url}))
    check("JSON Schema with a reference", read(data, context), order)

    # The serializer registers the imported file itself. The name of its subject is the path of the file.
    string = {"name": "city", "number": 1, "type": "TYPE_STRING", "label": "LABEL_OPTIONAL"}
    address = {"name": "address", "number": 1, "type": "TYPE_MESSAGE", "typeName": ".refs.Address", "label": "LABEL_OPTIONAL"}
    pool = descriptor_pool.Default()
    for file in (
        {"name": "refs/address.proto", "package": "refs", "messageType": [{"name": "Address", "field": [string]}]},
        {
            "name": "refs/order.proto",
            "package": "refs",
            "dependency": ["refs/address.proto"],
            "messageType": [{"name": "Order", "field": [address]}],
        },
    ):
        pool.Add(json_format.ParseDict(file | {"syntax": "proto3"}, descriptor_pb2.FileDescriptorProto()))
    order_class = message_factory.GetMessageClass(pool.FindMessageTypeByName("refs.Order"))
    message = json_format.ParseDict(order, order_class())
    data = ProtobufSerializer(order_class, registry)(message, context)
    read = ProtobufDeserializer(order_class, {}, SchemaRegistryClient({"url": url}))
    check("Protobuf with an import", read(data, context), message)
    registered = registry.get_latest_version("references-value").schema
    check("the reference of an import", registered.references, [SchemaReference("refs/address.proto", "refs/address.proto", 1)])


def check_serializers(registry):
    """Checks the settings of a serializer that decide which schema it uses."""
    context = SerializationContext("settings", MessageField.VALUE)
    text = avro("Order", ID).schema_str
    careful = AvroSerializer(registry, text, conf={"auto.register.schemas": False})
    check_refused("write with an unknown schema", 40401, careful, {"id": 1}, context)
    AvroSerializer(registry, text)({"id": 1}, context)
    registry.register_schema("settings-value", avro("Order", ID, NOTE))
    conf = {"auto.register.schemas": False, "use.latest.version": True}
    data = AvroSerializer(registry, text, conf=conf)({"id": 1, "note": "x"}, context)
    check("write with the latest schema", AvroDeserializer(registry)(data, context), {"id": 1, "note": "x"})
    read_old = AvroDeserializer(registry, text)
    check("read with an older schema", read_old(data, context), {"id": 1})


def check_contexts(url):
    lab = SchemaRegistryClient({"url": url + "/contexts/.lab"})
    check("register in a context", lab.register_schema("orders", avro("Lab", ID)), 1)
    check("subjects of a context", lab.get_subjects(), [":.lab:orders"])
    check("get_contexts", SchemaRegistryClient({"url": url}).get_contexts(), [".", ".lab"])
    context = SerializationContext("in-lab", MessageField.VALUE)
    data = AvroSerializer(lab, avro("Lab", ID, NOTE).schema_str)({"id": 5, "note": None}, context)
    check("the id in a context", data[:5], bytes([0, 0, 0, 0, 2]))
    reader = SchemaRegistryClient({"url": url + "/contexts/.lab"})
    check("read in a context", AvroDeserializer(reader)(data, context), {"id": 5, "note": None})


def main():
    url = sys.argv[1]
    registry = SchemaRegistryClient({"url": url})
    check_versions(registry)
    check_settings(registry)
    check_deletion(registry)
    check_normalization(registry)
    check_references(registry, url)
    check_serializers(registry)
    check_contexts(url)
    if wrong:
        raise SystemExit("\n".join(wrong))


main()
