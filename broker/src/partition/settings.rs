use std::hash::{DefaultHasher, Hash, Hasher};

use planted_bugs::planted;
use protocol::Uuid;
use protocol::records::{Compression, FROZEN_PREFIX, TimestampType};
use quorum::MetadataImage;
use quorum::image::TopicImage;
use replica::Rules;
use storage::LogConfig;
use storage::log::{CompactionRules, LocalRetention};

use crate::config::{Configs, TopicKey, keys};
use crate::throttle::ThrottledReplicas;

/// Lower bound on `segment.bytes`, to avoid a file for every few batches.
const MIN_SEGMENT_BYTES: i64 = 1024;
/// A position in a segment is a 31-bit number in its index.
const MAX_SEGMENT_BYTES: i64 = i32::MAX as i64;

/// A topic's configs as its partitions need them.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct TopicSettings {
    pub(crate) log: LogConfig,
    /// `max.message.bytes`: of a batch as sent (compressed).
    pub(crate) max_message_bytes: usize,
    /// `message.timestamp.type`.
    pub(crate) timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`.
    pub(crate) timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`.
    pub(crate) timestamp_after_max_ms: i64,
    /// `compression.type`; `None` is `producer`.
    pub(crate) compression: Option<Compression>,
    /// `compression.gzip.level` or `compression.zstd.level`. `None` is the codec's default.
    pub(crate) compression_level: Option<i32>,
    /// `segment.jitter.ms`: the maximum time by which a segment rolls early.
    pub(crate) segment_jitter_ms: i64,
    /// `flush.messages`.
    pub(crate) flush_messages: i64,
    /// `flush.ms`.
    pub(crate) flush_ms: u64,
    /// `log.check.compressed.batches`: whether to validate each compressed record.
    pub(crate) check_compressed: bool,
    /// `cleanup.policy` holds `compact`: records need keys.
    pub(crate) compacted: bool,
    /// Compaction settings, or `None` if the topic is not compacted.
    pub(crate) compaction: Option<CompactionRules>,
    /// `import.source` is set: the topic rejects producers.
    pub(crate) is_importing: bool,
    /// `import.source` has [`FROZEN_PREFIX`]: the topic also rejects imports, and is not compacted.
    pub(crate) is_frozen: bool,
    /// `None` unless `remote.storage.enable` is set.
    pub(crate) tiering: Option<Tiering>,
    /// Whether new replicas first copy their records from an archive.
    pub(crate) is_restoring: bool,
    /// Whether the cluster is not the primary.
    pub(crate) is_sealed: bool,
    /// The first producer id since the cluster's promotion, if it had one.
    pub(crate) first_producer_id: Option<i64>,
    pub(crate) rules: Rules,
    /// `leader.replication.throttled.replicas`.
    pub(crate) throttled_leaders: ThrottledReplicas,
    /// `follower.replication.throttled.replicas`.
    pub(crate) throttled_followers: ThrottledReplicas,
}

/// The settings of a tiered topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Tiering {
    /// `None` if no further segments may be removed (`remote.log.copy.disable`).
    pub(crate) local_retention: Option<LocalRetention>,
    /// `follower.fetch.last.tiered.offset.enable`.
    pub(crate) empty_followers_skip_archived: bool,
}

impl Tiering {
    fn resolve(configs: &Configs, image: &MetadataImage, topic: &TopicImage) -> Self {
        let local =
            |key: TopicKey<i64>, total: TopicKey<i64>| match configs.topic(image, topic, key) {
                -2 => configs.topic(image, topic, total),
                limit => limit,
            };
        let copy_disable = configs.topic(image, topic, keys::topic::REMOTE_LOG_COPY_DISABLE);
        let retention = LocalRetention {
            max_age_ms: local(keys::topic::LOCAL_RETENTION_MS, keys::topic::RETENTION_MS),
            max_bytes: local(keys::topic::LOCAL_RETENTION_BYTES, keys::topic::RETENTION_BYTES),
        };
        Self {
            local_retention: (!copy_disable).then_some(retention),
            empty_followers_skip_archived: configs
                .broker(image, keys::FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE),
        }
    }
}

