//! Where a client that asked the wrong broker should have asked (KIP-951): it need not ask for metadata first.

use std::collections::BTreeMap;

use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use quorum::image::PartitionImage;

use crate::listener::Listeners;

/// First versions that carry addresses.
pub(super) const PRODUCE_VERSION: i16 = 10;
pub(super) const FETCH_VERSION: i16 = 16;

/// Whether `code` says that the client knows the wrong leader.
pub(super) fn helps(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH)
}

/// A leader, as the client's listener has it.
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
    /// For a client that has come by `listener`.
    pub(super) fn new(listeners: &'a Listeners, listener: &'a str) -> Self {
        Self { listeners, listener, nodes: BTreeMap::new() }
    }

    /// Leader and epoch of a partition; `None` when it has no leader that could be asked.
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
