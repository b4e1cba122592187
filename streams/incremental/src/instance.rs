//! Runs the nodes of a fragment for one task.
//!
//! Pending calls form a stack. The rows of a call are pushed above it, so they have left the
//! fragment before the call is repeated, and each node needs only one output batch.

use std::mem;

use sql_types::{Error, Result, Timestamp};

use crate::exchange::{Receiver, Sender};
use crate::operator::{Context, Failures, Input, Operator};
use crate::plan::NodeKind;
use crate::state::{SplitStorage, SplitStores, State, Usage};
use crate::{Batch, Dataflow, ExchangeId, Failure, FragmentId, NodeId, Progress, SinkId, Storage};

/// The number of calls after which [`Instance::run`] returns.
const MAX_CALLS_PER_RUN: usize = 64;
/// Eviction frees this fraction of the memory limit.
const EVICTED_FRACTION: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Task {
    pub fragment: FragmentId,
    pub partition: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The memory for cached and changed state.
    pub memory_bytes: usize,
    /// The size limit of an exchange's record, and of a stored key with its value. A larger row
    /// fails in an exchange, and a larger value is stored in parts.
    pub record_bytes: usize,
    /// A time that is further ahead of the clock does not advance its source's watermark.
    pub max_ahead_micros: Option<i64>,
}

impl Default for Limits {
    fn default() -> Self {
        Self { memory_bytes: 64 << 20, record_bytes: 1_000_000, max_ahead_micros: None }
    }
}

/// Receives everything that leaves a task. The runtime must keep the order within a partition, and
/// commit it atomically with the storage and the input positions.
pub trait Outputs {
    /// Writes a record to an exchange. `record` is the value, and there is no key.
    fn send(&mut self, exchange: ExchangeId, partition: u32, record: &[u8]);

    /// Writes rows to a sink. See [`Sink`](crate::Sink).
    fn write(&mut self, sink: SinkId, rows: &Batch);

    /// Passes a row to the error handler.
    fn fail(&mut self, node: NodeId, failure: Failure);
}

/// The numbers of rows that have entered and left a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RowCounts {
    pub input: u64,
    pub output: u64,
}

/// The operators and the caches of one task.
///
/// [`Self::new`], [`Self::push`], [`Self::receive`] and [`Self::flush`] only schedule work. After
/// each, call [`Self::run`] until it is done. The runtime may commit only when a flush is done and
/// no input has followed it. After an error or an aborted commit, it must create a new instance.
#[derive(Debug)]
pub struct Instance {
    /// Each node follows its inputs.
    nodes: Vec<RunningNode>,
    calls: Vec<Call>,
    eval: sql_expr::Context,
    failures: Failures,
    split_stores: SplitStores,
    limits: Limits,
    now: Timestamp,
    source_watermark: Option<Timestamp>,
    /// Whether anything has arrived since the start of the last flush.
    has_input: bool,
}

#[derive(Debug)]
struct RunningNode {
    id: NodeId,
    runner: Runner,
    /// Indexes of nodes, by port.
    inputs: Vec<usize>,
    /// The readers of the output, each with its port.
    readers: Vec<(usize, usize)>,
    output: Batch,
    watermark_columns: Vec<usize>,
    /// The output's watermarks, by column.
    watermarks: Vec<Option<Timestamp>>,
    input_watermarks: Vec<Vec<Option<Timestamp>>>,
    usage: Usage,
    counts: RowCounts,
}

#[derive(Debug)]
enum Runner {
    Source,
    Receiver(ExchangeId, Receiver),
    Operator(Box<dyn Operator>),
    Sender(Sender),
    Sink(SinkId),
}

#[derive(Clone, Copy, Debug)]
struct Call {
    node: usize,
    method: Method,
}

#[derive(Clone, Copy, Debug)]
enum Method {
    /// Passes on the rows that the runtime has put in the node's output.
    Forward,
    /// Consumes the output of the node at `port`, from the row at `position`.
    Push {
        port: usize,
        position: usize,
    },
    Flush,
}

