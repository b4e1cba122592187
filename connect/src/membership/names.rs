//! Which group a worker joins, and under which name.
//!
//! A worker is a static member, so that after a restart it need not wait for the session of its earlier process.
//! Its name also says which config topic it has: the leader assigns nothing to a worker with another one.

use std::net::SocketAddr;

use crc_fast::CrcAlgorithm;

use crate::config::group::GroupSettings;
use crate::worker::WorkerConfig;

const INSTANCE_PREFIX: &str = "vltava-";
/// Comes before a name that the worker's config gives.
const NAMED: &str = "named-";

/// A worker's names in its group.
#[derive(Clone, Debug)]
pub(crate) struct Names {
    pub(crate) group: String,
    /// Where other workers reach its REST API.
    pub(super) url: String,
    /// Its `group.instance.id`: the same after a restart, and no other worker's.
    pub(super) instance: String,
    /// How the instance ids of workers with this config topic begin.
    peer_prefix: String,
    /// How those of them begin that are on this machine.
    machine_prefix: String,
}

impl Names {
    pub(crate) fn new(
        config: &WorkerConfig,
        group: &GroupSettings,
        rest_addr: SocketAddr,
    ) -> Names {
        let machine = rustix::system::uname();
        let host = machine.nodename().to_string_lossy();
        let url = match &config.advertised_url {
            Some(url) if url.contains("://") => format!("{}/", url.trim_end_matches('/')),
            Some(address) => format!("http://{}/", address.trim_end_matches('/')),
            None if rest_addr.ip().is_unspecified() => {
                format!("http://{host}:{}/", rest_addr.port())
            }
            None => format!("http://{rest_addr}/"),
        };
        let sum = |text: &str| crc_fast::checksum(CrcAlgorithm::Crc32Iscsi, text.as_bytes());
        let peer_prefix = format!("{INSTANCE_PREFIX}{:08x}-", sum(&config.config_topic));
        let machine_prefix = format!("{peer_prefix}{:08x}-", sum(&host));
        let instance = match &group.instance_name {
            Some(name) => format!("{peer_prefix}{NAMED}{name}"),
            // Two machines may have one name.
            None => format!("{machine_prefix}{host}-{rest_addr}-{:08x}", sum(&url)),
        };
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        let instance = instance.replace(|c| !is_allowed(c), "-");
        Names { group: config.group_id.clone(), url, instance, peer_prefix, machine_prefix }
    }

    /// With an `https` URL if the REST API has TLS. Its other names stay, so that it replaces its earlier process at once.
    pub(crate) fn with_tls(mut self, has_tls: bool) -> Names {
        if has_tls {
            self.url = format!("https://{}/", self.worker_id());
        }
        self
    }

    /// The worker's id in statuses.
    pub(crate) fn worker_id(&self) -> &str {
        worker_id(&self.url)
    }

    /// For a worker whose name another one has taken: to take it back would go on for ever.
    pub(crate) fn renamed(&self) -> Names {
        Names {
            instance: format!("{}{:016x}", self.machine_prefix, fastrand::u64(..)),
            ..self.clone()
        }
    }

    /// Whether an instance id is not that of one of Kafka's workers.
    pub(super) fn is_ours(instance: Option<&str>) -> bool {
        instance.is_some_and(|id| id.starts_with(INSTANCE_PREFIX))
    }

    pub(super) fn is_this(&self, instance: Option<&str>) -> bool {
        instance == Some(&self.instance)
    }

    /// Whether a member has this worker's config topic. Kafka's workers are taken to have it, until their offsets show otherwise.
    pub(super) fn is_peer(&self, instance: Option<&str>) -> bool {
        !Names::is_ours(instance) || instance.is_some_and(|id| self.shows_this_topic(id))
    }

    /// Whether an instance id, or a member id that begins with it, says that its worker has this one's config topic.
    pub(super) fn shows_this_topic(&self, id: &str) -> bool {
        id.starts_with(&self.peer_prefix)
    }

    /// True also for a worker with a name of its own, which does not show its machine.
    pub(super) fn is_on_this_machine(&self, instance: Option<&str>) -> bool {
        let named = format!("{}{NAMED}", self.peer_prefix);
        instance.is_some_and(|id| id.starts_with(&self.machine_prefix) || id.starts_with(&named))
    }
}

/// `host:port` of a worker's URL, as in Kafka.
pub(super) fn worker_id(url: &str) -> &str {
    url.split_once("://").map_or(url, |(_, rest)| rest).trim_end_matches('/')
}