impl TopicSettings {
    pub(crate) fn accepts_imports(&self) -> bool {
        self.is_importing && !self.is_frozen
    }

    /// Returns how long compaction retains tombstones.
    pub(crate) fn delete_retention_ms(&self) -> i64 {
        self.compaction.map_or(i64::MAX, |rules| rules.delete_retention_ms)
    }

    /// Returns a topic's effective settings, clamped to the ranges that a log supports.
    pub(crate) fn resolve(configs: &Configs, image: &MetadataImage, topic: &TopicImage) -> Self {
        let long = |key: TopicKey<i64>| configs.topic(image, topic, key);
        let text = |key: TopicKey<String>| configs.topic(image, topic, key);
        let policy = text(keys::topic::CLEANUP_POLICY);
        let has_policy = |name: &str| policy.split(',').any(|item| item.trim() == name);
        let timestamp_type = match text(keys::topic::MESSAGE_TIMESTAMP_TYPE).as_str() {
            "LogAppendTime" => TimestampType::LogAppendTime,
            _ => TimestampType::CreateTime,
        };
        // The broker's default policy may change, but must not compact a log that starts in the archive.
        let is_tiered = topic.is_tiered() && !is_internal(&topic.name);
        let is_suspended = configs.topic(image, topic, keys::topic::RETENTION_SUSPENDED);
        let compaction = (has_policy("compact") && !is_tiered).then(|| CompactionRules {
            min_dirty_ratio: configs.topic(image, topic, keys::topic::MIN_CLEANABLE_DIRTY_RATIO),
            min_lag_ms: if is_suspended {
                i64::MAX
            } else {
                long(keys::topic::MIN_COMPACTION_LAG_MS)
            },
            max_lag_ms: long(keys::topic::MAX_COMPACTION_LAG_MS),
            delete_retention_ms: long(keys::topic::DELETE_RETENTION_MS),
        });
        let compression = Compression::from_name(&text(keys::topic::COMPRESSION_TYPE));
        let flush_messages = long(keys::topic::FLUSH_MESSAGES).max(1);
        // Only closed segments are compacted.
        let max_lag_ms = compaction.map_or(i64::MAX, |rules| rules.max_lag_ms);
        let import_source = text(keys::topic::IMPORT_SOURCE);
        let is_importing = !import_source.is_empty();
        // A partial copy has other segments than its source, so retention could delete records that
        // the source still has. The importer advances the log start offset instead.
        // The same holds for a standby, which follows its primary's log start offset.
        let is_sealed = image.is_read_only() && topic.name != transactions::TRANSACTIONS_TOPIC;
        let keeps_all = is_suspended || is_importing || is_sealed;
        let retention = |key: TopicKey<i64>| if keeps_all { -1 } else { long(key) };
        Self {
            log: LogConfig {
                segment_bytes: long(keys::topic::SEGMENT_BYTES)
                    .clamp(MIN_SEGMENT_BYTES, MAX_SEGMENT_BYTES)
                    as u32,
                segment_ms: long(keys::topic::SEGMENT_MS).min(max_lag_ms).max(1),
                segment_index_bytes: long(keys::topic::SEGMENT_INDEX_BYTES)
                    .clamp(8, MAX_SEGMENT_BYTES) as u32,
                index_interval_bytes: long(keys::topic::INDEX_INTERVAL_BYTES)
                    .clamp(0, MAX_SEGMENT_BYTES) as u32,
                retention_ms: retention(keys::topic::RETENTION_MS),
                retention_bytes: retention(keys::topic::RETENTION_BYTES),
                delete: has_policy("delete"),
            },
            max_message_bytes: usize::try_from(long(keys::topic::MAX_MESSAGE_BYTES)).unwrap_or(0),
            timestamp_type,
            timestamp_before_max_ms: long(keys::topic::MESSAGE_TIMESTAMP_BEFORE_MAX_MS),
            timestamp_after_max_ms: long(keys::topic::MESSAGE_TIMESTAMP_AFTER_MAX_MS),
            compression,
            compression_level: match compression {
                // -1 selects the codec's default.
                Some(Compression::Gzip) => i32::try_from(long(keys::topic::COMPRESSION_GZIP_LEVEL))
                    .ok()
                    .filter(|level| *level > 0),
                Some(Compression::Zstd) => {
                    i32::try_from(long(keys::topic::COMPRESSION_ZSTD_LEVEL)).ok()
                }
                _ => None,
            },
            segment_jitter_ms: long(keys::topic::SEGMENT_JITTER_MS).max(0),
            flush_messages,
            flush_ms: u64::try_from(long(keys::topic::FLUSH_MS)).unwrap_or(0),
            check_compressed: configs.broker(image, keys::LOG_CHECK_COMPRESSED_BATCHES),
            compacted: compaction.is_some(),
            compaction,
            is_importing,
            is_frozen: import_source.starts_with(FROZEN_PREFIX),
            tiering: is_tiered.then(|| Tiering::resolve(configs, image, topic)),
            is_restoring: image.is_restoring(&topic.id),
            is_sealed,
            first_producer_id: image.first_producer_id(),
            throttled_leaders: ThrottledReplicas::parse(&text(
                keys::topic::LEADER_REPLICATION_THROTTLED_REPLICAS,
            )),
            throttled_followers: ThrottledReplicas::parse(&text(
                keys::topic::FOLLOWER_REPLICATION_THROTTLED_REPLICAS,
            )),
            rules: Rules {
                min_insync_replicas: usize::try_from(long(keys::topic::MIN_INSYNC_REPLICAS))
                    .unwrap_or(1),
                flush_before_ack: flush_messages == 1
                    || configs.broker(image, keys::LOG_FLUSH_BEFORE_ACK),
                max_lag_ms: configs.static_value(keys::REPLICA_LAG_TIME_MAX_MS),
                // An earlier policy may have compacted the log and left gaps.
                compacted: true,
            },
        }
    }

