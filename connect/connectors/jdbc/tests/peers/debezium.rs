//! Debezium's sink class, change events and semantic types.

use connect_api::{
    ConnectRecord, OpenedPartition, Plugin, Schema, SchemaAndValue, SchemaBuilder, Struct,
    TopicPartition, Value, logical,
};

use crate::database::Database;
use crate::worker::{Sink, build_struct, item};

on_both!(
    applies_change_events,
    warns_about_skipped_truncate,
    rejects_truncate_from_topic_with_several_partitions,
    rejects_rows_without_quoting_them,
    converts_semantic_types,
    creates_the_types_that_a_view_declares,
    rejects_numbers_without_a_unit,
    writes_string_values
);

pub(crate) async fn debezium_sink(db: &Database, pairs: &str) -> Sink {
    let Some(Plugin::Sink(_, connector)) = connect_jdbc::plugins().pop() else { panic!("no sink") };
    let user = db.either("admin", "root");
    let config = db.config(&format!("connection.username={user}; schema.evolution=basic; {pairs}"));
    Sink::start_task(connector().task(), &config).await
}

fn record(schema_name: &str, fields: Vec<(&str, SchemaAndValue)>) -> ConnectRecord {
    let mut schema = SchemaBuilder::structure().name(schema_name);
    let mut values = Vec::new();
    for (name, field) in fields {
        schema = schema.field(name, field.schema.unwrap());
        values.push(field.value);
    }
    let schema = schema.build();
    let value = Value::Struct(Struct::new(schema.clone(), values).unwrap());
    ConnectRecord { value: SchemaAndValue::new(schema, value), ..item(1, None) }
}

pub(crate) fn event(op: &str, id: i32, name: &str) -> ConnectRecord {
    let row = item(id, Some(name));
    let fields = vec![
        ("op", SchemaAndValue::new(Schema::string(), Value::string(op))),
        ("source", build_struct(&[("table", Value::string("origin"))])),
        (if op == "d" { "before" } else { "after" }, row.value),
    ];
    ConnectRecord { topic: "shop.items".into(), key: row.key, ..record("shop.Envelope", fields) }
}

async fn applies_change_events(db: Database) {
    let events = [
        event("r", 1, "a"),
        event("t", 0, ""),
        event("c", 2, "b"),
        event("u", 2, "c"),
        event("u", 2, "__debezium_unavailable_value"),
        event("c", 3, "d"),
        event("d", 3, "d"),
        ConnectRecord { topic: "shop.items".into(), ..item(3, None) },
    ];
    let by_key = "insert.mode=upsert; primary.key.mode=record_key; primary.key.fields=id";
    for (pairs, table, rows) in [
        ("delete.enabled=true; truncate.enabled=true", "shop_items", &["2|c"][..]),
        ("table.name.format=ids; field.exclude.list=shop.items:name", "ids", &["1", "2", "3"]),
        (
            "collection.name.format=${source.table}_2; primary.key.mode=record_value; delete.enabled=true",
            "origin_2",
            &["1|a", "2|c"],
        ),
    ] {
        let mut sink = debezium_sink(&db, &format!("{by_key}; {pairs}")).await;
        assert_eq!(sink.put(events.clone()).await, []);
        assert_eq!(db.run(&format!("SELECT * FROM {table} ORDER BY id")).await, rows);
    }
}

async fn warns_about_skipped_truncate(db: Database) {
    e2e::warnings::capture();
    for (pairs, count) in [("", 1), ("truncate.enabled=true", 0)] {
        let mut sink = debezium_sink(&db, pairs).await;
        assert_eq!(sink.put([event("c", 1, "a"), event("t", 0, "")]).await, []);
        let mut warnings = e2e::warnings::take();
        warnings.retain(|warning| warning.contains("skipped a TRUNCATE"));
        assert_eq!(warnings.len(), count, "{pairs}");
    }
}

async fn rejects_truncate_from_topic_with_several_partitions(db: Database) {
    let mut sink = debezium_sink(&db, "truncate.enabled=true").await;
    for (number, errors, rows) in [(0, 0, "0"), (1, 1, "1")] {
        let partition = TopicPartition::new("shop.items", number);
        sink.task.open(&[OpenedPartition { partition, committed: None }]).await.unwrap();
        assert_eq!(sink.put([event("c", 1, "a"), event("t", 0, "")]).await.len(), errors);
        assert_eq!(db.run("SELECT count(*) FROM shop_items").await, [rows]);
    }
    let Some(Plugin::Sink(_, connector)) = connect_jdbc::plugins().pop() else { panic!("no sink") };
    for (truncates, tasks) in [(true, 1), (false, 3)] {
        let config = db.config(&format!("connection.username=me; truncate.enabled={truncates}"));
        assert_eq!(connector().task_configs(&config, 3).unwrap().len(), tasks);
    }
}

