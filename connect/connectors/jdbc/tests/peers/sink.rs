//! The sink's modes, its order, and what it does with failures.

use connect_api::config::ConfigProblem;
use connect_api::{
    ConnectRecord, Connector, OpenedPartition, Schema, SchemaAndValue, SchemaBuilder, Struct,
    TopicPartition, Type, Value, data_problem,
};
use connect_jdbc::JdbcSinkConnector;

use crate::database::Database;
use crate::debezium::debezium_sink;
use crate::server::MYSQL_EAST_OF_UTC;
use crate::worker::{Sink, build_struct, item};

on_both!(
    batch_equals_sequential_writes,
    supports_each_primary_key_mode,
    update_changes_only_existing_rows,
    adds_columns_mid_batch,
    reports_bad_rows_and_writes_the_rest,
    updates_keep_their_order_around_rejected_rows,
    retry_writes_no_duplicates,
    widened_column_accepts_wider_values,
    upsert_rejects_conflict_on_another_unique_key,
    reports_values_that_their_column_rounds,
    missing_table_fails_task_without_dead_letters,
    reports_table_that_it_recreates,
    reports_table_that_it_creates_for_a_resumed_topic,
    reports_rows_that_precede_a_view,
);

const BY_KEY: &str =
    "insert.mode=upsert; pk.mode=record_key; pk.fields=id; delete.enabled=true; auto.create=true";

async fn batch_equals_sequential_writes(db: Database) {
    let mut sink = Sink::start(&db.config(BY_KEY)).await;
    let mut records = vec![item(0, None)];
    let mut expected = std::collections::BTreeMap::new();
    for at in 0..1500 {
        let id = if at < 700 { at } else { at * at % 101 };
        let name = format!("n{at}");
        if at > 700 && at % 11 < 3 {
            expected.remove(&id);
            records.push(item(id, None));
        } else {
            expected.insert(id, format!("{id}|{name}"));
            records.push(item(id, Some(&name)));
        }
    }
    assert_eq!(sink.put(records).await, []);
    assert_eq!(
        db.run("SELECT * FROM items ORDER BY id").await,
        expected.into_values().collect::<Vec<_>>()
    );
}

async fn reports_table_that_it_recreates(db: Database) {
    let problems = data_problem::Collector::default();
    let mut sink = Sink::start(&db.config(BY_KEY)).await;
    assert_eq!(problems.scope(sink.put([item(1, Some("a"))])).await, []);
    assert_eq!(problems.take(), []);

    db.run("DROP TABLE items").await;
    assert_eq!(problems.scope(sink.put([item(1, None), item(2, Some("b"))])).await, []);
    let reports = problems.take();
    let [report] = &reports[..] else { panic!("{reports:?}") };
    assert_eq!((report.reason, &*report.subject), ("TargetRecreated", "items"));
    assert_eq!(db.run("SELECT * FROM items").await, ["2|b"]);
}

async fn reports_table_that_it_creates_for_a_resumed_topic(db: Database) {
    let run = async |table: &str, committed| {
        let config = db.config(&format!("{BY_KEY}; table.name.format={table}"));
        let mut sink = Sink::start(&config).await;
        let opened = OpenedPartition { partition: TopicPartition::new("items", 0), committed };
        sink.task.open(&[opened]).await.unwrap();
        let problems = data_problem::Collector::default();
        assert_eq!(problems.scope(sink.put([item(1, Some("a"))])).await, []);
        problems.take().iter().map(|report| report.reason).collect::<Vec<_>>()
    };
    assert!(run("first", None).await.is_empty());
    assert!(run("first", Some(1)).await.is_empty());
    assert_eq!(run("second", Some(1)).await, ["TargetRecreated"]);
}

fn item_with_key_schema(name: &str) -> ConnectRecord {
    let schema = SchemaBuilder::structure().name(name).field("id", Schema::int32()).build();
    let key = Struct::new(schema.clone(), vec![Value::Int32(1)]).unwrap();
    let key = SchemaAndValue::new(schema, Value::Struct(key));
    ConnectRecord { key, ..item(1, Some("a")) }
}

