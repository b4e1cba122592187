"""Maintains the views of a case with `vltava app test`.

Records are CSV, because it has PostgreSQL's text for every type. The test expects no output, so
the command prints every record that the app writes.
"""

import json
import re
import subprocess
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path

from risingwave_postgres import Case, Change, Contents, Row, Table, quote

CSV = "WITH (format = 'csv')"
CELL = re.compile(r',(?:"((?:[^"]|"")*)"|([^,]*))')
LITERAL = r'null|"(?:[^"\\]|\\.)*"'
RECORD = re.compile(rf" +(\S+), record \d+: got ({LITERAL}) = ({LITERAL}), which was not expected")
SUMMARY = re.compile(r"  [01] passed, [01] failed")
LOCATION = re.compile(r"^error: \S+app\.yaml[:\d]* ", re.MULTILINE)
TIMEOUT_SECONDS = 600


class Rejected(Exception):
    """The planner rejected the SQL."""


class Failed(Exception):
    """A row failed, or the app did not finish."""


def manifest(case: Case) -> str:
    """Returns a StreamsApp whose test has the changes of the case as its input."""
    statements = [f"SET TIME ZONE '{case.time_zone}'", *map(_declare, case.tables)]
    for view in case.views:
        options = f" {CSV}" if view.is_materialized else ""
        statements.append(f"{view.head}{options}{view.body}")
    test = {"name": "replay", "input": list(_inputs(case.changes))}
    spec = {"clusterRef": {"name": "suite"}, "sql": "\n;\n".join(statements), "tests": [test]}
    app = {"apiVersion": "vltava.dev/v1alpha1", "kind": "StreamsApp", "metadata": {"name": "suite"}}
    return json.dumps({**app, "spec": spec}, ensure_ascii=False)


def run(vltava: Path, app: Path) -> Contents:
    """Returns the final rows of each output topic. Raises `Rejected` or `Failed`."""
    command = [str(vltava), "app", "test", str(app)]
    try:
        process = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired as error:
        raise Failed("timeout") from error
    lines = process.stdout.splitlines()
    if process.returncode == 1 and not lines:
        raise Rejected(LOCATION.sub("", process.stderr.strip()))
    if not lines or not SUMMARY.fullmatch(lines[-1]):
        raise Failed(f"exit code {process.returncode}: {process.stderr.strip()}")

    # A record without a key is appended, so its position identifies it.
    topics: dict[str, dict[str | int, str | None]] = defaultdict(dict)
    for position, line in enumerate(lines[2:-1]):
        record = RECORD.fullmatch(line)
        if record is None:
            raise Failed(line.strip())
        topic, key, value = record.groups()
        topics[topic][position if key == "null" else key] = json.loads(value)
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


def _inputs(changes: list[Change]) -> Iterator[dict[str, str | None]]:
    """Yields upserts and tombstones, as change data capture would."""
    for change in _with_ids(changes):
        source = _source(change.table)
        old_key = _key(change.table, change.old)
        new_key = _key(change.table, change.new)
        if old_key is not None and old_key != new_key:
            yield {"from": source, "key": old_key, "value": None}
        if change.new is not None:
            yield {"from": source, "key": new_key, "value": _format_csv(change.new)}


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
