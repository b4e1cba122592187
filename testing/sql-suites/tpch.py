#!/usr/bin/env python3
"""Compares the 22 TPC-H queries, as views over change data, with PostgreSQL's results.

The suite starts PostgreSQL and `vltava up`, modifies the database, and kills Vltava with SIGKILL
while the changes flow. It exits with 0 only if each view then equals its query and is not empty.
Numbers must have the same digits and the same scale.

The data and the queries come from DuckDB's extension, whose version must be that of DuckDB:

    pip install duckdb==1.5.5 duckdb-extension-tpch==1.5.5 'psycopg[binary]' confluent-kafka
"""

import argparse
import json
import random
import re
import shutil
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from decimal import Decimal
from pathlib import Path

import psycopg
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

from tpch_database import PRIMARY_KEYS, Connection, Workload, load
from tpch_servers import Vltava, postgres

PARTITIONS = 3
SECONDS_PER_TRANSACTION = 0.02
# Correct views must stay unchanged for this long, so that a late wrong update is not missed.
SETTLE_SECONDS = 10
# A wait fails when no view has changed for this long.
STALL_SECONDS = 90

# Pairs of a column's name and the `repr` of its value, which distinguishes 1.5 from 1.50.
Row = tuple[tuple[str, str], ...]


def parse_row(text: str | bytes) -> Row:
    return tuple(
        (name, repr(value)) for name, value in json.loads(text, parse_float=Decimal).items()
    )


@dataclass
class Expected:
    """The valid results of a query. There are several if its `LIMIT` cuts through tied rows."""

    required: Counter[Row]
    allowed: Counter[Row]
    size: int

    def accepts(self, rows: Counter[Row]) -> bool:
        return self.required <= rows <= self.allowed and rows.total() == self.size

    def is_empty(self) -> bool:
        """An aggregate of no rows is a row of nulls, which also counts as empty."""
        return all(value == "None" for row in self.allowed for _, value in row)


def evaluate(connection: Connection, query: str) -> Expected:
    def rows(text: str) -> Counter[Row]:
        result = connection.execute(f"SELECT row_to_json(q)::text FROM ({text}) q")
        return Counter(parse_row(row) for (row,) in result)

    limit = re.search(r"LIMIT (\d+)$", query)
    if limit is None:
        result = rows(query)
        return Expected(result, result, result.total())

    def first_with_ties(count: int) -> Counter[Row]:
        return rows(f"{query[: limit.start()]} FETCH FIRST {count} ROWS WITH TIES")

    count = size = int(limit[1])
    required = allowed = first_with_ties(count)
    while required.total() > size:
        count -= 1
        required = first_with_ties(count)
    return Expected(required, allowed, min(size, allowed.total()))


