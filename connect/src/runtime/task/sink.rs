//! Puts a sink task together.

use std::sync::Arc;
use std::time::Duration;

use super::setup::Setup;
use crate::api::{ConnectError, SinkConnector};
use crate::config::ConfigProblem;
use crate::config::connector::{TASKS_MAX, TOPICS};
use crate::runtime::conversion::SinkConversion;
use crate::runtime::overrides;
use crate::runtime::sink_task::buffer::ConsumerBuffer;
use crate::runtime::sink_task::{SinkRun, group_id};
use crate::runtime::subscription::{self, Pattern};

/// The longest wait for the number of partitions.
const COUNT_TIMEOUT: Duration = Duration::from_secs(2);

/// The partitions that a task reckons with when its topics are not there yet.
const ASSUMED_PARTITIONS: usize = 8;

impl Setup<'_> {
    pub(super) async fn run_sink(self, sink: &dyn SinkConnector) -> Result<(), ConnectError> {
        let settings = &self.shared.settings;
        let (chain, (converters, classes)) = (self.chain()?, self.converters(sink.task_class())?);
        let pattern = subscription::pattern(&self.parsed)
            .map_err(|problem| ConnectError::Fatal(problem.message))?;
        let Some(errors) = self.error_handler().await? else { return Ok(()) };
        let mut consumer = overrides::consumer(&settings.properties, self.connector_config())
            .map_err(ConfigProblem::first)?;
        consumer.group_id = Some(group_id(&self.start.id.connector));
        let share = self.supervision.budget.share();
        let partitions =
            tokio::time::timeout(COUNT_TIMEOUT, self.partitions_per_task(pattern.as_ref())).await;
        let buffer = ConsumerBuffer::fit(
            share,
            &mut consumer,
            partitions.ok().flatten().unwrap_or(ASSUMED_PARTITIONS),
        );
        let run = SinkRun {
            task: sink.task(),
            connector: self.context(),
            config: self.start.spec.task,
            topics: self.parsed.list(TOPICS).to_vec(),
            conversion: SinkConversion { converters, errors: Arc::clone(&errors), classes },
            errors,
            client: self.shared.client.clone(),
            consumer,
            flush_interval: settings.offset_flush_interval,
            reporter: self.reporter,
            paused: self.start.paused,
            stop: self.start.stop,
        };
        run.run_with(chain, pattern, self.supervision, buffer).await
    }

    /// How many partitions the task will have when all tasks run. None if that is not known.
    async fn partitions_per_task(&self, pattern: Option<&Pattern>) -> Option<usize> {
        let topics = match pattern {
            Some(pattern) => pattern.topics(&self.shared.client).await.ok()?,
            None => self.parsed.list(TOPICS).to_vec(),
        };
        if topics.is_empty() {
            return None;
        }
        let described = self.shared.client.admin().describe_topics(&topics).await.ok()?;
        let partitions: usize = described.iter().map(|topic| topic.partitions.len()).sum();
        let tasks = usize::try_from(self.parsed.int(TASKS_MAX)?).ok()?;
        (partitions > 0).then(|| partitions.div_ceil(tasks.max(1)))
    }
}
