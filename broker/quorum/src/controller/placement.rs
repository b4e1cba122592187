//! Replica placement for new partitions.

use std::collections::{BTreeMap, HashSet, VecDeque};

use protocol::Str;
use thiserror::Error;

use crate::image::MetadataImage;

/// An error placing replicas.
#[derive(Debug, Error, Clone, PartialEq, Eq)]
pub enum PlacementError {
    /// More replicas than brokers.
    #[error(
        "Unable to replicate the partition {wanted} time(s): The target replication factor of {wanted} cannot be reached because {}.",
        shortage(*.brokers)
    )]
    TooFewBrokers {
        wanted: i16,
        /// Brokers that can take replicas.
        brokers: usize,
    },
    /// The replication factor is 0 or below -1.
    #[error("Replication factor must be larger than 0, or -1 to use the default value.")]
    NotPositive,
    #[error("{0}")]
    Assignment(String),
}

fn shortage(brokers: usize) -> String {
    match brokers {
        0 => "all brokers are starting, fenced or shutting down".to_owned(),
        _ => format!("only {brokers} broker(s) are registered"),
    }
}

/// Places `count` partitions, assigning leaders round-robin and spreading replicas across racks.
pub(super) fn place(
    image: &MetadataImage,
    first_partition: usize,
    count: usize,
    replication_factor: i16,
) -> Result<Vec<Vec<i32>>, PlacementError> {
    let factor = usize::try_from(replication_factor).unwrap_or(0);
    if factor == 0 {
        return Err(PlacementError::NotPositive);
    }
    let active = interleaved_by_rack(image, true);
    let inactive = interleaved_by_rack(image, false);
    // Inactive brokers can only follow an active leader.
    let brokers = if active.is_empty() { 0 } else { active.len() + inactive.len() };
    if factor > brokers {
        return Err(PlacementError::TooFewBrokers { wanted: replication_factor, brokers });
    }
    // Topics start at different brokers, so that many topics with one partition do not all land on
    // the first.
    let start = image.topics().len();
    let replicas = |partition: usize| {
        let from = start + partition;
        let round_robin = |ids: &[i32], n: usize| -> Vec<i32> {
            (0..n).map(|r| ids[(from + r) % ids.len()]).collect()
        };
        // Use offline brokers only as a last resort. They are expected to return.
        let mut replicas = round_robin(&active, factor.min(active.len()));
        replicas.extend(round_robin(&inactive, factor - replicas.len()));
        replicas
    };
    Ok((first_partition..first_partition + count).map(replicas).collect())
}

/// Checks replicas that the client chose.
pub(super) fn check_assignment(
    image: &MetadataImage,
    replicas: &[i32],
    replication_factor: Option<usize>,
) -> Result<(), PlacementError> {
    let reject = |reason: String| Err(PlacementError::Assignment(reason));
    if replicas.is_empty() {
        return reject(
            "The manual partition assignment includes an empty replica list.".to_owned(),
        );
    }
    if replicas.iter().collect::<HashSet<_>>().len() != replicas.len() {
        return reject(format!(
            "The manual partition assignment includes a broker more than once: {replicas:?}."
        ));
    }
    if let Some(missing) = replicas.iter().find(|&&id| image.broker(id).is_none()) {
        return reject(format!(
            "The manual partition assignment includes broker {missing}, but no such broker is registered."
        ));
    }
    if !replicas.iter().any(|&id| image.is_active(id)) {
        return reject(format!(
            "All brokers of the manual partition assignment are fenced or about to stop: {replicas:?}."
        ));
    }
    match replication_factor {
        Some(expected) if expected != replicas.len() => reject(format!(
            "The manual partition assignment includes a partition with {} replica(s), but this is not consistent with previous partitions, which have {expected} replica(s).",
            replicas.len()
        )),
        _ => Ok(()),
    }
}

fn interleaved_by_rack(image: &MetadataImage, active: bool) -> Vec<i32> {
    let mut racks: BTreeMap<Option<Str>, VecDeque<i32>> = BTreeMap::new();
    for broker in image.brokers().filter(|broker| broker.is_active() == active) {
        racks.entry(broker.rack.clone()).or_default().push_back(broker.id);
    }
    let mut brokers = Vec::new();
    while !racks.is_empty() {
        for queue in racks.values_mut() {
            brokers.extend(queue.pop_front());
        }
        racks.retain(|_, queue| !queue.is_empty());
    }
    brokers
}