def manifest(queries: dict[str, str], database_port: int) -> str:
    def resource(kind: str, name: str, spec: dict[str, object]) -> str:
        parent = {"Cluster": {}, "Connector": {"connectRef": {"name": "tpch"}}}.get(
            kind, {"clusterRef": {"name": "tpch"}}
        )
        metadata = {"name": name}
        return json.dumps(
            {
                "apiVersion": "vltava.dev/v1alpha1",
                "kind": kind,
                "metadata": metadata,
                "spec": parent | spec,
            }
        )

    registry = "http://tpch-registry:8081"
    capture = {
        "database.hostname": "127.0.0.1",
        "database.port": database_port,
        "database.dbname": "postgres",
        "database.user": "postgres",
        "topic.prefix": "tpch",
        "key.converter": "io.confluent.connect.avro.AvroConverter",
        "key.converter.schema.registry.url": registry,
        "value.converter": "io.confluent.connect.avro.AvroConverter",
        "value.converter.schema.registry.url": registry,
    }
    tables = [*PRIMARY_KEYS, "progress"]
    views = queries | {"applied": "SELECT id, transactions FROM progress"}
    inputs = [f"CREATE TABLE {table} WITH (topic = 'tpch.public.{table}');" for table in tables]
    outputs = [
        f"CREATE MATERIALIZED VIEW {name} WITH (format = 'json') AS\n{text};"
        for name, text in views.items()
    ]
    topics = [*views, *(f"tpch.public.{table}" for table in tables)]
    topic: dict[str, object] = {"partitions": PARTITIONS, "config": {"cleanup.policy": "compact"}}
    connector = "io.debezium.connector.postgresql.PostgresConnector"
    app: dict[str, object] = {
        "schemaRegistry": {"url": registry},
        "processing": {
            "errors": dict.fromkeys(["deserialization", "processing", "production"], "stop")
        },
    }
    resources = [
        resource("Cluster", "tpch", {"brokers": {"replicas": 1, "storage": {"size": "10Gi"}}}),
        resource("SchemaRegistry", "tpch", {}),
        resource("Connect", "tpch", {}),
        *(resource("Topic", name, topic) for name in topics),
        resource("Connector", "tpch", {"class": connector, "config": capture}),
        resource("StreamsApp", "tpch", app | {"sql": "\n".join(inputs + outputs)}),
    ]
    return "\n---\n".join(resources)


class Views:
    """The rows of the views, as one `read_committed` consumer sees them through all restarts."""

    def __init__(self, vltava: Vltava, names: list[str]) -> None:
        self.vltava = vltava
        self.by_key: dict[str, dict[bytes | None, Row]] = {name: {} for name in [*names, "applied"]}
        self.records: Counter[str] = Counter()
        self.changed_at = dict.fromkeys(self.by_key, time.monotonic())
        self.consumer = Consumer(
            {
                "bootstrap.servers": vltava.bootstrap,
                "group.id": "tpch-reader",
                "isolation.level": "read_committed",
                "enable.auto.commit": False,
                "auto.offset.reset": "error",
                "reconnect.backoff.max.ms": 500,
                "topic.metadata.refresh.interval.ms": 1000,
                "log_level": 0,
            }
        )
        self.consumer.assign(
            [
                TopicPartition(name, index, OFFSET_BEGINNING)
                for name in self.by_key
                for index in range(PARTITIONS)
            ]
        )

    def poll(self, seconds: float) -> None:
        self.vltava.check_running()
        for record in self.consumer.consume(10_000, seconds):
            if record.error():
                raise RuntimeError(f"cannot read {record.topic()}: {record.error()}")
            name = str(record.topic())
            value = record.value()
            if value is None:
                self.by_key[name].pop(record.key(), None)
            else:
                self.by_key[name][record.key()] = parse_row(value)
            self.records[name] += 1
            self.changed_at[name] = time.monotonic()

    def rows(self, name: str) -> Counter[Row]:
        return Counter(self.by_key[name].values())

    def applied_transactions(self) -> int:
        return max((int(dict(row)["transactions"]) for row in self.rows("applied")), default=0)

    def idle_seconds(self) -> float:
        return time.monotonic() - max(self.changed_at.values())


def modify_and_kill(
    workload: Workload, vltava: Vltava, views: Views, kills: int, seed: int
) -> None:
    """Modifies the database without a pause. Each process writes results before it is killed."""
    delays = random.Random(seed)

    def modify_until(is_done: Callable[[], bool]) -> None:
        while not is_done():
            if views.idle_seconds() > STALL_SECONDS:
                raise RuntimeError(f"the views have stopped changing; see {vltava.log}")
            workload.commit_next()
            views.poll(SECONDS_PER_TRANSACTION)

    for remaining in range(kills, -1, -1):
        started = time.monotonic()
        before_start = workload.transactions
        modify_until(lambda: views.applied_transactions() > before_start)
        resumed = time.monotonic()
        deadline = resumed + delays.uniform(2, 15)
        modify_until(lambda: time.monotonic() > deadline)
        print(
            f"{'kill' if remaining else 'last change'} at transaction {workload.transactions}: "
            f"{views.records.total()} view records, first new result after {resumed - started:.1f} s",
            flush=True,
        )
        if remaining:
            vltava.kill()
            vltava.start()


