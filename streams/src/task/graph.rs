//! A task's instance of a subtopology, with a processor per node.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use protocol::Str;

use super::effects::{Effects, TopicFormat};
use super::source::Source;
use crate::processor::{
    CombinerSupplier, Context, DropReason, Drops, Forwarded, HeldRecord, JoinCounter, ProcessError,
    Processor, Resume, StepFailure,
};
use crate::store::StoreError;
use crate::topology::{NodeId, NodeKind, Subtopology, Topic, Topology};
use crate::window::WindowedKeys;

/// Buffer capacity that a step retains.
const RETAINED_RECORDS: usize = 10_000;

enum Kind {
    Source,
    Processor(Box<dyn Processor>),
    Sink(TopicFormat),
}

struct TaskNode {
    node: NodeId,
    name: Str,
    /// Records that have entered the step.
    records: u64,
    /// The part of `records` that [`Graph::take_step_counts`] has returned.
    reported: u64,
    drops: Drops,
    /// The part of `drops` that [`Graph::take_drops`] has returned.
    reported_drops: Drops,
    /// The part of `drops` that [`Graph::take_unexamined_drops`] has returned.
    examined_drops: Drops,
    /// The records that a sink has written with a `uint64` key as a negative number.
    signed_keys: u64,
    kind: Kind,
    /// Index into the graph's joins.
    join: Option<usize>,
    children: Box<[usize]>,
    child_names: Box<[Str]>,
    /// Indexes into the task's stores.
    stores: Box<[usize]>,
    /// Whether the node's input passes through the task's cache.
    is_cached: bool,
    /// If set, the cache aggregates the input in place of the processor.
    combiner: Option<CombinerSupplier>,
    /// Kept between records, so that forwarding allocates nothing.
    buffer: Vec<Forwarded>,
}

pub(super) struct Graph {
    nodes: Vec<TaskNode>,
    pub(super) sources: Vec<Source>,
    pub(super) joins: Vec<(Str, JoinCounter)>,
    windowed_keys: WindowedKeys,
    /// The nodes that have requested [`Resume::AfterParents`].
    deferred: BTreeSet<usize>,
    /// The nodes that have requested [`Resume::AfterSending`].
    unfinished: BTreeSet<usize>,
    /// By node index, the watermark that must not overtake the updates in the task's cache.
    pub(super) delayed_watermarks: BTreeMap<usize, i64>,
    /// Whether the processors' `init` was called.
    is_open: bool,
    pub(super) has_custom_repartitioner: bool,
}

impl Drop for Graph {
    /// Closes the processors, parents first. Skipped during a panic, as a second one would abort.
    fn drop(&mut self) {
        if !self.is_open || std::thread::panicking() {
            return;
        }
        for node in &mut self.nodes {
            if let Kind::Processor(processor) = &mut node.kind {
                processor.close();
            }
        }
    }
}

impl std::fmt::Debug for Graph {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Graph").field("units", &self.nodes.len()).finish_non_exhaustive()
    }
}

fn named(
    step: &Str,
    drops: Drops,
    earlier: Drops,
) -> impl Iterator<Item = (&Str, DropReason, u64)> {
    drops.since(earlier).map(move |(reason, count)| (step, reason, count))
}

