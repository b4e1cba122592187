"""Replays a test file on PostgreSQL, and records the changes of its tables."""

import os
import re
import shutil
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import psycopg

# The text of each value, or None for null.
Row = tuple[str | None, ...]
# The rows of each materialized view.
Contents = dict[str, Counter[Row]]

# The view that holds the query under test.
RESULT = "query_result"

SETUP = """
CREATE SCHEMA capture;
CREATE TABLE capture.changes (id serial, relation oid, old text[], new text[]);
-- The clock of `vltava app test` stays at 1970.
CREATE FUNCTION capture.now() RETURNS timestamptz RETURN timestamptz 'epoch';
SET search_path = public, capture, pg_catalog;
"""
CAPTURE = """
CREATE FUNCTION capture.table_{oid}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  INSERT INTO capture.changes (relation, old, new) VALUES (TG_RELID,
    CASE WHEN TG_OP <> 'INSERT' THEN ARRAY[{old}]::text[] END,
    CASE WHEN TG_OP <> 'DELETE' THEN ARRAY[{new}]::text[] END);
  RETURN NULL;
END $$;
CREATE TRIGGER capture AFTER INSERT OR UPDATE OR DELETE ON {name}
FOR EACH ROW EXECUTE FUNCTION capture.table_{oid}();
"""
COLUMNS = """
SELECT attname, format_type(atttypid, atttypmod), EXISTS (
  SELECT FROM pg_index WHERE indrelid = attrelid AND indisprimary AND attnum = ANY (indkey))
FROM pg_attribute WHERE attrelid = %s AND attnum > 0 ORDER BY attnum
"""
DEPENDENCIES = """
WITH RECURSIVE used (oid) AS (
  SELECT %s::regclass::oid
  UNION
  SELECT refobjid FROM used
  JOIN pg_rewrite ON ev_class = used.oid
  JOIN pg_depend ON objid = pg_rewrite.oid AND refclassid = 'pg_class'::regclass)
SELECT oid FROM used ORDER BY oid
"""
REORDER = """
WITH deleted AS (DELETE FROM {table} RETURNING *)
INSERT INTO {table} SELECT * FROM deleted ORDER BY {order}
"""
SHUFFLES = 100

NAME = r'(?P<name>"[^"]+"|[\w.]+)'
CREATE = rf"\s*create\s+(?P<kind>table|view|materialized\s+view)\s+(if\s+not\s+exists\s+)?{NAME}"
CREATE_TABLE_OR_VIEW = re.compile(rf"{CREATE}(\s*\([^()]*\))?", re.I)
DROP_VIEW = re.compile(r"^\s*drop\s+materialized\s+view", re.I)
MODIFY = re.compile(
    r"\s*(insert\s+into|update|delete\s+from|alter\s+table|alter\s+materialized\s+view"
    rf"|create\s+sink\s+\w+\s+into)\s+{NAME}",
    re.I,
)


@dataclass(frozen=True)
class Column:
    name: str
    type: str
    is_key: bool


@dataclass(frozen=True)
class Table:
    name: str
    columns: list[Column]


@dataclass(frozen=True)
class View:
    """A statement that creates a view, split before `AS`."""

    name: str
    head: str
    body: str
    is_materialized: bool


@dataclass(frozen=True)
class Change:
    table: Table
    old: Row | None
    new: Row | None


@dataclass(frozen=True)
class Case:
    """A query with everything that it depends on. The last view is the query."""

    time_zone: str
    tables: list[Table]
    views: list[View]
    changes: list[Change]
    contents: Contents


@contextmanager
def server(binaries: Path) -> Iterator[Path]:
    """Runs a temporary server without a TCP port, and yields the directory of its socket."""
    user = "postgres" if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory() as directory:
        if user:
            shutil.chown(directory, user)

        def run(program: str, *arguments: str) -> None:
            command = [str(binaries / program), "--pgdata", f"{directory}/data", *arguments]
            subprocess.run(command, user=user, cwd=directory, check=True, stdout=subprocess.DEVNULL)

        run("initdb", "--locale=C.UTF-8", "--username=postgres", "--auth=trust", "--no-sync")
        options = f"-h '' -k {directory} -c fsync=off -c jit=off -c timezone=UTC"
        run("pg_ctl", "start", "--log", f"{directory}/log", "--options", options)
        try:
            yield Path(directory)
        finally:
            run("pg_ctl", "stop", "--mode=immediate")


def quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


