//! Share group requests to a [`Coordinator`].
//!
//! An update returns its result immediately. The result is valid only after the waiter receives a
//! successful [`Answer::Written`]. If the update returns an error, the waiter receives nothing.

use std::sync::Arc;

use protocol::messages::ShareGroupHeartbeatResponse;
use protocol::messages::share_group_describe_response::DescribedGroup;
use protocol::{ErrorCode, Str};

use super::decisions::Reply;
use super::members::TOO_MANY_GROUPS;
use super::{Answer, Coordinator, Output};
use crate::machine::Now;
use crate::shard::{Cell, Protocol};
use crate::share::{
    Edit, ShareConfigs, ShareError, ShareHeartbeat, StateRequest, StateResults, StateTask, record,
};
use crate::timers::Due;
use crate::uncommitted::LogEntry;

const NO_GROUP: ShareError =
    ShareError::new(ErrorCode::GROUP_ID_NOT_FOUND, "There is no such share group.");
const OTHER_PROTOCOL: ShareError = ShareError::new(
    ErrorCode::GROUP_ID_NOT_FOUND,
    "The group is not a share group. Delete it, or use another group id.",
);

#[doc(hidden)]
impl<W> Coordinator<W> {
    /// Updates the share group configs, effective from the next heartbeat.
    pub fn set_share_configs(&mut self, configs: Arc<ShareConfigs>) {
        self.shares = configs;
    }

    /// Returns whether the id belongs to a share group, including an uncommitted one.
    pub fn is_share_group(&self, group_id: &str) -> bool {
        self.cell(group_id).is_some_and(|cell| cell.latest_share().is_some())
    }

    /// Handles ShareGroupHeartbeat. Check [`Coordinator::share_needs_reconcile`] afterwards.
    ///
    /// # Errors
    /// If the request is invalid, the member is unknown or fenced, or the group cannot admit it.
    pub fn share_heartbeat(
        &mut self,
        heartbeat: &ShareHeartbeat,
        waiter: W,
        now: Now,
    ) -> Result<(ShareGroupHeartbeatResponse, Vec<Output<W>>), ShareError> {
        let request = &heartbeat.request;
        heartbeat.validate()?;
        self.open_share(&request.group_id, request.member_epoch == 0, now)?;
        let waiter = Some((waiter, Str::copy(&request.member_id)));
        self.update_share(&request.group_id, waiter, now, |edit| edit.heartbeat(heartbeat))
    }

    /// Describes a group for ShareGroupDescribe.
    ///
    /// # Errors
    /// If there is no share group with this id.
    pub fn describe_share(&self, group_id: &Str) -> Result<DescribedGroup, ShareError> {
        let group = self.cell(group_id).ok_or(NO_GROUP)?.share_group().ok_or(OTHER_PROTOCOL)?;
        Ok(group.describe(group_id, &*self.topics))
    }

    /// Returns whether the owner should begin a [`StateRequest::Reconcile`].
    pub fn share_needs_reconcile(&mut self, group_id: &str, now: Now) -> bool {
        self.is_share_group(group_id)
            && self.edit_share(group_id, now).is_some_and(|mut edit| edit.needs_reconcile())
    }

    /// Begins a change of delivery state. The owner must call [`Coordinator::finish_share_task`], even
    /// if the write fails.
    ///
    /// # Errors
    /// If the group is missing, has members that prevent the change, or is running another task.
    pub fn begin_share_task(
        &mut self,
        group_id: &Str,
        request: StateRequest,
        waiter: W,
        now: Now,
    ) -> Result<(StateTask, Vec<Output<W>>), ShareError> {
        self.open_share(group_id, matches!(request, StateRequest::ResetOffsets(_)), now)?;
        let id = self.next_id();
        let waiter = Some((waiter, Str::EMPTY));
        self.update_share(group_id, waiter, now, |edit| edit.begin_task(id, request))
    }

