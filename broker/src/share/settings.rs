//! A share group's delivery settings, from its configs and the broker's.

use protocol::Str;
use quorum::MetadataImage;
use quorum::features::SHARE;
use share::window;

use crate::config::{Configs, DEAD_LETTER_TOPIC, OffsetReset};

/// The feature level with dead letters.
const DEAD_LETTERS_LEVEL: i16 = 2;

pub(crate) fn is_enabled(image: &MetadataImage) -> bool {
    image.feature_level(SHARE) > 0
}

#[derive(Debug)]
pub(super) struct GroupSettings {
    /// The offset of the image that they were read from.
    pub(super) metadata_offset: u64,
    pub(super) window: window::Settings,
    pub(super) offset_reset: OffsetReset,
    pub(super) is_read_committed: bool,
    pub(super) dead_letter_topic: Option<Str>,
    pub(super) copies_dead_letters: bool,
}

impl GroupSettings {
    pub(super) fn read(configs: &Configs, image: &MetadataImage, group_id: &str) -> Self {
        let text = |key| configs.group(image, group_id, key);
        let is_true = |key| text(key).eq_ignore_ascii_case("true");
        let long = |setting| configs.share_group_long(image, group_id, setting);
        let topic = text(DEAD_LETTER_TOPIC);
        let has_dead_letter_topic =
            !topic.is_empty() && image.feature_level(SHARE) >= DEAD_LETTERS_LEVEL;
        Self {
            metadata_offset: image.offset(),
            window: window::Settings {
                lock_duration_ms: long("record.lock.duration.ms").unsigned_abs(),
                delivery_limit: long("delivery.count.limit").try_into().unwrap_or(i16::MAX),
                max_locks: long("partition.max.record.locks"),
                allows_renewal: is_true("share.renew.acknowledge.enable"),
                has_dead_letter_topic,
                backoff_ms: long("redelivery.backoff.ms").unsigned_abs(),
                max_backoff_ms: long("redelivery.backoff.max.ms").unsigned_abs(),
            },
            offset_reset: text("share.auto.offset.reset").parse().unwrap_or(OffsetReset::Latest),
            is_read_committed: text("share.isolation.level") == "read_committed",
            dead_letter_topic: has_dead_letter_topic.then(|| topic.into()),
            copies_dead_letters: is_true("errors.deadletterqueue.copy.record.enable"),
        }
    }
}
