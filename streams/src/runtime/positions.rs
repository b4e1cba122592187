//! Applies the start positions that [`crate::task::position`] decides, and tracks processed offsets.

use std::collections::BTreeMap;

use client::{CommittedOffset, TopicPartition};
use protocol::Str;

use super::context::WorkerContext;
use super::error::SessionError;
use super::thread::{Session, StreamThread};
use crate::platform::now_ms;
use crate::task::position::{Basis, Start, StateLost, stored_problems};
use crate::task::{Reason, store_specs};
use crate::topology::TaskId;

fn log(input: &TopicPartition, start: &Start, committed: Option<i64>) {
    let offset = start.position.next;
    match start.basis {
        Basis::Group | Basis::Edit => {
            tracing::debug!(%input, offset, "resuming from the group's offset");
        }
        Basis::Reset => {
            tracing::info!(%input, offset, "the group's offset was reset; state is kept");
        }
        Basis::OffsetBehind => tracing::info!(%input, offset, committed,
            "the state includes more input than the group's offset: resuming from the state"),
        Basis::StateBehind => tracing::warn!(%input, offset, committed,
            "a changelog has lost its last commits: reprocessing their input, which repeats results"),
    }
}

impl WorkerContext {
    /// Returns the error for lost rows of `store`, or of any of the task's stores.
    pub(super) fn state_lost(&self, task: TaskId, store: Option<&Str>) -> SessionError {
        let specs = store_specs(&self.topology, task.subtopology).into_iter();
        let specs = specs.filter(|spec| store.is_none_or(|store| spec.name == *store));
        let names: Vec<_> =
            specs.map(|spec| format!("`{}`", spec.changelog(&self.application_id))).collect();
        SessionError::StateLost { task, changelogs: names.join(" or ") }
    }

    /// Reports a rewound repartition topic, whose records a task cannot tell from resent ones.
    fn report_rewind(&self, id: &TopicPartition) {
        if self.topology.source_topics().contains(&id.topic) {
            return;
        }
        let message = "this repartition topic was rewound, but records that the state includes can \
                       be skipped as duplicates: to process them again, rewind the source topics or \
                       reset the app";
        self.report(Reason::RepartitionRewound, &id.topic, message);
    }
}

impl StreamThread {
    /// Positions the consumer in the `inputs` of tasks that have just been restored.
    pub(super) fn set_positions(
        &self,
        session: &mut Session,
        inputs: &[TopicPartition],
        committed: &BTreeMap<TopicPartition, CommittedOffset>,
    ) -> Result<(), SessionError> {
        let mut unread = BTreeMap::new();
        let mut resets = Vec::new();
        let log_starts = self.context.available_log_starts(inputs)?;
        for id in inputs {
            let Some(task) = session.tasks.of_input_mut(id) else { continue };
            let topic_id = session.plan.topic_id(&id.topic);
            let mut state = task.input_state(id);
            state.is_recreated |= self.cross_session.lock().new_topics.begin(id, topic_id);
            state.rebuild_id = session.plan.rebuild_id;
            if task.has_unverified_keys(id, committed.get(id)) {
                session.keys.inherit_unverified(&id.topic);
            }
            let start = state.start(committed.get(id), now_ms());
            let start = start.map_err(|StateLost| self.context.state_lost(task.id(), None))?;
            let restored = task.position(&id.topic, id.partition);
            task.start_at(id, start);
            let problems = committed.get(id).map_or_default(stored_problems);
            self.context.shared_status.ledger().open(id.clone(), problems);
            let Some(start) = start else {
                unread.insert(id.clone(), state.is_recreated);
                continue;
            };
            log(id, &start, committed.get(id).map(|at| at.offset));
            let offset = start.position.next;
            // The manifest of a declared app rebuilds or reports such stores.
            if start.basis == Basis::Edit
                && self.context.topology.store_logic.is_none()
                && let Some(missed) = committed.get(id).and_then(|at| state.missed_offsets(at))
            {
                let message = format!(
                    "the state lacks the offsets {missed:?} of {id}, which were processed without \
                     its stores: reset the app to include them"
                );
                self.context.report(Reason::MissedInput, &id.topic, &message);
            }
            if start.basis == Basis::Reset {
                resets.push((id.clone(), topic_id, offset, state.receipt_of_reset(&start)));
                let first = log_starts.get(id).map_or(offset, |log_start| offset.max(*log_start));
                if restored.is_some_and(|restored| first < restored) {
                    self.context.report_rewind(id);
                }
            }
            if start.basis != Basis::Group && task.has_state() {
                session.uncommitted.insert(id.clone(), offset);
            }
            session.consumer.seek_behind(id, offset, start.position.epoch)?;
            self.begin_at(session, id, offset);
            if let Some(&log_start) = log_starts.get(id).filter(|first| **first > offset) {
                self.skip_deleted_input(session, id, &start, log_start)?;
            }
        }
        for (id, offset) in self.context.log_starts(&unread)? {
            session.consumer.seek(&id, offset)?;
            self.begin_at(session, &id, offset);
            let is_recreated = unread.get(&id) == Some(&true);
            // A rebuild recreates repartition topics.
            if is_recreated && session.plan.rebuild.is_none() {
                let message = SessionError::TopicReplaced(id.topic.clone()).to_string();
                self.context.report(Reason::InputRecreated, &id.topic, &message);
            }
            // Overwrite any offset of the old topic or state, even if the partition is empty.
            if is_recreated || session.plan.rebuild.is_some() {
                session.uncommitted.insert(id, offset);
            }
        }
        // Confirm resets before processing, or a crash would apply them a second time.
        Ok(self.context.wait(session.consumer.commit_with_metadata(resets))??)
    }

    /// Returns the metadata to commit with an input's offset.
    pub(super) fn receipt(&self, session: &Session, id: &TopicPartition, offset: i64) -> Str {
        let Some(task) = session.tasks.of_input(id) else { return Str::EMPTY };
        let mut state = task.input_state(id);
        state.has_verified_keys = session.keys.is_verified(&id.topic);
        state.rebuild_id = session.plan.rebuild_id;
        let problems = self.context.shared_status.ledger().of_input(id);
        state.receipt(offset, problems)
    }

    pub(super) fn begin_at(&self, session: &mut Session, id: &TopicPartition, offset: i64) {
        self.context.shared_status.set_position(&id.topic, id.partition, offset);
        session.processed.insert(id.clone(), offset);
    }

    pub(super) fn report_positions(&self, session: &Session) {
        for (id, next) in &session.uncommitted {
            self.context.shared_status.set_position(&id.topic, id.partition, *next);
        }
    }
}

impl Session {
    /// Records each input's processed position, never past a queued record. It includes trailing
    /// transaction markers and aborted records, so that the reported lag is accurate.
    pub(super) fn record_positions(&mut self) {
        for (id, processed) in &mut self.processed {
            let task_position = || self.tasks.of_input(id)?.position(&id.topic, id.partition);
            let next = self.tasks.first_queued(id).or_else(|| self.consumer.position(id));
            if let Some(next) = next.or_else(task_position).filter(|next| next != processed) {
                *processed = next;
                self.uncommitted.insert(id.clone(), next);
            }
        }
    }
}
