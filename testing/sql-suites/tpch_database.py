"""Loads TPC-H into PostgreSQL, and modifies it at random."""

import random
from importlib.resources import files
from pathlib import Path
from typing import Any, TypeAlias

import duckdb
import psycopg

Connection: TypeAlias = psycopg.Connection[tuple[Any, ...]]

PRIMARY_KEYS = {
    "region": ["r_regionkey"],
    "nation": ["n_nationkey"],
    "supplier": ["s_suppkey"],
    "customer": ["c_custkey"],
    "part": ["p_partkey"],
    "partsupp": ["ps_partkey", "ps_suppkey"],
    "orders": ["o_orderkey"],
    "lineitem": ["l_orderkey", "l_linenumber"],
}

# Each entry is a weight and a transaction. A table's name in braces is a random key of its initial
# rows, `{new}` is an unused key, and `{n}` is a number from 1 to 25.
TRANSACTIONS = [
    # Inserts and deletes of orders, like TPC-H's refresh functions.
    (150, """INSERT INTO orders SELECT {new}, {customer}, o_orderstatus, o_totalprice, o_orderdate,
               o_orderpriority, o_clerk, o_shippriority, o_comment
             FROM orders WHERE o_orderkey = {orders};
             INSERT INTO lineitem SELECT {new}, l_partkey, l_suppkey, l_linenumber, l_quantity,
               l_extendedprice, l_discount, l_tax, l_returnflag, l_linestatus, l_shipdate,
               l_commitdate, l_receiptdate, l_shipinstruct, l_shipmode, l_comment
             FROM lineitem WHERE l_orderkey = {orders}"""),
    (150, """DELETE FROM lineitem WHERE l_orderkey = {orders};
             DELETE FROM orders WHERE o_orderkey = {orders}"""),
    # Deletes that leave rows without a join partner.
    (10, "DELETE FROM orders WHERE o_custkey = {customer}"),
    (5, "DELETE FROM customer WHERE c_custkey = {customer}"),
    (5, "DELETE FROM part WHERE p_partkey = {part}"),
    # Prices and quantities.
    (100, """UPDATE lineitem SET l_extendedprice = l_extendedprice * (0.87 + {n} / 100.0),
               l_discount = mod({n}, 11) / 100.0 WHERE l_orderkey = {orders}"""),
    (20, """UPDATE lineitem SET l_extendedprice = l_extendedprice * (0.74 + {n} / 50.0)
            WHERE l_orderkey BETWEEN {orders} AND {orders} + 300"""),
    (50, "UPDATE lineitem SET l_quantity = 2 * {n} WHERE l_orderkey = {orders}"),
    (30, "UPDATE orders SET o_totalprice = 10000 * {n} WHERE o_orderkey = {orders}"),
    (50, """UPDATE partsupp SET ps_supplycost = 40 * {n}, ps_availqty = ps_availqty / {n}
            WHERE ps_partkey = {part}"""),
    (30, "UPDATE customer SET c_acctbal = 400.01 * {n} - 1000 WHERE c_custkey = {customer}"),
    (20, "UPDATE supplier SET s_acctbal = 400.01 * {n} - 1000 WHERE s_suppkey = {supplier}"),
    # Dates.
    (60, "UPDATE orders SET o_orderdate = o_orderdate + 30 * ({n} - 13) WHERE o_orderkey = {orders}"),
    (60, """UPDATE lineitem SET l_shipdate = l_shipdate + 10 * ({n} - 13),
              l_receiptdate = l_receiptdate + 10 * ({n} - 13) WHERE l_orderkey = {orders}"""),
    # Values that the most selective queries look for, which a small scale would otherwise lack.
    (10, "UPDATE part SET p_brand = 'Brand#23', p_container = 'MED BOX', p_size = {n} WHERE p_partkey = {part}"),
    (10, "UPDATE part SET p_name = 'forest green', p_type = 'SMALL BRASS', p_size = 15 WHERE p_partkey = {part}"),
    (10, "UPDATE part SET p_type = 'ECONOMY ANODIZED STEEL' WHERE p_partkey BETWEEN {part} AND {part} + 9"),
    (10, "UPDATE supplier SET s_nationkey = (ARRAY[2, 3, 7, 20])[1 + mod({n}, 4)] WHERE s_suppkey = {supplier}"),
    (5, """UPDATE supplier SET s_comment = CASE WHEN {n} < 10 THEN 'Customer Complaints' ELSE '' END
           WHERE s_suppkey = {supplier}"""),
    # Join keys.
    (60, "UPDATE orders SET o_custkey = {customer} WHERE o_orderkey = {orders}"),
    (60, """UPDATE lineitem SET (l_partkey, l_suppkey) =
              (SELECT {part}, coalesce(min(ps_suppkey), 0) FROM partsupp WHERE ps_partkey = {part})
            WHERE l_orderkey = {orders} AND l_linenumber = 1"""),
    (20, "UPDATE customer SET c_nationkey = {nation} WHERE c_custkey = {customer}"),
    (5, "UPDATE supplier SET s_nationkey = {nation} WHERE s_suppkey = {supplier}"),
    (2, "UPDATE nation SET n_regionkey = {region} WHERE n_nationkey = {nation}"),
    # Primary keys.
    (50, """UPDATE orders SET o_orderkey = {new} WHERE o_orderkey = {orders};
            UPDATE lineitem SET l_orderkey = {new} WHERE l_orderkey = {orders}"""),
    (30, """UPDATE lineitem SET l_orderkey = {lineitem}, l_linenumber = {new}
            WHERE l_orderkey = {orders} AND l_linenumber = 1"""),
    (10, """UPDATE customer SET c_custkey = {new} WHERE c_custkey = {customer};
            UPDATE orders SET o_custkey = {new} WHERE o_custkey = {customer}"""),
    (10, """UPDATE part SET p_partkey = {new} WHERE p_partkey = {part};
            UPDATE partsupp SET ps_partkey = {new} WHERE ps_partkey = {part};
            UPDATE lineitem SET l_partkey = {new} WHERE l_partkey = {part}"""),
]  # fmt: skip


