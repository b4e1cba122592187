//! [`Changes`]: matches the items of a request with their results.

use std::collections::BTreeMap;
use std::fmt::{Display, Write as _};
use std::sync::Arc;

use http_server::audit::{Change, Outcome};
use protocol::ErrorCode;
use protocol::latest::ApiKey;

use crate::authorization::audit::Streak;
use crate::session::Identity;

/// Maximum details of a change, such as partitions or config keys.
const MAX_DETAILS: usize = 100;

/// The changes of one request. They are logged on drop, so that a client cannot avoid the lines by
/// disconnecting.
pub(super) struct Changes {
    pub(super) identity: Arc<Identity>,
    pub(super) is_from_node: bool,
    /// Set for a request that ordinary clients repeat.
    pub(super) streak: Option<Streak>,
    pub(super) api: ApiKey,
    entries: BTreeMap<String, Entry>,
}

/// The change of one resource.
#[derive(Default)]
pub(super) struct Entry {
    resource: String,
    details: Vec<String>,
    has_succeeded: bool,
    error: Option<ErrorCode>,
}

impl Changes {
    pub(super) fn new(identity: &Arc<Identity>, api: ApiKey) -> Self {
        Self {
            identity: Arc::clone(identity),
            is_from_node: false,
            streak: None,
            api,
            entries: BTreeMap::new(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Adds a change to the resource `kind:name`, whose key is its name.
    pub(super) fn add(&mut self, kind: &str, name: impl Display) -> &mut Entry {
        self.add_with_key(&name, format!("{kind}:{name}"))
    }

    /// Adds a change that the response identifies by `key`.
    pub(super) fn add_with_key(&mut self, key: impl Display, resource: String) -> &mut Entry {
        self.entries.entry(key.to_string()).or_insert(Entry { resource, ..Entry::default() })
    }

    pub(super) fn remove(&mut self, key: impl Display) {
        self.entries.remove(&key.to_string());
    }

    /// Records the error codes of a change, or of its parts.
    pub(super) fn record(&mut self, key: impl Display, codes: impl IntoIterator<Item = i16>) {
        if let Some(entry) = self.entries.get_mut(&key.to_string()) {
            entry.record(codes);
        }
    }

    /// Records error codes for every change that has no result yet.
    pub(super) fn record_remaining(&mut self, codes: impl IntoIterator<Item = i16> + Clone) {
        for entry in self.entries.values_mut() {
            if !entry.has_succeeded && entry.error.is_none() {
                entry.record(codes.clone());
            }
        }
    }
}

impl Drop for Changes {
    fn drop(&mut self) {
        let has_failed = self.entries.values().all(|entry| entry.outcome() == Outcome::Failure);
        if has_failed && self.streak.as_ref().is_some_and(|streak| !streak.admit_failure()) {
            return;
        }
        for entry in self.entries.values_mut() {
            if !entry.details.is_empty() {
                let _ = write!(entry.resource, " ({})", entry.details.join(", "));
            }
            let change = Change {
                interface: "kafka",
                principal: self.identity.principal.as_str(),
                address: self.identity.peer.ip(),
                api: self.api.name(),
                resource: &entry.resource,
                outcome: entry.outcome(),
                error: entry.error.map(ErrorCode::name),
                is_forwarded: self.is_from_node && self.api == ApiKey::CreateTopics,
            };
            change.log();
        }
    }
}

impl Entry {
    pub(super) fn details(&mut self, details: impl IntoIterator<Item = impl Display>) {
        let details = details.into_iter().take(MAX_DETAILS - self.details.len());
        self.details.extend(details.map(|detail| detail.to_string()));
    }

    pub(super) fn record(&mut self, codes: impl IntoIterator<Item = i16>) {
        for code in codes {
            match ErrorCode(code) {
                ErrorCode::NONE | ErrorCode::ELECTION_NOT_NEEDED => self.has_succeeded = true,
                error => self.error = self.error.or(Some(error)),
            }
        }
    }

    fn outcome(&self) -> Outcome {
        match (self.has_succeeded, self.error) {
            (true, None) => Outcome::Success,
            (true, Some(_)) => Outcome::Partial,
            // The next controller may commit the records of one that lost its leadership.
            (false, None | Some(ErrorCode::REQUEST_TIMED_OUT | ErrorCode::NOT_CONTROLLER)) => {
                Outcome::Unknown
            }
            (false, Some(_)) => Outcome::Failure,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_success_only_if_every_part_succeeded() {
        let failed = ErrorCode::INVALID_REQUEST.0;
        for (codes, expected) in [
            (vec![0, 0], Outcome::Success),
            (vec![failed, 0], Outcome::Partial),
            (vec![failed], Outcome::Failure),
            (vec![ErrorCode::REQUEST_TIMED_OUT.0], Outcome::Unknown),
            (vec![], Outcome::Unknown),
        ] {
            let mut entry = Entry::default();
            entry.record(codes);
            assert_eq!(entry.outcome(), expected);
        }
    }
}
