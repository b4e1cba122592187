//! AlterReplicaLogDirs (KIP-113): moves replicas between log directories. Responds once the moves
//! have started. DescribeLogDirs reports their progress.

use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use protocol::messages::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse};

use crate::partition::Partitions;
use crate::session::RequestContext;

pub(crate) async fn handle(
    replicas: &Partitions,
    _ctx: &RequestContext,
    request: AlterReplicaLogDirsRequest,
    _version: i16,
) -> AlterReplicaLogDirsResponse {
    let mut results = Vec::new();
    for directory in &request.dirs {
        for topic in &directory.topics {
            let partitions = topic.partitions.iter().map(|partition| {
                let moved = replicas.move_replica(&topic.name, *partition, &directory.path);
                AlterReplicaLogDirPartitionResult {
                    partition_index: *partition,
                    error_code: moved.err().unwrap_or(ErrorCode::NONE).0,
                }
            });
            let partitions = partitions.collect();
            results
                .push(AlterReplicaLogDirTopicResult { topic_name: topic.name.clone(), partitions });
        }
    }
    AlterReplicaLogDirsResponse { results, ..Default::default() }
}
