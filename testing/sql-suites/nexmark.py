#!/usr/bin/env python3
"""Compares the final results of Nexmark's queries in Vltava and in Flink SQL.

Both systems read the same events, with the suite's table, views and queries. `TRANSLATIONS` lists
every change to their text. Needs kcat and a JDK.
"""

import argparse
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime
from decimal import Decimal
from pathlib import Path

import nexmark_events

MIN_EQUAL = 20
PARTITIONS = 3
TOPIC = "events"
TIMEOUT_SECONDS = 900
QUERIES = "nexmark-flink/src/main/resources/queries"
FUNCTION = "nexmark-flink/src/main/java/com/github/nexmark/flink/udf/CountChar.java"

# Patterns in Flink's dialect, and their equivalents in PostgreSQL's.
TRANSLATIONS = [
    # Quoting. PostgreSQL folds the other names to lower case.
    (r"`dateTime`", "dateTime"),
    (r"`(\w+)`", r'"\1"'),
    # Records and their fields.
    (r"\bROW<", "STRUCT<"),
    (r"\b(person|auction|bid)\.(\w+)", r"(\1).\2"),
    # Flink's average of integers is an integer.
    (r"\bAVG\(([\w.]+)\)( OVER\s+\(.*\))?", r"trunc(avg(\1)\2)"),
    (r"\bDATE_FORMAT\((\w+), 'yyyy-MM-dd'\)", r"to_char(\1, 'YYYY-MM-DD')"),
    (r"\bDATE_FORMAT\((\w+), 'HH:mm'\)", r"to_char(\1, 'HH24:MI')"),
    (r"\bHOUR\((\w+)\)", r"extract(hour FROM \1)"),
    (r"\bREGEXP_EXTRACT\((\w+), ('.*'), (\d)\)", r"(regexp_match(\1, \2))[\3]"),
    (r"\bSPLIT_INDEX\((\w+), ('.'), (\d)\)", r"(string_to_array(\1, \2))[\3 + 1]"),
    # The suite's function in Java.
    (r"\bcount_char\((\w+), ('.')\)", r"coalesce(regexp_count(\1, \2), 0)"),
    # A group window, which Flink has deprecated, becomes a window function in FROM.
    (r"\bSESSION_(START|END)\(.*?\)", r"window_\1"),
    (
        r"FROM (\w+) (\w+)\s+GROUP BY \2\.(\w+), SESSION\(\2\.(.*)\)",
        r"FROM SESSION(TABLE \1 PARTITION BY \3, \4) \2 GROUP BY \3, window_start, window_end",
    ),
]

Rows = Counter[tuple[object, ...]]


@dataclass
class Query:
    name: str
    # Names and types of the columns of the suite's sink, which neither system declares.
    columns: list[tuple[str, str]]
    declarations: list[str]
    select: str

    def row(self, values: list[object]) -> tuple[object, ...]:
        """Parses timestamps, which the systems write with different precision."""
        return tuple(
            datetime.fromisoformat(value) if kind == "TIMESTAMP" and isinstance(value, str) else value
            for (_, kind), value in zip(self.columns, values, strict=True)
        )


def statements(file: Path) -> list[str]:
    text = re.sub(r"--.*", "", file.read_text()).replace("${NEXMARK_TABLE}", "kafka")
    return [statement.strip() for statement in text.split(";") if statement.strip()]


def read_query(file: Path) -> Query:
    *declarations, insert = statements(file)
    (sink,) = [text for text in declarations if text.startswith("CREATE TABLE nexmark_")]
    declarations.remove(sink)
    columns = re.findall(r"^\s+`?(\w+)`?\s+([A-Z]+)", sink, re.MULTILINE)
    return Query(file.stem, columns, declarations, insert.split("\n", 1)[1])


def read_source(suite: Path) -> tuple[str, list[str]]:
    """Returns the table of events without its connector, and the views of that table."""
    (table,) = statements(suite / QUERIES / "ddl_kafka.sql")
    return table.split(" WITH ")[0], statements(suite / QUERIES / "ddl_views.sql")


