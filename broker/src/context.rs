//! What every handler may use.

use std::sync::Arc;

use protocol::Str;
use quorum::MetadataImage;

use crate::api::fetch::Sessions;
use crate::authorization::Authorization;
use crate::broker_config::BrokerConfig;
use crate::broker_epoch::BrokerEpoch;
use crate::clock::Clock;
use crate::cluster::{Lifecycle, QuorumHandle, Roles};
use crate::config::Configs;
use crate::controller::ControllerHandle;
use crate::group::GroupCoordinator;
use crate::image_cell::ImageCell;
use crate::listener::Listeners;
use crate::login::Logins;
use crate::metrics::Metrics;
use crate::partition::Partitions;
use crate::peers::Peers;
use crate::producer_ids::ProducerIds;
use crate::quotas::Usage;
use crate::session::Identity;
use crate::transactions::TransactionCoordinator;

/// A broker's parts. Handlers share it; each part locks for itself, and none is held while another is taken.
#[derive(Debug)]
pub struct Broker {
    pub(crate) config: BrokerConfig,
    /// Kafka's configs as they hold for this broker and its topics.
    pub(crate) configs: Arc<Configs>,
    pub(crate) authorization: Authorization,
    pub(crate) cluster_id: Str,
    /// What this node is to the cluster.
    pub(crate) roles: Roles,
    pub(crate) image: Arc<ImageCell>,
    pub(crate) logins: Logins,
    pub(crate) partitions: Arc<Partitions>,
    pub(crate) quorum: QuorumHandle,
    pub(crate) controller: ControllerHandle,
    pub(crate) lifecycle: Lifecycle,
    pub(crate) listeners: Arc<Listeners>,
    /// The other brokers, at their inter-broker listeners.
    pub(crate) peers: Arc<Peers>,
    /// The members of the quorum, at their controller listeners; the same as `peers` where there are none.
    pub(crate) controllers: Arc<Peers>,
    pub(crate) producer_ids: ProducerIds,
    pub(crate) groups: GroupCoordinator,
    pub(crate) transactions: TransactionCoordinator,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metrics: Arc<Metrics>,
    /// The epoch of this process's registration.
    pub(crate) broker_epoch: Arc<BrokerEpoch>,
    /// What followers fetch from here.
    pub(crate) sessions: Sessions,
    /// What clients have used of their quotas.
    pub(crate) usage: Usage,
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
        self.roles.broker && !self.listeners.is_controller(&identity.listener)
    }

    /// The broker that clients send to what the controller decides; -1 while there is no controller. Where that is none of the
    /// brokers, any of them passes it on.
    pub(crate) fn controller_for_clients(&self) -> i32 {
        match self.quorum.leader().node_id {
            None => -1,
            Some(id) if self.image().broker(id).is_some() => id,
            Some(_) => self.config.node_id,
        }
    }
}

/// One request, apart from its message.
#[derive(Debug, Clone)]
pub(crate) struct RequestContext {
    pub(crate) identity: Arc<Identity>,
    pub(crate) client_id: Option<Str>,
    pub(crate) correlation_id: i32,
    pub(crate) api_version: i16,
}