impl Graph {
    pub(super) fn new(topology: &Topology, part: &Subtopology, application_id: &str) -> Graph {
        let index: HashMap<NodeId, usize> = part.nodes.iter().copied().zip(0..).collect();
        let store_index: HashMap<usize, usize> = part.stores.iter().copied().zip(0..).collect();
        let mut sources = Vec::new();
        let joins: BTreeSet<_> =
            part.nodes.iter().flat_map(|id| &topology.details(*id).join).collect();
        let mut nodes = Vec::with_capacity(part.nodes.len());
        for (node_index, id) in part.nodes.iter().enumerate() {
            let node = topology.node(*id);
            let details = topology.details(*id);
            let format = |topic: &Topic, changes| TopicFormat {
                topic: topic.full_name(application_id),
                internal: matches!(topic, Topic::Repartition(_)),
                key: details.key.clone(),
                value: details.value.clone(),
                changes,
                partitioner: details.partitioner,
                custom_partitioner: details.custom_partitioner.clone(),
                reroutes: details.keys.reroutes,
            };
            let kind = match &node.kind {
                NodeKind::Source(source) => {
                    let format = format(&source.topic, source.changes);
                    let declared = details.keys.rerouted_from.as_ref();
                    sources.push(Source {
                        rerouted_from: declared.map(|topic| topic.full_name(application_id)),
                        node_index,
                        format,
                        timestamp: details.timestamp.clone(),
                        json: RefCell::default(),
                    });
                    Kind::Source
                }
                NodeKind::Processor(supplier) => Kind::Processor(supplier()),
                NodeKind::Sink(sink) => Kind::Sink(format(&sink.topic, sink.changes)),
            };
            nodes.push(TaskNode {
                node: *id,
                name: Str::copy(&node.name),
                records: 0,
                reported: 0,
                drops: Drops::default(),
                reported_drops: Drops::default(),
                examined_drops: Drops::default(),
                signed_keys: 0,
                kind,
                join: joins.iter().position(|name| Some(*name) == details.join.as_ref()),
                children: node.children.iter().filter_map(|c| index.get(c).copied()).collect(),
                child_names: node
                    .children
                    .iter()
                    .filter(|c| index.contains_key(c))
                    .map(|c| Str::copy(&topology.node(*c).name))
                    .collect(),
                stores: node.stores.iter().filter_map(|s| store_index.get(s).copied()).collect(),
                is_cached: topology.is_cached(*id),
                combiner: details.combiner.clone(),
                buffer: Vec::new(),
            });
        }
        let has_custom_repartitioner = topology.has_custom_repartitioner(part);
        Graph {
            nodes,
            sources,
            joins: joins.into_iter().map(|name| (name.clone(), JoinCounter::default())).collect(),
            windowed_keys: WindowedKeys::default(),
            deferred: BTreeSet::new(),
            unfinished: BTreeSet::new(),
            delayed_watermarks: BTreeMap::new(),
            is_open: false,
            has_custom_repartitioner,
        }
    }

    pub(super) fn source(&self, topic: &str) -> Option<&Source> {
        self.sources.iter().find(|source| source.format.topic.as_str() == topic)
    }

    pub(super) fn sinks_mut(&mut self) -> impl Iterator<Item = &mut TopicFormat> {
        self.nodes.iter_mut().filter_map(|node| match &mut node.kind {
            Kind::Sink(sink) => Some(sink),
            _ => None,
        })
    }

    /// See [`crate::json::LayoutReader::drop_values`].
    pub(super) fn drop_read_values(&mut self) {
        self.windowed_keys = WindowedKeys::default();
        self.sources.iter_mut().for_each(|source| source.json.get_mut().drop_values());
    }

    pub(super) fn take_step_counts(&mut self) -> impl Iterator<Item = (NodeId, u64)> {
        self.nodes.iter_mut().map(|node| {
            (node.node, node.records - std::mem::replace(&mut node.reported, node.records))
        })
    }

    pub(super) fn count_records(&mut self, node_index: usize, records: u64) {
        self.nodes[node_index].records += records;
    }

    pub(super) fn count_drop(&mut self, node_index: usize, reason: DropReason) {
        self.nodes[node_index].drops.add(reason);
    }

    pub(super) fn count_failure(&mut self, step: &Str) {
        if let Some(node) = self.nodes.iter_mut().find(|node| node.name == *step) {
            node.drops.add(DropReason::Failed);
        }
    }

    /// Returns the drops of all steps since the task began.
    pub(super) fn drops(&self) -> impl Iterator<Item = (DropReason, u64)> {
        self.nodes.iter().flat_map(|node| node.drops.since(Drops::default()))
    }

