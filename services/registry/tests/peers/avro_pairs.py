"""Generates Avro schemas, each with readers that differ from it a little."""

import json
import random

WRITERS, READERS_OF_EACH = 100, 8
DEFAULTS = {"null": None, "boolean": True, "int": 1, "long": 1, "float": 1.5, "double": 1.5, "bytes": "", "string": ""}


class Generator:
    """Makes the same schema for the same seed, but for the choices that `changes` makes differently."""

    def __init__(self, seed, changes=None):
        self.same, self.changes = random.Random(seed), changes
        self.count, self.names = 0, []

    def vary(self, choices, usual=None):
        usual = self.same.choice(choices) if usual is None else usual
        return self.changes.choice(choices) if self.changes and self.changes.random() < 0.12 else usual

    def named(self, kind):
        self.count += 1
        old, new = f"N{self.count}", f"Renamed{self.count}"
        naming = self.vary([{"name": new}, {"name": new, "aliases": [old]}], {"name": old})
        self.names.append(naming["name"])
        return {"type": kind, **naming}

    def record(self, depth):
        record = {**self.named("record"), "fields": []}
        for name in "abc"[: self.same.randint(1, 3)]:
            naming = self.vary([{"name": name * 2}, {"name": name * 2, "aliases": [name]}], {"name": name})
            field = {**naming, "type": self.type(depth - 1)}
            if self.vary([True, False]) and isinstance(field["type"], str) and field["type"] in DEFAULTS:
                field["default"] = DEFAULTS[field["type"]]
            record["fields"].append(field)
        return record

    def type(self, depth):
        kind = self.same.choice(["primitive", "primitive", "enum", "fixed", "name"] + ["record", "array", "map", "union"] * (depth > 0))
        if kind == "record":
            return self.record(depth)
        if kind == "enum":
            return {**self.named(kind), "symbols": list(self.vary(["A", "AB", "ABC"])), **self.vary([{}, {"default": "A"}])}
        if kind == "fixed":
            return {**self.named(kind), "size": self.vary([1, 2])}
        if kind in ("array", "map"):
            return {"type": kind, "items" if kind == "array" else "values": self.type(depth - 1)}
        if kind == "name":
            return ["null", self.names[self.vary(range(len(self.names)))]]
        if kind == "union":
            return [*self.vary([[], ["null"], ["int", "string"], ["null", "double"]]), self.record(depth)]
        primitive = self.vary(list(DEFAULTS))
        return self.vary([primitive, [primitive], sorted({"null", primitive})])


def writers_with_readers():
    for seed in range(WRITERS):
        readers = [Generator(seed, random.Random(f"{seed} {change}")) for change in range(READERS_OF_EACH)]
        yield json.dumps(Generator(seed).record(3)), [json.dumps(reader.record(3)) for reader in readers]