def run_flink(suite: Path, jars: Path, queries: list[Query], events: list[str], work: Path) -> dict[str, Rows | str]:
    """Returns the rows of each query, or the planner's error."""
    file = work / "events.jsonl"
    file.write_text("\n".join(events))
    table, views = read_source(suite)
    table += f" WITH ('connector' = 'filesystem', 'path' = '{file}', 'format' = 'json')"
    # q23 does not quote this name, which Flink reserves.
    scripts = {q.name: [table, *views, *q.declarations, q.select.replace(".dateTime", ".`dateTime`")] for q in queries}
    (work / "scripts.json").write_text(json.dumps(scripts).replace("${FLINK_HOME}", str(work)))
    # The table of q13's lookup join.
    (work / "data").mkdir()
    (work / "data/side_input.txt").write_text("".join(f"{key},{key}\n" for key in range(10_000)))

    class_path = f"{jars}/*{os.pathsep}{work}"
    driver = Path(__file__).with_name("FlinkQueries.java")
    subprocess.run(["javac", "-proc:none", "-cp", class_path, "-d", work, driver, suite / FUNCTION], check=True)
    flags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]
    command = ["java", *flags, "-cp", class_path, "FlinkQueries", "scripts.json", "results.json"]
    subprocess.run(command, cwd=work, check=True, timeout=TIMEOUT_SECONDS)

    output = json.loads((work / "results.json").read_text(), parse_float=Decimal)
    results: dict[str, Rows | str] = {}
    for query in queries:
        rows = Rows()
        for weight, values in output[query.name].get("changes", []):
            rows[query.row(values)] += weight
        if -rows:
            sys.exit(f"{query.name}: Flink retracted rows that it had not written")
        results[query.name] = output[query.name].get("error", +rows)
    return results


def translate(suite: Path, query: Query) -> str:
    table, views = read_source(suite)
    source = table.replace("CREATE TABLE", "CREATE SOURCE") + f" WITH (topic = '{TOPIC}')"
    declarations = [text.split(" WITH ")[0] for text in query.declarations if not text.startswith("CREATE FUNCTION")]
    columns = ", ".join(f'"{name}"' for name, _ in query.columns)
    view = f"CREATE MATERIALIZED VIEW {query.name} ({columns}) AS\n{query.select}"
    sql = ";\n".join([source, *views, *declarations, view])
    for pattern, replacement in TRANSLATIONS:
        sql = re.sub(pattern, replacement, sql, flags=re.IGNORECASE)
    return sql


