"""Runs an app with the `vltava` binary.

`vltava app test` commits after each record, so the views pass through every intermediate state.
An input that is too long for a test goes through a broker, with `vltava up`.
"""

import functools
import json
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

from risingwave_app import CSV, App, Record, materialize
from risingwave_postgres import Contents

MAX_TEST_INPUTS = 1024
PARTITIONS = 2
TIMEOUT_SECONDS = 300
CLUSTER = {"clusterRef": {"name": "suite"}}

LITERAL = r'null|"(?:[^"\\]|\\.)*"'
RECORD = re.compile(rf" +(\S+), record \d+: got ({LITERAL}) = ({LITERAL}), which was not expected")
SUMMARY = re.compile(r"  [01] passed, [01] failed")
LOCATION = re.compile(r"^error: \S+ | \(line \d+, column \d+ of the SQL\)", re.MULTILINE)


class Rejected(Exception):
    """The planner rejected the SQL."""


class Failed(Exception):
    """A row failed, or the app did not finish."""


@functools.cache
def run(vltava: Path, app: App) -> Contents:
    """Returns the final rows of each output topic. Raises `Rejected` or `Failed`."""
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        errors = dict.fromkeys(["deserialization", "processing", "production"], "stop")
        spec = {**CLUSTER, "sql": app.sql, "processing": {"errors": errors}}
        manifest = _write(directory / "app.yaml", _resource("StreamsApp", "suite", spec))
        check = _execute(vltava, "app", "check", manifest)
        if check.returncode == 1:
            raise Rejected(LOCATION.sub("", check.stderr.strip()))
        if len(app.records) <= MAX_TEST_INPUTS:
            return materialize(_run_test(vltava, app, directory))
        return materialize(_run_up(vltava, app, manifest))


def _run_test(vltava: Path, app: App, directory: Path) -> Iterator[Record]:
    """Runs a test that expects no output, so that the command prints every record."""
    sql = app.sql
    records = app.records
    if not records:
        # A test needs an input, so it gets one that the views do not read.
        sql += f"\n; CREATE SOURCE unrelated (id int) {CSV}"
        sql += f"; CREATE SINK copied FROM unrelated {CSV}"
        records = (Record("unrelated", None, "1"),)
    inputs = [{"from": it.topic, "key": it.key, "value": it.value} for it in records]
    spec = {**CLUSTER, "sql": sql, "tests": [{"name": "replay", "input": inputs}]}
    manifest = _write(directory / "test.yaml", _resource("StreamsApp", "suite", spec))
    test = _execute(vltava, "app", "test", manifest)
    lines = test.stdout.splitlines()
    if not lines or not SUMMARY.fullmatch(lines[-1]):
        raise Failed(f"exit code {test.returncode}: {test.stderr.strip()}")
    for line in lines[2:-1]:
        record = RECORD.fullmatch(line)
        if record is None:
            raise Failed(line.strip())
        if record[1] in app.output_topics:
            yield Record(record[1], json.loads(record[2]), json.loads(record[3]))


def _run_up(vltava: Path, app: App, manifest: Path) -> list[Record]:
    """Produces the input, processes all of it with `--once`, and consumes the output."""
    resources = [_resource("Cluster", "suite", {"brokers": {"replicas": 1}})]
    for number, topic in enumerate(app.input_topics + app.output_topics):
        spec = {**CLUSTER, "topicName": topic, "partitions": PARTITIONS}
        resources.append(_resource("Topic", f"topic-{number}", spec))
    cluster = _write(manifest.with_name("cluster.yaml"), *resources)
    data = manifest.with_name("data")
    up = [str(vltava), "up", "--no-console", "--no-sql", f"--data-dir={data}", f"--file={cluster}"]
    with _broker(up) as address:
        _produce(address, app.records)
    up.append(f"--file={manifest}")
    once = _execute(*up, "--kafka-port=0", "--once")
    if once.returncode != 0:
        raise Failed(once.stderr.strip())
    with _broker(up) as address:
        return list(_consume(address, app.output_topics))


@contextmanager
def _broker(up: list[str]) -> Iterator[str]:
    """Runs `vltava up`, and yields its address once it accepts connections."""
    with socket.create_server(("127.0.0.1", 0)) as unused:
        host, port = unused.getsockname()
    command = [*up, f"--kafka-port={port}"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            while not _is_listening(host, port):
                if process.poll() is not None:
                    raise Failed(f"vltava up exited with code {process.returncode}")
                time.sleep(0.05)
            yield f"{host}:{port}"
        finally:
            process.terminate()


def _is_listening(host: str, port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


def _produce(address: str, records: tuple[Record, ...]) -> None:
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "log_level": 3})
    results: list[object] = []
    for record in records:
        producer.produce(
            record.topic, record.value, record.key, on_delivery=lambda it, _: results.append(it)
        )
    producer.flush(TIMEOUT_SECONDS)
    if results.count(None) != len(records):
        raise Failed(f"only {results.count(None)} of {len(records)} records were produced")


def _consume(address: str, topics: tuple[str, ...]) -> Iterator[Record]:
    config = {
        "bootstrap.servers": address,
        "group.id": "suite",
        "enable.auto.commit": False,
        "enable.partition.eof": True,
        "isolation.level": "read_committed",
    }
    unfinished = {(topic, partition) for topic in topics for partition in range(PARTITIONS)}
    with closing(Consumer(config)) as consumer:
        consumer.assign([TopicPartition(*partition, OFFSET_BEGINNING) for partition in unfinished])
        while unfinished:
            message = consumer.poll(TIMEOUT_SECONDS)
            if message is None:
                raise Failed("timeout while consuming the output")
            topic = message.topic() or ""
            error = message.error()
            if error is None:
                yield Record(topic, _decode(message.key()), _decode(message.value()))
            elif error.code() == KafkaError._PARTITION_EOF:
                unfinished -= {(topic, message.partition())}
            else:
                raise Failed(str(error))


def _decode(data: bytes | None) -> str | None:
    return None if data is None else data.decode()


def _execute(*command: str | Path) -> subprocess.CompletedProcess[str]:
    try:
        return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired as error:
        raise Failed("timeout") from error


def _resource(kind: str, name: str, spec: Mapping[str, object]) -> str:
    resource = {"apiVersion": "vltava.dev/v1alpha1", "kind": kind, "metadata": {"name": name}}
    return json.dumps({**resource, "spec": spec}, ensure_ascii=False)


def _write(path: Path, *resources: str) -> Path:
    path.write_text("\n---\n".join(resources))
    return path
