//! Tests of the public API. See `sim` for whole groups under faults.

mod assignor;
mod assignor_random;
mod group;
mod lease;
mod member;
mod suspension;
mod wire;

use connect_group::{Job, TaskId, Work};

/// Reads jobs such as `a a-0 b-1`.
fn work(text: &str) -> Work {
    let job = |word: &str| match word.split_once('-') {
        Some((connector, task)) => Job::Task(TaskId::new(connector, task.parse().unwrap())),
        None => Job::Connector(word.to_owned()),
    };
    text.split_whitespace().map(job).collect()
}

fn connectors(count: u32, tasks: u32) -> Work {
    let connector = |index| Job::all_of(&format!("c{index}"), tasks).collect::<Vec<_>>();
    (0..count).flat_map(connector).collect()
}
