//! A task with a store in memory.

use std::sync::Arc;
use std::time::Duration;

use connect_api::{ConnectError, SourceRecord, SourceTask, Value};
use object_store::ObjectStoreExt;
use object_store::memory::InMemory;
use object_stores::Cloud;

use super::{Committed, config};
use crate::source::client::StoreClient;
use crate::source::offsets::{LIMITS, Offsets};
use crate::source::settings::Settings;
use crate::source::task::ObjectSourceTask;

const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Test {
    store: Arc<InMemory>,
    pub(super) committed: Arc<Committed>,
}

impl Test {
    pub(super) async fn put(&self, path: &str, text: &str) {
        self.store.put(&format!("topics/{path}").into(), text.to_owned().into()).await.unwrap();
    }

    pub(super) fn task(&self, more: &[(&str, &str)]) -> ObjectSourceTask {
        let settings = Settings::new(Cloud::S3, &config(more)).unwrap();
        let mut task = ObjectSourceTask::new(Cloud::S3);
        task.run(
            StoreClient(self.store.clone()),
            settings,
            Offsets::new(self.committed.clone(), LIMITS),
        );
        task
    }

    pub(super) async fn read(
        &self,
        task: &mut ObjectSourceTask,
        is_done: fn(&ObjectSourceTask) -> bool,
    ) -> (Vec<SourceRecord>, Option<ConnectError>) {
        let mut all = Vec::new();
        let polling = async {
            while !is_done(task) {
                all.extend(task.poll().await?);
            }
            Ok(())
        };
        let error = tokio::time::timeout(TIMEOUT, polling).await.unwrap().err();
        all.iter()
            .for_each(|record| self.committed.set(&record.source_partition, &record.source_offset));
        all.retain(|read| !read.record.topic.is_empty());
        (all, error)
    }

    /// Runs a new task and returns the numbers read and any error.
    pub(super) async fn numbers(&self, more: &[(&str, &str)]) -> (Vec<i64>, Option<String>) {
        let (records, error) = self.read(&mut self.task(more), ObjectSourceTask::at_end).await;
        let number = |record: &SourceRecord| match record.record.value.value {
            Value::Int64(number) => number,
            _ => panic!("{record:?}"),
        };
        (records.iter().map(number).collect(), error.map(|error| error.to_string()))
    }
}
