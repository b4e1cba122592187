//! Repeated `kill -9` of a worker under load.

use crate::support::{Cluster, wait_for, word_count, words};
use broker_testing::examples;
use client::TopicPartition;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

fn spawn(bootstrap: &str, state_dir: &Path) -> Child {
    spawn_example("word_count", bootstrap, state_dir)
}

pub(crate) fn spawn_example(name: &str, bootstrap: &str, state_dir: &Path) -> Child {
    Command::new(examples::path(name))
        .args([bootstrap, &state_dir.display().to_string()])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap()
}

/// Kills the worker after each given time, then checks the counts. `lose` selects volume losses.
async fn survive(lives_ms: &[u64], lose: impl Fn(usize) -> bool) {
    let cluster = Cluster::start().await;
    cluster.create(&[("lines", 2), ("word-counts", 2)]).await;
    let root = tempfile::tempdir().unwrap();
    let mut state_dir = root.path().join("state-0");
    let mut all: Vec<String> = Vec::new();
    for (round, life_ms) in lives_ms.iter().enumerate() {
        let mut child = spawn(&cluster.bootstrap(), &state_dir);
        let mut rest = *life_ms;
        while rest > 0 {
            let lines: Vec<String> = (0..40)
                .map(|i| format!("every round{round} word{} counts once {}", i % 7, rest % 10))
                .collect();
            cluster.produce_lines(&lines.iter().map(String::as_str).collect::<Vec<_>>()).await;
            all.extend(lines);
            let pause = rest.min(50);
            tokio::time::sleep(Duration::from_millis(pause)).await;
            rest -= pause;
        }
        // SIGKILL: nothing is flushed, closed or committed.
        child.kill().unwrap();
        child.wait().unwrap();
        if lose(round) {
            std::fs::remove_dir_all(&state_dir).unwrap();
            state_dir = root.path().join(format!("state-{}", round + 1));
        }
    }
    let worker = cluster.worker("word-count", &word_count(), &state_dir).await;
    worker.caught_up().await.unwrap();
    let lines: Vec<&str> = all.iter().map(String::as_str).collect();
    let (latest, written) = cluster.latest("word-counts").await;
    let expected = words(&lines);
    assert_eq!(latest, expected, "of {written} updates");
    // The updates themselves are still at-least-once.
    assert!(written as i64 >= expected.values().sum::<i64>());
    worker.shutdown().await;
    cluster.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_are_exact_after_kill_9() {
    survive(&[700, 450, 300, 850, 550], |_| false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_are_exact_after_kill_9_and_lost_volumes() {
    survive(&[900, 600], |_| true).await;
}

pub(crate) fn signal(child: &Child, name: &str) {
    let sent =
        Command::new("sh").args(["-c", &format!("kill {name} {}", child.id())]).status().unwrap();
    assert!(sent.success());
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_are_exact_after_pause_exceeds_session_timeout() {
    let cluster = Cluster::start().await;
    cluster.create(&[("lines", 2), ("word-counts", 2)]).await;
    let dirs = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let mut all: Vec<String> = Vec::new();
    let mut sleeper = spawn(&cluster.bootstrap(), dirs[0].path());
    let mut other = None;
    for round in 0..90 {
        let lines: Vec<String> =
            (0..40).map(|i| format!("every round{round} word{} counts once", i % 7)).collect();
        cluster.produce_lines(&lines.iter().map(String::as_str).collect::<Vec<_>>()).await;
        all.extend(lines);
        match round {
            // Pause mid-processing. The group reassigns the partitions after ten seconds.
            10 => {
                signal(&sleeper, "-STOP");
                other = Some(cluster.worker("word-count", &word_count(), dirs[1].path()).await);
            }
            11 => {
                let other = other.as_ref().unwrap();
                // The paused worker may have committed all but this round's records.
                wait_for(other, |status| status.tasks.len() == 4 && status.processed > 0).await;
            }
            12 => signal(&sleeper, "-CONT"),
            _ => tokio::time::sleep(Duration::from_millis(20)).await,
        }
    }
    let other = other.unwrap();
    // The resumed worker has its share of the partitions again.
    wait_for(&other, |status| status.tasks.len() == 2).await;
    // Without transactions, writes in flight during the pause may arrive after newer results, until
    // the word's next update replaces them. The resumed worker handles the first of these lines
    // after all its old results.
    let every_word: Vec<String> =
        words(&all.iter().map(String::as_str).collect::<Vec<_>>()).into_keys().collect();
    for _ in 0..2 {
        all.push(every_word.join(" "));
        cluster.produce_lines(&[&every_word.join(" ")]).await;
        other.caught_up().await.unwrap();
    }
    let lines: Vec<&str> = all.iter().map(String::as_str).collect();
    assert_eq!(cluster.latest("word-counts").await.0, words(&lines));
    other.shutdown().await;
    // The paused worker's local state must not corrupt the counts either.
    sleeper.kill().unwrap();
    sleeper.wait().unwrap();
    cluster.produce_lines(&["every river"]).await;
    let worker = cluster.worker("word-count", &word_count(), dirs[0].path()).await;
    worker.caught_up().await.unwrap();
    let expected = words(&[&lines[..], &["every river"]].concat());
    assert_eq!(cluster.latest("word-counts").await.0, expected);
    worker.shutdown().await;
    cluster.shutdown().await;
}

/// Limits the process's file size to simulate a full volume.
fn limit_files(child: &Child, bytes: &str) {
    let pid = child.id().to_string();
    let limit = format!("--fsize={bytes}:");
    assert!(Command::new("prlimit").args(["--pid", &pid, &limit]).status().unwrap().success());
}

#[tokio::test(flavor = "multi_thread")]
async fn worker_resumes_once_state_is_writable() {
    let cluster = Cluster::start().await;
    cluster.create(&[("lines", 1), ("word-counts", 1)]).await;
    let dir = tempfile::tempdir().unwrap();
    // Writes beyond the limit must fail without killing the process.
    let mut child = Command::new("sh")
        .args(["-c", "trap '' XFSZ; exec \"$0\" \"$@\""])
        .arg(examples::path("word_count"))
        .args([cluster.bootstrap(), dir.path().display().to_string()])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let count = async |lines: &[&str]| {
        while cluster.latest("word-counts").await.0 != words(lines) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    cluster.produce_lines(&["one two"]).await;
    count(&["one two"]).await;
    let member = async || {
        let group = cluster.admin.describe_group("word-count").await.unwrap();
        group.members.into_iter().next().map(|member| member.member_id)
    };
    let before = member().await;
    limit_files(&child, "1");
    cluster.produce_lines(&["two three"]).await;
    // The worker rejoins the group after a failed state write.
    while member().await.is_none_or(|id| before.as_ref() == Some(&id)) {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    limit_files(&child, "unlimited");
    cluster.produce_lines(&["three"]).await;
    let line = TopicPartition::new("lines", 0);
    while cluster.admin.committed_offsets("word-count").await.unwrap().get(&line) != Some(&3) {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let lines = ["one two", "two three", "three"];
    count(&lines).await;
    child.kill().unwrap();
    child.wait().unwrap();
    cluster.shutdown().await;
}
