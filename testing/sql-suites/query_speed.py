"""Measures ad-hoc queries against DuckDB and PostgreSQL, and checks that their results are equal.

    query_speed.py --vltava BINARY [--rounds 5] [scan] [time-range] [lookups]

scan        The CPU time of a filtered aggregate over 1 GB of JSON, and of one DuckDB thread on the
            same lines in a file. Also the peak memory for that topic and for a tenth of it.
time-range  The share of a 10 GB topic that the broker sends for a query of one minute.
lookups     The rate of pgbench's key lookups in a view, and in a table of PostgreSQL.

The contenders alternate, after one round that warms them up. Each figure is a median.
"""

import argparse
import csv
import json
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import duckdb
from confluent_kafka import Producer

from large_state import running
from tpch_servers import free_port, postgres

GB = 10**9
PARTITIONS = 4
START_MS = 1_798_761_600_000
DAY_MS = 86_400_000
VIEW_ROWS = 100_000
PGBENCH_SECONDS = 3
COLUMNS = "id bigint, customer bigint, status text, region text, amount bigint, note text"
AGGREGATE = "SELECT region, count(*), sum({amount}) FROM {orders} WHERE {status} = 'failed' GROUP BY 1 ORDER BY 1"
VIEW = """
CREATE SOURCE payments (aid int, amount int);
CREATE MATERIALIZED VIEW accounts AS SELECT aid, sum(amount) AS balance FROM payments GROUP BY aid;
"""
LOOKUP = f"\\set aid random(1, {VIEW_ROWS})\nSELECT balance FROM accounts WHERE aid = :aid;\n"

# A key, a value and a timestamp.
Record = tuple[bytes | None, bytes, int]


@dataclass(frozen=True)
class Setup:
    vltava: str
    postgres: Path
    directory: Path
    bootstrap: str
    admin: str
    rounds: int

    def command(self, *arguments: str) -> list[str]:
        return [self.vltava, *arguments, "--bootstrap", self.bootstrap]

    def produce(self, topic: str, records: Iterable[Record]) -> None:
        create = ["topic", "create", topic, f"--partitions={PARTITIONS}", "--config=retention.ms=-1"]
        subprocess.run(self.command(*create), stdout=subprocess.DEVNULL, check=True)
        producer = Producer({"bootstrap.servers": self.bootstrap, "enable.idempotence": True})
        for index, (key, value, timestamp) in enumerate(records):
            if index % 10_000 == 0:
                producer.flush()
            producer.produce(topic, value, key, timestamp=timestamp)
        producer.flush()

    def query(self, text: str) -> tuple[list[str], float, int]:
        """Returns the lines of a result, the CPU seconds and the peak memory in KiB."""
        command = self.command("sql", "--format=csv", "-c", text)
        # A child's `ru_maxrss` starts at that of its parent, so a small program starts the query.
        result = subprocess.run(
            ["/usr/bin/time", "--format=%U %S %M", *command], capture_output=True, text=True
        )
        if result.returncode != 0:
            sys.exit(result.stderr)
        user, system, peak = result.stderr.split()[-3:]
        rows = [",".join(row) for row in csv.reader(result.stdout.splitlines()[1:])]
        return rows, float(user) + float(system), int(peak)

    def bytes_out(self) -> float:
        with urllib.request.urlopen(f"http://{self.admin}/metrics") as response:
            metrics = response.read().decode()
        return sum(map(float, re.findall(r"^vltava_broker_bytes_out_total (\S+)", metrics, re.M)))

    def compare(self, contenders: dict[str, Callable[[], float]]) -> dict[str, float]:
        rounds = [[measure() for measure in contenders.values()] for _ in range(self.rounds + 1)]
        return dict(zip(contenders, map(statistics.median, zip(*rounds[1:]))))


