//! Configuration of one app run for Flink SQL.
//!
//! The sources stop at the end of their topics. Flink then closes its windows, commits its output
//! with a last checkpoint, and finishes the job.

use anyhow::Result;

use super::job::{Guarantee, Job};
use super::sql::View;

/// Flink has no default. Each checkpoint copies all state, so the 100 ms of the other systems would
/// put it at a disadvantage.
const CHECKPOINT_INTERVAL: &str = "10 s";

const SOURCE: &str = "'connector' = 'kafka', $CLIENT, 'properties.group.id' = '$ID', \
    'scan.startup.mode' = 'earliest-offset', 'scan.bounded.mode' = 'latest-offset'";
const TEXT_KEY: &str = "'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY'";
/// Matches the producer of a Vltava worker. Flink's transaction timeout exceeds a broker's limit.
const WRITER: &str = "$CLIENT, 'topic' = '$OUTPUT', \
    'key.format' = 'json', 'key.json.timestamp-format.standard' = 'ISO-8601', \
    'value.format' = 'json', 'value.json.timestamp-format.standard' = 'ISO-8601', \
    'sink.delivery-guarantee' = '$GUARANTEE', 'sink.transactional-id-prefix' = '$ID', \
    'properties.compression.type' = 'lz4', 'properties.batch.size' = '131072', \
    'properties.transaction.timeout.ms' = '900000'";

/// Writes the job's statements to its directory, and returns the properties for
/// `drivers/streams/flink/FlinkWorker.java`.
pub(super) fn prepare(job: &Job) -> Result<String> {
    let file = job.directory.join("app.sql");
    std::fs::write(&file, statements(job)?)?;
    let mode = match job.guarantee {
        Guarantee::AtLeastOnce => "AT_LEAST_ONCE",
        Guarantee::ExactlyOnce => "EXACTLY_ONCE",
    };
    // A restart would hide a failure.
    Ok(format!(
        "bench.sql={}\nexecution.checkpointing.dir=file://{}\n\
         execution.checkpointing.interval={CHECKPOINT_INTERVAL}\n\
         execution.checkpointing.mode={mode}\nrestart-strategy.type=none\n\
         table.local-time-zone=UTC\n",
        file.display(),
        job.state_dir().display(),
    ))
}

fn statements(job: &Job) -> Result<String> {
    Ok(View::of(job.app)?
        .flink_statements
        .replace("$SOURCE", SOURCE)
        .replace("$TEXT_KEY", TEXT_KEY)
        .replace("$SINK", &format!("'connector' = 'kafka', {WRITER}"))
        .replace("$UPSERT_SINK", &format!("'connector' = 'upsert-kafka', {WRITER}"))
        .replace("$CLIENT", &format!("'properties.bootstrap.servers' = '{}'", job.bootstrap))
        .replace("$ID", &job.id)
        .replace("$INPUT", &job.input)
        .replace("$OUTPUT", &job.output)
        .replace("$GUARANTEE", job.guarantee.name()))
}
