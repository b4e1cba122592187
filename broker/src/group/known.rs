//! The topic metadata and configs that groups use.

use std::sync::Arc;

use groups::streams::StreamsConfigs;
use groups::{ConsumerConfigs, Topic, Topics};
use parking_lot::RwLock;
use protocol::Uuid;
use quorum::MetadataImage;
use quorum::image::{TopicChange, TopicImage};

use super::coordinator::Coordinator;
use super::settings;
use crate::config::Configs;

/// The latest topics and configs, which are propagated to every coordinator.
#[derive(Debug)]
pub(super) struct Known {
    newest: RwLock<Newest>,
}

#[derive(Debug, Clone)]
struct Newest {
    topics: Arc<ImageTopics>,
    configs: Settings,
}

type Settings = (Arc<ConsumerConfigs>, Arc<StreamsConfigs>);

#[derive(Debug, Default)]
pub(super) struct ImageTopics {
    pub(super) image: Arc<MetadataImage>,
    /// The offset of the first image with the topic that was created last.
    last_created: u64,
}

impl Known {
    pub(super) fn new(configs: &Configs) -> Self {
        let image = Arc::<MetadataImage>::default();
        let configs = settings_of(configs, &image);
        let topics = Arc::new(ImageTopics { image, last_created: 0 });
        Self { newest: RwLock::new(Newest { topics, configs }) }
    }

    pub(super) fn topics(&self) -> Arc<ImageTopics> {
        Arc::clone(&self.newest.read().topics)
    }

    pub(super) fn configs(&self) -> Settings {
        self.newest.read().configs.clone()
    }

    /// Applies an image and its changes. Returns whether coordinators must be updated.
    pub(super) fn follow(
        &self,
        image: &Arc<MetadataImage>,
        changes: &[TopicChange<'_>],
        configs: &Configs,
    ) -> bool {
        let before = self.newest.read().clone();
        let configs = settings_of(configs, image);
        let has_new_configs = configs != before.configs;
        let old = &before.topics;
        let has_new_topics = !changes.iter().all(is_same);
        if has_new_topics {
            let has_created = changes.iter().any(|(before, _)| before.is_none());
            let last_created = if has_created { image.offset() } else { old.last_created };
            self.newest.write().topics =
                Arc::new(ImageTopics { image: Arc::clone(image), last_created });
        }
        if has_new_configs {
            self.newest.write().configs = configs;
        }
        has_new_topics || has_new_configs
    }

    /// Updates a coordinator. Call this under its slot lock, so that none keeps stale state.
    pub(super) fn inform(&self, coordinator: &mut Coordinator) {
        let newest = self.newest.read().clone();
        coordinator.set_topics(newest.topics);
        let (consumers, streams) = newest.configs;
        coordinator.set_configs(consumers);
        coordinator.set_streams_configs(streams);
    }
}

fn settings_of(configs: &Configs, image: &MetadataImage) -> Settings {
    (Arc::new(settings::consumers(configs, image)), Arc::new(settings::streams(configs, image)))
}

/// Returns whether the topic id and partition count are unchanged.
fn is_same(&(before, now): &TopicChange<'_>) -> bool {
    before.zip(now).is_some_and(|(before, now)| before.partitions.len() == now.partitions.len())
}

impl Topics for ImageTopics {
    fn by_name(&self, name: &str) -> Option<Topic> {
        self.image.topic(name).map(topic)
    }

    fn by_id(&self, id: &Uuid) -> Option<Topic> {
        self.image.topic_by_id(id).map(topic)
    }

    fn last_created(&self) -> i64 {
        i64::try_from(self.last_created).unwrap_or(i64::MAX)
    }
}

fn topic(of: &Arc<TopicImage>) -> Topic {
    let partitions = i32::try_from(of.partitions.len()).unwrap_or(i32::MAX);
    Topic { name: of.name.clone(), id: of.id, partitions }
}
