//! Scans of append-only relations.

use std::sync::Arc;
use std::time::Duration;

use client::{NewTopic, OffsetSpec, TopicPartition};
use protocol::messages::ListOffsetsRequest;
use protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use sql::execute::Limits;
use sql_scan::Options;
use sql_types::SqlState;

use crate::support::{Cluster, FLUSH, at, event, eventually, item, query, stream, text};

/// Retention keeps the records that tests write with old timestamps.
fn unlimited(partitions: i32) -> NewTopic {
    NewTopic::new("t").with_partitions(partitions).with_config("retention.ms", "-1")
}

#[test]
fn reads_record_columns_and_generated_columns() {
    let cluster = Cluster::start(2);
    assert_eq!(cluster.query("SELECT count(*) FROM t").unwrap(), "0");
    let mut record = event(1, 7).with_key(&b"\xff"[..]);
    record.headers.push(("h".into(), Some("v".into())));
    cluster.write([record, item(1, 1, None)]);
    let raw = "SELECT _key, _value, _partition, _offset, _headers FROM t";
    assert_eq!(cluster.query(raw).unwrap(), r#"\xff|{"n": 7}|1|0|{"h": "v"} 1|NULL|1|1|{}"#);
    assert_eq!(cluster.query("SELECT twice, _offset, * FROM events").unwrap(), "14|0|7|14");
    assert_eq!(cluster.query(r"SELECT n FROM events WHERE _key = '\xff'").unwrap(), "7");
}

#[test]
fn reads_only_committed_records_and_ends_at_a_marker() {
    let cluster = Cluster::start(1);
    cluster.runtime.block_on(cluster.begin("a", event(0, 1)).commit_transaction()).unwrap();
    cluster.runtime.block_on(cluster.begin("a", event(0, 2)).abort_transaction()).unwrap();
    let open = cluster.begin("a", event(0, 3));
    cluster.write([event(0, 4)]);
    assert_eq!(cluster.query("SELECT n FROM events").unwrap(), "1");
    assert_eq!(cluster.query("SELECT n FROM events WHERE _offset > 0").unwrap(), "");
    cluster.runtime.block_on(open.commit_transaction()).unwrap();
    cluster.await_result("SELECT n FROM events", "1 3 4");
}

#[test]
fn query_has_one_snapshot_of_a_topic() {
    let cluster = Cluster::start(1);
    cluster.write([event(0, 1)]);
    let scans = cluster.reader.scans(Options::default());
    assert_eq!(query(&scans, "SELECT count(*) FROM t").unwrap(), "1");
    cluster.grow(2);
    cluster.write([event(0, 2), event(1, 3)]);
    assert_eq!(query(&scans, "SELECT n FROM events").unwrap(), "1");
    let join = "SELECT count(*) FROM events a JOIN events b ON a.n <= b.n";
    assert_eq!(cluster.query(join).unwrap(), "6");
}

#[test]
fn reads_only_the_selected_partitions_and_offsets() {
    let cluster = Cluster::start(3);
    cluster.write((0..300).map(|n| event(n as i32 % 3, n)));
    let options = Options::default();
    let progress = options.progress.clone();
    let sql = "SELECT n FROM events WHERE _partition = 1 AND _offset BETWEEN 10 AND 11";
    assert_eq!(cluster.measure(sql, options), ("31 34".to_owned(), 2));
    assert_eq!((progress.offsets_done(), progress.offsets_total(), progress.bytes()), (2, 2, 16));
}

#[test]
fn time_range_finds_late_records_unless_disorder_is_bounded() {
    let cluster = Cluster::with_configs(&[]);
    cluster.create(unlimited(1));
    // The marker's timestamp is the present, which must not end the range.
    cluster.runtime.block_on(cluster.begin("a", at(0, event(0, 0))).commit_transaction()).unwrap();
    cluster.await_result("SELECT n FROM events", "0");
    cluster.write((1..20_000).map(|n| at(n * 1000, event(0, n))));
    cluster.write([at(10_000, event(0, -1))]);
    let sql = "SELECT n FROM events WHERE _timestamp BETWEEN to_timestamp(10) AND to_timestamp(11)";
    assert_eq!(cluster.query(sql).unwrap(), "10 11 -1");
    let options = Options { max_disorder: Some(Duration::from_secs(5)), ..Options::default() };
    let (rows, records) = cluster.measure(sql, options);
    assert_eq!(rows, "10 11");
    assert!(records < 2_100, "{records}");
}

#[test]
fn lower_time_bound_skips_earlier_records() {
    let cluster = Cluster::with_configs(&[]);
    cluster.create(unlimited(2));
    cluster.write((0..100).map(|n| at(n * 1000, event(i32::from(n >= 50), n))));
    let sql = "SELECT n FROM events WHERE _timestamp > to_timestamp(97)";
    assert_eq!(cluster.measure(sql, Options::default()), ("98 99".to_owned(), 2));
}

#[test]
fn scan_of_a_source_needs_no_memory_from_the_budget() {
    let cluster = Cluster::start(1);
    cluster.write((0..5_000).map(|n| item(0, n, Some(n))));
    let limits = Limits { memory_bytes: 20_000, ..Limits::default() };
    let scans = cluster.reader.scans(Options::default());
    stream(&scans, "SELECT sum(n) FROM events", limits, &mut |_| Ok(())).unwrap();
    let error = stream(&scans, "SELECT sum(n) FROM items", limits, &mut |_| Ok(())).unwrap_err();
    assert_eq!(error.state(), SqlState::OutOfMemory);
}

#[test]
fn undecodable_record_fails_with_its_position_or_is_counted() {
    let cluster = Cluster::start(1);
    cluster.write([event(0, 1), text("secret"), text("{}"), event(0, 2)]);
    let error = cluster.query("SELECT n FROM events").unwrap_err();
    assert_eq!(error.state(), SqlState::DataCorrupted);
    assert!(error.message().contains("offset 1 of partition 0 of topic \"t\""), "{error}");
    assert!(error.hint().unwrap().contains("SET skip_undecodable = on"), "{error}");
    assert!(!error.to_string().contains("secret"), "{error}");

    let options = Options { skips_undecodable: true, ..Options::default() };
    let progress = options.progress.clone();
    assert_eq!(cluster.measure("SELECT n FROM events", options).0, "1 2");
    let warning = progress.warnings().remove(0);
    assert!(warning.contains("2 records") && warning.contains("offset 1 "), "{warning}");
}

#[test]
fn mask_applies_to_scans_and_to_separate_key_indexes() {
    let cluster = Cluster::start(1);
    cluster.write([item(0, 1, Some(42))]);
    assert_eq!(cluster.query("SELECT n FROM items WHERE id = 1").unwrap(), "42");
    let masked = cluster
        .reader_of("admin", cluster.client.clone())
        .with_mask(Arc::new(|_, _| Some(br#"{"n":0}"#.to_vec())));
    for sql in ["SELECT n FROM events", "SELECT n FROM items WHERE id = 1"] {
        assert_eq!(query(&masked.scans(Options::default()), sql).unwrap(), "0");
    }
}

#[test]
fn reads_across_the_tier_boundary() {
    const EARLIEST_LOCAL: i64 = -4;
    let archive = tempfile::tempdir().unwrap();
    let cluster = Cluster::with_configs(&[
        FLUSH,
        ("archive.url", archive.path().to_str().unwrap()),
        ("archive.interval.ms", "200"),
        ("log.retention.check.interval.ms", "100"),
    ]);
    let topic = unlimited(1).with_config("remote.storage.enable", "true");
    cluster.create(topic.with_config("local.retention.ms", "1"));
    cluster.write((0..100).map(|n| at(n * 1000, event(0, n))));
    let partition = ListOffsetsPartition { timestamp: EARLIEST_LOCAL, ..Default::default() };
    let topics = vec![ListOffsetsTopic { name: "t".into(), partitions: vec![partition] }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
    let admin = cluster.client.admin();
    eventually("the deletion of local records", || {
        let response = cluster.runtime.block_on(admin.request(None, &request)).unwrap();
        response.topics[0].partitions[0].offset == 100
    });
    let start = [(TopicPartition::new("t", 0), OffsetSpec::Earliest)];
    assert_eq!(cluster.runtime.block_on(admin.list_offsets(&start)).remove(0).1.unwrap().offset, 0);
    cluster.write([event(0, 100)]);
    assert_eq!(cluster.query("SELECT count(*), sum(n) FROM events").unwrap(), "101|5050");
    let sql = "SELECT n FROM events WHERE _timestamp >= to_timestamp(98)";
    assert_eq!(cluster.measure(sql, Options::default()), ("98 99 100".to_owned(), 3));
}
