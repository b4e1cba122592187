"""Checks the records that it is given, and prints the same order as Python's serializers write it."""

import json
import sys
from datetime import datetime, timezone

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format
from google.protobuf.timestamp_pb2 import Timestamp

registry = SchemaRegistryClient({"url": sys.argv[1]})
given = json.loads(sys.argv[2])

AVRO = json.dumps({"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": "long"},
    {"name": "note", "type": ["null", "string"]},
    {"name": "sizes", "type": {"type": "array", "items": "long"}},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}},
]})
JSON = json.dumps({"type": "object", "title": "Order", "properties": {
    "id": {"type": "integer"},
    "note": {"type": ["null", "string"]},
    "sizes": {"type": "array", "items": {"type": "integer"}},
    "at": {"type": "integer"},
}})
# Order is the second message, so that its index is not the short one.
PROTOBUF = """
name: "order.proto" package: "python" syntax: "proto3" dependency: "google/protobuf/timestamp.proto"
message_type { name: "Other" }
message_type {
  name: "Order"
  field { name: "id" number: 1 type: TYPE_INT64 label: LABEL_OPTIONAL }
  field { name: "note" number: 2 type: TYPE_STRING label: LABEL_OPTIONAL }
  field { name: "sizes" number: 3 type: TYPE_INT64 label: LABEL_REPEATED }
  field { name: "at" number: 4 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" label: LABEL_OPTIONAL }
}
"""
file = text_format.Parse(PROTOBUF, descriptor_pb2.FileDescriptorProto())
file = descriptor_pool.Default().AddSerializedFile(file.SerializeToString())
Order = message_factory.GetMessageClass(file.message_types_by_name["Order"])

order = {"id": -7, "note": "\u010daj", "sizes": [300]}
formats = {
    "Avro": (
        {**order, "at": datetime(2023, 11, 14, 22, 13, 20, 123000, timezone.utc)},
        AvroDeserializer(registry),
        lambda conf: AvroSerializer(registry, AVRO, conf=conf),
    ),
    "JsonSchema": (
        {**order, "at": 1700000000123},
        JSONDeserializer(None, schema_registry_client=registry),
        lambda conf: JSONSerializer(JSON, registry, conf=conf),
    ),
    "Protobuf": (
        Order(**order, at=Timestamp(seconds=1700000000, nanos=123000000)),
        ProtobufDeserializer(Order, schema_registry_client=registry),
        lambda conf: ProtobufSerializer(Order, registry, conf),
    ),
}


def id_into_header(payload, context, schema_id):
    context.headers.append(("__value_schema_id", schema_id.id_to_bytes()))
    return payload


written = []
for name, (value, deserializer, serializer) in formats.items():
    read = deserializer(bytes(given[name]), SerializationContext(name, MessageField.VALUE))
    assert read == value, (name, read)
    for conf in [{}, {"schema.id.serializer": id_into_header}]:
        context = SerializationContext(f"python-{name}", MessageField.VALUE, [])
        record = {"format": name, "value": list(serializer(conf)(value, context))}
        record.update(("header", list(header)) for _, header in context.headers)
        written.append(record)
print(json.dumps(written))
