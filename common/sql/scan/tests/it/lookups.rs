//! Lookups by primary key.

use client::{NewTopic, TopicPartition};
use sql_scan::Options;
use sql_types::SqlState;

use crate::support::{Cluster, INDEX_BYTES, eventually, item, query, text};

const LOOKUP: &str = "SELECT n FROM items WHERE id = 1";

#[test]
fn lookup_reads_one_record_and_follows_changes() {
    let cluster = Cluster::start(1);
    cluster.write((0..100).map(|id| item(0, id, Some(id))));
    assert_eq!(cluster.measure(LOOKUP, Options::default()), ("1".to_owned(), 1));
    let sql = "SELECT _offset, _value FROM items WHERE id IN (7, 700)";
    assert_eq!(cluster.measure(sql, Options::default()), (r#"7|{"n": 7, "id": 7}"#.to_owned(), 1));

    cluster.runtime.block_on(cluster.begin("a", item(0, 2, None)).abort_transaction()).unwrap();
    cluster.write([item(0, 1, None)]);
    cluster.await_result(LOOKUP, "");
    assert_eq!(cluster.query("SELECT n FROM items WHERE id = 2").unwrap(), "2");
    cluster.grow(2);
    cluster.write([item(1, 1, Some(5))]);
    cluster.await_result(LOOKUP, "5");
    assert_eq!(cluster.measure(LOOKUP, Options::default()).1, 1);
}

#[test]
fn lookups_and_scans_of_one_query_agree() {
    let cluster = Cluster::start(1);
    cluster.write([item(0, 1, Some(1))]);
    let scans = cluster.reader.scans(Options::default());
    assert_eq!(query(&scans, LOOKUP).unwrap(), "1");
    cluster.write([item(0, 1, Some(2))]);
    cluster.await_result(LOOKUP, "2");
    assert_eq!(query(&scans, LOOKUP).unwrap(), "1");
    assert_eq!(query(&scans, "SELECT n FROM items").unwrap(), "1");
}

#[test]
fn table_beyond_the_memory_limit_is_scanned() {
    let cluster = Cluster::start(1);
    let rows = INDEX_BYTES as i64 / 100;
    cluster.write((0..rows).map(|id| item(0, id, Some(id))));
    assert_eq!(cluster.measure(LOOKUP, Options::default()), ("1".to_owned(), rows as u64));
    assert_eq!(cluster.indexes.memory_bytes(), 0);
}

#[test]
fn index_forgets_deleted_records_and_topics() {
    let cluster = Cluster::start(1);
    cluster.write([item(0, 1, Some(1))]);
    assert_eq!(cluster.query(LOOKUP).unwrap(), "1");
    let before = [(TopicPartition::new("t", 0), 1)];
    cluster.runtime.block_on(cluster.client.admin().delete_records(&before)).unwrap();
    cluster.await_result(LOOKUP, "");

    cluster.write([item(0, 1, Some(2))]);
    cluster.await_result(LOOKUP, "2");
    cluster.delete();
    cluster.create(NewTopic::new("t").with_partitions(1));
    cluster.write([item(0, 1, Some(3))]);
    cluster.await_result(LOOKUP, "3");
}

#[test]
fn lookup_treats_undecodable_records_as_a_scan_does() {
    let cluster = Cluster::start(1);
    cluster.write([item(0, 1, Some(1)), text(r#"{"id":1,"n":"x"}"#)]);
    let skipping = || Options { skips_undecodable: true, ..Options::default() };
    assert_eq!(cluster.query(LOOKUP).unwrap_err().state(), SqlState::DataCorrupted);
    assert_eq!(cluster.measure(LOOKUP, skipping()).0, "1");

    cluster.write([text("no key"), item(0, 1, Some(2))]);
    eventually("the update", || cluster.measure(LOOKUP, skipping()) == ("2".to_owned(), 1));
    let options = skipping();
    let progress = options.progress.clone();
    cluster.measure(LOOKUP, options);
    assert_eq!(progress.skipped(), 1);
    assert_eq!(cluster.query(LOOKUP).unwrap_err().state(), SqlState::DataCorrupted);
}

#[test]
fn index_stops_answering_without_its_brokers() {
    let mut cluster = Cluster::start(1);
    cluster.write([item(0, 1, Some(1))]);
    assert_eq!(cluster.query(LOOKUP).unwrap(), "1");
    cluster.runtime.block_on(cluster.broker.stop());
    eventually("an error", || {
        cluster.query(LOOKUP).is_err_and(|error| error.state() == SqlState::ConnectionFailure)
    });
    cluster.runtime.block_on(cluster.broker.restart());
    eventually("a new index", || cluster.query(LOOKUP).is_ok_and(|rows| rows == "1"));
}
