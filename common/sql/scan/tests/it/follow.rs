//! Subscriptions.

use std::time::Duration;

use sql::execute::{Budget, Scan};
use sql_expr::Context;
use sql_scan::Change;

use crate::support::{self, Cluster, event, item, relation, show};

const TIMEOUT: Duration = Duration::from_secs(120);

/// Follows the first two columns, calls `write` once it has caught up, and checks the changes.
#[track_caller]
fn check(cluster: &Cluster, name: &str, has_snapshot: bool, write: impl FnOnce(), expected: &str) {
    let scan = Scan {
        relation: &relation(name),
        columns: &[0, 1],
        filter: None,
        context: &Context::default(),
        budget: &Budget::new(1 << 20),
    };
    let options = support::with_timeout(TIMEOUT);
    let mut write = Some(write);
    let mut changes = Vec::new();
    let result = cluster.reader.scans(options.clone()).follow(&scan, has_snapshot, &mut |change| {
        match change {
            Change::Row { values, weight } => changes.push(format!("{weight:+}:{}", show(values))),
            Change::CaughtUp => match write.take() {
                Some(write) => write(),
                None if changes.len() >= expected.split(' ').count() => {
                    options.interrupt.token().cancel();
                }
                None => {}
            },
        }
        Ok(())
    });
    assert_eq!(changes.join(" "), expected);
    assert!(result.unwrap_err().message().contains("user request"));
}

#[test]
fn source_has_insertions_also_from_new_partitions() {
    let cluster = Cluster::start(1);
    cluster.write([event(0, 1)]);
    check(&cluster, "events", true, || cluster.write([event(0, 2)]), "+1:1|2 +1:2|4");
    let write = || {
        cluster.runtime.block_on(cluster.begin("a", event(0, 9)).abort_transaction()).unwrap();
        cluster.grow(2);
        cluster.write([event(1, 3)]);
    };
    check(&cluster, "events", false, write, "+1:3|6");
}

#[test]
fn table_retracts_the_rows_that_change() {
    let cluster = Cluster::start(1);
    cluster.write([item(0, 1, Some(0)), item(0, 1, Some(1))]);
    let update = || cluster.write([item(0, 1, Some(1)), item(0, 2, None), item(0, 1, Some(2))]);
    check(&cluster, "items", true, update, "+1:1|1 -1:1|1 +1:1|2");
    check(&cluster, "items", false, || cluster.write([item(0, 1, None)]), "-1:1|2");
}
