//! Several brokers in one process.

use rustix::process::Signal;

use crate::process::{Example, Up, succeed};

#[test]
fn brokers_recover_lost_directories_from_replicas() {
    let example = Example::copy("wordcount");
    let data = example.data();
    let start = || Up::start(["--brokers", "3", "--data-dir", &data]);
    let stop = |up: Up| {
        up.signal(Signal::INT);
        assert!(up.end().0.success());
    };
    let up = start();
    let kafka = up.kafka();
    succeed(&["topic", "create", "lines", "-b", &kafka], "");
    succeed(&["produce", "lines", "-b", &kafka], "one\ntwo\nthree\n");
    stop(up);

    // Lose each in turn, which proves that recovered brokers have all data and vote.
    for lost in ["data/broker", "data/broker-1", "data/broker-2"] {
        std::fs::remove_dir_all(example.path(lost)).expect("removed");
        let up = start();
        let kafka = up.kafka();
        let args = ["consume", "lines", "--from-beginning", "--exit", "-b", &kafka];
        assert_eq!(succeed(&args, ""), "one\ntwo\nthree\n", "without {lost}");
        example.wait_until(&up, "replicas that are all in sync", |_| are_in_sync(&kafka));
        stop(up);
    }
}

/// Returns whether all replicas are in sync.
fn are_in_sync(kafka: &str) -> bool {
    let topics = succeed(&["topic", "list", "--internal", "-b", kafka], "");
    topics.lines().skip(1).filter_map(|row| row.split_whitespace().next()).all(|topic| {
        let described = succeed(&["topic", "describe", topic, "-b", kafka], "");
        let partitions = described.lines().filter(|row| row.starts_with(|c: char| c.is_numeric()));
        partitions.into_iter().all(|row| {
            let columns: Vec<&str> = row.split_whitespace().collect();
            columns[2].len() == columns[3].len()
        })
    })
}
