//! Input records for the sinks, the replicator and the REST proxy.

use anyhow::Result;
use client::ProducerRecord;

use crate::connect::{create_topic, has_records};
use crate::streams::Topics;
use crate::wire::Wire;

/// About 130 bytes of JSON.
pub(super) fn order(id: u64) -> String {
    let (customer, item) = (id % 10_000, u128::from(id).wrapping_mul(u128::MAX / 977));
    let (price, paid, created) = (id % 1_000, id.is_multiple_of(2), 1_735_689_600_000 + id * 1_000);
    format!(
        r#"{{"id":{id},"customer":{customer},"item":"{item:032x}","price":{price}.25,"paid":{paid},"created":{created}}}"#
    )
}

/// Creates a single-partition topic with `records` orders keyed by id.
pub(super) fn fill(bootstrap: &str, topic: &'static str, records: u64) -> Result<()> {
    let mut wire = Wire::connect(bootstrap)?;
    create_topic(&mut wire, topic)?;
    let orders =
        (0..records).map(|id| ProducerRecord::new(topic, order(id)).with_key(id.to_string()));
    Topics::connect(bootstrap)?.fill(orders)?;
    has_records(&mut wire, topic, records)
}
