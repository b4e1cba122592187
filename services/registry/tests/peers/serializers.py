"""Writes and reads records of each format. Each reader has a separate client, which forces a registry lookup."""

import json
import sys

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format


def client():
    return SchemaRegistryClient({"url": sys.argv[1]})


def topic(name):
    return SerializationContext(name, MessageField.VALUE)


def user(*more):
    fields = [{"name": "name", "type": "string"}, *more]
    return json.dumps({"type": "record", "name": "User", "namespace": "shop", "fields": fields})


def avro():
    users = topic("users")
    old = AvroSerializer(client(), user())({"name": "Ája"}, users)
    assert old[:5] == b"\0\0\0\0\1", old
    assert AvroDeserializer(client())(old, users) == {"name": "Ája"}

    with_age = user({"name": "age", "type": ["null", "int"], "default": None})
    new = AvroSerializer(client(), with_age)({"name": "Bo", "age": 3}, users)
    assert AvroDeserializer(client(), with_age)(old, users) == {"name": "Ája", "age": None}
    for conf in [{}, {"use.latest.version": True}]:
        writer = AvroSerializer(client(), with_age, conf={"auto.register.schemas": False, **conf})
        assert writer({"name": "Bo", "age": 3}, users) == new

    try:
        AvroSerializer(client(), user({"name": "id", "type": "long"}))({"name": "", "id": 1}, users)
        raise AssertionError("a field without a default was accepted")
    except SchemaRegistryError as error:
        assert error.http_status_code == 409 and "/fields/1" in error.error_message, error

    order = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "by", "type": "shop.User"}]})
    schema = Schema(order, "AVRO", [SchemaReference("shop.User", "users-value", 1)])
    written = AvroSerializer(client(), schema)({"by": {"name": "Cy"}}, topic("orders"))
    assert AvroDeserializer(client())(written, topic("orders")) == {"by": {"name": "Cy"}}


def json_schema():
    schema = json.dumps({"title": "Point", "type": "object", "properties": {"x": {"type": "integer"}}})
    written = JSONSerializer(schema, client())({"x": 1}, topic("points"))
    assert JSONDeserializer(None, schema_registry_client=client())(written, topic("points")) == {"x": 1}


def protobuf():
    pool = descriptor_pool.DescriptorPool()
    for file in [
        """name: "item.proto" package: "shop" syntax: "proto3" message_type { name: "Item"
           field { name: "unit_price" number: 1 type: TYPE_SINT64 label: LABEL_OPTIONAL } }""",
        """name: "cart.proto" package: "shop" syntax: "proto3" dependency: "item.proto"
           message_type { name: "Other" } message_type { name: "Cart"
           field { name: "items" number: 1 type: TYPE_MESSAGE type_name: ".shop.Item" label: LABEL_REPEATED } }""",
    ]:
        pool.Add(text_format.Parse(file, descriptor_pb2.FileDescriptorProto()))
    cart_class = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Cart"))
    cart = cart_class(items=[{"unit_price": -5}])
    written = ProtobufSerializer(cart_class, client())(cart, topic("carts"))
    assert ProtobufSerializer(cart_class, client(), {"auto.register.schemas": False})(cart, topic("carts")) == written
    assert ProtobufDeserializer(cart_class, {}, client())(written, topic("carts")) == cart
    assert "repeated .shop.Item items = 1;" in client().get_latest_version("carts-value").schema.schema_str


def administration():
    registry = client()
    assert registry.get_versions("users-value") == [1, 2]
    assert registry.test_compatibility("users-value", Schema(user(), "AVRO"))
    registry.set_compatibility("users-value", "FULL")
    assert registry.get_compatibility("users-value") == "FULL"
    assert registry.delete_subject("points-value") == [1]
    assert "points-value" not in registry.get_subjects()


for name, check in [("avro", avro), ("json", json_schema), ("protobuf", protobuf), ("administration", administration)]:
    check()
    print(name)
