//! The test driver: runs a topology without a broker, record by record (Kafka's
//! `TopologyTestDriver`).
//!
//! Topics have one partition; a record is processed to the end, through all subtopologies, before
//! the next.

use crate::lookup::{Declared, Responses};
use crate::store::{GlobalStores, MemoryStores, StateEngine, StoreError};
use crate::task::{Restoring, Task, TaskParts, changelog_output, store_specs};
use crate::topology::{KeyedInput, TaskId, Topic, Topology};
use crate::{Failure, Input, Output, ProcessError, Serde, SerdeError, Value};
use bytes::Bytes;
use parking_lot::Mutex;
use protocol::{Str, Uuid};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// Maximum records derived from one piped record. Guards against cycles through topics.
const MAX_STEPS: usize = 1_000_000;

/// A fatal test driver error.
#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Serde(#[from] SerdeError),
    #[error(transparent)]
    Process(#[from] ProcessError),
    #[error("the topology does not read the topic `{0}`")]
    UnknownTopic(String),
    #[error("the topology has no store `{0}`")]
    UnknownStore(String),
    #[error("one record led to more than {MAX_STEPS} others")]
    Endless,
}

/// Runs a topology in this thread.
///
/// # Examples
///
/// ```
/// use streams::{Serde, StreamsBuilder, TestDriver, Value};
///
/// let builder = StreamsBuilder::new();
/// builder
///     .stream::<Option<String>, String>("lines")
///     .flat_map_values(|line: String| line.split(' ').map(str::to_owned).collect::<Vec<_>>())
///     .group_by("by-word", |_key, word: String| (word.clone(), word))
///     .count("counts")
///     .to_stream()
///     .to("word-counts");
///
/// let mut driver = TestDriver::new(builder.build()?)?;
/// for line in ["hello world", "hello"] {
///     driver.pipe("lines", (Serde::String, Value::Null), (Serde::String, line.into()), 0)?;
/// }
///
/// // The output has every update of the table.
/// let count = |word: &str, count: i64| (Value::from(word), Value::from(count));
/// assert_eq!(
///     driver.read("word-counts", Serde::String, Serde::Long)?,
///     [count("hello", 1), count("world", 1), count("hello", 2)],
/// );
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct TestDriver {
    topology: Arc<Topology>,
    application_id: Str,
    engine: MemoryStores,
    globals: GlobalStores,
    topic_ids: Arc<BTreeMap<Str, Uuid>>,
    /// Reading a store requires exclusive access to its task.
    tasks: Vec<Mutex<Task>>,
    wall_clock_ms: i64,
    /// Everything that was written, by topic; internal topics too.
    topics: BTreeMap<Str, Vec<Output>>,
    /// Number of records that [`TestDriver::read`] has returned, by topic.
    read: BTreeMap<Str, usize>,
    offsets: BTreeMap<Str, i64>,
    failures: Vec<Failure>,
    /// The topics whose keys a worker would make canonical by rerouting them.
    keyed_inputs: Vec<KeyedInput>,
}

impl TestDriver {
    pub fn new(topology: Topology) -> Result<TestDriver, DriverError> {
        let application_id = Str::from_static("test");
        let mut names = topology.input_topics(&application_id);
        names.extend(topology.internal_topics(&application_id).into_iter().map(|t| t.name));
        names.extend(topology.source_topics());
        let topic_ids = names
            .into_iter()
            .zip(1_u128..)
            .map(|(name, i)| (name, Uuid((i << 64 | i).to_be_bytes())))
            .collect();
        let groups = topology.key_groups(&application_id, &BTreeMap::new());
        let mut driver = TestDriver {
            keyed_inputs: groups.into_iter().flat_map(|group| group.inputs).collect(),
            topology: Arc::new(topology),
            application_id,
            engine: MemoryStores::new(),
            globals: GlobalStores::default(),
            topic_ids: Arc::new(topic_ids),
            tasks: Vec::new(),
            wall_clock_ms: 0,
            topics: BTreeMap::new(),
            read: BTreeMap::new(),
            offsets: BTreeMap::new(),
            failures: Vec::new(),
        };
        driver.open_tasks()?;
        driver.advance_wall_clock(0)?;
        Ok(driver)
    }

