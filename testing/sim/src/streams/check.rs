//! Final checks, run once all input is committed. Each task is restored from its changelogs and
//! compared with a fault-free task given the same input in the same order. Results are compared
//! with a simple reference implementation.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use protocol::{Str, TopicPartition};
use streams::simulation::{Queues, rows};
use streams::{Input, MemoryStores, ORIGIN_HEADER, Output, Row, Task, Value};

use super::apps::{Counts, Results, text};
use super::setup::Shared;
use super::worker::{Ended, Worker};
use crate::cluster::{APP_PARTITIONS, partition_of};

/// A result's last header, which names the task that produced it.
pub(super) const TASK_HEADER: &str = "sim.task";

/// Committed records by partition.
type Logs = BTreeMap<TopicPartition, Vec<Input>>;

fn require(holds: bool, task: &Task, what: &str) -> Result<(), Ended> {
    if holds { Ok(()) } else { Err(Ended::Broken(format!("task {}: {what}", task.id()))) }
}

impl Worker {
    pub(super) async fn check(&self) -> Result<(), Ended> {
        let Shared { brokers, setup, .. } = &*self.shared;
        let of =
            |topic: Str| (0..APP_PARTITIONS).map(move |p| TopicPartition::new(topic.clone(), p));
        let ids: Vec<_> = setup.topics().into_iter().flat_map(of).collect();
        let read = try_join_all(ids.iter().map(|id| brokers.read_to_end(id, 0, false))).await?;
        let logs: Logs = ids.into_iter().zip(read.into_iter().map(|read| read.records)).collect();
        self.shared.check_results(&logs)?;
        let mut last_counts = Counts::new();
        for id in setup.task_ids() {
            let mut task = self.open(id).await?;
            let no_repair = async |_| Ok::<_, Ended>(Vec::new());
            let faultless =
                self.shared.opening(id, &MemoryStores::new())?.finish(no_repair).await?;
            self.shared.check_task(&mut task, faultless, &logs)?;
            if id.subtopology + 1 == setup.topology.subtopologies().len() {
                last_counts.extend(open_rows(&mut task, None)?.iter().flatten().filter_map(count));
            }
        }
        match setup.app.last_counts(|topic| read_topic(&logs, topic)) {
            Some(due) if due != last_counts => {
                Err(Ended::Broken(format!("the counts are {last_counts:?} in place of {due:?}")))
            }
            _ => Ok(()),
        }
    }
}

impl Shared {
    fn check_results(&self, logs: &Logs) -> Result<(), Ended> {
        let read = |topic: &str| read_topic(logs, topic);
        let Some((topic, mut expected)) = self.setup.app.results(read) else { return Ok(()) };
        let mut found: Results =
            read(topic).iter().map(|of| (text(&of.key), text(&of.value))).collect();
        found.sort();
        expected.sort();
        if !self.setup.has_transactions() {
            found.dedup();
        }
        let at = found.iter().zip(&expected).take_while(|(found, due)| found == due).count();
        match (found.get(at), expected.get(at)) {
            (None, None) => Ok(()),
            (found, due) => {
                Err(Ended::Broken(format!("{topic} has {found:?} in place of {due:?}")))
            }
        }
    }

    /// Returns the task's input in the order it was applied to the state.
    fn order<'a>(&self, task: &mut Task, logs: &'a Logs) -> Result<Vec<&'a Input>, Ended> {
        let inputs = self.setup.inputs(task.id());
        let all = inputs.iter().flat_map(|id| &logs[id]);
        // Release 0.1 keeps neither the mark nor stream time.
        if !task.has_state() || self.setup.is_mixed {
            return Ok(all.collect());
        }
        let order = self.history.borrow().take(task);
        for id in &inputs {
            let taken = order.iter().filter(|(topic, _)| *topic == id.topic).map(|(_, at)| *at);
            let is_once = taken.eq(logs[id].iter().map(|record| record.offset));
            require(is_once, task, "an input record does not count once")?;
        }
        let records: BTreeMap<_, _> = all.map(|of| ((of.topic.clone(), of.offset), of)).collect();
        Ok(order.iter().map(|place| records[place]).collect())
    }

    fn check_task(&self, task: &mut Task, mut faultless: Task, logs: &Logs) -> Result<(), Ended> {
        let order = self.order(task, logs)?;
        let mut queues = Queues::new(self.setup.inputs(task.id()), -1);
        let (mut expected, mut failures) = (Vec::new(), Vec::new());
        for input in &order {
            let id = TopicPartition::new(input.topic.clone(), input.partition);
            queues.extend(&faultless, &id, vec![(*input).clone()]);
            queues.process_next(&mut faultless, &mut expected, &mut failures)?;
        }
        require(failures.is_empty(), task, "a record fails")?;
        let duplicates = faultless.counters().duplicates;
        self.report.borrow_mut().duplicates += duplicates;
        require(
            duplicates == repeated(&order),
            task,
            "other records than repeated ones are left out",
        )?;
        let is_same_time = task.stream_time_ms() == faultless.stream_time_ms();
        let keeps_time = task.has_state() && !self.setup.is_mixed;
        require(is_same_time || !keeps_time, task, "stream time differs")?;
        let now_ms = faultless.stream_time_ms();
        let is_same_state = open_rows(task, now_ms)? == open_rows(&mut faultless, now_ms)?;
        require(is_same_state, task, "the state differs")?;
        self.check_written(task, &expected, logs)
    }

    fn check_written(&self, task: &Task, expected: &[Output], logs: &Logs) -> Result<(), Ended> {
        let header = (TASK_HEADER.into(), Some(task.id().to_string().into()));
        for (id, log) in logs {
            let own = log.iter().filter(|record| record.headers.last() == Some(&header));
            let own: Vec<_> = own.map(|of| (of.timestamp_ms, &of.key, &of.value)).collect();
            let due = expected.iter().filter(|result| partition_of(result) == *id);
            let mut due = due.map(|of| (of.timestamp_ms, &of.key, &of.value));
            match self.setup.has_transactions() {
                true => require(due.eq(own), task, "the results differ")?,
                false => require(due.all(|of| own.contains(&of)), task, "a result is missing")?,
            }
        }
        Ok(())
    }
}

fn read_topic(logs: &Logs, topic: &str) -> Vec<Input> {
    logs.values().flatten().filter(|record| record.topic == *topic).cloned().collect()
}

fn count(row: &Row) -> Option<(String, i64)> {
    match (&row.key, &row.value) {
        (Value::String(key), &Value::Int(count)) if count != 0 => Some((key.to_string(), count)),
        _ => None,
    }
}

/// Excludes closed windows, whose removal time depends on when the task started.
fn open_rows(task: &mut Task, now_ms: Option<i64>) -> Result<Vec<Vec<Row>>, Ended> {
    let mut stores = rows(task).map_err(|error| Ended::Broken(error.to_string()))?;
    for rows in &mut stores {
        rows.retain(|row| row.window.is_none_or(|window| Some(window.end_ms) > now_ms));
    }
    Ok(stores)
}

/// Counts records with the same origin as an earlier record in their topic.
fn repeated(records: &[&Input]) -> u64 {
    let origins = records.iter().filter_map(|record| {
        let (_, origin) = record.headers.iter().find(|(name, _)| *name == ORIGIN_HEADER)?;
        Some((&record.topic, origin))
    });
    let mut seen = BTreeSet::new();
    origins.filter(|origin| !seen.insert(*origin)).count() as u64
}
