//! Records whose schema differs from the one with which the app was compiled.

use std::sync::Arc;

use serde_json::{Value, json};
use sql::Program;

use super::registry::{read, start};
use super::{Input, Reader, record};
use crate::{RegistryCatalog, Schemas};

const INFERRED: &str = "CREATE TABLE orders (*, PRIMARY KEY (id))";
const NEW_TYPE: &str = "stop: a new schema has changed the type of column \"amount\"; restart";
const INEXACT: &str = "error: column \"amount\": its type in the latest schema cannot hold";

/// Returns the schema of change events whose rows have an `id` and this field.
fn events(name: &str, ty: &Value) -> Value {
    let fields = json!([{"name": "id", "type": "int"}, {"name": name, "type": ty}]);
    let row = json!({"type": "record", "name": "Value", "fields": fields});
    json!({"type": "record", "name": "Envelope", "fields": [
        {"name": "before", "type": ["null", row]},
        {"name": "after", "type": ["null", "Value"]},
        {"name": "source", "type": "string"},
        {"name": "op", "type": "string"},
    ]})
}

fn decimal(precision: u8, scale: u8) -> Value {
    json!({"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale})
}

fn nested(name: &str, ty: &str) -> Value {
    json!({"type": "record", "name": "Nested", "fields": [{"name": name, "type": ty}]})
}

/// Compiles `sql` with the schema `compiled`, and reads an insertion that has the other one.
/// `field` is the Avro encoding of its second field.
async fn insert(sql: &str, schemas: &[Value; 2], compiled: u8, field: &[u8]) -> String {
    let subject = |id: u8| if id == compiled { "orders-value" } else { "other-value" };
    let subjects = [(subject(0), schemas[0].clone()), (subject(1), schemas[1].clone())];
    read(&mut reader(sql, &subjects).await, &insertion(1 - compiled, field)).await
}

async fn reader(sql: &str, subjects: &[(&str, Value)]) -> Reader {
    let registry = start(subjects).await;
    let catalog = RegistryCatalog::load(&registry, |catalog| _ = Program::compile(sql, catalog));
    let program = Program::compile(sql, &catalog.await.unwrap()).unwrap();
    let table = Arc::clone(&program.relations[0]);
    Reader::of(table, &Schemas::Registry(registry)).unwrap()
}

fn insertion(schema_id: u8, field: &[u8]) -> Input {
    let mut value = vec![0, 0, 0, 0, schema_id, 0, 2, 14];
    value.extend_from_slice(field);
    value.extend_from_slice(b"\0\x02c");
    record(None, Some(&value))
}

#[tokio::test]
async fn newer_schema_stops_the_app_unless_the_inferred_type_holds_its_values() {
    let time = |name: &str| json!({"type": "long", "logicalType": name});
    for (old, new, field, expected) in [
        (decimal(10, 2), decimal(12, 3), &[2_u8, 1][..], NEW_TYPE),
        (decimal(10, 2), decimal(12, 2), &[2, 1][..], NEW_TYPE),
        (json!("int"), json!("long"), &[2][..], NEW_TYPE),
        (json!("float"), json!("double"), &[0; 8][..], NEW_TYPE),
        (time("local-timestamp-micros"), time("timestamp-micros"), &[2][..], NEW_TYPE),
        (nested("a", "int"), nested("a", "long"), &[2][..], NEW_TYPE),
        (nested("a", "int"), nested("b", "int"), &[2][..], NEW_TYPE),
        (decimal(12, 3), decimal(10, 2), &[2, 1][..], "+7|0.010"),
        (json!("long"), json!("int"), &[2][..], "+7|1"),
        (
            time("timestamp-millis"),
            time("timestamp-micros"),
            &[2][..],
            "+7|1970-01-01 00:00:00.000001",
        ),
    ] {
        let schemas = [events("amount", &old), events("amount", &new)];
        let found = insert(INFERRED, &schemas, 0, field).await;
        assert!(found.starts_with(expected), "{old} to {new}: {found}");
    }
}

#[tokio::test]
async fn older_record_fails_only_if_its_value_would_change() {
    for (old, new, field, expected) in [
        (decimal(10, 2), decimal(12, 3), &[2_u8, 1][..], "+7|0.010"),
        (decimal(12, 3), decimal(12, 2), &[2, 10][..], "+7|0.01"),
        (decimal(12, 3), decimal(12, 2), &[2, 15][..], INEXACT),
        (json!("long"), json!("int"), &[2][..], "+7|1"),
        (json!("long"), json!("int"), &[0x80, 0x80, 0x80, 0x80, 0x20][..], INEXACT),
        (json!("double"), json!("float"), &[1, 0, 0, 0, 0, 0, 0xf0, 0x3f][..], INEXACT),
    ] {
        let schemas = [events("amount", &old), events("amount", &new)];
        let found = insert(INFERRED, &schemas, 1, field).await;
        assert!(found.starts_with(expected), "{old} to {new}: {found}");
    }
}

#[tokio::test]
async fn declared_column_is_assigned_from_any_schema() {
    let schemas = [events("amount", &decimal(12, 3)), events("amount", &decimal(12, 2))];
    for columns in ["*, amount numeric(12, 2)", "amount numeric(12, 2), *"] {
        let sql = format!("CREATE TABLE orders ({columns}, PRIMARY KEY (id))");
        assert_eq!(insert(&sql, &schemas, 1, &[2, 15]).await, "+7|0.02");
    }
}

#[tokio::test]
async fn renamed_column_stops_the_app_and_is_null_in_older_records() {
    let schemas = [events("amount", &json!("int")), events("price", &json!("int"))];
    let found = insert(INFERRED, &schemas, 0, &[2]).await;
    assert!(found.starts_with("stop: a new schema has no column \"amount\""), "{found}");
    assert_eq!(insert(INFERRED, &schemas, 1, &[2]).await, "+7|NULL");
}

#[tokio::test]
async fn schema_that_was_rolled_back_does_not_stop_the_app() {
    let int = || events("amount", &json!("int"));
    let too_large = [0x80, 0x80, 0x80, 0x80, 0x20];
    for (current, abandoned, field, expected, is_reported) in [
        (int(), events("price", &json!("int")), &[2_u8][..], "+7|NULL", true),
        (int(), events("amount", &json!("long")), &[2][..], "+7|1", false),
        (int(), events("amount", &json!("long")), &too_large[..], INEXACT, false),
        (
            events("amount", &nested("a", "int")),
            events("amount", &nested("b", "int")),
            &[2][..],
            "+7|()",
            true,
        ),
    ] {
        let subjects = [("orders-value", current), ("deleted-orders-value", abandoned)];
        let mut reader = reader(INFERRED, &subjects).await;
        let found = read(&mut reader, &insertion(1, field)).await;
        assert!(found.starts_with(expected), "{subjects:?}: {found}");
        let missing = reader.decoder.take_missing_columns();
        assert_eq!(missing, Vec::from_iter(is_reported.then_some("orders.amount")));
    }
}

#[tokio::test]
async fn column_that_an_older_event_lacks_is_reported_after_a_rename_or_after_the_start() {
    let current = events("amount", &json!("int"));
    let renamed = events("price", &json!("int"));
    let unrelated = events("is_paid", &json!("boolean"));
    let mut shorter = current.clone();
    shorter["fields"][0]["type"][1]["fields"].as_array_mut().unwrap().pop();
    for (older, field, timestamp_ms, is_reported) in [
        (&renamed, &[2_u8][..], 0, true),
        (&unrelated, &[1][..], 0, false),
        (&shorter, &[][..], 0, false),
        (&shorter, &[][..], i64::MAX, true),
    ] {
        let subjects = [("other-value", older.clone()), ("orders-value", current.clone())];
        let mut reader = reader(INFERRED, &subjects).await;
        let input = Input { timestamp_ms, ..insertion(0, field) };
        assert_eq!(read(&mut reader, &input).await, "+7|NULL");
        let missing = reader.decoder.take_missing_columns();
        assert_eq!(missing, Vec::from_iter(is_reported.then_some("orders.amount")));
    }
}

#[tokio::test]
async fn migration_that_is_repeated_after_its_rollback_stops_the_app() {
    let [current, abandoned] = ["amount", "price"].map(|name| events(name, &json!("int")));
    let subjects = [("orders-value", current), ("deleted-orders-value", abandoned)];
    let mut reader = reader(INFERRED, &subjects).await;
    assert_eq!(read(&mut reader, &insertion(1, &[2])).await, "+7|NULL");
    let found = read(&mut reader, &Input { timestamp_ms: i64::MAX, ..insertion(1, &[2]) }).await;
    assert!(found.starts_with("stop: a new schema has no column \"amount\""), "{found}");
}

#[tokio::test]
async fn column_whose_type_differs_from_the_captured_one_must_be_declared() {
    let named = |ty: &str, name: &str| json!({"type": ty, "connect.name": name});
    let typed = |name: &str| json!({"type": "string", "connect.parameters": {"__debezium.source.column.type": name}});
    for (field, ty, difference) in [
        (named("string", "io.debezium.data.Enum"), "text", Some("is an enum")),
        (named("long", "io.debezium.time.MicroDuration"), "interval", Some("has intervals")),
        (typed("CITEXT"), "text", Some("has another type")),
        (typed("VARCHAR"), "character varying", None),
        (typed("BPCHAR"), "character", None),
    ] {
        let registry = start(&[("orders-value", events("status", &field))]).await;
        let catalog = RegistryCatalog::load(&registry, |it| _ = Program::compile(INFERRED, it));
        let catalog = catalog.await.unwrap();
        let table = |sql: &str| Arc::clone(&Program::compile(sql, &catalog).unwrap().relations[0]);
        let schemas = Schemas::Registry(registry);
        assert_eq!(table(INFERRED).columns[1].ty.to_string(), ty);
        let error = Reader::of(table(INFERRED), &schemas).err().map(|error| error.to_string());
        assert_eq!(error.is_some(), difference.is_some(), "{error:?}");
        assert!(error.unwrap_or_default().contains(difference.unwrap_or_default()));

        let declared = format!("CREATE TABLE orders (*, status {ty}, PRIMARY KEY (id))");
        assert!(Reader::of(table(&declared), &schemas).is_ok());
    }
}