    fn open_tasks(&mut self) -> Result<(), DriverError> {
        self.globals =
            GlobalStores::open(&self.engine, &self.topology.globals.tables, &self.topic_ids)?;
        for subtopology in 0..self.topology.subtopologies.len() {
            let specs = store_specs(&self.topology, subtopology);
            let names: Vec<&str> = specs.iter().map(|spec| spec.name.as_str()).collect();
            let restoring = Restoring::open(TaskParts {
                id: TaskId { subtopology, partition: 0 },
                topology: &self.topology,
                application_id: &self.application_id,
                topic_ids: self.topic_ids.clone(),
                engine: self.engine.open(&names, 0)?,
                incarnation: 1,
            })?;
            let (mut task, commit) = restoring.finish()?.begin();
            task.finish_commit(commit, &vec![None; names.len()]).map_err(StoreError::from)?;
            task.configure_event_time(&self.topology, &self.application_id, &BTreeMap::new());
            let partitions = BTreeMap::new();
            task.open_batches(
                &self.topology,
                &self.application_id,
                &partitions,
                self.wall_clock_ms,
            );
            task.connect_globals(&self.topology, &self.globals);
            self.tasks.push(Mutex::new(task));
        }
        Ok(())
    }

    /// Sets the responses of lookup steps.
    pub(crate) fn declare_responses(&mut self, declared: &[Declared]) {
        if self.topology.lookups.steps.is_empty() {
            return;
        }
        for task in &mut self.tasks {
            task.get_mut().set_responses(Responses::for_test(declared.to_vec()));
        }
    }

    /// Writes a record to `topic` and processes it to completion.
    pub fn pipe(
        &mut self,
        topic: &str,
        (key_serde, key): (Serde, Value),
        (value_serde, value): (Serde, Value),
        timestamp_ms: i64,
    ) -> Result<(), DriverError> {
        let key = key_serde.write(&key)?;
        let value = value_serde.write(&value)?;
        self.pipe_bytes(topic, key, value, timestamp_ms)
    }

    /// [`TestDriver::pipe`] with bytes that may be of the wrong type.
    pub fn pipe_bytes(
        &mut self,
        topic: &str,
        key: Option<Bytes>,
        value: Option<Bytes>,
        timestamp_ms: i64,
    ) -> Result<(), DriverError> {
        let is_global = self.topology.globals.tables.iter().any(|table| table.topic == *topic);
        if !is_global && !self.topology.input_topics(&self.application_id).contains(topic) {
            return Err(DriverError::UnknownTopic(topic.to_owned()));
        }
        let first = Input { topic: Str::copy(topic), timestamp_ms, key, value, ..Input::default() };
        self.process_all(VecDeque::from([first]))
    }

    /// Advances the wall clock, which starts at 0, by `by_ms` and fires due timers.
    pub fn advance_wall_clock(&mut self, by_ms: i64) -> Result<(), DriverError> {
        self.wall_clock_ms = self.wall_clock_ms.saturating_add(by_ms);
        let mut out = Vec::new();
        let mut queue = VecDeque::new();
        for task in &mut self.tasks {
            let task = task.get_mut();
            task.advance_wall_clock(self.wall_clock_ms, &mut out, &mut self.failures)?;
            while task.next_results(&mut out, &mut self.failures)?.is_some() {}
            // The first round notes the stream times that the piped records have left.
            for elapsed_ms in [0, by_ms.max(0)] {
                task.advance_idle_steps(elapsed_ms, &mut out, &mut self.failures)?;
                while task.next_results(&mut out, &mut self.failures)?.is_some() {}
            }
        }
        self.check_stopped()?;
        self.write(out, &mut queue);
        self.process_all(queue)
    }

    /// Fails if an error handler has requested a stop.
    fn check_stopped(&mut self) -> Result<(), ProcessError> {
        match self.tasks.iter_mut().find_map(|task| task.get_mut().stopped_by()) {
            Some(failure) => Err(ProcessError::Record(failure.to_string())),
            None => Ok(()),
        }
    }

