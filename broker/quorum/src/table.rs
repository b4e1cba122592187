//! [`Table`]: metadata that came after the first release, in records that every release can read.
//!
//! A row is a [`MetadataRecord::Config`] of a broker id that no broker can have. A node of the
//! first release keeps such rows in its image and its snapshots without knowing what they mean, so
//! none is lost while nodes of two releases run together.

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::record::{ConfigResource, MetadataRecord};

/// Rows of one kind, each with a key and a value in JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Table {
    Endpoints = 0,
    Acls = 1,
    Credentials = 2,
    Tokens = 3,
    Quotas = 4,
    ClientMetrics = 5,
    Archive = 6,
}

impl Table {
    const ALL: [Self; 7] = [
        Self::Endpoints,
        Self::Acls,
        Self::Credentials,
        Self::Tokens,
        Self::Quotas,
        Self::ClientMetrics,
        Self::Archive,
    ];

    /// Returns the table that `resource` represents, if any.
    pub(crate) fn of(resource: &ConfigResource) -> Option<Self> {
        Self::ALL.into_iter().find(|table| table.resource() == *resource)
    }

    pub(crate) fn set(self, key: String, value: &impl Serialize) -> MetadataRecord {
        // Serializing plain structs with string keys cannot fail.
        let value = serde_json::to_string(value).unwrap_or_default();
        MetadataRecord::Config { resource: self.resource(), key, value: Some(value) }
    }

    pub(crate) fn remove(self, key: String) -> MetadataRecord {
        MetadataRecord::Config { resource: self.resource(), key, value: None }
    }

    /// Parses a row. Returns `None` for an ordinary config set on this id in the first release,
    /// which accepted any id.
    pub(crate) fn read<T: DeserializeOwned>(value: &str) -> Option<T> {
        serde_json::from_str(value).ok()
    }

    fn resource(self) -> ConfigResource {
        ConfigResource::Broker(Some(i32::MIN + self as i32))
    }
}