def compare(expected: dict[str, Expected], views: Views, transactions: int) -> bool:
    """Waits until the views have settled, and prints how each compares with its query."""
    while views.idle_seconds() < STALL_SECONDS:
        views.poll(0.2)
        if (
            views.idle_seconds() > SETTLE_SECONDS
            and views.applied_transactions() == transactions
            and all(result.accepts(views.rows(name)) for name, result in expected.items())
        ):
            break

    passed = 0
    print("view   rows  records  result")
    for name, result in expected.items():
        rows = views.rows(name)
        outcome = (
            "DIFFERENT" if not result.accepts(rows) else "EMPTY" if result.is_empty() else "equal"
        )
        print(f"{name:4} {rows.total():6} {views.records[name]:8}  {outcome}")
        for label, difference in (
            ("missing", result.required - rows),
            ("unexpected", rows - result.allowed),
        ):
            for row in list(difference)[:3]:
                print(f"  {label}: {dict(row)}")
        passed += outcome == "equal"
    print(f"{passed} of {len(expected)} views are equal and not empty")
    print(f"{views.applied_transactions()} of {transactions} transactions were applied")
    return passed == len(expected) and views.applied_transactions() == transactions


def run(options: argparse.Namespace, directory: Path) -> bool:
    with ExitStack() as stack:
        port = stack.enter_context(postgres(options.postgres, directory / "postgres"))
        connection = stack.enter_context(
            psycopg.connect(host="127.0.0.1", port=port, user="postgres", autocommit=True)
        )
        queries = load(connection, options.scale, directory)
        if options.view:
            queries = {name: queries[name] for name in options.view}
        workload = Workload(connection, options.seed)

        vltava = Vltava(options.vltava, directory)
        vltava.manifest.write_text(manifest(queries, port))
        started = time.monotonic()
        vltava.start()
        stack.callback(vltava.kill)
        views = Views(vltava, list(queries))
        stack.callback(views.consumer.close)

        modify_and_kill(workload, vltava, views, options.kills, options.seed)
        stopped = time.monotonic()
        expected = {name: evaluate(connection, query) for name, query in queries.items()}
        passed = compare(expected, views, workload.transactions)

    caught_up = max(views.changed_at.values())
    print(
        f"scale {options.scale}, seed {options.seed}, {workload.changed_rows} changed rows, {options.kills} kills"
    )
    print(
        f"{stopped - started:.0f} s of changes, and at most {caught_up - stopped:.0f} s to catch up"
    )
    print(
        f"vltava used {vltava.cpu_seconds:.0f} CPU seconds and at most {vltava.peak_kib // 1024} MiB"
    )
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--vltava", type=Path, required=True, help="binary with the features sql, cdc and registry"
    )
    parser.add_argument(
        "--postgres", type=Path, default="/usr/lib/postgresql/15/bin", help="directory of initdb"
    )
    parser.add_argument("--scale", type=float, default=0.01, help="TPC-H scale factor")
    parser.add_argument(
        "--seed", type=int, default=1, help="seed of the transactions and the delays before kills"
    )
    parser.add_argument("--kills", type=int, default=3, help="number of SIGKILLs")
    parser.add_argument(
        "--view", action="append", help="run only this view, such as q7; may be repeated"
    )
    options = parser.parse_args()

    directory = Path(tempfile.mkdtemp(prefix="tpch-"))
    directory.chmod(0o755)
    print(f"logs and data are in {directory}, which is deleted if the suite passes", flush=True)
    if not run(options, directory):
        return 1
    shutil.rmtree(directory)
    return 0


if __name__ == "__main__":
    sys.exit(main())
