"""Parser of sqllogictest files."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

# A record starts at a keyword and ends at a blank line.
RECORD = re.compile(r"^(statement|query|include|system|let)\b(.*)\n?((?:.+\n?)*)", re.MULTILINE)


@dataclass(frozen=True)
class Statement:
    sql: str


@dataclass(frozen=True)
class Query:
    sql: str
    expected: list[str]
    path: Path
    line: int


def parse(path: Path) -> Iterator[Statement | Query]:
    """Yields the records that must succeed, in order, including those of included files."""
    text = path.read_text()
    position = 0
    while record := RECORD.search(text, position):
        keyword, arguments, body = record.groups()
        position = record.end()
        if keyword == "include":
            position = record.end(2)
            yield from parse((path.parent / arguments.strip()).resolve())
        elif arguments.strip().startswith("error"):
            continue
        elif keyword == "statement":
            yield Statement(body.strip().rstrip(";"))
        elif keyword == "query":
            sql, _, expected = body.partition("\n----")
            line = text.count("\n", 0, record.start()) + 1
            yield Query(sql.strip().rstrip(";"), expected.splitlines()[1:], path, line)
