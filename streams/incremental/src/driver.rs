//! Runs all tasks of a dataflow in memory, for tests.
//!
//! The driver behaves as the runtime does with transactions: a task's output becomes visible when it
//! commits, and a restart returns it to its last commit. A seed decides the order of the tasks, the
//! sizes of batches, and when tasks commit and restart.

use std::collections::{BTreeMap, VecDeque};
use std::mem;
use std::sync::Arc;

use sql_types::{Datum, Error, Result, Timestamp};

use crate::{
    Batch, Dataflow, ExchangeId, Failure, FragmentId, Instance, Limits, MemoryStorage, NodeId,
    Outputs, Parallelism, Progress, SinkId, SourceId, StoreId, Task,
};

/// With a seed, a task commits after one in this many steps.
const COMMIT_ONE_IN: u32 = 3;

/// A row and its weight.
type Change = (Vec<Datum>, i64);

#[derive(Clone, Copy, Debug)]
pub struct DriverOptions {
    /// The number of partitions of each source, and of tasks of each partitioned fragment.
    pub partitions: u32,
    /// Without a seed, each task in turn processes all of its input and commits.
    pub seed: Option<u64>,
    /// The limit on the rows of a source's batch.
    pub batch_rows: usize,
    /// With a seed, a task restarts after one in this many steps. Values below 2 mean never.
    pub restart_one_in: u32,
    pub limits: Limits,
    /// The wall clock at the start.
    pub now: Timestamp,
}

impl Default for DriverOptions {
    fn default() -> Self {
        Self {
            partitions: 1,
            seed: None,
            batch_rows: 512,
            restart_one_in: 0,
            limits: Limits::default(),
            now: Timestamp(0),
        }
    }
}

/// A failure, and the node that reported it.
#[derive(Clone, Debug, PartialEq)]
pub struct Rejection {
    pub node: NodeId,
    pub failure: Failure,
}

#[derive(Debug)]
pub struct Driver {
    dataflow: Arc<Dataflow>,
    options: DriverOptions,
    random: Option<fastrand::Rng>,
    task_counts: Vec<u32>,
    tasks: BTreeMap<Task, RunningTask>,
    sinks: Vec<SinkContents>,
    rejections: Vec<Rejection>,
}

#[derive(Debug)]
struct RunningTask {
    instance: Instance,
    storage: MemoryStorage,
    /// The storage as of the last commit. It is kept only if tasks can restart.
    committed: MemoryStorage,
    rows: Queue<Change>,
    records: BTreeMap<ExchangeId, Queue<Vec<u8>>>,
    output: Transaction,
    needs_commit: bool,
}

/// The uncommitted part of an input partition.
#[derive(Debug, Default)]
struct Queue<T> {
    items: VecDeque<T>,
    /// The number of items that the task has read.
    position: usize,
}

impl<T> Queue<T> {
    fn has_unread(&self) -> bool {
        self.position < self.items.len()
    }

    fn next(&mut self) -> Option<&T> {
        let item = self.items.get(self.position)?;
        self.position += 1;
        Some(item)
    }

    fn commit(&mut self) {
        self.items.drain(..mem::take(&mut self.position));
    }
}

#[derive(Debug, Default)]
struct Transaction {
    records: Vec<(ExchangeId, u32, Vec<u8>)>,
    changes: Vec<(SinkId, Change)>,
    rejections: Vec<Rejection>,
}

impl Outputs for Transaction {
    fn send(&mut self, exchange: ExchangeId, partition: u32, record: &[u8]) {
        self.records.push((exchange, partition, record.to_vec()));
    }

    fn write(&mut self, sink: SinkId, rows: &Batch) {
        self.changes.extend(rows.rows().map(|row| (sink, (row.values.to_vec(), row.weight))));
    }

    fn fail(&mut self, node: NodeId, failure: Failure) {
        self.rejections.push(Rejection { node, failure });
    }
}

#[derive(Debug, Default)]
struct SinkContents {
    changes: Vec<Change>,
    /// The number of changes that [`Driver::take_changes`] has returned.
    taken: usize,
}

