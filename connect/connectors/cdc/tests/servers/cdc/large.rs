//! Tests at ten times the usual size, and a comparison with Debezium.

mod debezium;

use anyhow::{Context, ensure};
use e2e::platform::{DEADLINE, Part, Platform};
use serde_json::json;

use super::database::{Database, Engine};
use super::delivery::{AS_JSON, wait_for};

on!([postgres = Postgres, mariadb = MariaDb]: memory_does_not_grow_with_tables_transactions_or_rows);

/// Worker memory limit in MiB, smaller than both the table and the transaction.
const BUDGET: u64 = 300;

/// 30 rows of 10 MB and 100,000 of 1 kB, first in a snapshot, and then in one transaction.
fn memory_does_not_grow_with_tables_transactions_or_rows(engine: Engine) {
    let server = engine.start(&std::env::temp_dir());
    let db = Database::create(engine, &server);
    let numbers: Vec<String> = (0..1000).map(|number| format!("({number})")).collect();
    db.with_table()
        .run(&format!("CREATE TABLE n (n int); INSERT INTO n VALUES {}", numbers.join(",")));
    let fill = |first: u32| {
        db.run(&format!(
            "BEGIN; INSERT INTO t SELECT {first} + n, repeat('0123456789', 1000000 + n) FROM n WHERE n < 30;
             INSERT INTO t SELECT {first} + 1000 + a.n * 1000 + b.n, repeat('x', 1000) FROM n a, n b WHERE a.n < 100; COMMIT"
        ))
    };
    if engine != Engine::Postgres {
        db.run("ALTER TABLE t MODIFY item longtext");
    }
    fill(0);
    let pairs = format!(
        "{AS_JSON};key.converter.schemas.enable=false;value.converter=org.apache.kafka.connect.storage.StringConverter;table.exclude.list=.*\\.n;
         transforms=row,item;transforms.row.type=io.debezium.transforms.ExtractNewRecordState;
         transforms.item.type=org.apache.kafka.connect.transforms.ExtractField$Value;transforms.item.field=item;
         producer.override.max.request.size=20000000;topic.creation.default.partitions=1;
         topic.creation.default.replication.factor=1;topic.creation.default.max.message.bytes=20000000"
    );
    let platform = Platform::start().unwrap();
    platform.put_connector("capture", &json!(db.config(&pairs))).unwrap();
    let snapshot = e2e::wait::until("the snapshot", DEADLINE, || {
        let offsets = platform.get(Part::Worker, "/connectors/capture/offsets")?;
        let mut offsets = offsets["offsets"].as_array().into_iter().flatten();
        let position = offsets.find(|entry| entry["partition"]["table"].is_null());
        let offset = &position.context("no position")?["offset"];
        ensure!(!offset.as_object().context("no offset")?.contains_key("snapshot"), "{offset}");
        Ok(())
    });
    snapshot.unwrap_or_else(|error| panic!("{error}\n{}", platform.log(Part::Worker)));
    fill(1_000_000);
    db.run("CREATE TABLE done (id int PRIMARY KEY, item text); INSERT INTO done VALUES (1, 'x')");
    wait_for(&platform, &db.topic("p").replace(".t", ".done"), 1);
    let peak = platform.peak_memory(Part::Worker).unwrap();
    eprintln!("{engine:?}: the worker's peak memory is {peak} MiB");
    assert!(peak < BUDGET);
}
