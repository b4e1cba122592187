//! The sink keeps primary keys as the records have them.

use connect_api::{ConnectRecord, Schema, SchemaAndValue, Value};

use crate::database::Database;
use crate::worker::{Sink, item};

on_both!(trailing_space_is_significant_in_key, zero_key_is_not_auto_incremented);

const BY_KEY: &str =
    "insert.mode=upsert; pk.mode=record_key; delete.enabled=true; auto.create=true";

async fn trailing_space_is_significant_in_key(db: Database) {
    let records =
        [("a", Some("x")), ("a ", Some("y")), ("a ", None)].map(|(key, name)| ConnectRecord {
            key: SchemaAndValue::new(Schema::string(), Value::string(key)),
            ..item(1, name)
        });
    let mut sink = Sink::start(&db.config(&format!("{BY_KEY}; pk.fields=k"))).await;
    assert_eq!(sink.put(records).await, []);
    assert_eq!(db.run("SELECT k, name FROM items").await, ["a|x"]);
}

async fn zero_key_is_not_auto_incremented(db: Database) {
    db.run("CREATE TABLE items (id SERIAL_KEY, name text)").await;
    let mut sink = Sink::start(&db.config(&format!("{BY_KEY}; pk.fields=id"))).await;
    assert_eq!(sink.put([item(0, Some("x")), item(0, Some("y"))]).await, []);
    assert_eq!(db.run("SELECT * FROM items").await, ["0|y"]);
}
