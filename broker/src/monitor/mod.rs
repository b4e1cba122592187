//! The node's health and recent traffic, for its health report and its metrics.
//!
//! Requests only add to atomic counters. Every [`health::node::SAMPLE_INTERVAL`], the [`sampler`]
//! reads them and the partitions, applies the rules of [`health::node`], and stores the result in the
//! [`Monitor`]. Readers never wait for a partition or a disk, so a hung disk cannot hide itself.
//!
//! | module | purpose |
//! |---|---|
//! | [`sampler`], [`scan`] | the periodic task, and its pass over the partitions |
//! | [`clients`], [`topics`], [`history`] | traffic by client, by topic and over time |
//! | [`series`], [`export`] | bounded label sets, and OpenMetrics text |
//! | [`slow_requests`] | the log of slow requests |

mod clients;
mod export;
mod history;
pub(crate) mod sampler;
mod scan;
mod series;
mod slow_requests;
mod topics;

use std::collections::BTreeMap;
use std::sync::Arc;

use health::node::Finding;
use health::report::{ClientTraffic, Sample, Status};
use parking_lot::Mutex;
use protocol::Str;
use protocol::latest::ApiKey;

use self::clients::Clients;
use self::history::History;
use self::scan::ReplicaLag;
use self::slow_requests::SlowRequests;
use self::topics::Topics;
use crate::archiving::Archiver;
use crate::cluster::Cluster;
use crate::config::{BrokerKey, keys};
use crate::metrics::Metrics;
use crate::metrics::requests::PhaseTimes;
use crate::metrics::usage::ClientUsage;
use crate::partition::Partitions;
use crate::platform::Instant;
use crate::session::Identity;
use crate::share::Shares;

#[derive(Debug)]
pub(crate) struct Monitor {
    cluster: Arc<Cluster>,
    partitions: Arc<Partitions>,
    metrics: Arc<Metrics>,
    archiver: Option<Arc<Archiver>>,
    shares: Arc<Shares>,
    slow_requests: SlowRequests,
    clients: Mutex<Clients>,
    topics: Mutex<Topics>,
    history: Mutex<History>,
    latest: Mutex<Arc<Latest>>,
}

/// The results of the last sample.
#[derive(Debug, Default)]
struct Latest {
    is_conclusive: bool,
    findings: Vec<Finding>,
    busiest_clients: Vec<ClientTraffic>,
    topic_sizes: BTreeMap<Str, u64>,
    replica_lags: BTreeMap<i32, ReplicaLag>,
    /// The expiry of each listener's certificate, in Unix seconds.
    certificates: BTreeMap<String, i64>,
}

impl Monitor {
    pub(crate) fn new(
        cluster: Arc<Cluster>,
        partitions: Arc<Partitions>,
        metrics: Arc<Metrics>,
        archiver: Option<Arc<Archiver>>,
        shares: Arc<Shares>,
    ) -> Self {
        let threshold_ms = cluster.configs.static_value(keys::SLOW_REQUEST_THRESHOLD_MS);
        Self {
            cluster,
            partitions,
            metrics,
            archiver,
            shares,
            slow_requests: SlowRequests::new(threshold_ms.unsigned_abs()),
            clients: Mutex::default(),
            topics: Mutex::default(),
            history: Mutex::default(),
            latest: Mutex::default(),
        }
    }

    /// Returns a client's counters, which its connection keeps.
    pub(crate) fn client_usage(&self, identity: &Identity, client_id: &str) -> Arc<ClientUsage> {
        self.clients.lock().usage(identity.principal.as_str(), client_id)
    }

    /// Records a finished request.
    pub(crate) fn record(&self, api: ApiKey, times: &PhaseTimes, identity: &Identity, id: &[u8]) {
        self.metrics.latency.observe(api, times);
        if self.slow_requests.is_slow(times) {
            self.metrics.slow_request(api);
            self.slow_requests.log(api, times, identity, id);
        }
    }

    pub(crate) fn status(&self) -> Status {
        let latest = self.latest();
        Status {
            has_controller: self.cluster.has_controller(),
            is_starting: !latest.is_conclusive,
            findings: latest.findings.clone(),
            repaired_segments: self.metrics.integrity.repairs.get(),
            has_peer: !self.cluster.configs.static_value(keys::ARCHIVE_PEER_URL).is_empty(),
            is_standby: self.cluster.image().is_standby(),
        }
    }

    pub(crate) fn busiest_clients(&self) -> Vec<ClientTraffic> {
        self.latest().busiest_clients.clone()
    }

    pub(crate) fn history(&self) -> Vec<Sample> {
        self.history.lock().samples()
    }

    /// Returns `None` if the topic does not exist.
    pub(crate) fn topic_history(&self, topic: &str) -> Option<Vec<Sample>> {
        let id = self.partitions.view().by_name(topic)?.id;
        Some(self.topics.lock().history(&id))
    }

    fn latest(&self) -> Arc<Latest> {
        Arc::clone(&self.latest.lock())
    }

    /// Applies the current configs and drains the counters of topics and clients.
    fn collect(&self) {
        let image = self.cluster.image();
        let view = self.partitions.view();
        let config = |key: BrokerKey<i64>| self.cluster.configs.broker(&image, key).unsigned_abs();
        self.slow_requests.set_threshold(config(keys::SLOW_REQUEST_THRESHOLD_MS));
        self.topics.lock().collect(&view, config(keys::METRICS_MAX_TOPICS) as usize);
        self.clients.lock().collect(config(keys::METRICS_MAX_PRINCIPALS) as usize, Instant::now());
    }
}