    /// Returns a partition's log config, with per-partition jitter so that segments do not all roll
    /// together.
    pub(crate) fn log_config_for(&self, (topic_id, index): (Uuid, i32)) -> LogConfig {
        // The jitter applies to all of a partition's segments, so cap it to keep them from being
        // tiny.
        let max_jitter_ms = self.segment_jitter_ms.min(self.log.segment_ms / 2);
        if max_jitter_ms <= 0 {
            return self.log.clone();
        }
        let mut hasher = DefaultHasher::new();
        (topic_id, index).hash(&mut hasher);
        let jitter_ms = (hasher.finish() % (max_jitter_ms.unsigned_abs() + 1)) as i64;
        LogConfig { segment_ms: self.log.segment_ms - jitter_ms, ..self.log.clone() }
    }
}

#[cfg(test)]
impl Default for TopicSettings {
    fn default() -> Self {
        Self {
            log: LogConfig::default(),
            max_message_bytes: 1_048_588,
            timestamp_type: TimestampType::CreateTime,
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: 3_600_000,
            compression: None,
            compression_level: None,
            segment_jitter_ms: 0,
            flush_messages: i64::MAX,
            flush_ms: u64::MAX,
            check_compressed: true,
            compacted: false,
            compaction: None,
            is_importing: false,
            is_frozen: false,
            tiering: None,
            is_restoring: false,
            is_sealed: false,
            first_producer_id: None,
            throttled_leaders: ThrottledReplicas::parse(""),
            throttled_followers: ThrottledReplicas::parse(""),
            rules: Rules {
                min_insync_replicas: 1,
                flush_before_ack: true,
                max_lag_ms: 30_000,
                compacted: false,
            },
        }
    }
}

const INTERNAL_TOPICS: [&str; 3] =
    [groups::OFFSETS_TOPIC, transactions::TRANSACTIONS_TOPIC, share::STATE_TOPIC];

