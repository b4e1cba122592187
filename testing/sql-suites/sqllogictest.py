#!/usr/bin/env python3
"""Runs a random sample of SQLite's sqllogictest as ad-hoc queries, with PostgreSQL as the oracle.

Each file is replayed on PostgreSQL, and the sample consists of queries that PostgreSQL accepts. The
tables and views that a query reads are written to topics as JSON, and declared with `CREATE SOURCE`
on a connection to Vltava's PostgreSQL endpoint.

A query passes if its columns have PostgreSQL's types, and its values PostgreSQL's text. Rows that
the query does not order may be in any order. The results in the files are not used.
"""

import argparse
import pickle
import re
import subprocess
import sys
import tempfile
import time
from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import closing, contextmanager
from enum import Enum
from pathlib import Path

import confluent_kafka
import confluent_kafka.admin
import psycopg

import risingwave_postgres
import sqllogictest_files as files
import sqllogictest_postgres as postgres
from risingwave_postgres import Row, quote
from sqllogictest_postgres import Case, Result, Table
from tpch_servers import free_port

REQUIRED_PERCENT = 95
# About a quarter of the drawn queries are for other databases, or PostgreSQL rejects them.
DRAWS_PER_QUERY = 2
TIMEOUT_SECONDS = 120
ORDER_BY = re.compile(r"\border\s+by\s+([^()]*)\Z", re.I)


class Status(Enum):
    PASSED = "passed"
    REJECTED = "rejected"
    # An internal error or a lost connection.
    FAILED = "failed"
    WRONG = "wrong"


def sample(binaries: Path, paths: list[Path], size: int, seed: int) -> list[Case]:
    """Returns the first `size` drawn queries that PostgreSQL accepts, in the order of the files."""
    drawn = files.draw(paths, DRAWS_PER_QUERY * size, seed)
    indexes = defaultdict(set)
    for path, index in drawn:
        indexes[path].add(index)
    accepted = {}
    with risingwave_postgres.server(binaries) as socket:
        for path in sorted(indexes):
            for index, case in postgres.replay(socket, path, indexes[path]):
                accepted[path, index] = case
    chosen = [query for query in drawn if query in accepted][:size]
    return [accepted[query] for query in sorted(chosen)]


def sort_keys(sql: str, rows: list[Row]) -> list[Row]:
    """Returns the values by which a query orders each row. The suite mostly orders by position."""
    order = ORDER_BY.search(sql)
    if order is None:
        return []
    keys = [key.split()[0] for key in order[1].split(",")]
    if not all(key.isdigit() for key in keys):
        return rows
    return [tuple(row[int(key) - 1] for key in keys) for row in rows]


def difference(case: Case, actual: Result) -> str | None:
    expected = case.expected
    if actual.types != expected.types:
        return f"has the types {actual.types} instead of {expected.types}"
    missing = list((Counter(expected.rows) - Counter(actual.rows)).elements())
    extra = list((Counter(actual.rows) - Counter(expected.rows)).elements())
    if missing or extra:
        return f"lacks {missing[:3]}, and has the extra rows {extra[:3]}"
    if sort_keys(case.sql, actual.rows) != sort_keys(case.sql, expected.rows):
        return "has its rows in another order"
    return None


@contextmanager
def vltava(binary: Path) -> Iterator[tuple[str, int]]:
    """Runs `vltava up`, and yields its bootstrap address and the port of its SQL endpoint."""
    kafka_port = free_port()
    sql_port = free_port()
    with tempfile.TemporaryDirectory() as directory:
        command = [
            str(binary.resolve()),
            "up",
            f"--data-dir={directory}",
            f"--kafka-port={kafka_port}",
            f"--sql-port={sql_port}",
            f"--registry-port={free_port()}",
            "--connect-port=0",
            "--no-console",
        ]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
            try:
                deadline = time.monotonic() + TIMEOUT_SECONDS
                while not accepts_connections(sql_port):
                    if process.poll() is not None or time.monotonic() > deadline:
                        raise RuntimeError("the SQL endpoint has not started")
                    time.sleep(0.2)
                yield f"127.0.0.1:{kafka_port}", sql_port
            finally:
                process.kill()


