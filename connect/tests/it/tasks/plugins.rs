//! Configurable test connectors.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use connect::api::*;
use connect::config::{Config, ConfigDef};
use futures_util::future::BoxFuture;

use crate::support::append;

pub(super) fn all() -> [Plugin; 2] {
    [Plugin::Source("Numbers", || Box::new(Tasks)), Plugin::Sink("Gate", || Box::new(Tasks))]
}

/// Gives each task the connector's configuration.
struct Tasks;

impl Connector for Tasks {
    fn config_def(&self) -> ConfigDef {
        ConfigDef::new()
    }

    fn task_configs(&self, config: &Config, max_tasks: u32) -> Result<Vec<Config>, ConnectError> {
        Ok(vec![config.clone(); max_tasks as usize])
    }

    fn task_class(&self) -> &'static str {
        "Task"
    }
}

impl SourceConnector for Tasks {
    fn task(&self) -> Box<dyn SourceTask> {
        Box::new(Numbers::default())
    }

    fn can_define_transactions(&self, _: &Config) -> bool {
        true
    }
}

impl SinkConnector for Tasks {
    fn task(&self) -> Box<dyn SinkTask> {
        Box::new(Gate::default())
    }
}

/// Writes the numbers below `count` to `topic`, ten per poll, padded to `width`. `record.N` and
/// `poll.N` end the transaction after number N or its poll. Once done, reports an unavailable
/// source while the file `outage_file` exists. Logs acknowledgements to the file named by
/// `acknowledgements`.
#[derive(Default)]
struct Numbers {
    config: Config,
    partition: Arc<OffsetMap>,
    next: u64,
    outage_file: PathBuf,
    acknowledgements: Option<PathBuf>,
    transactions: TransactionContext,
}

impl Numbers {
    fn number(&self, key: &str) -> u64 {
        self.config.get(key).map_or(0, |number| number.parse().unwrap())
    }

    fn record(&self, index: usize, number: u64) -> SourceRecord {
        let end = |kind| match self.config.get(&format!("{kind}.{number}"))?.as_str() {
            "commit" => Some(TransactionEnd::Commit),
            _ => Some(TransactionEnd::Abort),
        };
        end("record").inspect(|end| self.transactions.end_after_record(index, *end));
        end("poll").inspect(|end| self.transactions.end_after_poll(*end));
        let text = format!("{number:width$}", width = self.number("width") as usize);
        let value = SchemaAndValue::new(Schema::string(), Value::string(&text));
        SourceRecord {
            record: ConnectRecord {
                topic: self.config["topic"].clone().into(),
                value,
                ..Default::default()
            },
            source_partition: Arc::clone(&self.partition),
            source_offset: OffsetMap::from_iter([("next".to_owned(), (number + 1).into())]),
        }
    }
}

impl SourceTask for Numbers {
    fn set_transaction_context(&mut self, context: TransactionContext) {
        self.transactions = context;
    }

    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        self.config = config.clone();
        self.outage_file = context.connector.file("away");
        self.acknowledgements =
            config.get("acknowledgements").map(|item| context.connector.file(item));
        self.partition = Arc::new(OffsetMap::from_iter([("task".to_owned(), context.task.into())]));
        self.next =
            context.offsets.offset(&self.partition).map_or(0, |at| at["next"].as_u64().unwrap());
        Box::pin(async { Ok(()) })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async {
            if self.at_end() {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            let numbers = self.next..(self.next + 10).min(self.number("count")).max(self.next);
            self.next = numbers.end;
            Ok(numbers.enumerate().map(|(index, number)| self.record(index, number)).collect())
        })
    }

    fn wants_acknowledgements(&self) -> bool {
        self.acknowledgements.is_some()
    }

    fn acknowledged(&mut self, offsets: &[Option<i64>]) {
        let line = |offset: &Option<i64>| offset.map_or("-\n".to_owned(), |at| format!("{at}\n"));
        let lines: String = offsets.iter().map(line).collect();
        append(self.acknowledgements.as_ref().unwrap(), &lines);
    }

    fn gauges(&self) -> Vec<Gauge> {
        let labels = vec![("topic", self.config["topic"].clone())];
        vec![Gauge {
            name: "next_number",
            help: "The next number",
            labels,
            value: self.next as f64,
        }]
    }

    fn is_waiting_for_source(&self) -> bool {
        self.outage_file.exists()
    }

    fn at_end(&self) -> bool {
        self.next >= self.number("count")
    }
}

/// Rejects records while the file `closed` exists, and logs each effective call to the file
/// `calls`. Logs the JSON text of values to the file named by `texts`.
#[derive(Default)]
struct Gate {
    dir: PathBuf,
    texts: Option<PathBuf>,
}

impl Gate {
    fn called<T: Send + 'static>(&self, name: &str, result: T) -> BoxFuture<'static, T> {
        append(&self.dir.join("calls"), &format!("{name}\n"));
        Box::pin(std::future::ready(result))
    }
}

impl SinkTask for Gate {
    fn start<'a>(
        &'a mut self,
        context: SinkTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        self.dir = context.connector.file("");
        self.texts = config.get("texts").map(|name| context.connector.file(name));
        Box::pin(async { Ok(()) })
    }

    fn accepts_json_text(&self) -> bool {
        true
    }

    fn open<'a>(
        &'a mut self,
        _partitions: &'a [OpenedPartition],
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        Box::pin(async {
            while self.dir.join("silent").exists() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            Ok(Default::default())
        })
    }

    fn put<'a>(&'a mut self, records: &'a [SinkRecord]) -> BoxFuture<'a, Result<(), ConnectError>> {
        if self.dir.join("closed").exists() {
            return Box::pin(async { Err(ConnectError::retriable("the gate is closed")) });
        }
        if let Some(file) = &self.texts {
            for SchemaAndValue { schema, value } in records.iter().map(|item| &item.record.value) {
                let text = json::as_text(schema.as_ref(), value).unwrap_or(b"decoded");
                append(file, &format!("{}\n", text.escape_ascii()));
            }
        }
        self.called("put", Ok(()))
    }

    fn pre_commit<'a>(
        &'a mut self,
        offsets: &'a SinkOffsets,
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        self.called("flush", Ok(offsets.clone()))
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        self.called("stop", ())
    }
}