    /// Returns the drops of each step since the last call.
    pub(super) fn take_drops(&mut self) -> impl Iterator<Item = (&Str, DropReason, u64)> {
        self.nodes.iter_mut().flat_map(|node| {
            let earlier = std::mem::replace(&mut node.reported_drops, node.drops);
            named(&node.name, node.drops, earlier)
        })
    }

    /// Like [`Graph::take_drops`], for the problems that are stored before a commit.
    pub(super) fn take_unexamined_drops(
        &mut self,
    ) -> impl Iterator<Item = (&Str, DropReason, u64)> {
        self.nodes.iter_mut().flat_map(|node| {
            let earlier = std::mem::replace(&mut node.examined_drops, node.drops);
            named(&node.name, node.drops, earlier)
        })
    }

    /// Returns the outputs that have received negative `uint64` keys since the last call, and the
    /// number of those records.
    pub(super) fn take_signed_keys(&mut self) -> impl Iterator<Item = (&Str, u64)> {
        self.nodes.iter_mut().filter_map(|node| {
            let count = std::mem::take(&mut node.signed_keys);
            let Kind::Sink(sink) = &node.kind else { return None };
            (count > 0).then_some((&sink.topic, count))
        })
    }

    /// Counts the records that have entered a node, or any node of its join: the sides of a join
    /// share their stream time.
    pub(super) fn received(&self, node_index: usize) -> u64 {
        let TaskNode { join, records, .. } = self.nodes[node_index];
        if join.is_none() {
            return records;
        }
        self.nodes.iter().filter(|node| node.join == join).map(|node| node.records).sum()
    }

    pub(super) fn children(&self, node_index: usize) -> &[usize] {
        &self.nodes[node_index].children
    }

    pub(super) fn has_one_source(&self) -> bool {
        self.sources.len() == 1
    }

    pub(super) fn has_several_internal_sources(&self) -> bool {
        self.sources.iter().filter(|source| source.format.internal).count() > 1
    }

    pub(super) fn has_cached_nodes(&self) -> bool {
        self.nodes.iter().any(|node| node.is_cached)
    }

    pub(super) fn is_sink(&self, name: &Str) -> bool {
        self.nodes.iter().any(|node| matches!(node.kind, Kind::Sink(_)) && node.name == *name)
    }

    pub(super) fn name(&self, node_index: usize) -> Str {
        self.nodes.get(node_index).map_or_default(|node| node.name.clone())
    }

    /// Initializes processors children first, so that forwarded records reach initialized ones.
    pub(super) fn init(&mut self, effects: &mut Effects<'_>) -> Result<(), StoreError> {
        self.is_open = true;
        let mut nodes = (0..self.nodes.len()).rev();
        nodes.try_for_each(|node_index| {
            self.call(node_index, effects, |processor, context| processor.init(context))
        })
    }

    pub(super) fn is_unfinished(&self) -> bool {
        !self.unfinished.is_empty()
    }

    /// Resumes one of the processors that have asked for it.
    pub(super) fn resume(&mut self, effects: &mut Effects<'_>) -> Result<(), StoreError> {
        let Some(node_index) = self.unfinished.pop_first() else { return Ok(()) };
        self.call(node_index, effects, |processor, context| processor.resume(context))
    }

    /// Resumes the processors that wait for their parents, which have lower indexes.
    #[inline]
    pub(super) fn run_deferred(&mut self, effects: &mut Effects<'_>) -> Result<(), StoreError> {
        while !self.deferred.is_empty()
            && let Some(node_index) = self.deferred.pop_first()
        {
            self.call(node_index, effects, |processor, context| processor.resume(context))?;
        }
        Ok(())
    }