class Replay:
    """A session in an empty database, in which materialized views are plain views."""

    def __init__(self, socket: Path) -> None:
        self.connection = psycopg.connect(host=str(socket), user="postgres", autocommit=True)
        self.connection.prepare_threshold = None
        self.tables: dict[int, Table] = {}
        self.views: dict[int, View] = {}
        self._run("DROP SCHEMA IF EXISTS public, capture CASCADE; CREATE SCHEMA public")
        self._run(SETUP)

    def close(self) -> None:
        self.connection.close()

    def execute(self, sql: str) -> None:
        """Runs a statement. If it fails, later queries that depend on it fail too."""
        sql = re.sub(r"\A(\s*--.*\n)+", "", sql)
        create = CREATE_TABLE_OR_VIEW.match(sql)
        try:
            if create is None:
                self._run(DROP_VIEW.sub("DROP VIEW", sql))
            elif create["kind"].lower() == "table":
                self._run(sql)
                self._capture(create["name"])
            else:
                self._create_view(create)
        except psycopg.Error:
            if self.connection.broken:
                raise
            if modified := MODIFY.match(sql):
                for kind in ("TABLE", "VIEW"):
                    with suppress(psycopg.Error):
                        self._run(f"DROP {kind} {modified['name']} CASCADE")

    def case(self, sql: str) -> Case | None:
        """Evaluates a query, or returns None if PostgreSQL cannot run it as a view."""
        if MODIFY.match(sql):
            self.execute(sql)
            return None
        try:
            with self.connection.transaction(force_rollback=True):
                return self._evaluate(sql)
        except psycopg.Error:
            if self.connection.broken:
                raise
            return None

    def reordered(self, sql: str, case: Case) -> Iterator[Contents]:
        """Yields the contents of the views with the tables sorted by each column, then shuffled."""
        self._run("SELECT setseed(0)")
        width = max((len(table.columns) for table in case.tables), default=0)
        for attempt in range(width + SHUFFLES):
            with self.connection.transaction(force_rollback=True):
                for table in case.tables:
                    order = attempt + 1 if attempt < len(table.columns) else "random()"
                    self._run(REORDER.format(table=quote(table.name), order=order))
                contents = self._evaluate(sql).contents
            yield contents

    def _evaluate(self, sql: str) -> Case:
        # Unlike a query, a view needs distinct column names.
        width = len(self._run(f"SELECT * FROM ({sql}\n) q LIMIT 0").description or [])
        names = ", ".join(f"c{number}" for number in range(width))
        relation = f"{RESULT} ({names})" if names else RESULT
        self._run(f"CREATE VIEW {relation} AS {sql}")
        used = [oid for (oid,) in self.connection.execute(DEPENDENCIES, [RESULT])]
        views = [self.views[oid] for oid in used if oid in self.views]
        views.append(View(RESULT, f"CREATE MATERIALIZED VIEW {relation}", f" AS {sql}", True))
        log = "SELECT relation, old, new FROM capture.changes WHERE relation = ANY (%s) ORDER BY id"
        changes = [
            Change(self.tables[oid], _row(old), _row(new))
            for oid, old, new in self.connection.execute(log, [used])
        ]
        [(time_zone,)] = self._run("SHOW TIME ZONE")
        tables = [self.tables[oid] for oid in used if oid in self.tables]
        contents = {view.name: self._contents(view.name) for view in views if view.is_materialized}
        return Case(time_zone, tables, views, changes, contents)

    def _contents(self, view: str) -> Counter[Row]:
        statement = f"COPY (TABLE {quote(view)}) TO STDOUT"
        with self.connection.cursor().copy(statement.encode()) as copy:
            return Counter(copy.rows())

    def _create_view(self, create: re.Match[str]) -> None:
        sql = create.string
        self._run(f"CREATE VIEW {sql[create.start('name'):]}")
        oid, name = self._identify(create["name"])
        is_materialized = create["kind"].lower() != "view"
        self.views[oid] = View(name, create[0], sql[create.end() :], is_materialized)

    def _capture(self, relation: str) -> None:
        oid, name = self._identify(relation)
        columns = [Column(*column) for column in self.connection.execute(COLUMNS, [oid])]
        old = ", ".join(f"OLD.{quote(column.name)}::text" for column in columns)
        new = ", ".join(f"NEW.{quote(column.name)}::text" for column in columns)
        self._run(CAPTURE.format(oid=oid, name=relation, old=old, new=new))
        self.tables[oid] = Table(name, columns)

    def _identify(self, relation: str) -> tuple[int, str]:
        query = "SELECT oid, relname FROM pg_class WHERE oid = %s::regclass"
        [(oid, name)] = self.connection.execute(query, [relation])
        return oid, name

    def _run(self, sql: str) -> psycopg.Cursor:
        return self.connection.execute(sql.encode())


def _row(values: list[str | None] | None) -> Row | None:
    return None if values is None else tuple(values)
