//! Decides how a version of an app takes over the existing state.
//!
//! [`Edit::scope`] finds what must be rebuilt. [`Edit::keep`] or [`Edit::rebuild`] then returns the
//! next manifest. The caller fetches what each stage asks for, so that an app without an edit
//! starts with few requests.

use super::outdated::{self, Outdated, Target};
use super::{Conflict, Entry, Manifest, Rebuild, StateKind, TopicOffsets, ViewKey};
use crate::topology::{DEAD_LETTER_SUFFIX, Provenance, Subtopology, Topic, Topology};
use protocol::{Str, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};

const FORCE: &str = "raise `processing.stateVersion` to rebuild from the records that remain";

/// A reason to reject an edit. Nothing has been changed.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub(crate) enum Rejection {
    #[error(transparent)]
    Conflict(#[from] Conflict),
    #[error(
        "after this edit {0}: undo the edit until the app has caught up, or remove \
         `processing.backfill: false`"
    )]
    Unread(String),
    #[error(
        "this edit needs a rebuild, because {cause}, but the input `{topic}` {loss}: undo the \
         edit, {alternative}, or {FORCE}"
    )]
    InputGone { cause: String, topic: String, loss: &'static str, alternative: &'static str },
    #[error(
        "this edit needs a rebuild, because {cause}, but the state that it discards could not be \
         computed again, since the input `{topic}` {loss}: undo the edit, {alternative}, or {FORCE}"
    )]
    Irreversible { cause: String, topic: String, loss: &'static str, alternative: &'static str },
    #[error(
        "this edit needs a rebuild, because {cause}, but the app would read the repeated results \
         in `{topic}` as new events: undo the edit, or set `processing.backfill: false`"
    )]
    Feedback { cause: String, topic: String },
    #[error(
        "this edit needs a rebuild, because {cause}, but that would repeat the rows of the \
         append-only view in `{topic}`: undo the edit, write that view to a new topic, set \
         `processing.backfill: false` to apply the edit only to later records, or raise \
         `processing.stateVersion` to accept the duplicates"
    )]
    Duplicates { cause: String, topic: String },
    #[error(
        "the topic `{0}` is compacted, so it rejects the records of its view, which have no key: \
         set the view's option `primary_key`, or the topic's `cleanup.policy` to `delete`"
    )]
    MissingKey(String),
    #[error(
        "this edit changes the key of the view in `{0}`, so a sink or an app that reads that topic \
         would lose rows: undo the edit, write the view to a new topic, or raise \
         `processing.stateVersion` if only queries read it"
    )]
    KeyChanged(String),
    #[error(
        "the topic `{0}` was recreated or restored, so the views no longer match their input: \
         {FORCE}. If it is a view's topic, first clear the copies that sinks have written, because \
         the rebuild cannot delete their outdated rows"
    )]
    TopicReplaced(String),
}

/// The cluster's view of the app.
#[derive(Debug, Default)]
pub(crate) struct Observed {
    /// The ids of those [`Edit::topics`] that exist.
    pub ids: BTreeMap<String, String>,
    /// The `cleanup.policy` of inputs and outputs.
    pub policies: BTreeMap<String, String>,
    pub committed: BTreeMap<TopicPartition, i64>,
}

/// The part of an app that is rebuilt.
#[derive(Debug, Default)]
pub(crate) struct Scope {
    causes: Vec<String>,
    /// Whether a cause is a record that waits in a removed repartition topic.
    has_unread: bool,
    /// Whether all causes are append-only views, so that the state could be kept instead.
    only_fills_views: bool,
    pub inputs: BTreeSet<String>,
    /// The inputs that must have all records that the app has read.
    required: BTreeSet<String>,
    internal: BTreeSet<String>,
    outputs: BTreeSet<String>,
    /// The outputs whose outdated rows are retracted.
    pub tables: BTreeSet<String>,
    /// The topics through which the inputs are rerouted.
    pub routes: BTreeSet<String>,
    /// The required streams from which compaction can have removed events.
    pub compacted: BTreeSet<String>,
    /// The inputs that the discarded tables need, unless `required` covers that need. Each has
    /// whether compaction can have removed events from it.
    pub former: BTreeMap<String, bool>,
}