async fn rejects_rows_without_quoting_them(db: Database) {
    db.run("CREATE TABLE shop_items (id int, name int UNIQUE)").await;
    let names = ["4111", "4111", "card 4111"];
    let errors = debezium_sink(&db, "").await.put(names.map(|name| event("c", 1, name))).await;
    assert_eq!(errors.len(), 2, "{errors:?}");
    assert!(errors.iter().all(|(_, error)| !error.contains("4111")), "{errors:?}");
}

async fn converts_semantic_types(db: Database) {
    let field = |name: &str, value: Value| {
        let schema = SchemaBuilder::new(value.type_().unwrap()).name(format!("io.debezium.{name}"));
        SchemaAndValue::new(schema.parameter("length", "12").build(), value)
    };
    let row = record(
        "row",
        vec![
            ("a", field("time.Date", Value::Int32(10_101))),
            ("b", field("time.MicroTime", Value::Int64(61_000_001))),
            ("c", field("time.NanoTimestamp", Value::Int64(-1000))),
            ("d", field("time.ZonedTimestamp", Value::string("2001-02-03T04:05:06+02:00"))),
            ("e", field("time.MicroDuration", Value::Int64(-90_000_000))),
            ("f", field("data.Bits", Value::Bytes(vec![1, 2].into()))),
            ("g", field("data.Json", Value::string("[1]"))),
        ],
    );
    // Confluent's class also converts for the columns that Debezium's has created.
    assert_eq!(debezium_sink(&db, "").await.put([row.clone()]).await, []);
    assert_eq!(Sink::start(&db.config("")).await.put([row]).await, []);
    let (columns, rest) = db.either(
        ("d AT TIME ZONE 'UTC', e, f", "|-00:01:30|001000000001"),
        ("d, e, BIN(f)", ".000000|-90000000|1000000001"),
    );
    let expected =
        format!("1997-08-28|00:01:01.000001|1969-12-31 23:59:59.999999|2001-02-03 02:05:06{rest}");
    assert_eq!(db.run(&format!("SELECT a, b, c, {columns} FROM items")).await, [&*expected; 2]);
}

async fn creates_the_types_that_a_view_declares(db: Database) {
    let field = |name: &str, sql_type: Option<&str>, value: Value| {
        let mut schema = SchemaBuilder::new(value.type_().unwrap()).name(name);
        if let Some(sql_type) = sql_type {
            schema = schema.parameter(logical::SQL_TYPE, sql_type);
        }
        SchemaAndValue::new(schema.build(), value)
    };
    let micros = "io.debezium.time.MicroTimestamp";
    let row = record(
        "row",
        vec![
            ("a", field(micros, Some("timestamp"), Value::Int64(1))),
            ("b", field(logical::TIMESTAMP, Some("timestamptz"), Value::Int64(1))),
            ("c", field("io.debezium.data.Json", Some("jsonb"), Value::string("[1,2]"))),
            ("d", field(micros, None, Value::Int64(1))),
        ],
    );
    assert_eq!(Sink::start(&db.config("auto.create=true")).await.put([row]).await, []);
    let (instant, zeros) = db.either(("b AT TIME ZONE 'UTC'", ""), ("b", "000"));
    // `jsonb` normalises the text, and MariaDB's `JSON` keeps it.
    let json = db.either("[1, 2]", "[1,2]");
    let expected = format!("1970-01-01 00:00:00.000001|1970-01-01 00:00:00.001{zeros}|{json}|1");
    assert_eq!(db.run(&format!("SELECT a, {instant}, c, d FROM items")).await, [&*expected]);
}

async fn rejects_numbers_without_a_unit(db: Database) {
    db.run("CREATE TABLE items (at MOMENT)").await;
    let row =
        ConnectRecord { value: build_struct(&[("at", Value::Int64(20_010_203))]), ..item(1, None) };
    let reported = Sink::start(&db.config("")).await.put([row.clone()]).await;
    assert!(reported[0].1.contains("without a unit"), "{reported:?}");
    assert_eq!(Sink::start(&db.config("timestamp.fields.list=at")).await.put([row]).await, []);
    assert_eq!(db.run("SELECT at FROM items").await, ["1970-01-01 00:00:20.010203"]);
}

async fn writes_string_values(db: Database) {
    let value = SchemaAndValue::new(Schema::string(), Value::string("line"));
    let mut sink = Sink::start(&db.config("auto.create=true")).await;
    assert_eq!(sink.put([ConnectRecord { value, ..item(1, None) }]).await, []);
    assert_eq!(db.run("SELECT record_value FROM items").await, ["line"]);
}
