"""Reads SQLite's sqllogictest files, and draws a random sample of their queries."""

import random
from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import accumulate
from pathlib import Path

ENGINE = "postgresql"


@dataclass(frozen=True)
class Record:
    is_query: bool
    sql: str
    line: int


def parse(path: Path) -> Iterator[Record]:
    """Yields the statements and queries that apply to PostgreSQL, without their results."""
    line = 1
    for block in path.read_text().split("\n\n"):
        start = line
        line += block.count("\n") + 2
        text = block.partition("\n----")[0]
        applies = True
        while text:
            head, _, text = text.partition("\n")
            keyword, argument, *_ = *head.split(), "", ""
            if keyword == "skipif":
                applies &= argument != ENGINE
            elif keyword == "onlyif":
                applies &= argument == ENGINE
            elif keyword == "halt" and applies:
                return
            elif keyword in ("statement", "query"):
                if applies:
                    yield Record(keyword == "query", text, start)
                break


def draw(files: list[Path], size: int, seed: int) -> list[tuple[Path, int]]:
    """Returns up to `size` queries in a random order, each as a file and its index in the file.

    Every query is equally likely. The files are only counted, not parsed, so an index can be beyond
    the queries that apply to PostgreSQL. The caller skips those.
    """
    counts = [path.read_bytes().count(b"\nquery ") for path in files]
    starts = [0, *accumulate(counts)]
    sample = []
    for number in random.Random(seed).sample(range(starts[-1]), min(size, starts[-1])):
        file = bisect_right(starts, number) - 1
        sample.append((files[file], number - starts[file]))
    return sample
