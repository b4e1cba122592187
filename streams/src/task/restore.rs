//! Restores a task's state from its changelogs.

use super::checkpoint::{Loading, LocalMetadata, UnusableState, read_metas};
use super::compare::Local;
use super::rewrite::Rewriting;
use super::{Changelog, Commit, Graph, Task, TaskCounters, TaskParts, store_specs};
use crate::processor::Timers;
use crate::state::TaskStores;
use crate::store::changelog::{
    Change, ChangelogReader, CommitId, Row, finish, has_progress_prefix, is_progress_key,
};
use crate::store::checkpoint::Resume;
use crate::store::epochs::UNKNOWN;
use crate::store::meta::{Progress, log_start_variable};
use crate::store::{StoreError, StoreSpec};
use crate::topology::{ErrorHandlers, TaskId};
use bytes::Bytes;
use protocol::{Str, Uuid};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A task whose state is being restored.
#[derive(Debug)]
pub(crate) struct Restoring {
    pub(super) id: TaskId,
    graph: Graph,
    pub(super) stores: TaskStores,
    topic_ids: Arc<BTreeMap<Str, Uuid>>,
    incarnation: u64,
    handlers: ErrorHandlers,
    max_result_bytes: usize,
    pub(super) timers: Timers,
    /// The wall clock at the local state's last commit, if that is known.
    pub(super) local_written_ms: Option<i64>,
    /// Progress of the last complete local state.
    pub(super) local: Option<Progress>,
    pub(super) mode: Local,
    /// Each store's changelog, with the next offset to read.
    pub(super) changelogs: Vec<Changelog>,
    pub(super) readers: Vec<ChangelogReader>,
    /// Whether a changelog was truncated during restoration.
    pub(super) is_truncated: bool,
    pub(super) loading: Vec<Loading>,
    /// The local state is at a checkpoint.
    pub(super) is_partial: bool,
    /// Whether there are changes since the last checkpoint.
    pub(super) has_changes: bool,
    /// Whether the records that were read skip offsets, as after compaction.
    has_gaps: bool,
    /// The log start offset of each store whose changelog has had records deleted.
    log_starts: BTreeMap<Str, i64>,
}

impl Restoring {
    /// Opens the local state, discarding it if it is inconsistent or belongs to another changelog.
    pub(crate) fn open(parts: TaskParts<'_>) -> Result<Restoring, StoreError> {
        let TaskParts { id, topology, application_id, topic_ids, engine, incarnation } = parts;
        let specs = store_specs(topology, id.subtopology);
        let part = topology.subtopologies.get(id.subtopology).cloned().unwrap_or_default();
        let graph = Graph::new(topology, &part, application_id);
        let ids: Vec<Uuid> = specs
            .iter()
            .map(|spec| topic_ids.get(&spec.changelog(application_id)).copied())
            .map(|id| id.unwrap_or(Uuid::ZERO))
            .collect();
        let mut stores =
            TaskStores::new(topology.definitions_of(&part), engine, topology.max_record_bytes);
        stores.partition = id.partition;
        let LocalMetadata { stores: found, is_partial } = match read_metas(&mut stores, &ids)? {
            Ok(found) => found,
            Err(reason) => {
                // Every rebuild replaces changelogs. A lost one is reported when the task starts.
                if matches!(reason, UnusableState::OtherChangelog) {
                    tracing::info!(task = %id, %reason, "the local state is discarded");
                } else {
                    tracing::warn!(task = %id, %reason,
                        "the local state is rebuilt from its changelog");
                }
                stores.engine().clear()?;
                LocalMetadata::default()
            }
        };
        let mut changelogs = Vec::new();
        let mut readers = Vec::new();
        let mut loading = Vec::new();
        for (store, id) in ids.into_iter().enumerate() {
            let (resume, read_to, epoch) = match found.get(store) {
                Some(checkpoint) => (
                    checkpoint.resume.clone(),
                    checkpoint.meta.changelog_next,
                    checkpoint.meta.changelog_epoch,
                ),
                None => (Resume::at(0, -1), 0, UNKNOWN),
            };
            changelogs.push(Changelog::new(id, resume.offset, epoch));
            readers.push(ChangelogReader::resumed(&resume));
            loading.push(Loading::new(resume, read_to));
        }
        let local_written_ms =
            found.iter().filter_map(|checkpoint| checkpoint.meta.written_ms).min();
        let local = found.into_iter().next().map(|checkpoint| checkpoint.meta.progress);
        Ok(Restoring {
            id,
            graph,
            stores,
            topic_ids,
            incarnation,
            handlers: topology.error_handlers(),
            max_result_bytes: topology.max_result_bytes(),
            timers: Timers::default(),
            local_written_ms,
            local,
            mode: Local::default(),
            changelogs,
            readers,
            is_truncated: false,
            loading,
            is_partial,
            has_changes: false,
            has_gaps: false,
            log_starts: BTreeMap::new(),
        })
    }

