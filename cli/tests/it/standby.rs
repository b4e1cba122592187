//! `vltava standby` against two brokers whose archives are directories.

use std::process::Command;
use std::time::{Duration, Instant};

use broker_testing::TestBroker;
use serde_json::Value;
use tempfile::TempDir;
use tokio::runtime::Runtime;

use crate::backup::{run_err, words};
use crate::process::{Process, TIMEOUT, run_ok, vltava};

struct Region(TestBroker);

/// A primary with the record `a` in the topic `orders`, and its standby.
struct Pair {
    east: Region,
    west: Region,
    runtime: Runtime,
    _stores: TempDir,
}

impl Pair {
    fn start() -> Self {
        let stores = TempDir::new().unwrap();
        let runtime = Runtime::new().unwrap();
        let start = |own: &str, peer: &str| {
            let [own, peer] =
                [own, peer].map(|name| stores.path().join(name).display().to_string());
            let configs = [
                ("archive.url", &*own),
                ("archive.peer.url", &*peer),
                ("archive.interval.ms", "200"),
            ];
            Region(runtime.block_on(TestBroker::start(&configs)))
        };
        let east = start("east", "west");
        let west = start("west", "east");
        east.run("standby promote");
        east.run("topic create orders -p 1");
        east.produce("a\n");
        let backup = east.json("backup create first");
        let sequence = backup["point"]["sequence"].as_u64();
        west.await_status(|status| status["applied_point"]["sequence"].as_u64() >= sequence);
        Self { east, west, runtime, _stores: stores }
    }
}

impl Region {
    fn complete(&self, line: &str) -> String {
        format!("{line} -b {}", self.0.bootstrap())
    }

    fn run(&self, line: &str) -> String {
        run_ok(&words(&self.complete(line)), "")
    }

    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} -o json"))).unwrap()
    }

    fn produce(&self, records: &str) {
        run_ok(&words(&self.complete("produce orders")), records);
    }

    fn records(&self) -> String {
        self.run("consume orders --from-beginning --exit")
    }

    fn await_status(&self, condition: impl Fn(&Value) -> bool) {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let status = self.json("standby status");
            if condition(&status) {
                return;
            }
            assert!(Instant::now() < deadline, "{status}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }
}

#[test]
fn switches_over_and_back_with_repeated_commands() {
    let pair = Pair::start();
    for (old, new, record) in [(&pair.east, &pair.west, "b\n"), (&pair.west, &pair.east, "c\n")] {
        old.produce(record);
        for _ in 0..2 {
            assert_eq!(old.json("standby demote")["role"], "standby");
        }
        for _ in 0..2 {
            let promoted = new.json("standby promote");
            assert_eq!(promoted["role"], "primary");
            assert_eq!(promoted["promotion"]["loss"], Value::Null);
        }
    }
    assert_eq!(pair.east.records(), "a\nb\nc\n");
}

#[test]
fn abandoned_request_stays_stored_until_it_is_cancelled() {
    let pair = Pair::start();
    let west = &pair.west;
    let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
    command.args(words(&west.complete("standby promote")));
    let promotion = Process::spawn(command);
    promotion.wait_for("Waiting for the promotion: ");
    promotion.signal(rustix::process::Signal::INT);
    let (status, stderr) = promotion.wait();
    assert!(status.code() == Some(1) && stderr.contains("is still stored"), "{stderr}");
    run_err(&west.complete("standby promote --timeout 1"), 1, "`vltava standby cancel`");
    assert_eq!(west.json("standby status")["requested"], "promotion");

    for _ in 0..2 {
        assert_eq!(west.json("standby cancel")["role"], "standby");
    }
    assert_eq!(west.json("standby status")["requested"], Value::Null);
}

#[test]
fn failover_prints_the_possible_loss_before_and_after() {
    let mut pair = Pair::start();
    pair.runtime.block_on(pair.east.0.stop());
    let output = vltava(&words(&pair.west.complete("standby promote --force")));
    let [after, before] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert!(output.status.success(), "{before}");
    assert!(before.contains("a failover loses") && before.contains("Complete copy:"), "{before}");
    assert!(after.contains("Possible loss:") && after.contains("Newest copy:"), "{after}");
    assert_eq!(pair.west.records(), "a\n");
}

#[test]
fn repair_elects_no_leader_on_a_standby() {
    let pair = Pair::start();
    let report = pair.west.run("repair --yes");
    assert!(!report.contains("no leader"), "{report}");
}

#[test]
fn cluster_without_a_peer_cannot_be_demoted() {
    let store = TempDir::new().unwrap();
    let runtime = Runtime::new().unwrap();
    let configs = [("archive.url", store.path().to_str().unwrap())];
    let region = Region(runtime.block_on(TestBroker::start(&configs)));
    assert_eq!(region.run("standby status"), "Role:             primary\nPeer:             none\n");
    run_err(&region.complete("standby demote"), 1, "archive.peer.url");
    run_err(&region.complete("standby promote --allow-partial"), 2, "--force");
}
