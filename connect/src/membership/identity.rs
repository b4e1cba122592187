//! A worker's group ID and instance ID.
//!
//! Workers are static members, so a restart does not wait for the old session to expire. The
//! instance ID also identifies the config topic, and the leader assigns nothing to workers with a
//! different one.

use std::net::SocketAddr;

use crc_fast::CrcAlgorithm;

use crate::settings::WorkerConfig;
use crate::settings::group::GroupSettings;

const INSTANCE_PREFIX: &str = "vltava-";
/// Prefix of an explicitly configured name.
const NAMED_PREFIX: &str = "named-";

#[derive(Clone, Debug)]
pub(crate) struct WorkerIdentity {
    pub(crate) group: String,
    /// The advertised REST URL.
    pub(super) url: String,
    /// The `group.instance.id`, which is unique and stable across restarts.
    pub(super) instance: String,
    /// Instance ID prefix of workers with this config topic.
    peer_prefix: String,
    /// Instance ID prefix of such workers on this machine.
    host_prefix: String,
}

impl WorkerIdentity {
    pub(crate) fn new(
        config: &WorkerConfig,
        group: &GroupSettings,
        rest_addr: SocketAddr,
    ) -> WorkerIdentity {
        let uname = rustix::system::uname();
        let host = uname.nodename().to_string_lossy();
        let url = match &config.advertised_url {
            Some(url) if url.contains("://") => format!("{}/", url.trim_end_matches('/')),
            Some(address) => format!("http://{}/", address.trim_end_matches('/')),
            None if rest_addr.ip().is_unspecified() => {
                format!("http://{host}:{}/", rest_addr.port())
            }
            None => format!("http://{rest_addr}/"),
        };
        let checksum = |text: &str| crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, text.as_bytes());
        let peer_prefix = format!("{INSTANCE_PREFIX}{:08x}-", checksum(&config.config_topic));
        let host_prefix = format!("{peer_prefix}{:08x}-", checksum(&host));
        let instance = match &group.instance_name {
            Some(name) => format!("{peer_prefix}{NAMED_PREFIX}{name}"),
            // Host names are not necessarily unique.
            None => format!("{host_prefix}{host}-{rest_addr}-{:08x}", checksum(&url)),
        };
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        let instance = instance.replace(|c| !is_allowed(c), "-");
        WorkerIdentity { group: config.group_id.clone(), url, instance, peer_prefix, host_prefix }
    }

    /// Uses an `https` URL if `has_tls`. Other names are unchanged, so the worker replaces its
    /// previous process immediately.
    pub(crate) fn with_tls(mut self, has_tls: bool) -> WorkerIdentity {
        if has_tls {
            self.url = format!("https://{}/", self.worker_id());
        }
        self
    }

    /// The worker's id in statuses.
    pub(crate) fn worker_id(&self) -> &str {
        worker_id(&self.url)
    }

    /// Returns a new identity after an instance ID collision. Reclaiming the ID would never end.
    pub(crate) fn renamed(&self) -> WorkerIdentity {
        WorkerIdentity {
            instance: format!("{}{:016x}", self.host_prefix, fastrand::u64(..)),
            ..self.clone()
        }
    }

    /// Returns whether an instance ID belongs to a Vltava worker.
    pub(super) fn is_vltava(instance: Option<&str>) -> bool {
        instance.is_some_and(|id| id.starts_with(INSTANCE_PREFIX))
    }

    pub(super) fn is_self(&self, instance: Option<&str>) -> bool {
        instance == Some(&self.instance)
    }

    /// Returns whether a member shares this config topic. Assumed for Java workers until their
    /// offsets show otherwise.
    pub(super) fn is_peer(&self, instance: Option<&str>) -> bool {
        !WorkerIdentity::is_vltava(instance)
            || instance.is_some_and(|id| self.matches_config_topic(id))
    }

    /// Returns whether an instance ID, or a member ID derived from it, identifies this config
    /// topic.
    pub(super) fn matches_config_topic(&self, id: &str) -> bool {
        id.starts_with(&self.peer_prefix)
    }

    /// Also `true` for explicitly named workers, whose machine is unknown.
    pub(super) fn is_same_host(&self, instance: Option<&str>) -> bool {
        let named_prefix = format!("{}{NAMED_PREFIX}", self.peer_prefix);
        instance
            .is_some_and(|id| id.starts_with(&self.host_prefix) || id.starts_with(&named_prefix))
    }
}

/// `host:port` of a worker's URL, as in Kafka.
pub(super) fn worker_id(url: &str) -> &str {
    url.split_once("://").map_or(url, |(_, rest)| rest).trim_end_matches('/')
}
