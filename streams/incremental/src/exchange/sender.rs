//! The writer of an exchange.

use sql_types::{Datum, Order, Timestamp, key};
use xxhash_rust::xxh3::xxh3_64;

use super::buffer::Buffer;
use super::{MAX_INTEGER_BYTES, Routing, VERSION};
use crate::encoding::{write_integer, write_length};
use crate::operator::{Context, Failures};
use crate::{Batch, ExchangeId, Outputs};

#[derive(Debug)]
pub(crate) struct Sender {
    exchange: ExchangeId,
    routing: Routing,
    writer: u32,
    /// One per partition.
    buffers: Vec<Buffer>,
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
            buffers: vec![Buffer::default(); partitions as usize],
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
            if let Err(error) = buffer.push(row, self.max_bytes) {
                failures.row(row, error);
            }
            while let Some(bytes) = self.buffers[partition].full_record(self.max_bytes) {
                self.send(partition, bytes, false, out);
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
        self.buffers[partition].take(bytes, &mut self.record);
        out.send(self.exchange, partition as u32, &self.record);
    }
}