impl Instance {
    /// Starts a task with a flush. `task_counts` has the number of tasks of each fragment.
    pub fn new(
        dataflow: &Dataflow,
        task: Task,
        task_counts: &[u32],
        limits: Limits,
        now: Timestamp,
    ) -> Result<Self> {
        let unknown = || Error::internal("a task does not belong to the dataflow");
        let ids = &dataflow.fragments.get(task.fragment.0).ok_or_else(unknown)?.nodes;
        let count_of = |fragment: FragmentId| {
            task_counts.get(fragment.0).copied().filter(|count| *count > 0).ok_or_else(unknown)
        };
        let mut nodes: Vec<RunningNode> = Vec::new();
        for &id in ids {
            let node = &dataflow.nodes[id.0];
            let runner = match node.kind {
                NodeKind::Source(_) => Runner::Source,
                NodeKind::Receiver(exchange) => {
                    let planned = &dataflow.exchanges[exchange.0];
                    let writers = planned.writer.map_or(Ok(0), count_of)?;
                    let store = node.stores.first().copied();
                    let receiver = Receiver::new(writers, node.watermarks.clone(), store)
                        .with_versions(planned.has_versions);
                    Runner::Receiver(exchange, receiver)
                }
                NodeKind::Operator(ref factory) => Runner::Operator(factory.0()),
                NodeKind::Sender(exchange) => {
                    let planned = &dataflow.exchanges[exchange.0];
                    let inputs = node.inputs.iter().map(|input| &dataflow.nodes[input.0]);
                    let watermarks = inputs.flat_map(|input| input.watermarks.clone()).collect();
                    Runner::Sender(Sender::new(
                        exchange,
                        planned.routing.clone(),
                        task.partition,
                        count_of(planned.reader)?,
                        watermarks,
                        limits.record_bytes,
                    ))
                }
                NodeKind::Sink(sink) => Runner::Sink(sink),
            };
            let mut inputs = Vec::new();
            if !matches!(runner, Runner::Receiver(..)) {
                for (port, input) in node.inputs.iter().enumerate() {
                    let input = ids.binary_search(input).map_err(|_| unknown())?;
                    let reader = (nodes.len(), port);
                    nodes[input].readers.push(reader);
                    inputs.push(input);
                }
            }
            nodes.push(RunningNode {
                id,
                runner,
                input_watermarks: vec![Vec::new(); inputs.len()],
                inputs,
                readers: Vec::new(),
                output: Batch::new(node.columns.len()),
                watermark_columns: node.watermarks.clone(),
                watermarks: vec![None; node.columns.len()],
                usage: Usage::default(),
                counts: RowCounts::default(),
            });
        }
        let mut instance = Self {
            nodes,
            calls: Vec::new(),
            eval: sql_expr::Context::new(dataflow.zone.clone()),
            failures: Failures::default(),
            split_stores: SplitStores::new(),
            limits,
            now,
            source_watermark: None,
            has_input: false,
        };
        instance.flush(now)?;
        Ok(instance)
    }

    /// Takes rows of the fragment's [`Source`](crate::Source), and leaves `rows` empty.
    pub fn push(&mut self, rows: &mut Batch) -> Result<()> {
        self.check_idle()?;
        let is_source = |node: &&mut RunningNode| {
            matches!(node.runner, Runner::Source) && node.output.width() == rows.width()
        };
        let Some(source) = self.nodes.first_mut().filter(is_source) else {
            return Err(Error::internal("the rows do not match the source of the task"));
        };
        mem::swap(&mut source.output, rows);
        rows.clear();
        self.calls.push(Call { node: 0, method: Method::Forward });
        self.has_input = true;
        Ok(())
    }

    /// Takes the value of a record of one of the fragment's exchanges.
    pub fn receive(&mut self, exchange: ExchangeId, record: &[u8]) -> Result<()> {
        self.check_idle()?;
        let (node, receiver, output) = find_receiver(&mut self.nodes, exchange)?;
        output.clear();
        receiver.receive(record, output, &mut self.failures)?;
        self.calls.push(Call { node, method: Method::Forward });
        self.has_input = true;
        Ok(())
    }

    /// Reports that a writer of an exchange has been idle at a time after its previous report.
    /// The watermarks that other writers had sent before that report no longer wait for it. This
    /// takes effect in the next flush, and is forgotten in a restart.
    pub fn set_idle(&mut self, exchange: ExchangeId, writer: u32) -> Result<()> {
        find_receiver(&mut self.nodes, exchange)?.1.set_idle(writer);
        self.has_input = true;
        Ok(())
    }

    /// Raises the watermark of the fragment's source in the next flush. [`Timestamp::INFINITY`]
    /// ends the input.
    pub fn advance_watermark(&mut self, time: Timestamp) {
        self.source_watermark = self.source_watermark.max(Some(time));
        self.has_input = true;
    }

    /// Schedules a flush, which emits all pending results and writes all changes to storage.
    pub fn flush(&mut self, now: Timestamp) -> Result<()> {
        self.check_idle()?;
        self.now = self.now.max(now);
        self.has_input = false;
        let nodes = (0..self.nodes.len()).rev();
        self.calls.extend(nodes.map(|node| Call { node, method: Method::Flush }));
        Ok(())
    }

