//! A scan that cannot finish fails, instead of returning a part of its rows.

use std::time::Duration;

use client::{NewTopic, TopicPartition};
use sql::execute::Limits;
use sql_scan::Options;
use sql_types::{Error, SqlState};

use crate::support::{Cluster, query, stream, text, with_timeout};

/// Scans a topic that exceeds the consumer's buffer, and calls `disturb` at the first row.
fn disturbed(disturb: impl FnOnce(&mut Cluster, &Options)) -> Error {
    let mut cluster = Cluster::start(1);
    let value = "1".repeat(100_000);
    cluster.write((0..100).map(|_| text(&value)));
    let options = Options::default();
    let scans = cluster.reader.scans(options.clone());
    let mut disturb = Some(disturb);
    let result = stream(&scans, "SELECT _offset FROM t", Limits::default(), &mut |_| {
        if let Some(disturb) = disturb.take() {
            disturb(&mut cluster, &options);
        }
        Ok(())
    });
    result.unwrap_err()
}

#[track_caller]
fn assert_error(error: &Error, state: SqlState, text: &str) {
    assert!(error.state() == state && error.message().contains(text), "{error:?}");
}

#[test]
fn missing_topic_is_not_created() {
    let cluster = Cluster::with_configs(&[("auto.create.topics.enable", "true")]);
    for sql in ["TABLE t", "SELECT * FROM items WHERE id = 1", "TABLE \"not a topic\""] {
        assert_error(&cluster.query(sql).unwrap_err(), SqlState::UndefinedTable, "does not exist");
    }
    assert_eq!(cluster.runtime.block_on(cluster.client.admin().list_topics()).unwrap(), []);
}

#[test]
fn fails_if_unread_records_are_deleted() {
    let error = disturbed(|cluster, _| {
        let before = [(TopicPartition::new("t", 0), 99)];
        cluster.runtime.block_on(cluster.client.admin().delete_records(&before)).unwrap();
    });
    assert_error(&error, SqlState::SnapshotTooOld, "unread records of partition 0 were deleted");
}

#[test]
fn fails_if_the_topic_is_deleted() {
    let error = disturbed(|cluster, _| cluster.delete());
    assert_error(&error, SqlState::SnapshotTooOld, "it was deleted");
}

#[test]
fn fails_if_the_topic_is_recreated() {
    let error = disturbed(|cluster, _| {
        cluster.delete();
        cluster.create(NewTopic::new("t").with_partitions(1));
        cluster.write((0..100).map(|_| text("2")));
    });
    assert_error(&error, SqlState::SnapshotTooOld, "recreated");
}

#[test]
fn fails_if_the_brokers_stop() {
    let error = disturbed(|cluster, _| cluster.runtime.block_on(cluster.broker.stop()));
    assert_error(&error, SqlState::ConnectionFailure, "cannot read topic \"t\"");
}

#[test]
fn stops_when_cancelled_or_timed_out() {
    let error = disturbed(|_, options| options.interrupt.token().cancel());
    assert_error(&error, SqlState::QueryCanceled, "user request");
    let cluster = Cluster::start(1);
    let scans = cluster.reader.scans(with_timeout(Duration::ZERO));
    assert_error(&query(&scans, "TABLE t").unwrap_err(), SqlState::QueryCanceled, "timeout");
}
