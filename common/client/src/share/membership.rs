//! Keeps a member in its share group. Partitions are not exclusive, so an assignment takes effect
//! immediately and needs no confirmation.

use std::time::Duration;

use protocol::messages::share_group_heartbeat_response::TopicPartitions;
use protocol::messages::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use protocol::{ErrorCode, Str};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::group::coordinator::Coordinator;
use crate::{ApiError, Client, ClientError};

const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);
const MIN_INTERVAL_MS: i32 = 50;
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

type Assignment = Result<Vec<TopicPartitions>, ClientError>;

/// A handle to the heartbeat task, which leaves the group when this is dropped.
#[derive(Debug)]
pub(super) struct Membership {
    assignment: watch::Receiver<Assignment>,
    task: JoinHandle<()>,
}

impl Membership {
    pub(super) fn join(client: &Client, group_id: &str, member_id: Str, topics: Vec<Str>) -> Self {
        let coordinator = Coordinator::new(client, group_id);
        let mut request = ShareGroupHeartbeatRequest {
            group_id: Str::copy(group_id),
            member_id,
            member_epoch: JOIN_EPOCH,
            rack_id: None,
            // With the subscription, every response has the assignment, so a lost one is harmless.
            subscribed_topic_names: Some(topics),
        };
        let (sender, assignment) = watch::channel(Ok(Vec::new()));
        let task = tokio::spawn(async move {
            tokio::select! {
                () = send_heartbeats(&coordinator, &mut request, &sender) => {}
                () = sender.closed() => {}
            }
            request.member_epoch = LEAVE_EPOCH;
            // After a failure, the coordinator removes the member at its session timeout.
            let _ =
                tokio::time::timeout(LEAVE_TIMEOUT, coordinator.call_with_retries(&request, check))
                    .await;
        });
        Self { assignment, task }
    }

    /// Returns the assignment, or the error of the last heartbeat.
    pub(super) fn assignment(&self) -> Assignment {
        self.assignment.borrow().clone()
    }

    pub(super) async fn leave(self) {
        drop(self.assignment);
        if let Err(error) = self.task.await {
            tracing::warn!(%error, "the heartbeat task of a share consumer failed");
        }
    }
}

async fn send_heartbeats(
    coordinator: &Coordinator,
    request: &mut ShareGroupHeartbeatRequest,
    sender: &watch::Sender<Assignment>,
) {
    loop {
        let mut interval = RETRY_INTERVAL;
        match coordinator.call_with_retries(&*request, check).await {
            Ok(response) => {
                request.member_epoch = response.member_epoch;
                let interval_ms = response.heartbeat_interval_ms.max(MIN_INTERVAL_MS);
                interval = Duration::from_millis(interval_ms.unsigned_abs().into());
                if let Some(assignment) = response.assignment {
                    sender.send_modify(|current| *current = Ok(assignment.topic_partitions));
                }
            }
            Err(error) => match error.code() {
                Some(ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::FENCED_MEMBER_EPOCH) => {
                    request.member_epoch = JOIN_EPOCH;
                }
                _ => sender.send_modify(|current| *current = Err(error)),
            },
        }
        tokio::time::sleep(interval).await;
    }
}

fn check(
    response: ShareGroupHeartbeatResponse,
) -> Result<ShareGroupHeartbeatResponse, ClientError> {
    ApiError::check_with(response.error_code, response.error_message.as_ref())?;
    Ok(response)
}