    pub(crate) fn id(&self) -> TaskId {
        self.id
    }

    pub(crate) fn specs(&self) -> &[StoreSpec] {
        self.stores.specs()
    }

    /// Sets the initial wall clock. Call before fetching the changelog end offsets.
    pub(crate) fn set_wall_clock(&mut self, now_ms: i64) {
        self.timers.wall_clock_ms = now_ms;
    }

    /// Returns the time since the last local commit, or `None` for state from release 0.1.
    pub(crate) fn local_age_ms(&self, now_ms: i64) -> Option<u64> {
        u64::try_from(now_ms.saturating_sub(self.local_written_ms?)).ok()
    }

    /// The next changelog offset of `store` to read.
    pub(crate) fn next_offset(&self, store: usize) -> i64 {
        self.changelogs.get(store).map_or(0, |changelog| changelog.next)
    }

    /// Returns the offset after the last changelog record that the state may include, and that
    /// record's leader epoch if known.
    pub(crate) fn position(&self, store: usize) -> (i64, i32) {
        let entry = self.changelogs.get(store).zip(self.loading.get(store));
        entry.map_or((0, UNKNOWN), |(log, loading)| (log.next.max(loading.read_to), log.epoch))
    }

    /// Records the leader epoch of the last applied records. Reread records do not affect the
    /// position.
    pub(crate) fn record_epoch(&mut self, store: usize, epoch: i32) {
        let (position, _) = self.position(store);
        if let Some(changelog) = self.changelogs.get_mut(store).filter(|log| log.next == position) {
            changelog.epoch = epoch;
        }
    }

    /// Records a changelog's log start offset, and discards local state that ends before it.
    pub(crate) fn record_log_start(&mut self, store: usize, start: i64) -> Result<(), StoreError> {
        if start <= 0 {
            return Ok(());
        }
        let Some(spec) = self.specs().get(store) else { return Ok(()) };
        self.log_starts.insert(spec.name.clone(), start);
        // The offset after a commit holds a transaction marker or a claim.
        if self.local.is_some() && self.next_offset(store) < start - 1 {
            self.clear_local()?;
        }
        Ok(())
    }

    /// Returns a store whose changelog has had records deleted since it was last complete.
    fn trimmed_store(&self, progress: &Progress) -> Option<Str> {
        let complete_from = |store| progress.variables.get(&log_start_variable(store));
        let mut starts = self.log_starts.iter();
        starts
            .find(|&(store, start)| Some(start) > complete_from(store))
            .map(|(store, _)| store.clone())
    }

    /// Returns whether a changelog was truncated during restoration.
    pub(crate) fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    /// Advances to `end` at leader epoch `epoch`, since compaction may have removed the last
    /// records.
    pub(crate) fn advance_to(&mut self, store: usize, end: i64, epoch: i32) {
        if let Some(changelog) = self.changelogs.get_mut(store) {
            changelog.next = changelog.next.max(end);
            changelog.epoch = epoch;
        }
    }

