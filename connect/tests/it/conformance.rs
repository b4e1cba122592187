//! Conformance tests for the file connectors.

use std::path::PathBuf;

use connect::api::{
    ConnectRecord, RawRecord, Schema, SchemaAndValue, SinkConnector, SinkRecord, SourceConnector,
    TopicPartition, Value,
};
use connect::config::Config;
use connect::connectors::file::{FileStreamSinkConnector, FileStreamSourceConnector};
use connect_testing::{SinkUnderTest, SourceUnderTest, check_sink, check_source};
use futures_util::future::BoxFuture;
use tempfile::TempDir;

use crate::support::append;

fn config(file: &std::path::Path) -> Config {
    let pairs = [("file", file.display().to_string()), ("topic", "lines".to_owned())];
    pairs.map(|(key, value)| (key.to_owned(), value)).into()
}

struct FileSource {
    file: PathBuf,
    lines: usize,
}

impl SourceUnderTest for FileSource {
    fn connector(&self) -> Box<dyn SourceConnector> {
        Box::new(FileStreamSourceConnector)
    }

    fn config(&self) -> Config {
        let mut config = config(&self.file);
        config.insert("batch.size".to_owned(), "7".to_owned());
        config
    }

    fn add(&mut self, count: usize) -> BoxFuture<'_, ()> {
        for _ in 0..count {
            self.lines += 1;
            append(&self.file, &format!("line {}\n", self.lines));
        }
        Box::pin(std::future::ready(()))
    }
}

#[tokio::test]
async fn file_source_conforms() {
    let dir = TempDir::new().unwrap();
    check_source(&mut FileSource { file: dir.path().join("in.txt"), lines: 0 }).await;
}

struct FileSink {
    file: PathBuf,
}

impl SinkUnderTest for FileSink {
    fn connector(&self) -> Box<dyn SinkConnector> {
        Box::new(FileStreamSinkConnector)
    }

    fn config(&self) -> Config {
        let mut config = config(&self.file);
        config.remove("topic");
        config
    }

    fn record(&self, offset: i64) -> SinkRecord {
        let value = SchemaAndValue::new(Schema::string(), Value::string(&offset.to_string()));
        SinkRecord {
            record: ConnectRecord { topic: "lines".into(), value, ..ConnectRecord::default() },
            original: TopicPartition::new("lines", 0),
            offset,
            raw: RawRecord::default(),
        }
    }

    fn stored(&self) -> BoxFuture<'_, Vec<i64>> {
        let text = std::fs::read_to_string(&self.file).unwrap();
        let offsets = text.lines().map(|line| line.parse().unwrap()).collect();
        Box::pin(std::future::ready(offsets))
    }

    fn writes_once(&self) -> bool {
        true
    }

    fn keeps_order(&self) -> bool {
        true
    }
}

#[tokio::test]
async fn file_sink_conforms() {
    let dir = TempDir::new().unwrap();
    check_sink(&mut FileSink { file: dir.path().join("out.txt") }).await;
}
