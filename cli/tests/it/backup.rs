//! `vltava backup` against a broker whose archive is a directory.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::Command;

use broker_testing::TestBroker;
use serde_json::Value;
use tempfile::TempDir;
use tokio::runtime::Runtime;

use crate::process::{Process, run_ok, vltava};

/// A broker with an archive, and the topic `orders` with the records `a` and `b`.
struct Cluster {
    broker: TestBroker,
    runtime: Runtime,
    dir: TempDir,
    /// A symbolic link, so that a test can replace the store atomically.
    url: String,
}

impl Cluster {
    fn start() -> Self {
        let dir = TempDir::new().unwrap();
        let runtime = Runtime::new().unwrap();
        let url = dir.path().join("archive").display().to_string();
        fs::create_dir(dir.path().join("store")).unwrap();
        symlink("store", &url).unwrap();
        let configs = [("archive.url", url.as_str()), ("archive.interval.ms", "200")];
        let broker = runtime.block_on(TestBroker::start(&configs));
        let cluster = Self { broker, runtime, dir, url };
        cluster.run("topic create orders -p 1");
        cluster.produce("a\nb\n");
        cluster
    }

    /// Adds the flag that locates the archive or the broker.
    fn complete(&self, line: &str) -> String {
        if line.starts_with("backup list") || line.starts_with("backup verify") {
            format!("{line} --url {}", self.url)
        } else {
            format!("{line} -b {}", self.broker.bootstrap())
        }
    }

    fn run(&self, line: &str) -> String {
        run_ok(&words(&self.complete(line)), "")
    }

    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} -o json"))).unwrap()
    }

    fn run_err(&self, line: &str, expected: &str) -> String {
        run_err(&self.complete(line), 1, expected)
    }

    fn spawn(&self, line: &str) -> Process {
        let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
        command.args(words(&self.complete(line)));
        Process::spawn(command)
    }

    fn produce(&self, records: &str) {
        run_ok(&words(&self.complete("produce orders")), records);
    }

    fn records(&self, topic: &str) -> String {
        self.run(&format!("consume {topic} --from-beginning --exit"))
    }

    fn set_store_available(&self, is_available: bool) {
        let link = self.dir.path().join("link");
        fs::write(self.dir.path().join("file"), "").unwrap();
        symlink(if is_available { "store" } else { "file" }, &link).unwrap();
        fs::rename(link, &self.url).unwrap();
    }

    fn objects(&self, extensions: &[&str]) -> Vec<PathBuf> {
        let paths =
            fs::read_dir(format!("{}/data", self.url)).unwrap().map(|it| it.unwrap().path());
        paths
            .filter(|path| extensions.iter().any(|it| path.extension() == Some(it.as_ref())))
            .collect()
    }
}

pub(crate) fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// Asserts the exit code and a part of the error, and returns all output.
pub(crate) fn run_err(line: &str, code: i32, expected: &str) -> String {
    let output = vltava(&words(line));
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.code() == Some(code) && text.contains(expected), "{line}: {text}");
    text
}

fn named<'a>(list: &'a Value, name: &str) -> &'a Value {
    let found = list.as_array().unwrap().iter().find(|item| item["name"] == name);
    found.unwrap_or_else(|| panic!("no {name} in {list}"))
}