/// Returns whether the topic is internal, so that clients cannot write or auto-create it.
pub(crate) fn is_internal(topic: &str) -> bool {
    INTERNAL_TOPICS.contains(&topic)
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use archive_api::RETENTION_SUSPENDED;
    use protocol::records::IMPORT_CONFIG;
    use quorum::record::MetadataRecord;

    use super::*;

    /// Builds settings from topic configs and broker properties.
    fn settings(topic: &[(&str, &str)], broker: &[(&str, &str)]) -> TopicSettings {
        let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        let properties: BTreeMap<_, _> = broker.iter().map(owned).collect();
        let configs = Configs::new(1, &properties).unwrap();
        let mut image = MetadataImage::default();
        let topic_id = Uuid([1; 16]);
        image.apply(&MetadataRecord::Topic { name: "t".into(), topic_id }).unwrap();
        for (key, value) in topic.iter().map(owned) {
            let resource = quorum::record::ConfigResource::Topic("t".into());
            let value = Some(value);
            image.apply(&MetadataRecord::Config { resource, key, value }).unwrap();
        }
        TopicSettings::resolve(&configs, &image, image.topic("t").unwrap())
    }

    #[test]
    fn flush_settings_fall_back_to_broker() {
        let broker = [
            ("log.flush.before.ack", "false"),
            ("log.flush.interval.messages", "5"),
            ("log.flush.scheduler.interval.ms", "70"),
        ];
        let from_broker = settings(&[], &broker);
        assert_eq!((from_broker.flush_messages, from_broker.flush_ms), (5, 70));
        assert!(!from_broker.rules.flush_before_ack);
        let from_topic = settings(&[("flush.messages", "1"), ("flush.ms", "8")], &broker);
        assert_eq!((from_topic.flush_messages, from_topic.flush_ms), (1, 8));
        assert!(from_topic.rules.flush_before_ack, "each record is flushed");
    }

    #[test]
    fn import_suspends_retention() {
        let topic = [("retention.ms", "5"), ("retention.bytes", "7"), (IMPORT_CONFIG, "source")];
        let limits =
            |settings: TopicSettings| (settings.log.retention_ms, settings.log.retention_bytes);
        assert_eq!(limits(settings(&topic, &[])), (-1, -1));
        assert_eq!(limits(settings(&topic[..2], &[])), (5, 7));
    }

    #[test]
    fn suspended_retention_still_offloads_segments() {
        let tiered = ("remote.storage.enable", "true");
        let settings =
            settings(&[("retention.ms", "5"), tiered, (RETENTION_SUSPENDED, "true")], &[]);
        assert_eq!(settings.log.retention_ms, -1);
        assert_eq!(settings.tiering.unwrap().local_retention.unwrap().max_age_ms, 5);
    }

    #[test]
    fn compression_level_is_per_codec() {
        let levels = [("compression.gzip.level", "9"), ("compression.zstd.level", "-5")];
        let level = |codec| {
            settings(&[levels[0], levels[1], ("compression.type", codec)], &[]).compression_level
        };
        assert_eq!(level("gzip"), Some(9));
        assert_eq!(level("zstd"), Some(-5));
        assert_eq!(level("lz4"), None);
        assert_eq!(settings(&[("compression.type", "gzip")], &[]).compression_level, None);
    }

    #[test]
    fn segment_jitter_differs_per_partition() {
        let topic = [("segment.ms", "1000"), ("segment.jitter.ms", "100")];
        let times = |settings: &TopicSettings| -> BTreeSet<i64> {
            (0..50)
                .map(|index| settings.log_config_for((Uuid([1; 16]), index)).segment_ms)
                .collect()
        };
        let spread = times(&settings(&topic, &[]));
        assert!(spread.len() > 20 && spread.iter().all(|ms| (900..=1000).contains(ms)));
        assert_eq!(times(&settings(&topic[..1], &[])), BTreeSet::from([1000]));
        let all = times(&settings(&topic[..1], &[("log.roll.jitter.hours", "1")]));
        assert!(all.iter().all(|ms| (1..=1000).contains(ms)), "no more than segment.ms");
    }
}
