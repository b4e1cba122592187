//! The memory of a new process that has the tasks of the word count and no input.

use std::time::Duration;

use anyhow::Result;

use super::job::{Guarantee, System};
use super::report::Report;
use super::rows::WORD_COUNT;
use super::stage::Stage;
use super::topics::POLL;
use super::worker::Status;

const TIMEOUT: Duration = Duration::from_secs(60);
/// Delay before measuring.
const IDLE: Duration = Duration::from_secs(2);

pub(super) fn measure(stage: &mut Stage<'_>, report: &mut Report) -> Result<()> {
    let input = stage.filled(WORD_COUNT.input, 0)?;
    for system in stage.options.among(&[System::Kafka, System::Rust, System::Declared]) {
        let job = stage.job(WORD_COUNT.app, Guarantee::AtLeastOnce, &input)?;
        let warm = stage.jvm.take();
        let bytes = stage.run(system, &job, |_, worker, started| {
            worker.until(started, (TIMEOUT, POLL), Status::is_running)?;
            std::thread::sleep(IDLE);
            worker.memory("VmRSS")
        });
        stage.jvm = warm;
        let bytes = bytes?;
        eprintln!("  idle, {}: {:.0} MB", system.name(), bytes / 1e6);
        report.idle_bytes.entry(system).or_default().push(bytes);
    }
    Ok(())
}
