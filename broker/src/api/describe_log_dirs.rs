//! DescribeLogDirs (KIP-113, KIP-827): how much this broker's partitions take in each of its log directories, and how far those are that
//! move to another one.

use protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use crate::partition::{Partitions, reports};
use crate::session::RequestContext;

pub(crate) async fn handle(
    replicas: &Partitions,
    _ctx: &RequestContext,
    request: DescribeLogDirsRequest,
    _version: i16,
) -> DescribeLogDirsResponse {
    reports::log_dirs(replicas, &request)
}