#[tokio::test]
async fn reports_that_another_sink_has_written_the_table_of_a_view() {
    let db = Database::postgres().await;
    let problems = data_problem::Collector::default();
    let reasons = || problems.take().iter().map(|report| report.reason).collect::<Vec<_>>();
    let open = async |name: &str, committed| {
        let mut sink = Sink::start_named(name, &db.config(BY_KEY)).await;
        let opened = OpenedPartition { partition: TopicPartition::new("items", 0), committed };
        problems.scope(sink.task.open(&[opened])).await.unwrap();
        sink
    };
    let write = async |sink: &mut Sink| {
        let record = item_with_key_schema("vltava.sql.items.Key");
        assert_eq!(problems.scope(sink.put([record])).await, []);
        reasons()
    };
    assert!(write(&mut open("old", None).await).await.is_empty());
    let mut paused = open("old", Some(1)).await;
    assert!(write(&mut paused).await.is_empty());
    db.run("DELETE FROM items").await;
    assert!(write(&mut open("it's new", None).await).await.is_empty());

    // An idle sink reports the other one, and does not take the table from it.
    open("old", Some(1)).await;
    assert_eq!(reasons(), ["TargetChanged"]);
    assert!(write(&mut open("it's new", Some(1)).await).await.is_empty());

    // A check that fails at the start is repeated without a record.
    let allow = async |is_allowed: bool| {
        let system = Database { name: "postgres".to_owned(), ..db };
        system.run(&format!("ALTER DATABASE {} ALLOW_CONNECTIONS {is_allowed}", db.name)).await;
    };
    allow(false).await;
    let mut idle = open("old", Some(1)).await;
    assert!(reasons().is_empty() && idle.task.wakes_at().is_some());
    allow(true).await;
    problems.scope(idle.task.put(&[])).await.unwrap();
    assert_eq!(reasons(), ["TargetChanged"]);
    assert_eq!(idle.task.wakes_at(), None);

    // A sink that was not restarted checks again after an interval.
    tokio::time::sleep(std::time::Duration::from_secs(10)).await;
    assert_eq!(write(&mut paused).await, ["TargetChanged"]);
    assert!(write(&mut open("old", Some(1)).await).await.is_empty());

    db.run("COMMENT ON TABLE items IS 'shared'").await;
    assert!(write(&mut open("it's new", Some(1)).await).await.is_empty());
    assert_eq!(db.run("SELECT obj_description('items'::regclass)").await, ["shared"]);
}

async fn reports_rows_that_precede_a_view(db: Database) {
    // The name of the key's schema, further options, and the offset of each opened partition.
    let run = async |name: &str, pairs: &str, offsets: &[(i32, Option<i64>)]| {
        let mut sink = Sink::start(&db.config(&format!("{BY_KEY}; {pairs}"))).await;
        let opened = offsets.iter().map(|&(partition, committed)| OpenedPartition {
            partition: TopicPartition::new("items", partition),
            committed,
        });
        sink.task.open(&opened.collect::<Vec<_>>()).await.unwrap();
        let record = item_with_key_schema(name);
        let problems = data_problem::Collector::default();
        for _ in 0..2 {
            assert_eq!(problems.scope(sink.put([record.clone()])).await, []);
        }
        problems.take().iter().map(|report| report.reason).collect::<Vec<_>>()
    };
    let view = "vltava.sql.items.Key";
    assert!(run(view, "tasks.max=1", &[(0, None)]).await.is_empty());
    assert_eq!(run(view, "tasks.max=1", &[(0, None), (1, None)]).await, ["TargetNotEmpty"]);

    assert!(run(view, "tasks.max=1", &[(0, None), (1, Some(1))]).await.is_empty());
    assert!(run(view, "tasks.max=1", &[(1, None)]).await.is_empty());
    assert!(run(view, "tasks.max=2", &[(0, None)]).await.is_empty());
    assert!(run("shop.items.Key", "tasks.max=1", &[(0, None)]).await.is_empty());
}

async fn supports_each_primary_key_mode(db: Database) {
    let record = |region: &str, name| {
        let key = build_struct(&[("region", Value::string(region)), ("id", Value::Int32(1))]);
        ConnectRecord { key, ..item(1, name) }
    };
    let records = [
        record("a", Some("x")),
        record("A", Some("y")),
        record("b", Some("y")),
        record("c", Some("y")),
    ];
    let deletes = [record("b", None), record("c", None)];
    for (table, pairs, rows) in [
        ("plain", "insert.mode=insert; fields.whitelist=name", &["x", "y", "y", "y"][..]),
        (
            "kafka",
            "pk.mode=kafka; fields.whitelist=id",
            &["items|0|0|1", "items|0|1|1", "items|0|2|1", "items|0|3|1"],
        ),
        ("by_key", "pk.mode=record_key; delete.enabled=true", &["A|1|y", "a|1|x"]),
        ("by_field", "pk.mode=record_value; pk.fields=id", &["1|y"]),
        ("by_all", "pk.mode=record_value", &["1|x", "1|y"]),
    ] {
        let config = db.config(&format!(
            "insert.mode=upsert; auto.create=true; table.name.format=${{topic}}_{table}; {pairs}"
        ));
        let reported =
            Sink::start(&config).await.put(records.iter().chain(&deletes).cloned()).await;
        assert_eq!(reported.len(), if table == "by_key" { 0 } else { 2 }, "{reported:?}");
        let mut found = db.run(&format!("SELECT * FROM items_{table}")).await;
        found.sort();
        assert_eq!(found, rows, "{table}");
    }
}

