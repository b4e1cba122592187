//! Verifies that a responding broker belongs to this cluster. An empty broker acting as controller
//! would report that no replicas remain.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use reqwest::header::HeaderMap;

/// Response header with the cluster ID.
const CLUSTER_ID: &str = "vltava-cluster-id";
/// Response header with the node's committed metadata offset.
const METADATA_OFFSET: &str = "vltava-metadata-offset";

/// The recorded identity that responses are checked against.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KnownCluster {
    pub(crate) id: String,
    /// Lower bound on the metadata log's end offset.
    pub(crate) metadata_offset: u64,
}

/// The cluster that a response came from.
pub(super) enum Origin {
    This,
    /// Not reported, as by older brokers.
    Unknown,
    /// Another cluster, or a node without this cluster's metadata.
    Other(String),
}

impl KnownCluster {
    pub(super) fn mismatch(&self, id: &str) -> String {
        format!("it answers for cluster {id}, and this is cluster {}", self.id)
    }

    /// Classifies a node by its committed metadata offset, which never decreases.
    pub(super) fn origin(&self, metadata_offset: u64) -> Origin {
        if metadata_offset >= self.metadata_offset {
            return Origin::This;
        }
        Origin::Other(format!(
            "it knows {metadata_offset} records of the cluster's metadata, which had {} already; if they were put back from an \
             older copy on purpose, remove metadataOffset from the Cluster's identity ConfigMap",
            self.metadata_offset
        ))
    }

    /// Classifies a response by its headers.
    pub(super) fn origin_from_headers(&self, headers: &HeaderMap) -> Origin {
        let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
        let Some(id) = text(CLUSTER_ID) else { return Origin::Unknown };
        if id != self.id {
            return Origin::Other(self.mismatch(id));
        }
        let offset = text(METADATA_OFFSET).and_then(|offset| offset.parse().ok());
        offset.map_or(Origin::Unknown, |offset| self.origin(offset))
    }
}

/// Older brokers whose metadata offset was verified in this reconcile.
#[derive(Debug, Default)]
pub(crate) struct VerifiedHosts(Mutex<BTreeSet<String>>);

impl VerifiedHosts {
    pub(super) fn has(&self, host: &str) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).contains(host)
    }

    pub(super) fn is_nonempty(&self) -> bool {
        !self.0.lock().unwrap_or_else(PoisonError::into_inner).is_empty()
    }

    pub(super) fn add(&self, host: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(host.to_owned());
    }
}