    /// Records the results of a task.
    ///
    /// # Errors
    /// If the task created the group, and that was rolled back.
    pub fn finish_share_task(
        &mut self,
        group_id: &Str,
        task: &StateTask,
        results: &StateResults,
        waiter: W,
        now: Now,
    ) -> Result<Vec<Output<W>>, ShareError> {
        let waiter = Some((waiter, Str::EMPTY));
        let finish = |edit: &mut Edit<'_>| edit.finish_task(task, results);
        self.update_share(group_id, waiter, now, finish).map(|((), out)| out)
    }

    pub(super) fn expire_share(&mut self, group_id: &Str, now: Now, out: &mut Vec<Output<W>>) {
        let Some(cell) = self.shard.cells.get_mut(group_id) else { return };
        let Some(share) = &mut cell.share else { return };
        let due = Due::take(&mut share.transient.timers, &cell.pending, now.monotonic_ms);
        let updated = self.update_share(group_id, None, now, |edit| {
            edit.expire(due);
            Ok(())
        });
        out.extend(updated.into_iter().flat_map(|((), outputs)| outputs));
    }

    /// Checks that the id belongs to a share group, or is unused and may become one.
    fn open_share(&mut self, group_id: &Str, may_create: bool, now: Now) -> Result<(), ShareError> {
        if self.is_share_group(group_id) {
            return Ok(());
        }
        let is_other = |entry: &LogEntry| !matches!(entry, LogEntry::Share(..));
        if self.cell(group_id).is_some_and(Cell::has_offset_group)
            || self.shard.running.has_group(group_id)
            || self.shard.uncommitted.for_group(group_id).any(is_other)
        {
            return Err(OTHER_PROTOCOL);
        }
        if !may_create {
            return Err(NO_GROUP);
        }
        let too_many = ShareError::new(TOO_MANY_GROUPS.0, TOO_MANY_GROUPS.1);
        self.shard.get_or_create(group_id, now).map(drop).ok_or(too_many)
    }

    fn edit_share(&mut self, group_id: &str, now: Now) -> Option<Edit<'_>> {
        let share = self.shard.cells.get_mut(group_id)?.share.get_or_insert_default();
        Some(Edit {
            group: share.latest.get_or_insert_default(),
            transient: &mut share.transient,
            topics: &*self.topics,
            topics_version: self.topics_version,
            settings: self.shares.of(group_id),
            now,
            changes: Vec::new(),
        })
    }

    /// Updates a group and appends its changes. `waiter` includes the id of the requesting member.
    fn update_share<R>(
        &mut self,
        group_id: &str,
        waiter: Option<(W, Str)>,
        now: Now,
        update: impl FnOnce(&mut Edit<'_>) -> Result<R, ShareError>,
    ) -> Result<(R, Vec<Output<W>>), ShareError> {
        let mut edit = self.edit_share(group_id, now).ok_or(NO_GROUP)?;
        let result = update(&mut edit);
        let changes = edit.changes;
        let cell = self.shard.cells.get_mut(group_id).ok_or(NO_GROUP)?;
        let group_id = cell.group.id().clone();
        if let Some(share) = &mut cell.share {
            // The group was deleted, or its first request was rejected.
            share.latest.take_if(|group| !group.has_epoch());
        }
        cell.share.take_if(|share| share.is_absent());
        let result = result?;
        let reply = waiter.map(|(waiter, member_id)| Reply {
            waiter,
            group_id: group_id.clone(),
            member_id,
            response: Answer::Written(Ok(())),
        });
        let mut out = Vec::new();
        if changes.is_empty() {
            out.extend(reply.and_then(|reply| self.reply_unchanged(reply)));
        } else {
            let records = changes.into_iter().map(|change| record::write(&group_id, change));
            let records = records.collect();
            out.extend(self.write_records((&group_id, Protocol::Share), records, reply, None, now));
        }
        self.schedule(&group_id, &mut out);
        Ok((result, out))
    }
}
