//! Placeholders for unchanged large values, in both sink classes.

use connect_api::{
    ConnectRecord, Header, Schema, SchemaAndValue, SchemaBuilder, Struct, Type, Value,
};
use connect_databases::placeholder::{DEFAULT, NULL_FIELD_HEADER, OLD_KEY_HEADER};

use crate::database::Database;
use crate::debezium::{debezium_sink, event};
use crate::worker::{Sink, build_struct, item};

on_both!(
    keeps_stored_value_of_required_column,
    keeps_stored_value_if_default_replaced_null,
    inserts_missing_row_unless_its_key_changed,
    error_names_remedy_if_required_value_was_omitted,
    writes_placeholder_text_of_insert_unless_its_key_changed,
    placeholder_is_configurable
);

async fn both_sinks(db: &Database, pairs: &str) -> [Sink; 2] {
    let confluent =
        format!("insert.mode=upsert; pk.mode=record_key; pk.fields=id; auto.create=true; {pairs}");
    let debezium =
        format!("insert.mode=upsert; primary.key.mode=record_key; primary.key.fields=id; {pairs}");
    [Sink::start(&db.config(&confluent)).await, debezium_sink(db, &debezium).await]
}

fn row(id: i32, a: &str, b: &str) -> ConnectRecord {
    let value = build_struct(&[("a", Value::string(a)), ("b", Value::string(b))]);
    ConnectRecord { value, ..item(id, None) }
}

async fn take_rows(db: &Database) -> Vec<String> {
    db.run("SELECT * FROM items ORDER BY id; DELETE FROM items").await
}

async fn keeps_stored_value_of_required_column(db: Database) {
    db.run("CREATE TABLE items (id int PRIMARY KEY, a text NOT NULL, b text NOT NULL)").await;
    for mut sink in both_sinks(&db, "").await {
        let records = [
            row(1, "a", "b"),
            row(1, DEFAULT, "c"),
            row(2, DEFAULT, "missing"),
            row(1, "d", DEFAULT),
            row(1, DEFAULT, DEFAULT),
        ];
        let rejected = sink.put(records).await;
        assert!(matches!(rejected[..], [(2, _)]), "{rejected:?}");
        assert_eq!(take_rows(&db).await, ["1|d|c"]);
    }
}

async fn keeps_stored_value_if_default_replaced_null(db: Database) {
    db.run("CREATE TABLE items (id int PRIMARY KEY, n int)").await;
    let number = SchemaBuilder::new(Type::Int32).optional().default_value(Value::Int32(0)).build();
    let schema = SchemaBuilder::structure().field("n", number).build();
    let record = |n, headers| {
        let fields = Struct::new(schema.clone(), vec![Value::Int32(n)]).unwrap();
        let value = SchemaAndValue::new(schema.clone(), Value::Struct(fields));
        ConnectRecord { value, headers, ..item(1, None) }
    };
    for mut sink in both_sinks(&db, "").await {
        let header = Header::new(NULL_FIELD_HEADER, Schema::string(), Value::string("n"));
        assert_eq!(sink.put([record(7, Vec::new()), record(0, vec![header])]).await, []);
        assert_eq!(take_rows(&db).await, ["1|7"]);
    }
}

async fn inserts_missing_row_unless_its_key_changed(db: Database) {
    for mut sink in both_sinks(&db, "").await {
        let headers = vec![Header::new(OLD_KEY_HEADER, Schema::int32(), Value::Int32(9))];
        let moved = ConnectRecord { headers, ..row(3, DEFAULT, "d") };
        let rejected = sink
            .put([row(1, DEFAULT, "a"), row(2, "b", DEFAULT), row(2, DEFAULT, "c"), moved])
            .await;
        assert!(
            matches!(&rejected[..], [(3, error)] if error.contains("key changed")),
            "{rejected:?}"
        );
        assert_eq!(take_rows(&db).await, ["1|NULL|a", "2|b|c"]);
    }
}

async fn error_names_remedy_if_required_value_was_omitted(db: Database) {
    db.run("CREATE TABLE items (id int PRIMARY KEY, a text NOT NULL, b text NOT NULL)").await;
    let by_key = "pk.mode=record_key; pk.fields=id";
    for (mode, may_write_placeholder) in [("insert", true), ("upsert", false)] {
        let mut sink = Sink::start(&db.config(&format!("{by_key}; insert.mode={mode}"))).await;
        let rejected = sink.put([row(1, DEFAULT, "b")]).await;
        let [(0, error)] = &rejected[..] else { panic!("{rejected:?}") };
        assert!(error.contains("REPLICA IDENTITY FULL"), "{error}");
        assert_eq!(
            error.contains("unavailable.value.placeholder"),
            may_write_placeholder,
            "{error}"
        );
    }
    let mut sink =
        Sink::start(&db.config(&format!("{by_key}; unavailable.value.placeholder="))).await;
    assert_eq!(sink.put([row(1, DEFAULT, "b")]).await, []);
    assert_eq!(take_rows(&db).await, [format!("1|{DEFAULT}|b")]);
}

async fn writes_placeholder_text_of_insert_unless_its_key_changed(db: Database) {
    e2e::warnings::capture();
    let pairs = "insert.mode=upsert; primary.key.mode=record_key; primary.key.fields=id";
    let headers = vec![Header::new(OLD_KEY_HEADER, Schema::int32(), Value::Int32(9))];
    let records = [
        event("c", 1, DEFAULT),
        event("r", 2, DEFAULT),
        ConnectRecord { headers, ..event("c", 3, DEFAULT) },
        event("c", 4, "kept"),
        event("u", 4, DEFAULT),
    ];
    let rejected = debezium_sink(&db, pairs).await.put(records).await;
    assert!(matches!(&rejected[..], [(2, error)] if error.contains("key changed")), "{rejected:?}");
    assert_eq!(
        db.run("SELECT * FROM shop_items ORDER BY id").await,
        [format!("1|{DEFAULT}"), format!("2|{DEFAULT}"), "4|kept".to_owned()]
    );
    let warnings = e2e::warnings::take();
    assert!(warnings.iter().any(|text| text.contains("equals the placeholder")), "{warnings:?}");
    assert!(warnings.iter().all(|text| !text.contains(DEFAULT)), "{warnings:?}");
}

async fn placeholder_is_configurable(db: Database) {
    for (setting, stored) in [("?", "a"), ("hex:3f", "a"), ("", "?")] {
        for mut sink in both_sinks(&db, &format!("unavailable.value.placeholder={setting}")).await {
            assert_eq!(sink.put([row(1, "a", "b"), row(1, "?", DEFAULT)]).await, []);
            assert_eq!(take_rows(&db).await, [format!("1|{stored}|{DEFAULT}")]);
        }
    }
}
