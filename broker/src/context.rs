//! What every handler may use.

use std::sync::Arc;

use quorum::MetadataImage;

use crate::authorization::Authorization;
use crate::clock::Clock;
use crate::cluster::{Cluster, Lifecycle};
use crate::config::Configs;
use crate::fetch_sessions::cache::Sessions;
use crate::group::GroupCoordinator;
use crate::image_cell::ImageCell;
use crate::listener::Listeners;
use crate::login::Authenticator;
use crate::metrics::Metrics;
use crate::partition::Partitions;
use crate::producer_ids::ProducerIds;
use crate::quotas::Usage;
use crate::safety::Safety;
use crate::session::Identity;
use crate::transactions::TransactionCoordinator;

/// A broker's parts. Handlers share it; each part locks for itself, and none is held while another is taken.
#[derive(Debug)]
pub struct Broker {
    pub(crate) cluster: Arc<Cluster>,
    /// Kafka's configs as they hold for this broker and its topics.
    pub(crate) configs: Arc<Configs>,
    pub(crate) authorization: Arc<Authorization>,
    pub(crate) image: Arc<ImageCell>,
    pub(crate) authenticator: Arc<Authenticator>,
    pub(crate) safety: Arc<Safety>,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) lifecycle: Arc<Lifecycle>,
    pub(crate) listeners: Arc<Listeners>,
    pub(crate) producer_ids: Arc<ProducerIds>,
    pub(crate) groups: GroupCoordinator,
    pub(crate) transactions: TransactionCoordinator,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metrics: Arc<Metrics>,
    /// What followers fetch from here.
    pub(crate) sessions: Sessions,
    /// What clients have used of their quotas.
    pub(crate) usage: Arc<Usage>,
    /// Consumers are sent to replicas in their rack (KIP-392).
    pub(crate) reads_near: bool,
}

impl Broker {
    /// The metadata as of now. A handler takes it once, so that it sees one state throughout.
    pub(crate) fn image(&self) -> Arc<MetadataImage> {
        self.image.load()
    }

    /// Whether this node is a broker to a client. It is a controller on its controller listeners, and if it has no other role.
    pub(crate) fn is_broker_to(&self, identity: &Identity) -> bool {
        self.cluster.roles.broker && !self.listeners.is_controller(&identity.listener)
    }
}