/// The contents of a [`Scope`]'s topics.
#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// The log start offsets of the inputs.
    pub starts: BTreeMap<String, TopicOffsets>,
    /// The end offsets of the tables.
    pub ends: BTreeMap<String, TopicOffsets>,
    /// Whether a route has unread records.
    pub has_unread_route: bool,
    /// The compacted streams that lack offsets.
    pub with_gaps: BTreeSet<String>,
    /// The log start offsets of the former inputs, or `None` for a deleted one.
    pub former_starts: BTreeMap<String, Option<TopicOffsets>>,
}

#[derive(Debug)]
pub(crate) struct Edit<'a> {
    topology: &'a Topology,
    app: &'a str,
    observed: &'a Observed,
    stored: &'a Manifest,
    /// `stored` without the state whose topics were deleted or recreated, as by a reset.
    existing: Manifest,
    edited: Manifest,
    /// Effects of the edit that the user must know of.
    pub warnings: Vec<String>,
}

impl<'a> Edit<'a> {
    /// Returns the topics that an edit can concern.
    pub(crate) fn topics(topology: &Topology, app: &str, stored: &Manifest) -> BTreeSet<String> {
        let edited = Manifest::of(topology);
        let mut names = BTreeSet::from_iter(side_topics(topology, app));
        for entry in stored.entries.iter().chain(&edited.entries) {
            names.insert(entry.topic(app));
            names.extend(entry.route(app));
        }
        for input in topology.source_topics() {
            names.insert(Topic::External(input.clone()).rerouted().full_name(app).into());
            names.insert(input.into());
        }
        names.extend(topology.sink_topics().into_iter().map(String::from));
        names
    }

