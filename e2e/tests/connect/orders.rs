//! A table becomes a topic in Avro, and that a table in another database.

use anyhow::{Context, Result, ensure};
use e2e::{vltava, wait};
use serde_json::{Value, json};

use crate::platform::{DEADLINE, Part, Platform};
use crate::postgres::Postgres;

const ROWS_AT_ONCE: u32 = 5_000;

const ORDERS: &str = "
    CREATE TABLE orders (id serial PRIMARY KEY, item text NOT NULL, price numeric(9,2), card text)";
/// It has no column for cards, and refuses a row that the other table takes.
const REPORTS: &str = "
    CREATE TABLE orders (id integer PRIMARY KEY, item text NOT NULL, price numeric(9,2) CHECK (price >= 0))";

fn source(database: &Postgres, registry: &str) -> Value {
    json!({
        "connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector",
        "connection.url": database.url("shop"),
        "mode": "incrementing", "topic.prefix": "shop-",
        "poll.interval.ms": "200", "table.poll.interval.ms": "200",
        "topic.creation.default.partitions": "3", "topic.creation.default.replication.factor": "1",
        "transforms": "withoutCard",
        "transforms.withoutCard.type": "org.apache.kafka.connect.transforms.ReplaceField$Value",
        "transforms.withoutCard.exclude": "card",
        "value.converter": "io.confluent.connect.avro.AvroConverter",
        "value.converter.schema.registry.url": registry, "value.converter.max.retries": "0",
        "errors.tolerance": "all",
    })
}

fn sink(database: &Postgres, registry: &str) -> Value {
    json!({
        "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector",
        "connection.url": database.url("reports"),
        "topics": "shop-orders", "table.name.format": "orders",
        "insert.mode": "upsert", "pk.mode": "record_value", "pk.fields": "id", "auto.evolve": "true",
        "value.converter": "io.confluent.connect.avro.AvroConverter",
        "value.converter.schema.registry.url": registry,
        "errors.tolerance": "all",
        "errors.deadletterqueue.topic.name": "refused",
        "errors.deadletterqueue.topic.replication.factor": "1",
    })
}

#[test]
fn every_row_arrives_while_each_process_is_killed_and_the_table_changes() -> Result<()> {
    let database = Postgres::start()?;
    database.run("postgres", "CREATE DATABASE shop; CREATE DATABASE reports;")?;
    database.run("reports", REPORTS)?;
    let in_shop = |sql: &str| database.run("shop", sql).map(drop);
    let insert = || {
        in_shop(&format!(
            "INSERT INTO orders (item, price, card) SELECT 'žluť ' || n, n / 100.0, 'secret' FROM generate_series(1, {ROWS_AT_ONCE}) n"
        ))
    };
    let mut platform = Platform::start()?;
    let registry = format!("http://{}", platform.address(Part::Registry));
    platform.put_connector("orders-in", &source(&database, &registry))?;
    platform.put_connector("orders-out", &sink(&database, &registry))?;
    until_source_says(&platform, "waits for a table")?;
    in_shop(ORDERS)?;

    for part in [Part::Worker, Part::Broker] {
        insert()?;
        until_equal(&platform, &database, "id, item, price")?;
        insert()?;
        platform.without(part, |_| insert())?;
    }
    until_equal(&platform, &database, "id, item, price")?;
    // The new schema cannot be registered for a while. That is no fault of the rows, so none may be given up for it.
    platform.without(Part::Registry, |platform| {
        in_shop("ALTER TABLE orders ADD COLUMN note text")?;
        in_shop(
            "INSERT INTO orders (item, price, note) VALUES ('bad', -1, NULL), ('new', 1, 'gift')",
        )?;
        insert()?;
        until_source_says(platform, "trying again: ")
    })?;
    until_equal(&platform, &database, "id, item, price, note")?;

    ensure!(database.run("reports", "SELECT card FROM orders").is_err(), "the cards were copied");
    let versions = platform.get(Part::Registry, "/subjects/shop-orders-value/versions")?;
    ensure!(versions == json!([1, 2]), "{versions}");
    let bootstrap = platform.address(Part::Broker).to_string();
    let mut consume = vltava::command(["consume", "refused", "--bootstrap", &bootstrap])?;
    consume.args(["--from-beginning", "--max", "1", "--value-format", "hex"]);
    let refused = e2e::process::run(&mut consume, "")?;
    ensure!(refused.contains("626164"), "the item is not 'bad': {refused}");
    Ok(())
}

fn until_source_says(platform: &Platform, text: &str) -> Result<()> {
    wait::until(text, DEADLINE, || {
        let status = platform.get(Part::Worker, "/connectors/orders-in/status")?.to_string();
        ensure!(status.contains(text), "{status}");
        Ok(())
    })
}

/// Waits until the other table has all rows that it takes, and no others.
fn until_equal(platform: &Platform, database: &Postgres, columns: &str) -> Result<()> {
    let select = format!("SELECT {columns} FROM orders WHERE price >= 0 ORDER BY id");
    let expected = database.run("shop", &select)?;
    wait::until("equal tables", DEADLINE, || {
        let copied = database.run("reports", &select)?;
        let (has, of) = (copied.lines().count(), expected.lines().count());
        ensure!(copied == expected, "{has} of {of} rows");
        Ok(())
    })
    .with_context(|| platform.log(Part::Worker))
}