#[test]
fn creates_lists_verifies_and_deletes_a_backup() {
    let cluster = Cluster::start();
    let created = cluster.json("backup create first");
    cluster.run_err("backup create first", "already exists");
    cluster.run_err("backup create a/b", "cannot create backup 'a/b'");

    let listing = cluster.json("backup list");
    assert_eq!(named(&listing["backups"], "first")["point"]["time"], created["point"]["time"]);
    assert!(named(&listing["topics"], "orders")["bytes"].as_u64() > Some(0), "{listing}");
    let text = cluster.run("backup list");
    for expected in [listing["cluster_id"].as_str().unwrap(), " ago)", "\nfirst ", "\norders "] {
        assert!(text.contains(expected), "{expected} in {text}");
    }

    let verified = cluster.json("backup verify --backup first --topic orders");
    assert_eq!(verified["point"]["sequence"], created["point"]["sequence"]);
    assert_eq!(verified["verified_partitions"], 1);
    cluster.run_err("backup verify --topic ordres", "has no topic 'ordres'");
    cluster.run_err("backup verify --backup frist", "no backup named");
    cluster.run_err("backup verify --time 2001-01-01T00:00Z", "that old");

    cluster.run("backup delete first");
    cluster.run_err("backup delete first", "no backup named 'first'");
    let again = cluster.json("backup create first");
    assert!(again["point"]["sequence"].as_u64() > created["point"]["sequence"].as_u64());
}

#[test]
fn restores_a_topic_to_a_time_and_after_its_deletion() {
    let cluster = Cluster::start();
    let early = cluster.json("backup create early");
    cluster.produce("c\n");
    cluster.run("backup create late");

    let time = early["point"]["time"].as_str().unwrap();
    let restored = cluster
        .json(&format!("backup restore --topic orders=old --time {time} --config retention.ms=-1"));
    assert_eq!(restored["point"]["sequence"], early["point"]["sequence"]);
    assert_eq!(cluster.records("old"), "a\nb\n");
    assert!(cluster.run("topic describe old").contains("retention.ms"));
    cluster.run_err("backup restore --topic orders", "exists; restore it under a new name");

    cluster.run("topic delete orders");
    cluster.run("backup create without");
    named(&cluster.json("backup list")["deleted_topics"], "orders");
    cluster.run("backup verify --topic orders");
    let text = cluster.run("backup restore --topic orders");
    assert!(text.contains("written after that point are not included"), "{text}");
    assert_eq!(cluster.records("orders"), "a\nb\nc\n");

    let generated = restored["name"].as_str().unwrap();
    cluster.run_err(&format!("backup restore --name {generated}"), "no restore named");
}

#[test]
fn default_restore_of_a_recreated_topic_names_the_deleted_one() {
    let cluster = Cluster::start();
    // The second round deletes an empty topic, which is not worth restoring.
    for round in 0..2 {
        cluster.run(&format!("backup create before-{round}"));
        cluster.run("topic delete orders");
        cluster.run("topic create orders");
    }
    cluster.run("backup create empty");
    let error = cluster.run_err("backup restore --topic orders=copy", "has no records");
    let time = error.split_once("--time ").unwrap().1.split(' ').next().unwrap();
    cluster.run(&format!("backup restore --topic orders=copy --time {time}"));
    assert_eq!(cluster.records("copy"), "a\nb\n");
    let explicit = cluster.json("backup restore --topic orders=empty --backup empty");
    assert_eq!(explicit["warning"], "the restore point has no records of orders");

    cluster.produce("c\n");
    cluster.run("backup create refilled");
    let restored = cluster.json("backup restore --topic orders=new");
    let warning = restored["warning"].as_str().unwrap();
    assert!(warning.contains(&format!("restore orders with --time {time}")), "{warning}");
    assert_eq!(cluster.records("new"), "c\n");
}

#[test]
fn a_named_restore_is_kept_until_it_is_deleted() {
    let cluster = Cluster::start();
    cluster.run("backup create first");
    for _ in 0..2 {
        cluster.run("backup restore --name drill --topic orders=copy");
    }
    cluster.run("backup restore --name drill");
    cluster.run_err("backup restore --name drill --topic orders=other", "cannot start restore");
    cluster.run("backup delete --restore drill");
    assert_eq!(cluster.records("copy"), "a\nb\n");
    cluster.run_err("backup restore --name drill --topic ordres", "restore 'drill' has failed");
}

