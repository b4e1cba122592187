//! Tests at ten times the usual scale.

mod appends;
mod run;

use anyhow::Result;
use e2e::platform::Part;

use self::run::Run;
use super::files::TopicDir;

#[test]
fn cost_per_file_is_constant_for_many_small_files() -> Result<()> {
    let mut run = Run::start(1000, "flush.size=1")?;
    // Otherwise the client sleeps half a second for each file whose block is not reported yet.
    run.hdfs.run_command("close-at-once")?;
    // A file takes four calls, a commit two, and the takeover of a partition about ten.
    for (each, is_restarted, max) in [(10, false, 9), (79, false, 9), (10, false, 9), (1, true, 25)]
    {
        let before = run.work()?;
        if is_restarted {
            run.platform.without(Part::Worker, |_| Ok(()))?;
        }
        run.write(each, 10)?;
        let work = (run.work()? - before) as f64 / (each * run.partitions) as f64;
        eprintln!("up to {} files: {work:.1} calls and listed names for each", run.records);
        assert!(work <= f64::from(max));
    }
    assert_eq!(run.files(10)?, 100_000);
    // As with Confluent's connector, only file names identify the resume offset.
    let dir = TopicDir::new(&run.hdfs, "t");
    run.platform.without(Part::Worker, |_| {
        dir.remove(".commits");
        Ok(())
    })?;
    run.write(1, 10)?;
    assert_eq!(run.files(10)?, 101_000);
    Ok(())
}

/// Together they are larger than the task's memory.
#[test]
fn handles_open_files_in_many_partitions() -> Result<()> {
    let mut run = Run::start(1000, "flush.size=1000;rotate.idle.ms=20000")?;
    run.write(20, 5000)?;
    assert!(run.files(5000)? >= 1000);
    Ok(())
}

#[test]
fn writes_large_records_to_one_file() -> Result<()> {
    let mut run = Run::start(1, "flush.size=20")?;
    run.write(20, 10_000_000)?;
    assert_eq!(run.files(10_000_000)?, 1);
    Ok(())
}
