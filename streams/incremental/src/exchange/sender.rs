//! The writer of an exchange.

use sql_types::{Datum, Error, Order, SqlState, Timestamp, key, row};
use xxhash_rust::xxh3::xxh3_64;

use super::{Routing, VERSION};
use crate::encoding::{write_integer, write_length};
use crate::operator::{Context, Failures};
use crate::{Batch, ExchangeId, Outputs};

/// The size at which a partition's rows are sent before a flush. It amortizes the cost of a record,
/// and limits the rows that the reader decodes at a time.
const FULL_RECORD_BYTES: usize = 16 << 10;
const MAX_INTEGER_BYTES: usize = 10;

#[derive(Debug)]
pub(crate) struct Sender {
    exchange: ExchangeId,
    routing: Routing,
    writer: u32,
    /// The encoded rows that wait for each partition.
    buffers: Vec<Vec<u8>>,
    /// The size limit of a record's rows.
    max_bytes: usize,
    watermark_columns: Vec<usize>,
    sent_watermarks: Vec<Timestamp>,
    key: Vec<u8>,
    record: Vec<u8>,
}

impl Sender {
    /// `partitions` must be positive.
    pub(crate) fn new(
        exchange: ExchangeId,
        routing: Routing,
        writer: u32,
        partitions: u32,
        watermark_columns: Vec<usize>,
        record_bytes: usize,
    ) -> Self {
        let header_bytes = 1 + MAX_INTEGER_BYTES * (2 + watermark_columns.len());
        Self {
            exchange,
            routing,
            writer,
            buffers: vec![Vec::new(); partitions as usize],
            max_bytes: record_bytes.saturating_sub(header_bytes),
            sent_watermarks: vec![Timestamp::NEG_INFINITY; watermark_columns.len()],
            watermark_columns,
            key: Vec::new(),
            record: Vec::new(),
        }
    }

    pub(crate) fn push(&mut self, rows: &Batch, failures: &mut Failures, out: &mut dyn Outputs) {
        for row in rows.rows() {
            let partition = self.partition_of(row.values);
            let buffer = &mut self.buffers[partition];
            let start = buffer.len();
            // Whether a row fits must not depend on its weight, which its retraction does not share.
            write_integer(row.weight, buffer);
            let values_start = buffer.len();
            for value in row.values {
                row::encode(value, buffer);
            }
            let end = buffer.len();
            let row_bytes = MAX_INTEGER_BYTES + end - values_start;
            if row_bytes > self.max_bytes {
                buffer.truncate(start);
                buffer.shrink_to(2 * FULL_RECORD_BYTES);
                failures.row(row, too_large(row_bytes, self.max_bytes));
            } else if end > self.max_bytes {
                self.send(partition, start, false, out);
            } else if end >= FULL_RECORD_BYTES {
                self.send(partition, end, false, out);
            }
        }
    }

    pub(crate) fn flush(&mut self, cx: &Context<'_>, out: &mut dyn Outputs) {
        let mut has_advanced = false;
        for (sent, column) in self.sent_watermarks.iter_mut().zip(&self.watermark_columns) {
            if let Some(watermark) = cx.watermark(0, *column).filter(|new| *new > *sent) {
                *sent = watermark;
                has_advanced = true;
            }
        }
        for partition in 0..self.buffers.len() {
            let bytes = self.buffers[partition].len();
            if has_advanced || bytes > 0 {
                self.send(partition, bytes, has_advanced, out);
            }
        }
    }

    #[inline]
    fn partition_of(&mut self, values: &[Datum]) -> usize {
        let partitions = self.buffers.len();
        match &self.routing {
            Routing::Hash(columns) if partitions > 1 => {
                self.key.clear();
                for column in columns {
                    key::encode(&values[*column], Order::ASCENDING, &mut self.key);
                }
                (xxh3_64(&self.key) % partitions as u64) as usize
            }
            Routing::Forward => self.writer as usize % partitions,
            Routing::Hash(_) | Routing::Single => 0,
        }
    }

    /// Sends the first `bytes` of a partition's buffer.
    fn send(
        &mut self,
        partition: usize,
        bytes: usize,
        has_watermarks: bool,
        out: &mut dyn Outputs,
    ) {
        let watermarks = if has_watermarks { &self.sent_watermarks[..] } else { &[] };
        self.record.clear();
        self.record.push(VERSION);
        write_integer(self.writer.into(), &mut self.record);
        write_length(watermarks.len(), &mut self.record);
        for watermark in watermarks {
            write_integer(watermark.0, &mut self.record);
        }
        let buffer = &mut self.buffers[partition];
        self.record.extend_from_slice(&buffer[..bytes]);
        buffer.drain(..bytes);
        buffer.shrink_to(2 * FULL_RECORD_BYTES);
        out.send(self.exchange, partition as u32, &self.record);
    }
}

#[cold]
fn too_large(bytes: usize, max_bytes: usize) -> Error {
    let message = format!("a row of {bytes} bytes exceeds the limit of {max_bytes} for a record");
    Error::new(SqlState::ProgramLimitExceeded, message)
        .with_hint("select fewer columns, or raise processing.maxRecordBytes")
}