    /// Handles truncation to `end` of records already read. They stay in the state, which must be
    /// rewritten to the changelogs.
    pub(crate) fn truncate_to(&mut self, store: usize, end: i64) {
        tracing::warn!(task = %self.id, store, end, "a changelog has lost records while it was read");
        self.is_truncated = true;
        if let Some(changelog) = self.changelogs.get_mut(store) {
            changelog.next = end;
        }
    }

    /// Applies a store's changelog records (offset, row, commit header). Rows are written at the
    /// next checkpoint or at the end.
    pub(crate) fn apply(
        &mut self,
        store: usize,
        records: impl IntoIterator<Item = (i64, Row, Option<Bytes>)>,
    ) -> Result<(), StoreError> {
        let (Some(reader), Some(changelog)) =
            (self.readers.get_mut(store), self.changelogs.get_mut(store))
        else {
            return Ok(());
        };
        let mut rows = Vec::new();
        for (offset, mut row, header) in records {
            if is_progress_key(&row.0, changelog.id) {
                row.1 = None;
            }
            // A lower offset means that the changelog was truncated.
            self.is_truncated |= offset < changelog.next;
            self.has_gaps |= offset > changelog.next;
            changelog.next = offset + 1;
            self.has_changes = true;
            reader.read(offset, row, header, &mut rows);
        }
        if !self.compare_keys(rows.iter().map(|(key, _, _)| (store, key.clone())))?
            && let Some(loading) = self.loading.get_mut(store)
        {
            loading.add(rows);
        }
        Ok(())
    }

    /// Returns and resets the count of records with an unreadable header.
    pub(crate) fn take_unreadable(&mut self) -> u64 {
        self.readers.iter_mut().map(|reader| std::mem::take(&mut reader.unreadable)).sum()
    }

    /// Completes restoration, resolving unfinished commits and stale writes.
    pub(crate) fn finish(mut self) -> Result<Ready, StoreError> {
        if let Local::Newer(keys) = std::mem::take(&mut self.mode) {
            return self.finish_with_newer_state(keys);
        }
        let names = self.stores.names();
        for (changelog, reader) in self.changelogs.iter_mut().zip(&self.readers) {
            // A claim in a truncated log is no longer valid.
            changelog.claim = if self.is_truncated { -1 } else { reader.claim() };
        }
        let restored = finish(&names, std::mem::take(&mut self.readers));
        for (store, row) in restored.rows {
            if let Some(loading) = self.loading.get_mut(store) {
                loading.add([row]);
            }
        }
        self.write_rows(None)?;
        let unfinished_keys = restored.unfinished.as_ref().map(|(_, keys)| keys.as_slice());
        let uncertain =
            self.uncertain_store(unfinished_keys.unwrap_or_default(), &restored.stale)?;
        let had_whole_state = self.local.is_some() && !self.is_partial;
        // Changelog records were applied on top of the local state, so they are newer.
        let local_commit = self.local.as_ref().map_or(0, |local| local.commit);
        let mut progress = restored.progress.or(self.local.take()).unwrap_or_default();
        progress.commit = progress.commit.max(local_commit).max(restored.highest);
        let trimmed = self.trimmed_store(&progress);
        self.is_truncated |= trimmed.is_some();
        // A full state rewrite also rolls back the unfinished commit.
        let unfinished = restored.unfinished.as_ref().map(|(id, _)| *id);
        let compensates = if self.is_truncated { None } else { unfinished };
        let mut keys = restored.unfinished.map_or_default(|(_, keys)| keys);
        if !keys.is_empty() || !restored.stale.is_empty() {
            tracing::info!(task = %self.id, unfinished = keys.len(), stale = restored.stale.len(),
                "writing again what an unfinished commit or another worker has overwritten");
        }
        keys.extend(restored.stale);
        if self.is_truncated {
            keys.extend(self.first_keys()?);
        }
        let rewriting = self.is_truncated.then(Rewriting::default);
        keys.sort();
        keys.dedup();
        let changes = self.stores.committed_changes(keys)?;
        let task = self.into_task(progress, compensates);
        Ok(Ready {
            task,
            changes,
            rewriting,
            is_torn: restored.is_torn,
            incomplete: if had_whole_state { None } else { trimmed },
            uncertain,
        })
    }

