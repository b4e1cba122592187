//! Promise: when workers are killed or paused, no line is lost and no task runs on two workers at once.
//!
//! Each fault happens once. With `VLTAVA_CONNECT_MINUTES=10` they are repeated for so long, with 100 tasks instead of 40.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use e2e::vltava::free_address;
use e2e::wait;

use super::{Group, Worker};
use crate::platform::DEADLINE;

const WORKERS: usize = 3;

#[test]
fn three_workers_lose_nothing_when_one_is_killed_or_paused() -> Result<()> {
    let minutes: u64 =
        std::env::var("VLTAVA_CONNECT_MINUTES").map_or(Ok(0), |text| text.parse())?;
    let mut group = Group::start(if minutes == 0 { 20 } else { 50 })?;
    let mut workers: Vec<Worker> =
        (0..WORKERS).map(|_| group.worker(free_address()?)).collect::<Result<_>>()?;
    group.append(100)?;
    for pipeline in 0..group.pipelines {
        group.create_pipeline(&workers[pipeline % WORKERS], pipeline)?;
    }
    let end = Instant::now() + Duration::from_secs(60 * minutes);
    loop {
        // The oldest worker is the victim, so the first of them is the leader.
        group.until_shared(&workers.iter().collect::<Vec<_>>())?;
        let killed = workers.remove(0);
        workers.push(kill(&mut group, killed, &workers)?);
        group.until_shared(&workers.iter().collect::<Vec<_>>())?;
        workers.rotate_left(1);
        pause(&mut group, &workers)?;
        if Instant::now() > end {
            return Ok(());
        }
    }
}

/// A task that starts again goes back to its last commit. Only a loss, or two tasks that take turns, makes a number jump ahead.
fn kill(group: &mut Group, victim: Worker, others: &[Worker]) -> Result<Worker> {
    group.append(100)?;
    victim.server.kill()?;
    group.append(100)?;
    group.until_shared(&others.iter().collect::<Vec<_>>())?;
    let back = group.worker(victim.rest)?;
    group.append(100)?;
    for numbers in group.until_copied()? {
        let is_whole = numbers[0] == 0 && numbers.windows(2).all(|pair| pair[1] <= pair[0] + 1);
        ensure!(is_whole, "{numbers:?}");
    }
    Ok(back)
}

/// The tasks of the last worker wake up behind lines that others have read since, and must not read them again.
fn pause(group: &mut Group, workers: &[Worker]) -> Result<()> {
    let (victim, first_new) = (&workers[WORKERS - 1], group.lines);
    victim.server.signal("STOP")?;
    group.append(100)?;
    // Only the sources: the paused sinks keep their files locked.
    for pipeline in 0..group.pipelines {
        let length = std::fs::metadata(group.file("in", pipeline))?.len();
        wait::until("the source to commit", DEADLINE, || {
            let offsets =
                workers[0].ask("GET", &format!("/connectors/source-{pipeline}/offsets"), None)?;
            ensure!(offsets["offsets"][0]["offset"]["position"] == length, "{offsets}");
            Ok(())
        })?;
    }
    victim.server.signal("CONT")?;
    group.until_shared(&workers.iter().collect::<Vec<_>>())?;
    group.append(100)?;
    for numbers in group.until_copied()? {
        let new: Vec<usize> = numbers.into_iter().skip_while(|n| *n < first_new).collect();
        ensure!(new == (first_new..group.lines).collect::<Vec<_>>(), "{new:?}");
    }
    Ok(())
}
