"""Translates a case into a StreamsApp and its input, and the app's output into rows.

Records are CSV, because it has PostgreSQL's text for every type.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from risingwave_postgres import Case, Change, Contents, Row, Table, quote

CSV = "WITH (format = 'csv')"
CELL = re.compile(r',(?:"((?:[^"]|"")*)"|([^,]*))')


@dataclass(frozen=True)
class Record:
    topic: str
    key: str | None
    value: str | None


@dataclass(frozen=True)
class App:
    sql: str
    input_topics: tuple[str, ...]
    output_topics: tuple[str, ...]
    records: tuple[Record, ...]


def translate(case: Case) -> App:
    statements = [f"SET TIME ZONE '{case.time_zone}'", *map(_declare, case.tables)]
    for view in case.views:
        options = f" {CSV}" if view.is_materialized else ""
        statements.append(f"{view.head}{options}{view.body}")
    # A statement can end with a comment.
    sql = "\n;\n".join(statements)
    inputs = tuple(map(_source, case.tables))
    return App(sql, inputs, tuple(case.contents), tuple(_records(case.changes)))


def materialize(output: Iterable[Record]) -> Contents:
    """Returns the rows that remain in each topic. A record without a key is appended."""
    topics: dict[str, dict[str | int, str | None]] = defaultdict(dict)
    for position, record in enumerate(output):
        topics[record.topic][position if record.key is None else record.key] = record.value
    return {
        topic: Counter(_parse_csv(value) for value in values.values() if value is not None)
        for topic, values in topics.items()
    }


def _has_key(table: Table) -> bool:
    return any(column.is_key for column in table.columns)


def _declare(table: Table) -> str:
    """Declares a table. One without a primary key gets a row id, which a view hides."""
    name = quote(table.name)
    columns = [f"{quote(column.name)} {column.type}" for column in table.columns]
    if _has_key(table):
        key = ", ".join(quote(column.name) for column in table.columns if column.is_key)
        return f"CREATE TABLE {name} ({', '.join(columns)}, PRIMARY KEY ({key})) {CSV}"
    source = quote(_source(table))
    visible = ", ".join(quote(column.name) for column in table.columns)
    elements = ", ".join(["hidden_id bigint PRIMARY KEY", *columns])
    return (
        f"CREATE TABLE {source} ({elements}) {CSV};\n"
        f"CREATE VIEW {name} AS SELECT {visible} FROM {source}"
    )


def _source(table: Table) -> str:
    return table.name if _has_key(table) else f"{table.name}_with_id"


def _records(changes: list[Change]) -> Iterator[Record]:
    """Yields upserts and tombstones, as change data capture would."""
    for change in _with_ids(changes):
        source = _source(change.table)
        old_key = _key(change.table, change.old)
        new_key = _key(change.table, change.new)
        if old_key is not None and old_key != new_key:
            yield Record(source, old_key, None)
        if change.new is not None:
            yield Record(source, new_key, _format_csv(change.new))


def _with_ids(changes: list[Change]) -> Iterator[Change]:
    """Prepends an id to the rows of tables without a primary key. An update keeps the id."""
    ids: dict[tuple[str, Row], list[str]] = defaultdict(list)
    for position, change in enumerate(changes):
        table, old, new = change.table, change.old, change.new
        if not _has_key(table):
            row_id = str(position)
            if old is not None:
                row_id = ids[table.name, old].pop()
                old = (row_id, *old)
            if new is not None:
                ids[table.name, new].append(row_id)
                new = (row_id, *new)
        yield Change(table, old, new)


def _key(table: Table, row: Row | None) -> str | None:
    if row is None:
        return None
    if not _has_key(table):
        return row[0]
    return _format_csv(tuple(value for column, value in zip(table.columns, row) if column.is_key))


def _format_csv(row: Row) -> str:
    return ",".join("" if value is None else quote(value) for value in row)


def _parse_csv(line: str) -> Row:
    """Splits a line. Unlike the `csv` module, this distinguishes null from an empty string."""
    return tuple(
        cell[2] or None if cell[1] is None else cell[1].replace('""', '"')
        for cell in CELL.finditer(f",{line}")
    )
