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
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct NodeIps {
    ips: HashSet<IpAddr>,
    looked_up_at: Option<Instant>,
}

impl NodeIps {
    pub(super) fn insert(&mut self, address: IpAddr) {
        if self.ips.len() >= MAX_ADDRESSES {
            self.ips.clear();
        }
        self.ips.insert(address.to_canonical());
    }

    /// Returns whether a lookup is due, in which case the caller must run it.
    fn start_lookup_if_due(&mut self, now: Instant) -> bool {
        let is_due = self.looked_up_at.is_none_or(|at| now >= at + LOOKUP_INTERVAL);
        self.looked_up_at = if is_due { Some(now) } else { self.looked_up_at };
        is_due
    }
}

impl Peers {
    /// Whether another node has this address.
    pub(crate) fn is_node(&self, address: IpAddr) -> bool {
        self.inner.lock().node_ips.ips.contains(&address)
    }

    /// Re-resolves other nodes' names. A node that restarted elsewhere connects first, and is then
    /// recognized on its retry.
    pub(crate) fn resolve_nodes(self: &Arc<Self>, node_id: i32) {
        let addresses = {
            let inner = &mut *self.inner.lock();
            if !inner.node_ips.start_lookup_if_due(Instant::now()) {
                return;
            }
            inner.addresses.of_others(node_id)
        };
        // Resolve independently, since a removed node's name may use up the timeout.
        for address in addresses {
            tokio::spawn(tokio::time::timeout(LOOKUP_TIMEOUT, Arc::clone(self).resolve(address)));
        }
    }

    async fn resolve(self: Arc<Self>, address: Address) {
        if let Ok(found) = tokio::net::lookup_host(address).await {
            found.for_each(|address| self.inner.lock().node_ips.insert(address.ip()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_limits_lookups() {
        let mut addresses = NodeIps::default();
        let now = Instant::now();
        let due =
            [0, 1, 2, 3, 4].map(|s| addresses.start_lookup_if_due(now + Duration::from_secs(s)));
        assert_eq!(due, [true, false, true, false, true]);
    }
}
