//! The example of docs/connectors/change-data-capture.md, in a real worker.

use anyhow::ensure;
use e2e::platform::Platform;
use serde_json::{Map, Value, json};

use super::database::{DEADLINE, Engine, shared};
use super::delivery::wait_for;

const DOCS: &str = include_str!("../../../../../../docs/connectors/change-data-capture.md");

fn block(language: &str) -> &'static str {
    DOCS.split("```").find_map(|block| block.strip_prefix(language)).unwrap()
}

#[test]
fn example_emits_row_and_tombstone_and_advances_slot() {
    let (db, _turn) = shared(Engine::Postgres);
    db.run(block("sql"));
    let pairs = block("properties").lines().filter_map(|line| line.split_once('='));
    let mut config: Map<String, Value> =
        pairs.map(|(key, value)| (key.to_owned(), value.into())).collect();
    (config["database.port"], config["database.dbname"]) =
        (db.port.to_string().into(), db.name.clone().into());
    let platform = Platform::start().unwrap();
    platform.put_connector("orders-changes", &config.into()).unwrap();
    let row: Value = serde_json::from_str(block("json")).unwrap();
    assert_eq!(wait_for(&platform, "shop.public.orders", 1), [[json!(1), row]]);
    let end = db
        .run("DELETE FROM orders; CREATE TABLE other AS SELECT 1; SELECT pg_current_wal_lsn()")
        .remove(0);
    assert_eq!(wait_for(&platform, "shop.public.orders", 2)[1], [json!(1), Value::Null]);
    let sql = format!(
        "SELECT confirmed_flush_lsn >= '{end}' FROM pg_replication_slots WHERE slot_name = 'debezium'"
    );
    e2e::wait::until("the slot", DEADLINE, || {
        ensure!(db.run(&sql) == ["t"]);
        Ok(())
    })
    .unwrap();
}
