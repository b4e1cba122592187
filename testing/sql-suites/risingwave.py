#!/usr/bin/env python3
"""Runs RisingWave's streaming tests, with PostgreSQL as the oracle.

Each file is replayed on PostgreSQL. A query uses only standard SQL if PostgreSQL runs it and
everything that it depends on, and returns the rows that the file expects.

Vltava maintains the query and the views that it reads, through the same inserts, updates and
deletes. The query passes if each of them has exactly PostgreSQL's rows. A query for which
PostgreSQL returns other rows than the file expects is also compared, and is counted separately.

Some results depend on the order of the input, such as that of a `LIMIT` with ties. After a
mismatch, PostgreSQL therefore evaluates the query again with the rows of its tables reordered.
"""

import argparse
import re
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from decimal import Decimal
from enum import IntEnum
from pathlib import Path

import risingwave_app as app
import risingwave_postgres as postgres
import risingwave_runner as runner
import risingwave_slt as slt
from risingwave_postgres import Case, Contents, Row

REQUIRED_PERCENT = 85


class Status(IntEnum):
    """The outcome of a query, from best to worst."""

    PASSED = 0
    REJECTED = 1
    FAILED = 2
    WRONG = 3


@dataclass(frozen=True)
class Outcome:
    is_standard: bool
    status: Status
    message: str


def normalize(line: str) -> list[str]:
    """Removes RisingWave's notation of numbers and offsets, to compare with a file's result."""
    words = re.sub(r"([+-]\d\d):00\b", r"\1", line).split()
    is_number = re.compile(r"-?\d+(\.\d+)?(e[+-]?\d+)?").fullmatch
    return [str(Decimal(word).normalize()) if is_number(word) else word for word in words]


def is_expected(query: slt.Query, rows: Counter[Row]) -> bool:
    lines = [
        " ".join("NULL" if value is None else value or "(empty)" for value in row)
        for row in rows.elements()
    ]
    return sorted(map(normalize, lines)) == sorted(map(normalize, query.expected))


def difference(expected: Contents, actual: Contents) -> str | None:
    for view, rows in expected.items():
        found = actual.get(view, Counter())
        if found != rows:
            missing = list((rows - found).elements())[:3]
            extra = list((found - rows).elements())[:3]
            return f"{view} lacks {missing}, and has the extra rows {extra}"
    return None


def check(vltava: Path, case: Case, alternatives: Iterator[Contents]) -> tuple[Status, str]:
    try:
        actual = runner.run(vltava, app.translate(case))
    except runner.Rejected as error:
        return Status.REJECTED, str(error)
    except runner.Failed as error:
        return Status.FAILED, str(error)
    message = difference(case.contents, actual)
    if message is None:
        return Status.PASSED, ""
    if any(difference(contents, actual) is None for contents in alternatives):
        return Status.PASSED, "equals PostgreSQL's result for another order of the tables' rows"
    return Status.WRONG, message


def run_file(vltava: Path, socket: Path, path: Path) -> Iterator[tuple[slt.Query, Outcome | None]]:
    """Yields each query with its outcome, or with None if PostgreSQL cannot run it."""
    with closing(postgres.Replay(socket)) as replay:
        for record in slt.parse(path):
            if isinstance(record, slt.Statement):
                replay.execute(record.sql)
            elif case := replay.case(record.sql):
                is_standard = is_expected(record, case.contents[postgres.RESULT])
                status, message = check(vltava, case, replay.reordered(record.sql, case))
                yield record, Outcome(is_standard, status, message)
            else:
                yield record, None


def report(title: str, outcomes: dict[str, Outcome]) -> None:
    print(f"\n{title}: {len(outcomes)}")
    for status in Status:
        selected = {place: of for place, of in outcomes.items() if of.status == status}
        print(f"  {status.name.lower()}: {len(selected)}")
        places: dict[str, list[str]] = {}
        for place, outcome in selected.items():
            places.setdefault(outcome.message, []).append(place)
        for message, group in sorted(places.items(), key=lambda item: -len(item[1])):
            if message:
                print(f"    {len(group)} x {message}\n        first at {group[0]}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--suite", type=Path, required=True, help="e2e_test/streaming")
    parser.add_argument("--vltava", type=Path, required=True, help="binary with the feature sql")
    parser.add_argument("--postgres", type=Path, default=Path("/usr/lib/postgresql/15/bin"))
    parser.add_argument("--files", default="**/*.slt", help="pattern of the files to run")
    arguments = parser.parse_args()
    suite = arguments.suite.resolve()

    # An included query can run several times. It counts once, with its worst outcome.
    queries: set[str] = set()
    outcomes: dict[str, Outcome] = {}
    with postgres.server(arguments.postgres) as socket:
        for path in sorted(suite.glob(arguments.files)):
            print(path.relative_to(suite), file=sys.stderr)
            for query, outcome in run_file(arguments.vltava.resolve(), socket, path):
                place = f"{query.path.relative_to(suite.parent)}:{query.line}"
                queries.add(place)
                if outcome and (place not in outcomes or outcome.status > outcomes[place].status):
                    outcomes[place] = outcome

    standard = {place: of for place, of in outcomes.items() if of.is_standard}
    others = {place: of for place, of in outcomes.items() if not of.is_standard}
    print(f"Queries: {len(queries)}")
    print(f"\nPostgreSQL cannot run the query or a dependency: {len(queries) - len(outcomes)}")
    report("PostgreSQL returns other rows than the file expects", others)
    report("Standard SQL", standard)
    passed = sum(outcome.status == Status.PASSED for outcome in standard.values())
    percent = 100 * passed / len(standard) if standard else 0
    wrong = sum(outcome.status == Status.WRONG for outcome in outcomes.values())
    print(f"\n{percent:.1f} % of the standard queries pass. {wrong} queries are WRONG.")
    return 0 if percent >= REQUIRED_PERCENT and wrong == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