#[test]
fn repeated_named_restore_fails_if_its_topic_was_deleted_or_recreated() {
    let cluster = Cluster::start();
    cluster.run("backup create first");
    cluster.run("topic delete orders");
    let restore = "backup restore --name fix --topic orders --backup first";
    cluster.run(restore);

    cluster.run("topic delete orders");
    let cause = "topic 'orders' has since been deleted or recreated";
    let error = cluster.run_err(restore, cause);
    assert!(error.contains("`vltava backup delete --restore fix`"), "{error}");
    cluster.run("topic create orders -p 1");
    cluster.produce("c\n");
    cluster.run_err(restore, cause);
    cluster.run_err("backup restore --name fix", cause);

    // Another restore creates a topic with the same name, records and leader epoch.
    cluster.run("topic delete orders");
    cluster.run("backup restore --topic orders --backup first");
    cluster.run_err(restore, cause);

    cluster.run("topic delete orders");
    cluster.run("backup delete --restore fix");
    cluster.run(restore);
    assert_eq!(cluster.records("orders"), "a\nb\n");
}

#[test]
fn waits_through_a_store_outage_and_a_broker_restart() {
    let mut cluster = Cluster::start();
    cluster.run("backup create first");
    cluster.set_store_available(false);
    let restore = cluster.spawn("backup restore --topic orders=copy --backup first");
    restore.wait_for("Started restore");
    cluster.run_err("backup create second --timeout 1", "--timeout has expired");
    let create = cluster.spawn("backup create second");
    create.wait_for("Waiting for");

    cluster.runtime.block_on(cluster.broker.stop());
    cluster.set_store_available(true);
    cluster.runtime.block_on(cluster.broker.restart());
    for command in [restore, create] {
        let (status, log) = command.wait();
        assert!(status.success(), "{log}");
    }
    assert_eq!(cluster.records("copy"), "a\nb\n");
}

#[test]
fn backup_is_not_treated_as_absent_before_the_archive_is_read() {
    let mut cluster = Cluster::start();
    cluster.run("backup create nightly");
    cluster.runtime.block_on(cluster.broker.stop());
    cluster.set_store_available(false);
    cluster.runtime.block_on(cluster.broker.restart());
    let create = cluster.spawn("backup create nightly");
    create.wait_for("Waiting for the archive");
    cluster.run_err("backup delete nightly --timeout 1", "--timeout has expired");

    cluster.set_store_available(true);
    let (status, log) = create.wait();
    assert!(!status.success() && log.contains("already exists"), "{log}");
}

#[test]
fn verify_names_every_missing_and_corrupt_object() {
    let mut cluster = Cluster::start();
    cluster.run("backup create first");
    cluster.produce("c\n");
    cluster.run("backup create second");
    cluster.runtime.block_on(cluster.broker.stop());
    cluster.run("backup verify");

    for path in cluster.objects(&["chunk", "tail"]) {
        let mut content = fs::read(&path).unwrap();
        content[0] ^= 1;
        fs::write(path, content).unwrap();
    }
    let text = cluster.run_err("backup verify", "is corrupt");
    assert!(text.contains(&format!("{}/data/", cluster.url)), "{text}");

    for path in cluster.objects(&["chunk", "tail", "metadata"]) {
        fs::remove_file(path).unwrap();
    }
    let text = cluster.run_err("backup verify", ".metadata is missing");
    assert!(text.matches(" is missing").count() > 1 && text.contains("orders-0"), "{text}");
}

#[test]
fn an_empty_or_mistyped_location_is_an_error() {
    let dir = TempDir::new().unwrap();
    let path = dir.path().display();
    for command in ["backup list", "backup verify"] {
        run_err(&format!("{command} --url {path}"), 1, "has no restore point");
        run_err(&format!("{command} --url {path}/typo"), 1, "has no restore point");
        run_err(&format!("{command} --url s4://bucket"), 1, "expected a directory");
        run_err(&format!("{command} --url="), 2, "--url");
    }
    assert_eq!(fs::read_dir(&dir).unwrap().count(), 0);
}

