//! A file that is larger than a task's memory.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use connect_api::{Schema, SchemaAndValue, Value};
use e2e::link::{Carries, Link};
use e2e::platform::DEADLINE;
use e2e::wait;

use crate::hdfs::files::TopicDir;
use crate::hdfs::server::SHARED;
use crate::hdfs::task::{Task, config};

fn line(number: i64) -> String {
    format!("{number} {}", "x".repeat(10 << 20))
}

#[test]
fn resumes_file_after_lost_append_responses() -> Result<()> {
    let link = Link::to(SHARED.address(0))?;
    let mut task =
        Task::open(&config(link.address(), "format.class=StringFormat;flush.size=12"), "appended")?;
    let mut put = |numbers: std::ops::Range<i64>| {
        task.put(
            numbers.start,
            numbers
                .map(|number| SchemaAndValue::new(Schema::string(), Value::string(&line(number)))),
        )
    };
    put(0..11)?;
    let dir = TopicDir::new(&SHARED, "appended");
    let temporary =
        format!(".commits/0/{}", dir.files_in(".commits/0")?.first().context("nothing was sent")?);
    let before = dir.length(&temporary)?;
    let cut = std::thread::scope(|scope| {
        // In the middle of the append, when one more block has arrived.
        scope.spawn(|| {
            let end = Instant::now() + DEADLINE;
            while dir.length(&temporary).is_ok_and(|length| length < before + (4 << 20))
                && Instant::now() < end
            {
                std::thread::sleep(Duration::from_millis(5));
            }
            link.carry(Carries::NoAnswers);
        });
        put(11..12)
    });
    link.carry(Carries::Everything);
    if let Err(error) = cut {
        eprintln!("{error}");
        wait::until("the append", DEADLINE, || {
            // As a worker does: the task gives the file up after a number of tries.
            std::thread::sleep(Duration::from_secs(1));
            Ok(put(11..12)?)
        })?;
    }
    assert_eq!(task.commit()?, 12);
    let expected: String = (0..12).map(|number| line(number) + "\n").collect();
    assert!(dir.read(&dir.names()?[0])? == expected, "the file has other bytes");
    Ok(())
}