impl Driver {
    pub fn new(dataflow: Arc<Dataflow>, options: DriverOptions) -> Result<Self> {
        let count = |parallelism| match parallelism {
            Parallelism::Single => 1,
            Parallelism::Source(_) | Parallelism::Partitioned => options.partitions.max(1),
        };
        let task_counts: Vec<_> =
            dataflow.fragments.iter().map(|fragment| count(fragment.parallelism)).collect();
        let mut tasks = BTreeMap::new();
        for (fragment, count) in task_counts.iter().enumerate() {
            for partition in 0..*count {
                let task = Task { fragment: FragmentId(fragment), partition };
                let instance =
                    Instance::new(&dataflow, task, &task_counts, options.limits, options.now)?;
                let running = RunningTask {
                    instance,
                    storage: MemoryStorage::default(),
                    committed: MemoryStorage::default(),
                    rows: Queue::default(),
                    records: BTreeMap::new(),
                    output: Transaction::default(),
                    needs_commit: true,
                };
                tasks.insert(task, running);
            }
        }
        Ok(Self {
            sinks: dataflow.sinks.iter().map(|_| SinkContents::default()).collect(),
            random: options.seed.map(fastrand::Rng::with_seed),
            rejections: Vec::new(),
            dataflow,
            options,
            task_counts,
            tasks,
        })
    }

    pub fn dataflow(&self) -> &Dataflow {
        &self.dataflow
    }

    /// Returns the source with this name, if a view reads it.
    pub fn source(&self, name: &str) -> Option<SourceId> {
        self.dataflow.sources.iter().position(|source| source.relation.name == name).map(SourceId)
    }

    /// Returns the first sink that has this name, or whose view has it.
    pub fn sink(&self, name: &str) -> Option<SinkId> {
        let mut sinks = self.dataflow.sinks.iter().map(|sink| &sink.definition);
        sinks.position(|sink| sink.name == name || sink.view.name == name).map(SinkId)
    }

    /// Appends a row to a partition of a [`Source`](crate::Source), modulo their number. `row` has
    /// all columns of the relation. Those that are generated or missing at its end are ignored.
    pub fn append(&mut self, source: SourceId, partition: u32, row: &[Datum], weight: i64) {
        let source = &self.dataflow.sources[source.0];
        let value = |column: &usize| row.get(*column).cloned().unwrap_or_default();
        let values = source.columns.iter().map(value).collect();
        let partition = partition % self.task_counts[source.fragment.0];
        if let Some(task) = self.tasks.get_mut(&Task { fragment: source.fragment, partition }) {
            task.rows.items.push_back((values, weight));
        }
    }

    /// Sets the wall clock. Its effects appear in the next [`Self::run`].
    pub fn set_clock(&mut self, now: Timestamp) {
        self.options.now = now;
    }

    /// Processes all input, and then raises the watermark of every source partition to `time`.
    pub fn advance_watermarks(&mut self, time: Timestamp) -> Result<()> {
        self.run()?;
        for source in self.dataflow.sources.clone() {
            for partition in 0..self.task_counts[source.fragment.0] {
                let task = Task { fragment: source.fragment, partition };
                self.task(task)?.instance.advance_watermark(time);
                self.commit(task)?;
            }
        }
        self.run()
    }

    /// Runs until all tasks have processed and committed their input.
    pub fn run(&mut self) -> Result<()> {
        while self.step()? {}
        Ok(())
    }

    /// Lets one task do some work. Returns false if none has any.
    pub fn step(&mut self) -> Result<bool> {
        let now = self.options.now;
        let ready = self.tasks.iter().filter(|(_, running)| running.has_work(now));
        let ready: Vec<Task> = ready.map(|(task, _)| *task).collect();
        if ready.is_empty() {
            return Ok(false);
        }
        let task = ready[self.choose(ready.len())];
        let has_more = self.read(task)?;
        let restart_one_in = self.options.restart_one_in;
        let (restarts, commits) = match &mut self.random {
            Some(random) => (
                restart_one_in > 1 && random.u32(..restart_one_in) == 0,
                random.u32(..COMMIT_ONE_IN) == 0,
            ),
            None => (false, !has_more),
        };
        if restarts {
            self.restart(task)?;
        } else if commits {
            self.commit(task)?;
        }
        Ok(true)
    }

    /// Returns the rows that a sink has written since the last call. See [`Sink`](crate::Sink).
    pub fn take_changes(&mut self, sink: SinkId) -> Vec<(Vec<Datum>, i64)> {
        let contents = &mut self.sinks[sink.0];
        let start = mem::replace(&mut contents.taken, contents.changes.len());
        contents.changes[start..].to_vec()
    }

