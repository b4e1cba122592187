//! A queue of numbers, read by tasks that acknowledge at the right time, too early, or never.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use connect_api::config::{Config, ConfigDef};
use connect_api::{
    ConnectError, ConnectRecord, Connector, OffsetMap, SourceConnector, SourceTaskContext,
};
use futures_util::future::BoxFuture;

use super::*;
use crate::{Position, check_source};

#[derive(Clone, Copy, Default, PartialEq)]
enum RemovalPolicy {
    #[default]
    Acknowledged,
    OneTooMany,
    Nothing,
}

#[derive(Clone, Default)]
struct Queue {
    removes: RemovalPolicy,
    added: Arc<AtomicUsize>,
    removed: Arc<AtomicUsize>,
    /// Per-task position.
    next: usize,
}

impl Connector for Queue {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new()
    }

    fn task_configs(&self, config: &Config, _max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone()])
    }

    fn task_class(&self) -> &'static str {
        "Queue"
    }
}

impl SourceConnector for Queue {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(self.clone())
    }
}

impl SourceTask for Queue {
    fn start<'a>(
        &'a mut self,
        _context: SourceTaskContext,
        _config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        self.next = self.removed.load(Relaxed);
        Box::pin(async { Ok(()) })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async {
            let items = self.next..self.added.load(Relaxed).min(self.next + 4);
            self.next = items.end;
            let record = |item: usize| SourceRecord {
                record: ConnectRecord { timestamp_ms: Some(item as i64), ..Default::default() },
                source_partition: Arc::default(),
                source_offset: OffsetMap::new(),
            };
            Ok(items.map(record).collect())
        })
    }

    fn wants_acknowledgements(&self) -> bool {
        self.removes != RemovalPolicy::Nothing
    }

    fn acknowledged(&mut self, offsets: &[Option<i64>]) {
        let more = usize::from(self.removes == RemovalPolicy::OneTooMany);
        self.removed.fetch_add(offsets.len() + more, Relaxed);
    }
}

impl SourceUnderTest for Queue {
    fn connector(&self) -> Box<dyn SourceConnector> {
        Box::new(self.clone())
    }

    fn config(&self) -> Config {
        Config::new()
    }

    fn add(&mut self, count: usize) -> BoxFuture<'_, ()> {
        self.added.fetch_add(count, Relaxed);
        Box::pin(async {})
    }

    fn position(&self) -> Position {
        Position::InSystem(|record| record.record.timestamp_ms.unwrap() as usize)
    }
}

#[tokio::test]
async fn correct_queue_conforms() {
    check_source(&mut Queue::default()).await;
}

#[tokio::test]
#[should_panic(expected = "got items [2, 3, 4, 5], expected a prefix of 1..20")]
async fn detects_premature_removal() {
    check_source(&mut Queue { removes: RemovalPolicy::OneTooMany, ..Queue::default() }).await;
}

#[tokio::test]
#[should_panic(expected = "got items [0, 1, 2, 3], expected a prefix of 1..20")]
async fn detects_missing_acknowledgement() {
    check_source(&mut Queue { removes: RemovalPolicy::Nothing, ..Queue::default() }).await;
}
