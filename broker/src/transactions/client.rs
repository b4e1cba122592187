//! The coordinator's interface to other nodes.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use protocol::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use protocol::{ErrorCode, Request};

use crate::cluster::Cluster;
use crate::peers::Channel;
use crate::producer_ids::ProducerIds;

/// The version in which markers carry their transaction version.
const MARKERS_VERSION: i16 = 2;

/// Other nodes, as the coordinator needs them.
pub(crate) trait CoordinatorClient: Send + Sync + Debug {
    /// Allocates a unique producer id.
    fn producer_id(&self) -> BoxFuture<'_, Result<i64, ErrorCode>>;

    /// Asks a broker to write markers. Returns `None` if it does not respond.
    fn write_markers(
        &self,
        leader: i32,
        request: WriteTxnMarkersRequest,
    ) -> BoxFuture<'_, Option<WriteTxnMarkersResponse>>;
}

/// The nodes of this broker's cluster.
#[derive(Debug)]
pub(crate) struct ClusterClient {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) producer_ids: Arc<ProducerIds>,
}

impl CoordinatorClient for ClusterClient {
    fn producer_id(&self) -> BoxFuture<'_, Result<i64, ErrorCode>> {
        Box::pin(self.producer_ids.next(&self.cluster))
    }

    fn write_markers(
        &self,
        leader: i32,
        request: WriteTxnMarkersRequest,
    ) -> BoxFuture<'_, Option<WriteTxnMarkersResponse>> {
        Box::pin(async move {
            call_node(&self.cluster, leader, Channel::Markers, MARKERS_VERSION, &request).await
        })
    }
}

/// Calls a broker, bypassing the network for this one. Returns `None` if it is fenced or does not
/// respond.
pub(super) async fn call_node<R: Request>(
    cluster: &Cluster,
    node: i32,
    channel: Channel,
    version: i16,
    request: &R,
) -> Option<R::Response> {
    let timeout_ms = u64::try_from(cluster.configs.static_long("request.timeout.ms")).unwrap_or(0);
    let timeout = Duration::from_millis(timeout_ms);
    if node == cluster.node_id {
        let response = cluster.call_local(version, request);
        let response = tokio::time::timeout(timeout, response).await.ok()?;
        return response.inspect_err(|error| tracing::warn!(%error, "{} failed", R::NAME)).ok();
    }
    // A fenced broker's partitions have new leaders, so do not wait for the timeout.
    let is_fenced =
        |image: &quorum::MetadataImage| image.broker(node).is_none_or(|broker| broker.fenced);
    tokio::select! {
        biased;
        () = cluster.image.wait_for(is_fenced) => None,
        response = cluster.peers.call(node, channel, version, request, timeout) => response
            .inspect_err(|error| tracing::debug!(node, %error, "{} was not answered", R::NAME))
            .ok(),
    }
}
