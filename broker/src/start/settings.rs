//! Component settings derived from the broker configuration.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use quorum::controller::ControllerSettings;
use quorum::raft::Timing;

use crate::broker_config::BrokerConfig;
use crate::config::{Configs, PropertiesError};
use crate::connection::{Budget, Limits};
use crate::listener::Listeners;
use crate::metrics::connection::ConnectionMetrics;
use crate::peers::{LinkSecurity, PeerSettings};
use crate::roles::Roles;

/// Longest wait for a connection to another node, where `socket.connection.setup.timeout.ms` is not
/// set.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) fn peer_settings(
    configs: &Configs,
    node_id: i32,
    security: &LinkSecurity,
) -> PeerSettings {
    let bytes = |key: &str| usize::try_from(configs.static_long(key)).unwrap_or(0);
    let request = bytes("socket.request.max.bytes");
    let connect = "socket.connection.setup.timeout.ms";
    PeerSettings {
        client_id: crate::quotas::node_client_id(node_id),
        // A response ends with a batch that may be as large as a request (KIP-74).
        max_frame_bytes: request.saturating_add(bytes("replica.fetch.response.max.bytes")),
        connect_timeout: if configs.is_static(connect) {
            millis(configs, connect)
        } else {
            CONNECT_TIMEOUT
        },
        security: security.clone(),
    }
}

/// Checks the settings for connecting to peers. A single node only gets a warning.
pub(super) fn check_links(
    listeners: &Listeners,
    roles: Roles,
    is_standalone: bool,
) -> Result<(), PropertiesError> {
    let to_brokers = roles.broker.then_some(&listeners.to_brokers);
    let mut links = to_brokers.into_iter().chain([&listeners.to_controllers]);
    match links.find_map(|link| link.client.as_ref().err()) {
        Some(reason) if is_standalone => {
            tracing::warn!("no other node can join this one: {reason}");
        }
        Some(reason) => return Err(PropertiesError(vec![reason.to_string()])),
        None => {}
    }
    Ok(())
}

pub(super) fn millis(configs: &Configs, key: &str) -> Duration {
    Duration::from_millis(u64::try_from(configs.static_long(key)).unwrap_or(0).max(1))
}

pub(super) fn quorum_timing(configs: &Configs) -> Timing {
    let ms = |key: &str| u64::try_from(configs.static_long(key)).unwrap_or(0).max(1);
    Timing {
        election_timeout_ms: ms("controller.quorum.election.timeout.ms"),
        fetch_timeout_ms: ms("controller.quorum.fetch.timeout.ms"),
        request_timeout_ms: ms("controller.quorum.request.timeout.ms"),
        election_backoff_max_ms: ms("controller.quorum.election.backoff.max.ms"),
        retry_backoff_ms: ms("controller.quorum.retry.backoff.ms"),
        ..Timing::default()
    }
}

pub(super) fn controller_settings(configs: &Configs) -> ControllerSettings {
    ControllerSettings {
        num_partitions: configs.static_long("num.partitions") as i32,
        default_replication_factor: configs.static_long("default.replication.factor") as i16,
        delete_topic_enable: configs.static_bool("delete.topic.enable"),
        min_insync_replicas: usize::try_from(configs.static_long("min.insync.replicas"))
            .unwrap_or(1),
        unclean_leader_election_enable: configs.static_bool("unclean.leader.election.enable"),
        session_timeout_ms: u64::try_from(configs.static_long("broker.session.timeout.ms"))
            .unwrap_or(0),
    }
}

/// Exposes command-line arguments to DescribeConfigs.
pub(super) fn expose_arguments(
    configs: &mut Configs,
    config: &BrokerConfig,
    additional: &[PathBuf],
    listeners: &Listeners,
) {
    configs.set_static("node.id", config.node_id.to_string());
    let directories = std::iter::once(&config.data_dir).chain(additional);
    let directories: Vec<_> = directories.map(|dir| dir.display().to_string()).collect();
    configs.set_static("log.dirs", directories.join(","));
    let (bound, advertised) = listeners.as_configs();
    configs.set_static("listeners", bound);
    configs.set_static("advertised.listeners", advertised);
}

pub(super) fn limits(configs: &Configs, metrics: &ConnectionMetrics) -> Limits {
    let bytes = |key: &str| usize::try_from(configs.static_long(key)).ok();
    // Zero or negative means unlimited.
    let budget = bytes("queued.max.request.bytes").filter(|bytes| *bytes > 0);
    let max_idle_ms = configs.static_long("connections.max.idle.ms");
    Limits {
        max_frame_bytes: bytes("socket.request.max.bytes").unwrap_or(0),
        max_sasl_frame_bytes: bytes("sasl.server.max.receive.size").unwrap_or(usize::MAX),
        budget: Arc::new(Budget::new(budget.unwrap_or(usize::MAX), metrics)),
        is_inter_node: false,
        // A negative value disables the timeout.
        max_idle: u64::try_from(max_idle_ms).map_or(Duration::MAX, Duration::from_millis),
    }
}
