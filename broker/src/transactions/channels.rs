//! [`ChannelPool`]: dedicated connections for requests that may wait at a coordinator.

use std::collections::HashSet;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::peers::Channel;

/// Maximum dedicated connections to one coordinator.
const MAX_CHANNELS: u8 = 16;

/// The channels in use, by node. A connection handles requests in order, so a request that waits
/// must not share one.
#[derive(Debug, Default)]
pub(super) struct ChannelPool(Mutex<HashSet<(i32, u8)>>);

/// Exclusive use of a channel until it is dropped.
#[derive(Debug)]
pub(super) struct ChannelLease {
    pool: Arc<ChannelPool>,
    node: i32,
    index: u8,
}

impl ChannelPool {
    /// Leases the lowest free channel, so that only concurrent requests open further connections.
    pub(super) fn try_acquire(self: &Arc<Self>, node: i32) -> Option<ChannelLease> {
        let mut in_use = self.0.lock();
        let index = (0..MAX_CHANNELS).find(|index| in_use.insert((node, *index)))?;
        Some(ChannelLease { pool: Arc::clone(self), node, index })
    }
}

impl ChannelLease {
    pub(super) fn channel(&self) -> Channel {
        Channel::AddPartitions(self.index)
    }
}

impl Drop for ChannelLease {
    fn drop(&mut self) {
        self.pool.0.lock().remove(&(self.node, self.index));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn leases_each_channel_to_one_request() {
        let pool = Arc::new(ChannelPool::default());
        let mut leases: Vec<_> = (0..MAX_CHANNELS).map(|_| pool.try_acquire(1).unwrap()).collect();
        assert!(pool.try_acquire(1).is_none());
        assert!(pool.try_acquire(2).is_some(), "each node has separate channels");
        leases.truncate(3);
        assert_eq!(pool.try_acquire(1).unwrap().channel(), Channel::AddPartitions(3));
    }
}