    /// Passes a watermark to the node `source` and the steps that its records reach without delay.
    pub(super) fn advance_watermark(
        &mut self,
        source: usize,
        watermark_ms: i64,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        // Parents have lower indexes than their children.
        let mut reached = BTreeSet::from([source]);
        while let Some(node_index) = reached.pop_first() {
            let mut should_propagate = node_index == source;
            self.call(node_index, effects, |processor, context| {
                processor
                    .on_watermark(context, watermark_ms)
                    .map(|passed| should_propagate = passed)
            })?;
            if !should_propagate {
                continue;
            }
            for &child in &self.nodes[node_index].children {
                if self.nodes[child].is_cached && !effects.cache.is_empty() {
                    self.delayed_watermarks.insert(child, watermark_ms);
                } else {
                    reached.insert(child);
                }
            }
        }
        Ok(())
    }

    /// Flushes the first step that has buffered results. Returns `false` if none has any.
    pub(super) fn flush(&mut self, effects: &mut Effects<'_>) -> Result<bool, StoreError> {
        for node_index in 0..self.nodes.len() {
            let mut has_released = false;
            self.call(node_index, effects, |processor, context| {
                processor.flush(context).map(|released| has_released = released)
            })?;
            if has_released {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Runs a record through a node and its descendants.
    pub(super) fn run(
        &mut self,
        mut node_index: usize,
        next: &mut Forwarded,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        next.complete_key(&mut self.windowed_keys);
        next.child = None;
        loop {
            let task_node = &mut self.nodes[node_index];
            task_node.records += 1;
            if let (Some(&store), Some(record)) = (task_node.stores.first(), &mut next.record) {
                effects.stores.record_key_types(store, &record.key);
                // The result must not depend on the side that has changed.
                if task_node.join.is_some() {
                    effects.stores.restore_key_types(store, &mut record.key);
                }
            }
            match &task_node.kind {
                Kind::Source => {}
                Kind::Sink(sink) => {
                    if let Some(record) = &next.record {
                        let written = effects.out.len();
                        effects.write(&task_node.name, sink, record, &mut task_node.drops);
                        if sink.writes_signed(&record.key) && effects.out.len() > written {
                            task_node.signed_keys += 1;
                        }
                    }
                    return Ok(());
                }
                Kind::Processor(_) => self.call(node_index, effects, |processor, context| {
                    let processed = processor.process_in_place(context, &mut next.record);
                    processed.inspect_err(|_| next.record = None)
                })?,
            }
            if next.record.is_none() {
                return Ok(());
            }
            match *self.nodes[node_index].children {
                [child] => node_index = child,
                _ => return self.forward(node_index, next, effects),
            }
            if self.intercept(node_index, next, effects) {
                return Ok(());
            }
        }
    }

    /// Calls the processor of a node, then processes its output.
    #[inline]
    pub(super) fn call(
        &mut self,
        node_index: usize,
        effects: &mut Effects<'_>,
        method: impl FnOnce(&mut dyn Processor, &mut Context<'_>) -> Result<(), ProcessError>,
    ) -> Result<(), StoreError> {
        let Some(task_node) = self.nodes.get_mut(node_index) else { return Ok(()) };
        let Kind::Processor(processor) = &mut task_node.kind else { return Ok(()) };
        let mut resume = None;
        let mut context = Context {
            out: &mut task_node.buffer,
            stores: effects.stores,
            timers: effects.timers,
            node_index,
            name: &task_node.name,
            children: &task_node.child_names,
            connected: &task_node.stores,
            origin: effects.origin,
            drops: &mut task_node.drops,
            join: task_node.join.map(|join| &mut self.joins[join].1),
            failures: effects.failures,
            result_budget: effects.result_budget,
            resume: &mut resume,
        };
        match method(&mut **processor, &mut context) {
            Ok(()) if task_node.buffer.is_empty() && resume.is_none() => Ok(()),
            outcome => self.finish_call(node_index, outcome, resume, effects),
        }
    }

    fn finish_call(
        &mut self,
        node_index: usize,
        outcome: Result<(), ProcessError>,
        resume: Option<Resume>,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        let task_node = &mut self.nodes[node_index];
        let mut out = std::mem::take(&mut task_node.buffer);
        match outcome {
            Ok(()) => {
                for next in &mut out {
                    match next.held.take() {
                        Some(held) => self.forward_held(node_index, next, &held, effects)?,
                        None => self.forward(node_index, next, effects)?,
                    }
                    next.record = None;
                }
            }
            Err(ProcessError::Record(message)) => {
                effects.failures.push(StepFailure::new(&task_node.name, message));
            }
            Err(ProcessError::Store(error)) => return Err(error),
        }
        match resume {
            Some(Resume::AfterParents) => _ = self.deferred.insert(node_index),
            Some(Resume::AfterSending) => _ = self.unfinished.insert(node_index),
            Some(Resume::Watermark(watermark_ms)) => {
                for child in self.nodes[node_index].children.clone() {
                    self.advance_watermark(child, watermark_ms, effects)?;
                }
            }
            None => {}
        }
        out.clear();
        out.shrink_to(RETAINED_RECORDS);
        if let Some(task_node) = self.nodes.get_mut(node_index) {
            task_node.buffer = out;
        }
        Ok(())
    }

    /// Forwards a buffered record with its own origin, and attributes downstream failures to it.
    fn forward_held(
        &mut self,
        node_index: usize,
        next: &mut Forwarded,
        held: &HeldRecord,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        let earlier = effects.failures.len();
        match &held.origin {
            Some(origin) => {
                effects.with_origin(origin, |effects| self.forward(node_index, next, effects))?;
            }
            None => self.forward(node_index, next, effects)?,
        }
        for failure in effects.failures.iter_mut().skip(earlier) {
            failure.held.get_or_insert_with(|| (self.name(node_index), held.clone()));
        }
        Ok(())
    }

    /// Passes the output of a node to its children.
    fn forward(
        &mut self,
        node_index: usize,
        next: &mut Forwarded,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        let children = self.nodes.get(node_index).map_or(0, |task_node| task_node.children.len());
        let Some(last) = next.child.or(children.checked_sub(1)) else { return Ok(()) };
        for position in next.child.unwrap_or(0)..last {
            let mut copy = Forwarded { record: next.record.clone(), held: None, ..*next };
            self.deliver((node_index, position), &mut copy, effects)?;
        }
        self.deliver((node_index, last), next, effects)
    }

    /// Passes a record to a node's child at `position`, or caches it for that child.
    #[inline]
    fn deliver(
        &mut self,
        (node_index, position): (usize, usize),
        next: &mut Forwarded,
        effects: &mut Effects<'_>,
    ) -> Result<(), StoreError> {
        match self.nodes[node_index].children.get(position).copied() {
            Some(child) if !self.intercept(child, next, effects) => self.run(child, next, effects),
            _ => Ok(()),
        }
    }

    /// Returns whether the node must not process the record now, because it was cached or the
    /// result budget is exceeded.
    #[inline]
    fn intercept(
        &mut self,
        node_index: usize,
        next: &mut Forwarded,
        effects: &mut Effects<'_>,
    ) -> bool {
        if effects.result_budget.is_exceeded() {
            return true;
        }
        let is_cached = self.nodes[node_index].is_cached && effects.cache.accepts_changes();
        if is_cached {
            self.cache(node_index, next, effects);
        }
        is_cached
    }

    fn cache(&mut self, node_index: usize, next: &mut Forwarded, effects: &mut Effects<'_>) {
        let Effects { cache, input, origin, json, failures, .. } = effects;
        let task_node = &mut self.nodes[node_index];
        let (Some(new_combiner), &[sink]) = (&task_node.combiner, &*task_node.children) else {
            return cache.put(node_index, next, *input, *json);
        };
        task_node.records += 1;
        if let Err(error) = cache.combine(sink, next, new_combiner, *input, origin) {
            failures.push(StepFailure::new(&task_node.name, error.to_string()));
        }
    }
}