    fn process_all(&mut self, mut queue: VecDeque<Input>) -> Result<(), DriverError> {
        for _ in 0..MAX_STEPS {
            let Some(mut input) = queue.pop_front() else {
                if self.flush_next_batch_processor(&mut queue)? {
                    continue;
                }
                return self.commit();
            };
            let next = self.offsets.entry(input.topic.clone()).or_default();
            input.offset = *next;
            *next += 1;
            if let Some(keyed) = self.keyed_inputs.iter().find(|keyed| keyed.topic == input.topic) {
                input.key = input.key.map(|key| keyed.encoding.canonical(&key));
            }
            self.globals.apply(std::slice::from_ref(&input))?;
            let mut out = Vec::new();
            for (task, part) in self.tasks.iter_mut().zip(&self.topology.subtopologies) {
                if part.sources.iter().any(|t| t.full_name(&self.application_id) == input.topic) {
                    let task = task.get_mut();
                    if self.topology.batch_graph.is_some() {
                        task.begin_batch(vec![input.clone()]);
                        finish_work(task, self.wall_clock_ms, &mut out, &mut self.failures)?;
                        continue;
                    }
                    task.process(&input, &mut out, &mut self.failures)?;
                    while task.next_results(&mut out, &mut self.failures)?.is_some() {}
                }
            }
            self.check_stopped()?;
            self.write(out, &mut queue);
        }
        Err(DriverError::Endless)
    }

