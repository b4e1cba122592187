//! PartitionTraffic: a custom API that reports measured traffic to the active controller (see
//! `common/protocol/schemas/own` and [`crate::traffic`]).

use protocol::ErrorCode;
use protocol::messages::{PartitionTrafficRequest, PartitionTrafficResponse};

use crate::cluster::Cluster;
use crate::partition::{Partitions, reports};
use crate::session::RequestContext;

pub(crate) async fn handle(
    cluster: &Cluster,
    replicas: &Partitions,
    _ctx: &RequestContext,
    request: PartitionTrafficRequest,
    _version: i16,
) -> PartitionTrafficResponse {
    if request.cluster_id != cluster.id {
        let error_code = ErrorCode::INCONSISTENT_CLUSTER_ID.0;
        return PartitionTrafficResponse { error_code, ..Default::default() };
    }
    reports::traffic(replicas)
}
