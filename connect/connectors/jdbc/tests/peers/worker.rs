//! Calls the connectors as a worker does.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use connect_api::config::Config;
use connect_api::*;
use connect_jdbc::{JdbcSinkConnector, JdbcSourceConnector};
use connect_testing::PATIENCE;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

pub(crate) async fn with_timeout<T>(call: impl Future<Output = T>) -> T {
    tokio::time::timeout(PATIENCE, call).await.expect("timed out")
}

pub(crate) fn context() -> ConnectorContext {
    ConnectorContext::new("test", Path::new("/"))
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Offsets(BTreeMap<String, OffsetMap>);

impl Offsets {
    pub(crate) fn after(records: &[SourceRecord]) -> Offsets {
        Offsets(
            records
                .iter()
                .map(|record| (canonical(&record.source_partition), record.source_offset.clone()))
                .collect(),
        )
    }

    pub(crate) fn single(partition: &str, offset: &str) -> Offsets {
        Offsets(
            [(
                canonical(&serde_json::from_str(partition).unwrap()),
                serde_json::from_str(offset).unwrap(),
            )]
            .into(),
        )
    }
}

impl OffsetReader for Offsets {
    fn offset(&self, partition: &OffsetMap) -> Option<OffsetMap> {
        self.0.get(&canonical(partition)).cloned()
    }
}

pub(crate) struct Source {
    pub(crate) task: Box<dyn SourceTask>,
    polled: Vec<SourceRecord>,
}

impl Source {
    pub(crate) async fn start(config: &Config) -> Source {
        Source::resume(config, Offsets::default()).await
    }

    pub(crate) async fn resume(config: &Config, offsets: Offsets) -> Source {
        let mut connector = JdbcSourceConnector::default();
        connector.start(context(), config).unwrap();
        let mut task = connector.task();
        let config = connector.task_configs(config, 1).unwrap().remove(0);
        task.start(
            SourceTaskContext { connector: context(), task: 0, offsets: Arc::new(offsets) },
            &config,
        )
        .await
        .unwrap();
        Source { task, polled: Vec::new() }
    }

    pub(crate) async fn take(&mut self, count: usize) -> Vec<SourceRecord> {
        let polling = async {
            while self.polled.len() < count {
                self.polled.extend(self.task.poll().await.unwrap());
            }
        };
        let ended = tokio::time::timeout(PATIENCE, polling).await;
        assert!(
            ended.is_ok(),
            "only {} records have come: {:?}",
            self.polled.len(),
            self.task.note()
        );
        self.polled.drain(..count).collect()
    }

    /// The field `id` of the next records.
    pub(crate) async fn ids(&mut self, count: usize) -> Vec<i32> {
        self.take(count).await.iter().map(|record| id(&record.record)).collect()
    }

    /// Waits until the task's status says this. No record may come meanwhile.
    pub(crate) async fn notes(&mut self, words: &str) {
        with_timeout(async {
            while !self.task.note().is_some_and(|note| note.contains(words)) {
                self.polled.extend(self.task.poll().await.unwrap());
                assert!(self.polled.is_empty(), "a record comes too early: {:?}", self.polled);
            }
        })
        .await;
    }

    /// Polls until the task reports a data problem, and returns its message.
    pub(crate) async fn data_problem(&mut self) -> String {
        let problems = data_problem::Collector::default();
        with_timeout(async {
            loop {
                self.polled.extend(problems.scope(self.task.poll()).await.unwrap());
                if let Some(report) = problems.take().pop() {
                    return report.message;
                }
            }
        })
        .await
    }

    pub(crate) async fn failure(&mut self) -> String {
        with_timeout(async {
            loop {
                if let Err(error) = self.task.poll().await {
                    assert!(!error.is_retriable());
                    return error.to_string();
                }
            }
        })
        .await
    }
}

pub(crate) fn fields(record: &ConnectRecord) -> &Struct {
    let Value::Struct(fields) = &record.value.value else { panic!("no struct: {record:?}") };
    fields
}

fn id(record: &ConnectRecord) -> i32 {
    let Some(Value::Int32(id)) = fields(record).get("id") else { panic!("no id: {record:?}") };
    *id
}

/// The offsets and errors of the records that a sink has reported.
#[derive(Debug, Default)]
pub(crate) struct Reported(pub(crate) Mutex<Vec<(i64, String)>>);

impl ErrantRecordReporter for Reported {
    fn report<'a>(
        &'a self,
        record: &'a SinkRecord,
        error: ConnectError,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        self.0.lock().push((record.offset, error.to_string()));
        Box::pin(std::future::ready(Ok(())))
    }
}

