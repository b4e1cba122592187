//! The rules that the table of APIs names: the rights that Kafka 4.3 asks for, and the responses with which it refuses.
//!
//! A topic id that the image does not know is refused by the rule: the handler may see a newer image, in which it is a topic that nobody
//! has checked.

mod access;
mod cluster;
pub(crate) mod configs;
pub(crate) mod group_listings;
pub(crate) mod groups;
pub(crate) mod metadata;
pub(crate) mod offset_fetch;
pub(crate) mod offsets;
pub(crate) mod partitions;
mod quotas;
pub(crate) mod records;
pub(crate) mod replicas;
pub(crate) mod tokens;
pub(crate) mod topics;
pub(crate) mod transactions;
mod verdict;

use std::collections::BTreeMap;

use protocol::{ErrorCode, Request, Str, Uuid};
use security::acl::{CLUSTER, Operation, ResourceType};

pub(crate) use access::Access;
pub(crate) use verdict::{Rule, Verdict};

/// A request that needs one right on the cluster.
pub(crate) trait ClusterRequest: Request {
    /// The response that refuses all of it.
    fn refusal(&self, error: ErrorCode) -> Self::Response;

    /// What it changes, for the audit log. No secret may be in it.
    fn changes(&self) -> Vec<String> {
        vec![format!("Cluster:{CLUSTER}")]
    }
}

/// The rule `cluster OPERATION`.
pub(crate) fn on_cluster<R: ClusterRequest>(
    access: &Access<'_>,
    operation: Operation,
    request: &R,
) -> Verdict<R::Response> {
    let right = access.require_on_cluster(operation);
    if right.is_ok() && matches!(operation, Operation::Alter | Operation::AlterConfigs) {
        for change in request.changes() {
            access.log_change(change);
        }
    }
    Verdict::whole(right, |code| request.refusal(ErrorCode(code)))
}

/// A right on a topic that is named by its id, if the version has ids.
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

/// Takes out the items that lack a right, and returns each one's key once, with its error. Kafka says that a key is repeated before it
/// says that it is denied.
fn take_denied<T, K: Ord>(
    items: &mut Vec<T>,
    key: impl Fn(&T) -> K,
    right: impl Fn(&T) -> Result<(), ErrorCode>,
) -> BTreeMap<K, ErrorCode> {
    let mut denied = BTreeMap::new();
    items.retain(|item| {
        let Err(error) = right(item) else { return true };
        denied.entry(key(item)).and_modify(|of| *of = ErrorCode::INVALID_REQUEST).or_insert(error);
        false
    });
    denied
}

/// Kafka's sentence for an error.
pub(crate) fn message(error: ErrorCode) -> Option<Str> {
    Some(error.message().into())
}
