//! Grace period before a topic is deleted, during which a new object can adopt it.
//!
//! The period starts when this process first observes the deletion. The API server's timestamp is
//! not used, because clock skew could end the period immediately.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use crds::Topic;
use kube::ResourceExt as _;

/// Length of the grace period. `kubectl wait` times out after 30 seconds.
pub(crate) const GRACE: Duration = Duration::from_secs(20);

/// Time at which each deletion was first observed, by UID.
#[derive(Debug, Default)]
pub(crate) struct GracePeriods(HashMap<String, Instant>);

impl GracePeriods {
    /// Returns the end of the object's grace period.
    pub(crate) fn end(&mut self, object: &Topic) -> Instant {
        let uid = object.uid().unwrap_or_default();
        *self.0.entry(uid).or_insert_with(Instant::now) + GRACE
    }

    pub(crate) fn retain(&mut self, existing: &HashSet<String>) {
        self.0.retain(|uid, _| existing.contains(uid));
    }

    #[cfg(test)]
    pub(crate) fn end_all(&mut self) {
        self.0.values_mut().for_each(|seen| *seen -= GRACE);
    }
}