def write_orders(path: Path) -> None:
    rng = random.Random(1)
    statuses = ["paid"] * 7 + ["open", "sent", "failed"]
    with path.open("w") as file:
        size = index = 0
        while size < GB:
            index += 1
            size += file.write(
                f'{{"id":{index},"customer":{rng.getrandbits(20)},"status":"{rng.choice(statuses)}",'
                f'"region":"region-{rng.getrandbits(4)}","amount":{rng.getrandbits(16)},'
                f'"note":"{rng.randbytes(48).hex()}"}}\n'
            )


def lines(path: Path, size: int) -> Iterator[Record]:
    with path.open("rb") as file:
        for line in file:
            if (size := size - len(line)) < 0:
                return
            yield None, line.rstrip(), START_MS


def scan(setup: Setup) -> None:
    path = setup.directory / "orders.jsonl"
    write_orders(path)
    setup.produce("orders", lines(path, 2 * GB))
    setup.produce("tenth", lines(path, GB // 10))
    database = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
    types = dict(column.split() for column in COLUMNS.split(", "))
    file = f"read_json('{path}', format = 'newline_delimited', columns = {types})"
    results: set[tuple[str, ...]] = set()

    def declared(topic: str) -> str:
        aggregate = AGGREGATE.format(amount="amount", orders=topic, status="status")
        return f"CREATE SOURCE {topic} ({COLUMNS}); {aggregate}"

    def peer() -> float:
        start = time.process_time()
        rows = database.sql(AGGREGATE.format(amount="amount", orders=file, status="status")).fetchall()
        results.add(tuple(",".join(map(str, row)) for row in rows))
        return time.process_time() - start

    def ours(text: str) -> float:
        rows, seconds, _ = setup.query(text)
        results.add(tuple(rows))
        return seconds

    as_jsonb = AGGREGATE.format(
        amount="(_value->>'amount')::bigint",
        orders="(SELECT _value, _value->>'region' AS region FROM orders) o",
        status="_value->>'status'",
    )
    seconds = setup.compare(
        {"DuckDB": peer, "columns": lambda: ours(declared("orders")), "jsonb": lambda: ours(as_jsonb)}
    )
    if len(results) != 1:
        sys.exit(f"the results differ: {results}")
    for name, value in seconds.items():
        print(f"scan, {name}: {value:.2f} CPU seconds, {value / seconds['DuckDB']:.2f} times DuckDB's")
    peaks = setup.compare(
        {"0.1 GB": lambda: setup.query(declared("tenth"))[2], "1 GB": lambda: setup.query(declared("orders"))[2]}
    )
    for name, peak in peaks.items():
        print(f"scan of {name}: {peak / 1024:.0f} MiB of memory")
    path.unlink()


def time_range(setup: Setup) -> None:
    value = json.dumps({"padding": "x" * 9_985}).encode()
    count = 10 * GB // len(value)
    times = [START_MS + index * DAY_MS // count for index in range(count)]
    setup.produce("day", ((None, value, timestamp) for timestamp in times))
    noon = START_MS + DAY_MS // 2
    for name, start, setting in [
        ("the last minute", START_MS + DAY_MS - 60_000, ""),
        ("a minute at noon, with max_disorder", noon, "SET max_disorder = '1 minute';"),
        ("a minute at noon", noon, ""),
    ]:
        before = setup.bytes_out()
        rows, _, _ = setup.query(
            f"{setting} SELECT count(_value) FROM day WHERE _timestamp >= to_timestamp({start // 1000})"
            f" AND _timestamp < to_timestamp({start // 1000 + 60})"
        )
        if rows != [str(sum(start <= timestamp < start + 60_000 for timestamp in times))]:
            sys.exit(f"the count of {name} is wrong: {rows}")
        print(f"{name}: {(setup.bytes_out() - before) / (10 * GB):.2%} of the topic")


def lookups(setup: Setup) -> None:
    rows = ({"aid": aid, "balance": aid * 7} for aid in range(1, VIEW_ROWS + 1))
    records = ((b'{"aid":%d}' % row["aid"], json.dumps(row).encode(), START_MS) for row in rows)
    setup.produce("accounts", records)
    app = {
        "apiVersion": "vltava.dev/v1alpha1",
        "kind": "StreamsApp",
        "metadata": {"name": "accounts"},
        "spec": {"clusterRef": {"name": "demo"}, "sql": VIEW},
    }
    manifest = setup.directory / "app.yaml"
    manifest.write_text(json.dumps(app))
    script = setup.directory / "lookup.sql"
    script.write_text(LOOKUP)

    def client(program: str, port: int, user: str, *arguments: str) -> str:
        url = f"postgresql://{user}@127.0.0.1:{port}/{user}?sslmode=disable"
        return subprocess.check_output([setup.postgres / program, *arguments, url], text=True)

    def rate(port: int, user: str, mode: str, clients: int) -> float:
        options = [f"--protocol={mode}", f"--client={clients}", f"--time={PGBENCH_SECONDS}"]
        report = client("pgbench", port, user, "--no-vacuum", f"--file={script}", *options)
        return float(re.findall(r"^tps = (\S+)", report, re.M)[0])

    with ExitStack() as servers:
        peer = servers.enter_context(postgres(setup.postgres, setup.directory / "postgres"))
        table = f"""CREATE TABLE accounts (aid int PRIMARY KEY, balance bigint);
            INSERT INTO accounts SELECT n, n * 7 FROM generate_series(1, {VIEW_ROWS}) n; ANALYZE"""
        client("psql", peer, "postgres", "-c", table)
        port = free_port()
        endpoint = setup.command("sql-endpoint", f"--listen=127.0.0.1:{port}", f"--resources={manifest}")
        servers.enter_context(running(endpoint, setup.directory / "endpoint.log"))
        ready = [str(setup.postgres / "pg_isready"), "--quiet", "--host=127.0.0.1", f"--port={port}"]
        while subprocess.run(ready).returncode != 0:
            time.sleep(0.1)
        if client("psql", port, "vltava", "-Atc", "SELECT balance FROM accounts WHERE aid = 6") != "42\n":
            sys.exit("the lookup's result is wrong")
        for mode in ["simple", "prepared"]:
            for clients in [1, 4]:
                rates = setup.compare(
                    {
                        "PostgreSQL": lambda: rate(peer, "postgres", mode, clients),
                        "Vltava": lambda: rate(port, "vltava", mode, clients),
                    }
                )
                print(
                    f"lookups, {mode}, {clients} clients: {rates['Vltava']:.0f} per second, "
                    f"{rates['Vltava'] / rates['PostgreSQL']:.0%} of PostgreSQL's {rates['PostgreSQL']:.0f}"
                )


WORKLOADS = {"scan": scan, "time-range": time_range, "lookups": lookups}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--vltava", required=True, help="a binary with the feature sql")
    parser.add_argument("--postgres", type=Path, default=Path("/usr/lib/postgresql/15/bin"))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("workloads", nargs="*", choices=list(WORKLOADS), help="default: all")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="query-speed-") as name:
        # PostgreSQL runs as another user if this script runs as root.
        os.chmod(name, 0o755)
        directory = Path(name)
        bootstrap = f"127.0.0.1:{free_port()}"
        admin = f"127.0.0.1:{free_port()}"
        setup = Setup(arguments.vltava, arguments.postgres, directory, bootstrap, admin, arguments.rounds)
        broker = [setup.vltava, "broker", "--node-id=1", f"--data-dir={directory / 'broker'}"]
        broker += [f"--listen={bootstrap}", f"--advertise={bootstrap}", f"--admin-listen={admin}"]
        with running(broker, directory / "broker.log"):
            for workload in arguments.workloads or WORKLOADS:
                WORKLOADS[workload](setup)


if __name__ == "__main__":
    main()
