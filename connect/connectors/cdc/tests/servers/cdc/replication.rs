//! A worker that copies a table through Kafka.

use anyhow::ensure;
use e2e::platform::{Part, Platform};
use e2e::wait;
use serde_json::json;

use super::database::{DEADLINE, Engine, shared};
use super::delivery::{AS_JSON, wait_for};

on_all!(logs_skipped_truncate);

fn logs_skipped_truncate(engine: Engine) {
    let (db, _turn) = shared(engine);
    db.with_table().insert(0..1);
    let platform = Platform::start().unwrap();
    platform.put_connector("capture", &json!(db.config(AS_JSON))).unwrap();
    wait_for(&platform, &db.topic("p"), 1);
    db.run("TRUNCATE t; INSERT INTO t VALUES (1, 'jam')");
    wait_for(&platform, &db.topic("p"), 2);
    assert!(platform.log(Part::Worker).contains("skipped a TRUNCATE"));
}

#[test]
fn both_sink_classes_keep_unchanged_large_values_of_every_type() {
    let (db, _turn) = shared(Engine::Postgres);
    let scalars = [
        ("text", "repeat('x', 9000)"),
        ("bytea", "repeat('x', 9000)"),
        ("xml", "repeat('x', 9000)"),
        ("json", "repeat('1', 9000)"),
        ("jsonb", "repeat('1', 9000)"),
        ("varbit", "repeat('1', 30000)"),
        ("numeric", "repeat('1', 900)"),
        ("numeric(900,0)", "repeat('1', 900)"),
    ];
    let items = [
        ("text", "a"),
        ("bytea", "a"),
        ("jsonb", "1"),
        ("bool", "t"),
        ("int2", "1"),
        ("int4", "1"),
        ("int8", "1"),
        ("float4", "1"),
        ("float8", "1"),
        ("numeric", "1"),
        ("numeric(9,2)", "1"),
        ("date", "2020-01-01"),
        ("time", "01:00"),
        ("timestamp", "2020-01-01"),
        ("timestamptz", "2020-01-01"),
        ("interval", "1s"),
        ("inet", "::1"),
        ("uuid", "00000000-0000-0000-0000-000000000001"),
    ];
    let scalars = scalars.map(|(type_, value)| (type_.to_owned(), format!("{value}::{type_}")));
    let arrays = items.map(|(type_, item)| {
        (format!("{type_}[]"), format!("array_fill('{item}'::{type_}, '{{200}}')"))
    });
    // The padding stays in the row, which forces all other values out of it.
    let mut sql = "CREATE TABLE t (id int PRIMARY KEY, n int, padding text); ALTER TABLE t ALTER padding SET STORAGE PLAIN;".to_owned();
    let mut values = Vec::new();
    for (index, (type_, value)) in scalars.into_iter().chain(arrays).enumerate() {
        sql += &format!(
            "ALTER TABLE t ADD c{index} {type_} NOT NULL, ALTER c{index} SET STORAGE EXTERNAL;"
        );
        values.push(value);
    }
    db.run(&format!("{sql} INSERT INTO t VALUES (1, 0, repeat('x', 3000), {})", values.join(",")));
    let platform = Platform::start().unwrap();
    let source = db.config(&format!("{AS_JSON};table.include.list=public.t"));
    platform.put_connector("capture", &json!(source)).unwrap();
    wait_for(&platform, "p.public.t", 1);
    db.run("UPDATE t SET n = 1");
    let [_, update] = wait_for(&platform, "p.public.t", 2).remove(1);
    assert_eq!(update["payload"]["after"]["c6"], json!(null));
    for (table, class, pairs) in [
        ("debezium", "io.debezium.connector", "primary.key.mode=record_key"),
        (
            "confluent",
            "io.confluent.connect",
            "pk.mode=record_key;transforms=u;transforms.u.type=io.debezium.transforms.ExtractNewRecordState",
        ),
    ] {
        db.run(&format!("CREATE TABLE {table} (LIKE t INCLUDING ALL)"));
        let url = format!("jdbc:postgresql://admin@127.0.0.1:{}/{}", db.port, db.name);
        let pairs = format!(
            "{AS_JSON};{pairs};connector.class={class}.jdbc.JdbcSinkConnector;connection.url={url};\
             topics=p.public.t;table.name.format={table};insert.mode=upsert"
        );
        let config = pairs.split(';').filter_map(|pair| pair.split_once('=')).collect();
        platform.put_connector(table, &config).unwrap();
        let copied = wait::until(table, DEADLINE / 2, || {
            ensure!(db.run(&format!("SELECT t::text = c::text FROM t, {table} c")) == ["t"]);
            Ok(())
        });
        copied.unwrap_or_else(|error| panic!("{error}\n{}", platform.log(Part::Worker)));
    }
}
