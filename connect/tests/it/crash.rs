//! Worker crashes.

use std::time::Duration;

use serde_json::json;

use crate::support::{TestEnv, append};

/// Each crash costs one session timeout of the sink's group.
const CUTS: usize = 2;

#[tokio::test(flavor = "multi_thread")]
async fn killed_worker_loses_nothing_and_sink_writes_no_duplicates() {
    let mut env = TestEnv::without_worker().await;
    let source = json!({ "connector.class": "FileStreamSource", "file": "in.txt", "topic": "t" });
    let sink = json!({
        "connector.class": "FileStreamSink", "file": "out.txt", "topics": "t",
        "line.format": "{offset} {value}", "consumer.override.session.timeout.ms": "6000",
    });
    let mut written = 0;
    let mut write = |env: &TestEnv, count: usize| {
        let lines: String = (written..written + count).map(|n| format!("line {n}\n")).collect();
        append(&env.file("in.txt"), &lines);
        written += count;
    };
    write(&env, 500);
    for cut in 0..CUTS {
        env.start_killable_worker().await;
        env.put("/connectors/source/config", Some(source.clone())).await;
        env.put("/connectors/sink/config", Some(sink.clone())).await;
        // Wait until the sink is assigned its partition and has written part of this round.
        let seen = std::fs::metadata(env.file("out.txt")).map_or(0, |file| file.len());
        crate::support::eventually("out.txt grows", || async {
            let length = std::fs::metadata(env.file("out.txt")).map_or(0, |file| file.len());
            if length > seen { Ok(()) } else { Err(format!("{length} bytes")) }
        })
        .await;
        for _ in 0..20 {
            write(&env, 50);
            tokio::time::sleep(Duration::from_millis(7 + 3 * cut as u64)).await;
        }
        env.kill_worker();
        write(&env, 100);
    }
    env.start_worker().await;
    env.wait_until_idle("source").await;
    env.wait_until_idle("sink").await;
    env.stop_worker().await;

    let text = std::fs::read_to_string(env.file("out.txt")).unwrap();
    let lines: Vec<(usize, &str)> = text
        .lines()
        .map(|line| line.split_once(' ').unwrap())
        .map(|(offset, value)| (offset.parse().unwrap(), value))
        .collect();
    // Every record of the topic is there once and in order.
    let offsets: Vec<usize> = lines.iter().map(|(offset, _)| *offset).collect();
    assert_eq!(offsets, (0..lines.len()).collect::<Vec<_>>());
    // Every line was read. Uncommitted input was reread from a line boundary.
    let mut next = 0;
    for (_, value) in &lines {
        let number: usize = value.strip_prefix("line ").unwrap().parse().unwrap();
        assert!(number <= next, "line {next} is missing before line {number}");
        next = next.max(number + 1);
    }
    assert_eq!(next, written);
}
