//! Broker sessions, kept in memory by the active controller. A new controller grants every broker a
//! full session.

use std::collections::{BTreeMap, BTreeSet};

use crate::image::MetadataImage;

/// Last contact of each broker.
#[derive(Debug, Clone)]
pub(super) struct Sessions {
    timeout_ms: u64,
    /// When each session was started or renewed.
    last_contact_ms: BTreeMap<i32, u64>,
    /// Last actual contact with each broker, excluding sessions granted on failover.
    observed_contact_ms: BTreeMap<i32, u64>,
    /// Fenced brokers that have no movable leaderships until their next contact.
    without_leaderships: BTreeSet<i32>,
}

impl Sessions {
    /// Creates a tracker with `broker.session.timeout.ms`.
    pub(super) fn new(timeout_ms: u64) -> Self {
        Self {
            timeout_ms,
            last_contact_ms: BTreeMap::new(),
            observed_contact_ms: BTreeMap::new(),
            without_leaderships: BTreeSet::new(),
        }
    }

    /// Discards all sessions after another controller has been active.
    pub(super) fn clear(&mut self) {
        self.last_contact_ms.clear();
        self.observed_contact_ms.clear();
        self.without_leaderships.clear();
    }

    pub(super) fn touch(&mut self, broker: i32, now_ms: u64) {
        let last = self.last_contact_ms.entry(broker).or_default();
        *last = now_ms.max(*last);
        self.observed_contact_ms.insert(broker, *last);
        self.without_leaderships.remove(&broker);
    }

    pub(super) fn forget(&mut self, broker: i32) {
        self.last_contact_ms.remove(&broker);
        self.observed_contact_ms.remove(&broker);
    }

    /// Returns whether the session is unexpired. A broker not yet seen counts as alive.
    pub(super) fn is_alive(&self, broker: i32, now_ms: u64) -> bool {
        let last = self.last_contact_ms.get(&broker);
        last.is_none_or(|last| now_ms.saturating_sub(*last) < self.timeout_ms)
    }

    /// Returns whether the broker was seen within one session of the latest contact with any
    /// broker.
    pub(super) fn has_recent_contact(&self, broker: i32) -> bool {
        let latest = self.observed_contact_ms.values().max().copied().unwrap_or_default();
        let contact_ms = self.observed_contact_ms.get(&broker);
        contact_ms.is_some_and(|contact_ms| latest.saturating_sub(*contact_ms) < self.timeout_ms)
    }

    /// Returns unfenced brokers with expired sessions, and starts sessions for unseen ones. If
    /// another broker has been silent for half a session, expiry waits for it, at most half a
    /// session. Brokers that fail together are thus fenced together, and none is elected to replace
    /// another.
    pub(super) fn expired(&mut self, image: &MetadataImage, now_ms: u64) -> Vec<i32> {
        let expired = self.silent(image, now_ms, false);
        let silent_ms = |id: i32| now_ms.saturating_sub(self.last_contact_ms[&id]);
        let half_ms = self.timeout_ms / 2;
        let others =
            image.brokers().filter(|broker| !broker.fenced && !expired.contains(&broker.id));
        let mut silences = others.map(|broker| silent_ms(broker.id));
        let should_wait = silences.any(|silent| silent > half_ms)
            && !expired.iter().any(|id| silent_ms(*id) >= self.timeout_ms + half_ms);
        if should_wait { Vec::new() } else { expired }
    }

    /// Returns fenced brokers with expired sessions that may have movable leaderships.
    pub(super) fn never_unfenced(&mut self, image: &MetadataImage, now_ms: u64) -> Vec<i32> {
        let mut silent = self.silent(image, now_ms, true);
        silent.retain(|id| !self.without_leaderships.contains(id));
        silent
    }

    /// Records that these fenced brokers have no movable leaderships.
    pub(super) fn mark_without_leaderships(&mut self, brokers: Vec<i32>) {
        self.without_leaderships.extend(brokers);
    }

    fn silent(&mut self, image: &MetadataImage, now_ms: u64, fenced: bool) -> Vec<i32> {
        let mut silent = Vec::new();
        for broker in image.brokers().filter(|broker| broker.fenced == fenced) {
            self.last_contact_ms.entry(broker.id).or_insert(now_ms);
            if !self.is_alive(broker.id, now_ms) {
                silent.push(broker.id);
            }
        }
        silent
    }
}
