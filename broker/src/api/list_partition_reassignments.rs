//! ListPartitionReassignments (KIP-455), served from local metadata.

use protocol::messages::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use protocol::messages::{ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse};
use quorum::image::TopicImage;

use crate::image_cell::ImageCell;
use crate::session::RequestContext;

pub(crate) async fn handle(
    images: &ImageCell,
    _ctx: &RequestContext,
    request: ListPartitionReassignmentsRequest,
    _version: i16,
) -> ListPartitionReassignmentsResponse {
    let image = images.load();
    let topics: Vec<OngoingTopicReassignment> = match &request.topics {
        None => image.topics().iter().filter_map(|topic| ongoing(topic, |_| true)).collect(),
        Some(requested) => {
            let found = requested.iter().filter_map(|requested| {
                let topic = image.topic(&requested.name)?;
                ongoing(topic, |index| requested.partition_indexes.contains(&index))
            });
            found.collect()
        }
    };
    ListPartitionReassignmentsResponse { topics, ..Default::default() }
}

fn ongoing(
    topic: &TopicImage,
    is_requested: impl Fn(i32) -> bool,
) -> Option<OngoingTopicReassignment> {
    let moving = topic
        .iter()
        .filter(|(index, partition)| is_requested(*index) && partition.is_reassigning());
    let partitions: Vec<_> = moving
        .map(|(partition_index, partition)| OngoingPartitionReassignment {
            partition_index,
            replicas: partition.replicas.to_vec(),
            adding_replicas: partition.adding_replicas.to_vec(),
            removing_replicas: partition.removing_replicas.to_vec(),
        })
        .collect();
    let name = topic.name.clone();
    (!partitions.is_empty()).then_some(OngoingTopicReassignment { name, partitions })
}