pub(crate) struct Sink {
    pub(crate) task: Box<dyn SinkTask>,
    reported: Arc<Reported>,
    next: i64,
}

impl Sink {
    pub(crate) async fn start(config: &Config) -> Sink {
        Sink::start_task(JdbcSinkConnector.task(), config).await
    }

    pub(crate) async fn start_task(task: Box<dyn SinkTask>, config: &Config) -> Sink {
        Sink::start_in(context(), task, config).await
    }

    pub(crate) async fn start_named(name: &str, config: &Config) -> Sink {
        let connector = ConnectorContext::new(name, Path::new("/"));
        Sink::start_in(connector, JdbcSinkConnector.task(), config).await
    }

    async fn start_in(
        connector: ConnectorContext,
        mut task: Box<dyn SinkTask>,
        config: &Config,
    ) -> Sink {
        let reported = Arc::new(Reported::default());
        task.start(SinkTaskContext { connector, task: 0, errant: reported.clone() }, config)
            .await
            .unwrap();
        Sink { task, reported, next: 0 }
    }

    /// Gives the records the next offsets.
    pub(crate) fn consume(
        &mut self,
        records: impl IntoIterator<Item = ConnectRecord>,
    ) -> Vec<SinkRecord> {
        let records: Vec<_> =
            records.into_iter().zip(self.next..).map(|(record, at)| consumed(record, at)).collect();
        self.next += records.len() as i64;
        records
    }

    pub(crate) async fn put(
        &mut self,
        records: impl IntoIterator<Item = ConnectRecord>,
    ) -> Vec<(i64, String)> {
        let records = self.consume(records);
        with_timeout(self.task.put(&records)).await.unwrap();
        std::mem::take(&mut self.reported.0.lock())
    }
}

pub(crate) fn consumed(record: ConnectRecord, offset: i64) -> SinkRecord {
    SinkRecord {
        original: TopicPartition::new(record.topic.clone(), 0),
        record,
        offset,
        raw: RawRecord::default(),
    }
}

/// A struct of optional fields; a null is a string's.
pub(crate) fn build_struct(fields: &[(&str, Value)]) -> SchemaAndValue {
    let field = |value: &Value| {
        SchemaBuilder::new(value.type_().unwrap_or(Type::String)).optional().build()
    };
    let schema = fields
        .iter()
        .fold(SchemaBuilder::structure(), |schema, (name, value)| schema.field(*name, field(value)))
        .build();
    let values = fields.iter().map(|(_, value)| value.clone()).collect();
    SchemaAndValue::new(schema.clone(), Value::Struct(Struct::new(schema, values).unwrap()))
}

/// A record of the topic `items` with the key `id`; without a name it has no value.
pub(crate) fn item(id: i32, name: Option<&str>) -> ConnectRecord {
    let value =
        name.map(|name| build_struct(&[("id", Value::Int32(id)), ("name", Value::string(name))]));
    let key = SchemaAndValue::new(Schema::int32(), Value::Int32(id));
    ConnectRecord {
        topic: "items".into(),
        key,
        value: value.unwrap_or_default(),
        ..ConnectRecord::default()
    }
}
