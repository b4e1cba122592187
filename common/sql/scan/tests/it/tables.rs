//! Scans of tables.

use client::NewTopic;
use sql_scan::Options;

use crate::support::{Cluster, at, eventually, item, query, text};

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
fn scan_ends_at_an_offset_that_compaction_has_removed() {
    let cluster = Cluster::with_configs(&[("log.cleaner.backoff.ms", "50")]);
    let topic = NewTopic::new("t").with_partitions(1).with_config("cleanup.policy", "compact");
    cluster
        .create(topic.with_config("segment.ms", "1").with_config("min.cleanable.dirty.ratio", "0"));
    cluster.write([item(0, 1, Some(1)), item(0, 2, Some(2))]);
    eventually("compaction", || {
        cluster.write([item(0, 2, Some(3))]);
        cluster.query("SELECT _offset FROM t WHERE _offset <= 1").unwrap() == "0"
    });
    assert_eq!(cluster.query("SELECT * FROM items").unwrap(), "1|1 2|3");
}
