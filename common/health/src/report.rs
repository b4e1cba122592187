//! A node's report of its problems and its recent traffic.
//!
//! A client reads the report with DescribeConfigs, so that it needs no other port or credentials. The
//! resource has the type [`RESOURCE_TYPE`] and the node's id as its name. Each configuration key
//! selects a part of the report, whose value is JSON.

use serde::{Deserialize, Serialize};

use crate::node::Finding;

/// The resource type of a report. Kafka's own types are positive.
pub const RESOURCE_TYPE: i8 = -1;
/// The key of [`Status`].
pub const STATUS_KEY: &str = "status";
/// The key of the busiest clients, as a list of [`ClientTraffic`].
pub const CLIENTS_KEY: &str = "clients";
/// The key of the node's [`Sample`]s, the oldest first. `history:TOPIC` selects those of one topic.
pub const HISTORY_KEY: &str = "history";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// Whether the node is in contact with an active controller. If not, its metadata may be stale.
    pub has_controller: bool,
    /// Whether the node has not finished its first health check, so `findings` may be incomplete.
    pub is_starting: bool,
    pub findings: Vec<Finding>,
    /// The number of damaged segments that the node has repaired since it started.
    pub repaired_segments: u64,
    /// Whether the node is configured with the archive of a cluster in another region.
    pub has_peer: bool,
    /// Whether the cluster is a standby, whose partitions have no leader.
    pub is_standby: bool,
}

/// The traffic during one sampling interval.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Sample {
    /// The end of the interval, as Unix time.
    pub timestamp_ms: i64,
    pub bytes_in_per_second: f64,
    pub bytes_out_per_second: f64,
    /// Absent without Produce requests.
    pub produce_p50_seconds: Option<f64>,
    pub produce_p99_seconds: Option<f64>,
}

/// The recent traffic of one client id of one principal.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ClientTraffic {
    pub principal: String,
    pub client_id: String,
    pub requests_per_second: f64,
    pub bytes_in_per_second: f64,
    pub bytes_out_per_second: f64,
    /// The share of the time, from 0 to 1, for which a quota delayed the client.
    pub throttled_ratio: f64,
}
