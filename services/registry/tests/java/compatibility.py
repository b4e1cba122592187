"""Asks the registry and Apicurio about pairs of schemas under BACKWARD. Prints how often they agree, and differ by each known rule.

Avro results must also be those of Confluent's own checker.
"""

import collections
import http.client
import json
import os
import subprocess
import sys
import urllib.parse

from avro_pairs import writers_with_readers
from differences import avro_rule, json_rule, protobuf_rule
from pairs import JSON_PAIRS, PROTOBUF_PAIRS


class Registry:
    def __init__(self, url):
        url = urllib.parse.urlparse(url)
        self.connection, self.prefix = http.client.HTTPConnection(url.netloc, timeout=120), url.path

    def send(self, method, path, body):
        self.connection.request(method, self.prefix + path, json.dumps(body), {"Content-Type": "application/vnd.schemaregistry.v1+json"})
        response = self.connection.getresponse()
        answer = response.read()
        assert response.status == 200, (self.prefix + path, body, answer)
        return json.loads(answer)

    def check(self, subject, schema_type, writer, readers):
        self.send("POST", f"/subjects/{subject}/versions", {"schemaType": schema_type, "schema": writer})
        self.send("PUT", f"/config/{subject}", {"compatibility": "BACKWARD"})
        path = f"/compatibility/subjects/{subject}/versions/latest"
        return [self.send("POST", path, {"schemaType": schema_type, "schema": reader})["is_compatible"] for reader in readers]


def confluent_results(pairs):
    """Returns the results of Confluent's Java checker on pairs of Avro schemas."""
    source = os.path.join(os.path.dirname(__file__), "ConfluentCompatibility.java")
    lines = "".join(f"{reader}\t{writer}\n" for reader, writer in pairs)
    answers = subprocess.check_output(["java", "-cp", os.environ["FLINK_CLASSPATH"], source], input=lines, text=True)
    return [answer == "true" for answer in answers.split()]


registries = [Registry(url) for url in sys.argv[1:]]
counts, unexplained, our_avro_results = collections.Counter(), [], []
for schema_type, pairs, rule_of in [
    ("AVRO", writers_with_readers(), avro_rule),
    ("JSON", JSON_PAIRS, json_rule),
    ("PROTOBUF", PROTOBUF_PAIRS, protobuf_rule),
]:
    for number, (writer, readers) in enumerate(pairs):
        results = [registry.check(f"{schema_type}-{number}", schema_type, writer, readers) for registry in registries]
        for reader, ours, theirs in zip(readers, *results):
            if schema_type == "AVRO":
                our_avro_results.append(((reader, writer), ours))
            if ours == theirs:
                counts[schema_type, "both accept" if ours else "both refuse"] += 1
            elif rule := rule_of(reader, writer, ours):
                counts[schema_type, f"only Apicurio {'accepts' if theirs else 'refuses'}: {rule}"] += 1
            else:
                unexplained.append(f"ours {ours}, Apicurio's {theirs}\n  reader {reader}\n  writer {writer}")
for (pair, ours), confluents in zip(our_avro_results, confluent_results(pair for pair, _ in our_avro_results), strict=True):
    assert ours == confluents, f"ours {ours}, Confluent's {confluents} for the reader and writer {pair}"
assert not unexplained, "\n".join(unexplained)
for (schema_type, outcome), count in sorted(counts.items()):
    print(f"{schema_type:8} {count:4} {outcome}")
