//! Which group a worker joins, and under which name.
//!
//! A worker is a static member, so that after a restart it need not wait for the session of its earlier process.
//!
//! Workers with different config topics may have the same `group.id`, its default for example. They cannot share work. A
//! member's name therefore says which config topic it has, and the leader assigns nothing to those with another one. These
//! note in their config topic that all its workers use a group of their own from now on.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use connect_group::Protocol;
use crc_fast::CrcAlgorithm;
use serde_json::json;
use tokio::sync::watch;

use crate::config::group::GroupSettings;
use crate::kafka::LogRecord;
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

/// The group for the workers of a config topic whose `group.id` others use, and whether they have moved there.
#[derive(Clone, Debug)]
pub(crate) struct OwnGroup {
    pub(crate) id: String,
    pub(crate) is_in_use: watch::Sender<bool>,
    record_key: String,
    has_session_key: Arc<AtomicBool>,
}

impl OwnGroup {
    pub(crate) fn new(config: &WorkerConfig) -> OwnGroup {
        OwnGroup {
            id: format!("{}-{}", config.group_id, config.config_topic),
            is_in_use: watch::Sender::new(false),
            record_key: format!("group-instead-of-{}", config.group_id),
            has_session_key: Arc::default(),
        }
    }

    /// Whether Kafka's workers may have this config topic. They would not move with it, and every task would run twice.
    /// Under the sessioned protocol, a topic that they use has a session key.
    pub(crate) fn may_leave_workers_behind(&self, protocol: Option<Protocol>) -> bool {
        protocol != Some(Protocol::Sessioned) || self.has_session_key.load(Ordering::SeqCst)
    }

    pub(crate) fn warn(&self) {
        tracing::warn!(
            "the worker joins the group {}, not its group.id, until the config topic has a tombstone for the key {}",
            self.id,
            self.record_key
        );
    }

    /// The record of the config topic that moves its workers.
    pub(crate) fn record(&self) -> (String, Option<String>) {
        (self.record_key.clone(), Some(json!({ "group.id": self.id }).to_string()))
    }

    /// Takes a record of the config topic. False when it is of another kind.
    pub(crate) fn take(&self, record: &LogRecord) -> bool {
        if record.key.as_deref() == Some(b"session-key".as_slice()) {
            self.has_session_key.store(true, Ordering::SeqCst);
        }
        let is_move = record.key.as_deref() == Some(self.record_key.as_bytes());
        if is_move {
            let is_in_use = record.value.is_some();
            self.is_in_use.send_if_modified(|was| std::mem::replace(was, is_in_use) != is_in_use);
        }
        is_move
    }
}
