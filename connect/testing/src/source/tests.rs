//! A counting source with an injectable bug for each pause and backpressure check.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use connect_api::config::ConfigDef;
use connect_api::{ConnectError, ConnectRecord, Connector, Schema, Value};

use super::*;

const POLL_SIZE: usize = 4;

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    UnboundedPoll,
    UnboundedReadAhead,
    /// Triggered when items arrive during a backlog.
    DropsOldest,
    /// Triggered when items arrive during a backlog.
    NewestFirst,
}

#[derive(Clone, Default)]
struct Counter {
    bug: Option<Bug>,
    items: Arc<AtomicUsize>,
    handed_out: Arc<AtomicUsize>,
    /// Per-task state: discovered but unsent items, and the first undiscovered item.
    waiting: Vec<usize>,
    next: usize,
}

impl Counter {
    fn take_batch(&mut self) -> Vec<usize> {
        let new = self.next..self.items.load(Relaxed);
        let overflows = !new.is_empty() && !self.waiting.is_empty();
        self.next = new.end;
        self.waiting.extend(new.clone());
        match self.bug {
            Some(Bug::DropsOldest) if overflows => _ = self.waiting.remove(0),
            Some(Bug::NewestFirst) if overflows => self.waiting.reverse(),
            _ => {}
        }
        let max = if self.bug == Some(Bug::UnboundedPoll) { usize::MAX } else { POLL_SIZE };
        let size = max.min(self.waiting.len());
        let fetched = if self.bug == Some(Bug::UnboundedReadAhead) { new.len() } else { size };
        self.handed_out.fetch_add(fetched, Relaxed);
        self.waiting.drain(..size).collect()
    }
}

fn record(item: usize) -> SourceRecord {
    let value = SchemaAndValue::new(Schema::string(), Value::string(&item.to_string()));
    SourceRecord {
        record: ConnectRecord { value, ..ConnectRecord::default() },
        source_partition: Arc::default(),
        source_offset: OffsetMap::from_iter([("next".to_owned(), (item + 1).into())]),
    }
}

impl Connector for Counter {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new()
    }

    fn task_configs(&self, config: &Config, _max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone()])
    }

    fn task_class(&self) -> &'static str {
        "Counter"
    }
}

impl SourceConnector for Counter {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(self.clone())
    }
}

impl SourceTask for Counter {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        _config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        let offset = context.offsets.offset(&OffsetMap::new());
        self.next = offset.map_or(0, |offset| offset["next"].as_u64().unwrap() as usize);
        Box::pin(async { Ok(()) })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async { Ok(self.take_batch().into_iter().map(record).collect()) })
    }
}

impl SourceUnderTest for Counter {
    fn connector(&self) -> Box<dyn SourceConnector> {
        Box::new(self.clone())
    }

    fn config(&self) -> Config {
        Config::new()
    }

    fn add(&mut self, count: usize) -> BoxFuture<'_, ()> {
        self.items.fetch_add(count, Relaxed);
        Box::pin(async {})
    }

    fn handed_out(&self) -> Option<usize> {
        Some(self.handed_out.load(Relaxed))
    }
}

async fn check(bug: Bug) {
    check_source(&mut Counter { bug: Some(bug), ..Counter::default() }).await;
}

#[tokio::test]
async fn correct_source_conforms() {
    check_source(&mut Counter::default()).await;
}

#[tokio::test]
#[should_panic(expected = "one poll returned 300 records")]
async fn detects_unbounded_poll() {
    check(Bug::UnboundedPoll).await;
}

#[tokio::test]
#[should_panic(expected = "unpolled task read 296 records ahead")]
async fn detects_unbounded_read_ahead() {
    check(Bug::UnboundedReadAhead).await;
}

#[tokio::test]
#[should_panic(expected = "missing or reordered after a pause")]
async fn detects_loss_during_pause() {
    check(Bug::DropsOldest).await;
}

#[tokio::test]
#[should_panic(expected = "missing or reordered after a pause")]
async fn detects_reordering_after_pause() {
    check(Bug::NewestFirst).await;
}
