//! Keeps responses from naming brokers that are fenced or lack the client's listener.

use protocol::ErrorCode;
use protocol::messages::MetadataResponse;
use protocol::messages::metadata_response::MetadataResponseBroker;
use quorum::MetadataImage;

use crate::listener::Listeners;

/// First version whose clients know LISTENER_NOT_FOUND.
const LISTENER_NOT_FOUND_VERSION: i16 = 6;

/// Names the brokers that have the listener, and marks the replicas on the others as offline.
pub(super) fn add_brokers(
    response: &mut MetadataResponse,
    image: &MetadataImage,
    (listeners, listener): (&Listeners, &str),
    version: i16,
) {
    let mut unreachable = Vec::new();
    for broker in image.brokers().filter(|broker| !broker.fenced) {
        match listeners.address_of(image, broker, listener) {
            Some((host, port)) => response.brokers.push(MetadataResponseBroker {
                node_id: broker.id,
                host,
                port: i32::from(port),
                rack: broker.rack.clone(),
            }),
            None => unreachable.push(broker.id),
        }
    }
    let listed = response.brokers.iter().map(|broker| broker.node_id);
    response.controller_id = listed_controller(response.controller_id, listed);
    if unreachable.is_empty() {
        return;
    }
    let code = if version >= LISTENER_NOT_FOUND_VERSION {
        ErrorCode::LISTENER_NOT_FOUND
    } else {
        ErrorCode::LEADER_NOT_AVAILABLE
    };
    for partition in response.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
        let offline = partition.replica_nodes.iter().filter(|id| unreachable.contains(id));
        partition.offline_replicas.extend(offline);
        if unreachable.contains(&partition.leader_id) {
            partition.leader_id = -1;
            partition.error_code = code.0;
        }
    }
}

/// Replaces a controller that is fenced or lacks the listener, since any broker can forward to it.
///
/// librdkafka waits for an unlisted controller until its request times out, even if a later response
/// lists it.
pub(super) fn listed_controller(controller_id: i32, brokers: impl IntoIterator<Item = i32>) -> i32 {
    let mut brokers = brokers.into_iter().peekable();
    let first = brokers.peek().copied();
    if controller_id < 0 || brokers.any(|id| id == controller_id) {
        return controller_id;
    }
    first.unwrap_or(-1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_only_a_listed_broker_as_the_controller() {
        assert_eq!(listed_controller(2, [1, 2]), 2);
        assert_eq!(listed_controller(0, [1, 2]), 1);
        assert_eq!(listed_controller(-1, [1, 2]), -1);
        assert_eq!(listed_controller(0, []), -1);
    }
}
