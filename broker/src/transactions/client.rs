//! The coordinator's interface to other nodes.

use std::fmt::Debug;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use protocol::ErrorCode;
use protocol::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use crate::cluster::{Cluster, call_node};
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