    pub(crate) fn new(
        topology: &'a Topology,
        app: &'a str,
        stored: &'a Manifest,
        observed: &'a Observed,
    ) -> Edit<'a> {
        let mut existing = stored.clone();
        existing.entries.retain(|entry| {
            entry.topic_id.is_none()
                || observed.ids.get(&entry.topic(app)) == entry.topic_id.as_ref()
        });
        let edited = Manifest::of(topology);
        Edit { topology, app, observed, stored, existing, edited, warnings: Vec::new() }
    }

    /// Returns the inputs of which neither state nor outputs include a record.
    pub(crate) fn unread_inputs(&self) -> BTreeSet<String> {
        // Release 0.3 does not record the inputs of its state.
        if self.stored.outputs.is_none() && !self.existing.entries.is_empty() {
            return BTreeSet::new();
        }
        let stores = self.existing.entries.iter().filter_map(|entry| entry.provenance.as_ref());
        let mut read = BTreeSet::from_iter(stores.flat_map(|store| &store.inputs));
        // The edited version can write again to an output whose provenance is no longer stored.
        for (topic, output) in self.stored.written().chain(self.edited.written()) {
            if (output.is_table || self.is_compacted(topic)) && self.was_written(topic) {
                let first_offsets = &self.stored.first_offsets;
                read.extend(output.inputs.iter().filter(|of| first_offsets.contains_key(*of)));
            }
        }
        let mut inputs = self.inputs();
        inputs.retain(|topic| !self.has_offsets(topic) && !read.contains(topic));
        inputs
    }

    /// Returns the inputs that an earlier run has begun to read, but whose positions are lost: the
    /// group has no offsets, and no state outside `scope` holds them.
    pub(crate) fn inputs_without_positions(&self, scope: Option<&Scope>) -> BTreeSet<String> {
        let has_position = |part: &Subtopology, input: &String| {
            self.existing.entries.iter().any(|entry| {
                entry.task_inputs.contains(input)
                    && Target::state(entry.kind, &entry.name).is_in(self.topology, part)
                    && scope.is_none_or(|scope| !scope.internal.contains(&entry.topic(self.app)))
            })
        };
        let mut inputs = BTreeSet::new();
        for part in self.topology.subtopologies() {
            let names = part.sources.iter().map(|topic| String::from(topic.full_name(self.app)));
            inputs.extend(names.filter(|input| !has_position(part, input)));
        }
        let was_read = |topic: &String| self.stored.inputs().any(|input| input == topic);
        inputs.retain(|topic| was_read(topic) && !self.has_offsets(topic));
        inputs
    }

    /// Returns whether an input with these log start offsets has lost records since its first read.
    /// A reset deliberately starts from the records that remain, so earlier losses do not count.
    pub(crate) fn has_lost_records(&self, topic: &str, starts: &TopicOffsets) -> bool {
        // Other tools reset an app by deleting its internal topics.
        if self.stored.is_reset || self.existing.entries.len() < self.stored.entries.len() {
            return false;
        }
        let is_same_topic = |earlier: &&TopicOffsets| earlier.topic_id == starts.topic_id;
        let Some(first) = self.stored.first_offsets.get(topic).filter(is_same_topic) else {
            return false;
        };
        let reset = self.stored.reset_offsets.get(topic).filter(is_same_topic).unwrap_or(first);
        let mut partitions = (0..).zip(&starts.offsets);
        partitions.any(|(partition, start)| *start > first.get(partition).max(reset.get(partition)))
    }

    /// Returns the existing outputs that hold rows, and that no version of the app has written.
    pub(crate) fn new_tables(&self) -> BTreeSet<String> {
        let outputs = self.edited.written().map(|(topic, _)| topic);
        outputs
            .filter(|topic| self.observed.ids.contains_key(*topic))
            .filter(|topic| self.holds_rows(topic) && !self.was_written(topic))
            .cloned()
            .collect()
    }

    /// Protects the rows that a topic of [`Edit::new_tables`] already has.
    pub(crate) fn mark_shared(&mut self, topic: String) {
        self.warnings.push(format!(
            "the output `{topic}` already has rows that this app has not written: a rebuild deletes \
             no rows in it, unless `processing.stateVersion` is raised"
        ));
        self.existing.shared_outputs.insert(topic);
    }

    /// Returns the repartition topics that the edit removes.
    pub(crate) fn abandoned_topics(&self) -> BTreeSet<String> {
        self.removed().flat_map(|entry| self.queues(entry)).collect()
    }

    /// Returns what must be rebuilt. `unread` are the abandoned topics in which records wait.
    pub(crate) fn scope(&mut self, unread: &BTreeSet<String>) -> Result<Option<Scope>, Rejection> {
        if let Some(topic) = self.topology.keyless_views().find(|topic| self.is_compacted(topic)) {
            return Err(Rejection::MissingKey(topic.to_owned()));
        }
        // State without a manifest is assumed to match the app.
        if *self.stored == Manifest::default() {
            return Ok(None);
        }
        let is_forced = self.stored.raises_state_version(&self.edited);
        if !is_forced && let Some(topic) = self.replaced_view_topic() {
            if !self.stored.is_reset {
                return Err(Rejection::TopicReplaced(topic));
            }
            self.warnings.push(format!(
                "the topic `{topic}` was recreated or restored, and a reset deletes no outdated \
                 rows in the views: {FORCE}"
            ));
        }
        if !is_forced && let Some(topic) = self.rekeyed_view() {
            return Err(Rejection::KeyChanged(topic));
        }
        let mut scope = Scope::default();
        let mut outdated = self.rescue(unread, &mut scope);
        if !self.topology.provenance.backfills && !is_forced {
            if let Some(conflict) = self.existing.conflicts(&self.edited).next() {
                return Err(conflict.into());
            }
            if let Some(first) = outdated.pop() {
                return Err(Rejection::Unread(first.reason));
            }
        }
        let has_views = self.topology.has_views();
        let needs_history = |topic: &str| has_views || self.is_compacted(topic);
        outdated.extend(self.stored.outdated(&self.edited, needs_history));
        outdated.extend(self.existing.conflicts(&self.edited).map(Conflict::into_outdated));
        if is_forced {
            scope.causes.push("`processing.stateVersion` was raised".to_owned());
        }
        let (affected, others): (Vec<_>, Vec<_>) =
            outdated::components(self.topology, |topic| self.holds_rows(topic))
                .into_iter()
                .filter(|parts| self.has_history(parts))
                .partition(|parts| is_forced || outdated.iter().any(|of| self.has(parts, of)));
        outdated.retain(|cause| affected.iter().any(|parts| self.has(parts, cause)));
        let is_append_only = |cause: &Outdated| match &cause.target {
            Target::Output(topic) => !self.holds_rows(topic),
            Target::Store(_) | Target::Input(_) => false,
        };
        scope.only_fills_views =
            has_views && !is_forced && !scope.has_unread && outdated.iter().all(is_append_only);
        scope.causes.extend(outdated.into_iter().map(|cause| cause.reason));
        if !self.topology.provenance.backfills && !is_forced {
            let warning =
                |cause| format!("{cause}, and is not rebuilt, because `backfill` is false");
            self.warnings.extend(scope.causes.into_iter().map(warning));
            return Ok(None);
        }
        if affected.is_empty() {
            return Ok(None);
        }
        // This rebuild replaces an incomplete one, so it must cover that one's tasks too.
        let incomplete = others.into_iter().filter(|parts| self.is_being_rebuilt(parts));
        for part in affected.into_iter().chain(incomplete).flatten() {
            self.include(part, &mut scope);
        }
        if !is_forced {
            for topic in &self.stored.shared_outputs {
                if scope.tables.remove(topic) {
                    self.warnings.push(format!(
                        "outdated rows stay in the output `{topic}`, because it had rows before \
                         this app wrote it: raise `processing.stateVersion` to delete all rows \
                         that the app does not compute"
                    ));
                }
            }
        }
        scope.required.retain(|topic| !is_forced && scope.inputs.contains(topic));
        let streams = scope.required.intersection(&self.topology.provenance.streams);
        scope.compacted = streams.filter(|topic| self.is_compacted(topic)).cloned().collect();
        if !is_forced {
            scope.former = self.former_inputs(&scope);
        }
        Ok(Some(scope))
    }

    /// Returns the topic of an updating view whose key the edit changes. A reader that decodes keys
    /// could mistake the tombstone of an old key for that of a new row.
    fn rekeyed_view(&self) -> Option<String> {
        let (topic, _) = self.view_keys().find(|(topic, new)| {
            let Some(old) = self.stored.view_keys.get(topic) else { return false };
            let is_same_topic =
                new.topic_id.is_some() && (old.topic_id.is_none() || old.topic_id == new.topic_id);
            is_same_topic
                && (old.holds_rows || new.holds_rows)
                && old.fingerprint != new.fingerprint
        })?;
        Some(topic)
    }

    fn view_keys(&self) -> impl Iterator<Item = (String, ViewKey)> {
        self.topology.provenance.view_keys.iter().map(|(topic, &fingerprint)| {
            let topic_id = self.observed.ids.get(topic).cloned();
            (topic.clone(), ViewKey { fingerprint, topic_id, holds_rows: self.holds_rows(topic) })
        })
    }

    /// Returns the current ids of the topics whose earlier records a SQL app depends on.
    fn view_topic_ids(&self) -> BTreeMap<String, String> {
        if !self.topology.has_views() {
            return BTreeMap::new();
        }
        let provenance = &self.topology.provenance;
        let mut topics: BTreeSet<&String> = BTreeSet::new();
        for store in provenance.stores.values() {
            topics.extend(&store.inputs);
        }
        for (topic, output) in provenance.outputs.iter().filter(|(_, output)| output.is_table) {
            topics.insert(topic);
            topics.extend(&output.inputs);
        }
        let with_id = |topic: &String| Some((topic.clone(), self.observed.ids.get(topic)?.clone()));
        topics.into_iter().filter_map(with_id).collect()
    }

    /// Returns a topic of [`Edit::view_topic_ids`] that had another id when the app last started.
    fn replaced_view_topic(&self) -> Option<String> {
        let stored = &self.stored.view_topic_ids;
        let mut current = self.view_topic_ids().into_iter();
        let (topic, _) =
            current.find(|(topic, id)| stored.get(topic).is_some_and(|old| old != id))?;
        Some(topic)
    }

    /// Returns [`Scope::former`].
    fn former_inputs(&self, scope: &Scope) -> BTreeMap<String, bool> {
        let entries = self.existing.entries.iter();
        let replaced =
            entries.filter(|of| !of.is_unused && scope.internal.contains(&of.topic(self.app)));
        let stores = replaced.filter_map(|of| of.provenance.as_ref()).filter(|of| of.is_table);
        let outputs = self.stored.written().filter(|(topic, _)| scope.tables.contains(*topic));
        let mut former = BTreeMap::new();
        for table in stores.chain(outputs.map(|(_, output)| output)) {
            for topic in &table.inputs {
                let needs_scan = table.history.contains(topic)
                    && self.is_compacted(topic)
                    && !scope.compacted.contains(topic);
                if needs_scan || !scope.required.contains(topic) {
                    *former.entry(topic.clone()).or_default() |= needs_scan;
                }
            }
        }
        former
    }

    /// Returns the stores and outputs that would miss the records in the `unread` topics.
    fn rescue(&mut self, unread: &BTreeSet<String>, scope: &mut Scope) -> Vec<Outdated> {
        let parts = Vec::from_iter(self.topology.subtopologies());
        let mut outdated = Vec::new();
        let mut warnings = Vec::new();
        for entry in self.removed() {
            for topic in self.queues(entry).filter(|topic| unread.contains(topic)) {
                let reason =
                    format!("records wait in the topic `{topic}`, which is no longer read");
                let before = outdated.len();
                for (target, provenance) in self.stored.downstream(&entry.name) {
                    let cause = Outdated { target, reason: reason.clone() };
                    if self.has(&parts, &cause) {
                        scope.required.extend(provenance.inputs.iter().cloned());
                        scope.internal.insert(topic.clone());
                        outdated.push(cause);
                    }
                }
                if outdated.len() == before {
                    warnings.push(format!("{reason}: they are not processed"));
                }
            }
        }
        self.warnings.extend(warnings);
        scope.has_unread = !outdated.is_empty();
        outdated
    }

    fn include(&self, part: &Subtopology, scope: &mut Scope) {
        let provenance = &self.topology.provenance;
        for topic in &part.sources {
            let route = String::from(topic.rerouted().full_name(self.app));
            scope.internal.insert(route.clone());
            if let Topic::External(name) = topic {
                scope.inputs.insert(name.to_string());
                scope.routes.extend(self.observed.ids.contains_key(&route).then_some(route));
            } else {
                scope.internal.insert(topic.full_name(self.app).into());
            }
        }
        for store in part.stores.iter().map(|index| &self.topology.stores[*index]) {
            scope.internal.insert(store.changelog(self.app).into());
            let inputs = provenance.stores.get(store.name.as_str()).map(|store| &store.inputs);
            scope.required.extend(inputs.into_iter().flatten().cloned());
        }
        for (topic, output) in self.outputs(part) {
            scope.outputs.insert(topic.clone());
            if self.holds_rows(topic) {
                scope.required.extend(output.inputs.iter().cloned());
                scope.tables.extend(self.was_written(topic).then(|| topic.clone()));
            }
        }
    }

    /// Returns the next manifest, without a rebuild of `scope`. `starts` are the log start offsets
    /// of the [`Edit::unread_inputs`].
    pub(crate) fn keep(
        &mut self,
        starts: BTreeMap<String, TopicOffsets>,
        scope: Option<&Scope>,
    ) -> Manifest {
        let mut next = self.existing.merge(self.edited.clone());
        next.first_offsets.extend(starts);
        for topic in self.inputs() {
            if let Some(topic_id) = self.observed.ids.get(&topic).cloned() {
                let beginning = TopicOffsets { topic_id, offsets: Vec::new() };
                next.first_offsets.entry(topic).or_insert(beginning);
            }
        }
        let loses_records = |store: &Provenance| {
            let is_replayed = scope.is_some_and(|scope| store.inputs.is_subset(&scope.inputs));
            store.is_deferred && !store.is_table && !is_replayed
        };
        let buffers = self.removed().filter(|of| of.provenance.as_ref().is_some_and(loses_records));
        let warnings = Vec::from_iter(buffers.map(|Entry { name, .. }| {
            format!("the store `{name}` is no longer used: any records that wait in it are lost")
        }));
        self.warnings.extend(warnings);
        next.table_ids = self.check_table_ids(scope);
        next.view_topic_ids = self.view_topic_ids();
        next.view_keys.extend(self.view_keys());
        next
    }

    /// Returns the ids of the outputs that are views or hold rows. Warns of recreated ones outside
    /// `scope`.
    fn check_table_ids(&mut self, scope: Option<&Scope>) -> BTreeMap<String, String> {
        let mut ids = BTreeMap::new();
        for (topic, output) in &self.topology.provenance.outputs {
            let Some(id) = self.observed.ids.get(topic) else {
                continue;
            };
            if !self.holds_rows(topic) && !self.topology.has_views() {
                continue;
            }
            let is_recreated = self.stored.table_ids.get(topic).is_some_and(|old| old != id);
            let is_rebuilt = scope.is_some_and(|scope| scope.outputs.contains(topic));
            // A reset app writes all rows again.
            let mut committed = self.observed.committed.iter();
            let has_progress =
                committed.any(|(of, next)| *next > 0 && output.inputs.contains(of.topic.as_str()));
            if is_recreated && has_progress && !is_rebuilt {
                self.warnings.push(format!(
                    "the output `{topic}` was recreated, and lacks its earlier rows: raise \
                     `processing.stateVersion` to rebuild them from the records that remain"
                ));
            }
            ids.insert(topic.clone(), id.clone());
        }
        ids
    }

    /// Adds the rebuild of `scope` to `next`, which is the result of [`Edit::keep`].
    pub(crate) fn rebuild(
        &self,
        next: &mut Manifest,
        mut scope: Scope,
        contents: Contents,
        id: u64,
    ) -> Result<(), Rejection> {
        scope.causes.dedup();
        let cause = match &scope.causes[..] {
            [first, others @ ..] if !others.is_empty() => {
                format!("{first} (and {} more)", others.len())
            }
            only => only.concat(),
        };
        let alternative = match scope.has_unread {
            true => "apply it after the app has caught up",
            false => "set `processing.backfill: false` to apply it only to later records",
        };
        for (topic, starts) in &contents.former_starts {
            let loss = match starts {
                Some(starts) => self.loss(topic, starts, next, contents.with_gaps.contains(topic)),
                None => Some("was deleted"),
            };
            if let Some(loss) = loss {
                let topic = topic.clone();
                return Err(Rejection::Irreversible { cause, topic, loss, alternative });
            }
        }
        for (topic, starts) in contents.starts.iter().filter(|(of, _)| scope.required.contains(*of))
        {
            if let Some(loss) = self.loss(topic, starts, next, contents.with_gaps.contains(topic)) {
                let topic = topic.clone();
                return Err(Rejection::InputGone { cause, topic, loss, alternative });
            }
        }
        let mut muted = BTreeMap::new();
        if !contents.has_unread_route {
            let with_inputs = |topic: &String| Some((topic.clone(), self.delivered_inputs(topic)?));
            muted.extend(scope.outputs.iter().filter_map(with_inputs));
        }
        let mut repeated = scope.outputs;
        repeated.retain(|topic| self.was_written(topic));
        for (topic, old) in self.stored.written() {
            if muted.get(topic).is_some_and(|inputs| old.inputs.is_subset(inputs)) {
                repeated.remove(topic);
            }
        }
        if let Some(topic) = repeated.intersection(&self.topology.provenance.streams).next()
            && !self.stored.raises_state_version(&self.edited)
        {
            return Err(Rejection::Feedback { cause, topic: topic.clone() });
        }
        repeated.retain(|topic| !self.is_compacted(topic));
        if scope.only_fills_views
            && let Some(topic) = repeated.first()
        {
            return Err(Rejection::Duplicates { cause, topic: topic.clone() });
        }
        let ids = &self.observed.ids;
        repeated.extend(side_topics(self.topology, self.app).filter(|name| ids.contains_key(name)));

        let mut obsolete = next.rebuild.take().map_or_default(|last| last.obsolete);
        let with_id = |name: &String| Some((name.clone(), ids.get(name)?.clone()));
        obsolete.extend(scope.internal.iter().filter_map(with_id));
        let is_replaced = |entry: &Entry| scope.internal.contains(&entry.topic(self.app));
        next.entries.retain(|entry| !(entry.is_unused && is_replaced(entry)));
        for entry in next.entries.iter_mut().filter(|entry| is_replaced(entry)) {
            entry.topic_id = None;
        }
        let reached = |(topic, starts): (&String, _)| (topic.clone(), self.reached(topic, starts));
        let inputs = contents.starts.iter().map(reached).collect();
        let mut required = contents.starts.clone();
        required.retain(|topic, _| scope.required.contains(topic));
        next.first_offsets.extend(contents.starts);
        next.rebuild_id = Some(id);
        let tables = contents.ends;
        next.shared_outputs.retain(|topic| !tables.contains_key(topic));
        next.rebuild =
            Some(Rebuild { id, cause, obsolete, inputs, required, tables, muted, repeated });
        Ok(())
    }

    /// Describes how an input has lost records that the app has read.
    fn loss(
        &self,
        topic: &str,
        starts: &TopicOffsets,
        next: &Manifest,
        has_gaps: bool,
    ) -> Option<&'static str> {
        let first = next.first_offsets.get(topic)?;
        if first.topic_id != starts.topic_id {
            return Some("was recreated");
        }
        let reached = self.reached(topic, starts);
        let is_truncated = starts.offsets.iter().zip(0..).any(|(start, partition)| {
            let first = first.get(partition);
            let is_unknown = self.committed(topic, partition).is_none();
            *start > first && (is_unknown || reached.get(partition) > first)
        });
        if is_truncated {
            return Some("no longer has its oldest records");
        }
        has_gaps.then_some("is compacted, and may have lost events")
    }

    /// Returns the offsets before which earlier versions have processed an input.
    fn reached(&self, topic: &str, starts: &TopicOffsets) -> TopicOffsets {
        let earlier = self.stored.rebuild.as_ref().and_then(|rebuild| rebuild.inputs.get(topic));
        let earlier = earlier.filter(|earlier| earlier.topic_id == starts.topic_id);
        let offsets = (0..).take(starts.offsets.len()).map(|partition| {
            let committed = self.committed(topic, partition).unwrap_or(0);
            committed.max(earlier.map_or(0, |earlier| earlier.get(partition)))
        });
        TopicOffsets { topic_id: starts.topic_id.clone(), offsets: offsets.collect() }
    }

    /// Returns the inputs for whose processed records a stream's output certainly has all results.
    fn delivered_inputs(&self, topic: &str) -> Option<BTreeSet<String>> {
        let old = self.stored.outputs.as_ref()?.get(topic)?.as_ref()?;
        let new = self.topology.provenance.outputs.get(topic)?;
        if self.holds_rows(topic) || old.is_table || old.is_deferred || new.is_deferred {
            return None;
        }
        // The rows of another query are not those of this view.
        if self.topology.has_views() && old.hash != new.hash {
            return None;
        }
        match &self.stored.rebuild {
            Some(last) if old.inputs.iter().any(|input| last.inputs.contains_key(input)) => {
                last.muted.get(topic).cloned()
            }
            // Without offsets, which can expire, the processed records are unknown.
            _ => Some(old.inputs.iter().filter(|input| self.has_offsets(input)).cloned().collect()),
        }
    }

    /// Returns whether the tasks have state, offsets or outputs from an earlier run.
    fn has_history(&self, parts: &[&Subtopology]) -> bool {
        parts.iter().any(|part| {
            let has_state = self
                .existing
                .entries
                .iter()
                .any(|entry| Target::state(entry.kind, &entry.name).is_in(self.topology, part));
            has_state
                || part.sources.iter().any(|topic| self.has_offsets(&topic.full_name(self.app)))
                || self.outputs(part).any(|(to, _)| self.holds_rows(to) && self.was_written(to))
        })
    }

    fn is_being_rebuilt(&self, parts: &[&Subtopology]) -> bool {
        let Some(rebuild) = &self.stored.rebuild else { return false };
        let mut sources = parts.iter().flat_map(|part| &part.sources);
        sources.any(|topic| rebuild.inputs.contains_key(topic.full_name(self.app).as_str()))
    }

    fn has(&self, parts: &[&Subtopology], outdated: &Outdated) -> bool {
        parts.iter().any(|part| outdated.target.is_in(self.topology, part))
    }

    /// Returns the state that the previous version used, and this one does not.
    fn removed(&self) -> impl Iterator<Item = &Entry> {
        let entries = self.existing.entries.iter();
        entries.filter(|entry| !entry.is_unused && self.edited.find(entry).is_none())
    }

    /// Returns the existing topics in which records can wait for the reader of `entry`.
    fn queues(&self, entry: &Entry) -> impl Iterator<Item = String> {
        let own = (entry.kind == StateKind::RepartitionTopic).then(|| entry.topic(self.app));
        let topics = own.into_iter().chain(entry.route(self.app));
        topics.filter(|topic| self.observed.ids.contains_key(topic))
    }

    fn inputs(&self) -> BTreeSet<String> {
        let sources = self.topology.subtopologies().iter().flat_map(|part| &part.sources);
        let external = sources.filter(|topic| !topic.is_repartition());
        external.map(|topic| topic.full_name(self.app).into()).collect()
    }

    fn outputs(&self, part: &Subtopology) -> impl Iterator<Item = (&String, &Provenance)> {
        self.edited.written().filter(|(topic, _)| {
            part.sinks.iter().any(|sink| matches!(sink, Topic::External(name) if name == *topic))
        })
    }

    fn holds_rows(&self, output: &str) -> bool {
        self.topology.provenance.outputs.get(output).is_some_and(|output| output.is_table)
            || self.is_compacted(output)
    }

    fn is_compacted(&self, topic: &str) -> bool {
        self.observed.policies.get(topic).is_some_and(|policy| policy.contains("compact"))
    }

    fn was_written(&self, output: &str) -> bool {
        match &self.stored.outputs {
            Some(outputs) => outputs.contains_key(output),
            None => !self.stored.entries.is_empty() || !self.observed.committed.is_empty(),
        }
    }

    fn has_offsets(&self, topic: &str) -> bool {
        self.observed.committed.keys().any(|id| id.topic == topic)
    }

    fn committed(&self, topic: &str, partition: i32) -> Option<i64> {
        self.observed.committed.get(&TopicPartition::new(Str::copy(topic), partition)).copied()
    }
}

/// Returns the topics for dead letters and late records.
fn side_topics(topology: &Topology, app: &str) -> impl Iterator<Item = String> + use<> {
    let letters = topology.dead_letter_topic().map(ToString::to_string);
    let letters = letters.unwrap_or_else(|| format!("{app}{DEAD_LETTER_SUFFIX}"));
    std::iter::once(letters).chain(topology.late_record_topic().map(ToString::to_string))
}
