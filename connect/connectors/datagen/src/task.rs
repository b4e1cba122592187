//! The task, which paces the generator.

use std::sync::Arc;
use std::time::{Duration, Instant};

use connect_api::config::Config;
use connect_api::{
    ConnectError, ConnectRecord, Header, OffsetMap, Schema, SourceRecord, SourceTask,
    SourceTaskContext, Value,
};
use fastrand::Rng;
use futures_util::future::BoxFuture;
use protocol::Str;

use crate::generator::Generator;
use crate::settings::Settings;
use crate::state::{GENERATION, ITERATION, State, TASK_ID};

const POLL_TIMEOUT: Duration = Duration::from_millis(100);
const MAX_POLL_RECORDS: usize = 500;
/// Ends a poll of large records early, which would block the thread and fill the memory.
const MAX_POLL_WORK: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(crate) struct DatagenTask(Option<Running>);

impl SourceTask for DatagenTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            self.0 = Some(Running::new(Settings::read(config)?, &context)?);
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async move {
            self.0
                .as_mut()
                .ok_or_else(|| ConnectError::fatal("the task is not running"))?
                .poll()
                .await
        })
    }

    fn at_end(&self) -> bool {
        self.0.as_ref().is_some_and(Running::is_finished)
    }
}

struct Running {
    settings: Settings,
    generator: Generator,
    task: u32,
    partition: Arc<OffsetMap>,
    state: State,
    due: Instant,
}

impl Running {
    fn new(settings: Settings, context: &SourceTaskContext) -> Result<Self, ConnectError> {
        let task = context.task;
        let partition = Arc::new(OffsetMap::from_iter([(TASK_ID.to_owned(), task.into())]));
        let state = match context.offsets.offset(&partition) {
            Some(offset) => State::from_offset(&offset)?,
            None => {
                let mut rng =
                    settings.seed.map_or_else(Rng::new, |it| Rng::with_seed(it.cast_unsigned()));
                State { seed: rng.i64(..).wrapping_add(task.into()), ..State::default() }
            }
        };
        let generator = settings.generator(&context.connector)?;
        Ok(Self { settings, generator, task, partition, state, due: Instant::now() })
    }

    fn is_finished(&self) -> bool {
        self.settings.iterations.is_some_and(|limit| self.state.iteration >= limit)
    }

    async fn poll(&mut self) -> Result<Vec<SourceRecord>, ConnectError> {
        let wait = self.due.saturating_duration_since(Instant::now());
        match wait {
            _ if self.is_finished() => tokio::time::sleep(POLL_TIMEOUT).await,
            Duration::ZERO => tokio::task::yield_now().await,
            _ => tokio::time::sleep(wait.min(POLL_TIMEOUT)).await,
        }
        let now = Instant::now();
        // Compensate for the timer's granularity, but not for a pause.
        if now > self.due + POLL_TIMEOUT {
            self.due = now;
        }
        let mut records = Vec::new();
        while self.due <= now
            && !self.is_finished()
            && records.len() < MAX_POLL_RECORDS
            && now.elapsed() < MAX_POLL_WORK
        {
            records.push(self.next_record()?);
            self.due += self.settings.max_interval.mul_f64(fastrand::f64());
        }
        Ok(records)
    }

    fn next_record(&mut self) -> Result<SourceRecord, ConnectError> {
        let headers = [
            (GENERATION, self.state.generation),
            (TASK_ID, self.task.into()),
            (ITERATION, self.state.iteration),
        ];
        let headers = headers.map(|(key, it)| Header::new(key, Schema::int64(), Value::Int64(it)));
        let value = self
            .generator
            .generate(&mut self.state)
            .map_err(|error| ConnectError::fatal(format!("cannot generate a record: {error}")))?;
        let record = ConnectRecord {
            topic: Str::copy(&self.settings.topic),
            key: self.settings.key(&value).unwrap_or_default(),
            value,
            headers: headers.into(),
            ..ConnectRecord::default()
        };
        let source_partition = Arc::clone(&self.partition);
        Ok(SourceRecord { record, source_partition, source_offset: self.state.to_offset() })
    }
}
