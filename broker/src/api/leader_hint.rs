//! Leader hints (KIP-951), which save a misdirected client a metadata request.

use std::collections::BTreeMap;

use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use quorum::image::PartitionImage;

use crate::listener::Listeners;

/// First versions that carry addresses.
pub(super) const PRODUCE_VERSION: i16 = 10;
pub(super) const FETCH_VERSION: i16 = 16;

/// Returns whether `code` indicates stale leader metadata.
pub(super) fn is_stale_leader_error(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH)
}

/// A leader's endpoint on the client's listener.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) id: i32,
    pub(super) host: Str,
    pub(super) port: u16,
    pub(super) rack: Option<Str>,
}

/// The leaders that a response names, with their addresses, each once.
#[derive(Debug)]
pub(super) struct Hints<'a> {
    listeners: &'a Listeners,
    listener: &'a str,
    nodes: BTreeMap<i32, Node>,
}

impl<'a> Hints<'a> {
    pub(super) fn new(listeners: &'a Listeners, listener: &'a str) -> Self {
        Self { listeners, listener, nodes: BTreeMap::new() }
    }

    /// Returns a partition's leader and epoch, or `None` if no leader is reachable.
    pub(super) fn leader(
        &mut self,
        image: &MetadataImage,
        partition: Option<&PartitionImage>,
    ) -> Option<(i32, i32)> {
        let partition = partition?;
        let broker = image.broker(partition.leader)?;
        let (host, port) = self.listeners.address_of(image, broker, self.listener)?;
        self.nodes.insert(broker.id, Node { id: broker.id, host, port, rack: broker.rack.clone() });
        Some((partition.leader, partition.leader_epoch))
    }

    /// Brokers named so far.
    pub(super) fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values()
    }
}
