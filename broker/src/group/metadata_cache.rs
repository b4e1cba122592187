//! The topic metadata and configs that groups use.

use std::sync::Arc;

use groups::share::ShareConfigs;
use groups::streams::StreamsConfigs;
use groups::{ConsumerConfigs, Topic, Topics};
use parking_lot::RwLock;
use protocol::Uuid;
use quorum::MetadataImage;
use quorum::image::{ConfigMap, TopicChange, TopicImage};
use quorum::record::ConfigResource;

use super::coordinator::Coordinator;
use super::settings;
use crate::config::Configs;

/// The latest topics and configs, which are propagated to every coordinator.
#[derive(Debug)]
pub(super) struct MetadataCache {
    snapshot: RwLock<Snapshot>,
}

#[derive(Debug, Clone)]
struct Snapshot {
    topics: Arc<ImageTopics>,
    configs: Settings,
    /// The last applied image, whose dynamic configs `configs` reflects.
    image: Arc<MetadataImage>,
}

type Settings = (Arc<ConsumerConfigs>, Arc<StreamsConfigs>, Arc<ShareConfigs>);

#[derive(Debug, Default)]
pub(super) struct ImageTopics {
    pub(super) image: Arc<MetadataImage>,
    /// The offset of the first image with the topic that was created last.
    last_created: u64,
}

impl MetadataCache {
    pub(super) fn new(configs: &Configs) -> Self {
        let image = Arc::<MetadataImage>::default();
        let configs = settings_from(configs, &image);
        let topics = Arc::new(ImageTopics { image: Arc::clone(&image), last_created: 0 });
        Self { snapshot: RwLock::new(Snapshot { topics, configs, image }) }
    }

    pub(super) fn topics(&self) -> Arc<ImageTopics> {
        Arc::clone(&self.snapshot.read().topics)
    }

    pub(super) fn configs(&self) -> Settings {
        self.snapshot.read().configs.clone()
    }

    /// Applies an image and its changes. Returns whether coordinators must be updated.
    pub(super) fn apply_image(
        &self,
        image: &Arc<MetadataImage>,
        changes: &[TopicChange<'_>],
        configs: &Configs,
    ) -> bool {
        let before = self.snapshot.read().clone();
        // Most images change only partitions, and parsing takes time for each configured group.
        let may_differ = dynamic_configs(image).ne(dynamic_configs(&before.image));
        let configs = may_differ.then(|| settings_from(configs, image));
        let new_configs = configs.filter(|configs| *configs != before.configs);
        let has_new_configs = new_configs.is_some();
        let old = &before.topics;
        let has_new_topics = !changes.iter().all(is_same);
        let mut snapshot = self.snapshot.write();
        if has_new_topics {
            let has_created = changes.iter().any(|(before, _)| before.is_none());
            let last_created = if has_created { image.offset() } else { old.last_created };
            snapshot.topics = Arc::new(ImageTopics { image: Arc::clone(image), last_created });
        }
        snapshot.image = Arc::clone(image);
        if let Some(configs) = new_configs {
            snapshot.configs = configs;
        }
        has_new_topics || has_new_configs
    }

    /// Updates a coordinator. Call this under its slot lock, so that none keeps stale state.
    pub(super) fn update_coordinator(&self, coordinator: &mut Coordinator) {
        let snapshot = self.snapshot.read().clone();
        coordinator.set_topics(snapshot.topics);
        let (consumers, streams, shares) = snapshot.configs;
        coordinator.set_configs(consumers);
        coordinator.set_streams_configs(streams);
        coordinator.set_share_configs(shares);
    }
}

/// Returns the dynamic configs of all brokers and groups.
fn dynamic_configs(
    image: &MetadataImage,
) -> impl Iterator<Item = (&ConfigResource, Option<&ConfigMap>)> {
    image.configured_resources().map(|resource| (resource, image.configs(resource)))
}

fn settings_from(configs: &Configs, image: &MetadataImage) -> Settings {
    (
        Arc::new(settings::consumers(configs, image)),
        Arc::new(settings::streams(configs, image)),
        Arc::new(settings::shares(configs, image)),
    )
}

/// Returns whether the topic id and partition count are unchanged.
fn is_same(&(before, after): &TopicChange<'_>) -> bool {
    before
        .zip(after)
        .is_some_and(|(before, after)| before.partitions.len() == after.partitions.len())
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

fn topic(image: &Arc<TopicImage>) -> Topic {
    let partitions = i32::try_from(image.partitions.len()).unwrap_or(i32::MAX);
    Topic { name: image.name.clone(), id: image.id, partitions }
}