    /// Flushes one batch processor, and returns whether any needed it. Upstream processors go
    /// first, so that outputs have only the net change of a piped record.
    fn flush_next_batch_processor(
        &mut self,
        queue: &mut VecDeque<Input>,
    ) -> Result<bool, DriverError> {
        if self.topology.batch_graph.is_none() {
            return Ok(false);
        }
        let mut order: Vec<usize> = (0..self.tasks.len()).collect();
        order.sort_by_cached_key(|part| self.topology.upstream(*part, Topic::is_repartition).len());
        for subtopology in order {
            let task = self.tasks[subtopology].get_mut();
            if task.begin_flush(self.wall_clock_ms) {
                let mut out = Vec::new();
                finish_work(task, self.wall_clock_ms, &mut out, &mut self.failures)?;
                self.check_stopped()?;
                self.write(out, queue);
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Appends records to their topics, and to `queue` those that the topology reads.
    fn write(&mut self, out: Vec<Output>, queue: &mut VecDeque<Input>) {
        for output in out {
            if self.topic_ids.contains_key(&output.topic) {
                let Output { topic, timestamp_ms, key, value, headers, .. } = output.clone();
                queue.push_back(Input {
                    topic,
                    timestamp_ms,
                    key,
                    value,
                    headers,
                    ..Input::default()
                });
            }
            self.topics.entry(output.topic.clone()).or_default().push(output);
        }
    }

    fn commit(&mut self) -> Result<(), DriverError> {
        for (subtopology, task) in self.tasks.iter_mut().map(Mutex::get_mut).enumerate() {
            let mut commit = task.begin_commit_of_rows();
            let specs = store_specs(&self.topology, subtopology);
            let mut ends = vec![None; specs.len()];
            for record in std::mem::take(&mut commit.changelog) {
                let store = record.store;
                let Some(output) = changelog_output(record, &specs, &self.application_id, 0) else {
                    continue;
                };
                let log = self.topics.entry(output.topic.clone()).or_default();
                log.push(output);
                if let Some(end) = ends.get_mut(store) {
                    *end = i64::try_from(log.len()).ok();
                }
            }
            task.finish_commit(commit, &ends).map_err(StoreError::from)?;
        }
        Ok(())
    }

    /// Returns the records written to `topic` since the last call.
    pub fn read(
        &mut self,
        topic: &str,
        key: Serde,
        value: Serde,
    ) -> Result<Vec<(Value, Value)>, DriverError> {
        let written = self.topics.get(topic).map_or(&[][..], Vec::as_slice);
        let seen = self.read.entry(Str::copy(topic)).or_default();
        let mut records = Vec::new();
        for output in written.iter().skip(*seen) {
            records.push((key.read(output.key.as_ref())?, value.read(output.value.as_ref())?));
        }
        *seen = written.len();
        Ok(records)
    }

    /// Returns all raw records written to `topic`.
    pub fn written(&self, topic: &str) -> &[Output] {
        self.topics.get(topic).map_or(&[], Vec::as_slice)
    }

    /// Returns up to `limit` rows of a store in key byte order. Keys of a window store are
    /// windowed.
    pub fn rows(&self, store: &str, limit: usize) -> Result<Vec<(Value, Value)>, DriverError> {
        let rows = self.tasks.iter().find_map(|task| task.lock().rows(store, limit));
        let rows = rows.ok_or_else(|| DriverError::UnknownStore(store.to_owned()))??;
        let pair = |row: crate::Row| match row.window {
            Some(window) => (window.with_key(row.key), row.value),
            None => (row.key, row.value),
        };
        Ok(rows.into_iter().map(pair).collect())
    }

    /// Replaces the tasks by new ones that have only the committed state, as after a crash.
    pub fn restart(&mut self) -> Result<(), DriverError> {
        self.tasks.clear();
        self.open_tasks()?;
        self.advance_wall_clock(0)
    }

    /// Restarts with an edited topology that has the same topics.
    #[cfg(test)]
    pub(crate) fn restart_with(&mut self, edited: Topology) -> Result<(), DriverError> {
        self.topology = Arc::new(edited);
        self.restart()
    }

    /// Emits the results that wait for stream time, as at the end of a bounded input.
    #[cfg(test)]
    pub(crate) fn flush(&mut self) -> Result<(), DriverError> {
        let mut out = Vec::new();
        let mut queue = VecDeque::new();
        for task in self.tasks.iter_mut().map(Mutex::get_mut) {
            while !task.is_flushed() {
                task.flush(&mut out, &mut self.failures)?;
            }
        }
        self.write(out, &mut queue);
        self.process_all(queue)
    }

    /// Returns the task of a subtopology.
    #[cfg(test)]
    pub(crate) fn task_mut(&mut self, subtopology: usize) -> &mut Task {
        self.tasks[subtopology].get_mut()
    }

    /// Returns the number of records dropped for being late or having no key.
    pub fn dropped_records(&self) -> u64 {
        self.tasks.iter().map(|task| task.lock().counters().dropped).sum()
    }

    /// Returns the number of late records since the last call or restart.
    #[cfg(test)]
    pub(crate) fn take_late_records(&mut self) -> u64 {
        self.tasks.iter_mut().map(|task| task.get_mut().take_record_counts().late).sum()
    }

    /// Returns the drops of each step since the last call or restart.
    #[cfg(test)]
    pub(crate) fn take_drops(&mut self) -> Vec<(String, crate::DropReason, u64)> {
        let drops = self.tasks.iter_mut().flat_map(|task| task.get_mut().take_drops());
        drops.map(|(step, reason, count)| (step.to_string(), reason, count)).collect()
    }

    /// Returns the data problems since the last call or restart.
    #[cfg(test)]
    pub(crate) fn take_problems(&mut self) -> Vec<crate::DataProblem> {
        let mut problems = Vec::new();
        for task in self.tasks.iter_mut().map(Mutex::get_mut) {
            let outlier = task.take_outlier();
            problems.extend(task.take_problems(outlier.as_ref(), 0));
        }
        problems
    }

    /// Returns the sum of all joins' counts since the last call or restart.
    #[cfg(test)]
    pub(crate) fn take_join_counts(&mut self) -> crate::JoinCounts {
        let mut sum = crate::JoinCounts::default();
        for task in &mut self.tasks {
            task.get_mut().take_join_counts().for_each(|(_, counts)| sum += counts);
        }
        sum
    }

    /// Returns the records that failed since the last call.
    pub fn take_failures(&mut self) -> Vec<Failure> {
        std::mem::take(&mut self.failures)
    }

    pub fn topology(&self) -> &Topology {
        &self.topology
    }
}

/// Completes the batch or the flush of a task's batch processor.
fn finish_work(
    task: &mut Task,
    now_ms: i64,
    out: &mut Vec<Output>,
    failures: &mut Vec<Failure>,
) -> Result<(), StoreError> {
    while let Some(chunk) = task.next_chunk(now_ms, failures)? {
        out.extend(chunk.outputs);
    }
    Ok(())
}