    /// Returns whether a flush has anything to do at the time `now`.
    pub fn needs_flush(&self, now: Timestamp) -> bool {
        self.has_input || self.next_timer().is_some_and(|timer| timer <= now)
    }

    /// Returns the wall-clock time at which a flush is due even without input.
    pub fn next_timer(&self) -> Option<Timestamp> {
        let timers = self.nodes.iter().filter_map(|node| match &node.runner {
            Runner::Operator(operator) => operator.next_timer(),
            _ => None,
        });
        timers.min()
    }

    /// Sets the wall clock between flushes, for [`Limits::max_ahead_micros`].
    pub fn set_clock(&mut self, now: Timestamp) {
        if self.calls.is_empty() {
            self.now = self.now.max(now);
        }
    }

    /// Returns the latest wall-clock time that the instance has been given.
    pub fn clock(&self) -> Timestamp {
        self.now
    }

    /// Returns the highest watermark of a node's output, as of the last flush.
    pub fn watermark(&self, node: NodeId) -> Option<Timestamp> {
        let index = self.nodes.binary_search_by_key(&node, |node| node.id).ok()?;
        self.nodes[index].watermarks.iter().copied().max()?
    }

    /// Sets [`Limits::memory_bytes`]. If more is in use, the next flush frees it.
    pub fn set_memory_limit(&mut self, bytes: usize) {
        self.has_input |= bytes < self.limits.memory_bytes && bytes < self.memory_bytes();
        self.limits.memory_bytes = bytes;
    }

    /// Returns the approximate memory of the cached and changed state.
    pub fn memory_bytes(&self) -> usize {
        self.nodes.iter().map(|node| node.usage.bytes).sum()
    }

    /// Returns whether [`Self::run`] has work left.
    pub fn is_busy(&self) -> bool {
        !self.calls.is_empty()
    }

    /// Returns each node's counts since the last call.
    pub fn take_counts(&mut self) -> impl Iterator<Item = (NodeId, RowCounts)> {
        self.nodes.iter_mut().map(|node| (node.id, mem::take(&mut node.counts)))
    }

    /// Does a bounded part of the scheduled work.
    pub fn run(&mut self, storage: &mut dyn Storage, out: &mut dyn Outputs) -> Result<Progress> {
        let mut split_stores = mem::take(&mut self.split_stores);
        let mut storage = SplitStorage::new(storage, &mut split_stores, self.limits.record_bytes);
        for _ in 0..MAX_CALLS_PER_RUN {
            let Some(call) = self.calls.pop() else { break };
            self.execute(call, &mut storage, out)?;
            self.limit_memory(&mut storage)?;
        }
        self.split_stores = split_stores;
        Ok(if self.calls.is_empty() { Progress::Done } else { Progress::More })
    }

    fn check_idle(&self) -> Result<()> {
        if self.is_busy() { Err(Error::internal("the task has unfinished work")) } else { Ok(()) }
    }

    fn execute(
        &mut self,
        call: Call,
        storage: &mut dyn Storage,
        outputs: &mut dyn Outputs,
    ) -> Result<()> {
        let (upstream, rest) = self.nodes.split_at_mut(call.node);
        let node = &mut rest[0];
        if matches!(call.method, Method::Flush) {
            for (watermarks, input) in node.input_watermarks.iter_mut().zip(&node.inputs) {
                watermarks.clone_from(&upstream[*input].watermarks);
            }
        }
        // An infinite time never advances a watermark.
        let max_ahead_micros = self.limits.max_ahead_micros.unwrap_or(i64::MAX);
        let max_event_time = self.now.0.saturating_add(max_ahead_micros).min(i64::MAX - 1);
        let input_watermarks = mem::take(&mut node.input_watermarks);
        self.failures.port = match call.method {
            Method::Push { port, .. } => port,
            Method::Forward | Method::Flush => 0,
        };
        let mut cx = Context {
            storage,
            eval: &self.eval,
            failures: &mut self.failures,
            now: self.now,
            max_event_time: Timestamp(max_event_time),
            source_watermark: self.source_watermark,
            watermarks: &input_watermarks,
        };
        let repeat = match call.method {
            Method::Forward => None,
            Method::Push { port, position } => {
                let rows = &upstream[node.inputs[port]].output;
                let rest = node.push(port, rows, position, &mut cx, outputs)?;
                rest.map(|position| Method::Push { port, position })
            }
            Method::Flush => {
                (node.flush(&mut cx, outputs)? == Progress::More).then_some(Method::Flush)
            }
        };
        node.input_watermarks = input_watermarks;
        for failure in self.failures.drain() {
            outputs.fail(node.id, failure);
        }
        if !node.output.is_well_formed() {
            return Err(Error::internal("a row has the wrong number of columns"));
        }
        node.measure();
        node.counts.output += node.output.len() as u64;
        self.calls.extend(repeat.map(|method| Call { method, ..call }));
        if !node.output.is_empty() {
            for &(node, port) in node.readers.iter().rev() {
                self.calls.push(Call { node, method: Method::Push { port, position: 0 } });
            }
        }
        Ok(())
    }

