//! Per-API authorization rules, matching the permissions and denial responses of Kafka 4.4.
//!
//! Rules reject unknown topic ids, because the handler might resolve them in a newer image without
//! authorization.

mod access;
mod cluster;
pub(crate) mod configs;
mod decision;
pub(crate) mod group_listings;
pub(crate) mod groups;
pub(crate) mod metadata;
pub(crate) mod offset_fetch;
pub(crate) mod offsets;
pub(crate) mod partitions;
mod quotas;
pub(crate) mod records;
pub(crate) mod replicas;
pub(crate) mod share_delivery;
pub(crate) mod share_offsets;
pub(crate) mod tokens;
pub(crate) mod topics;
pub(crate) mod transactions;

use std::collections::BTreeMap;

use protocol::latest::Request;
use protocol::{ErrorCode, Str, Uuid};
use security::acl::{Operation, ResourceType};

pub(crate) use access::Access;
pub(crate) use decision::{Decision, Rule};

/// A request that requires one permission on the cluster.
pub(crate) trait ClusterRequest: Request {
    /// Builds the response that denies the whole request.
    fn error_response(&self, error: ErrorCode) -> Self::Response;
}

/// The rule `cluster OPERATION`.
pub(crate) fn on_cluster<R: ClusterRequest>(
    access: &Access<'_>,
    operation: Operation,
    request: &R,
) -> Decision<R::Response> {
    let authorized = access.require_on_cluster(operation);
    Decision::for_request(authorized, |code| request.error_response(ErrorCode(code)))
}

/// Requires a permission on a topic, identified by id if the version supports it.
fn require_on_topic(
    access: &Access<'_>,
    operation: Operation,
    name: &str,
    id: Option<&Uuid>,
) -> Result<(), ErrorCode> {
    let name = match id {
        Some(id) => access.image.topic_by_id(id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?.name.as_str(),
        None => name,
    };
    access.require(operation, ResourceType::Topic, name)
}

/// Removes unauthorized items and returns one error per key. As in Kafka, a duplicate key is
/// reported before a denial.
fn take_denied<T, K: Ord>(
    items: &mut Vec<T>,
    key: impl Fn(&T) -> K,
    authorized: impl Fn(&T) -> Result<(), ErrorCode>,
) -> BTreeMap<K, ErrorCode> {
    let mut denied = BTreeMap::new();
    items.retain(|item| {
        let Err(error) = authorized(item) else { return true };
        denied
            .entry(key(item))
            .and_modify(|item| *item = ErrorCode::INVALID_REQUEST)
            .or_insert(error);
        false
    });
    denied
}

/// Returns Kafka's message for an error.
pub(crate) fn message(error: ErrorCode) -> Option<Str> {
    Some(error.message().into())
}
