//! DescribeLogDirs (KIP-113, KIP-827): partition sizes per log directory and the progress of moves.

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
