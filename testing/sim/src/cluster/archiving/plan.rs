//! The archive's configs and topics, which the seed selects.

use archive_api::Target;

use super::{FIRST_URL, QUEUE_TOPIC, TABLE_TOPIC};
use crate::cluster::world::World;
use crate::cluster::{DATA_TOPIC, pick};

/// `archive.request.timeout.ms`.
pub(super) const REQUEST_TIMEOUT_MS: u64 = 400;
/// `delete.retention.ms` of the compacted topic.
const TOMBSTONE_MS: u64 = 400;
/// `segment.ms` of the topics that are not tiered.
const SHORT_SEGMENT_MS: u64 = 100;

#[derive(Debug, Clone)]
pub(in crate::cluster) struct ArchivePlan {
    pub(in crate::cluster) interval_ms: u64,
    pub(in crate::cluster) retention_ms: u64,
    pub(in crate::cluster) commit_hold_ms: u64,
    chunk_bytes: u64,
    chunk_ms: u64,
    cache_bytes: u64,
    /// The config that limits the local log of the tiered topic.
    local_retention: (&'static str, u64),
    /// Whether that limit removes segments during a run.
    pub(super) offloads: bool,
    empty_followers_skip_archived: bool,
    /// Maximum duration of a request without a fault.
    pub(super) latency_us: u64,
    /// One in this many requests fails during the fault phase.
    pub(super) failure_odds: u32,
    /// For a recovered cluster, its target and the point that it must select.
    pub(in crate::cluster) recovery: Option<(Target, u64)>,
}

impl ArchivePlan {
    pub(in crate::cluster) fn new(tests_cuts: bool) -> Self {
        Self {
            interval_ms: if tests_cuts { 300 } else { pick(&[400, 700]) },
            retention_ms: pick(&[300, 1_500, 3_000]),
            commit_hold_ms: pick(&[200, 300]),
            chunk_bytes: pick(&[1_024, 8_192, 16_384]),
            chunk_ms: pick(&[300, 1_500]),
            cache_bytes: pick(&[10_000, 1_000_000]),
            local_retention: pick(&[
                ("local.retention.ms", 100),
                ("local.retention.ms", 1_500),
                ("local.retention.bytes", 500),
            ]),
            offloads: true,
            empty_followers_skip_archived: fastrand::bool(),
            // Cuts are checked only in complete points, which need a fast and reliable store.
            latency_us: if tests_cuts { 2_000 } else { pick(&[2_000, 8_000, 20_000]) },
            failure_odds: pick(if tests_cuts { &[200, 1_000] } else { &[50, 200, 1_000] }),
            recovery: None,
        }
    }

    /// Keeps all segments of the tiered topic, from which damaged objects are repaired.
    pub(in crate::cluster) fn without_eviction(self) -> Self {
        let local_retention = ("local.retention.ms", 24 * 60 * 60 * 1000);
        Self { local_retention, offloads: false, empty_followers_skip_archived: false, ..self }
    }

    pub(in crate::cluster) fn topic_configs(&self, topic: &str) -> Vec<(&'static str, String)> {
        let short_segments = ("segment.ms", SHORT_SEGMENT_MS.to_string());
        match topic {
            DATA_TOPIC => vec![
                ("remote.storage.enable", true.to_string()),
                (self.local_retention.0, self.local_retention.1.to_string()),
            ],
            QUEUE_TOPIC => vec![short_segments],
            TABLE_TOPIC => vec![
                ("cleanup.policy", "compact".to_owned()),
                ("delete.retention.ms", TOMBSTONE_MS.to_string()),
                short_segments,
            ],
            _ => Vec::new(),
        }
    }
}

impl World {
    /// Returns the brokers' properties for the archive, if the scenario has one.
    pub(in crate::cluster) fn archive_properties(&self) -> Vec<(String, String)> {
        let Some(plan) = &self.plan.archive else { return Vec::new() };
        let is_misconfigured = self.archives.is_misconfigured.get();
        let url = if is_misconfigured { FIRST_URL } else { self.archives.own.url() };
        let skips_archived = plan.empty_followers_skip_archived;
        let mut properties = vec![
            ("archive.url", url.to_owned()),
            ("archive.cache.bytes", plan.cache_bytes.to_string()),
            ("archive.chunk.bytes", plan.chunk_bytes.to_string()),
            ("archive.chunk.ms", plan.chunk_ms.to_string()),
            ("archive.commit.hold.ms", plan.commit_hold_ms.to_string()),
            ("archive.interval.ms", plan.interval_ms.to_string()),
            // The free space is that of the real disk.
            ("archive.min.free.disk.percent", "0".to_owned()),
            ("archive.request.timeout.ms", REQUEST_TIMEOUT_MS.to_string()),
            ("archive.retention.ms", plan.retention_ms.to_string()),
            ("archive.scrub.interval.ms", "3000".to_owned()),
            ("follower.fetch.last.tiered.offset.enable", skips_archived.to_string()),
            // Both must often run between a cut and its upload.
            ("log.cleaner.backoff.ms", "200".to_owned()),
            ("log.retention.check.interval.ms", "250".to_owned()),
        ];
        let peer_url = self.peer.get().map(|peer| peer.archives.own.url().to_owned());
        properties.extend(peer_url.map(|url| ("archive.peer.url", url)));
        if let Some((target, _)) = &plan.recovery {
            properties.push(("archive.recovery.url", FIRST_URL.to_owned()));
            properties.extend(target.backup.clone().map(|name| ("archive.recovery.backup", name)));
            properties
                .extend(target.time_ms.map(|ms| ("archive.recovery.time.ms", ms.to_string())));
        }
        properties.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    }
}
