//! Topic configs that affect leader election.

use super::Controller;
#[cfg(doc)]
use crate::image::PartitionImage;
use crate::image::{MetadataImage, TopicImage};
use crate::record::ConfigResource;

pub(super) const MIN_INSYNC_REPLICAS: &str = "min.insync.replicas";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct TopicRules {
    /// `min.insync.replicas`, at least 1. Partitions use [`PartitionImage::effective_min_isr`].
    pub(super) min_insync_replicas: usize,
    /// `unclean.leader.election.enable`.
    pub(super) unclean_election: bool,
}

impl TopicRules {
    /// Resolves the topic override, then the dynamic cluster default, then the static config.
    pub(super) fn of(controller: &Controller, image: &MetadataImage, topic: &TopicImage) -> Self {
        let settings = &controller.settings;
        let min = value(image, topic, MIN_INSYNC_REPLICAS).and_then(|text| text.parse().ok());
        let unclean = value(image, topic, "unclean.leader.election.enable");
        Self {
            min_insync_replicas: min.unwrap_or(settings.min_insync_replicas).max(1),
            unclean_election: unclean.map_or(settings.unclean_leader_election_enable, |text| {
                text.eq_ignore_ascii_case("true")
            }),
        }
    }
}

fn value<'a>(image: &'a MetadataImage, topic: &'a TopicImage, key: &str) -> Option<&'a str> {
    let default = || image.configs(&ConfigResource::Broker(None))?.get(key);
    topic.configs.get(key).or_else(default).map(|text| text.trim())
}
