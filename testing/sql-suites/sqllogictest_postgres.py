"""Replays sqllogictest files on PostgreSQL, and records queries with their inputs and results."""

import hashlib
import re
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import psycopg

import sqllogictest_files as files
from risingwave_postgres import Row, quote

# An index changes no result, and a trigger is in SQLite's syntax.
SKIPPED = re.compile(r"\s*(create\s+(unique\s+)?index|create\s+trigger|reindex)\b", re.I)
RELATIONS = """
SELECT relname, string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)), ', '
  ORDER BY attnum)
FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid AND attnum > 0
WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'v')
GROUP BY relname
"""


@dataclass(frozen=True)
class Table:
    """The contents of a table or a view at one time, with each row as a JSON object."""

    name: str
    columns: str
    rows: tuple[str, ...]
    topic: str


@dataclass(frozen=True)
class Result:
    types: list[int]
    rows: list[Row]


@dataclass(frozen=True)
class Case:
    location: str
    sql: str
    tables: list[Table]
    expected: Result


def run(connection: psycopg.Connection, sql: str) -> Result:
    """Returns the type OIDs and the exact text of a result."""
    result = connection.execute(sql.encode(), prepare=False).pgresult
    assert result is not None
    columns = range(result.nfields)

    def text(row: int, column: int) -> str | None:
        value = result.get_value(row, column)
        return None if value is None else bytes(value).decode()

    rows = [tuple(text(row, column) for column in columns) for row in range(result.ntuples)]
    return Result([result.ftype(column) for column in columns], rows)


def replay(socket: Path, path: Path, indexes: set[int]) -> Iterator[tuple[int, Case]]:
    """Yields the queries of a file with these indexes, if PostgreSQL accepts them."""
    with closing(psycopg.connect(host=str(socket), user="postgres", autocommit=True)) as connection:
        connection.execute("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
        snapshot = Snapshot(connection)
        last = max(indexes)
        index = -1
        for record in files.parse(path):
            index += record.is_query
            if index > last:
                return
            try:
                if record.is_query and index in indexes:
                    expected = run(connection, record.sql)
                    tables = snapshot.tables(record.sql)
                    yield index, Case(f"{path}:{record.line}", record.sql, tables, expected)
                elif not record.is_query and not SKIPPED.match(record.sql):
                    snapshot = Snapshot(connection)
                    connection.execute(record.sql.encode(), prepare=False)
            except psycopg.Error:
                if connection.broken:
                    raise


class Snapshot:
    """The relations between two statements, which are read when a query first needs them."""

    def __init__(self, connection: psycopg.Connection) -> None:
        self.connection = connection
        self.columns: dict[str, str] = {}
        self.contents: dict[str, Table] = {}

    def tables(self, sql: str) -> list[Table]:
        """Returns the relations whose names occur in a query."""
        self.columns = self.columns or dict(self.connection.execute(RELATIONS).fetchall())
        names = sorted(self.columns.keys() & set(re.findall(r"\w+", sql.lower())))
        for name in set(names) - self.contents.keys():
            query = f"SELECT to_jsonb(entire_row)::text FROM {quote(name)} entire_row"
            rows = tuple(row for (row,) in self.connection.execute(query.encode()))
            topic = hashlib.sha256("\n".join(rows).encode()).hexdigest()[:16]
            self.contents[name] = Table(name, self.columns[name], rows, topic)
        return [self.contents[name] for name in names]
