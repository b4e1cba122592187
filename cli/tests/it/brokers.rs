//! Several brokers in one process.

use rustix::process::Signal;

use crate::process::{Example, Process, run_ok};

#[test]
fn brokers_recover_lost_directories_from_replicas() {
    let example = Example::copy("wordcount");
    let data = example.data_dir();
    let start = || Process::up(["--brokers", "3", "--data-dir", &data]);
    let stop = |up: Process| {
        up.signal(Signal::INT);
        assert!(up.wait().0.success());
    };
    let up = start();
    let kafka = up.bootstrap();
    run_ok(&["topic", "create", "lines", "-b", &kafka], "");
    run_ok(&["produce", "lines", "-b", &kafka], "one\ntwo\nthree\n");
    stop(up);

    // Lose each in turn, which proves that recovered brokers have all data and vote.
    for lost in ["data/broker", "data/broker-1", "data/broker-2"] {
        std::fs::remove_dir_all(example.path(lost)).expect("remove the directory");
        let up = start();
        let kafka = up.bootstrap();
        let args = ["consume", "lines", "--from-beginning", "--exit", "-b", &kafka];
        assert_eq!(run_ok(&args, ""), "one\ntwo\nthree\n", "without {lost}");
        example.wait_until(&up, "replicas that are all in sync", |_| are_in_sync(&kafka));
        stop(up);
    }
}

#[test]
fn topics_and_groups_are_described_while_a_partition_has_no_leader() {
    let example = Example::copy("wordcount");
    let data = example.data_dir();
    let start = || Process::up(["--brokers", "3", "--data-dir", &data]);
    let run = |up: &Process, line: &str, input: &str| {
        let line = format!("{line} -b {}", up.bootstrap());
        run_ok(&line.split(' ').collect::<Vec<_>>(), input)
    };
    let up = start();
    run(&up, "topic create single -p 3 -r 1", "");
    // These keys cover all three partitions.
    let records: Vec<_> = (1..=20).map(|key| format!("{key}:value\n")).collect();
    run(&up, "produce single -k :", &records.concat());
    run(&up, "consume single --group readers --from-beginning --max 20", "");
    up.signal(Signal::INT);
    assert!(up.wait().0.success());
    std::fs::remove_dir_all(example.path("data/broker-1")).expect("remove the directory");

    let up = start();
    let topic = run(&up, "topic describe single", "");
    let lost = ["none", "1", "none", "-", "-"];
    assert!(topic.lines().any(|row| row.split_whitespace().skip(1).eq(lost)), "{topic}");
    let group = run(&up, "group describe readers", "");
    assert!(group.lines().any(|row| row.split_whitespace().skip(3).eq(["-", "-"])), "{group}");
}

/// Returns whether all replicas are in sync.
fn are_in_sync(kafka: &str) -> bool {
    let topics = run_ok(&["topic", "list", "--internal", "-b", kafka], "");
    topics.lines().skip(1).filter_map(|row| row.split_whitespace().next()).all(|topic| {
        let described = run_ok(&["topic", "describe", topic, "-b", kafka], "");
        let partitions = described.lines().filter(|row| row.starts_with(|c: char| c.is_numeric()));
        partitions.into_iter().all(|row| {
            let columns: Vec<&str> = row.split_whitespace().collect();
            columns[2].len() == columns[3].len()
        })
    })
}
