"""Asks the registry and Apache Avro's checker about generated pairs of schemas. Prints how often both say yes, and no."""

import http.client
import json
import sys

import avro.schema
from avro.compatibility import ReaderWriterCompatibilityChecker, SchemaCompatibilityType

from avro_pairs import writers_with_readers

connection = http.client.HTTPConnection(sys.argv[1].removeprefix("http://"))


def post(path, schema):
    connection.request("POST", path, json.dumps({"schema": schema}))
    response = connection.getresponse()
    answer = json.load(response)
    assert response.status == 200, (answer, schema)
    return answer


counts = {True: 0, False: 0}
for seed, (writer, readers) in enumerate(writers_with_readers()):
    post(f"/subjects/w{seed}/versions", writer)
    for reader in readers:
        theirs = ReaderWriterCompatibilityChecker().get_compatibility(avro.schema.parse(reader), avro.schema.parse(writer))
        expected = theirs.compatibility is SchemaCompatibilityType.compatible
        ours = post(f"/compatibility/subjects/w{seed}/versions/1?verbose=true", reader)
        assert ours["is_compatible"] == expected, f"{ours}\nAvro: {theirs.messages}\nreader {reader}\nwriter {writer}"
        counts[expected] += 1
print(counts[True], counts[False])
