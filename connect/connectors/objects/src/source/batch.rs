//! Collects the records of one poll, and hands them to the task.

use connect_api::{ConnectError, ConnectRecord, SourceRecord, Value};
use tokio::sync::mpsc;

use super::offsets::PartitionOffset;

/// Approximate memory limit of a batch.
const MAX_BYTES: usize = 2 << 20;

#[derive(Debug)]
pub(super) struct Batcher {
    records: Vec<SourceRecord>,
    bytes: usize,
    max_records: usize,
    out: mpsc::Sender<Vec<SourceRecord>>,
}

impl Batcher {
    pub(super) fn new(max_records: usize, out: mpsc::Sender<Vec<SourceRecord>>) -> Batcher {
        Batcher { records: Vec::new(), bytes: 0, max_records, out }
    }

    /// Waits while the task is not polled.
    pub(super) async fn push(
        &mut self,
        record: ConnectRecord,
        (source_partition, source_offset): PartitionOffset,
    ) -> Result<(), ConnectError> {
        let headers = record.headers.iter().map(|header| &header.value);
        let parts = [&record.key, &record.value].into_iter().chain(headers);
        self.bytes += parts.map(|part| memory(&part.value)).sum::<usize>();
        let texts = source_offset.values().filter_map(serde_json::Value::as_str);
        self.bytes += texts.map(str::len).sum::<usize>();
        self.records.push(SourceRecord { record, source_partition, source_offset });
        if self.records.len() >= self.max_records || self.bytes >= MAX_BYTES {
            self.flush().await?;
        }
        Ok(())
    }

    pub(super) async fn flush(&mut self) -> Result<(), ConnectError> {
        if self.records.is_empty() {
            return Ok(());
        }
        self.bytes = 0;
        let sent = self.out.send(std::mem::take(&mut self.records)).await;
        sent.map_err(|_| ConnectError::fatal("the task has stopped"))
    }
}

fn memory(value: &Value) -> usize {
    let inner = match value {
        Value::String(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::Array(items) => items.iter().map(memory).sum(),
        Value::Map(pairs) => pairs.iter().map(|(key, value)| memory(key) + memory(value)).sum(),
        Value::Struct(fields) => fields.values().iter().map(memory).sum(),
        _ => 0,
    };
    size_of::<Value>() + inner
}