#[test]
fn cloud_urls_need_the_feature_and_no_credentials() {
    let expected = if cfg!(feature = "objects") { "must not have a user" } else { "`objects`" };
    let text = run_err("backup list --url s3://id:hunter2@bucket", 1, expected);
    assert!(!text.contains("hunter2"), "{text}");
}

#[test]
fn rejects_invalid_flags_and_a_cluster_without_an_archive() {
    let runtime = Runtime::new().unwrap();
    let broker = runtime.block_on(TestBroker::start(&[]));
    for (flags, code, expected) in [
        ("restore", 2, "--topic"),
        ("restore --topic a=", 2, "NAME=NEW_NAME"),
        ("restore --topic a --time 2026-01-31T14:30", 2, "end it with Z for UTC"),
        ("restore --topic a --time 2026-01-31T14:30Z --backup b", 2, "cannot be used with"),
        ("restore --name a --backup b", 1, "need --topic"),
        ("create first", 1, "set archive.url"),
    ] {
        run_err(&format!("backup {flags} -b {}", broker.bootstrap()), code, expected);
    }
}

#[test]
fn restore_keeps_expired_records_until_retention_is_resumed() {
    let cluster = Cluster::start();
    // The broker checks retention only every five minutes, so the backup has the records.
    cluster.run("topic create short -p 1 -c retention.ms=1");
    run_ok(&words(&cluster.complete("produce short")), "a\n");
    cluster.run("backup create first");
    let restored = cluster.json("backup restore --topic short=copy --backup first");
    assert!(restored["warning"].as_str().unwrap().contains("retention.suspended"), "{restored}");
    assert_eq!(cluster.json("backup resume-retention")["suspended"], serde_json::json!(["copy"]));
    cluster.run_err("backup resume-retention --topic orders", "is not suspended");
    assert!(cluster.run("backup resume-retention --all").contains("applies to copy again"));
    assert!(cluster.run("backup resume-retention").contains("No topic"));
}

#[test]
fn mirrors_backups_to_a_copy_that_needs_no_source() {
    let cluster = Cluster::start();
    let copy = cluster.dir.path().join("copy").display().to_string();
    let mirror = format!("backup mirror --url {} --to {copy} -o json", cluster.url);
    for backup in ["first", "second"] {
        cluster.produce("c\n");
        let created = cluster.json(&format!("backup create {backup}"));
        let mirrored: Value = serde_json::from_str(&run_ok(&words(&mirror), "")).unwrap();
        let sequence = |point: &Value| point["sequence"].as_u64().unwrap();
        assert!(sequence(&mirrored["newest_point"]) >= sequence(&created["point"]), "{mirrored}");
    }
    cluster.set_store_available(false);
    run_err(&mirror, 1, "cannot mirror");
    for backup in ["first", "second"] {
        run_ok(&["backup", "verify", "--url", &copy, "--backup", backup], "");
    }
}

#[test]
fn mirror_follows_the_source_through_an_outage_until_a_signal() {
    let cluster = Cluster::start();
    let copy = cluster.dir.path().join("copy").display().to_string();
    let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
    command.args(["backup", "mirror", "--follow", "--url", &cluster.url, "--to", &copy]);
    let mirror = Process::spawn(command);
    mirror.wait_for("Copied point");
    cluster.set_store_available(false);
    let (line, _) = mirror.wait_for_from(0, "Retrying");
    cluster.set_store_available(true);
    mirror.wait_for_from(line, "Copied point");
    mirror.signal(rustix::process::Signal::TERM);
    let (status, stderr) = mirror.wait();
    assert!(status.success(), "{stderr}");
}

#[test]
fn mirror_rejects_the_archive_of_a_cluster_as_its_destination() {
    let cluster = Cluster::start();
    cluster.run("backup create first");
    run_err(&format!("backup mirror --url {0} --to {0}", cluster.url), 1, "cannot mirror");
    run_err("backup mirror --url a --to b --to-ca-file missing", 1, "cannot read --to-ca-file");
    cluster.run("backup verify --backup first");
}
