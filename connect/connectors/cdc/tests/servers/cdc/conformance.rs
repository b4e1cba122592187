//! Source connector conformance tests.

use std::sync::Arc;

use connect_api::config::{Config, ConfigDef};
use connect_api::{
    ConnectError, Connector, OffsetMap, OffsetReader, SourceConnector, SourceRecord, SourceTask,
    SourceTaskContext,
};
use connect_testing::{SourceUnderTest, check_source};
use futures_util::future::BoxFuture;

use super::database::{Database, Engine, shared};
use super::task::{Task, field};

on_all!(source_conforms);

fn source_conforms(engine: Engine) {
    let (db, _turn) = shared(engine);
    let start = Task::from_now(db.with_table(), "").1;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(check_source(&mut Capture { db, start, added: 0 }));
}

struct Capture {
    db: Database,
    start: OffsetMap,
    added: u64,
}

impl SourceUnderTest for Capture {
    fn connector(&self) -> Box<dyn SourceConnector> {
        Box::new(DeterministicTask(self.db.engine.connector().1, self.start.clone()))
    }

    fn config(&self) -> Config {
        self.db.config("max.batch.size=30;heartbeat.interval.ms=3600000")
    }

    fn add(&mut self, count: usize) -> BoxFuture<'_, ()> {
        self.db.insert(self.added..self.added + count as u64);
        self.added += count as u64;
        Box::pin(async {})
    }
}

/// Makes a task deterministic for the checks: sets a start offset and drops read timestamps and
/// per-table offsets.
#[derive(Debug)]
struct DeterministicTask<T>(T, OffsetMap);

impl OffsetReader for DeterministicTask<Arc<dyn OffsetReader>> {
    fn offset(&self, partition: &OffsetMap) -> Option<OffsetMap> {
        self.0.offset(partition).or_else(|| Some(self.1.clone()))
    }
}

impl Connector for DeterministicTask<Box<dyn SourceConnector>> {
    fn config_def(&self) -> ConfigDef {
        self.0.config_def()
    }

    fn validate(&self, config: &Config) -> Vec<(String, String)> {
        self.0.validate(config)
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        self.0.task_configs(config, max_tasks)
    }

    fn task_class(&self) -> &'static str {
        self.0.task_class()
    }
}

impl SourceConnector for DeterministicTask<Box<dyn SourceConnector>> {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(DeterministicTask(self.0.task(), self.1.clone()))
    }
}

impl SourceTask for DeterministicTask<Box<dyn SourceTask>> {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        let offsets = Arc::new(DeterministicTask(context.offsets, self.1.clone()));
        self.0.start(SourceTaskContext { offsets, ..context }, config)
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async {
            let mut records = self.0.poll().await?;
            records.retain(|record| !record.source_partition.contains_key("table"));
            records
                .iter_mut()
                .for_each(|record| record.record.value.value = field(record, "after").clone());
            Ok(records)
        })
    }

    fn committed(&mut self) -> BoxFuture<'_, Result<(), ConnectError>> {
        self.0.committed()
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        self.0.stop()
    }
}
