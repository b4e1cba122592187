"""The rules in which Apicurio differs. Each function names the rule that explains our other result on a pair, or returns None."""

import json
import re

import avro.schema
from avro.compatibility import ReaderWriterCompatibilityChecker, SchemaCompatibilityType

# From "Updating A Message Type" in Protobuf's language guide. E is an enum.
SAME_ENCODING = [{"int32", "int64", "bool", "E"}, {"sint32", "sint64"}, {"fixed32", "sfixed32"}, {"string", "bytes"}]


def avro_rule(reader, writer, we_accept):
    """A rule explains a difference if Apache Avro accepts the pair once the reader is changed to satisfy that rule."""

    def with_aliases(part):
        return {**part, "aliases": sorted(set(re.findall(r"N\d+", writer)))} if part.get("type") == "record" else part

    def with_default(part):
        return {**part, "default": "A"} if part.get("type") == "enum" else part

    def accepts(change):
        changed = avro.schema.parse(json.dumps(json.loads(reader, object_hook=change)))
        result = ReaderWriterCompatibilityChecker().get_compatibility(changed, avro.schema.parse(writer))
        return result.compatibility is SchemaCompatibilityType.compatible

    rules = [(with_aliases, "a record has another name and no alias"), (with_default, "an enum lacks a symbol and has no default")]
    return None if we_accept else next((rule for change, rule in rules if accepts(change)), None)


def json_rule(reader, writer, we_accept):
    read, written = json.loads(reader)["type"], json.loads(writer)["type"]
    return "a type becomes a list that contains it" if we_accept and isinstance(read, list) and written in read else None


def protobuf_rule(reader, writer, we_accept):
    read, written = (re.search(r"message M \{ (?P<type>\w+) (?P<name>\w+) = (?P<number>\d+);", text) for text in (reader, writer))
    if not we_accept:
        return None
    if "reserved" in writer:
        return "a number is no longer reserved"
    if not written:
        return None
    if not read or read["number"] != written["number"]:
        return "a field's number is removed"
    if any({read["type"], written["type"]} <= types for types in SAME_ENCODING):
        return "a field is renamed" if read["name"] != written["name"] else "a field gets another type of the same encoding"
    return None
