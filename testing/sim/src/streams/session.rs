//! Fetches and processes input for a worker's tasks during one group generation.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use protocol::TopicPartition;
use streams::simulation::Queues;
use streams::topology::TaskId;
use streams::{ORIGIN_HEADER, Output, Task};

use super::check::TASK_HEADER;
use super::setup::Shared;
use super::worker::{Ended, Worker};
use super::{Bug, Stage};
use crate::cluster::{Fetched, Membership, Writer};

/// Exclusive upper bound on the records that a task processes per round.
const ROUND_RECORDS: u64 = 10;
const IDLE_MS: u64 = 80;

pub(super) type Offsets = BTreeMap<TopicPartition, i64>;

pub(super) struct Session<'a> {
    pub(super) worker: &'a Worker,
    pub(super) member: &'a Membership,
    /// Transactional if the app uses transactions.
    pub(super) writer: Writer,
    pub(super) plain: Writer,
    pub(super) tasks: BTreeMap<TaskId, Task>,
    pub(super) queues: BTreeMap<TaskId, Queues>,
    pub(super) fetched: Offsets,
    /// The group's last known committed offsets.
    pub(super) committed: Offsets,
    unsent: Vec<Output>,
}

impl<'a> Session<'a> {
    pub(super) async fn open(
        worker: &'a Worker,
        (member, writer): (&'a Membership, Writer),
        ids: Vec<TaskId>,
    ) -> Result<Session<'a>, Ended> {
        let Shared { brokers, setup, .. } = &*worker.shared;
        let tasks = try_join_all(ids.iter().map(|id| worker.open(*id))).await?;
        let (mut fetched, mut committed) = (Offsets::new(), Offsets::new());
        for task in &tasks {
            for input in setup.inputs(task.id()) {
                let next = match task.position(&input.topic, input.partition) {
                    Some(next) => next,
                    None => {
                        *committed.entry(input.clone()).or_insert(brokers.committed(&input).await?)
                    }
                };
                fetched.insert(input, next);
            }
        }
        let queues = |id: TaskId| (id, Queues::new(setup.inputs(id), setup.max_idle_ms));
        Ok(Session {
            worker,
            member,
            writer,
            plain: Writer::plain(brokers),
            tasks: tasks.into_iter().map(|task| (task.id(), task)).collect(),
            queues: ids.into_iter().map(queues).collect(),
            fetched,
            committed,
            unsent: Vec::new(),
        })
    }

    pub(super) async fn round(&mut self) -> Result<(), Ended> {
        let shared = &*self.worker.shared;
        let fetches = self.fetched.iter().map(|(id, next)| shared.brokers.fetch(id, *next, false));
        let fetched = self.worker.stage(Stage::Fetch, try_join_all(fetches)).await?;
        if !self.process(self.fetched.keys().cloned().zip(fetched).collect())? {
            shared.brokers.sleep(IDLE_MS).await;
        }
        match shared.draw(0..4) {
            0 => Ok(()),
            1 => self.send_results().await,
            _ => self.commit().await,
        }
    }

    /// Processes some records, and leaves others in the queues. Returns whether there were any.
    fn process(&mut self, mut fetched: BTreeMap<TopicPartition, Fetched>) -> Result<bool, Ended> {
        let (shared, mut any) = (&*self.worker.shared, false);
        for (task, queues) in self.tasks.values_mut().zip(self.queues.values_mut()) {
            for id in shared.setup.inputs(task.id()) {
                let Some(Fetched { records, next, .. }) = fetched.get_mut(&id) else { continue };
                for record in records.iter_mut().filter(|_| shared.setup.has(Bug::OriginsIgnored)) {
                    record.headers.retain(|(name, _)| *name != ORIGIN_HEADER);
                }
                queues.extend(task, &id, std::mem::take(records));
                self.fetched.insert(id, *next);
            }
            queues.set_lags(|id| fetched.get(id).map(|of| (of.stable - of.next).max(0)));
            let mut out = Vec::new();
            for _ in 0..shared.draw(0..ROUND_RECORDS) {
                let Some(input) = queues.process_next(task, &mut out, &mut Vec::new())? else {
                    break;
                };
                shared.history.borrow_mut().add(task, input);
                any = true;
            }
            for mut result in out {
                result.headers.push((TASK_HEADER.into(), Some(task.id().to_string().into())));
                self.unsent.push(result);
            }
        }
        Ok(any)
    }

    pub(super) async fn send_results(&mut self) -> Result<(), Ended> {
        let is_outside = self.worker.shared.setup.has(Bug::ResultsOutside);
        let writer = if is_outside { &mut self.plain } else { &mut self.writer };
        self.worker.write(Stage::Results, writer, std::mem::take(&mut self.unsent)).await.map(drop)
    }
}
