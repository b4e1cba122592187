//! The IP addresses of other nodes, which are exempt from connection limits.

use std::collections::HashSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use quorum::places::Address;
use tokio::time::Instant;

use super::Peers;

/// Maximum addresses cached. Restarted pods get new ones.
const MAX_ADDRESSES: usize = 1_000;
/// Minimum interval between DNS lookups, and their timeout.
const LOOK_UP_EVERY: Duration = Duration::from_secs(2);
const LOOK_UP_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct NodeAddresses {
    known: HashSet<IpAddr>,
    looked_up_at: Option<Instant>,
}

impl NodeAddresses {
    fn note(&mut self, address: IpAddr) {
        if self.known.len() >= MAX_ADDRESSES {
            self.known.clear();
        }
        self.known.insert(address.to_canonical());
    }

    /// Returns whether a lookup is due, in which case the caller must run it.
    fn are_due(&mut self, now: Instant) -> bool {
        let is_due = self.looked_up_at.is_none_or(|at| now >= at + LOOK_UP_EVERY);
        self.looked_up_at = if is_due { Some(now) } else { self.looked_up_at };
        is_due
    }
}

impl Peers {
    /// Records an address at which a node was reached.
    pub(super) fn note_reached(&self, address: IpAddr) {
        self.inner.lock().addresses.note(address);
    }

    /// Whether another node has this address.
    pub(crate) fn is_node(&self, address: IpAddr) -> bool {
        self.inner.lock().addresses.known.contains(&address)
    }

    /// Re-resolves other nodes' names. A node that restarted elsewhere connects first, and is then
    /// recognized on its retry.
    pub(crate) fn look_up_nodes(self: &Arc<Self>, own: i32) {
        let places = {
            let inner = &mut *self.inner.lock();
            if !inner.addresses.are_due(Instant::now()) {
                return;
            }
            inner.places.of_others(own)
        };
        // Resolve independently, since a removed node's name may use up the timeout.
        for place in places {
            tokio::spawn(tokio::time::timeout(LOOK_UP_TIMEOUT, Arc::clone(self).look_up(place)));
        }
    }

    async fn look_up(self: Arc<Self>, place: Address) {
        if let Ok(found) = tokio::net::lookup_host(place).await {
            found.for_each(|address| self.note_reached(address.ip()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_limits_lookups() {
        let (mut addresses, now) = (NodeAddresses::default(), Instant::now());
        let due = [0, 1, 2, 3, 4].map(|s| addresses.are_due(now + Duration::from_secs(s)));
        assert_eq!(due, [true, false, true, false, true]);
    }
}
