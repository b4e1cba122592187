//! Share group requests, which need both the group coordinator and the share coordinator.

use std::sync::Arc;
use std::time::Duration;

use groups::assignors::Partitions;
use groups::coordinator::Answer;
use groups::share::{
    ShareError, ShareGroup, ShareHeartbeat, StateRequest, StateResults, StateTask,
};
use protocol::messages::ShareGroupHeartbeatResponse;
use protocol::messages::share_group_describe_response::DescribedGroup;
use protocol::{ErrorCode, Str};
use tokio::sync::oneshot;

use super::coordinator::{Coordinator, GroupCoordinator, Slot, SlotState};
use super::offsets::written;
use crate::share::StateClient;

/// How often groups are checked for work that no heartbeat triggers, such as an interrupted deletion.
const RECONCILE_INTERVAL: Duration = Duration::from_secs(30);
/// How often a running task checks that this broker is still the group's coordinator.
const LEADERSHIP_CHECK_INTERVAL: Duration = Duration::from_millis(50);

const DISABLED: ShareError = ShareError::new(
    ErrorCode::UNSUPPORTED_VERSION,
    "Share groups are disabled. Enable them with: kafka-features.sh upgrade --feature share.version=2",
);

type TaskResult = Result<StateResults, ShareError>;

/// The share groups that this broker coordinates; clones share them.
#[derive(Debug, Clone)]
pub(crate) struct ShareGroups {
    groups: GroupCoordinator,
    pub(crate) state: StateClient,
}

impl ShareGroups {
    pub(crate) fn new(groups: GroupCoordinator, state: StateClient) -> Self {
        Self { groups, state }
    }

    /// Starts the periodic reconciliation. Must be called within the runtime.
    pub(crate) fn start(&self) {
        self.groups.inner.spawn(self.clone().reconcile_periodically());
    }

    /// Checks that share groups are enabled and the id is valid.
    pub(crate) fn check(&self, group_id: &str) -> Result<(), ShareError> {
        match self.groups.serves_share_groups() {
            true if group_id.is_empty() => Err(ErrorCode::INVALID_GROUP_ID.into()),
            true => Ok(()),
            false => Err(DISABLED),
        }
    }

    /// Handles a heartbeat and responds once its changes are committed. Missing delivery state is
    /// initialized in the background.
    pub(crate) async fn heartbeat(
        &self,
        heartbeat: &ShareHeartbeat,
    ) -> Result<ShareGroupHeartbeatResponse, ShareError> {
        if !self.groups.serves_share_groups() {
            return Err(DISABLED);
        }
        let inner = &self.groups.inner;
        let group_id = &heartbeat.request.group_id;
        let (waiter, write) = oneshot::channel();
        let response = inner.with_coordinator(group_id, |slot, coordinator| {
            let (response, outputs) =
                coordinator.share_heartbeat(heartbeat, waiter, inner.now())?;
            inner.execute(slot, coordinator, outputs);
            self.reconcile(slot, coordinator, group_id);
            Ok::<_, ShareError>(response)
        })??;
        committed(write).await?;
        Ok(response)
    }

    pub(crate) fn describe(&self, group_id: &Str) -> Result<DescribedGroup, ShareError> {
        self.check(group_id)?;
        self.groups.inner.read_coordinator(group_id, |groups, _| groups.describe_share(group_id))?
    }

    /// Returns the partitions that have delivery state. An unknown group has none.
    pub(crate) fn partitions(&self, group_id: &str) -> Result<Partitions, ErrorCode> {
        self.groups.inner.read_coordinator(group_id, |coordinator, _| {
            let group = coordinator.cell(group_id).and_then(|cell| cell.share_group());
            group.map_or_default(ShareGroup::initialized)
        })
    }

    /// Returns whether this broker coordinates a share group with this id.
    pub(crate) fn contains(&self, group_id: &str) -> Result<bool, ErrorCode> {
        self.groups.inner.with_coordinator(group_id, |_, groups| groups.is_share_group(group_id))
    }