    /// Returns the view's rows as a reader of the sink's topic sees them, in ascending order.
    pub fn rows(&self, sink: SinkId) -> Vec<Vec<Datum>> {
        let changes = &self.sinks[sink.0].changes;
        let sink = &self.dataflow.sinks[sink.0];
        let mut rows = Vec::new();
        let upsert_key = if sink.is_append_only { None } else { sink.key.as_ref() };
        let mut latest = indexmap::IndexMap::<Vec<&Datum>, &Vec<Datum>>::new();
        for (row, weight) in changes {
            let Some(key) = upsert_key else {
                rows.extend((0..*weight).map(|_| row));
                continue;
            };
            let key: Vec<_> = key.iter().map(|column| &row[*column]).collect();
            if *weight > 0 {
                latest.insert(key, row);
            } else {
                latest.swap_remove(&key);
            }
        }
        rows.extend(latest.into_values());
        let width = sink.definition.view.columns.len();
        let mut rows: Vec<_> = rows.into_iter().map(|row| row[..width].to_vec()).collect();
        rows.sort_by(|left, right| sql::execute::compare_rows(&[], left, right));
        rows
    }

    /// Returns the failures that were committed since the last call.
    pub fn take_rejections(&mut self) -> Vec<Rejection> {
        mem::take(&mut self.rejections)
    }

    /// Returns the number of keys in a store, over all tasks.
    pub fn stored_keys(&self, store: StoreId) -> usize {
        self.tasks.values().map(|task| task.storage.count(store)).sum()
    }

    fn task(&mut self, task: Task) -> Result<&mut RunningTask> {
        self.tasks.get_mut(&task).ok_or_else(|| Error::internal("the driver lacks a task"))
    }

    /// Returns an index below `count`, which is positive.
    fn choose(&mut self, count: usize) -> usize {
        self.random.as_mut().map_or(0, |random| random.usize(..count))
    }

    /// Processes one batch or record, if there is one. Returns whether there are more.
    fn read(&mut self, task: Task) -> Result<bool> {
        let now = self.options.now;
        let max_rows = self.options.batch_rows.max(1);
        let row_count = max_rows - self.choose(max_rows);
        let queues = self.task(task)?.records.iter().filter(|(_, queue)| queue.has_unread());
        let exchanges: Vec<_> = queues.map(|(exchange, _)| *exchange).collect();
        let exchange = exchanges.get(self.choose(exchanges.len().max(1)));

        let running = self.task(task)?;
        running.finish()?;
        running.instance.set_clock(now);
        running.needs_commit = true;
        if let Some(exchange) = exchange
            && let Some(record) = running.records.get_mut(exchange).and_then(Queue::next)
        {
            running.instance.receive(*exchange, record)?;
        } else if let Some((first, _)) = running.rows.items.front() {
            let mut batch = Batch::new(first.len());
            while batch.len() < row_count
                && let Some((values, weight)) = running.rows.next()
            {
                batch.push_slice(values, *weight);
            }
            running.instance.push(&mut batch)?;
        }
        running.finish()?;
        Ok(running.has_unread())
    }

    fn commit(&mut self, task: Task) -> Result<()> {
        let DriverOptions { now, restart_one_in, .. } = self.options;
        let running = self.task(task)?;
        running.finish()?;
        running.instance.flush(now)?;
        running.finish()?;
        running.needs_commit = false;
        running.rows.commit();
        running.records.values_mut().for_each(Queue::commit);
        if restart_one_in > 1 {
            running.committed = running.storage.clone();
        }
        let Transaction { records, changes, rejections } = mem::take(&mut running.output);
        for (exchange, partition, record) in records {
            let reader = Task { fragment: self.dataflow.exchanges[exchange.0].reader, partition };
            self.task(reader)?.records.entry(exchange).or_default().items.push_back(record);
        }
        for (sink, change) in changes {
            self.sinks[sink.0].changes.push(change);
        }
        self.rejections.extend(rejections);
        Ok(())
    }

    fn restart(&mut self, task: Task) -> Result<()> {
        let DriverOptions { limits, now, .. } = self.options;
        let instance = Instance::new(&self.dataflow, task, &self.task_counts, limits, now)?;
        let running = self.task(task)?;
        running.instance = instance;
        running.storage = running.committed.clone();
        running.output = Transaction::default();
        running.rows.position = 0;
        running.records.values_mut().for_each(|queue| queue.position = 0);
        Ok(())
    }
}

impl RunningTask {
    fn has_unread(&self) -> bool {
        self.rows.has_unread() || self.records.values().any(Queue::has_unread)
    }

    fn has_work(&self, now: Timestamp) -> bool {
        self.needs_commit || self.has_unread() || self.instance.needs_flush(now)
    }

    fn finish(&mut self) -> Result<()> {
        while self.instance.run(&mut self.storage, &mut self.output)? == Progress::More {}
        Ok(())
    }
}
