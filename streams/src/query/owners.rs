//! Discovers partition owners and their query addresses.
//!
//! A worker with a listener has the client id `<application id>@<address>`. The group's coordinator
//! describes every member with its client id and its partitions, so the group's protocol is
//! unchanged and workers without a listener can be members.

use super::QueryError;
use crate::platform::Admin;
use bytes::Bytes;
use client::{GroupDescription, TopicPartition};
use protocol::messages::ConsumerProtocolAssignment;
use protocol::{Decoder, Message};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;

/// Minimum interval between coordinator requests.
const MIN_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum age of a cached assignment. A hung owner returns no error that would trigger a refresh.
const MAX_AGE: Duration = Duration::from_secs(2);

pub(super) fn client_id(application_id: &str, address: &str) -> String {
    format!("{application_id}@{address}")
}

/// The group's assignment at one time.
#[derive(Debug)]
pub(super) struct Assignment {
    requested_at: Instant,
    /// `None` for a worker without a listener.
    addresses: BTreeMap<TopicPartition, Option<Arc<str>>>,
}

impl Assignment {
    fn of(group: GroupDescription, requested_at: Instant) -> Assignment {
        let mut addresses = BTreeMap::new();
        for member in group.members {
            let address = member.client_id.strip_prefix(&client_id(&group.group_id, ""));
            let address: Option<Arc<str>> = address.map(Arc::from);
            let partitions = partitions(member.assignment).unwrap_or_default();
            addresses.extend(partitions.into_iter().map(|id| (id, address.clone())));
        }
        Assignment { requested_at, addresses }
    }

    pub(super) fn address_of(&self, input: &TopicPartition) -> Result<Arc<str>, QueryError> {
        let reason = match self.addresses.get(input) {
            Some(Some(address)) => return Ok(address.clone()),
            Some(None) => "is at a worker that does not listen for queries",
            None => "has no worker at the moment",
        };
        let (topic, partition) = (&input.topic, input.partition);
        Err(QueryError::Unavailable(format!("partition {partition} of `{topic}` {reason}")))
    }
}

/// `None` for a member that has no assignment yet.
fn partitions(assignment: Bytes) -> Option<Vec<TopicPartition>> {
    let mut decoder = Decoder::new(assignment);
    let version = decoder.i16().ok()?.min(*ConsumerProtocolAssignment::VERSIONS.end());
    let topics = ConsumerProtocolAssignment::decode(&mut decoder, version).ok()?;
    let of_topics = topics.assigned_partitions.into_iter().flat_map(|of| {
        of.partitions.into_iter().map(move |number| TopicPartition::new(of.topic.clone(), number))
    });
    Some(of_topics.collect())
}

/// Caches the assignment until it expires or proves stale.
#[derive(Debug)]
pub(super) struct Owners {
    admin: Admin,
    group: String,
    known: Mutex<Option<Arc<Assignment>>>,
}

impl Owners {
    pub(super) fn new(admin: Admin, group: &str) -> Owners {
        Owners { admin, group: group.to_owned(), known: Mutex::default() }
    }

    /// Returns the assignment, fetched after `since` if that is set.
    pub(super) async fn get(&self, since: Option<Instant>) -> Result<Arc<Assignment>, QueryError> {
        let mut known = self.known.lock().await;
        if let Some(known) = known.as_ref().filter(|known| known.requested_at.elapsed() < MAX_AGE) {
            if since.is_none_or(|since| known.requested_at > since) {
                return Ok(known.clone());
            }
            tokio::time::sleep_until((known.requested_at + MIN_INTERVAL).into()).await;
        }
        let requested_at = Instant::now();
        let group = self.admin.describe_group(&self.group).await.map_err(|error| {
            QueryError::Unavailable(format!("the app's workers are not known: {error}"))
        })?;
        Ok(known.insert(Arc::new(Assignment::of(group, requested_at))).clone())
    }
}
