//! The tools that produce and consume records.

pub(super) mod console_consumer;
pub(super) mod console_producer;
pub(super) mod consumer_perf;
mod formatter;
mod interrupt;
mod latency;
mod line_reader;
mod printing;
mod producer_config;
pub(super) mod producer_perf;
mod schemas;
pub(super) mod share_consumer;
mod subscription;

pub(super) use self::formatter::Layout;
pub(super) use self::schemas::SchemaFormat;

const BYTES_PER_MIB: f64 = 1024.0 * 1024.0;
/// Maximum number of sent records whose results are not yet being awaited.
const MAX_QUEUED_DELIVERIES: usize = 100_000;
