"""Schemas of which each is compared with every other one of its format. Avro's pairs are generated: see avro_pairs.py."""

import json

STRING, INTEGER = {"type": "string"}, {"type": "integer"}


def having(properties, **more):
    return {"type": "object", "properties": properties, **more}


JSON_SCHEMAS = [
    STRING,
    {**STRING, "maxLength": 2},
    {**STRING, "minLength": 2},
    {**STRING, "pattern": "^a"},
    {**STRING, "enum": ["a"]},
    {**STRING, "enum": ["a", "b"]},
    {"type": ["string", "null"]},
    INTEGER,
    {**INTEGER, "maximum": 2},
    {**INTEGER, "multipleOf": 2},
    {**INTEGER, "multipleOf": 4},
    {"type": "number"},
    {"type": "array", "items": STRING},
    {"type": "array", "items": INTEGER},
    {"type": "array", "items": STRING, "maxItems": 1},
    {"type": "array", "items": STRING, "uniqueItems": True},
    having({"a": STRING}),
    having({"a": INTEGER}),
    having({"a": STRING}, required=["a"]),
    having({"a": STRING, "b": INTEGER}),
    having({"a": STRING}, additionalProperties=False),
    having({"a": STRING}, additionalProperties=INTEGER),
    having({"a": STRING, "b": INTEGER}, additionalProperties=False),
    having({"a": STRING, "b": INTEGER}, additionalProperties=False, required=["b"]),
]

# The first field of a message.
PROTOBUF_TYPES = ["int32", "int64", "bool", "E", "sint32", "sint64", "fixed32", "sfixed32", "float", "double", "string", "bytes", "A", "B"]
PROTOBUF_FIELDS = [f"{name} a = 1;" for name in PROTOBUF_TYPES] + ["", "int32 b = 1;", "int32 a = 2;", "reserved 1;"]


def protobuf(field):
    return f'syntax = "proto3"; message M {{ {field} string z = 9; }} message A {{ int32 x = 1; }} message B {{ string y = 1; }} enum E {{ X = 0; }}'


def each_with_the_others(texts):
    return [(writer, [reader for reader in texts if reader != writer]) for writer in texts]


JSON_PAIRS = each_with_the_others([json.dumps({"$schema": "http://json-schema.org/draft-07/schema#", **s}) for s in JSON_SCHEMAS])
PROTOBUF_PAIRS = each_with_the_others([protobuf(field) for field in PROTOBUF_FIELDS])