def connect(port: int) -> psycopg.Connection:
    return psycopg.connect(host="127.0.0.1", port=port, dbname="vltava", autocommit=True)


def accepts_connections(port: int) -> bool:
    try:
        connect(port).close()
    except psycopg.OperationalError:
        return False
    return True


def load(bootstrap: str, cases: list[Case]) -> None:
    """Creates a topic for each distinct content of a table."""
    topics = {table.topic: table.rows for case in cases for table in case.tables}
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": bootstrap})
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap})
    errors = []
    for topic, rows in topics.items():
        admin.create_topics([confluent_kafka.admin.NewTopic(topic, 1)])[topic].result()
        for row in rows:
            producer.produce(topic, row, on_delivery=lambda error, _: errors.append(error))
        if producer.flush(TIMEOUT_SECONDS) or any(errors):
            raise RuntimeError(f"cannot produce to topic {topic}: {set(errors)}")


class Session:
    """A connection to the endpoint, with the sources that it has declared."""

    def __init__(self, port: int) -> None:
        self.connection = connect(port)
        self.sources: dict[str, Table] = {}

    def close(self) -> None:
        self.connection.close()

    def check(self, case: Case) -> tuple[Status, str]:
        self._declare(case.tables)
        try:
            message = difference(case, postgres.run(self.connection, case.sql))
        except psycopg.Error as error:
            is_bug = error.sqlstate is None or error.sqlstate.startswith("XX")
            return Status.FAILED if is_bug else Status.REJECTED, str(error).partition("\n")[0]
        return (Status.PASSED, "") if message is None else (Status.WRONG, message)

    def _declare(self, tables: list[Table]) -> None:
        desired = {table.name: table for table in tables}
        for name, table in self.sources.items():
            if desired.get(name) != table:
                postgres.run(self.connection, f"DROP SOURCE {quote(name)}")
        for name, table in desired.items():
            if self.sources.get(name) != table:
                options = f"topic = '{table.topic}', format = 'json'"
                statement = f"CREATE SOURCE {quote(name)} ({table.columns}) WITH ({options})"
                postgres.run(self.connection, statement)
        self.sources = desired


def report(outcomes: Iterator[tuple[Case, Status, str]]) -> bool:
    """Prints each query that does not pass, and the totals. Returns whether they suffice."""
    counts = Counter[Status]()
    for case, status, message in outcomes:
        counts[status] += 1
        if status != Status.PASSED:
            print(f"{status.value} {case.location}: {message}\n    {' '.join(case.sql.split())}")
    percent = 100 * counts[Status.PASSED] / max(counts.total(), 1)
    totals = ", ".join(f"{counts[status]} {status.value}" for status in Status)
    print(f"{counts.total()} queries: {totals}. {percent:.2f} % pass.")
    return percent >= REQUIRED_PERCENT and not counts[Status.FAILED] and not counts[Status.WRONG]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("paths", type=Path, nargs="+", help="test files, or their directories")
    parser.add_argument("--vltava", type=Path, required=True, help="binary with the feature sql")
    parser.add_argument("--postgres", type=Path, default=Path("/usr/lib/postgresql/15/bin"))
    parser.add_argument("--queries", type=int, default=20_000, help="the size of the sample")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--cache", type=Path, help="a file that keeps the sample between runs")
    arguments = parser.parse_args()

    paths = sorted(
        file.resolve()
        for path in arguments.paths
        for file in (path.rglob("*.test") if path.is_dir() else [path])
    )
    request = (paths, arguments.queries, arguments.seed)
    cached_request = None
    cases: list[Case] = []
    if arguments.cache and arguments.cache.exists():
        cached_request, cases = pickle.loads(arguments.cache.read_bytes())
    if cached_request != request:
        cases = sample(arguments.postgres, *request)
        if arguments.cache:
            arguments.cache.write_bytes(pickle.dumps((request, cases)))

    with vltava(arguments.vltava) as (bootstrap, port), closing(Session(port)) as session:
        load(bootstrap, cases)
        return 0 if report((case, *session.check(case)) for case in cases) else 1


if __name__ == "__main__":
    sys.exit(main())
