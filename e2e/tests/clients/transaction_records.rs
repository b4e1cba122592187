//! `kafka-dump-log` and the console consumer can read the transaction log.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use e2e::process;

use crate::java::Java;

/// Expects a transaction with ID `open` on topic `t`.
pub(crate) fn read(broker: SocketAddr, dir: &Path) -> Result<()> {
    let java = Java::from_environment()?;
    let logs = logs(&dir.join("data"))?;
    ensure!(!logs.is_empty(), "no log of __transaction_state in {}", dir.display());
    let mut dump = java.program("org.apache.kafka.tools.DumpLogSegments");
    dump.args(["--transaction-log-decoder", "--files", &logs.join(",")]);
    let dumped = process::run(&mut dump, "")?;
    for text in [r#""transactionalId":"open""#, r#""transactionPartitions":[{"topic":"t""#] {
        ensure!(dumped.contains(text), "no {text} in\n{dumped}");
    }

    let mut consume = java.program("org.apache.kafka.tools.consumer.ConsoleConsumer");
    let formatter = "org.apache.kafka.tools.consumer.TransactionLogMessageFormatter";
    consume.args(["--bootstrap-server", &broker.to_string(), "--topic", "__transaction_state"]);
    consume.args(["--formatter", formatter, "--from-beginning", "--timeout-ms", "5000"]);
    let read = process::try_run(&mut consume, "")?.stdout;
    ensure!(read.contains(r#""transactionalId":"open""#), "{read}");
    Ok(())
}

/// Segments of `__transaction_state` that are not empty.
fn logs(dir: &Path) -> Result<Vec<String>> {
    let mut found = Vec::new();
    let mut dirs: Vec<PathBuf> = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        for entry in std::fs::read_dir(&dir)? {
            let path = entry?.path();
            let of_topic = dir.to_string_lossy().contains("__transaction_state-");
            if path.is_dir() {
                dirs.push(path);
            } else if of_topic
                && path.extension().is_some_and(|extension| extension == "log")
                && path.metadata()?.len() > 0
            {
                found.push(path.display().to_string());
            }
        }
    }
    Ok(found)
}