    /// Shrinks the largest caches if all exceed the limit. Changes can be evicted only after a
    /// flush, which is scheduled when they take half of the limit.
    fn limit_memory(&mut self, storage: &mut dyn Storage) -> Result<()> {
        let limit = self.limits.memory_bytes;
        let bytes = self.memory_bytes();
        if bytes > limit {
            let mut states: Vec<_> = self.nodes.iter_mut().flat_map(RunningNode::states).collect();
            states.sort_by_key(|state| state.usage().bytes);
            let state_bytes: usize = states.iter().map(|state| state.usage().bytes).sum();
            let target = limit - limit / EVICTED_FRACTION;
            let mut available = target.saturating_sub(bytes.saturating_sub(state_bytes));
            while !states.is_empty() {
                let share = available / states.len();
                let smallest = states.remove(0);
                if smallest.usage().bytes > share {
                    smallest.evict(share, storage)?;
                }
                available -= smallest.usage().bytes.min(share);
            }
            self.nodes.iter_mut().for_each(RunningNode::measure);
        }
        let dirty_bytes: usize = self.nodes.iter().map(|node| node.usage.dirty_bytes).sum();
        if dirty_bytes > limit / 2 && self.has_input && !self.is_busy() {
            self.flush(self.now)?;
        }
        Ok(())
    }
}

impl RunningNode {
    /// Consumes rows from `position`, and returns the position at which to continue, if any.
    fn push(
        &mut self,
        port: usize,
        rows: &Batch,
        position: usize,
        cx: &mut Context<'_>,
        outputs: &mut dyn Outputs,
    ) -> Result<Option<usize>> {
        self.output.clear();
        let mut rest = None;
        match &mut self.runner {
            Runner::Operator(operator) => {
                let mut input = Input::new(port, rows, position);
                operator.push(&mut input, &mut self.output, cx)?;
                rest = input.remaining();
            }
            Runner::Sender(sender) => sender.push(rows, cx.failures, outputs),
            Runner::Sink(sink) => outputs.write(*sink, rows),
            Runner::Source | Runner::Receiver(..) => {}
        }
        self.counts.input += (rest.unwrap_or(rows.len()) - position) as u64;
        Ok(rest)
    }

    fn flush(&mut self, cx: &mut Context<'_>, outputs: &mut dyn Outputs) -> Result<Progress> {
        self.output.clear();
        match &mut self.runner {
            Runner::Operator(operator) => {
                if operator.flush(&mut self.output, cx)? == Progress::More {
                    return Ok(Progress::More);
                }
                for state in operator.states() {
                    state.write_back(cx.storage)?;
                }
                for &column in &self.watermark_columns {
                    let watermark = &mut self.watermarks[column];
                    *watermark = operator.watermark(column, cx).max(*watermark);
                }
            }
            Runner::Receiver(_, receiver) => receiver.flush(&mut self.watermarks, cx.storage)?,
            Runner::Sender(sender) => sender.flush(cx, outputs),
            Runner::Source | Runner::Sink(_) => {}
        }
        Ok(Progress::Done)
    }

    fn measure(&mut self) {
        let Runner::Operator(operator) = &mut self.runner else { return };
        let buffered = operator.buffered_bytes();
        let buffers = Usage { bytes: buffered, dirty_bytes: buffered };
        self.usage = operator.states().iter().fold(buffers, |sum, state| sum + state.usage());
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        match &mut self.runner {
            Runner::Operator(operator) => operator.states(),
            _ => Vec::new(),
        }
    }
}

/// Returns the index, the receiver and the output of the node that reads an exchange.
fn find_receiver(
    nodes: &mut [RunningNode],
    exchange: ExchangeId,
) -> Result<(usize, &mut Receiver, &mut Batch)> {
    let found = nodes.iter_mut().enumerate().find_map(|(index, node)| match &mut node.runner {
        Runner::Receiver(id, receiver) if *id == exchange => {
            Some((index, receiver, &mut node.output))
        }
        _ => None,
    });
    found.ok_or_else(|| Error::internal("the task does not read this exchange"))
}
