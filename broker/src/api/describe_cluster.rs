//! DescribeCluster (KIP-700, KIP-919).

use std::sync::Arc;

use protocol::messages::describe_cluster_response::DescribeClusterBroker;
use protocol::messages::{DescribeClusterRequest, DescribeClusterResponse};
use protocol::{ErrorCode, Str};

use super::metadata::CLUSTER_OPERATIONS;
use super::reachable::listed_controller;
use crate::cluster::Cluster;
use crate::context::Broker;
use crate::listener::Listeners;
use crate::session::RequestContext;

/// `endpoint_type` of brokers, and of controllers.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

pub(crate) async fn handle(
    broker: &Arc<Broker>,
    ctx: &RequestContext,
    request: DescribeClusterRequest,
    version: i16,
) -> DescribeClusterResponse {
    if !broker.acts_as_broker_for(&ctx.identity) {
        return controllers(&broker.cluster, &broker.listeners, &request, version).await;
    }
    if version >= 1 && request.endpoint_type != BROKERS {
        let message = "only brokers can be described here, ask with endpoint type 1";
        return DescribeClusterResponse {
            error_code: ErrorCode::UNSUPPORTED_ENDPOINT_TYPE.into(),
            error_message: Some(Str::from(message)),
            ..Default::default()
        };
    }
    let image = broker.image();
    let brokers: Vec<_> = image
        .brokers()
        .filter(|registered| !registered.fenced || request.include_fenced_brokers)
        .filter_map(|registered| {
            let address = broker.listeners.address_of(&image, registered, &ctx.identity.listener);
            address.map(|(host, port)| DescribeClusterBroker {
                broker_id: registered.id,
                host,
                port: i32::from(port),
                rack: registered.rack.clone(),
                is_fenced: registered.fenced,
            })
        })
        .collect();
    let unfenced = brokers.iter().filter(|it| !it.is_fenced).map(|it| it.broker_id);
    let controller_id = listed_controller(broker.cluster.controller_for_clients(), unfenced);
    DescribeClusterResponse {
        endpoint_type: BROKERS,
        cluster_id: broker.cluster.id.clone(),
        controller_id,
        brokers,
        cluster_authorized_operations: if request.include_cluster_authorized_operations {
            CLUSTER_OPERATIONS
        } else {
            i32::MIN
        },
        ..Default::default()
    }
}

/// Describes the voters, for requests on a controller listener.
async fn controllers(
    cluster: &Cluster,
    listeners: &Listeners,
    request: &DescribeClusterRequest,
    version: i16,
) -> DescribeClusterResponse {
    if version < 1 || request.endpoint_type != CONTROLLERS {
        let message = "this is a controller: ask with endpoint type 2, or ask a broker";
        return DescribeClusterResponse {
            error_code: ErrorCode::MISMATCHED_ENDPOINT_TYPE.into(),
            error_message: Some(Str::from(message)),
            ..Default::default()
        };
    }
    let status = cluster.quorum.status().await;
    let voters = status.iter().flat_map(|status| &status.voters);
    let nodes = voters.filter_map(|voter| {
        let (host, port) = address(cluster, listeners, voter.id)?;
        Some(DescribeClusterBroker {
            broker_id: voter.id,
            host,
            port: i32::from(port),
            ..Default::default()
        })
    });
    DescribeClusterResponse {
        endpoint_type: CONTROLLERS,
        cluster_id: cluster.id.clone(),
        controller_id: cluster.quorum.leader().node_id.unwrap_or(-1),
        brokers: nodes.collect(),
        ..Default::default()
    }
}

/// Returns the quorum address of any node, including this one.
pub(super) fn address(cluster: &Cluster, listeners: &Listeners, node: i32) -> Option<(Str, u16)> {
    if node == cluster.node_id {
        return Some(listeners.quorum_listener().advertised.clone());
    }
    cluster.controllers.address(node).map(|(host, port)| (Str::from(host), port))
}

/// Returns a voter's possibly stale address, for callers that verify it.
pub(super) fn voter_address(
    cluster: &Cluster,
    listeners: &Listeners,
    node: i32,
) -> Option<(Str, u16)> {
    if node != cluster.node_id
        && let Some((host, port)) = cluster.controllers.preferred_address(node)
    {
        return Some((Str::from(host), port));
    }
    address(cluster, listeners, node)
}
