//! What groups with the new protocol know of the cluster, as `broker::group::known` has it.

use std::sync::Arc;

use groups::{Topic, Topics};
use protocol::Uuid;
use quorum::MetadataImage;
use quorum::image::TopicImage;

/// The topics of an image.
#[derive(Debug)]
pub(super) struct GroupTopics(pub(super) Arc<MetadataImage>);

impl Topics for GroupTopics {
    fn by_name(&self, name: &str) -> Option<Topic> {
        self.0.topic(name).map(topic)
    }

    fn by_id(&self, id: &Uuid) -> Option<Topic> {
        self.0.topic_by_id(id).map(topic)
    }

    fn last_created(&self) -> i64 {
        // Only expressions need it, and nobody subscribes by one.
        0
    }
}

fn topic(of: &Arc<TopicImage>) -> Topic {
    Topic { name: of.name.clone(), id: of.id, partitions: of.partitions.len() as i32 }
}
