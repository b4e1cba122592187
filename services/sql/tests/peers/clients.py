"""Prints what a Python client reads from the table `everything`.

The argument names the client, and libpq's environment variables name the server.
"""

import asyncio
import sys
import threading
from collections.abc import Callable

import asyncpg
import pandas
import psycopg
import sqlalchemy

ALL = "SELECT * FROM everything ORDER BY id"
RECORDS = "SELECT ROW(id, note, numbers) FROM everything ORDER BY id"
SERIES = "SELECT generate_series(1, 2500)"
ENDLESS = "SELECT count(*) FROM (SELECT generate_series(1, 1000000000000)) AS series"
# The driver runs a query this often, so that it starts to use a prepared statement.
REPETITIONS = 8


def read_with_psycopg() -> None:
    with psycopg.connect() as connection:
        for is_binary in (False, True):
            cursor = connection.cursor(binary=is_binary)
            rows = cursor.execute(ALL).fetchall()
            print(rows, cursor.description, sep="\n")
            print(cursor.execute(RECORDS).fetchall())
            for row in rows:
                for value in row:
                    if not isinstance(value, dict | None) and value != []:
                        query = "SELECT %b" if is_binary else "SELECT %t"
                        print(cursor.execute(query, [value]).fetchall())
        for key in range(REPETITIONS):
            print(connection.execute("SELECT note FROM everything WHERE id = %s", [key]).fetchall())
        with connection.pipeline():
            cursors = [connection.execute("SELECT %s + 1", [number]) for number in range(3)]
        print([cursor.fetchall() for cursor in cursors])
        print(sum(value for (value,) in connection.cursor().stream(SERIES)))

        try:
            with connection.transaction():
                connection.execute("SELECT 1 / 0")
        except psycopg.errors.DivisionByZero:
            print(connection.info.transaction_status.name)
        cancel_with_psycopg(connection)
        connection.rollback()
        print(connection.execute("SELECT 1").fetchall())


def cancel_with_psycopg(connection: psycopg.Connection) -> None:
    ended = threading.Event()

    def cancel_until_ended() -> None:
        while not ended.wait(0.1):
            connection.cancel_safe()

    canceller = threading.Thread(target=cancel_until_ended)
    canceller.start()
    try:
        connection.execute(ENDLESS)
    except psycopg.errors.QueryCanceled as error:
        print(error.sqlstate)
    finally:
        ended.set()
        canceller.join()


async def read_with_asyncpg() -> None:
    async with asyncpg.create_pool(min_size=1, max_size=1) as pool:
        async with pool.acquire() as connection:
            statement = await connection.prepare(ALL)
            print(statement.get_attributes())
            print(await statement.fetch(), await connection.fetch(RECORDS), sep="\n")
            for row in await statement.fetch():
                for column, value in row.items():
                    query = f"SELECT id FROM everything WHERE {column} = $1 ORDER BY id"
                    print(column, await connection.fetch(query, value))
            async with connection.transaction():
                print(sum([row[0] async for row in connection.cursor(SERIES, prefetch=1000)]))
            try:
                await connection.fetch(ENDLESS, timeout=1)
            except TimeoutError:
                print("cancelled")
        # The pool has reset the session.
        print(await pool.fetchval("SELECT 1"))


def reflect_with_sqlalchemy() -> None:
    engine = sqlalchemy.create_engine("postgresql+psycopg://")
    inspector = sqlalchemy.inspect(engine)
    print(inspector.get_schema_names(), inspector.get_table_names(), inspector.get_view_names())
    print(inspector.has_table("everything"), inspector.has_table("missing"))
    print(*inspector.get_columns("everything"), sep="\n")
    print(inspector.get_pk_constraint("everything"))
    table = sqlalchemy.Table("everything", sqlalchemy.MetaData(), autoload_with=engine)
    with engine.connect() as connection:
        print(connection.execute(table.select().where(table.c.id > 0).order_by(table.c.id)).all())


def read_with_pandas() -> None:
    engine = sqlalchemy.create_engine("postgresql+psycopg://")
    # With the row of nulls, pandas converts integers to floats.
    for source in ("everything", "SELECT * FROM everything WHERE flag IS NOT NULL"):
        frame = pandas.read_sql(source, engine, coerce_float=False)
        print(frame.dtypes.to_dict(), frame.sort_values("id").to_dict("records"), sep="\n")


CLIENTS: dict[str, Callable[[], None]] = {
    "psycopg": read_with_psycopg,
    "asyncpg": lambda: asyncio.run(read_with_asyncpg()),
    "sqlalchemy": reflect_with_sqlalchemy,
    "pandas": read_with_pandas,
}

if __name__ == "__main__":
    CLIENTS[sys.argv[1]]()
