//! Scans of tables.

use std::sync::{Arc, Once};

use client::{NewTopic, ProducerRecord};
use sql_scan::Options;

use crate::support::{Cluster, FLUSH, at, eventually, item, query, text};

#[test]
fn table_has_the_last_row_of_each_key() {
    let cluster = Cluster::start(1);
    cluster.write([
        item(0, 1, Some(1)),
        item(0, 2, Some(2)),
        item(0, 1, Some(3)),
        item(0, 2, None),
    ]);
    assert_eq!(cluster.query("SELECT *, _offset FROM items").unwrap(), "1|3|2");
    assert_eq!(cluster.query("SELECT count(*) FROM items").unwrap(), "1");
    for replaced in ["n = 1", "_offset < 2"] {
        assert_eq!(cluster.query(&format!("SELECT * FROM items WHERE {replaced}")).unwrap(), "");
    }
}

#[test]
fn highest_timestamp_decides_between_partitions_but_not_within_one() {
    let cluster = Cluster::with_configs(&[]);
    cluster.create(NewTopic::new("t").with_partitions(1).with_config("retention.ms", "-1"));
    cluster.write([
        at(9, item(0, 1, Some(1))),
        at(1, item(0, 1, Some(2))),
        at(1, item(0, 2, Some(3))),
        at(5, item(0, 3, Some(4))),
    ]);
    cluster.grow(2);
    cluster.write([
        at(5, item(1, 1, Some(5))),
        at(2, item(1, 2, None)),
        at(5, item(1, 3, Some(6))),
    ]);
    for filter in ["true", "id IN (1, 2, 3)"] {
        let sql = format!("SELECT * FROM items WHERE {filter} ORDER BY id");
        assert_eq!(cluster.query(&sql).unwrap(), "1|2 3|6", "{filter}");
    }
    assert_eq!(cluster.query("SELECT * FROM items WHERE _partition = 0").unwrap(), "1|2");
}

#[test]
fn change_event_can_move_a_row_and_truncate_is_never_skipped() {
    let cluster = Cluster::start(1);
    cluster.write([
        text(r#"{"op":"c","after":{"id":1,"n":1}}"#),
        text(r#"{"op":"u","before":{"id":1},"after":{"id":2,"n":2}}"#),
    ]);
    assert_eq!(cluster.query("SELECT * FROM captured").unwrap(), "2|2");
    assert_eq!(cluster.query("SELECT * FROM captured WHERE id IN (1, 2)").unwrap(), "2|2");
    cluster.write([text(r#"{"op":"t"}"#)]);
    let options = Options { skips_undecodable: true, ..Default::default() };
    let error = query(&cluster.reader.scans(options), "SELECT * FROM captured");
    assert!(error.unwrap_err().message().starts_with("cannot read past offset 2 "));
}

#[test]
fn compaction_during_a_scan_hides_no_row() {
    let cluster = Arc::new(Cluster::with_configs(&[FLUSH, ("log.cleaner.backoff.ms", "50")]));
    let topic = NewTopic::new("t").with_partitions(1).with_config("cleanup.policy", "compact");
    cluster
        .create(topic.with_config("segment.ms", "1").with_config("min.cleanable.dirty.ratio", "0"));
    // The rows exceed the consumer's buffer.
    let value = format!(r#"{{"n":0,"padding":"{}"}}"#, "x".repeat(100_000));
    cluster.write((0..100).map(|id| text(&value).with_key(id.to_string())));

    let compacted = Once::new();
    let writer = Arc::clone(&cluster);
    let compact_at_first_record = move |_: Option<&[u8]>, _: &[u8]| {
        compacted.call_once(|| {
            writer.write((1..100).map(|id| item(0, id, Some(1))));
            // This scan ends at an offset that compaction removes.
            eventually("compaction", || {
                writer.write([item(0, 1, Some(1))]);
                writer.query("SELECT count(*) FROM t WHERE _offset BETWEEN 98 AND 99").unwrap()
                    == "0"
            });
        });
        None
    };
    let reader = cluster.reader.clone().with_mask(Arc::new(compact_at_first_record));
    let scans = reader.scans(Options::default());
    assert_eq!(query(&scans, "SELECT count(*), sum(n) FROM items").unwrap(), "100|99");
}

#[test]
fn later_scan_of_a_transactional_table_keeps_the_snapshot() {
    let cluster = Cluster::start(1);
    cluster.runtime.block_on(cluster.begin("a", item(0, 1, Some(1))).commit_transaction()).unwrap();
    cluster.await_result("TABLE items", "1|1");
    let scans = cluster.reader.scans(Options::default());
    assert_eq!(query(&scans, "TABLE items").unwrap(), "1|1");
    cluster.write([item(0, 1, Some(2))]);
    assert_eq!(query(&scans, "TABLE items").unwrap(), "1|1");
}

#[test]
fn undecodable_record_matters_only_until_its_key_is_replaced() {
    const SUM: &str = "SELECT sum(n) FROM items";
    let cluster = Cluster::start(1);
    let undecodable = |id| ProducerRecord { value: Some("{".into()), ..item(0, id, None) };
    cluster.write([undecodable(1), undecodable(2), undecodable(3), item(0, 1, Some(5))]);
    let error = cluster.query(SUM).unwrap_err();
    assert!(error.message().contains("offset 1 "), "{error}");

    cluster.write([item(0, 2, Some(6)), item(0, 3, None)]);
    assert_eq!(cluster.query(SUM).unwrap(), "11");
    // A lookup scans the table if a slow broker has delayed the index.
    eventually("a lookup in the index", || {
        let (rows, records) =
            cluster.measure("SELECT n FROM items WHERE id = 2", Options::default());
        assert_eq!(rows, "6");
        records == 1
    });
}

#[test]
fn key_that_is_not_the_primary_key_replaces_no_undecodable_record() {
    let cluster = Cluster::start(1);
    let values = [r#"{"id":1,"n":1}"#, r#"{"id":1,"n":"x"}"#, r#"{"id":2,"n":2}"#];
    cluster.write(values.map(|value| text(value).with_key("customer")));
    let error = cluster.query("TABLE items").unwrap_err();
    assert!(error.message().contains("offset 1 "), "{error}");
}

#[test]
fn view_has_a_row_for_each_representation_of_a_key() {
    let cluster = Cluster::start(1);
    let prices = [r#"{"price":1.0}"#, r#"{"price":1.00}"#];
    cluster.write(prices.map(|price| text(price).with_key(price)));
    assert_eq!(cluster.query("SELECT count(*) FROM prices WHERE price = 1").unwrap(), "1");
    assert_eq!(cluster.query("SELECT count(*) FROM view_prices WHERE price = 1").unwrap(), "2");
}

#[test]
fn tombstones_of_a_views_earlier_keys_delete_only_its_earlier_rows() {
    let cluster = Cluster::start(1);
    let old = [r#"{"price":1,"large":true}"#, r#"{"price":"2"}"#, r#"{"cost":3}"#];
    let new = [r#"{"price":1}"#, r#"{"price":2}"#];
    cluster.write(old.map(|row| text(row).with_key(row)));
    let error = cluster.query("TABLE view_prices").unwrap_err();
    assert!(error.message().contains("no column \"price\""), "{error}");

    cluster.write(new.map(|row| text(row).with_key(row)));
    cluster.write(old.map(|key| ProducerRecord { value: None, ..text("").with_key(key) }));
    assert_eq!(cluster.query("SELECT count(*), sum(price) FROM view_prices").unwrap(), "2|3");
    assert_eq!(cluster.query("SELECT price FROM view_prices WHERE price = 1").unwrap(), "1");
}