async fn update_changes_only_existing_rows(db: Database) {
    db.run(r#"CREATE TABLE items ("NAME" text, id int PRIMARY KEY); INSERT INTO items VALUES ('old', 1)"#).await;
    let mut sink =
        Sink::start(&db.config("insert.mode=UPDATE; pk.mode=record_value; pk.fields=id")).await;
    assert_eq!(sink.put([item(1, Some("a")), item(2, Some("b")), item(1, Some("c"))]).await, []);
    assert_eq!(db.run("SELECT * FROM items").await, ["c|1"]);
}

async fn adds_columns_mid_batch(db: Database) {
    let wider = |id| ConnectRecord {
        value: build_struct(&[("name", Value::string("b")), ("age", Value::Int64(7))]),
        ..item(id, None)
    };
    let mut fixed = Sink::start(&db.config(BY_KEY)).await;
    let reported = fixed.put([item(1, Some("a")), wider(2)]).await;
    assert_eq!(
        reported,
        [(1, "the table items has no column age; add it, or set auto.evolve to true".to_owned())]
    );
    let mut evolving = Sink::start(&db.config(&format!("{BY_KEY}; auto.evolve=true"))).await;
    assert_eq!(evolving.put([item(2, Some("a")), wider(2), item(2, Some("c"))]).await, []);
    assert_eq!(fixed.put([wider(3)]).await, []);
    assert_eq!(db.run("SELECT * FROM items ORDER BY id").await, ["1|a|NULL", "2|c|7", "3|b|7"]);
}

async fn widened_column_accepts_wider_values(db: Database) {
    db.run("CREATE TABLE items (n int, x float4)").await;
    let record = |n, x| ConnectRecord {
        value: build_struct(&[("n", Value::Int64(n)), ("x", Value::Float64(x))]),
        ..item(1, None)
    };
    let mut sink = Sink::start(&db.config("")).await;
    assert_eq!(sink.put([record(1, 0.5)]).await, []);
    let changes =
        db.either("ALTER n TYPE bigint, ALTER x TYPE float8", "MODIFY n bigint, MODIFY x double");
    db.run(&format!("ALTER TABLE items {changes}")).await;
    assert_eq!(sink.put([record(3_000_000_000, 0.123_456_789_012_3)]).await, []);
    assert_eq!(db.run("SELECT * FROM items WHERE n > 1").await, ["3000000000|0.1234567890123"]);
}

async fn reports_bad_rows_and_writes_the_rest(db: Database) {
    let deferred = db.either("DEFERRABLE INITIALLY DEFERRED", "");
    db.run(&format!(
        "CREATE TABLE items (id int UNIQUE {deferred}, name varchar(3) NOT NULL, CHECK (id < 900))"
    ))
    .await;
    let mut records: Vec<_> = (0..300).map(|id| item(id, Some("ok"))).collect();
    records[0] = item(0, Some("too long"));
    records[70] = item(69, Some("two"));
    records[71] = item(999, Some("ok"));
    records[150].value = SchemaAndValue::new(Schema::string(), Value::string("no struct"));
    records[200].value =
        build_struct(&[("id", Value::string("many")), ("name", Value::string("ok"))]);
    records[298].value = build_struct(&[("id", Value::Int32(298))]);
    records[299].value = build_struct(&[("id", Value::Int32(299)), ("name", Value::Null)]);
    let reported = Sink::start(&db.config("")).await.put(records).await;
    assert_eq!(
        reported.iter().map(|(at, _)| *at).collect::<Vec<_>>(),
        [0, 70, 71, 150, 200, 298, 299]
    );
    assert_eq!(db.run("SELECT count(*), count(DISTINCT id) FROM items").await, ["293|293"]);
}

async fn updates_keep_their_order_around_rejected_rows(db: Database) {
    db.run("CREATE TABLE items (id int, name varchar(3)); INSERT INTO items (id) VALUES (0), (1)")
        .await;
    let mut records: Vec<_> = (0..200).map(|at| item(at % 2, Some(&at.to_string()))).collect();
    records[70] = item(0, Some("too long"));
    records[199] = item(1, Some("too long"));
    let config = db.config("insert.mode=update; pk.mode=record_value; pk.fields=id");
    let reported = Sink::start(&config).await.put(records).await;
    assert_eq!(reported.iter().map(|(at, _)| *at).collect::<Vec<_>>(), [70, 199]);
    assert_eq!(db.run("SELECT * FROM items ORDER BY id").await, ["0|198", "1|197"]);
}

async fn retry_writes_no_duplicates(db: Database) {
    db.run("CREATE TABLE items (id int, name text)").await;
    let mut sink = Sink::start(&db.config("batch.size=2")).await;
    sink.put([item(0, Some("a"))]).await;
    db.end_sessions().await;
    let elsewhere = ConnectRecord { topic: "later".into(), ..item(4, Some("a")) };
    let records = sink.consume((1..=3).map(|id| item(id, Some("a"))).chain([elsewhere]));
    while !sink.task.put(&records).await.unwrap_err().to_string().contains("no table later") {}
    db.run("CREATE TABLE later (id int, name text)").await;
    sink.task.put(&records).await.unwrap();
    assert_eq!(
        db.run("SELECT id FROM items UNION ALL SELECT id FROM later ORDER BY id").await,
        ["0", "1", "2", "3", "4"]
    );
}

async fn missing_table_fails_task_without_dead_letters(db: Database) {
    let config = db.config("topics=items; max.retries=2");
    let problem = "there is no table items; create it, or set auto.create to true";
    assert_eq!(
        JdbcSinkConnector.validate_live(&config),
        [(
            "table.name.format".to_owned(),
            ConfigProblem::invalid("table.name.format", problem).message
        )]
    );
    let mut sink = Sink::start(&config).await;
    let records = sink.consume([item(1, Some("a"))]);
    for is_retriable in [true, true, false] {
        let error = sink.task.put(&records).await.unwrap_err();
        assert!(
            error.is_retriable() == is_retriable && error.to_string().contains(problem),
            "{error}"
        );
    }
}

async fn upsert_rejects_conflict_on_another_unique_key(db: Database) {
    db.run("CREATE TABLE items (id int PRIMARY KEY, name varchar(9) UNIQUE)").await;
    let rows = [(1, "a"), (2, "a"), (3, "b"), (3, "a"), (1, "a"), (1, "c")];
    let records = rows.map(|(id, name)| item(id, Some(name)));
    let rejected = Sink::start(&db.config(BY_KEY)).await.put(records).await;
    assert!(
        matches!(&rejected[..], [(1, error), (3, _)] if error.contains("unique")),
        "{rejected:?}"
    );
    assert_eq!(db.run("SELECT * FROM items ORDER BY id").await, ["1|c", "3|b"]);
}

#[tokio::test]
async fn explains_postgres_upsert_into_table_with_another_key() {
    let db = Database::postgres().await;
    db.run("CREATE TABLE items (id int, name varchar(9), PRIMARY KEY (id, name))").await;
    let mut sink = Sink::start(&db.config(BY_KEY)).await;
    let records = sink.consume([item(1, Some("a"))]);
    let error = sink.task.put(&records).await.unwrap_err().to_string();
    assert!(error.contains("add a primary key or unique index on the key columns"), "{error}");
}

#[tokio::test]
async fn reports_mysql_upsert_without_unique_key() {
    let db = Database::mysql().await;
    db.run("CREATE TABLE items (id int, name varchar(9), KEY (id), UNIQUE (id, name))").await;
    let problems = data_problem::Collector::default();
    let mut sink = Sink::start(&db.config(BY_KEY)).await;
    assert_eq!(problems.scope(sink.put([item(1, Some("a"))])).await, []);
    let reports = problems.take();
    let [report] = &reports[..] else { panic!("{reports:?}") };
    assert_eq!((report.reason, &*report.subject), ("RecordsRepeated", "items"));

    db.run("ALTER TABLE items ADD UNIQUE (id)").await;
    assert_eq!(problems.scope(sink.put([item(1, Some("b"))])).await, []);
    assert_eq!(problems.take(), []);
    assert_eq!(db.run("SELECT * FROM items").await, ["1|b"]);
}

#[tokio::test]
async fn reports_instants_that_mysql_session_zone_shifts() {
    let db = Database::mysql_on(&MYSQL_EAST_OF_UTC).await;
    db.run("CREATE TABLE items (at timestamp NULL, plain datetime)").await;
    let zoned = SchemaBuilder::new(Type::String).name("io.debezium.time.ZonedTimestamp").build();
    let schema =
        SchemaBuilder::structure().field("at", zoned.clone()).field("plain", zoned).build();
    let values = vec![Value::string("1970-01-02T00:00:00Z"); 2];
    let value = Value::Struct(Struct::new(schema.clone(), values).unwrap());
    let record = ConnectRecord { value: SchemaAndValue::new(schema, value), ..item(1, None) };
    let problems = data_problem::Collector::default();

    let mut sink = Sink::start(&db.config("db.timezone=+02:00")).await;
    assert_eq!(problems.scope(sink.put([record.clone()])).await, []);
    assert_eq!(problems.take(), []);
    assert_eq!(db.run("SELECT UNIX_TIMESTAMP(at) FROM items").await, ["86400"]);

    for (mut sink, option) in [
        (Sink::start(&db.config("")).await, "db.timezone"),
        (debezium_sink(&db, "").await, "use.time.zone"),
    ] {
        assert_eq!(problems.scope(sink.put([record.clone()])).await, []);
        let reports = problems.take();
        let [report] = &reports[..] else { panic!("{reports:?}") };
        assert_eq!((report.reason, &*report.subject), ("ValueAltered", "items.at"));
        assert!(report.message.contains(option), "{report:?}");
    }
}

#[tokio::test]
async fn reports_instants_whose_local_time_occurs_twice() {
    let db = Database::mysql_on(&MYSQL_EAST_OF_UTC).await;
    db.run("CREATE TABLE items (at datetime)").await;
    let zoned = SchemaBuilder::new(Type::String).name("io.debezium.time.ZonedTimestamp").build();
    let schema = SchemaBuilder::structure().field("at", zoned).build();
    let problems = data_problem::Collector::default();
    let mut sink = Sink::start(&db.config("db.timezone=Europe/Prague")).await;
    for (time, reports) in [("2026-10-24T23:30:00Z", 0), ("2026-10-25T00:30:00Z", 1)] {
        let value = Value::Struct(Struct::new(schema.clone(), vec![Value::string(time)]).unwrap());
        let value = SchemaAndValue::new(schema.clone(), value);
        assert_eq!(problems.scope(sink.put([ConnectRecord { value, ..item(1, None) }])).await, []);
        assert_eq!(problems.take().len(), reports, "{time}");
    }
}

async fn reports_values_that_their_column_rounds(db: Database) {
    let datetime = db.either("timestamp(0)", "datetime");
    db.run(&format!(
        "CREATE TABLE items (price decimal(10,2), n int, x float4, d date, at {datetime}, t time(1))"
    ))
    .await;
    let problems = data_problem::Collector::default();
    let mut sink = Sink::start(&db.config("")).await;
    for (column, kept, rounded) in [
        ("price", "1.2500", "0.0049"),
        ("n", "19", "19.49"),
        ("x", "0.1", "0.123456789012"),
        ("d", "2020-01-01 00:00:00", "2020-01-01 13:14:15"),
        ("at", "2020-01-01 13:14:15.000", "2020-01-01 13:14:15.25"),
        ("t", "13:14:15.2", "13:14:15.25"),
    ] {
        let records = [kept, rounded].map(|text| ConnectRecord {
            value: build_struct(&[(column, Value::string(text))]),
            ..item(1, None)
        });
        let rejected = problems.scope(sink.put(records)).await;
        let reports = problems.take();
        if db.is_postgres && column == "n" {
            assert!(matches!(rejected[..], [_]) && reports.is_empty(), "{rejected:?} {reports:?}");
            continue;
        }
        assert_eq!(rejected, []);
        let [report] = &reports[..] else { panic!("{column}: {reports:?}") };
        assert_eq!((report.reason, report.count), ("ValueRounded", 1));
        assert_eq!(report.subject, format!("items.{column}"));
    }
}

#[tokio::test]
async fn deletes_by_mysql_bit_key() {
    let db = Database::mysql().await;
    db.run("CREATE TABLE items (id bit(16) PRIMARY KEY); INSERT INTO items VALUES (12), (258), (0x3132)").await;
    let deletes = [vec![1_u8, 2], b"12".to_vec()].map(|bytes| ConnectRecord {
        key: SchemaAndValue::new(Schema::bytes(), Value::Bytes(bytes.into())),
        ..item(1, None)
    });
    assert_eq!(Sink::start(&db.config(BY_KEY)).await.put(deletes).await, []);
    assert_eq!(db.run("SELECT id + 0 FROM items").await, ["12"]);
}