def write_resource(directory: Path, kind: str, name: str, spec: dict[str, object]) -> Path:
    spec = {"clusterRef": {"name": "nexmark"}} | spec
    resource = {"apiVersion": "vltava.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec}
    directory.mkdir(exist_ok=True)
    file = directory / f"{name}.yaml"
    file.write_text(json.dumps(resource))
    return file


def up_command(vltava: Path, work: Path, port: int) -> list[str | Path]:
    ports = ["--kafka-port", str(port), "--connect-port", "0", "--no-console", "--no-sql"]
    return [vltava, "up", "--data-dir", work / "broker", "-f", work / "topics", *ports]


@contextmanager
def broker(vltava: Path, work: Path, topics: list[str]) -> Iterator[list[str]]:
    """Runs a broker without apps, and yields the beginning of a kcat command for it."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    kcat = ["kcat", "-b", f"127.0.0.1:{port}"]
    with subprocess.Popen(up_command(vltava, work, port), stdout=subprocess.DEVNULL) as process:
        try:
            deadline = time.monotonic() + TIMEOUT_SECONDS
            while True:
                listing = subprocess.run([*kcat, "-L"], capture_output=True, text=True).stdout
                if all(f'"{topic}" with {PARTITIONS} partitions' in listing for topic in topics):
                    break
                if process.poll() is not None or time.monotonic() > deadline:
                    sys.exit("the broker did not start")
                time.sleep(0.2)
            yield kcat
        finally:
            process.terminate()


def read_view(kcat: list[str], query: Query) -> Rows:
    """Reads a topic in which a record without a key adds a row, and any other replaces its key's row."""
    command = [*kcat, "-C", "-t", query.name, "-e", "-q", "-f", r"%k\t%s\n", "-X", "isolation.level=read_committed"]
    records: dict[str | int, str] = {}
    for number, line in enumerate(subprocess.check_output(command, text=True, timeout=TIMEOUT_SECONDS).splitlines()):
        key, value = line.split("\t")
        records[key or number] = value
    rows = [json.loads(value, parse_float=Decimal) for value in records.values() if value]
    return Rows(query.row([row[name] for name, _ in query.columns]) for row in rows)


def run_vltava(suite: Path, vltava: Path, queries: list[Query], events: list[str], work: Path) -> dict[str, Rows | str]:
    """Returns the rows of each query, or the planner's error."""
    results: dict[str, Rows | str] = {}
    for query in queries:
        app = write_resource(work / "apps", "StreamsApp", query.name, {"sql": translate(suite, query)})
        check = subprocess.run([vltava, "app", "check", app.name], cwd=app.parent, capture_output=True, text=True)
        if check.returncode != 0:
            results[query.name] = check.stdout + check.stderr
            app.unlink()
    accepted = [query for query in queries if query.name not in results]

    topics = [TOPIC, *(query.name for query in accepted)]
    for topic in topics:
        write_resource(work / "topics", "Topic", topic, {"partitions": PARTITIONS})
    with broker(vltava, work, topics) as kcat:
        for partition in range(PARTITIONS):
            lines = "\n".join(events[partition::PARTITIONS])
            subprocess.run([*kcat, "-P", "-t", TOPIC, "-p", str(partition)], input=lines, text=True, check=True)
    once = [*up_command(vltava, work, 0), "-f", work / "apps", "--once"]
    subprocess.run(once, stdout=sys.stderr, check=True, timeout=TIMEOUT_SECONDS)
    with broker(vltava, work, topics) as kcat:
        return results | {query.name: read_view(kcat, query) for query in accepted}


def compare(ours: Rows | str, theirs: Rows | str) -> tuple[str, str]:
    """Returns the outcome and its details. Two empty results prove nothing, so they are not equal."""
    if isinstance(theirs, str):
        result = f"rejects it: {ours}" if isinstance(ours, str) else f"has {ours.total()} rows"
        return "not supported by Flink", f"{theirs.splitlines()[0]}; Vltava {result}"
    if isinstance(ours, str):
        return "rejected", ours
    if ours and ours == theirs:
        return "equal", f"{ours.total()} rows"
    examples = f"only in Vltava: {list(ours - theirs)[:3]}; only in Flink: {list(theirs - ours)[:3]}"
    return "different", f"{ours.total()} rows instead of {theirs.total()}; {examples}"


def main() -> int:
    def path(text: str) -> Path:
        return Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--suite", type=path, required=True, help="a checkout of nexmark/nexmark")
    parser.add_argument("--vltava", type=path, required=True, help="a binary with the feature sql")
    parser.add_argument("--flink-lib", type=path, required=True, help="the jars of xtask/src/peers/flink_sql.xml")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()

    files = sorted((options.suite / QUERIES).glob("q*.sql"), key=lambda file: int(file.stem[1:]))
    queries = [read_query(file) for file in files]
    events = nexmark_events.lines(options.seed)
    with tempfile.TemporaryDirectory() as work:
        ours = run_vltava(options.suite, options.vltava, queries, events, Path(work))
        theirs = run_flink(options.suite, options.flink_lib, queries, events, Path(work))

    outcomes = Counter[str]()
    for query in queries:
        outcome, details = compare(ours[query.name], theirs[query.name])
        outcomes[outcome] += 1
        print(f"{query.name}: {outcome}: {' '.join(details.split())}")
    print(", ".join(f"{count} {outcome}" for outcome, count in outcomes.items()))
    return 0 if outcomes["equal"] >= MIN_EQUAL and not outcomes["different"] else 1


if __name__ == "__main__":
    sys.exit(main())