    /// Returns a store in which compaction may have replaced committed rows by invalid ones: those
    /// of an `unfinished` commit, or the `stale` ones of a zombie worker.
    fn uncertain_store(
        &mut self,
        unfinished: &[(usize, Bytes)],
        stale: &[(usize, Bytes)],
    ) -> Result<Option<Str>, StoreError> {
        if !self.has_gaps {
            return Ok(None);
        }
        // Compaction proceeds in offset order, and a commit is written in key order. If the first
        // key still has its earlier row, so have the others.
        let first_keys = unfinished.chunk_by(|a, b| a.0 == b.0).filter_map(<[_]>::first);
        for (store, key) in first_keys.chain(stale).filter(|(_, key)| !has_progress_prefix(key)) {
            // A local row proves nothing, because it may predate the one that was removed.
            if self.local.is_some() || self.stores.engine().get(*store, key)?.is_none() {
                return Ok(self.stores.names().get(*store).cloned());
            }
        }
        Ok(None)
    }

    pub(super) fn into_task(
        mut self,
        mut progress: Progress,
        compensates: Option<CommitId>,
    ) -> Task {
        let starts = self.log_starts.iter();
        progress.variables.extend(starts.map(|(store, start)| (log_start_variable(store), *start)));
        self.stores.variables.restore(&progress.variables);
        Task {
            id: self.id,
            graph: self.graph,
            stores: self.stores,
            timers: self.timers,
            is_initialized: false,
            topic_ids: self.topic_ids,
            progress: Progress { incarnation: self.incarnation, ..progress },
            changelogs: self.changelogs,
            resets: BTreeMap::new(),
            has_claimed: false,
            compensates,
            is_dirty: false,
            current: Default::default(),
            origin: Default::default(),
            leader_epoch: UNKNOWN,
            counters: TaskCounters::default(),
            findings: Default::default(),
            handlers: self.handlers,
            skips_logged: 0,
            redacts_causes: false,
            stopped_by: None,
            max_result_bytes: self.max_result_bytes,
            unfinished: None,
            arena: Default::default(),
            cache: super::cache::Cache::default(),
            event_time: super::event_time::EventTime::default(),
            batches: None,
        }
    }
}

/// A restored task. Any compensation must be acknowledged before it runs.
#[derive(Debug)]
pub(crate) struct Ready {
    pub(super) task: Task,
    pub(super) changes: Vec<Change>,
    /// Set if the whole state must be rewritten before the changes.
    pub(super) rewriting: Option<Rewriting>,
    /// Whether a claim must first prove that no changelog has unread records.
    pub(super) is_torn: bool,
    /// A store that may lack rows, because they were deleted from its changelog.
    pub(crate) incomplete: Option<Str>,
    /// A store that may have wrong rows, because its changelog was compacted before a repair.
    pub(crate) uncertain: Option<Str>,
}

impl Ready {
    /// Returns the task if it must claim its changelogs before it runs, as for a compensation.
    pub(crate) fn compensation(&mut self) -> Option<&mut Task> {
        (self.is_torn || !self.changes.is_empty()).then_some(&mut self.task)
    }

    pub(crate) fn task(&self) -> &Task {
        &self.task
    }

    /// Begins the commit that syncs the changelogs with the state. It is empty if they already
    /// match.
    pub(crate) fn begin(mut self) -> (Task, Commit) {
        let changes = std::mem::take(&mut self.changes);
        let is_separate_commit = !changes.is_empty() && self.task.compensates.is_none();
        self.task.progress.commit += u64::from(is_separate_commit);
        let commit = self.task.commit_of(changes);
        (self.task, commit)
    }
}