    /// Changes a group's delivery state, and returns once the results are committed.
    pub(crate) async fn change_state(&self, group_id: &Str, request: StateRequest) -> TaskResult {
        self.check(group_id)?;
        if request == StateRequest::ResetOffsets(Default::default()) && !self.contains(group_id)? {
            // A request without valid partitions must not reserve the group id.
            return Ok(StateResults::default());
        }
        let task = self.groups.inner.with_coordinator(group_id, |slot, coordinator| {
            self.spawn_task(slot, coordinator, group_id, request)
        })??;
        task.await.map_err(|_| ErrorCode::NOT_COORDINATOR)?
    }

    /// Deletes an empty group and its delivery state.
    pub(crate) async fn delete(&self, group_id: &Str) -> Result<(), ErrorCode> {
        let results = self.change_state(group_id, StateRequest::DeleteGroup).await;
        results.map_err(|error| error.code)?.error().map_or(Ok(()), Err)
    }

    async fn reconcile_periodically(self) {
        loop {
            tokio::time::sleep(RECONCILE_INTERVAL).await;
            if !self.groups.serves_share_groups() {
                continue;
            }
            self.groups.inner.for_each_slot(|_, slot, coordinator| {
                let cells = coordinator.cells().filter(|cell| cell.share_group().is_some());
                let ids: Vec<Str> = cells.map(|cell| cell.group.id().clone()).collect();
                ids.iter().for_each(|id| self.reconcile(slot, coordinator, id));
            });
        }
    }

    fn reconcile(&self, slot: &Arc<Slot>, coordinator: &mut Coordinator, group_id: &str) {
        if coordinator.share_needs_reconcile(group_id, self.groups.inner.now()) {
            // The next check retries a failure.
            drop(self.spawn_task(slot, coordinator, group_id, StateRequest::Reconcile));
        }
    }

    /// Runs a task in the background, so that it finishes even if the client disconnects.
    fn spawn_task(
        &self,
        slot: &Arc<Slot>,
        coordinator: &mut Coordinator,
        group_id: &str,
        request: StateRequest,
    ) -> Result<oneshot::Receiver<TaskResult>, ShareError> {
        let inner = &self.groups.inner;
        let group_id = Str::copy(group_id);
        let (waiter, intent) = oneshot::channel();
        let (task, outputs) =
            coordinator.begin_share_task(&group_id, request, waiter, inner.now())?;
        inner.execute(slot, coordinator, outputs);
        let (sender, receiver) = oneshot::channel();
        let groups = self.clone();
        let slot = Arc::clone(slot);
        inner.spawn(async move {
            tokio::select! {
                biased;
                result = groups.run_task(&slot, &group_id, &task, intent) => drop(sender.send(result)),
                // Deletions have no epoch, so a retry could remove the next coordinator's state.
                () = resigned(&slot) => {}
            }
        });
        Ok(receiver)
    }

    async fn run_task(
        &self,
        slot: &Arc<Slot>,
        group_id: &Str,
        task: &StateTask,
        intent: oneshot::Receiver<Answer>,
    ) -> TaskResult {
        let inner = &self.groups.inner;
        let intent = committed(intent).await;
        let mut deleted = Vec::new();
        let mut initialized = Vec::new();
        if intent.is_ok() && !task.delete.is_empty() {
            deleted = self.state.delete(group_id, &task.delete).await;
        }
        if intent.is_ok() && !task.initialize.is_empty() {
            initialized = self.state.initialize(group_id, task.state_epoch, &task.initialize).await;
        }
        let results = task.results(&deleted, &initialized);
        if let Some(error) = results.error() {
            tracing::warn!(
                group = ?group_id,
                error = error.name(),
                "cannot update a share group's state; check that __share_group_state is available"
            );
        }
        let (waiter, write) = oneshot::channel();
        let finished = slot.with(|coordinator| {
            let outputs =
                coordinator.finish_share_task(group_id, task, &results, waiter, inner.now())?;
            inner.execute(slot, coordinator, outputs);
            Ok::<_, ShareError>(())
        })?;
        intent.and(finished)?;
        committed(write).await?;
        Ok(results)
    }
}

async fn committed(write: oneshot::Receiver<Answer>) -> Result<(), ShareError> {
    Ok(written(write.await.map_err(|_| ErrorCode::NOT_COORDINATOR)?)?)
}

async fn resigned(slot: &Slot) {
    while !matches!(*slot.state.lock(), SlotState::Resigned) {
        tokio::time::sleep(LEADERSHIP_CHECK_INTERVAL).await;
    }
}