def load(connection: Connection, scale: float, directory: Path) -> dict[str, str]:
    """Creates and fills the tables. Returns the 22 queries by the names of their views."""
    extension = f"extensions/v{duckdb.__version__}/tpch.duckdb_extension"
    generator = duckdb.connect()
    generator.load_extension(str(files("duckdb_extension_tpch") / extension))
    generator.execute(f"CALL dbgen(sf = {scale})")
    for table, definition in generator.execute(
        "SELECT table_name, sql FROM duckdb_tables()"
    ).fetchall():
        rows = directory / f"{table}.csv"
        generator.execute(f"COPY {table} TO '{rows}' (HEADER false)")
        connection.execute(definition)
        with connection.cursor().copy(f"COPY {table} FROM STDIN (FORMAT csv)") as copy:
            copy.write(rows.read_bytes())
        rows.unlink()
        connection.execute(
            f"ALTER TABLE {table} ADD PRIMARY KEY ({', '.join(PRIMARY_KEYS[table])})"
        )
    connection.execute("""
        CREATE INDEX ON lineitem (l_partkey);
        CREATE INDEX ON orders (o_custkey);
        CREATE TABLE progress (id int PRIMARY KEY, transactions int);
        INSERT INTO progress VALUES (1, 0);
        ANALYZE""")
    queries = generator.execute("SELECT query_nr, query FROM tpch_queries()").fetchall()
    return {f"q{number}": text.strip().rstrip(";") for number, text in queries}


class Workload:
    """A seeded sequence of transactions. Each also stores its number in the table `progress`."""

    def __init__(self, connection: Connection, seed: int) -> None:
        self.connection = connection
        self.random = random.Random(seed)
        self.transactions = 0
        self.changed_rows = 0
        self.keys = {
            table: [
                key
                for (key,) in connection.execute(
                    f"SELECT DISTINCT {columns[0]} FROM {table} ORDER BY 1"
                )
            ]
            for table, columns in PRIMARY_KEYS.items()
        }

    def commit_next(self) -> None:
        self.transactions += 1
        weights = [weight for weight, _ in TRANSACTIONS]
        _, template = self.random.choices(TRANSACTIONS, weights)[0]
        keys = {table: self.random.choice(keys) for table, keys in self.keys.items()}
        new = 1_000_000_000 + self.transactions
        statements = template.format(**keys, new=new, n=self.random.randint(1, 25))
        with self.connection.transaction():
            for statement in statements.split(";"):
                self.changed_rows += self.connection.execute(statement).rowcount
            self.connection.execute("UPDATE progress SET transactions = %s", [self.transactions])
