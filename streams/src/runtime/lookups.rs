//! Holds back each task's records until their lookups have responses. See [`crate::lookup`].

use super::context::WorkerContext;
use super::error::SessionError;
use super::tasks::Tasks;
use crate::lookup::{Client, Responses, Retry, StagedRecord, Usage};
use crate::raw_record::Input;
use crate::task::{InputQueues, Preview, Task};
use std::time::Duration;

/// Age at which a request that is being retried appears in the status.
const REPORT_AFTER: Duration = Duration::from_secs(2);

pub(super) struct Lookups {
    /// One per lookup step.
    clients: Vec<Client>,
    /// One per subtopology.
    previews: Vec<Option<Preview>>,
}

impl Lookups {
    pub(super) fn new(context: &WorkerContext) -> Result<Lookups, SessionError> {
        let WorkerContext { topology, runtime, shared_status, application_id, .. } = context;
        let mut clients = Vec::new();
        for (_, step) in &topology.lookups.steps {
            let backend = step
                .backend(topology.lookups.sql_driver.as_deref(), |name| std::env::var(name).ok())
                .map_err(|source| SessionError::LookupSetup { step: step.name.clone(), source })?;
            let counters = shared_status.register_lookup(&step.name);
            clients.push(Client::new(runtime, backend, step.policy, counters));
        }
        let parts = topology.subtopologies().iter();
        let previews = parts.map(|part| Preview::new(topology, part, application_id));
        Ok(Lookups { clients, previews: previews.collect::<Result<_, _>>()? })
    }

    /// Like [`Task::next_input`], but gives `task` the record's responses, and returns `None` until
    /// they have arrived.
    #[inline]
    pub(super) fn next(
        &mut self,
        context: &WorkerContext,
        task: &mut Task,
        queues: &mut InputQueues,
        now_ms: i64,
    ) -> Result<Option<(Input, Option<i32>)>, SessionError> {
        let Some(Some(preview)) = self.previews.get_mut(task.id().subtopology) else {
            return Ok(task.next_input(queues, now_ms)?);
        };
        let mut ready = queues.staged.pop_ready();
        if ready.is_none() {
            stage(context, preview, &mut self.clients, task, queues, now_ms)?;
            ready = queues.staged.pop_ready();
        }
        Ok(ready.map(|StagedRecord { input, leader_epoch, responses, .. }| {
            task.set_responses(responses);
            (input, leader_epoch)
        }))
    }

    /// Updates the caches and the worker's status. Call once per poll.
    pub(super) fn maintain(&mut self, context: &WorkerContext, tasks: &Tasks) {
        if self.clients.is_empty() {
            return;
        }
        self.clients.iter_mut().for_each(Client::collect);
        let mut retries = tasks.queues.values().filter_map(|queues| queues.staged.blocking_retry());
        let retry = retries.find(|retry| retry.started.elapsed() >= REPORT_AFTER);
        context.shared_status.set_lookup_wait(retry.map(|Retry { step, input, cause, .. }| {
            let (_, step) = &context.topology.lookups.steps[step];
            format!(
                "retrying the lookup `{}` for offset {} of partition {} of the topic `{}`: {cause}",
                step.name, input.offset, input.partition, input.topic
            )
        }));
    }
}

/// Advances the staged records, and stages as many more as the limits allow.
fn stage(
    context: &WorkerContext,
    preview: &mut Preview,
    clients: &mut [Client],
    task: &mut Task,
    queues: &mut InputQueues,
    now_ms: i64,
) -> Result<(), SessionError> {
    let Preview { steps, concurrency, .. } = *preview;
    let mut find_requests = |input: &Input, responses: &mut Responses| {
        context.await_schemas(input)?;
        preview.run(input, responses, now_ms).map_err(SessionError::from)
    };
    let mut usage = Usage::default();
    for record in queues.staged.iter_mut() {
        record.advance(clients, &mut find_requests)?;
        usage.add(record);
    }
    while usage.has_capacity(concurrency)
        && (queues.staged.is_empty() || !task.is_loading())
        && let Some((input, leader_epoch)) = task.next_input(queues, now_ms)?
    {
        let mut record = StagedRecord::new(input, leader_epoch, steps);
        record.advance(clients, &mut find_requests)?;
        usage.add(&record);
        queues.staged.push(record);
    }
    Ok(())
}
